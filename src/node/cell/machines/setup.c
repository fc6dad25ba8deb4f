/* SPDX-License-Identifier: MIT
 *
 * setup.c: making a cell; see setup.h for the law.
 */
#include "node/cell/machines/setup.h"

#include <ctype.h>
#include <errno.h>
#include <stdarg.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/random.h>
#include <sys/stat.h>
#include <time.h>
#include <unistd.h>
#include <uv.h>

#include "core/base/assert.h"
#include "core/registry/invitation.h"
#include "io/etcd/etcd.h"
#include "io/os/clock.h"
#include "io/registry/embedded.h"
#include "io/tls/identity.h"
#include "io/whole_file.h"
#include "node/cell/machines/address.h"
#include "node/cell/machines/departed.h"
#include "node/cell/registry/external.h"
#include "node/cell/registry/manager.h"
#include "node/cell/setup_private.h"
#include "node/discovery/homes.h"

#define FIRST_NS UINT64_C(1500000000) /* an etcd that is there has so long for the first change */

/* --- addresses and names --- */

enum err setup_address(const char *text, char out[RECORD_ADDR_MAX], struct store_error *error)
{
    const char *colon = strrchr(text, ':'), *bracket = strrchr(text, ']');
    bool half = (text[0] == '[') != (bracket != NULL);
    bool port = colon && (!bracket || colon > bracket) && (bracket || strchr(text, ':') == colon);
    if (!port && strchr(text, ':') && !bracket && !half)
        return err_say(error, ERR_USAGE, "'%.200s': put an IPv6 address in brackets: [%.200s]:%u",
                       text, text, SETUP_PORT);
    int len = port ? snprintf(out, RECORD_ADDR_MAX, "%s", text)
                   : snprintf(out, RECORD_ADDR_MAX, "%s:%u", text, SETUP_PORT);
    if (half || len >= (int)RECORD_ADDR_MAX || !invitation_address_sound(out))
        return err_say(error, ERR_USAGE, "'%.200s' is not an address: HOST:PORT, as 10.0.0.1:%u",
                       text, SETUP_PORT);
    if (strncmp(out, "0.0.0.0:", 8) == 0 || strncmp(out, "[::]:", 5) == 0)
        return err_say(error, ERR_USAGE,
                       "%s is a wildcard address, which other machines cannot connect to: give the "
                       "one at which they reach this machine.",
                       out);
    return OK;
}

enum err setup_name(const char *name, char out[RECORD_NAME_MAX], struct store_error *error)
{
    char machine[256] = "";
    size_t used = 0;
    if (name) {
        if (!record_name_sound(name))
            return err_say(error, ERR_USAGE,
                           "'%.80s' is not a valid name: use up to %u letters, digits, '-', '_' "
                           "and '.', not beginning with '-' or '.'.",
                           name, RECORD_NAME_MAX - 1);
        snprintf(out, RECORD_NAME_MAX, "%s", name);
        return OK;
    }
    gethostname(machine, sizeof machine - 1);
    for (const char *at = machine; *at && *at != '.' && used + 1 < RECORD_NAME_MAX; at++)
        if (isalnum((unsigned char)*at) || (*at == '-' && used > 0))
            out[used++] = *at;
    out[used] = '\0';
    if (used == 0)
        snprintf(out, RECORD_NAME_MAX, "node");
    return OK;
}

/* --- a home that is being made --- */

static void clear(const struct setup *setup)
{
    char registry[HOME_PATH_MAX + 16];
    snprintf(registry, sizeof registry, "%s/registry", setup->home.path);
    home_remove_tree(setup->tls);
    home_remove_tree(registry);
}

static enum err refuse_whole(const char *home, struct store_error *error)
{
    struct cell_file *file = zalloc(sizeof *file);
    const bool has_node = cell_file_load(home, file, error) != OK || file->role == ROLE_NODE;
    free(file);
    if (has_node)
        return err_say(error, ERR_EXIST,
                       "%.300s is the home of a machine in a cell already. Start it with "
                       "pactfs up, or name another home",
                       home);
    return err_say(error, ERR_EXIST,
                   "%.200s is the home of a machine in a cell already. Name another home with "
                   "--home DIR. A client can join again in its own home, with a client's code of "
                   "the same cell, once that cell has revoked or deleted it.",
                   home);
}

enum err setup_differs(const char *home, struct store_error *error, const char *format, ...)
{
    char difference[240];
    va_list values;
    va_start(values, format);
    (void)vsnprintf(difference, sizeof difference, format, values);
    va_end(values);
    return err_say(error, ERR_EXIST,
                   "%.160s is the home of a machine in a cell already, %s. For a new machine, name "
                   "another home.",
                   home, difference);
}

