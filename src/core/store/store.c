/* SPDX-License-Identifier: MIT
 *
 * store.c: opening, closing, pinning. The law of the store is in store_private.h.
 */
#include "core/store/store.h"
#include "core/store/elsewhere.h"
#include "core/store/recent.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "core/store/cleaner.h"
#include "core/store/reader_peak.h"
#include "core/store/space.h"
#include "core/store/start.h"
#include "core/store/store_private.h"

#define OPEN_FILES_MAX 256u

struct store_limits store_limits_default(void)
{
    return (struct store_limits){.segment_bytes = 16u << 20,
                                 .first_bytes = 1536u << 10, /* holds a write of 1 MiB */
                                 .pending_bytes = 48u << 20,
                                 .overlay_bytes = 16u << 20,
                                 .replay_bytes = UINT64_C(256) << 20,
                                 .unsynced_ns = UINT64_C(300000000),
                                 .clean_percent = 8,
                                 .spare_segments = 3};
}

struct store_limits store_limits_small(void)
{
    struct store_limits limits = store_limits_default();
    limits.segment_bytes = 1u << 20;
    limits.pending_bytes = 4u << 20;
    limits.overlay_bytes = 1u << 20;
    limits.replay_bytes = 4u << 20;
    return limits;
}

/* --- files of segments --- */

/* The log's jobs use a file until all of it is durable. */
static bool file_is_in_use(const struct store *store, const struct segment *s)
{
    return s->readers || s->state != SEGMENT_SEALED || s->number >= store->log.durable.segment;
}

static void close_least_used(struct store *store)
{
    struct segments *table = &store->segments;
    struct segment *s = TAILQ_FIRST(&table->open);
    while (s && table->open_count >= OPEN_FILES_MAX) {
        struct segment *next = TAILQ_NEXT(s, of_open);
        if (!file_is_in_use(store, s))
            segments_close_file(table, s, store->env);
        s = next;
    }
}

void segment_take_file(struct store *store, struct segment *segment, struct env_file *file)
{
    close_least_used(store);
    segments_set_file(&store->segments, segment, file);
}

enum err segment_open(struct store *store, struct segment *segment)
{
    char path[STORE_PATH_MAX];
    struct env_file *file;
    if (segment->file) {
        segments_use_file(&store->segments, segment);
        return OK;
    }
    close_least_used(store); /* first, as the process may have no descriptor left */
    segment_path(store->path, segment->number, path, sizeof path);
    enum err err = store->env->ops->file_open(store->env, path, ENV_READ, &file);
    if (!err)
        segments_set_file(&store->segments, segment, file);
    return err;
}

/* --- making and opening --- */

static bool count_name(void *ctx, const char *name)
{
    (void)name;
    ++*(uint32_t *)ctx;
    return true;
}

static struct store *store_new(struct env *env, const struct store_options *options)
{
    struct store *store = calloc(1, sizeof *store);
    INVARIANT(store != NULL && options->path && strlen(options->path) + 32 < STORE_PATH_MAX);
    store->env = env;
    snprintf(store->path, sizeof store->path, "%s", options->path);
    store->node = options->node;
    store->limits = options->limits;
    store->policy = options->policy;
    store->read_only = options->read_only;
    store->rebuild = options->rebuild_index;
    store->opening = true;
    segments_init(&store->segments);
    store->base.sequence = 1;
    overlay_init(&store->overlays[0]);
    overlay_init(&store->overlays[1]);
    store->active = &store->overlays[0];
    arena_init(&store->arena);
    log_init(store);
    store->spare_timer.fire = spare_timer_fired;
    cleaner_init(store);
    return store;
}

void loose_add(struct store *store, struct loose *loose, void (*drop)(struct loose *loose))
{
    loose->drop = drop;
    loose->next = store->loose;
    loose->link = &store->loose;
    if (loose->next)
        loose->next->link = &loose->next;
    store->loose = loose;
}

void loose_remove(struct loose *loose)
{
    *loose->link = loose->next;
    if (loose->next)
        loose->next->link = loose->link;
}

static void store_free(struct store *store)
{
    const struct env_ops *ops = store->env->ops;
    while (store->loose) {
        struct loose *loose = store->loose;
        loose_remove(loose);
        loose->drop(loose);
    }
    ops->timer_stop(store->env, &store->spare_timer);
    log_release(store);
    cleaner_free(store);
    dedup_free(store);
    damage_free(&store->damage);
    checkpoint_free(store);
    overlay_clear(&store->overlays[0]);
    overlay_clear(&store->overlays[1]);
    vacancies_clear(&store->vacancies);
    segments_free(&store->segments, store->env);
    snapshots_free(&store->snapshots);
    if (store->cursor)
        ops->cursor_close(store->cursor);
    if (store->index)
        ops->index_close(store->index);
    arena_free(&store->arena);
    recent_forget(store);
    free(store);
}

