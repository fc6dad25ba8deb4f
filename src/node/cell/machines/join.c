/* SPDX-License-Identifier: MIT
 *
 * join.c: a machine joins a cell: it makes its keys, shows the invitation's secret to a node that
 * it knows by the authority's fingerprint, and keeps what it is given.
 *
 * Keys are made once and the requests for them kept beside: a call that is repeated asks for the
 * very same, and is given it again (enrol.c).
 *
 * A guest keeps the code, and comes back with it when its certificate has expired: it may have been
 * off for months.
 */
#include <errno.h>
#include <openssl/sha.h>
#include <poll.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <time.h>
#include <unistd.h>
#include <uv.h>

#include "core/base/assert.h"
#include "core/cell/members.h"
#include "core/registry/invitation.h"
#include "io/etcd/child.h"
#include "io/json.h"
#include "io/tls/transport.h"
#include "io/whole_file.h"
#include "node/cell/machines/address.h"
#include "node/cell/registry/external.h"
#include "node/cell/setup_private.h"

#define TIMEOUT_MS  10000u
#define REFRESH_MS  5000u
#define TURNS       10u
#define TURN_MS     1000
#define CODE_NAME   "guest.code"  /* in tls/ */
#define DIGEST_NAME "code.sha256" /* likewise: by which code a client or guest has joined */

struct joining {
    struct setup setup;
    struct invitation invitation;
    struct cell_file *file;
    const char *names[2]; /* of the certificates that the role gets */
    unsigned name_count;
    uint32_t timeout_ms;
    bool unsure;   /* a try may have used the invitation up */
    bool any_name; /* none was asked for: the cell may number the machine's */
    int held;      /* listens where the node will, so that the cell can try it; -1: nothing does */
    uint32_t cluster_version; /* of the etcd that the nodes manage; 0: none, or not known */
};

/* --- the requests, the same each time --- */

static enum err request_of(struct joining *joining, const char *name, json_t *into,
                           struct store_error *error)
{
    char path[HOME_PATH_MAX + 32];
    enum err err = OK;
    snprintf(path, sizeof path, "%s/%s.csr", joining->setup.tls, name);
    char *request = whole_file_read(path, NULL);
    if (!request)
        err = identity_request(joining->setup.tls, name, &request, error);
    if (err == OK)
        err = whole_file_write(path, bytes_from(request), 0600, error);
    if (err == OK)
        json_object_set_new(into, name, json_string(request));
    free(request);
    return err;
}

/* --- the question --- */

static enum err call_cell(struct joining *joining, json_t *question, json_t **answer,
                          struct store_error *error)
{
    const char *addresses[INVITATION_ADDRESSES + 1] = {NULL};
    char *text = json_dumps(question, JSON_COMPACT), *line = NULL;
    INVARIANT(text != NULL);
    for (uint32_t i = 0; i < joining->invitation.address_count; i++)
        addresses[i] = joining->invitation.addresses[i];
    struct transport_call call = {.dir = joining->setup.tls,
                                  .fingerprint = joining->invitation.fingerprint,
                                  .addresses = addresses,
                                  .text = text,
                                  .timeout_ms = joining->timeout_ms};
    enum err err = transport_call(&call, &line, error);
    free(text);
    *answer = err == OK ? json_loads(line, 0, NULL) : NULL;
    free(line);
    if (err == OK && !json_is_object(*answer))
        err = err_say(error, ERR_DECODE, "the node's answer is invalid.");
    return err;
}

static enum err code_of(const char *name)
{
    for (int code = OK + 1; name && code < ERR_COUNT; code++)
        if (strcmp(err_name((enum err)code), name) == 0)
            return (enum err)code;
    return ERR_PERM;
}