enum err setup_compare(const char *home, const struct cell_file *wanted, struct cell_file *found,
                       struct store_error *error)
{
    const enum err err = cell_file_load(home, found, error);
    if (err != OK)
        return err;
    if (departed_home(home))
        return setup_differs(home, error, "which has removed this node");
    if (found->role != wanted->role)
        return setup_differs(home, error, "with the role %s, not %s", cell_role_name(found->role),
                             cell_role_name(wanted->role));
    if (strcmp(found->listen, wanted->listen) != 0)
        return setup_differs(home, error, "with the address %s, which pactfs up --listen changes",
                             found->listen);
    if (wanted->self[0] && strcmp(found->self, wanted->self) != 0)
        return setup_differs(home, error, "with the name '%s', not '%s'", found->self,
                             wanted->self);
    return OK;
}

enum err setup_begin(struct setup *setup, const char *home, const char *words,
                     struct store_error *error)
{
    char making[HOME_PATH_MAX + 16];
    struct home_open_options options = {.path = home, .create = true, .cell = true};
    memset(setup, 0, sizeof *setup);
    enum err err = home_open(&options, &setup->home, error);
    if (err != OK)
        return err;
    snprintf(setup->tls, sizeof setup->tls, "%s/tls", setup->home.path);
    if (cell_file_there(setup->home.path)) {
        home_close(&setup->home);
        return refuse_whole(home, error);
    }
    snprintf(making, sizeof making, "%s/making", setup->home.path);
    char *before = whole_file_read(making, NULL);
    setup->again = before && strcmp(before, words) == 0;
    free(before);
    if (!setup->again) {
        clear(setup);
        err = whole_file_write(making, bytes_from(words), 0600, error);
    }
    if (err == OK && mkdir(setup->tls, 0700) != 0 && errno != EEXIST)
        err = err_say(error, err_from_errno(errno), "cannot create %.300s.", setup->tls);
    if (err != OK)
        setup_leave(setup, true);
    return err;
}

void setup_leave(struct setup *setup, bool nothing_made)
{
    if (nothing_made && !cell_file_there(setup->home.path)) { /* S2 */
        clear(setup);
        unlinkat(setup->home.fd, "making", 0);
        unlinkat(setup->home.fd, "lock", 0);
        if (setup->home.made)
            rmdir(setup->home.path);
    }
    home_close(&setup->home);
}

enum err setup_end(struct setup *setup, const struct cell_file *file, struct store_error *error)
{
    enum err err = cell_file_save(setup->home.path, file, error);
    unlinkat(setup->home.fd, err == OK ? "making" : "cell.json", 0); /* S1 */
    if (err == OK)
        homes_joined(setup->home.path, file);
    return err;
}

void setup_tell(const struct cell_file *file, struct setup_made *made)
{
    made->role = file->role;
    made->node = file->node;
    memcpy(made->cell, file->name, sizeof made->cell);
    memcpy(made->name, file->self, sizeof made->name);
    memcpy(made->listen, file->listen, sizeof made->listen);
}

/* --- the registry's first records --- */

struct first {
    uv_loop_t loop;
    struct registry *registry;
    struct registry_change change;
    bool done, closed;
};

static void change_done(struct registry_change *change)
{
    ((struct first *)change->ctx)->done = true;
}

static void registry_closed(void *ctx)
{
    ((struct first *)ctx)->closed = true;
}

static void close_first(struct first *first, bool embedded)
{
    if (embedded)
        registry_embedded_close(first->registry, registry_closed, first);
    else
        registry_etcd_close(first->registry, registry_closed, first);
    while (!first->closed)
        uv_run(&first->loop, UV_RUN_ONCE);
    uv_run(&first->loop, UV_RUN_DEFAULT);
    uv_loop_close(&first->loop);
}

struct making {
    struct setup setup;
    struct cell_file *file;
    bool external;
};

