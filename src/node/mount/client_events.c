/* SPDX-License-Identifier: MIT
 *
 * client_events.c: how a mount answers its client: recalls, open files, and losses for the log.
 */
#include <errno.h>
#include <signal.h>

#include "node/mount/mounting_private.h"

static uint32_t knows(void *ctx, uint64_t *inos, uint32_t count)
{
    struct mounting *mounting = ctx;
    uint32_t kept = 0;
    for (uint32_t i = 0; i < count && mounting->agent; i++)
        if (agent_knows(mounting->agent, inos[i]))
            inos[kept++] = inos[i];
    return kept;
}

/* Of inodes without a name. The primary asks again about those that are held. */
static uint32_t holds(void *ctx, uint64_t *inos, uint32_t count)
{
    struct mounting *mounting = ctx;
    const uint32_t known = knows(ctx, inos, count);
    if (mounting->mount)
        mount_evict(mounting->mount, inos, known);
    return known;
}

static void cover(void *inodes, uint64_t ino)
{
    range_set_cover(inodes, ino);
}

static void references(void *ctx, struct range_set *inodes)
{
    const struct mounting *mounting = ctx;
    if (mounting->agent && !mounting->options->at_ns)
        agent_each(mounting->agent, cover, inodes);
}

/* An earlier state never changes. */
static uint32_t executes(void *ctx, uint64_t *inos, uint32_t most)
{
    const struct mounting *mounting = ctx;
    return mounting->mount && !mounting->as_of ? mount_executes(mounting->mount, inos, most) : 0;
}

static void forgotten(void *ctx, uint64_t token)
{
    struct mounting *mounting = ctx;
    if (mounting->connection.stack.remote)
        remote_forgotten(mounting->connection.stack.remote, token);
}

void mounting_recalled(struct mounting *mounting, const uint64_t *inos, uint32_t count,
                       uint64_t token)
{
    struct mount_recalled what = {
        .inos = inos, .count = count, .token = token, .done = forgotten, .ctx = mounting};
    if (mounting->mount)
        mount_recall(mounting->mount, &what);
    else
        forgotten(mounting, token);
}

static void recalled(void *ctx, const uint64_t *inos, uint32_t count, uint64_t token)
{
    struct mounting *mounting = ctx;
    if (mounting->connection.stack.editions)
        sharing_recalled(mounting, inos, count, token);
    else
        mounting_recalled(mounting, inos, count, token);
}

static void renewed(void *ctx)
{
    (void)ctx;
    journal_error("the session has expired: changes that were under way have failed");
}

void mounting_forked(struct mounting *mounting)
{
    struct ledger *ledger = mounting->restarts.keeping.ledger;
    journal_error("the volume has lost changes that this mount had seen, as in a forced promotion, "
                  "a rescue, a restore of its nodes or the outage of a site. Running programs get "
                  "errors; restart them. Unsent changes are not applied; see: pactfs unsent list");
    mounting->attributes.failures++;
    if (restarts_pending(mounting))
        ledger_facts(ledger)->has_new_loss = true;
    else if (mounting->mount)
        mount_lose_history(mounting->mount);
}

static void forked(void *ctx)
{
    mounting_forked(ctx);
}

static void lapsed(void *ctx)
{
    const struct mounting *mounting = ctx;
    if (mounting->mount)
        mount_lose_unsynced(mounting->mount);
}

static void resumed(void *ctx, uint32_t changes)
{
    (void)ctx;
    journal("the session was suspended, and resumes with %u unsent changes", changes);
}

static bool stays_fenced(void *ctx, struct program_id program)
{
    const struct mounting *mounting = ctx;
    const bool runs = !program.group || killpg((pid_t)program.group, 0) == 0 || errno != ESRCH;
    return runs && unsent_file_has_kept(&mounting->journal);
}

static void locks_lost(void *ctx, uint32_t count)
{
    (void)ctx;
    journal_error("%u locks are lost, because this machine was unreachable or the volume has lost "
                  "changes; programs that rely on them get errors",
                  count);
}

static void forgot(void *ctx)
{
    (void)ctx;
    journal_error(
        "no reachable replica has everything that programs here had seen: the mount "
        "shows older data until that replica returns. Calls still wait for the changes of "
        "awaited causality tokens");
}

static void failed(void *ctx, enum err err)
{
    ((struct mounting *)ctx)->attributes.failures++;
    /* IO is what programs get for any change that was lost: it does not mean a disk here. */
    journal_error("write-back of an acknowledged change failed: %s",
                  err == ERR_IO ? "the replicas did not confirm it; the primary's log says why"
                  : err == ERR_ABORTED
                      ? "another machine has changed its file, or that of an earlier change"
                      : err_text(err));
}

void client_events_attach(struct mounting *mounting)
{
    mounting->connection.events = (struct remote_options){.failed = failed,
                                                          .holds = holds,
                                                          .references = references,
                                                          .executes = executes,
                                                          .recalled = recalled,
                                                          .renewed = renewed,
                                                          .forked = forked,
                                                          .lapsed = lapsed,
                                                          .resumed = resumed,
                                                          .stays_fenced = stays_fenced,
                                                          .locks_lost = locks_lost,
                                                          .forgot = forgot,
                                                          .ctx = mounting};
    mounting->connection.knows = knows;
    if (mounting->options->at_ns) /* what it knows may be long gone */
        mounting->connection.events.holds = mounting->connection.knows = NULL;
}