static enum err ask(struct joining *joining, json_t **answer, struct store_error *error)
{
    char secret[33];
    json_t *requests = json_object();
    enum err err = OK;
    for (unsigned i = 0; i < joining->name_count && err == OK; i++)
        err = request_of(joining, joining->names[i], requests, error);
    record_uuid_print(joining->invitation.secret, secret);
    json_t *question =
        json_pack("{s:s, s:s, s:s, s:s, s:s, s:b, s:b, s:o}", "request", "enrol", "secret", secret,
                  "role", cell_role_name(joining->invitation.role), "name", joining->file->self,
                  "address", joining->file->listen, "any_name", joining->any_name, "listens",
                  joining->held >= 0, "requests", requests);
    if (err == OK)
        err = call_cell(joining, question, answer, error);
    json_decref(question);
    if (err != OK || json_get_true(*answer, "ok"))
        return err;
    const char *why = json_get_string(*answer, "error");
    const char *code = json_get_string(*answer, "code");
    return err_say(error, code_of(code), "%s", why ? why : "the cell refused.");
}

/* A node has taken the request, or said that its registry is slow. */
static bool cell_is_slow(enum err err)
{
    return err == ERR_TIMEOUT || err == ERR_REGISTRY || err == ERR_CONFLICT;
}

/* Asks again while the cell is slow. Guests also wait for their turn: a course begins, and all want
 * to join at once. */
static enum err ask_in_turn(const struct setup_join *options, struct joining *joining,
                            json_t **answer, struct store_error *error)
{
    uint64_t until = uv_hrtime() + options->patience_ms * UINT64_C(1000000);
    bool slow = false;
    for (unsigned turns = 0;; poll(NULL, 0, TURN_MS)) {
        enum err err = ask(joining, answer, error);
        bool queued = err == ERR_BUSY && joining->invitation.role == ROLE_GUEST && turns++ < TURNS;
        bool passes = cell_is_slow(err) || (slow && (err == ERR_UNREACHABLE || err == ERR_BUSY));
        if (!queued && (!passes || uv_hrtime() >= until))
            return err;
        if (passes && !slow && options->waits)
            options->waits(error->text);
        slow |= passes;
        joining->unsure |= err == ERR_TIMEOUT;
        json_decref(*answer);
        *answer = NULL;
    }
}

/* --- what was given --- */

static enum err keep_certificates(struct joining *joining, const json_t *answer,
                                  struct store_error *error)
{
    const char *tls = joining->setup.tls;
    const json_t *certificates = json_object_get(answer, "certificates");
    const char *ca = json_get_string(answer, "ca");
    uint8_t fingerprint[32];
    char path[HOME_PATH_MAX + 32];
    if (!ca)
        return err_say(error, ERR_DECODE, "the node's answer has no CA certificate.");
    enum err err = authority_keep(tls, ca, json_get_string(answer, "ca_key"), error);
    snprintf(path, sizeof path, "%s/ca.crt", tls);
    if (err == OK)
        err = authority_fingerprint(path, fingerprint, error);
    if (err == OK && memcmp(fingerprint, joining->invitation.fingerprint, sizeof fingerprint) != 0)
        err = err_say(error, ERR_CERTIFICATE, "the node's CA certificate does not match the code.");
    for (unsigned i = 0; i < joining->name_count && err == OK; i++) {
        const char *certificate = json_get_string(certificates, joining->names[i]);
        err = certificate
                  ? identity_keep(tls, joining->names[i], certificate, error)
                  : err_say(error, ERR_DECODE, "the node's answer lacks the certificate %s.",
                            joining->names[i]);
    }
    return err;
}

