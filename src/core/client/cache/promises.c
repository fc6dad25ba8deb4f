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
 *   PM4  Where replies list the written inodes (memo.c, ME7), only these are recalled, before the
 *        reply is shown. The other promises pass on to the new state. Rest is then required of each
 *        inode, and after BURST such recalls in a row all promises end.
 */
#include <stdlib.h>
#include <string.h>

#include "core/base/assert.h"
#include "core/base/mark.h"
#include "core/client/remote_private.h"
#include "core/fs/snapshots.h"

#define KEEP  UINT64_C(500000000)
#define CALM  UINT64_C(100000000)
#define ASK   UINT64_C(20000000)
#define BURST 4u
#define TOKEN (UINT64_C(1) << 63) /* those of leases.c are less */

static const struct hash_shape shape = {sizeof(uint64_t), sizeof(uint64_t)};

/* --- giving them --- */

static bool is_changing(const struct remote *remote)
{
    for (uint32_t i = 0; i < remote->slot_count && remote->busy; i++)
        if (slot_is_busy(&remote->slots[i]) && !remote->slots[i].read)
            return true;
    return remote->waiting_count > 0;
}

/* A change that was asked for later may have been answered before: ME2 of memo.c. */
static bool may_promise(const struct remote *remote, uint64_t now)
{
    const struct memo *memo = &remote->memo;
    return remote->options.recalled && !memo->promises.token && now < memo->until &&
           now - memo->since >= CALM && stamp_compare(memo->newest, remote->seen) >= 0 &&
           now >= memo->promises.paused_until && !is_changing(remote);
}

/* A name stays missing until its directory is written. That does not hold for snapshots. */
static bool follows_from_inodes(const struct request *request)
{
    return request->err == OK || (request->err == ERR_NOENT && request->op.code == FS_LOOKUP &&
                                  request->op.ino < FS_VERSIONS_INO);
}

/* PM4. A wrong clock costs only speed. */
static bool has_rested(const struct remote *remote, const struct request *request)
{
    const struct stamp lately = {stamp_time(remote->env->ops->wall_ns(remote->env) - KEEP), 0};
    return !remote->memo.selective ||
           acquired_unchanged(remote, &request->op, &request->result, lately);
}

/* False: there is no room for it. */
static bool note(struct promises *promises, uint64_t ino)
{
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
    if (request == &promises->request || !follows_from_inodes(request) ||
        !may_promise(remote, now) || !has_rested(remote, request))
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

/* Frees `inos`, which have been taken out of the promises. */
static void recall(struct remote *remote, struct hash_table *inos)
{
    struct promises *promises = &remote->memo.promises;
    INVARIANT(!promises->token && inos->count);
    if (remote_now(remote) < promises->until && !MUTANT(kept_answers_not_recalled)) {
        promises->token = TOKEN | ++promises->tokens;
        promises->calling = true;
        remote->options.recalled(remote->options.ctx, inos->entries, inos->count, promises->token);
        promises->calling = false;
    }
    hash_free(inos);
}

void promises_recall(struct remote *remote)
{
    struct promises *promises = &remote->memo.promises;
    if (!promises->inos.count || promises->token)
        return;
    struct hash_table inos = promises->inos;
    promises->inos = (struct hash_table){0};
    recall(remote, &inos);
}

void promises_before_change(struct remote *remote)
{
    if (!remote->memo.selective) /* PM3, PM4 */
        promises_recall(remote);
}

/* PM4 */
static void recall_written(struct remote *remote, const struct message_written *written)
{
    struct promises *promises = &remote->memo.promises;
    struct hash_table inos = {0};
    const uint64_t now = remote_now(remote);
    for (uint32_t i = 0; i < written->count; i++)
        if (hash_find(&promises->inos, shape, &written->inos[i]))
            hash_add(&inos, shape, &written->inos[i], NULL);
    if (!inos.count)
        return;
    promises->recalls = now - promises->recalled_ns < CALM ? promises->recalls + 1 : 1;
    promises->recalled_ns = now;
    if (promises->recalls >= BURST) {
        promises->paused_until = now + 2 * KEEP;
        hash_free(&inos);
        promises_recall(remote);
        return;
    }
    for (uint32_t i = 0; i < inos.count; i++)
        hash_remove(&promises->inos, shape, (const uint64_t *)inos.entries + i);
    recall(remote, &inos);
}

/* PM1, PM4: before an answer is shown that may rest on a later state. */
static void advance(struct remote *remote, const struct slot *slot, const struct message *answer)
{
    struct promises *promises = &remote->memo.promises;
    const struct message_written *written = &answer->reply.written;
    const struct stamp until = memo_written_until(remote, slot, answer);
    if (!until.time || stamp_compare(written->since, promises->state) > 0) {
        promises_recall(remote);
        return;
    }
    if (promises->token || stamp_compare(until, promises->state) <= 0)
        return;
    memo_outdate(remote, written, until);
    recall_written(remote, written);
    if (!promises->token)
        promises->state = until;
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
    if (promises->inos.count)
        remote_wake(remote, remote_now(remote)); /* PM2 */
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
        advance(remote, slot, answer);
    if (older || !promises->token)
        return false;
    slot_take_back(remote, slot);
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
