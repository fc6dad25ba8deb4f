/* SPDX-License-Identifier: MIT
 *
 * keeping.c: the replica that leads takes the snapshots that the contract asks for
 * (core/contract/kept.h), and deletes those that are too many.
 *
 * What there is, the list of snapshots says; so nothing is remembered here, and another that leads
 * goes on with it.
 *
 * Law
 *   KS1  In each hour, day, week and month that the contract names, one snapshot is taken, as soon
 *       as the volume is served in it. If it was not served in some, the log says so.
 *   KS2  Only snapshots that were taken so are deleted: the oldest first, and no more than the
 *       contract wants to be gone.
 *   KS3  A snapshot that is named after the future does not count, so a clock that is ahead
 *       displaces no other.
 */
#include <string.h>

#include "core/contract/duration.h"
#include "core/replica/clients/private.h"

#define LOOK_NS   UINT64_C(60000000000) /* between two looks in an hour */
#define FAILED_NS UINT64_C(60000000000) /* after one that could not be taken or deleted */

/* The list, as far as one period is concerned. */
struct listing {
    struct clients *c;
    enum kept_period period;
    const char *name; /* of the one that is due */
    uint32_t all;     /* whoever took them */
    uint32_t count;   /* that were taken so */
    uint64_t newest;  /* the period of the newest of them */
    bool there;
    uint64_t oldest_at;
    char oldest[KEPT_NAME_MAX];
    char latest[KEPT_NAME_MAX]; /* KS3: the last name that counts */
};

static bool look_at(void *ctx, const struct object_key *key, const struct object_version *version)
{
    struct listing *l = ctx;
    struct fs_entry entry;
    arena_reset(&l->c->replies);
    l->all++;
    if (fs_snapshot_decode(&l->c->replies, key, version, &entry) != OK)
        return true;
    const char *name = (const char *)entry.name.data;
    l->there |= entry.name.len == strlen(l->name) && memcmp(name, l->name, entry.name.len) == 0;
    if (!(entry.attr.flags & FS_ATTR_SCHEDULED) || entry.name.len >= KEPT_NAME_MAX ||
        !kept_is_name(l->period, name, entry.name.len))
        return true;
    if (strncmp(name, l->latest, entry.name.len) > 0)
        return true;
    uint64_t at = (uint64_t)entry.attr.btime;
    if (contract_is_lazy(&l->c->contract)) /* LS1 of gossip/snapshots.h */
        at = stamp_wall_ns((struct stamp){.time = key->sub});
    uint64_t number = kept_number(l->period, at);
    if (!l->count++ || at < l->oldest_at) {
        l->oldest_at = at;
        memcpy(l->oldest, name, entry.name.len);
        l->oldest[entry.name.len] = 0;
    }
    l->newest = number > l->newest ? number : l->newest;
    return true;
}

static void ended(struct call *call)
{
    struct clients *c = call->clients;
    struct keeping *keeping = &c->keeping;
    enum err err = call->request.err;
    keeping->next = now_ns(c);
    if (err != OK && err != ERR_BUSY)
        keeping->next += FAILED_NS;
    if (err != OK && err != ERR_BUSY && strcmp(keeping->told, keeping->name) != 0) {
        memcpy(keeping->told, keeping->name, sizeof keeping->told);
        tell(c->group, "the scheduled snapshot '%s' cannot be %s: %s", keeping->name,
             call->request.op.code == FS_MKDIR ? "taken" : "deleted", err_text(err));
    }
}

static void ask(struct clients *c, enum fs_code code, const char *name)
{
    struct keeping *keeping = &c->keeping;
    struct call *call = call_own(c, ended);
    memmove(keeping->name, name, strlen(name) + 1);
    call->request.op = (struct fs_op){.code = code,
                                      .ino = FS_SNAPSHOTS_INO,
                                      .name = bytes_from(keeping->name),
                                      .cred = {.checked = true},
                                      .flags = code == FS_MKDIR ? FS_SNAPSHOT_SCHEDULED : 0};
    keeping->next = now_ns(c) + FAILED_NS; /* should it end with the reign */
    call_execute(call);
}

/* KS1 */
static void say_gap(struct clients *c, const struct listing *l, uint64_t number)
{
    if (l->count && l->newest + 1 < number)
        tell(c->group,
             "%llu %s snapshots are missing: the volume was not served then, or had no space",
             (unsigned long long)(number - l->newest - 1), kept_word(l->period));
}

/* True: something was asked for. */
static bool look(struct clients *c, enum kept_period period, uint64_t wall_ns)
{
    char name[KEPT_NAME_MAX];
    uint32_t wanted = c->contract.snapshots[period];
    struct listing l = {.c = c, .period = period, .name = kept_name(period, wall_ns, name)};
    kept_name(period, env_expiry_ns(c->env) + DURATION_H, l.latest);
    if (store_scan(c->store, OBJECT_ORPHAN, OBJECT_SNAPSHOTS, 0, UINT64_MAX, STAMP_MAX, look_at,
                   &l) != OK)
        return false;
    bool full = l.all >= FS_SNAPSHOTS_MAX && l.count >= wanted; /* the oldest makes room */
    if (wanted && !l.there && !full) {
        say_gap(c, &l, kept_number(period, wall_ns));
        ask(c, FS_MKDIR, name);
        return true;
    }
    if (l.count <= wanted && (!wanted || l.there))
        return false;
    ask(c, FS_RMDIR, l.oldest); /* KS2 */
    return true;
}

void keeping_tick(struct clients *c)
{
    uint64_t now = now_ns(c), wall_ns = c->env->ops->wall_ns(c->env);
    if (now < c->keeping.next || !serves(c) || !has_least(c) || c->group->yields ||
        !store_has_room(c->store))
        return;
    uint64_t left = DURATION_H - wall_ns % DURATION_H; /* what is due next begins with an hour */
    c->keeping.next = now + (left < LOOK_NS ? left : LOOK_NS);
    for (unsigned i = 0; i < KEPT_PERIODS; i++)
        if (look(c, (enum kept_period)i, wall_ns))
            return;
}
