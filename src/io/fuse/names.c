/* SPDX-License-Identifier: MIT
 *
 * names.c: names that the kernel keeps for a moment.
 *
 * Whoever opens a file asks for each directory on its path first, and whoever lists a directory
 * looks at what is in it next. Linux has no good way of taking names back (kept.c). But a name that
 * is kept for a few milliseconds needs none: who wants to change it waits. One question then serves
 * all paths of these milliseconds, and a listing serves all that it names.
 *
 * Definitions
 *   alone   request.alone: no other machine sees a change of what was found, or of the directory
 *           that it was found in, before both have been recalled
 *   shared  a name under a promise, where this machine is not alone: others change nothing about it
 *           before both have been recalled, but they see at once what this machine changes
 *   taken in   by the thread that asked, when it gets to run: then the time of a name begins. That
 *           is certain when the thread asks for something else
 *
 * Law
 *   P1  The kernel keeps a name for KEEP_NS when there is a promise about what has it, and the
 *       directory that it is in; one of a listing for LISTED_NS: who looks at all of them needs
 *       that long.
 *   P2  A recall of either is over when the name has run out: counted from when it was taken in,
 *       and two ticks of the kernel longer, which rounds up; or, when that is not certain,
 *       KEPT_MARGIN_NS after it was told.
 *   P3  Before this machine removes or replaces a shared name itself, that has run out. Where it is
 *       alone others learn of it by a recall, but for a rename into another directory, which they
 *       may see there. It is asked for when the names of the old one have run out, and those in it.
 *   P4  Who has had to wait for names does not soon have to again: what was recalled while they
 *       were kept rests for REST_NS, and so do all shared ones.
 *   P5  What the kernel may have under a name that it keeps is known here: before it is removed or
 *       replaced, its attributes are dropped (kept.c, K3).
 */
#include "io/fuse/names.h"

#include <stdlib.h>
#include <sys/stat.h>
#include <time.h>

#include "core/base/assert.h"
#include "core/base/bytes.h"
#include "core/client/refs.h"
#include "io/fuse/private.h"

#define MS        UINT64_C(1000000)
#define KEEP_NS   UINT64_C(10000000)
#define LISTED_NS UINT64_C(30000000)
#define PROMPT_NS UINT64_C(5000000) /* a thread heard of again so soon has not been late */
#define REST_NS   UINT64_C(2000000000)

static uint64_t now_ns(const struct mount *mount)
{
    return mount->env->ops->mono_ns(mount->env);
}

static uint64_t later(uint64_t a, uint64_t b)
{
    return a > b ? a : b;
}

/* How much longer than it was told the kernel may keep a name, if the thread was prompt. */
static uint64_t longer_ns(struct mount *mount)
{
    struct timespec tick = {0};
    if (!mount->names.longer_ns) {
        clock_getres(CLOCK_MONOTONIC_COARSE, &tick);
        mount->names.longer_ns = PROMPT_NS + 2 * (uint64_t)tick.tv_nsec;
    }
    return mount->names.longer_ns;
}

static bool rests(const struct mount *mount, uint64_t ino, uint64_t now)
{
    uint32_t place = ino & (NAMES_RESTING - 1);
    return mount->names.resting[place].ino == ino &&
           now - mount->names.resting[place].since < REST_NS;
}

static void rest(struct mount *mount, uint64_t ino, uint64_t now)
{
    uint32_t place = ino & (NAMES_RESTING - 1);
    mount->names.resting[place].ino = ino;
    mount->names.resting[place].since = now;
}

/* Until when the kernel was told to keep its name, or one in it; 0: it does not. A note may be so
 * old that its milliseconds have begun anew. */
static uint64_t until_of(const struct ref_note *note, uint64_t now)
{
    int32_t left = note->named ? (int32_t)(note->named - (uint32_t)(now / MS)) : INT32_MIN;
    bool sound = left > -(int32_t)(KEPT_MARGIN_NS / MS) && left <= (int32_t)(LISTED_NS / MS) + 1;
    return sound ? (uint64_t)((int64_t)(now / MS) + left) * MS : 0;
}

static uint64_t key_of(uint64_t dir, struct bytes name)
{
    return checksum64(name.data, name.len, dir);
}

/* That of its two places where it is, or one that is free; or NULL. */
static struct named *place_for(struct mount *mount, uint64_t key, uint64_t now)
{
    struct named *one = &mount->names.kept[key & (NAMES_MOST - 1)];
    struct named *other = &mount->names.kept[(key ^ 1) & (NAMES_MOST - 1)];
    if (one->key == key || other->key == key)
        return one->key == key ? one : other;
    if (now >= one->until || now >= other->until)
        return now >= one->until ? one : other;
    return NULL;
}

/* P5. False: its places are others'. */
static bool note_name(struct mount *mount, uint64_t now, const struct named *kept)
{
    struct named *named = place_for(mount, kept->key, now);
    if (!named)
        return false;
    bool before = named->key == kept->key && now < named->until;
    bool shared = kept->shared || (before && named->shared);
    *named = *kept;
    named->shared = shared;
    return true;
}

static const struct named *find(struct mount *mount, uint64_t dir, struct bytes name)
{
    uint64_t key = key_of(dir, name), now = now_ns(mount);
    const struct named *named = place_for(mount, key, now);
    return named && named->key == key && now < named->until ? named : NULL;
}

uint64_t names_find(struct mount *mount, uint64_t dir, struct bytes name)
{
    const struct named *named = find(mount, dir, name);
    const uint64_t cached = dentries_find(mount, dir, name);
    return cached ? cached : named ? named->ino : 0;
}

