/* SPDX-License-Identifier: MIT
 *
 * join.c: pactfs kubernetes join, an init container that gives its pod a home in the cell.
 *
 * Each round reads the Secret and takes one step. Every change of the Secret is conditional on that
 * read, and the process may be killed at any point.
 *
 * Invariants
 *   KJ1  A pod creates a cell only as the Secret's founder, and only while the Secret names no
 *        authority.
 *   KJ2  A pod becomes the founder only when the expected number of pods have reported an empty
 *        disk. So the loss of the Secret and of some disks makes no second cell either.
 *   KJ3  The command succeeds for a node only when the Secret names the authority of its home. So
 *        no cell has ever run that KJ1 does not see.
 *   KJ4  No node is removed and no whole home is changed: an empty disk may be the wrong disk.
 */
#include <stdlib.h>
#include <string.h>
#include <strings.h>
#include <sys/stat.h>
#include <unistd.h>

#include "admin/wait.h"
#include "core/base/text.h"
#include "io/json.h"
#include "kubernetes/commands.h"
#include "kubernetes/pod.h"
#include "kubernetes/succession.h"
#include "node/cell/machines/departed.h"
#include "node/cell/machines/setup.h"
#include "node/journal.h"

#define ROUND_MS    1000u
#define DEADLINE_MS 600000u /* then the pod shows a failure, and kubelet starts the command again */
#define SLOW_MS     120000u /* for a cell that has taken the request */
#define EXPECTED    3u

struct joiner {
    struct secret secret;
    char home[HOME_PATH_MAX];
    const char *name, *listen;
    const char *cell; /* NULL: it never creates one */
    uint64_t expected;
    bool replaces; /* succession.h */
    char *spent;   /* an invitation that admits nobody any more, or NULL */
};

static bool is_empty_mark(const char *key)
{
    return strncmp(key, KEY_EMPTY, strlen(KEY_EMPTY)) == 0;
}

/* KJ2 */
static enum err report_empty(struct joiner *joiner, struct store_error *error)
{
    struct text own = {0};
    unsigned empty = 1;
    const char *key;
    json_t *value;
    enum err err = OK;
    text_add(&own, KEY_EMPTY "%s", joiner->name);
    json_object_foreach(joiner->secret.values, key, value)
    {
        empty += is_empty_mark(key) && strcmp(key, own.data) != 0;
    }
    if (empty >= joiner->expected)
        err = secret_change(&joiner->secret, json_pack("{s:s}", KEY_FOUNDER, joiner->name), error);
    else if (!secret_value(&joiner->secret, own.data))
        err = secret_change(&joiner->secret, json_pack("{s:s}", own.data, "yes"), error);
    text_free(&own);
    if (err != OK || empty >= joiner->expected)
        return err;
    return err_say(error, ERR_BUSY, "%u of the %u pods that create the cell have started", empty,
                   (unsigned)joiner->expected);
}

static enum err create_cell(struct joiner *joiner, struct store_error *error)
{
    struct setup_made made;
    INVARIANT(!secret_value(&joiner->secret, KEY_AUTHORITY)); /* KJ1 */
    enum err err = secret_value(&joiner->secret, KEY_FOUNDER) ? OK : report_empty(joiner, error);
    if (err != OK)
        return err;
    const char *founder = secret_value(&joiner->secret, KEY_FOUNDER);
    if (!founder || strcasecmp(founder, joiner->name) != 0)
        return err_say(error, ERR_BUSY, "%.80s creates the cell",
                       founder ? founder : "another pod");
    const struct setup_init init = {
        .home = joiner->home, .listen = joiner->listen, .name = joiner->name, .cell = joiner->cell};
    err = setup_init(&init, &made, error);
    if (err == OK)
        journal("created the cell '%s' as node '%s'", made.cell, made.name);
    return err;
}

/* Removes a spent invitation, so that the inviting pods write the next. */
static enum err discard_spent(struct joiner *joiner, struct store_error *error)
{
    const char *code = secret_value(&joiner->secret, KEY_CODE);
    if (!code || !joiner->spent || strcmp(code, joiner->spent) != 0)
        return OK;
    return secret_change(&joiner->secret, json_pack("{s:n}", KEY_CODE), error);
}

static enum err join_cell(struct joiner *joiner, struct store_error *error)
{
    struct setup_made made;
    const struct setup_join join = {.home = joiner->home,
                                    .code = secret_value(&joiner->secret, KEY_CODE),
                                    .listen = joiner->listen,
                                    .name = joiner->name,
                                    .patience_ms = SLOW_MS};
    if (!join.code)
        return err_say(error, ERR_NOENT,
                       "the Secret %s has no invitation under the key '" KEY_CODE "' yet",
                       joiner->secret.name);
    enum err err = setup_join(&join, &made, error);
    /* Clients share their invitation, and may not change the Secret. */
    if ((err == OK || err == ERR_PERM) &&
        (made.role == ROLE_NODE || made.role == ROLE_ADMINISTRATOR)) {
        free(joiner->spent);
        joiner->spent = allocated(strdup(join.code));
    }
    if (err == OK)
        journal("joined the cell '%s' as %s '%s'", made.cell, cell_role_name(made.role), made.name);
    if (err == ERR_EXIST && joiner->listen) /* KJ4 */
        return err_say(
            error, err,
            "the cell has a node '%s', but this pod's disk is empty. Attach that node's "
            "disk; or, if it is permanently lost, run in another node's pod: pactfs leave %s",
            joiner->name, joiner->name);
    return err;
}