void store_abandon(struct store *store)
{
    store_free(store);
}

static struct store_identity new_identity(struct env *env)
{
    struct store_identity identity = {.salt = env->ops->random(env),
                                      .created = (int64_t)env->ops->wall_ns(env)};
    struct cursor c = cursor_over(identity.uuid, 16);
    put_u64(&c, env->ops->random(env));
    put_u64(&c, env->ops->random(env));
    return identity;
}

enum err store_format(struct env *env, const struct store_options *options,
                      struct store_error *error)
{
    const struct env_ops *ops = env->ops;
    char seg[STORE_PATH_MAX];
    uint32_t names = 0;
    enum err err = ops->dir_list(env, options->path, count_name, &names);
    if (err)
        return err_say(error, err, "%s cannot be read: %s.", options->path, err_text(err));
    if (names) {
        struct store_identity found;
        uint32_t bytes;
        if (store_identity_read(env, options->path, &found, &bytes, NULL) == OK)
            return err_say(error, ERR_EXIST, "%s is a PactFS store already.", options->path);
        return err_say(error, ERR_NOT_A_STORE,
                       "%s is not empty and not a PactFS store. Choose an empty directory.",
                       options->path);
    }
    struct store_identity identity;
    if (options->identity)
        identity = *options->identity;
    else
        identity = new_identity(env);
    identity.format = options->partial    ? FORMAT_PARTIAL
                      : options->identity ? FORMAT_SHARED
                                          : FORMAT_FIRST;
    snprintf(seg, sizeof seg, "%s/seg", options->path);
    err = ops->dir_make(env, seg);
    /* the identity comes last: a directory without it was never a store */
    err = err ? err
              : store_identity_write(env, options->path, &identity, options->limits.segment_bytes);
    if (err)
        return err_say(error, err, "A store cannot be created in %s: %s.", options->path,
                       err_text(err));
    return OK;
}

uint32_t store_segment_bytes(struct env *env, const char *path)
{
    struct store_identity identity;
    uint32_t bytes = 0;
    return store_identity_read(env, path, &identity, &bytes, NULL) == OK ? bytes : 0;
}

/* Segments that are there may be of another size: each file says its own. */
static enum err resize(struct store *store, uint32_t segment_bytes, struct store_error *error)
{
    if (segment_bytes == store->limits.segment_bytes)
        return OK;
    if (store->identity.format < FORMAT_SHARED)
        store->identity.format = FORMAT_SHARED;
    enum err err = store_identity_write(store->env, store->path, &store->identity, segment_bytes);
    if (err != OK)
        return err_say(error, err, "%s cannot be changed: %s.", store->path, err_text(err));
    store->limits.segment_bytes = segment_bytes;
    return OK;
}

static enum err load(struct store *store, const struct store_options *options, struct store **out,
                     struct store_error *error)
{
    enum err err = store_identity_read(store->env, store->path, &store->identity,
                                       &store->limits.segment_bytes, error);
    if (err && err != ERR_NEWER_FORMAT && store_is_salvaged(store) && options->identity) {
        store->identity = *options->identity;
        store->identity.format = FORMAT_DEDUPLICATED; /* which includes the others of a replica */
        err = OK;
    }
    if (err == OK && store_is_hoard(store) && !options->partial) /* E4 */
        err = err_say(error, ERR_NOT_A_STORE, "%s is a hoard: it may lack the contents of files.",
                      options->path);
    if (err == OK && options->resize)
        err = resize(store, options->limits.segment_bytes, error);
    spare_size_for(store, 0);
    err = err ? err : recovery_run(store, error);
    err = err ? err : note_load(store);
    if (err) {
        store_free(store);
        return err;
    }
    *out = store;
    return OK;
}

enum err store_load(struct env *env, const struct store_options *options, struct store **out,
                    struct store_error *error)
{
    return load(store_new(env, options), options, out, error);
}

enum err store_load_damaged(struct env *env, const struct store_options *options,
                            struct store **out, struct store_error *error)
{
    struct store *store = store_new(env, options);
    store->skips_damage = true;
    return load(store, options, out, error);
}

void store_start(struct store *store)
{
    INVARIANT(store->opening);
    store->opening = false;
    spare_start(store);
    log_kick(store);
    checkpoint_kick(store); /* a long replay may have left one to be made */
    cleaner_kick(store);
    chunked_load(store);
    if (store->snapshots.count)
        identity_mark(store);
}