static enum err take_answer(struct joining *joining, const json_t *answer,
                            struct store_error *error)
{
    struct cell_file *file = joining->file;
    const json_t *cell = json_object_get(answer, "cell");
    const char *uuid = json_get_string(cell, "uuid");
    const char *name = json_get_string(cell, "name");
    const char *own = json_get_string(answer, "name");
    json_int_t number = json_get_integer(answer, "number");
    bool node = joining->invitation.role == ROLE_NODE;
    if (!uuid || !record_uuid(uuid, file->uuid) || !name || !record_name_sound(name) ||
        number < 0 || number > IDENTITY_NODE_MAX || (number > 0) != node ||
        !cell_nodes_read(json_object_get(answer, "nodes"), file) ||
        !cell_registry_read(json_object_get(answer, "registry"), file))
        return err_say(error, ERR_DECODE, "the node's answer is invalid.");
    snprintf(file->name, sizeof file->name, "%s", name);
    if (own && record_name_sound(own))
        snprintf(file->self, sizeof file->self, "%s", own);
    file->node = (uint32_t)number;
    joining->cluster_version = (uint32_t)json_get_integer(answer, "etcd_version");
    file->client_port = file->peer_port = 0; /* this machine's are chosen when it needs them */
    struct cell_place self = {.number = file->node};
    memcpy(self.name, file->self, sizeof self.name);
    memcpy(self.address, file->listen, sizeof self.address);
    if (node && cell_file_place(file, &self) != OK)
        return err_say(error, ERR_LIMIT, "the cell has too many nodes for this version.");
    return OK;
}

static void forget_requests(const struct joining *joining)
{
    for (unsigned i = 0; i < joining->name_count; i++) {
        char path[HOME_PATH_MAX + 32];
        snprintf(path, sizeof path, "%s/%s.csr", joining->setup.tls, joining->names[i]);
        unlink(path);
    }
}

/* --- a guest comes back --- */

static const char *code_path(const struct joining *joining, char path[HOME_PATH_MAX + 32])
{
    snprintf(path, HOME_PATH_MAX + 32, "%s/" CODE_NAME, joining->setup.tls);
    return path;
}

static enum err keep_code(const struct joining *joining, const char *code,
                          struct store_error *error)
{
    char path[HOME_PATH_MAX + 32];
    if (joining->invitation.role != ROLE_GUEST)
        return OK;
    return whole_file_write(code_path(joining, path), bytes_from(code), 0600, error);
}

/* A digest, because a reusable code is a secret. */
static enum err keep_digest(const struct joining *joining, struct store_error *error)
{
    char path[HOME_PATH_MAX + 32];
    uint8_t digest[SHA256_DIGEST_LENGTH];
    SHA256(joining->invitation.secret, sizeof joining->invitation.secret, digest);
    snprintf(path, sizeof path, "%s/tls/" DIGEST_NAME, joining->setup.home.path);
    return whole_file_write(path, (struct bytes){digest, sizeof digest}, 0600, error);
}

static bool has_digest(const struct joining *joining, const char *home)
{
    char path[HOME_PATH_MAX + 32];
    uint8_t digest[SHA256_DIGEST_LENGTH];
    size_t len = 0;
    SHA256(joining->invitation.secret, sizeof joining->invitation.secret, digest);
    snprintf(path, sizeof path, "%s/tls/" DIGEST_NAME, home);
    char *kept = whole_file_read(path, &len);
    const bool same = kept && len == sizeof digest && memcmp(kept, digest, len) == 0;
    free(kept);
    return same;
}

/* A client's code can restrict the machine, and a guest's be revoked; neither shows in the code. */
static bool rights_depend_on_code(const struct joining *joining)
{
    return joining->invitation.role == ROLE_CLIENT || joining->invitation.role == ROLE_GUEST;
}

/* The cell's nodes may have moved since the code was made. */
static void know_places(struct joining *joining)
{
    const struct cell_file *file = joining->file;
    struct invitation *invitation = &joining->invitation;
    if (file->node_count)
        invitation->address_count = 0;
    for (uint32_t i = 0; i < file->node_count && i < INVITATION_ADDRESSES; i++)
        memcpy(invitation->addresses[invitation->address_count++], file->nodes[i].address,
               RECORD_ADDR_MAX);
}

