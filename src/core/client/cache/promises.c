/* SPDX-License-Identifier: MIT
 *
 * promises.c: what a mount may keep of the answers of the replica nearby, and how it lets go.
 *
 * Definitions
 *   promise   request.keep_ns of an answer; it lasts until then, or until it is recalled
 *   kept      by whoever owns the agent: the kernel, behind a mount
 *   shown     of an answer: whoever asked gets it
 *   at rest   of the volume: nothing newer was heard of for CALM, and no change of this machine is
 *             under way
 *
 * Law
 *   PM1  All promises that last are about one state (memo.c). Before an answer is shown that may
 *        rest on a later one, they have been recalled, and whoever kept answers has let go. So what
 *        is kept and what is answered come from states in their order.
 *   PM2  While promises last, the replica is asked every ASK how far it is. When that is not known
 *        in time, they are recalled: ME3 of memo.c holds for what is kept, too.
 *   PM3  They are recalled before a change of this machine is sent, and given only while the volume
 *        is at rest. So whoever changes it again and again does not pay for them.
 */
#include <stdlib.h>
#include <string.h>

#include "core/base/assert.h"
#include "core/base/mark.h"
#include "core/client/remote_private.h"

#define KEEP  UINT64_C(500000000)
#define CALM  UINT64_C(100000000)
#define ASK   UINT64_C(20000000)
#define TOKEN (UINT64_C(1) << 63) /* those of leases.c are less */

/* --- giving them --- */

static bool is_changing(const struct remote *remote)
{
    for (uint32_t i = 0; i < remote->slot_count && remote->busy; i++)
        if (remote->slots[i].asked.request && !remote->slots[i].read)
            return true;
    return remote->waiting_count > 0;
}

/* A change that was asked for later may have been answered before: ME2 of memo.c. */
static bool may_promise(const struct remote *remote, uint64_t now)
{
    const struct memo *memo = &remote->memo;
    return remote->options.recalled && !memo->promises.token && now < memo->until &&
           now - memo->since >= CALM && stamp_compare(memo->newest, remote->seen) >= 0 &&
           !is_changing(remote);
}

/* False: there is no room for it. */
static bool note(struct promises *promises, uint64_t ino)
{
    const struct hash_shape shape = {sizeof ino, sizeof ino};
    if (ino == 0)
        return true;
    if (promises->inos.count == PROMISES_MAX)
        return hash_find(&promises->inos, shape, &ino) != NULL;
    hash_add(&promises->inos, shape, &ino, NULL);
    return true;
}

static bool note_all(struct promises *promises, const struct request *request)
{
    const struct fs_result *result = &request->result;
    bool all = note(promises, request->op.ino) && note(promises, result->attr.ino);
    for (uint32_t i = 0; i < result->entry_count && all; i++)
        all = note(promises, result->entries[i].attr.ino);
    return all;
}

void promises_give(struct remote *remote, struct request *request)
{
    struct promises *promises = &remote->memo.promises;
    uint64_t now = remote_now(remote);
    if (request == &promises->request || request->err != OK || !may_promise(remote, now))
        return; /* PM2 ends when nobody has kept anything for KEEP */
    if (!note_all(promises, request)) {
        promises_recall(remote);
        return;
    }
    promises->state = remote->memo.newest;
    promises->until = now + KEEP;
    request->keep_ns = KEEP;
    remote_wake(remote, now + ASK);
}

/* --- taking them back --- */

void promises_recall(struct remote *remote)
{
    struct promises *promises = &remote->memo.promises;
    if (!promises->inos.count || promises->token)
        return;
    struct hash_table inos = promises->inos;
    bool lasts = remote_now(remote) < promises->until;
    promises->inos = (struct hash_table){0};
    promises->until = 0;
    if (lasts && !MUTANT(kept_answers_not_recalled)) {
        promises->token = TOKEN | ++promises->tokens;
        promises->calling = true;
        remote->options.recalled(remote->options.ctx, inos.entries, inos.count, promises->token);
        promises->calling = false;
    }
    hash_free(&inos);
}

/* A change is to be answered here, and what is kept was right before it: TK5 of tokens.c. */
bool promises_end_now(struct remote *remote)
{
    if (remote->options.total)
        promises_recall(remote);
    return !remote->options.total || !remote->memo.promises.token;
}

bool promises_forgotten(struct remote *remote, uint64_t token)
{
    struct promises *promises = &remote->memo.promises;
    if (!(token & TOKEN))
        return false;
    INVARIANT(token == promises->token);
    promises->token = 0;
    if (!promises->calling)
        slots_send(remote);
    return true;
}

bool promises_delay(struct remote *remote, struct slot *slot, const struct message *answer)
{
    const struct promises *promises = &remote->memo.promises;
    struct stamp state = answer->reply.before;
    bool older = slot->read && stamp_compare(state, STAMP_ZERO) != 0 &&
                 stamp_compare(state, promises->state) <= 0 &&
                 stamp_compare(answer->reply.stamp, promises->state) <= 0;
    if (!older)
        promises_recall(remote);
    if (older || !promises->token)
        return false;
    slots_take_back(remote, slot);
    return true;
}

/* --- time --- */

static void told(struct request *request)
{
    struct remote *remote = request->ctx;
    remote->memo.promises.asks = false;
    request_end(request);
}

static void ask(struct remote *remote, uint64_t now)
{
    struct promises *promises = &remote->memo.promises;
    struct request *request = &promises->request;
    promises->asks = true;
    promises->asked_ns = now;
    request_begin(request);
    request->op = (struct fs_op){.code = FS_GETATTR, .ino = FS_ROOT_INO, .cred = {.checked = true}};
    request->done = told;
    request->ctx = remote;
    slots_ask(remote, request, 0, NULL);
}

void promises_tick(struct remote *remote, uint64_t now)
{
    struct promises *promises = &remote->memo.promises;
    if (!promises->inos.count || promises->token)
        return;
    if (now >= remote->memo.until || now >= promises->until) {
        promises_recall(remote);
        return;
    }
    if (!promises->asks && now - promises->asked_ns >= ASK && remote->given_up == OK)
        ask(remote, now);
    remote_wake(remote, now + ASK < remote->memo.until ? now + ASK : remote->memo.until);
}

/* --- the end --- */

void promises_end(struct remote *remote)
{
    if (!remote->memo.promises.asks)
        return;
    remote->given_up = ERR_TIMEOUT;
    slots_give_up(remote); /* there is nothing else */
}

void promises_free(struct promises *promises)
{
    hash_free(&promises->inos);
    request_abandon(&promises->request);
}
