/* SPDX-License-Identifier: MIT
 *
 * usage_here.c: one node's part of usage.h. It waits briefly for its clients' descriptions, adds
 * the sessions and locks of its replica, and then searches for the locked files' paths in steps.
 */
#include <inttypes.h>
#include <stdlib.h>
#include <string.h>

#include "core/replica/feed/names.h"
#include "core/replica/usage.h"
#include "io/json.h"
#include "io/json_name.h"
#include "node/cell/ask.h"
#include "node/cell/cell_private.h"
#include "node/cell/volumes/usage.h"
#include "node/report_json.h"

#define LOOK_NS         (10 * CELL_MS)
#define DESCRIPTIONS_NS (1500 * CELL_MS)
#define PATHS_NS        (3500 * CELL_MS) /* both count from the request */
#define PATH_BYTES_MAX  4096u

struct survey_here {
    struct env_timer timer;
    struct ask *ask;
    uint8_t volume[16];
    uint64_t began_ns;
    struct arena arena, scratch;
    struct usage_report report;
    struct hash_table sessions; /* of known_session */
    enum lock_rank rank;        /* of the locks that are being listed */
    struct feed_names names;
    struct feed_name *name_of[USAGE_ROWS_MAX]; /* for each lock; or NULL */
};

struct known_session {
    uint64_t id;
    uint64_t row;        /* in report.clients, or beyond it if it was omitted */
    const json_t *locks; /* that it has just reported; or NULL */
};
#define BY_SESSION ((struct hash_shape){sizeof(uint64_t), sizeof(struct known_session)})

static const char *copy(struct survey_here *s, const char *text)
{
    return text && text[0] ? report_text(&s->arena, "%s", text) : NULL;
}

static const char *session_text(struct survey_here *s, uint64_t session)
{
    return session ? report_text(&s->arena, "%016" PRIx64, session) : NULL;
}

/* --- clients --- */

static struct client_report describe(struct survey_here *s, const struct roster_entry *entry)
{
    const struct client_report *said = REPORT_OF(client_report, entry->client, &s->arena);
    const bool is_fresh = entry->described_ns >= s->began_ns;
    const bool was_asked = entry->asked_ns >= s->began_ns;
    return (struct client_report){
        .known = true,
        .machine = copy(s, entry->machine),
        .session = session_text(s, entry->session),
        .version =
            said->version ? copy(s, said->version) : report_text(&s->arena, "0.%u", entry->version),
        .mounted = said->mounted,
        .settings = copy(s, said->settings),
        .mount_point = copy(s, said->mount_point),
        .state.is = is_fresh    ? CLIENT_ACTIVE
                    : was_asked ? CLIENT_SILENT
                                : CLIENT_CONNECTED,
        .idle_ms = count_if(is_fresh && said->idle_ms.known, said->idle_ms.n),
        .heard_ms = count_of((cell_now(s->ask->cell) - entry->heard_ns) / CELL_MS)};
}

static void add_client(struct survey_here *s, uint64_t session, const struct client_report *client,
                       const json_t *locks)
{
    const struct known_session known = {session, s->report.clients.count, locks};
    if (session)
        *(struct known_session *)hash_add(&s->sessions, BY_SESSION, &session, NULL) = known;
    if (s->report.clients.count < USAGE_ROWS_MAX)
        *ADD_ROW(&s->arena, s->report.clients) = *client;
    else
        s->report.omitted_clients.n++;
}

static void add_connected(struct survey_here *s)
{
    const struct hash_table *connected = &s->ask->cell->roster.connected;
    for (uint32_t i = 0; i < connected->count; i++) {
        const struct roster_entry *entry = (const struct roster_entry *)connected->entries + i;
        if (memcmp(entry->volume, s->volume, sizeof s->volume) != 0)
            continue;
        const struct client_report client = describe(s, entry);
        add_client(s, entry->session, &client,
                   client.state.is == CLIENT_ACTIVE ? entry->locks : NULL);
    }
}

static void add_session(void *ctx, const struct usage_session *session)
{
    struct survey_here *s = ctx;
    const struct known_session *known = hash_find(&s->sessions, BY_SESSION, &session->id);
    if (known) {
        if (known->row < s->report.clients.count)
            s->report.clients.at[known->row].unlisted_locks = session->unclaimed;
        return;
    }
    const struct roster_entry *departed = roster_departed(&s->ask->cell->roster, session->id);
    struct client_report client = {
        .known = true,
        .machine = record_name_sound(session->machine) ? copy(s, session->machine) : NULL,
        .session = session_text(s, session->id),
        .heard_ms = count_of(session->silent_ns / CELL_MS)};
    if (departed)
        client = describe(s, departed);
    client.state.is = CLIENT_DISCONNECTED;
    client.unlisted_locks = session->unclaimed;
    add_client(s, session->id, &client, NULL);
}

/* --- locks --- */

static void add_row(struct survey_here *s, uint64_t session, struct lock_report lock)
{
    if (usage_lock_rank(&lock, &s->report) != s->rank)
        return;
    if (s->report.locks.count == USAGE_ROWS_MAX) {
        s->report.omitted_locks.n++;
        return;
    }
    lock.session = session_text(s, session);
    *ADD_ROW(&s->arena, s->report.locks) = lock;
}