static enum err come_back(struct joining *joining, struct store_error *error)
{
    char path[HOME_PATH_MAX + 32];
    struct invitation_fault fault = {""};
    json_t *answer = NULL;
    char *code = whole_file_read(code_path(joining, path), NULL);
    enum err err =
        code ? invitation_parse(bytes_from(code), &joining->invitation, &fault) : ERR_NOENT;
    free(code);
    if (err != OK)
        return err_say(error, err, "the code for guests in %.300s cannot be read.", path);
    err = cell_file_load(joining->setup.home.path, joining->file, error);
    know_places(joining);
    if (err == OK)
        err = ask(joining, &answer, error);
    if (err == OK)
        err = keep_certificates(joining, answer, error);
    forget_requests(joining);
    json_decref(answer);
    return err;
}

enum err setup_refresh(const char *home, struct store_error *error)
{
    struct joining joining = {
        .held = -1, .names = {"client"}, .name_count = 1, .timeout_ms = REFRESH_MS};
    struct identity identity;
    struct store_error none;
    char path[HOME_PATH_MAX + 32];
    snprintf(joining.setup.home.path, sizeof joining.setup.home.path, "%s", home);
    snprintf(joining.setup.tls, sizeof joining.setup.tls, "%s/tls", home);
    snprintf(path, sizeof path, "%s/client.crt", joining.setup.tls);
    if (identity_load(path, &identity, &none) != OK || identity.role != ROLE_GUEST ||
        identity.not_after > (int64_t)time(NULL))
        return OK; /* what is wrong, whoever uses it says */
    joining.file = zalloc(sizeof *joining.file);
    enum err err = come_back(&joining, error);
    free(joining.file);
    return err;
}

/* --- join --- */

static enum err describe(const struct setup_join *options, struct joining *joining,
                         struct store_error *error)
{
    struct cell_file *file = joining->file;
    struct invitation_fault fault = {""};
    struct bytes code = bytes_from(options->code);
    if (invitation_parse(code, &joining->invitation, &fault) != OK)
        return err_say(error, ERR_DECODE, "%s.", fault.text);
    enum node_role role = file->role = joining->invitation.role;
    if (role == ROLE_NODE && !options->listen)
        return err_say(error, ERR_USAGE,
                       "the code is for a node, which needs an address that the others can reach: "
                       "--listen HOST:PORT");
    if (role != ROLE_NODE && options->listen)
        return err_say(error, ERR_USAGE,
                       "the code is for a %s, which does not listen: leave --listen out.",
                       cell_role_name(role));
    if (role == ROLE_NODE)
        joining->names[joining->name_count++] = "node";
    joining->names[joining->name_count++] = role == ROLE_ADMINISTRATOR ? "admin" : "client";
    joining->any_name = !options->name;
    joining->timeout_ms = options->timeout_ms ? options->timeout_ms : TIMEOUT_MS;
    enum err err = role == ROLE_NODE ? setup_address(options->listen, file->listen, error) : OK;
    return err == OK ? setup_name(options->name, file->self, error) : err;
}

/* A cell that was made with --listen 127.0.0.1, and somebody on another machine. */
static void explain_loopback(const struct joining *joining, struct store_error *error)
{
    const char *cell = joining->invitation.addresses[0];
    size_t used = strlen(error->text);
    if (address_local(cell))
        snprintf(error->text + used, sizeof error->text - used,
                 " The code names %.80s, which is reachable only on the cell's first machine; for "
                 "several machines, create a cell with: pactfs init --listen ADDRESS",
                 cell);
}

/* Before the invitation is used up, and a node is registered that cannot run, or that nobody
 * reaches. */
static enum err take_address(struct joining *joining, struct store_error *error)
{
    const char *listen = joining->file->listen, *cell = joining->invitation.addresses[0];
    if (joining->invitation.role != ROLE_NODE)
        return OK;
    enum err err = address_take(listen, &joining->held, error);
    if (err == OK && address_local(listen) && !address_here(cell))
        err = err_say(error, ERR_USAGE,
                      "the cell's other machines (%.80s) cannot reach this one at %.80s: give an "
                      "address that they can reach with --listen.",
                      cell, listen);
    return err == ERR_IO ? ERR_UNREACHABLE : err; /* nothing was asked */
}

