/* SPDX-License-Identifier: MIT
 *
 * rescan.c: inotify cannot be told of a gap. So the mount lists the directories that the kernel
 * holds, which include all watched ones, and makes events of their differences from the shadow.
 *
 * Invariants
 *   RC1  A name that the shadow has, and the volume lacks, gets a REMOVE. That needs no clock.
 *   RC2  A name gets a CREATE or MODIFY if its change time lies in the gap, or SKEW_NS before it.
 *        So does a directory an ATTRIB, for removed names that no program here has seen.
 *   RC3  It never makes a CLOSE, because a writer may still have the file open.
 *   RC4  The gap stays in `memory` until the rescan has ended, so the next process repeats it.
 *   RC5  After a lost history, the gap has no beginning: an undone change leaves an old time. A
 *        rescan that is under way begins again, because its listings are of that history.
 *   RC6  A listing that the volume has not answered is repeated, but only after a pause. The client
 *        refuses all requests at once while it ends a session.
 */
#include "core/client/refs.h"
#include "io/fuse/handles.h"
#include "io/fuse/replay/private.h"

#define SKEW_NS      UINT64_C(10000000000) /* between the clocks of the writer and the primary */
#define SETTLE_NS    UINT64_C(200000000)   /* for the event that says where a directory has gone */
#define PAUSE_NS     UINT64_C(100000000)   /* RC6 */
#define EVER_NS      UINT64_C(1)           /* RC5 */
#define PAGE_ENTRIES 1024u

static const struct hash_shape shape = {sizeof(uint64_t), sizeof(uint64_t)};

static void want_held(void *ctx, uint64_t ino)
{
    struct replay *replay = ctx;
    if (shadow_of_directory(replay->shadow, ino))
        hash_add(&replay->rescan.pending, shape, &ino, NULL);
}

void rescan_want(struct replay *replay, uint64_t dir, uint64_t since_ns)
{
    struct rescan *rescan = &replay->rescan;
    struct env *env = replay->mount->env;
    INVARIANT(since_ns != 0);
    if (!rescan->since_ns || since_ns < rescan->since_ns)
        replay->memory->rescan_since_ns = rescan->since_ns = since_ns; /* RC4 */
    if (dir) {
        if (!rescan->pending.count)
            rescan->due_ns = env->ops->mono_ns(env) + SETTLE_NS;
        hash_add(&rescan->pending, shape, &dir, NULL);
        return;
    }
    rescan->due_ns = 0;
    hash_add(&rescan->pending, shape, &replay->mount->top, NULL);
    agent_each(replay->mount->agent, want_held, replay);
}

/* RC5 */
void rescan_restart(struct replay *replay)
{
    struct rescan *rescan = &replay->rescan;
    rescan->begun = false;
    rescan->dir.ino = 0;
    hash_free(&rescan->listed);
    rescan_want(replay, 0, EVER_NS);
}

/* --- differences --- */

static bool is_recent(const struct rescan *rescan, int64_t time_ns)
{
    return time_ns > 0 && (uint64_t)time_ns + SKEW_NS >= rescan->since_ns;
}

static struct event_place place_of(const struct shadow_name *name)
{
    return (struct event_place){{(const uint8_t *)name->name, name->length}, name->dir};
}

static void add_removal(struct rescan *rescan, const struct shadow_name *name)
{
    event_add(&rescan->events, &(struct event){.kind = EVENT_REMOVE,
                                               .ino = name->shown,
                                               .unlinked = name->shown,
                                               .is_dir = name->is_dir,
                                               .at = place_of(name)});
}

/* After a lost history, another file can have the inode number of a directory. */
static struct shadow_name *former_name(const struct replay *replay, const struct fs_attr *attr)
{
    struct shadow_name *old = shadow_of_directory(replay->shadow, attr->ino);
    if (!old || !S_ISDIR(attr->mode))
        return NULL;
    return !old->generation || old->generation == handle_generation(attr) ? old : NULL;
}

