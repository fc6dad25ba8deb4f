/* SPDX-License-Identifier: MIT
 *
 * feed.c: see feed.h.
 *
 * Invariants
 *   FE1  Events are in the order of their commits. One is released only after all earlier ones,
 *        when its commit cannot be lost any more and its paths are known.
 *   FE2  The list is bounded: the oldest event makes room. A reader that needed it gets a rescan,
 *        as does one that comes from another epoch. So does each reader for an event without a
 *        path.
 *   FE3  A CLOSE follows all writes of its session to that file, and no write that came after the
 *        close precedes it. If one of those writes has failed, a rescan of the file replaces it.
 *   FE4  Writes to a file share one MODIFY while only MODIFYs have followed it, and feed_advance
 *        has not run since. So a stream of writes does not hold its own event back.
 */
#include <stdlib.h>

#include "core/replica/feed/private.h"
#include "core/replica/group.h"

#define WRITERS_MAX 65536u

struct writer {
    uint64_t ino;
    uint64_t session, sequence;
    struct stamp stamp;
    uint64_t modified; /* the number of its last MODIFY, or 0 */
    bool closed, incomplete;
};
static const struct hash_shape writer_shape = {sizeof(uint64_t), sizeof(struct writer)};

/* --- the list --- */

static void drop_oldest(struct feed *feed)
{
    const struct feed_event *event = feed_event_at(feed, feed->first);
    name_unref(event->at);
    name_unref(event->from);
    name_unref(event->replaced);
    feed->first++;
    if (feed->released < feed->first)
        feed->released = feed->first;
    if (feed->merges_from < feed->first)
        feed->merges_from = feed->first;
}

void feed_append(struct feed *feed, struct feed_event event)
{
    INVARIANT((event.kind == EVENT_RENAME) == (event.from != NULL));
    INVARIANT(event.at || event.kind == EVENT_RESCAN);
    if (feed->next - feed->first == feed->options.events)
        drop_oldest(feed); /* FE2 */
    event.stamp = store_last_stamp(feed->options.store);
    *feed_event_at(feed, feed->next++) = event;
    if (event.kind != EVENT_MODIFY)
        feed->merges_from = feed->next;
    feed->options.wake(feed->options.ctx);
}

void feed_append_inode(struct feed *feed, enum event_kind kind, uint64_t ino, uint64_t session)
{
    struct inode inode;
    if (names_read_inode(&feed->names, ino, &inode) && inode.nlink)
        feed_append(feed, (struct feed_event){.kind = kind,
                                              .is_dir = inode_is_dir(&inode),
                                              .session = session,
                                              .at = feed_name_of_inode(&feed->names, &inode)});
}

void feed_gap(struct feed *feed)
{
    feed_append(feed, (struct feed_event){.kind = EVENT_RESCAN});
}

/* --- writes and closes --- */

/* Files that are still open are kept, unless they alone fill the table. */
static void forget_closed(struct feed *feed)
{
    const struct writer *all = feed->writers.entries;
    for (uint32_t i = feed->writers.count; i-- > 0;)
        if (all[i].closed)
            hash_remove(&feed->writers, writer_shape, &(uint64_t){all[i].ino});
    if (feed->writers.count > WRITERS_MAX / 2)
        hash_free(&feed->writers);
}

static struct writer *writer_of(struct feed *feed, uint64_t ino)
{
    if (feed->writers.count >= WRITERS_MAX)
        forget_closed(feed);
    return hash_add(&feed->writers, writer_shape, &ino, NULL);
}

bool feed_written(struct feed *feed, uint64_t ino, enum event_kind kind)
{
    const struct feed_author *author = &feed->author;
    struct writer *writer = writer_of(feed, ino);
    const uint64_t number = writer->modified;
    const bool merges = kind == EVENT_MODIFY && number >= feed->merges_from &&
                        number < feed->next && writer->session == author->session &&
                        feed_event_at(feed, number)->at->ino == ino; /* FE4 */
    *writer = (struct writer){.ino = ino,
                              .session = author->session,
                              .sequence = author->sequence,
                              .stamp = store_last_stamp(feed->options.store),
                              .closed = author->finishes,
                              .incomplete = writer->incomplete};
    if (kind == EVENT_MODIFY)
        writer->modified = merges ? number : feed->next;
    if (merges) {
        INVARIANT(number >= feed->released); /* FE1 */
        feed_event_at(feed, number)->stamp = writer->stamp;
    }
    return merges;
}

/* FE3. The later write's own close will follow. */
static bool is_outdated(const struct writer *writer, uint64_t session,
                        const struct close_notice *notice)
{
    if (writer->closed || writer->session != session)
        return true;
    return writer->sequence ? writer->sequence > notice->after
                            : stamp_less(notice->seen, writer->stamp);
}

static void doubt_closes(struct feed *feed, uint64_t session)
{
    const struct writer *all = feed->writers.entries;
    for (uint32_t i = 0; i < feed->writers.count; i++) {
        arena_reset(&feed->scratch);
        if (!all[i].closed && all[i].session == session)
            feed_append_inode(feed, EVENT_RESCAN, all[i].ino, session);
    }
}