/* A client's home outlives an installation, whose successor starts with an empty Secret. */
static enum err await_cell(const struct joiner *joiner, struct store_error *error)
{
    struct cell_home *home = cell_home_at(joiner->home);
    bool is_client = home && home->file.role == ROLE_CLIENT;
    free(home);
    if (!is_client || secret_value(&joiner->secret, KEY_AUTHORITY) ||
        secret_value(&joiner->secret, KEY_CODE))
        return OK;
    return err_say(error, ERR_NOENT, "the Secret %s names no cell yet", joiner->secret.name);
}

/* KJ3 */
static enum err confirm_home(struct joiner *joiner, struct store_error *error)
{
    char authority[AUTHORITY_TEXT];
    const char *key;
    json_t *value;
    INVARIANT(cell_file_there(joiner->home));
    if (departed_home(joiner->home)) /* KJ4 */
        return err_say(error, ERR_CERTIFICATE,
                       "this disk's node has left the cell. To join as a new node, delete this "
                       "pod's claim, and then the pod");
    enum err err = pod_authority(joiner->home, &joiner->secret, authority, error);
    if (err != OK || !joiner->listen || secret_value(&joiner->secret, KEY_AUTHORITY))
        return err;
    json_t *changes = json_pack("{s:s, s:n}", KEY_AUTHORITY, authority, KEY_FOUNDER);
    json_object_foreach(joiner->secret.values, key, value)
    {
        if (is_empty_mark(key))
            json_object_set_new(changes, key, json_null());
    }
    return secret_change(&joiner->secret, changes, error);
}

static enum err take_step(struct joiner *joiner, struct store_error *error)
{
    enum err err = secret_read(&joiner->secret, error);
    if (err == OK)
        err = discard_spent(joiner, error);
    if (err == OK && joiner->replaces)
        err = succession_announce(&joiner->secret, joiner->name, error);
    if (err == OK && !cell_file_there(joiner->home)) {
        bool no_cell = !secret_value(&joiner->secret, KEY_AUTHORITY) &&
                       !secret_value(&joiner->secret, KEY_CODE);
        err = joiner->cell && no_cell ? create_cell(joiner, error) : join_cell(joiner, error);
    }
    if (err == OK)
        err = discard_spent(joiner, error);
    if (err == OK)
        err = await_cell(joiner, error);
    if (err == OK)
        err = confirm_home(joiner, error);
    if (err == OK && joiner->replaces)
        err = succession_complete(&joiner->secret, joiner->name, joiner->home, error);
    return err;
}

static bool options_sound(const struct arguments *arguments, struct joiner *joiner)
{
    char address[RECORD_ADDR_MAX];
    struct store_error error = {""};
    const char *names[] = {joiner->name, joiner->cell};
    for (size_t i = 0; i < sizeof names / sizeof *names; i++)
        if (names[i] && !record_name_sound(names[i])) {
            complain("'%s' cannot be a name, which has up to %u letters, digits, '-', '_' and '.'",
                     names[i], RECORD_NAME_MAX - 1);
            return false;
        }
    if (!option_given(arguments, "--secret"))
        complain("name the Secret that holds the invitation: --secret NAME");
    else if (joiner->listen && !joiner->name)
        complain("a node needs a name that outlives its pod: --name NAME");
    else if (joiner->replaces && (joiner->listen || !joiner->name))
        complain("--replace is for an administrator's pod: add --name NAME, and no --listen");
    else if (joiner->cell && !joiner->listen)
        complain("only a node creates a cell; add --listen ADDR, or leave --cell out");
    else if (!joiner->cell && option_given(arguments, "--expect"))
        complain("--expect is the number of pods that create a cell; name it with --cell NAME");
    else if (joiner->listen && setup_address(joiner->listen, address, &error) != OK)
        complain("%s", error.text);
    else
        return option_number(arguments, &(struct option_range){"--expect", 1, CELL_NODES_MAX},
                             &joiner->expected);
    return false;
}

/* Kubernetes lets all users write to an emptyDir, which H4 of node/home.h forbids. The sticky bit
 * protects the home, and takes nothing from others. */
static void protect_parent(const char *home)
{
    char parent[HOME_PATH_MAX];
    struct stat st;
    snprintf(parent, sizeof parent, "%.*s", (int)(strrchr(home, '/') - home), home);
    if (geteuid() == 0 && lstat(parent, &st) == 0 && st.st_uid == 0 && S_ISDIR(st.st_mode) &&
        (st.st_mode & S_IWOTH))
        (void)chmod(parent, (st.st_mode & 07777) | S_ISVTX);
}

int command_kubernetes_join(const struct arguments *arguments)
{
    struct store_error error = {""}, last = {""};
    struct joiner joiner = {.name = option_value(arguments, "--name"),
                            .listen = option_value(arguments, "--listen"),
                            .cell = option_value(arguments, "--cell"),
                            .expected = EXPECTED,
                            .replaces = option_given(arguments, "--replace")};
    if (!options_sound(arguments, &joiner))
        return EXIT_USAGE;
    enum err err = secret_open(&joiner.secret, option_value(arguments, "--secret"), &error);
    if (err == OK)
        err = resolve_new_home(option_value(arguments, "--home"), joiner.home, &error);
    if (err != OK)
        return complain_error(&error, err);
    protect_parent(joiner.home);
    pod_end_on_signal(EXIT_FAILED);
    for (struct wait wait = {.interval_ms = ROUND_MS, .deadline_ms = DEADLINE_MS};
         wait_next(&wait);) {
        if ((err = take_step(&joiner, &error)) == OK)
            break;
        pod_report(err, &error, &last);
    }
    secret_close(&joiner.secret);
    free(joiner.spent);
    return err == OK ? EXIT_DONE : complain_error(&error, err);
}