/* A program that has found a name during the gap has not told the watchers of it. */
static void compare(struct replay *replay, const struct fs_entry *entry)
{
    struct rescan *rescan = &replay->rescan;
    const struct fs_attr *attr = &entry->attr;
    struct shadow_name *name = shadow_find(replay->shadow, rescan->dir.ino, entry->name);
    struct shadow_name *old = former_name(replay, attr);
    struct event event = {.kind = EVENT_CREATE,
                          .ino = attr->ino,
                          .is_dir = S_ISDIR(attr->mode),
                          .at = {entry->name, rescan->dir.ino}};
    const bool replaced = name && name->shown && name->shown != attr->ino;
    const bool known =
        name && name->shown == attr->ino && !is_recent(rescan, (int64_t)name->shown_ns);
    if (name)
        name->pass = replay->memory->passes;
    if (replaced)
        add_removal(rescan, name);
    if (old && old != name) {
        old->pass = replay->memory->passes;
        event.kind = EVENT_RENAME;
        event.from = place_of(old);
    } else if (known && !event.is_dir) {
        event.kind = EVENT_MODIFY;
    }
    if (!replaced && event.kind != EVENT_RENAME &&
        (!is_recent(rescan, attr->ctime) || (known && event.is_dir))) /* RC2 */
        return;
    event_add(&rescan->events, &event);
    if (event.kind == EVENT_CREATE && S_ISREG(attr->mode)) { /* it may only have been written */
        event.kind = EVENT_MODIFY;
        event_add(&rescan->events, &event);
    }
}

static void end_directory(struct replay *replay, bool whole)
{
    struct rescan *rescan = &replay->rescan;
    if (whole)
        hash_add(&rescan->listed, shape, &rescan->dir.ino, NULL);
    if (whole && is_recent(rescan, rescan->dir.ctime)) /* RC2 */
        event_add(&rescan->events,
                  &(struct event){.kind = EVENT_ATTRIB, .ino = rescan->dir.ino, .is_dir = true});
    rescan->dir.ino = 0;
}

static void take_page(struct replay *replay, const struct fs_result *result)
{
    struct rescan *rescan = &replay->rescan;
    for (uint32_t i = 0; i < result->entry_count; i++) {
        const struct fs_entry *entry = &result->entries[i];
        rescan->cookie = entry->cookie;
        if (entry->attr.ino == rescan->dir.ino)
            rescan->dir.ctime = entry->attr.ctime;
        else if (entry->name.len != 2 || memcmp(entry->name.data, "..", 2) != 0)
            compare(replay, entry);
    }
    if (result->end || !result->entry_count)
        end_directory(replay, true);
}

/* RC1 */
static void add_removals(struct replay *replay)
{
    struct rescan *rescan = &replay->rescan;
    for (const struct shadow_name *name = NULL; (name = shadow_next(replay->shadow, name));)
        if (name->shown && name->pass != replay->memory->passes &&
            hash_find(&rescan->listed, shape, &name->dir))
            add_removal(rescan, name);
    hash_free(&rescan->listed);
}

/* --- listing --- */

static void take_answer(struct replay *replay)
{
    struct rescan *rescan = &replay->rescan;
    struct env *env = replay->mount->env;
    const enum err err = rescan->request.err;
    const bool is_wanted = rescan->dir.ino && !replay->mount->severed; /* RC5 */
    rescan->waits = false;
    replay->mount->calls--;
    if (err == ERR_TIMEOUT || err == ERR_FORKED) /* RC6 */
        rescan->resumes_ns = env->ops->mono_ns(env) + PAUSE_NS;
    else if (err == OK && is_wanted)
        take_page(replay, &rescan->request.result);
    else
        end_directory(replay, false);
    rescan->unread = (struct bytes){(const uint8_t *)rescan->events.data, rescan->events.len};
    request_end(&rescan->request);
}