/* Did the cell see the secret? Then what was made must stay, for another try. */
static bool may_have_joined(enum err err)
{
    return err == OK || err == ERR_TIMEOUT || err == ERR_IO || err == ERR_NOSPC ||
           err == ERR_DECODE;
}

static enum err run(const struct setup_join *options, struct joining *joining,
                    struct store_error *error)
{
    char words[2 * RECORD_ADDR_MAX + INVITATION_TEXT_MAX];
    json_t *answer = NULL;
    snprintf(words, sizeof words, "%s %s %s", options->code, joining->file->listen,
             joining->file->self);
    enum err err = setup_begin(&joining->setup, options->home, words, error);
    if (err != OK)
        return err;
    err = take_address(joining, error);
    if (err == OK)
        err = ask_in_turn(options, joining, &answer, error);
    if (err == ERR_UNREACHABLE && !answer)
        explain_loopback(joining, error);
    if (joining->held >= 0)
        close(joining->held);
    bool nothing = !may_have_joined(err) && !joining->unsure && !joining->setup.again;
    if (err == OK)
        err = keep_certificates(joining, answer, error);
    if (err == OK)
        err = keep_code(joining, options->code, error);
    if (err == OK && rights_depend_on_code(joining))
        err = keep_digest(joining, error);
    if (err == OK)
        err = take_answer(joining, answer, error);
    if (err == OK)
        err =
            external_keep(joining->setup.home.path, json_object_get(answer, "registry_tls"), error);
    if (err == OK)
        err = setup_end(&joining->setup, joining->file, error);
    if (err == OK)
        forget_requests(joining);
    json_decref(answer);
    setup_leave(&joining->setup, err != OK && nothing);
    return err;
}

/* --- a client joins again --- */

static bool is_own_cell(const struct joining *joining, const char *home)
{
    char path[HOME_PATH_MAX + 32];
    uint8_t fingerprint[32];
    struct store_error none;
    snprintf(path, sizeof path, "%s/tls/ca.crt", home);
    return authority_fingerprint(path, fingerprint, &none) == OK &&
           memcmp(fingerprint, joining->invitation.fingerprint, sizeof fingerprint) == 0;
}

static enum err replace_file(const struct setup *setup, const char *name, struct store_error *error)
{
    char from[HOME_PATH_MAX + 32], to[HOME_PATH_MAX + 32];
    snprintf(from, sizeof from, "%s/%s", setup->tls, name);
    snprintf(to, sizeof to, "%s/tls/%s", setup->home.path, name);
    char *text = whole_file_read(from, NULL);
    enum err err = text ? whole_file_write(to, bytes_from(text), 0600, error)
                        : err_say(error, ERR_IO, "cannot read %.300s.", from);
    if (text)
        explicit_bzero(text, strlen(text));
    free(text);
    return err;
}

/* The old key may be why the certificate was revoked, so another is made in tls/new. It stays there
 * until all is done, so that a repeated call asks for the same (S3). */
static enum err replace_identity(const struct setup_join *options, struct joining *joining,
                                 struct store_error *error)
{
    struct setup *setup = &joining->setup;
    json_t *answer = NULL;
    snprintf(setup->tls, sizeof setup->tls, "%s/tls/new", setup->home.path);
    if (mkdir(setup->tls, 0700) != 0 && errno != EEXIST)
        return err_say(error, err_from_errno(errno), "cannot create %.300s.", setup->tls);
    enum err err = ask_in_turn(options, joining, &answer, error);
    if (err == OK)
        err = keep_certificates(joining, answer, error);
    if (err == OK)
        err = take_answer(joining, answer, error);
    if (err == OK)
        err = cell_file_save(setup->home.path, joining->file, error);
    if (err == OK)
        err = replace_file(setup, "client.key", error);
    if (err == OK)
        err = replace_file(setup, "client.crt", error);
    if (err == OK)
        err = keep_digest(joining, error);
    if (err == OK)
        home_remove_tree(setup->tls);
    json_decref(answer);
    return err;
}