static enum err write_first(struct first *first, const struct making *making,
                            struct store_error *error)
{
    const struct cell_file *file = making->file;
    struct arena arena;
    int64_t created = (int64_t)clock_ns(CLOCK_REALTIME);
    struct record_cell cell = {.wire_version = WIRE_UNREPORTED, .created = created};
    struct record_node node = {.number = 1, .wire_version = wire_version(), .joined = created};
    memcpy(cell.uuid, file->uuid, sizeof cell.uuid);
    memcpy(cell.name, file->name, sizeof cell.name);
    memcpy(node.name, file->self, sizeof node.name);
    memcpy(node.address, file->listen, sizeof node.address);
    arena_init(&arena);
    struct registry_condition conditions[] = {{"cell", 0}, {"node/1", 0}, {"next/node", 0}};
    struct registry_write writes[] = {{"cell", record_encode_cell(&cell, &arena), false},
                                      {"node/1", record_encode_node(&node, &arena), false},
                                      {"next/node", bytes_from("2"), false}};
    first->change = (struct registry_change){.conditions = conditions,
                                             .condition_count = 3,
                                             .writes = writes,
                                             .write_count = 3,
                                             .done = change_done,
                                             .ctx = first};
    first->registry->ops->change(first->registry, &first->change);
    while (!first->done)
        uv_run(&first->loop, UV_RUN_ONCE);
    arena_free(&arena);
    if (first->change.err == OK)
        return OK;
    return err_say(error, first->change.err, "cannot create the registry: %s.%s%.200s",
                   err_text(first->change.err), making->external ? " " : "",
                   making->external ? registry_etcd_trouble(first->registry) : "");
}

static enum err open_first(struct first *first, const struct making *making,
                           struct store_error *error)
{
    char dir[HOME_PATH_MAX + 32];
    const char *home = making->setup.home.path;
    if (making->external) {
        enum err err =
            registry_client_open(&first->loop, home, making->file, &first->registry, error);
        if (err == OK)
            first->registry->deadline_ns = FIRST_NS;
        return err;
    }
    snprintf(dir, sizeof dir, "%s/registry", home);
    home_remove_tree(dir); /* of a try that was cut off */
    return registry_embedded_open(&first->loop, dir, &first->registry, error);
}

static enum err begin_registry(struct making *making, struct store_error *error)
{
    struct first first = {.registry = NULL};
    INVARIANT(uv_loop_init(&first.loop) == 0);
    enum err err = open_first(&first, making, error);
    if (err != OK) {
        uv_run(&first.loop, UV_RUN_DEFAULT);
        uv_loop_close(&first.loop);
        return err;
    }
    err = write_first(&first, making, error);
    close_first(&first, !making->external);
    return err;
}

/* --- certificates --- */

/* The node lists them in the registry when it starts. */
static enum err make_certificates(const struct making *making, struct store_error *error)
{
    static const char *const names[] = {"node", "client", "admin"};
    static const enum node_role roles[] = {ROLE_NODE, ROLE_CLIENT, ROLE_ADMINISTRATOR};
    const struct cell_file *file = making->file;
    enum err err = authority_make(making->setup.tls, file->uuid, error);
    for (unsigned i = 0; i < 3 && err == OK; i++) {
        struct identity identity = {.role = roles[i],
                                    .uid = IDENTITY_UID_ANY,
                                    .not_after =
                                        (int64_t)time(NULL) + IDENTITY_DAYS * INT64_C(86400)};
        memcpy(identity.name, file->self, sizeof identity.name);
        memcpy(identity.cell, file->uuid, sizeof identity.cell);
        if (roles[i] == ROLE_NODE) {
            identity.node = 1;
            cell_address_host(file->listen, identity.host);
        }
        err = authority_sign_own(making->setup.tls, names[i], &identity, error);
    }
    return err;
}

/* --- init --- */

static enum err take_urls(const char *etcd, struct cell_file *file, struct store_error *error)
{
    for (const char *at = etcd; at && *at;) {
        size_t len = strcspn(at, ",");
        if (file->url_count == CELL_URLS_MAX || len == 0 || len >= CELL_URL_MAX ||
            (strncmp(at, "http://", 7) != 0 && strncmp(at, "https://", 8) != 0))
            return err_say(
                error, ERR_USAGE,
                "'%.200s' is not a list of etcd URLs: https://HOST:2379, separated by commas.",
                etcd);
        snprintf(file->urls[file->url_count++], CELL_URL_MAX, "%.*s", (int)len, at);
        at += len + (at[len] == ',');
    }
    return OK;
}

/* All or none of the urls want a certificate. */
static enum err check_tls(const struct setup_init *options, const struct cell_file *file,
                          struct store_error *error)
{
    for (uint32_t i = 0; i < file->url_count; i++) {
        bool tls = strncmp(file->urls[i], "https:", 6) == 0;
        if (tls && !options->etcd_tls)
            return err_say(error, ERR_USAGE,
                           "%.200s needs a client certificate: name the directory that has ca.crt, "
                           "client.crt and client.key with --etcd-tls.",
                           file->urls[i]);
        if (!tls && options->etcd_tls)
            return err_say(error, ERR_USAGE,
                           "%.200s is not encrypted, so --etcd-tls does not apply: write https://, "
                           "or leave --etcd-tls out.",
                           file->urls[i]);
    }
    return OK;
}

