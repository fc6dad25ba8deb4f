/* SPDX-License-Identifier: MIT
 *
 * incarnation.c: see incarnation.h. Only the watch says what the registry has; the answer to a
 * change is not used.
 */
#include "core/cell/incarnation.h"

#include <stdlib.h>
#include <string.h>

#include "core/base/assert.h"
#include "core/base/mark.h"
#include "core/base/text.h"
#include "core/registry/records.h"

#define SECOND      UINT64_C(1000000000)
#define TICK_NS     (SECOND / 2)
#define SOON_NS     SECOND       /* between two advances */
#define PER_NODE_NS (2 * SECOND) /* likewise, for records alone */
#define HOLD_NS     (2 * SECOND) /* IC4: a fenced primary learns that it is none */
#define SETTLE_NS   (4 * SECOND) /* IC6: AHEAD_TICKS of guard.c, and its questions */

enum need { NEED_NONE, NEED_LATER, NEED_SOON };

struct incarnation {
    struct incarnation_options options;
    struct incarnation_user *users;
    struct rm_standing standing; /* as they were told */
    struct env_timer timer;
    struct incarnation_home home; /* as on the disk */
    enum { INCARNATION_IDLE, INCARNATION_WRITING, INCARNATION_SWAPPING } state;
    enum need need;
    uint64_t wrote_ns, swapped_ns; /* when each began last; 0: never */
    uint64_t drawn;                /* the number of the first token of this process; 0: none yet */
    bool claimed;                  /* the registry has had one of those */
    bool unwritable, stopped;
    /* the registry */
    char key[REGISTRY_KEY_MAX + 1];
    struct registry_watch watch;
    struct registry_change change;
    struct incarnation_id registered;
    uint64_t revision;
    bool known;
    /* what has outdated the home */
    struct incarnation_id newer;
    uint64_t outdated_ns;
    bool suspects; /* IC5 */
    /* IC6 */
    uint32_t met;          /* members; a meeting counts only once the registry has answered */
    uint64_t unsettled_ns; /* when it last lacked members, or met a further one; 0: never */
    /* the job's */
    struct env_job job;
    struct text directory, path, fresh_path;
    struct incarnation_home written;
    enum err err;
};

/* --- encoding; a later version may append to an incarnation --- */

static void write_id(struct cursor *c, struct incarnation_id id)
{
    put_u64(c, id.number);
    put_u64(c, id.token);
}

static struct incarnation_id read_id(struct cursor *c)
{
    uint64_t number = get_u64(c);
    c->bad |= number > INT64_MAX;
    return (struct incarnation_id){number, get_u64(c)};
}

struct bytes incarnation_encode(struct incarnation_id id, uint8_t out[INCARNATION_BYTES])
{
    struct cursor c = cursor_over(out, INCARNATION_BYTES);
    write_id(&c, id);
    INVARIANT(!c.bad && !cursor_left(&c));
    return (struct bytes){out, INCARNATION_BYTES};
}

struct incarnation_id incarnation_decode(struct bytes bytes)
{
    struct cursor c = cursor_over(bytes.data, bytes.len);
    struct incarnation_id id = read_id(&c);
    return c.bad ? (struct incarnation_id){0, 0} : id;
}

struct bytes incarnation_home_encode(const struct incarnation_home *home,
                                     uint8_t out[INCARNATION_HOME_BYTES])
{
    struct cursor c = cursor_over(out, INCARNATION_HOME_BYTES);
    write_id(&c, home->last);
    write_id(&c, home->next);
    put_u64(&c, checksum64(out, INCARNATION_HOME_BYTES - cursor_left(&c), 0));
    INVARIANT(!c.bad && !cursor_left(&c));
    return (struct bytes){out, INCARNATION_HOME_BYTES};
}

struct incarnation_home incarnation_home_decode(struct bytes bytes)
{
    struct cursor c = cursor_over(bytes.data, bytes.len);
    struct incarnation_home home = {.last = read_id(&c)};
    home.next = read_id(&c);
    size_t len = bytes.len - cursor_left(&c);
    uint64_t checksum = get_u64(&c);
    if (c.bad || checksum != checksum64(bytes.data, len, 0) || home.last.number >= home.next.number)
        return (struct incarnation_home){{0, 0}, {0, 0}};
    return home;
}

/* --- comparing --- */

static bool is_same(struct incarnation_id a, struct incarnation_id b)
{
    return a.number == b.number && a.token == b.token;
}