static enum err run_again(const struct setup_join *options, struct joining *joining,
                          struct store_error *error)
{
    const struct home_open_options open = {.path = options->home, .cell = true};
    struct cell_file *old = zalloc(sizeof *old);
    const bool fits = cell_file_load(options->home, old, error) == OK && old->role == ROLE_CLIENT &&
                      joining->invitation.role == ROLE_CLIENT &&
                      is_own_cell(joining, options->home);
    if (fits && !options->name)
        memcpy(joining->file->self, old->self, sizeof old->self);
    free(old);
    if (!fits)
        return run(options, joining, error);
    enum err err = home_open(&open, &joining->setup.home, error);
    if (err != OK)
        return err;
    err = replace_identity(options, joining, error);
    home_close(&joining->setup.home);
    return err;
}

static enum err compare(const struct setup_join *options, struct joining *joining,
                        struct store_error *error)
{
    const char *home = options->home;
    struct cell_file *found = zalloc(sizeof *found);
    if (joining->any_name)
        joining->file->self[0] = '\0';
    enum err err = is_own_cell(joining, home)
                       ? setup_compare(home, joining->file, found, error)
                       : setup_differs(home, error, "which is not that of the code");
    if (err == OK && rights_depend_on_code(joining) && !has_digest(joining, home))
        err = setup_differs(home, error,
                            "which it joined with another code, or under release 0.6. A client can "
                            "join again in its own "
                            "home once the cell has revoked or deleted it");
    *joining->file = *found;
    free(found);
    return err;
}

/* The node is admitted all the same: it can store replicas, and etcd can be upgraded later. */
static void check_etcd(uint32_t cluster, struct setup_made *made)
{
    struct etcd_installed installed = {.cluster = cluster};
    etcd_installed_check(&installed);
    if (!installed.version)
        snprintf(made->warning, sizeof made->warning,
                 "etcd is not installed here, so this node cannot run a registry member; install "
                 "version %u.%u or the next (Debian: etcd-server)",
                 cluster / 100, cluster % 100);
    else if (members_too_old(installed.version, cluster))
        snprintf(made->warning, sizeof made->warning,
                 "this machine's etcd version %u.%u is older than the cell's %u.%u, so this node "
                 "cannot run a registry member; upgrade etcd here",
                 installed.version / 100, installed.version % 100, cluster / 100, cluster % 100);
}

static enum err
join_by(enum err (*way)(const struct setup_join *, struct joining *, struct store_error *),
        const struct setup_join *options, struct setup_made *made, struct store_error *error)
{
    struct joining joining = {.held = -1};
    joining.file = zalloc(sizeof *joining.file);
    memset(made, 0, sizeof *made);
    enum err err = describe(options, &joining, error);
    if (err == OK)
        err = way(options, &joining, error);
    if (err == OK)
        error->text[0] = '\0';
    if (err == OK && joining.cluster_version > MEMBERS_VERSION_MISSING)
        check_etcd(joining.cluster_version, made);
    setup_tell(joining.file, made);
    memcpy(made->fingerprint, joining.invitation.fingerprint, sizeof made->fingerprint);
    free(joining.file);
    return err;
}

enum err setup_join(const struct setup_join *options, struct setup_made *made,
                    struct store_error *error)
{
    return join_by(run, options, made, error);
}

enum err setup_join_matches(const struct setup_join *options, struct setup_made *made,
                            struct store_error *error)
{
    return join_by(compare, options, made, error);
}

enum err setup_rejoin(const struct setup_join *options, struct setup_made *made,
                      struct store_error *error)
{
    return join_by(run_again, options, made, error);
}
