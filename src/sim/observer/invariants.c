/* SPDX-License-Identifier: MIT
 *
 * invariants.c: what holds across all replicas, clients and the registry after every event. A
 * record is *acknowledged* once a primary has found it committed. A replica that an accident has
 * restored, cloned or emptied is excused from OV1, OV2 and OV7 until it has caught up.
 *
 * Invariants
 *   OV1  Every member of the registry's view holds every acknowledged record on its disk. So does
 *        every member of a proposed view that the registry may still accept.
 *   OV2  A primary's commit point, and each position that it counts for a member, are records of
 *        its own log. That member holds them.
 *   OV3  The acknowledged records form one chain, and a primary that serves holds all of it.
 *   OV4  At most one replica serves.
 *   OV5  When a record is acknowledged, no client may answer from an older version in its cache.
 *   OV6  A primary commits no change while a lease of an earlier term lasts, by its holder's clock.
 *   OV7  View numbers rise. No view is written whose members a restart would all find fenced,
 *        unless one got another disk after the proposal was sent. A fence ends only when the
 *        replica holds all acknowledged records.
 *   OV8  A replica is overwritten only if another holds the acknowledged records.
 *   OV9  A primary accepts changes within RECOVERY times `failover` after the last fault.
 *   OV10 Only the primary of the view before tells a new one that all earlier leases have ended.
 *   OV11 An existing record that a primary lacks while it serves is not acknowledged while a lease
 *        of an earlier term lasts. That primary has granted leases without it.
 *   OV12 A candidate counts no answer from before it was fenced.
 *
 * Where replicas vote there is no such view, and a deposed primary learns that only when it asks
 * for confirmation. Only OV3's chain, OV5, OV6 and OV9 apply there. With `durable = on-fsync`, a
 * restart may lose acknowledged records, so only OV4 to OV6 and OV9 apply.
 */
#include "sim/observer/private.h"

#define RECOVERY 15u

#define BROKEN(o, ...) run_broken((o)->run, "invariants", __VA_ARGS__)

static bool judges_records(const struct observer *o)
{
    return o->judges && o->cluster->contract.durable == DURABLE_ANSWERED;
}

static bool judges_members(const struct observer *o)
{
    return judges_records(o) && o->has_views;
}

static bool restarts_fenced(const struct observer *o, const struct observed *r)
{
    return home_restarts_fenced(&o->cluster->homes, r->number, process_of(o, r)->base.disk);
}

/* --- one replica --- */

/* OV5. A client with changes under way may be ahead of the primary. */
static void check_caches(struct observer *o, const struct observed *primary)
{
    for (uint32_t i = 0; i < o->cluster->agent_count; i++)
        if (lease_lasts(o, i) && remote_is_idle(o->cluster->agents[i].stack.remote))
            agent_check_cache(&o->cluster->agents[i], process_of(o, primary)->base.store);
}

/* OV1 */
static bool lacks_records(const struct observer *o, const struct observed *r)
{
    const uint32_t stored = r->env ? r->durable : r->last; /* at most, if it is down */
    return judges_members(o) && !r->excused && !holds(o, stored, o->acknowledged);
}

static void check_proposed(void *ctx, struct bytes value)
{
    struct observer *o = ctx;
    struct view view;
    if (!value.data || record_decode_view(value, &view) != OK)
        return;
    EACH_REPLICA (o, r)
        if (view_has(&view, r->number) && lacks_records(o, r))
            BROKEN(o, "OV1: node %u may still become a member, but lacks acknowledged records",
                   r->index);
}

/* OV11 */
static bool is_abandoned(const struct observer *o, uint32_t record)
{
    return judges_members(o) && !o->view_went_back && record <= o->served.newest_record &&
           !holds(o, o->served.last, record);
}

/* OV2, OV3, OV11 */
static void advance_chain(struct observer *o, const struct observed *r)
{
    const uint32_t committed = record_tree_find(&o->records, r->probe.committed);
    if (committed == RECORD_UNKNOWN || holds(o, o->acknowledged, committed))
        return;
    if (judges_records(o) && !holds(o, r->last, committed))
        BROKEN(o, "OV2: the commit point of node %u is no record of its log", r->index);
    else if (judges_records(o) && !holds(o, committed, o->acknowledged))
        BROKEN(o, "OV3: node %u commits a record in place of an acknowledged one", r->index);
    else if (is_abandoned(o, committed) && earlier_holder(o, r))
        BROKEN(o, "OV11: node %u commits a record without which leases were granted", r->index);
    o->acknowledged = committed;
    if (!r->probe.owes)
        o->changed = committed;
    sim_registry_pending(o->cluster->registry, o->view_key, check_proposed, o);
    run_trigger(o->run, TRIGGER_COMMIT, r->index);
    if (o->judges && r->probe.serves && o->cluster->contract.access != ACCESS_REMOTE)
        check_caches(o, r);
}

/* OV2. A member that has left the registry's view may have been overwritten since. */
static void check_followers(struct observer *o, const struct observed *r)
{
    for (uint32_t i = 0; i < r->probe.follower_count; i++) {
        const struct probe_follower *follower = &r->probe.followers[i];
        const struct observed *member = replica_of(o, follower->node);
        const uint32_t held = record_tree_find(&o->records, follower->held);
        if (held == RECORD_UNKNOWN || !member)
            continue;
        if (!holds(o, r->last, held))
            BROKEN(o, "OV2: node %u counts a record of node %u that its own log lacks", r->index,
                   member->index);
        else if (!member->excused && r->probe.view == o->view.number && member->env &&
                 view_has(&o->view, member->number) && !holds(o, member->durable, held))
            BROKEN(o, "OV2: node %u counts a record that is not on the disk of node %u", r->index,
                   member->index);
    }
}