enum err store_open(struct env *env, const struct store_options *options, struct store **out,
                    struct store_error *error)
{
    enum err err = store_load(env, options, out, error);
    if (err == OK)
        store_start(*out);
    return err;
}

/* --- closing: everything comes to rest, then a last checkpoint --- */

static bool at_rest(const struct store *store)
{
    return log_idle(store) && !store->spare.busy && !store->checkpoint.running &&
           !cleaner_busy(store) && !scrub_busy(store) && store->reads == 0 &&
           !store->snapshots.marks;
}

static void close_finished(struct store_sync *sync, enum err err)
{
    struct store *store = OWNER(sync, struct store, close_sync);
    store->close_err = err;
    store->close_synced = true;
    store_settle(store);
}

void store_close(struct store *store, void (*done)(void *ctx, enum err err), void *ctx)
{
    INVARIANT(!store->closing);
    store->closing = true;
    store->close_done = done;
    store->close_ctx = ctx;
    store->close_sync.done = close_finished;
    cleaner_stop(store);
    bool nothing = store->active->objects == 0 && !store->frozen;
    if (store->read_only ||
        (nothing && place_lsn(store->log.durable) == place_lsn(store->log.appended)))
        close_finished(&store->close_sync, OK);
    else
        checkpoint_start(store, &store->close_sync);
}

struct closing_job {
    struct env_job job;
    struct store *store;
    struct loose loose;
};

static void closing_drop(struct loose *loose)
{
    free((char *)loose - offsetof(struct closing_job, loose));
}

static void closing_run(struct env_job *job)
{
    struct store *store = ((struct closing_job *)job)->store;
    if (store->log.head && !store->failed) /* gives back what was reserved */
        store->env->ops->file_truncate(store->log.head->file, store->log.head->bytes);
}

static void closing_done(struct env_job *job)
{
    struct store *store = ((struct closing_job *)job)->store;
    void (*done)(void *, enum err) = store->close_done;
    void *ctx = store->close_ctx;
    enum err err = store->close_err;
    store_free(store);
    done(ctx, err);
}

void store_settle(struct store *store)
{
    if (store->room && store_has_room(store)) {
        void (*room)(void *) = store->room;
        store->room = NULL;
        room(store->room_ctx);
    }
    if (!store->closing || !store->close_synced || store->close_submitted)
        return;
    if (!at_rest(store) &&
        !(store->failed && !store->log.writer.busy && !store->log.syncer.busy &&
          store->reads == 0 && !store->spare.busy && !store->checkpoint.running &&
          !cleaner_busy(store) && !scrub_busy(store) && !store->snapshots.marks))
        return;
    struct closing_job *closing = zalloc(sizeof *closing);
    store->close_submitted = true;
    closing->store = store;
    loose_add(store, &closing->loose, closing_drop);
    closing->job.run = closing_run;
    closing->job.done = closing_done;
    store->env->ops->submit(store->env, &closing->job);
}

/* --- room for commits --- */

/* Bytes that must stay free for the log before a commit may wait for nothing. */
static uint64_t log_room(const struct store *store)
{
    const struct segment *head = store->log.head;
    uint32_t spares = spare_count(store), held = head ? store->limits.spare_segments : 0;
    uint64_t room = head ? head->reserved - head->bytes : 0;
    spares = spares > held ? spares - held : 0;
    return room + (uint64_t)spares * (store->log.segment_size - SEGMENT_HEADER);
}

bool store_has_room(const struct store *store)
{
    if (store->failed || store->read_only || log_lacks_space(&store->log))
        return true; /* commits fail at once, there is nothing to wait for */
    if (!store->full && log_room(store) < store->log.segment_size - SEGMENT_HEADER) {
        MARK(room_spare);
        return false; /* a spare is being made */
    }
    if (store->frozen && !store->full && store->active->bytes >= 2 * store->limits.overlay_bytes) {
        MARK(room_checkpoint);
        return false; /* the checkpoint under way must end first */
    }
    if (store->log.pending < store->limits.pending_bytes)
        return true;
    MARK(room_pending);
    return false;
}

void store_on_room(struct store *store, void (*room)(void *ctx), void *ctx)
{
    INVARIANT(!room || !store->room || store->room_ctx == ctx); /* else one would wait for ever */
    store->room = room;
    store->room_ctx = ctx;
    if (store_has_room(store))
        store_settle(store);
}

/* --- versions --- */

void store_pin(struct store *store, struct stamp at, struct store_pin *pin)
{
    pin->at = at;
    pin->next = store->pins;
    pin->link = &store->pins;
    if (pin->next)
        pin->next->link = &pin->next;
    store->pins = pin;
}