static bool is_rival(struct incarnation_id a, struct incarnation_id b)
{
    return a.number && a.number == b.number && a.token != b.token;
}

bool incarnation_outdates(struct incarnation_id registered, const struct incarnation_home *home)
{
    INVARIANT(home->last.number < home->next.number || !home->next.number);
    return (registered.number > home->next.number || is_rival(registered, home->next) ||
            is_rival(registered, home->last)) &&
           !MUTANT(old_home_unnoticed);
}

static uint64_t now_ns(const struct incarnation *i)
{
    return i->options.env->ops->mono_ns(i->options.env);
}

static bool has_passed(const struct incarnation *i, uint64_t then, uint64_t ns)
{
    return !then || now_ns(i) - then >= ns;
}

static bool is_outdated(const struct incarnation *i)
{
    return incarnation_outdates(i->newer, &i->home);
}

static void step_soon(struct incarnation *i)
{
    if (!i->stopped)
        i->options.env->ops->timer_start(i->options.env, &i->timer, 0);
}

/* --- the replicas --- */

/* IC5, IC6 */
static void judge_registry(struct incarnation *i)
{
    const struct incarnation_cell cell = i->options.look(i->options.ctx);
    const bool has_others = cell.members > cell.has_member;
    const bool lacks_majority = has_others && 2 * cell.met <= cell.members;
    const bool lacks = lacks_majority || (has_others && cell.met < cell.connected);
    INVARIANT(cell.has_member <= cell.met && cell.met <= cell.connected &&
              cell.connected <= cell.members);
    if (lacks || (has_others && cell.met > i->met))
        i->unsettled_ns = now_ns(i);
    i->met = i->known ? cell.met : 0;
    i->suspects &= cell.met < cell.members;
    i->standing.doubts_views = i->suspects;
    i->standing.displaced = cell.displaced;
    i->standing.lacks_majority = lacks_majority;
    i->standing.unverified =
        lacks || (!has_passed(i, i->unsettled_ns, SETTLE_NS) && !MUTANT(correction_not_awaited));
}

/* True: IC3 holds. */
static bool tell_users(struct incarnation *i)
{
    struct rm_standing was = i->standing;
    bool all = true;
    judge_registry(i);
    i->standing.outdated = is_outdated(i);
    if (i->known && (i->claimed || i->unwritable || is_outdated(i))) { /* IC2 */
        i->standing.compared = true;
        i->standing.revision = i->revision;
    }
    bool news =
        was.compared != i->standing.compared || was.revision != i->standing.revision ||
        was.outdated != i->standing.outdated || was.doubts_views != i->standing.doubts_views ||
        was.unverified != i->standing.unverified ||
        was.lacks_majority != i->standing.lacks_majority || was.displaced != i->standing.displaced;
    for (struct incarnation_user *user = i->users; user; user = user->next) {
        if ((news || user->owed) && user->tell(user, &i->standing, user->owed))
            user->owed = FENCE_NONE;
        all = all && !user->owed;
    }
    return all;
}

static bool any_waits(const struct incarnation *i)
{
    for (struct incarnation_user *user = i->users; user; user = user->next)
        if (user->waits(user))
            return true;
    return false;
}

void incarnation_hear(struct incarnation *i, struct incarnation_id registered)
{
    bool known = is_same(registered, i->newer) || registered.number < i->newer.number;
    if (i->stopped || known || !incarnation_outdates(registered, &i->home))
        return;
    MARK(home_outdated);
    /* Only a process whose incarnation was registered knows that the other home ran later. */
    enum fence_cause cause = i->claimed ? FENCE_CLONE : FENCE_OLD_HOME;
    i->options.say(i->options.ctx,
                   cause == FENCE_CLONE
                       ? "a clone of this node has run; the replicas here wait for the others"
                       : "this home is an old copy: the node has since run from a newer one. The "
                         "replicas here wait for the others");
    i->newer = registered;
    i->outdated_ns = now_ns(i);
    i->need = NEED_NONE;
    i->suspects |= cause == FENCE_OLD_HOME && i->options.look(i->options.ctx).has_member;
    for (struct incarnation_user *user = i->users; user; user = user->next)
        user->owed = cause;
    tell_users(i);
}

void incarnation_meet_member(struct incarnation *i, const struct incarnation_home *home,
                             struct incarnation_id registered)
{
    if (i->stopped)
        return;
    i->suspects |= incarnation_outdates(registered, home) && !MUTANT(old_member_trusted);
    tell_users(i);
}

