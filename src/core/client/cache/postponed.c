/* SPDX-License-Identifier: MIT
 *
 * postponed.c: answers that rest on what the machine's copy of the volume does not have yet, though
 * it may have to go on from there (remote_heir.takes). They are taken in when it has that; who
 * asked waits for so long.
 */
#include <stdlib.h>
#include <string.h>

#include "core/base/assert.h"
#include "core/client/remote_private.h"

struct postponed {
    struct postponed *next;
    struct stamp stamp;
    uint32_t from;
    size_t len;
    uint8_t bytes[];
};

static bool may_take(const struct remote *remote, struct stamp stamp)
{
    const struct remote_heir *heir = &remote->write_back.heir;
    return !heir->takes || heir->takes(heir->ctx, stamp);
}

bool postpone(struct remote *remote, struct slot *slot, uint32_t from,
              const struct message *message)
{
    if (!remote->postponed && may_take(remote, message->reply.stamp))
        return false;
    struct bytes head = wire_encode(message, &remote->scratch);
    size_t len = head.len + message->payload.len;
    struct postponed *answer = malloc(sizeof *answer + len), **end = &remote->postponed;
    INVARIANT(answer != NULL);
    *answer = (struct postponed){.stamp = message->reply.stamp, .from = from, .len = len};
    memcpy(answer->bytes, head.data, head.len);
    if (message->payload.len)
        memcpy(answer->bytes + head.len, message->payload.data, message->payload.len);
    arena_reset(&remote->scratch);
    while (*end)
        end = &(*end)->next;
    *end = answer;
    slot_defer(slot, remote_now(remote) + remote->timing.failover); /* it is here */
    return true;
}

void postponed_go_on(struct remote *remote)
{
    struct arena arena;
    arena_init(&arena);
    while (remote->postponed && may_take(remote, remote->postponed->stamp)) {
        struct postponed *answer = remote->postponed;
        struct message message;
        remote->postponed = answer->next;
        enum err err = wire_decode((struct bytes){answer->bytes, answer->len}, &arena, &message);
        INVARIANT(err == OK);
        struct slot *slot = slots_find(remote, &message); /* it may have ended since */
        if (slot)
            slots_answered(remote, slot, answer->from, &message);
        arena_reset(&arena);
        free(answer);
    }
    arena_free(&arena);
}

void postponed_free(struct remote *remote)
{
    while (remote->postponed) {
        struct postponed *answer = remote->postponed;
        remote->postponed = answer->next;
        free(answer);
    }
}