/* A client is believed only about the files that are delegated to it. */
static void add_delegated(struct survey_here *s, uint64_t session, uint64_t ino)
{
    const struct known_session *known = hash_find(&s->sessions, BY_SESSION, &session);
    const json_t *locks = known ? known->locks : NULL;
    for (size_t i = 0; i < json_array_size(locks); i++) {
        struct lock_report lock;
        REPORT_READ(lock_report, json_array_get(locks, i), &s->arena, &lock);
        lock.kind.text = NULL; /* it points into the description */
        if (lock.inode.n == ino)
            add_row(s, session, lock);
    }
    if (!locks || json_array_size(locks) == USAGE_DELEGATED_MAX)
        add_row(s, session,
                (struct lock_report){
                    .known = true, .inode = count_of(ino), .kind.is = LOCKED_BY_DELEGATION});
}

static void add_lock(void *ctx, uint64_t session, const struct lock *lock,
                     enum lock_standing standing)
{
    struct survey_here *s = ctx;
    struct lock_report row = lock_report_of(lock);
    row.waiting = flag_of(standing == LOCK_IS_AWAITED);
    if (!s->report.locks.known || !lock_is_a_programs(lock))
        return;
    if (standing == LOCK_IS_DELEGATED)
        add_delegated(s, session, lock->ino);
    else
        add_row(s, session, row);
}

static void skip_session(void *ctx, const struct usage_session *session)
{
    (void)ctx;
    (void)session;
}

/* One pass for each rank, so that a full list has the contended locks. */
static void add_replica(struct survey_here *s, struct replica_manager *manager)
{
    const enum lock_rank passes = s->report.locks.known ? LOCK_RANKS : 1;
    for (s->rank = 0; s->rank < passes; s->rank++)
        manager->ops->usage(manager,
                            &(struct rm_usage){s->rank ? skip_session : add_session, add_lock, s});
}

/* --- paths --- */

/* False: a part of it is not known. */
static bool add_path(const struct feed_name *name, struct text *out)
{
    if (name->ino == FS_ROOT_INO)
        return true;
    if (!name->name.len || !name->dir || !add_path(name->dir, out))
        return false;
    text_add(out, "/%.*s", (int)name->name.len, (const char *)name->name.data);
    return out->len <= PATH_BYTES_MAX;
}

static const char *path_of(struct survey_here *s, const struct feed_name *name)
{
    struct text text = {0};
    json_t *shown = name && add_path(name, &text) ? json_name(text.len ? text.data : "/") : NULL;
    const char *path = copy(s, json_string_value(shown));
    json_decref(shown);
    text_free(&text);
    return path;
}

static void want_paths(struct survey_here *s)
{
    for (size_t i = 0; i < s->report.locks.count; i++) {
        struct lock_report *lock = &s->report.locks.at[i];
        struct inode inode;
        arena_reset(&s->scratch);
        if (!names_read_inode(&s->names, lock->inode.n, &inode))
            continue;
        lock->removed = inode.nlink == 0;
        s->name_of[i] = lock->removed ? NULL : feed_name_of_inode(&s->names, &inode);
    }
}

/* --- the request --- */

static void finish(struct survey_here *s)
{
    for (size_t i = 0; i < s->report.locks.count; i++)
        s->report.locks.at[i].path = path_of(s, s->name_of[i]);
    feed_names_free(&s->names);
    for (size_t i = 0; i < s->report.locks.count; i++)
        name_unref(s->name_of[i]);
    ask_finish(s->ask, usage_answer(&s->report));
    hash_free(&s->sessions);
    arena_free(&s->arena);
    arena_free(&s->scratch);
    free(s);
}

static bool has_time(const struct survey_here *s, uint64_t limit_ns)
{
    return !s->ask->cell->stopping && cell_now(s->ask->cell) - s->began_ns < limit_ns;
}

static void later(struct survey_here *s, void (*fire)(struct env_timer *timer), uint64_t ns)
{
    struct env *env = s->ask->cell->env;
    s->timer.fire = fire;
    env->ops->timer_start(env, &s->timer, ns);
}

static void search_paths(struct env_timer *timer)
{
    struct survey_here *s = OWNER(timer, struct survey_here, timer);
    const struct cell_volume *volume = volume_of(s->ask->cell, s->volume);
    s->names.store = volume ? host_store(volume) : NULL;
    arena_reset(&s->scratch);
    if (s->names.store && has_time(s, PATHS_NS) && feed_names_search(&s->names))
        later(s, search_paths, 1);
    else
        finish(s);
}

static void await_descriptions(struct env_timer *timer)
{
    struct survey_here *s = OWNER(timer, struct survey_here, timer);
    if (has_time(s, DESCRIPTIONS_NS) && roster_awaits(s->ask->cell, s->volume, s->began_ns)) {
        later(s, await_descriptions, LOOK_NS);
        return;
    }
    const struct cell_volume *volume = volume_of(s->ask->cell, s->volume);
    struct replica_manager *manager = volume ? host_manager(volume) : NULL;
    add_connected(s);
    if (manager && manager->ops->usage) {
        add_replica(s, manager);
        s->names.store = host_store(volume);
        want_paths(s);
    }
    search_paths(timer);
}

void request_volume_usage_here(struct ask *ask)
{
    const struct cell_volume *volume = ask_volume(ask);
    if (!volume)
        return;
    struct survey_here *s = zalloc(sizeof *s);
    s->ask = ask;
    s->began_ns = cell_now(ask->cell);
    s->names.scratch = &s->scratch;
    s->report.clients.known = true;
    s->report.locks.known = json_get_true(ask->json, "locks");
    memcpy(s->volume, volume->record.identity.uuid, sizeof s->volume);
    roster_ask(ask->cell, s->volume);
    await_descriptions(&s->timer);
}
