/* SPDX-License-Identifier: MIT
 *
 * paths.c: see paths.h. An inode does not know its names, so this is a breadth-first search.
 */
#include "backup/paths.h"

#include <stdlib.h>
#include <sys/stat.h>

#include "core/base/assert.h"
#include "core/base/grow.h"

#define LISTED_MOST 1024u
#define DOTS        2u /* the cookies of "." and ".." */

struct directory {
    uint64_t ino;
    struct text path; /* with a final slash; of the root: empty. Freed when it has been listed */
};

struct search {
    struct source *source;
    struct sought_path *sought;
    uint32_t count, missing;
    struct directory *queue;
    uint32_t queued, room;
};

static void note_path(struct search *search, uint64_t ino, const char *directory, struct bytes name)
{
    for (struct sought_path *one = search->sought; one < search->sought + search->count; one++) {
        if (one->ino != ino || one->path.len)
            continue;
        INVARIANT(search->missing > 0);
        text_add(&one->path, "%s%.*s", directory, (int)name.len, (const char *)name.data);
        search->missing--;
    }
}

static void enqueue(struct search *search, struct directory directory)
{
    search->queue = grow(search->queue, search->queued, &search->room, sizeof *search->queue);
    search->queue[search->queued++] = directory;
}

static void note_entry(struct search *search, const char *directory, const struct fs_entry *entry)
{
    struct directory child = {.ino = entry->attr.ino};
    note_path(search, entry->attr.ino, directory, entry->name);
    if (!S_ISDIR(entry->attr.mode))
        return;
    text_add(&child.path, "%s%.*s/", directory, (int)entry->name.len,
             (const char *)entry->name.data);
    enqueue(search, child);
}

/* False: the volume is out of reach, and each further directory would wait for it again. */
static bool list(struct search *search, struct directory directory)
{
    struct fs_op op = {.code = FS_READDIR, .ino = directory.ino, .length = LISTED_MOST};
    enum err err = OK;
    for (bool end = false; !end && search->missing;) {
        struct ask *ask = source_ask(search->source, &op);
        const struct fs_result *listing = &ask->request.result;
        err = source_await(ask);
        end = err != OK || listing->end || !listing->entry_count;
        for (uint32_t i = 0; err == OK && i < listing->entry_count; i++) {
            op.offset = listing->entries[i].cookie;
            if (op.offset > DOTS)
                note_entry(search, text_string(&directory.path), &listing->entries[i]);
        }
        source_done(ask);
    }
    return err != ERR_UNREACHABLE && err != ERR_TIMEOUT && err != ERR_SESSION;
}

void paths_find(struct source *source, struct sought_path *sought, uint32_t count)
{
    struct search search = {.source = source, .sought = sought, .count = count, .missing = count};
    bool reachable = true;
    note_path(&search, FS_ROOT_INO, "", bytes_from("."));
    enqueue(&search, (struct directory){.ino = FS_ROOT_INO});
    for (uint32_t i = 0; i < search.queued; i++) {
        if (reachable)
            reachable = list(&search, search.queue[i]);
        text_free(&search.queue[i].path);
    }
    free(search.queue);
}
