/* SPDX-License-Identifier: MIT
 *
 * reading.c: the part of an event that one reader may see. An event has the permissions of its
 * directories as they were when it happened, so this reads nothing from the store.
 *
 * Invariants
 *   FR1  A reader learns a name only if it could have listed it then: it may search all directories
 *        above the name, and read those from the watched one down.
 *   FR2  A confined reader also needs a scope that covers the name, as in clients/confinement.c. It
 *        knows the names in the scope's own path.
 *   FR3  A rename of which it sees one side is a MOVE_OUT or a MOVE_IN.
 */
#include "core/fs/perm.h"
#include "core/replica/feed/private.h"
#include "core/wire/scopes.h"

/* The way from the root to a name: dirs[i] has the name of dirs[i + 1], and the last has `name`. */
struct way {
    const struct feed_name **dirs;
    const struct feed_name *name;
    uint32_t count;
    uint32_t watched; /* the index of the reader's directory; `count`: `name` itself is it */
};

/* False: the name is not at or below the reader's directory. */
static bool find_way(struct feed *feed, uint64_t watched, const struct feed_name *name,
                     struct way *way)
{
    bool below = name->ino == watched;
    *way = (struct way){.name = name};
    for (const struct feed_name *dir = name->dir; dir; dir = dir->dir) {
        below |= dir->ino == watched;
        way->count++;
    }
    if (!below)
        return false;
    way->dirs = arena_alloc(&feed->scratch, sizeof(void *) * (way->count + 1));
    way->dirs[way->count] = name;
    for (uint32_t i = way->count; i-- > 0;)
        way->dirs[i] = way->dirs[i + 1]->dir;
    while (way->dirs[way->watched]->ino != watched)
        way->watched++;
    return true;
}

/* FR1. The first `known` names need not be listed. */
static bool user_sees(const struct fs_cred *cred, const struct way *way, uint32_t known)
{
    for (uint32_t i = 0; i < way->count && !cred->checked; i++) {
        const bool lists = i >= way->watched && i >= known;
        if (perm_evaluate(cred, way->dirs[i]->inode, lists ? PERM_R | PERM_X : PERM_X) != OK)
            return false;
    }
    return true;
}

/* Could a client that may name any user but root list the directory? An ACL counts as closed. */
static bool is_open_to_some(const struct inode *dir)
{
    const uint32_t both = PERM_R | PERM_X;
    return dir->uid != 0 || (dir->mode & both) == both ||
           (dir->gid != 0 && !dir->acl_access.len && (dir->mode >> 3 & both) == both);
}

/* FR2 */
static bool scope_shows(const struct feed_reader *reader, struct scope scope, const struct way *way)
{
    static const struct fs_cred nobody = {.uid = SCOPE_NOBODY, .gid = SCOPE_NOBODY};
    uint32_t root = 0;
    while (scope.path.len) {
        const struct bytes step = scope_path_next(&scope.path);
        const struct bytes *name = root < way->count ? &way->dirs[++root]->name : NULL;
        if (!name || name->len != step.len || memcmp(name->data, step.data, step.len) != 0)
            return false;
    }
    for (uint32_t i = root; i < way->count && scope.root_squash; i++)
        if (!is_open_to_some(way->dirs[i]->inode))
            return false;
    const bool squashed = scope.root_squash && reader->cred.bound && reader->cred.uid == 0;
    return user_sees(squashed ? &nobody : &reader->cred, way, root);
}

static bool may_see(const struct feed_reader *reader, const struct way *way)
{
    struct bytes list = reader->scopes;
    if (!list.len || MUTANT(feed_ignores_scopes))
        return user_sees(&reader->cred, way, 0);
    for (struct scope scope; scopes_next(&list, &scope);)
        if (scope_shows(reader, scope, way))
            return true;
    return false;
}

enum sight { HIDDEN, SEEN, TOO_LONG };

static enum sight look_at(struct feed *feed, const struct feed_reader *reader,
                          const struct feed_name *name, struct event_place *out)
{
    struct way way;
    size_t length = 0;
    *out = (struct event_place){0};
    if (!name || !find_way(feed, reader->dir, name, &way) || !may_see(reader, &way))
        return HIDDEN;
    if (way.watched == way.count)
        return SEEN;
    for (uint32_t i = way.watched + 1; i <= way.count; i++)
        length += way.dirs[i]->name.len + 1;
    if (length - 1 > EVENT_PATH_MAX)
        return TOO_LONG;
    uint8_t *at = arena_alloc(&feed->scratch, length);
    *out = (struct event_place){{at, length - 1}, name->dir->ino};
    for (uint32_t i = way.watched + 1; i <= way.count; i++) {
        bytes_copy(&at, way.dirs[i]->name);
        *at++ = '/';
    }
    return SEEN;
}

void reading_add_rescan(struct text *events, uint64_t number, uint64_t since_ns)
{
    event_add(events,
              &(struct event){
                  .kind = EVENT_RESCAN, .number = number, .time_ns = since_ns, .is_dir = true});
}

/* FR3 */
static void add_rename(struct feed *feed, const struct feed_reader *reader,
                       const struct feed_event *source, struct event *event, struct text *events)
{
    struct event half = *event;
    const enum sight to = look_at(feed, reader, source->at, &event->at);
    const enum sight from = look_at(feed, reader, source->from, &event->from);
    const bool is_watched = event->ino == reader->dir;
    if (to == TOO_LONG || from == TOO_LONG || (is_watched && to != from)) {
        reading_add_rescan(events, event->number, event->time_ns);
    } else if (is_watched) {
        return; /* the watch follows its directory */
    } else if (source->replaced && source->replaced->ino == reader->dir) {
        half.kind = EVENT_REMOVE;
        half.ino = reader->dir;
        if (look_at(feed, reader, source->replaced, &half.at) == SEEN)
            event_add(events, &half);
    } else if (to == SEEN && from == SEEN) {
        event_add(events, event);
    } else if (to == SEEN || from == SEEN) {
        half.kind = to == SEEN ? EVENT_MOVE_IN : EVENT_MOVE_OUT;
        half.at = to == SEEN ? event->at : event->from;
        half.unlinked = to == SEEN ? event->unlinked : 0;
        event_add(events, &half);
    }
}

void reading_add(struct feed *feed, const struct feed_reader *reader, uint64_t number,
                 struct text *events)
{
    const struct feed_event *source = feed_event_at(feed, number);
    struct event event = {.kind = source->kind,
                          .number = number,
                          .time_ns = stamp_wall_ns(source->stamp),
                          .ino = source->at->ino,
                          .unlinked = source->unlinked,
                          .is_dir = source->is_dir,
                          .own = source->session && source->session == reader->session};
    arena_reset(&feed->scratch);
    if (event.kind == EVENT_RENAME) {
        add_rename(feed, reader, source, &event, events);
        return;
    }
    if (event.ino == reader->dir && (event.kind == EVENT_MOVE_IN || event.kind == EVENT_MOVE_OUT))
        return;
    for (const struct feed_name *name = source->at; name; name = name->link) {
        const enum sight sight = look_at(feed, reader, name, &event.at);
        if (sight == TOO_LONG)
            reading_add_rescan(events, number, event.time_ns);
        else if (sight == SEEN)
            event_add(events, &event);
    }
}