static bool is_pinned(const struct store *store, struct stamp at)
{
    for (const struct store_pin *pin = store->pins; pin; pin = pin->next)
        if (stamp_compare(pin->at, at) == 0)
            return true;
    return false;
}

void store_unpin(struct store *store, struct store_pin *pin)
{
    *pin->link = pin->next;
    if (pin->next)
        pin->next->link = pin->link;
    /* With a policy most old versions stay: what only this pin held waits for the next sweep. It
     * held nothing when there was no commit since, or when another pin holds the same state. */
    if (!store->policy.keep_ns && stamp_compare(pin->at, store->last_stamp) < 0 &&
        !is_pinned(store, pin->at))
        cleaner_sweep(store);
    cleaner_note_read(store);
    cleaner_kick(store);
}

void store_set_policy(struct store *store, struct version_policy policy)
{
    store->policy = policy;
    cleaner_sweep(store);
    cleaner_kick(store);
}

struct stamp store_earliest(const struct store *store)
{
    uint64_t now = store->env->ops->wall_ns(store->env), keep = store->policy.keep_ns;
    struct stamp oldest = {.time = keep && now > keep ? stamp_time((now - keep)) + 1 : 0};
    if (stamp_compare(oldest, store->kept_from) < 0)
        oldest = store->kept_from;
    return keep && stamp_compare(oldest, store->last_stamp) < 0 ? oldest : store->last_stamp;
}

bool store_readable(const struct store *store, struct stamp at)
{
    if (stamp_compare(at, store->last_stamp) >= 0)
        return true;
    if (is_pinned(store, at) || snapshots_have(store, at))
        return true;
    uint64_t now = store->env->ops->wall_ns(store->env);
    return store->policy.keep_ns && stamp_compare(at, store->kept_from) >= 0 &&
           stamp_wall_ns(at) + store->policy.keep_ns >= now;
}

/* --- the rest --- */

void store_fail(struct store *store, enum err err, const char *what)
{
    if (store->failed)
        return;
    MARK(store_failed);
    char line[STORE_PATH_MAX + 256];
    snprintf(line, sizeof line,
             "store %s stopped: %s failed: %s. Nothing more is written; changes acknowledged as "
             "durable are safe.",
             store->path, what, err_text(err));
    store->failed = ERR_FAILED;
    store->env->ops->log(store->env, line);
    log_kick(store);
}

enum err store_failure(const struct store *store)
{
    return store->failed;
}

void store_note_problem(struct store *store, const char *what, struct place at)
{
    char line[STORE_PATH_MAX + 256], path[STORE_PATH_MAX];
    store->counters.problems++;
    store->counters.unrepaired++;
    snprintf(line, sizeof line, "%s at offset %u: %s",
             segment_path(store->path, at.segment, path, sizeof path), at.offset, what);
    store->env->ops->log(store->env, line);
}

const struct store_identity *store_identity(const struct store *store)
{
    return &store->identity;
}

uint64_t store_last_ino(const struct store *store)
{
    return store->last_ino;
}

struct stamp store_last_stamp(const struct store *store)
{
    return store->last_stamp;
}

/* The head and the spares, which end the table, count with what is reserved for them. */
static uint64_t log_bytes(const struct store *store)
{
    const struct segments *table = &store->segments;
    const struct segment *head = store->log.head;
    uint64_t bytes = table->bytes + table->doomed_bytes + (head ? head->reserved - head->bytes : 0);
    for (uint32_t i = table->count - spare_count(store); i < table->count; i++)
        bytes += table->items[i]->reserved;
    return bytes;
}

void store_note_reader(struct store *store, size_t bytes)
{
    if (bytes > store->reader_peak)
        store->reader_peak = bytes;
}

size_t store_reader_peak(const struct store *store)
{
    return store->reader_peak;
}

void store_status(struct store *store, struct store_status *out)
{
    struct env_space space = {0, 0};
    *out = store->counters;
    if (store->env->ops->dir_space(store->env, store->path, &space) == OK) {
        out->disk_total = space.total;
        out->disk_available = space.available;
    }
    out->live_bytes = store->segments.live;
    out->log_bytes = log_bytes(store);
    out->index_bytes = store->env->ops->index_bytes(store->index);
    out->overlay_bytes = store->overlays[0].bytes + store->overlays[1].bytes;
    out->pending_bytes = store->log.pending;
    out->appended_bytes = store->log.appended_bytes;
    out->sync_took = &store->sync_took;
    out->segments = store->segments.count;
    out->full = space_is_full(store);
    out->failed = store->failed != OK;
    out->cleaning = cleaner_busy(store);
    out->checkpointing = store->checkpoint.running;
}