/* --- the home's file --- */

static enum err write_fresh(const struct incarnation *i)
{
    struct env *env = i->options.env;
    struct env_file *file;
    uint8_t bytes[INCARNATION_HOME_BYTES];
    const struct env_iov piece = {bytes, incarnation_home_encode(&i->written, bytes).len};
    enum err err = env->ops->file_open(env, text_string(&i->fresh_path), ENV_CREATE_OR_OPEN, &file);
    if (err != OK)
        return err;
    err = env->ops->file_write(file, 0, &piece, 1);
    if (err == OK)
        err = env->ops->file_sync(file);
    env->ops->file_close(file);
    return err;
}

static void write_home(struct env_job *job)
{
    struct incarnation *i = OWNER(job, struct incarnation, job);
    struct env *env = i->options.env;
    i->err = write_fresh(i);
    if (i->err == OK)
        i->err = env->ops->file_rename(env, text_string(&i->fresh_path), text_string(&i->path));
    if (i->err == OK && !MUTANT(incarnation_not_durable))
        i->err = env->ops->dir_sync(env, text_string(&i->directory));
}

/* After a failure the file is either one, and the registry outdates the old one at most. */
static void home_written(struct env_job *job)
{
    struct incarnation *i = OWNER(job, struct incarnation, job);
    INVARIANT(i->state == INCARNATION_WRITING);
    i->state = INCARNATION_IDLE;
    i->unwritable = i->err != OK;
    if (i->err == OK) {
        INVARIANT(i->written.next.number > i->home.next.number); /* a home only advances */
        i->home = i->written;
        i->drawn = i->drawn ? i->drawn : i->home.next.number;
        i->swapped_ns = 0;
    } else {
        i->need = NEED_SOON;
    }
    step_soon(i);
}

static void begin_writing(struct incarnation *i)
{
    struct env *env = i->options.env;
    struct incarnation_id last = is_outdated(i) ? i->newer : i->home.next;
    uint64_t number = last.number > i->home.next.number ? last.number : i->home.next.number;
    INVARIANT(i->state == INCARNATION_IDLE && (i->known || is_outdated(i)));
    i->written = (struct incarnation_home){last, {number + 1, env->ops->random(env)}};
    INVARIANT(!incarnation_outdates(last, &i->written)); /* IC1 */
    for (const struct incarnation_user *user = i->users; user; user = user->next)
        INVARIANT(!user->owed); /* IC3 */
    i->state = INCARNATION_WRITING;
    i->need = NEED_NONE;
    i->wrote_ns = now_ns(i);
    i->job = (struct env_job){.run = write_home, .done = home_written};
    env->ops->submit(env, &i->job);
}

/* A file that cannot be read counts as the oldest. A killed process may not have synced it. */
static struct incarnation_home read_home(const struct incarnation *i)
{
    struct env *env = i->options.env;
    struct env_file *file;
    uint8_t bytes[INCARNATION_HOME_BYTES];
    size_t got = 0;
    if (env->ops->file_open(env, text_string(&i->path), ENV_READ, &file) == OK) {
        (void)env->ops->file_read(file, 0, bytes, sizeof bytes, &got);
        env->ops->file_close(file);
        (void)env->ops->dir_sync(env, text_string(&i->directory)); /* IC1 */
    }
    return incarnation_home_decode((struct bytes){bytes, got});
}

/* --- the registry --- */

static void swapped(struct registry_change *change)
{
    struct incarnation *i = change->ctx;
    INVARIANT(i->state == INCARNATION_SWAPPING);
    i->state = INCARNATION_IDLE;
    step_soon(i);
}

static void begin_swapping(struct incarnation *i)
{
    uint8_t bytes[INCARNATION_BYTES];
    const struct registry_condition condition = {i->key, i->revision};
    const struct registry_write write = {i->key, incarnation_encode(i->home.next, bytes), false};
    INVARIANT(!is_outdated(i) && i->registered.number < i->home.next.number); /* IC1 */
    INVARIANT(i->state == INCARNATION_IDLE && i->known); /* IC1: no write is under way */
    i->state = INCARNATION_SWAPPING;
    i->swapped_ns = now_ns(i);
    i->change = (struct registry_change){.conditions = &condition,
                                         .condition_count = 1,
                                         .writes = &write,
                                         .write_count = 1,
                                         .done = swapped,
                                         .ctx = i};
    i->options.registry->ops->change(i->options.registry, &i->change);
}

