/* SPDX-License-Identifier: MIT
 *
 * forward.c: see forward.h.
 */
#include "node/client/forward.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "core/base/assert.h"
#include "core/client/routing/relocate.h"
#include "core/migration/migration.h"
#include "io/json.h"
#include "node/client/connection.h"
#include "node/client/proof.h"

#define EAGER_NS  UINT64_C(5000000000) /* so long after a move, the nodes are asked at each tick */
#define AGAIN_NS  UINT64_C(1000000000)
#define SEARCH_NS UINT64_C(10000000000) /* between two, while the cell does not answer */

static uint64_t now_of(const struct connection *connection)
{
    return connection->env->ops->mono_ns(connection->env);
}

const char *forward_volume(const struct connection *connection)
{
    return connection->forward.volume[0] ? connection->forward.volume : connection->volume;
}

/* MG5 */
static bool leads_on(const struct connection *connection, const struct ring_location *pointer)
{
    uint64_t passed = connection->stack.remote ? remote_passed(connection->stack.remote) : 0;
    return migration_follows(connection->forward.followed, pointer) &&
           migration_follows(passed, pointer);
}

#define FORWARD_WORDS_MAX 64u

static const char *identity_words(const struct connection *connection, char out[FORWARD_WORDS_MAX])
{
    const char *restricted = connection->restricted ? "restricted " : "";
    if (connection->guest)
        return "a guest";
    if (connection->judged)
        snprintf(out, FORWARD_WORDS_MAX, "%suser %lld", restricted, (long long)connection->uid);
    else
        snprintf(out, FORWARD_WORDS_MAX, "a %sclient for all users", restricted);
    return out;
}

static enum err check_identity(const struct connection *connection, const struct connection *other,
                               const char *cell, struct store_error *why)
{
    char was[FORWARD_WORDS_MAX], would[FORWARD_WORDS_MAX];
    if (other->guest == connection->guest && other->uid == connection->uid &&
        other->restricted == connection->restricted)
        return OK;
    return err_say(why, ERR_PERM,
                   "this machine has mounted the volume as %s, and has joined the cell '%s' as %s. "
                   "Run %s there, and here: pactfs join CODE NEW-HOME",
                   identity_words(connection, was), cell, identity_words(other, would),
                   certificate_invite(connection).text);
}

struct connection *forward_open(const struct connection *connection,
                                const struct ring_location *pointer, struct store_error *why)
{
    char home[HOME_PATH_MAX];
    enum err err = pointer_home(pointer, connection->home, home, why);
    if (err != OK)
        return NULL;
    struct connection *other = zalloc(sizeof *other);
    other->home = home;
    other->env = connection->env;
    err = connection_open(other);
    other->home = NULL;
    *why = other->error;
    if (err == OK && (connection->stack.remote || connection->resumes))
        err = check_identity(connection, other, pointer->name, why);
    if (err == OK)
        return other;
    connection_free(other);
    free(other);
    return NULL;
}

static void remember(const struct connection *connection, const struct ring_location *pointer)
{
    const struct ring_location *kept =
        strcmp(connection->forward.home, connection->home) == 0 ? NULL : pointer;
    char uuid[RECORD_NAME_MAX];
    pointer_volume(pointer, connection->volume, uuid);
    if (!connection->by_uuid || connection->stack.remote) /* else the name may be in use again */
        pointer_remember(connection->home, connection->volume, kept);
    pointer_remember(connection->home, uuid, kept);
}

static void relocate(struct connection *connection, const struct ring_location *pointer)
{
    const struct cell_file *file = connection->file;
    connection->replica_count = 0;
    for (uint32_t i = 0; i < file->node_count && i < GROUP_MAX; i++) /* each knows the view */
        connection->replicas[connection->replica_count++] = file->nodes[i].number;
    remote_relocate(connection->stack.remote, connection->net, pointer->number, file->node);
    remote_nodes(connection->stack.remote, connection->replicas, connection->replica_count);
    if (connection->refused || connection->deletion.deleted)
        remote_hope(connection->stack.remote);
    connection->refused = false;
    connection->deletion = (struct deletion){.deleted = false};
}