static void answered(struct request *request)
{
    struct replay *replay = request->ctx;
    struct mount *mount = replay->mount;
    take_answer(replay);
    replay_advance(replay);
    if (mount->closing)
        mount_ended_call(mount);
}

/* It counts as a call, so that the end of the mount waits for it. */
static void list_page(struct replay *replay)
{
    struct rescan *rescan = &replay->rescan;
    request_begin(&rescan->request);
    rescan->request.op = (struct fs_op){.code = FS_READDIR,
                                        .ino = rescan->dir.ino,
                                        .offset = rescan->cookie,
                                        .length = PAGE_ENTRIES,
                                        .flags = FS_READDIR_PLUS,
                                        .cred = {.checked = true}};
    rescan->request.done = answered;
    rescan->request.ctx = replay;
    rescan->waits = true;
    replay->mount->calls++;
    if (agent_execute(replay->mount->agent, &rescan->request))
        take_answer(replay);
}

/* Snapshots, and what lies outside a mounted subdirectory, have no path in the shadow. */
static void begin_directory(struct replay *replay)
{
    struct rescan *rescan = &replay->rescan;
    const uint64_t ino = ((const uint64_t *)rescan->pending.entries)[rescan->pending.count - 1];
    struct text path = {0};
    hash_remove(&rescan->pending, shape, &ino);
    if (shadow_path(replay->shadow, replay->mount->top, ino, &path))
        rescan->dir = (struct fs_attr){.ino = ino};
    rescan->cookie = 0;
    text_free(&path);
}

static bool may_begin(struct replay *replay, bool feed_is_idle)
{
    struct rescan *rescan = &replay->rescan;
    struct env *env = replay->mount->env;
    if (!rescan->pending.count || !rescan->due_ns)
        return rescan->pending.count > 0;
    const uint64_t now = env->ops->mono_ns(env);
    if (feed_is_idle && now < rescan->due_ns)
        env->ops->timer_start(env, &replay->timer, rescan->due_ns - now);
    return feed_is_idle && now >= rescan->due_ns;
}

/* RC6. True: the timer runs until the end of the pause. */
static bool pauses(struct replay *replay)
{
    struct env *env = replay->mount->env;
    const uint64_t now = env->ops->mono_ns(env);
    if (now >= replay->rescan.resumes_ns)
        return false;
    env->ops->timer_start(env, &replay->timer, replay->rescan.resumes_ns - now);
    return true;
}

enum rescan_state rescan_next(struct replay *replay, bool feed_is_idle, struct event *out)
{
    struct rescan *rescan = &replay->rescan;
    if (!rescan->begun && may_begin(replay, feed_is_idle)) {
        rescan->begun = true;
        replay->memory->passes++;
    }
    while (rescan->begun && !rescan->waits) {
        if (rescan->unread.len && event_take(&rescan->unread, out))
            return RESCAN_EVENT;
        INVARIANT(rescan->unread.len == 0);
        text_clear(&rescan->events);
        if (pauses(replay))
            return RESCAN_WAITS;
        if (rescan->dir.ino) {
            list_page(replay);
        } else if (rescan->pending.count) {
            begin_directory(replay);
        } else if (rescan->listed.count) {
            add_removals(replay);
            rescan->unread =
                (struct bytes){(const uint8_t *)rescan->events.data, rescan->events.len};
        } else {
            rescan->begun = false;
            replay->memory->rescan_since_ns = rescan->since_ns = 0;
        }
    }
    return rescan->waits ? RESCAN_WAITS : RESCAN_IDLE;
}

void rescan_free(struct replay *replay)
{
    struct rescan *rescan = &replay->rescan;
    INVARIANT(!rescan->waits);
    request_free(&rescan->request);
    hash_free(&rescan->pending);
    hash_free(&rescan->listed);
    text_free(&rescan->events);
}
