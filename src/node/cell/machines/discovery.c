/* SPDX-License-Identifier: MIT
 *
 * discovery.c: see discovery.h for the law. What a running node does is in lost.c.
 */
#include "node/cell/machines/discovery.h"

#include <pthread.h>
#include <signal.h>
#include <stdatomic.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/eventfd.h>
#include <sys/random.h>
#include <unistd.h>

#include "core/base/assert.h"
#include "io/json.h"
#include "io/tls/transport.h"
#include "node/cell/machines/setup.h"
#include "node/discovery/search.h"
#include "node/home.h"

#define SEEK_MS       5000u
#define ASKED_AT_ONCE 12u /* addresses; of more, others each time */
#define NO_REGISTRY   "The node that answered cannot reach the registry either; ask another."

/* --- the answer --- */

bool discovery_take(const json_t *answer, struct cell_file *file)
{
    const json_t *nodes = json_object_get(answer, "nodes");
    const json_t *registry = json_object_get(answer, "registry");
    struct cell_file *fresh = allocated(malloc(sizeof *fresh));
    *fresh = *file;
    bool good = cell_nodes_read(nodes, fresh) && fresh->node_count > 0 &&
                (!registry || cell_registry_read(registry, fresh));
    if (good && fresh->url_count == 0) { /* one's own way to it is better than none */
        fresh->url_count = file->url_count;
        memcpy(fresh->urls, file->urls, sizeof fresh->urls);
    }
    fresh->client_port = file->client_port; /* this machine's own */
    fresh->peer_port = file->peer_port;
    if (good)
        *file = *fresh;
    free(fresh);
    return good;
}

/* --- the question --- */

/* The certificate of this machine's client, or of its administrator; a node's own would end the
 * connections that the node has. */
static const char *certificate(const char *tls)
{
    static const char *const names[] = {"client", "admin"};
    char path[HOME_PATH_MAX + 32];
    for (size_t i = 0; i < 2; i++) {
        snprintf(path, sizeof path, "%s/%s.crt", tls, names[i]);
        if (access(path, R_OK) == 0)
            return names[i];
    }
    return "node";
}

static void choose(const struct cell_file *file, const char *out[ASKED_AT_ONCE + 1])
{
    uint32_t from = 0, count = 0;
    (void)!getrandom(&from, sizeof from, GRND_NONBLOCK);
    for (uint32_t i = 0; i < file->node_count && count < ASKED_AT_ONCE; i++) {
        const struct cell_place *place = &file->nodes[(from + i) % file->node_count];
        if (file->node == 0 || place->number != file->node)
            out[count++] = place->address;
    }
    out[count] = NULL;
}

/* W3. A node that has just started knows more a moment later; another may know it now. */
static const char *refuse(const char *line)
{
    json_t *answer = json_loads(line, 0, NULL);
    bool lost = json_is_false(json_object_get(answer, "current"));
    json_decref(answer);
    return lost ? NO_REGISTRY : NULL;
}

/* W3 */
static enum err take_own_address(const json_t *answer, struct cell_file *file,
                                 struct store_error *error)
{
    struct cell_file *said = zalloc(sizeof *said);
    const struct cell_place *self =
        cell_nodes_read(json_object_get(answer, "nodes"), said)
            ? cell_file_node(said, (uint32_t)json_get_integer(answer, "self"))
            : NULL;
    bool taken = self && self->number != file->node && cell_file_place(file, self) == OK;
    free(said);
    return taken ? OK : err_say(error, ERR_REGISTRY, NO_REGISTRY);
}

struct discovering {
    const char *at; /* or NULL */
    int stop;
    bool alone;
};

static enum err discover(const char *home, const struct discovering *how, struct cell_file *file,
                         struct store_error *error)
{
    const char *at = how->at;
    const char *addresses[ASKED_AT_ONCE + 1] = {at, NULL};
    char tls[HOME_PATH_MAX + 8], *line = NULL;
    snprintf(tls, sizeof tls, "%s/tls", home);
    if (!at)
        choose(file, addresses);
    struct transport_call call = {.dir = tls,
                                  .name = certificate(tls),
                                  .addresses = addresses,
                                  .text = "{\"request\":\"nodes\"}",
                                  .timeout_ms = SEEK_MS,
                                  .stop = how->stop,
                                  .refuse = at ? NULL : refuse};
    struct where_search search = {
        .cell = at ? NULL : file->name, .uuid = file->uuid, .home = home, .alone = how->alone};
    enum err err = where_call(&search, &call, &line, error);
    if (err != OK)
        return err;
    json_t *answer = json_loads(line, 0, NULL);
    free(line);
    if (!json_get_true(answer, "ok"))
        err = err_say(error, ERR_DECODE, "The node's answer is not understood.");
    else if (json_is_false(json_object_get(answer, "current")))
        err = take_own_address(answer, file, error);
    else if (!discovery_take(answer, file))
        err = err_say(error, ERR_DECODE, "The node's answer is not understood.");
    json_decref(answer);
    return err;
}

enum err discover_cell(const char *home, const char *at, struct cell_file *file,
                       struct store_error *error)
{
    return discover(home, &(struct discovering){.at = at}, file, error);
}

/* --- a client's home --- */

static enum err discover_until(const char *home, const struct discovering *how,
                               struct store_error *error)
{
    struct cell_file *file = allocated(malloc(sizeof *file));
    enum err err = cell_file_load(home, file, error);
    if (err == OK && file->node != 0)
        err = err_say(error, ERR_NOTSUP,
                      "The node of this home finds the other nodes automatically.");
    if (err == OK)
        err = setup_refresh(home, error); /* no node would answer */
    if (err == OK)
        err = discover(home, how, file, error);
    if (err == OK)
        err = cell_file_save(home, file, error);
    free(file);
    return err;
}

struct discovery {
    pthread_t thread;
    int stop;
    bool alone;
    char *home;
    atomic_bool over;
};

static void *run(void *ctx)
{
    struct discovery *discovery = ctx;
    struct store_error error = {""};
    const struct discovering how = {.stop = discovery->stop, .alone = discovery->alone};
    discover_until(discovery->home, &how, &error);
    atomic_store(&discovery->over, true);
    return NULL;
}

static void discovery_free(struct discovery *discovery)
{
    if (discovery->stop >= 0)
        close(discovery->stop);
    free(discovery->home);
    free(discovery);
}

struct discovery *discovery_begin(const char *home, bool alone)
{
    struct discovery *discovery = calloc(1, sizeof *discovery);
    sigset_t all, before;
    INVARIANT(discovery != NULL && (discovery->home = strdup(home)) != NULL);
    discovery->alone = alone;
    discovery->stop = eventfd(0, EFD_CLOEXEC);
    sigfillset(&all);
    pthread_sigmask(SIG_SETMASK, &all, &before); /* signals are for the program's own threads */
    bool begun =
        discovery->stop >= 0 && pthread_create(&discovery->thread, NULL, run, discovery) == 0;
    pthread_sigmask(SIG_SETMASK, &before, NULL);
    if (begun)
        return discovery;
    discovery_free(discovery);
    return NULL;
}

bool discovery_over(const struct discovery *discovery)
{
    return atomic_load(&discovery->over);
}

void discovery_end(struct discovery *discovery)
{
    if (!discovery)
        return;
    INVARIANT(eventfd_write(discovery->stop, 1) == 0);
    pthread_join(discovery->thread, NULL);
    discovery_free(discovery);
}