void feed_close(struct feed *feed, uint64_t session, const struct close_notice *notice,
                bool trusted)
{
    struct inode inode;
    arena_reset(&feed->scratch);
    if (!notice->ino) {
        doubt_closes(feed, session);
        return;
    }
    const struct writer *writer = hash_find(&feed->writers, writer_shape, &notice->ino);
    const bool doubtful = writer ? writer->incomplete : !trusted;
    if ((writer && !doubtful && is_outdated(writer, session, notice)) ||
        !names_read_inode(&feed->names, notice->ino, &inode) || !inode_is_file(&inode))
        return;
    *writer_of(feed, notice->ino) = (struct writer){.ino = notice->ino, .closed = true};
    feed_append_inode(feed, doubtful ? EVENT_RESCAN : EVENT_CLOSE, notice->ino, session);
}

void feed_write_failed(struct feed *feed, uint64_t ino)
{
    struct writer *writer = writer_of(feed, ino);
    writer->incomplete = true;
    writer->closed = false;
}

void feed_attribute(struct feed *feed, struct feed_author author)
{
    feed->author = author;
}

void feed_hint(struct feed *feed, uint64_t dir, uint64_t bucket, uint64_t ino)
{
    names_hint(&feed->names, &(struct feed_entry){dir, bucket, {.ino = ino}});
}

/* --- releasing and reading --- */

static enum name_state state_of(const struct feed_event *event)
{
    const enum name_state at = event->at ? name_path_state(event->at) : NAME_KNOWN;
    const enum name_state from = event->from ? name_path_state(event->from) : NAME_KNOWN;
    return at > from ? at : from;
}

enum feed_work feed_advance(struct feed *feed, struct stamp committed)
{
    arena_reset(&feed->scratch);
    feed_names_search(&feed->names);
    feed->merges_from = feed->next; /* FE4 */
    for (; feed->released < feed->next; feed->released++) {
        const struct feed_event *event = feed_event_at(feed, feed->released);
        if (state_of(event) == NAME_WANTED)
            return FEED_SEARCHING;
        if (stamp_less(committed, event->stamp) && !MUTANT(feed_releases_uncommitted))
            return FEED_UNCOMMITTED; /* FE1 */
    }
    return FEED_IDLE;
}

struct feed_position feed_end(struct feed *feed)
{
    feed->merges_from = feed->next; /* a later write must not hide in an earlier event */
    struct env *env = feed->options.env;
    return (struct feed_position){feed->options.epoch, feed->next, env->ops->wall_ns(env)};
}

void feed_read(struct feed *feed, const struct feed_reader *reader, struct feed_position *position,
               struct text *events, size_t most)
{
    const bool lost = position->epoch != feed->options.epoch || position->next > feed->next;
    if (lost || position->next < feed->first) { /* FE2 */
        if (!MUTANT(feed_hides_gap))
            reading_add_rescan(events, 0, position->time_ns);
        *position = feed_end(feed);
    }
    size_t behind_rescan = SIZE_MAX; /* a reader scans after all of these, so one suffices */
    for (; position->next < feed->released && events->len < most; position->next++) {
        const struct feed_event *event = feed_event_at(feed, position->next);
        const enum name_state state = state_of(event);
        INVARIANT(state != NAME_WANTED); /* FE1 */
        if (event->at && state == NAME_KNOWN) {
            reading_add(feed, reader, position->next, events);
        } else if (state != NAME_NONE && events->len != behind_rescan) {
            reading_add_rescan(events, position->next, stamp_wall_ns(event->stamp));
            behind_rescan = events->len;
        }
    }
    position->time_ns = position->next < feed->next
                            ? stamp_wall_ns(feed_event_at(feed, position->next)->stamp)
                            : feed_end(feed).time_ns;
}

/* --- beginning and end --- */

struct feed *feed_new(const struct feed_options *options)
{
    struct feed *feed = zalloc(sizeof *feed);
    INVARIANT(options->epoch != 0 && options->wake != NULL);
    feed->options = *options;
    if (!options->events)
        feed->options.events = FEED_EVENTS_MAX;
    feed->events = zarray(feed->options.events, sizeof *feed->events);
    feed->first = feed->released = feed->next = feed->merges_from = 1;
    arena_init(&feed->scratch);
    feed->names = (struct feed_names){.store = options->store, .scratch = &feed->scratch};
    feed->observer = (struct store_observer){.before = commits_before, .after = commits_after};
    store_observe(options->store, &feed->observer);
    return feed;
}

void feed_free(struct feed *feed)
{
    if (!feed)
        return;
    store_observe(feed->options.store, NULL);
    feed_names_free(&feed->names);
    steps_free(feed);
    while (feed->first < feed->next)
        drop_oldest(feed);
    hash_free(&feed->writers);
    arena_free(&feed->scratch);
    free(feed->changes);
    free(feed->events);
    free(feed);
}