/* "münchen.example" is a name, too: as DNS writes it. */
static enum err name_cell(const char *name, struct cell_file *file, struct store_error *error)
{
    char plain[RECORD_NAME_MAX];
    if (!name)
        name = "cell";
    else if (!record_name_sound(name) && cell_name_plain(name, plain))
        name = plain;
    return setup_name(name, file->name, error);
}

static enum err describe(const struct setup_init *options, struct cell_file *file,
                         struct store_error *error)
{
    enum err err = setup_address(options->listen, file->listen, error);
    if (err == OK)
        err = setup_name(options->name, file->self, error);
    if (err == OK)
        err = name_cell(options->cell, file, error);
    if (err == OK)
        err = take_urls(options->etcd, file, error);
    if (err == OK && getrandom(file->uuid, sizeof file->uuid, 0) != sizeof file->uuid)
        err = err_say(error, ERR_IO, "the kernel gives no random numbers.");
    file->role = ROLE_NODE;
    file->node = 1;
    file->registry = options->etcd ? CELL_REGISTRY_EXTERNAL : CELL_REGISTRY_EMBEDDED;
    if (err == OK && options->etcd)
        err = check_tls(options, file, error);
    struct cell_place self = {.number = 1};
    memcpy(self.name, file->self, sizeof self.name);
    memcpy(self.address, file->listen, sizeof self.address);
    INVARIANT(cell_file_place(file, &self) == OK);
    return err;
}

enum err setup_init(const struct setup_init *options, struct setup_made *made,
                    struct store_error *error)
{
    char path[HOME_PATH_MAX + 32];
    int held = -1;
    struct making making = {.external = options->etcd != NULL};
    making.file = zalloc(sizeof *making.file);
    memset(made, 0, sizeof *made);
    enum err err = describe(options, making.file, error);
    if (err == OK)
        err = setup_begin(&making.setup, options->home, "", error);
    if (err == OK) {
        /* What an earlier try left has another UUID: it is begun anew. */
        home_remove_tree(making.setup.tls);
        err = address_take(making.file->listen, &held, error);
        if (held >= 0)
            close(held);
        if (err == OK)
            err = make_certificates(&making, error);
        if (err == OK && options->etcd_tls)
            err = external_copy(making.setup.home.path, options->etcd_tls, error);
        if (err == OK)
            err = begin_registry(&making, error);
        snprintf(path, sizeof path, "%s/ca.crt", making.setup.tls);
        if (err == OK)
            err = authority_fingerprint(path, made->fingerprint, error);
        if (err == OK)
            err = setup_end(&making.setup, making.file, error);
        setup_leave(&making.setup, err != OK);
    }
    if (err == OK)
        error->text[0] = '\0';
    setup_tell(making.file, made);
    free(making.file);
    return err;
}

static bool has_same_registry(const struct cell_file *wanted, const struct cell_file *found)
{
    const bool external = wanted->registry == CELL_REGISTRY_EXTERNAL;
    bool same = external == (found->registry == CELL_REGISTRY_EXTERNAL) &&
                (!external || wanted->url_count == found->url_count);
    for (uint32_t i = 0; same && i < wanted->url_count; i++)
        same = strcmp(wanted->urls[i], found->urls[i]) == 0;
    return same;
}

enum err setup_init_matches(const struct setup_init *options, struct setup_made *made,
                            struct store_error *error)
{
    struct cell_file *wanted = zalloc(sizeof *wanted), *found = zalloc(sizeof *found);
    const char *home = options->home;
    memset(made, 0, sizeof *made);
    enum err err = describe(options, wanted, error);
    if (err == OK)
        err = setup_compare(home, wanted, found, error);
    if (err == OK && strcmp(found->name, wanted->name) != 0)
        err =
            setup_differs(home, error, "which is called '%s', not '%s'", found->name, wanted->name);
    if (err == OK && found->node != wanted->node)
        err = setup_differs(home, error, "which it has joined, not created");
    if (err == OK && !has_same_registry(wanted, found))
        err = setup_differs(home, error, "with another registry than --etcd says");
    if (err == OK && options->etcd_tls && !external_is_copy(home, options->etcd_tls))
        err = setup_differs(home, error, "with other files than those of --etcd-tls");
    setup_tell(found, made);
    free(wanted);
    free(found);
    return err;
}
