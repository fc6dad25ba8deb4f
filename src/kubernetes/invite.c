/* SPDX-License-Identifier: MIT
 *
 * invite.c: pactfs kubernetes invite, a container that keeps a valid invitation in each of some
 * Secrets. Any number of pods may do that for the same Secret.
 *
 * Invariants
 *   KI1  Every invitation expires, and those of nodes and administrators admit one machine.
 *   KI2  A Secret of another cell is not changed.
 *   KI3  An invitation for clients that a person has written stays: it may carry restrictions.
 */
#include <stdlib.h>
#include <string.h>
#include <time.h>

#include "admin/wait.h"
#include "core/cell/registration.h"
#include "io/json.h"
#include "kubernetes/commands.h"
#include "kubernetes/pod.h"
#include "node/cell/machines/certificates.h"
#include "node/journal.h"

#define ROUND_MS    2000u
#define DIGEST_TEXT 65u
#define HOUR        60u /* minutes */
#define WEEK        (7 * 24 * HOUR)
#define RENEW_PART  7u /* of an invitation's life passes before it is replaced */

static const struct kind {
    const char *option;
    enum node_role role;
    uint32_t minutes;
} kinds[] = {
    {"--nodes", ROLE_NODE, HOUR},
    /* Long, because the controller's next pod needs it after any outage of the cluster. */
    {"--administrators", ROLE_ADMINISTRATOR, WEEK},
    {"--clients", ROLE_CLIENT, WEEK},
};
#define KINDS (sizeof kinds / sizeof *kinds)

struct supply {
    const struct kind *kind;
    struct secret secret;
    /* The invitation may be the one that this pod has used, if its init container was killed. */
    bool suspect;
    struct store_error last;
};

static enum err refused(json_t *answer, struct store_error *error)
{
    enum err err = err_say(error, refusal_code(answer), "%s", answer_text(answer, "error"));
    json_decref(answer);
    return err;
}

/* An invitation from the cell's first moments names only the founder, which may be lost. */
static bool names_too_few(const struct cell_home *home, const struct invitation *invitation)
{
    if (invitation->address_count >= CELL_FIRST_KEYS)
        return false;
    json_t *answer = cell_ask(home, cell_request("nodes", NULL, NULL), CELL_ASK_MS), *node;
    uint32_t running = 0;
    size_t i;
    json_array_foreach(json_object_get(answer, "nodes"), i, node)
    {
        running += json_get_true(node, "alive");
    }
    json_decref(answer);
    return running > invitation->address_count;
}

/* The digest is the same for every spelling of a code. False: it is no invitation. */
static bool read_code(const char *code, struct invitation *out, char digest[DIGEST_TEXT])
{
    struct invitation_fault fault;
    if (invitation_parse(bytes_from(code), out, &fault) != OK)
        return false;
    certificate_digest(out->secret, sizeof out->secret, digest);
    return true;
}

static bool is_due(const struct cell_home *home, const struct supply *supply)
{
    const char *code = secret_value(&supply->secret, KEY_CODE);
    const char *renew = secret_value(&supply->secret, KEY_RENEW);
    const char *made = secret_value(&supply->secret, KEY_MADE);
    struct invitation invitation;
    char digest[DIGEST_TEXT];
    if (!code || supply->suspect)
        return true;
    if (!renew || !made || !read_code(code, &invitation, digest) || strcmp(made, digest) != 0)
        return supply->kind->role != ROLE_CLIENT; /* KI3 */
    return strtoll(renew, NULL, 10) <= (long long)time(NULL) || names_too_few(home, &invitation);
}

static enum err store(struct supply *supply, const char *code, struct store_error *error)
{
    long long renew = (long long)time(NULL) + supply->kind->minutes * 60LL / RENEW_PART;
    struct invitation invitation;
    char digest[DIGEST_TEXT];
    if (!read_code(code, &invitation, digest))
        return err_say(error, ERR_DECODE,
                       "the cell's invitation is not understood; upgrade this pod");
    return secret_change(&supply->secret,
                         json_pack("{s:s, s:s, s:o}", KEY_CODE, code, KEY_MADE, digest, KEY_RENEW,
                                   json_sprintf("%lld", renew)),
                         error);
}

static enum err replace(const struct cell_home *home, struct supply *supply, const char *authority,
                        struct store_error *error)
{
    const struct kind *kind = supply->kind;
    INVARIANT(kind->minutes <= WEEK); /* KI1 */
    /* First, or a pod that may not write would make a new invitation in every round. */
    enum err err =
        secret_change(&supply->secret, json_pack("{s:s}", KEY_AUTHORITY, authority), error);
    if (err != OK)
        return err;
    json_t *request = json_pack("{s:s, s:s, s:I}", "request", "invite", "role",
                                cell_role_name(kind->role), "minutes", (json_int_t)kind->minutes);
    if (kind->role == ROLE_CLIENT)
        json_object_set_new(request, "reusable", json_true());
    json_t *answer = cell_ask(home, request, CELL_ASK_MS);
    if (!answer_ok(answer))
        return refused(answer, error);
    err = store(supply, answer_text(answer, "code"), error);
    json_decref(answer);
    if (err != OK)
        return err;
    supply->suspect = false;
    journal("the Secret %s has a new invitation", supply->secret.name);
    return OK;
}

static void tend(const struct cell_home *home, struct supply *supply)
{
    struct store_error error = {""};
    char authority[AUTHORITY_TEXT];
    enum err err = secret_read(&supply->secret, &error);
    if (err == OK)
        err = pod_authority(home->path, &supply->secret, authority, &error); /* KI2 */
    if (err == OK && is_due(home, supply))
        err = replace(home, supply, authority, &error);
    pod_report(err, &error, &supply->last);
}

/* Reads the home in each round: the cell's nodes change. */
static int serve(const struct arguments *arguments, struct supply *supplies, size_t count)
{
    pod_end_on_signal(EXIT_DONE);
    for (bool first = true;; first = false) {
        struct cell_home *home = cell_home_find(arguments, NULL);
        if (!home)
            return EXIT_FAILED;
        for (size_t i = 0; i < count; i++) {
            if (first && home->file.role == ROLE_ADMINISTRATOR)
                supplies[i].suspect = supplies[i].kind->role == ROLE_ADMINISTRATOR;
            tend(home, &supplies[i]);
        }
        free(home);
        wait_pause(ROUND_MS);
    }
}

int command_kubernetes_invite(const struct arguments *arguments)
{
    struct supply supplies[KINDS];
    struct store_error error = {""};
    size_t count = 0;
    for (size_t k = 0; k < KINDS; k++) {
        const char *name = option_value(arguments, kinds[k].option);
        for (size_t other = 0; name && other < k; other++) {
            const char *taken = option_value(arguments, kinds[other].option);
            if (taken && strcmp(taken, name) == 0) {
                complain("%s and %s need a Secret each", kinds[other].option, kinds[k].option);
                return EXIT_USAGE;
            }
        }
        if (name)
            supplies[count++] = (struct supply){.kind = &kinds[k], .secret.name = name};
    }
    if (count == 0) {
        complain("name a Secret with --nodes, --administrators or --clients");
        return EXIT_USAGE;
    }
    for (size_t i = 0; i < count; i++) {
        enum err err = secret_open(&supplies[i].secret, supplies[i].secret.name, &error);
        if (err != OK)
            return complain_error(&error, err);
    }
    int code = serve(arguments, supplies, count);
    for (size_t i = 0; i < count; i++)
        secret_close(&supplies[i].secret);
    return code;
}