static bool follow(struct connection *connection, const struct ring_location *pointer)
{
    struct forward *forward = &connection->forward;
    struct store_error why = {""};
    char trouble[sizeof forward->trouble];
    struct connection *other = forward_open(connection, pointer, &why);
    bool followed = other && connection_switch(connection, other, &why) == OK;
    if (other)
        connection_free(other);
    free(other);
    if (!followed) {
        snprintf(trouble, sizeof trouble, "the volume '%s' has moved to the cell '%s', but %.480s",
                 connection->volume, pointer->name, why.text);
        if (connection->stack.remote && strcmp(trouble, forward->trouble) != 0)
            connection_say(connection, "%s", trouble);
        memcpy(forward->trouble, trouble, sizeof trouble);
        return false;
    }
    proof_stop(connection); /* its askers are in the old cell */
    forward->followed = pointer->number;
    forward->followed_ns = now_of(connection);
    forward->away_ns = 0;
    forward->trouble[0] = '\0';
    forward->searched_ns = 0;
    pointer_volume(pointer, forward_volume(connection), forward->volume);
    if (connection->stack.remote)
        relocate(connection, pointer);
    remember(connection, pointer);
    connection_say(connection, "the volume '%s' has moved to the cell '%s'; this machine follows",
                   connection->volume, pointer->name);
    return true;
}

bool forward_holds(struct connection *connection, const char *volume, const json_t *answer)
{
    struct forward *forward = &connection->forward;
    if (connection->closing)
        return false;
    if (!answer) {
        if (connection->stack.remote && forward->searched_ns &&
            now_of(connection) - forward->searched_ns < SEARCH_NS)
            return false;
        forward->searched_ns = now_of(connection);
        forward->search = pointer_search_begin(forward->home, volume);
        return forward->search != NULL;
    }
    if (json_get_true(answer, "ok")) {
        forward->trouble[0] = '\0';
        pointer_remember(forward->home, volume, NULL); /* it is here, or the name is in use again */
        return false;
    }
    forward->superseded |= connection->stack.remote && json_get_true(answer, "promoted_by_force");
    forward->pending = pointer_read(json_object_get(answer, "moved"), &forward->next) &&
                       leads_on(connection, &forward->next);
    /* The new cell may take a moment longer than the old one to learn of the decision. */
    bool early = !connection->stack.remote && forward->followed &&
                 json_object_get(answer, "migration") &&
                 now_of(connection) - forward->followed_ns < EAGER_NS;
    forward->again = early && !forward->pending;
    return forward->pending || forward->again;
}

enum forward_step forward_tick(struct connection *connection)
{
    struct forward *forward = &connection->forward;
    if (forward->again) {
        forward->again = false;
        return FORWARD_FOLLOWED;
    }
    if (forward->search && !pointer_search_over(forward->search))
        return FORWARD_WAITS;
    if (forward->search) {
        bool found = pointer_search_end(forward->search, &forward->next);
        forward->search = NULL;
        if (!found)
            return FORWARD_FAILED;
    } else if (!forward->pending) {
        return FORWARD_IDLE;
    }
    forward->pending = false;
    return leads_on(connection, &forward->next) && follow(connection, &forward->next)
               ? FORWARD_FOLLOWED
               : FORWARD_FAILED;
}

bool forward_due(struct connection *connection, uint64_t now)
{
    struct forward *forward = &connection->forward;
    if (!remote_is_away(connection->stack.remote)) {
        forward->away_ns = 0;
        return false;
    }
    if (!forward->away_ns)
        forward->away_ns = now;
    if (now - forward->away_ns > EAGER_NS && now - forward->asked_ns < AGAIN_NS)
        return false;
    forward->asked_ns = now;
    return true;
}

void forward_stop(struct connection *connection)
{
    struct forward *forward = &connection->forward;
    proof_stop(connection);
    if (forward->search)
        pointer_search_end(forward->search, &forward->next);
    forward->search = NULL;
    forward->pending = forward->again = false;
}