static void note_kept(struct ref_note *note, uint64_t now, uint64_t until)
{
    uint32_t ms = (uint32_t)(until / MS) + 1;
    if (until_of(note, now) < until)
        note->named = ms ? ms : 1;
}

/* All that the thread was told is taken in before it asks for more. */
static void note_thread(const struct call *call, uint64_t now, uint64_t until)
{
    struct looked *looked = kept_thread(call);
    looked->named = now;
    looked->until = until;
}

/* session.c goes by what a thread has looked up before it opens a file. */
static bool is_wanted(const struct mount *mount, const struct fs_attr *attr)
{
    return mount->options.editions && !S_ISDIR(attr->mode);
}

/* Are both as the answer says, and may names of them be kept? */
static bool may_keep(const struct call *call, uint64_t ino, uint64_t now)
{
    struct mount *mount = call->mount;
    const struct ref_note *note = agent_note(mount->agent, ino);
    return note && !note->number && kept_since(mount, ino, call->began) &&
           !rests(mount, ino, now) && !own_version_varies(mount, ino);
}

double names_keep(struct call *call, struct bytes name, const struct fs_attr *attr)
{
    struct mount *mount = call->mount;
    const struct request *request = &call->request;
    uint64_t parent = request->op.ino, now = now_ns(mount);
    uint64_t keep = request->op.code == FS_READDIR ? LISTED_NS : KEEP_NS;
    const struct named named = {key_of(parent, name), attr->ino, now + keep + KEPT_MARGIN_NS,
                                !request->alone};
    if (!mount->ahead || mount->options.expire_ms)
        return shared_or(mount, FOREVER_S);
    const double leased = dentries_keep(call, name, attr);
    if (leased > 0)
        return leased;
    if (request->keep_ns <= 2 * KEPT_MARGIN_NS || !call->who || is_wanted(mount, attr) ||
        (named.shared && now < mount->names.shared) || !may_keep(call, parent, now) ||
        !may_keep(call, attr->ino, now) || !note_name(mount, now, &named))
        return 0;
    note_kept(agent_note(mount->agent, parent), now, now + keep);
    note_kept(agent_note(mount->agent, attr->ino), now, now + keep);
    note_thread(call, now, now + keep);
    return (double)keep / 1e9;
}

void names_heard(struct mount *mount, uint32_t who)
{
    struct looked *looked = &mount->looked[who & (LOSERS - 1)];
    if (!looked->named || looked->who != who)
        return;
    uint64_t now = now_ns(mount);
    if (now - looked->named >= PROMPT_NS)
        mount->names.late =
            later(mount->names.late, now - looked->named + looked->until + longer_ns(mount));
    looked->named = 0;
}

void names_displaced(struct mount *mount, uint32_t who)
{
    struct looked *looked = &mount->looked[who & (LOSERS - 1)];
    if (!looked->named || looked->who == who)
        return;
    mount->names.late = later(mount->names.late, looked->until + KEPT_MARGIN_NS);
    looked->named = 0;
}

/* --- running out --- */

/* P2, of what was told to be kept `until` then. 0: it has run out. */
static uint64_t runs_out(struct mount *mount, uint64_t until)
{
    uint64_t now = now_ns(mount), over = later(until + longer_ns(mount), mount->names.late);
    for (uint32_t i = 0; i < LOSERS; i++) /* of whom it is not certain */
        if (mount->looked[i].named)
            over = later(over, mount->looked[i].until + KEPT_MARGIN_NS);
    if (until == 0 || over <= now)
        return 0;
    mount->names.shared = now + REST_NS; /* P4 */
    return over;
}

uint64_t names_recall(struct mount *mount, uint64_t ino)
{
    const struct ref_note *note = agent_note(mount->agent, ino);
    uint64_t now = now_ns(mount), over = runs_out(mount, note ? until_of(note, now) : 0);
    if (over)
        rest(mount, ino, now);
    return over;
}

struct pause {
    struct env_timer timer; /* first */
    struct call *call;
    void (*reply)(struct call *call);
};

static void go_on(struct env_timer *timer)
{
    struct pause *pause = (struct pause *)(void *)timer;
    struct call *call = pause->call;
    void (*reply)(struct call * call) = pause->reply;
    struct env *env = call->mount->env;
    env->ops->timer_stop(env, timer);
    free(pause);
    call_run(call, reply);
}

static uint64_t leaves(struct mount *mount, uint64_t dir, struct bytes name)
{
    const struct named *named = find(mount, dir, name);
    return named && named->shared ? runs_out(mount, named->until - KEPT_MARGIN_NS) : 0;
}

/* P3. */
static uint64_t needed_until(const struct call *call)
{
    struct mount *mount = call->mount;
    const struct fs_op *op = &call->request.op;
    if (!mount->ahead)
        return 0;
    uint64_t until = leaves(mount, op->ino, op->name);
    if (op->code == FS_RENAME)
        until = later(until, leaves(mount, op->ino2, op->name2));
    if (op->code == FS_RENAME && op->ino != op->ino2)
        until = later(until, names_recall(mount, op->ino));
    return until;
}

void names_leave(struct call *call, void (*reply)(struct call *call))
{
    struct env *env = call->mount->env;
    uint64_t until = needed_until(call), now = now_ns(call->mount);
    if (until <= now) {
        call_run(call, reply);
        return;
    }
    struct pause *pause = allocated(malloc(sizeof *pause));
    *pause = (struct pause){.timer.fire = go_on, .call = call, .reply = reply};
    env->ops->timer_start(env, &pause->timer, until - now);
}