static void key_changed(struct registry_watch *watch, const struct registry_item *item)
{
    struct incarnation *i = watch->ctx;
    if (strcmp(item->key, i->key) != 0)
        return;
    i->registered = incarnation_decode(item->value);
    i->revision = item->value.data ? item->revision : 0;
    i->known = true;
    i->claimed |= i->drawn && is_same(i->registered, i->home.next);
    incarnation_hear(i, i->registered);
    tell_users(i);
    step_soon(i);
}

static void watch_lost(struct registry_watch *watch)
{
    struct incarnation *i = watch->ctx;
    i->known = false;
    i->registered = (struct incarnation_id){0, 0}; /* a key that is gone is not reported again */
    i->revision = 0;
}

static void watch_caught_up(struct registry_watch *watch)
{
    struct incarnation *i = watch->ctx;
    i->known = true;
    step_soon(i);
}

/* --- advancing --- */

/* IC7 */
static bool is_urgent(const struct incarnation *i)
{
    return is_outdated(i) && i->need != NEED_NONE &&
           (!i->unwritable || has_passed(i, i->wrote_ns, SOON_NS));
}

static bool is_due(const struct incarnation *i)
{
    if (!has_passed(i, i->wrote_ns, SOON_NS))
        return false;
    if (is_outdated(i)) /* IC4 */
        return has_passed(i, i->outdated_ns, HOLD_NS) && !i->suspects && !any_waits(i);
    /* A clone may have the same `next`, so each process draws its own. */
    return !i->drawn || i->need == NEED_SOON ||
           (i->need == NEED_LATER &&
            has_passed(i, i->wrote_ns, i->options.look(i->options.ctx).nodes * PER_NODE_NS));
}

static void step(struct env_timer *timer)
{
    struct incarnation *i = OWNER(timer, struct incarnation, timer);
    i->options.env->ops->timer_start(i->options.env, timer, TICK_NS);
    if (!tell_users(i) || i->state != INCARNATION_IDLE || !(i->known || is_urgent(i)))
        return;
    if (is_urgent(i)) {
        begin_writing(i);
    } else if (is_outdated(i) || i->registered.number == i->home.next.number) {
        if (is_due(i))
            begin_writing(i);
    } else if (has_passed(i, i->swapped_ns, SOON_NS)) {
        begin_swapping(i);
    }
}

void incarnation_wrote(struct incarnation *i)
{
    if (i->need == NEED_NONE)
        i->need = NEED_LATER;
    step_soon(i);
}

void incarnation_relied_on(struct incarnation *i)
{
    i->need = NEED_SOON;
    step_soon(i);
}

/* --- beginning and end --- */

struct incarnation *incarnation_new(const struct incarnation_options *options)
{
    struct incarnation *i = zalloc(sizeof *i);
    i->options = *options;
    text_add(&i->directory, "%s/", options->home);
    text_add(&i->path, "%s/" INCARNATION_FILE, options->home);
    text_add(&i->fresh_path, "%s/" INCARNATION_FILE ".new", options->home);
    i->home = read_home(i);
    i->timer.fire = step;
    i->watch =
        (struct registry_watch){.prefix = record_key_number(i->key, "incarnation", options->node),
                                .changed = key_changed,
                                .lost = watch_lost,
                                .caught_up = watch_caught_up,
                                .ctx = i};
    options->registry->ops->watch(options->registry, &i->watch);
    return i;
}

void incarnation_stop(struct incarnation *i)
{
    struct registry *registry = i->options.registry;
    INVARIANT(!i->stopped);
    i->stopped = true;
    i->options.env->ops->timer_stop(i->options.env, &i->timer);
    registry->ops->unwatch(registry, &i->watch);
    registry->ops->forget(registry, i);
}

void incarnation_free(struct incarnation *i)
{
    INVARIANT(i->stopped && !i->users);
    text_free(&i->directory);
    text_free(&i->path);
    text_free(&i->fresh_path);
    free(i);
}

struct rm_standing incarnation_add(struct incarnation *i, struct incarnation_user *user)
{
    INVARIANT(user->tell && user->waits && !user->owed);
    user->next = i->users;
    i->users = user;
    return i->standing;
}

void incarnation_remove(struct incarnation *i, struct incarnation_user *user)
{
    struct incarnation_user **link = &i->users;
    while (*link != user) {
        INVARIANT(*link != NULL);
        link = &(*link)->next;
    }
    *link = user->next;
}

struct incarnation_home incarnation_home(const struct incarnation *i)
{
    return i->home;
}