/* OV8 */
static void check_overwritten(struct observer *o, const struct observed *r)
{
    EACH_REPLICA (o, other)
        if (other->excused || holds(o, other->last, o->acknowledged))
            return;
    BROKEN(o, "OV8: node %u is overwritten, and no other has the acknowledged records", r->index);
}

static void check_fence(struct observer *o, const struct observed *was, struct observed *r)
{
    const bool has_all = holds(o, r->last, o->acknowledged);
    if (judges_members(o) && was->env == r->env && was->probe.fenced && !r->probe.fenced &&
        !has_all && view_has(&o->view, r->number) && r->probe.view == o->view.number &&
        !o->view_went_back)
        BROKEN(o, "OV7: the fence of node %u ends, but it lacks acknowledged records", r->index);
    if (judges_members(o) && !was->probe.fenced && r->probe.fenced && r->probe.has_flushes)
        BROKEN(o, "OV12: node %u is fenced, and still counts earlier answers", r->index);
    if (r->excused && holds(o, r->durable, o->acknowledged) && !r->probe.forgot &&
        !r->probe.fenced && r->probe.view == o->view.number && r->probe.role != ROLE_JOINING &&
        !restarts_fenced(o, r))
        r->excused = false;
}

void check_replica(struct observer *o, const struct observed *was, const struct observed *r)
{
    if (!r->env)
        return;
    if (r->probe.role == ROLE_PRIMARY && !r->probe.outwaits)
        advance_chain(o, r);
    if (r->probe.serves && r->probe.view == o->view.number)
        o->served = (struct observed_service){r->last, o->newest_record};
    if (judges_members(o))
        check_followers(o, r);
    if (judges_members(o) && was->probe.whole && !r->probe.whole)
        check_overwritten(o, r);
    check_fence(o, was, &o->replicas[r->index]);
}

/* --- the registry --- */

/* OV7 */
void check_view(struct observer *o, const struct view *was)
{
    bool all_fenced = true;
    if (!judges_members(o) || o->view_went_back)
        return;
    if (o->view.number <= was->number)
        BROKEN(o, "OV7: view %llu follows view %llu", (unsigned long long)o->view.number,
               (unsigned long long)was->number);
    EACH_REPLICA (o, r)
        if (view_has(&o->view, r->number))
            all_fenced &= restarts_fenced(o, r) && r->proposed_before != o->view.number;
    if (all_fenced)
        BROKEN(o, "OV7: all members of view %llu are fenced", (unsigned long long)o->view.number);
}

/* OV10. Only of the registry's view is it still known whose view it has replaced. */
void check_take_over(struct observer *o, const struct observed *sender, const struct message *m)
{
    if (o->judges && o->has_views && !o->view_went_back && m->take_over.leases_ended &&
        m->take_over.view.number == o->view.number && sender->number != o->replaced_primary)
        BROKEN(o, "OV10: node %u says that the leases have ended, but others may have granted some",
               sender->index);
}

/* --- all together --- */

/* OV3, OV4, OV6 */
static void check_serving(struct observer *o, const struct observed *r,
                          const struct observed **serving)
{
    const struct cluster_agent *holder = r->probe.owes ? NULL : earlier_holder(o, r);
    const bool lacks = judges_members(o) && !holds(o, r->last, o->acknowledged);
    if (!holder && !lacks && !*serving) {
        *serving = r;
        return;
    }
    if (!probe_again(o, r).serves)
        return;
    if (holder)
        BROKEN(o, "OV6: node %u may commit changes while agent %u has the lease of an earlier term",
               r->index, holder->number);
    else if (o->has_views && *serving && probe_again(o, *serving).serves)
        BROKEN(o, "OV4: nodes %u and %u both serve", (*serving)->index, r->index);
    else if (lacks)
        BROKEN(o, "OV3: node %u serves, but lacks acknowledged records", r->index);
    *serving = r;
}

/* A clone can replace its original within that one's lease. Reads there are right, as long as the
 * later terms hold back all changes. */
static bool is_harmless_original(const struct observer *o, const struct observed *r)
{
    return r->excused && r->probe.view < o->view.number && holds(o, r->last, o->changed);
}

/* OV9 */
static void check_recovery(struct observer *o)
{
    const uint64_t now = sim_now(o->run->sim);
    o->healed_ns = o->healed_ns ? o->healed_ns : now;
    EACH_REPLICA (o, r)
        o->recovered |= r->probe.writes;
    if (!o->recovered && now - o->healed_ns > RECOVERY * o->cluster->contract.failover_ns)
        BROKEN(o, "OV9: no primary accepts changes, %llu ms after the last fault",
               (unsigned long long)(now - o->healed_ns) / 1000000);
}

void check_all(struct observer *o)
{
    const struct observed *serving = NULL;
    if (!o->judges)
        return;
    EACH_REPLICA (o, r) {
        if (r->probe.serves && !is_harmless_original(o, r))
            check_serving(o, r, &serving);
        if (lacks_records(o, r) && view_has(&o->view, r->number))
            BROKEN(o, "OV1: node %u is a member, but lacks acknowledged records", r->index);
    }
    if (o->run->healed && !o->recovered)
        check_recovery(o);
}
