/* SPDX-License-Identifier: MIT
 *
 * twins.c: see twins.h.
 */
#include "core/client/kernel/twins.h"

#include <stdlib.h>
#include <string.h>

#include "core/base/assert.h"
#include "core/fs/fs.h"

struct twin {
    struct twins_place at;
    TAILQ_ENTRY(twin) use;
    struct twin *next, *prev; /* of the same file */
    uint8_t *current;         /* the page with the later direct writes; NULL: there were none */
    uint8_t given[PAGE_BYTES];
};

/* In `files` the offset is 0, and the twin is the first of the file's list. */
struct entry {
    struct twins_place at;
    struct twin *twin;
};
static const struct hash_shape shape = {sizeof(struct twins_place), sizeof(struct entry)};

static struct twin *find(const struct hash_table *table, uint64_t ino, uint64_t offset)
{
    const struct twins_place at = {ino, offset - offset % PAGE_BYTES};
    const struct entry *entry = hash_find(table, shape, &at);
    return entry ? entry->twin : NULL;
}

static void set_first(struct twins *twins, uint64_t ino, struct twin *twin)
{
    const struct twins_place file = {.ino = ino};
    if (twin)
        ((struct entry *)hash_add(&twins->files, shape, &file, NULL))->twin = twin;
    else
        hash_remove(&twins->files, shape, &file);
}

static void drop(struct twins *twins, struct twin *twin)
{
    if (twin->next)
        twin->next->prev = twin->prev;
    if (twin->prev)
        twin->prev->next = twin->next;
    else
        set_first(twins, twin->at.ino, twin->next);
    TAILQ_REMOVE(&twins->by_use, twin, use);
    hash_remove(&twins->pages, shape, &twin->at);
    free(twin->current);
    free(twin);
}

static struct twin *add(struct twins *twins, struct twins_place at)
{
    struct twin *twin = find(&twins->pages, at.ino, at.offset);
    if (twin || twins->pages.count == TWINS_MOST)
        drop(twins, twin ? twin : TAILQ_FIRST(&twins->by_use));
    INVARIANT(twins->pages.count < TWINS_MOST); /* TW3 */
    if (twins->pages.count == 0)
        TAILQ_INIT(&twins->by_use);
    twin = zalloc(sizeof *twin);
    twin->at = at;
    twin->next = find(&twins->files, at.ino, 0);
    if (twin->next)
        twin->next->prev = twin;
    set_first(twins, at.ino, twin);
    ((struct entry *)hash_add(&twins->pages, shape, &at, NULL))->twin = twin;
    TAILQ_INSERT_TAIL(&twins->by_use, twin, use);
    return twin;
}

static size_t within_page(uint64_t offset, size_t length)
{
    const size_t room = PAGE_BYTES - offset % PAGE_BYTES;
    return length < room ? length : room;
}

void twins_filled(struct twins *twins, struct twins_place at, struct bytes data)
{
    INVARIANT(at.offset % PAGE_BYTES == 0 || data.len == 0);
    for (size_t done = 0; done < data.len; done += PAGE_BYTES, at.offset += PAGE_BYTES)
        memcpy(add(twins, at)->given, data.data + done, within_page(0, data.len - done));
}

void twins_written(struct twins *twins, struct twins_place at, struct bytes data)
{
    if (!find(&twins->files, at.ino, 0))
        return;
    for (size_t done = 0, part; done < data.len; done += part, at.offset += part) {
        struct twin *twin = find(&twins->pages, at.ino, at.offset);
        part = within_page(at.offset, data.len - done);
        if (!twin)
            continue;
        if (!twin->current)
            twin->current = memcpy(allocated(malloc(PAGE_BYTES)), twin->given, PAGE_BYTES);
        memcpy(twin->current + at.offset % PAGE_BYTES, data.data + done, part);
        TAILQ_REMOVE(&twins->by_use, twin, use);
        TAILQ_INSERT_TAIL(&twins->by_use, twin, use);
    }
}

static void merge_page(struct twin *twin, size_t from, uint8_t *data, size_t length)
{
    INVARIANT(from + length <= PAGE_BYTES);
    for (size_t i = 0; twin->current && i < length; i++)
        if (data[i] != twin->given[from + i]) /* TW2 */
            twin->current[from + i] = data[i];
    memcpy(twin->given + from, data, length); /* TW1 */
    if (twin->current)
        memcpy(data, twin->current + from, length);
}

void twins_merge(struct twins *twins, struct twins_place at, uint8_t *data, size_t length)
{
    for (size_t done = 0, part; done < length; done += part, at.offset += part) {
        struct twin *twin = find(&twins->pages, at.ino, at.offset);
        part = within_page(at.offset, length - done);
        if (twin)
            merge_page(twin, at.offset % PAGE_BYTES, data + done, part);
    }
}

void twins_forget(struct twins *twins, uint64_t ino)
{
    for (struct twin *twin; (twin = find(&twins->files, ino, 0));)
        drop(twins, twin);
}

void twins_free(struct twins *twins)
{
    while (twins->files.count)
        twins_forget(twins, ((const struct entry *)twins->files.entries)->at.ino);
    INVARIANT(twins->pages.count == 0);
    hash_free(&twins->pages);
    hash_free(&twins->files);
}
