/* SPDX-License-Identifier: MIT
 *
 * read_order.c: see read_order.h.
 */
#include "core/client/read_order.h"

#include <stdlib.h>

#include "core/base/assert.h"
#include "core/fs/inode.h"

#define GAP_MOST      4u  /* a step may skip files, as cat *.c does */
#define CHOICES_LEAST 64u /* in a smaller directory, a wrong guess costs little */
#define THRESHOLD     14  /* bits */
#define EVIDENCE_MOST (THRESHOLD + 2 * ((int)READ_ORDER_AHEAD - 1))
#define FILE_BYTES    184u /* with its place, its ranks, and the slack of arrays that double */

enum ordering { AS_LISTED, BY_NAME, BY_INODE, ORDERINGS };

struct file {
    uint64_t ino, size;
    uint32_t name;        /* where it begins in the listing's names */
    uint32_t opened;      /* the count of opens at its last one; 0: it has had none */
    uint32_t opened_here; /* likewise, of the opens in its listing */
    uint8_t evidence[ORDERINGS];
    uint8_t readers;
    bool reads_whole; /* RO2: of its reader */
    bool finished;
};

struct read_listing {
    struct read_listing *older, *newer;
    uint64_t dir;
    struct file *files;
    uint32_t count, room, opens;
    char *names; /* each ends with a zero */
    uint32_t names_used, names_room;
    struct ranking {
        uint32_t file, rank; /* the file that has rank i, and the rank that file i has */
    } * rankings[ORDERINGS]; /* from the first open on; later files begin another listing */
};

struct place {
    uint64_t ino;
    struct read_listing *listing;
    uint32_t index;
};
static const struct hash_shape shape = {sizeof(uint64_t), sizeof(struct place)};

/* --- listings: RO3 --- */

static size_t memory_of(const struct read_listing *listing)
{
    return 2 * sizeof *listing + (size_t)listing->count * FILE_BYTES +
           2 * (size_t)listing->names_used;
}

static void forget_place(struct read_order *order, const struct read_listing *listing, uint64_t ino)
{
    const struct place *place = hash_find(&order->places, shape, &ino);
    if (place && place->listing == listing)
        hash_remove(&order->places, shape, &ino);
}

static void forget(struct read_order *order, struct read_listing *listing)
{
    for (uint32_t i = 0; i < listing->count; i++)
        forget_place(order, listing, listing->files[i].ino);
    forget_place(order, listing, listing->dir);
    *(listing->older ? &listing->older->newer : &order->oldest) = listing->newer;
    *(listing->newer ? &listing->newer->older : &order->newest) = listing->older;
    order->memory -= memory_of(listing);
    for (enum ordering by = AS_LISTED; by < ORDERINGS; by++)
        free(listing->rankings[by]);
    free(listing->names);
    free(listing->files);
    free(listing);
}

void read_order_free(struct read_order *order)
{
    while (order->oldest)
        forget(order, order->oldest);
    INVARIANT(order->memory == 0 && order->places.count == 0);
    hash_free(&order->places);
}

void read_order_relist(struct read_order *order, uint64_t dir)
{
    const struct place *place = hash_find(&order->places, shape, &dir);
    if (place)
        forget(order, place->listing);
}

static struct read_listing *growing_listing(struct read_order *order, uint64_t dir)
{
    struct place *place = hash_add(&order->places, shape, &dir, NULL);
    if (place->listing && place->listing->dir == dir && !place->listing->rankings[AS_LISTED])
        return place->listing;
    struct read_listing *listing = zalloc(sizeof *listing);
    *listing = (struct read_listing){.older = order->newest, .dir = dir};
    *(order->newest ? &order->newest->newer : &order->oldest) = listing;
    order->newest = place->listing = listing;
    order->memory += memory_of(listing);
    return listing;
}

static void append(struct read_listing *listing, const struct fs_entry *entry)
{
    const uint32_t name = listing->names_used;
    if (listing->count == listing->room) {
        listing->room = 2 * listing->count + 1;
        listing->files = allocated(realloc(listing->files, sizeof *listing->files * listing->room));
    }
    listing->files[listing->count++] =
        (struct file){.ino = entry->attr.ino, .size = entry->attr.size, .name = name};
    listing->names_used += (uint32_t)entry->name.len + 1;
    if (listing->names_used > listing->names_room) {
        listing->names_room = 2 * listing->names_used;
        listing->names = allocated(realloc(listing->names, listing->names_room));
    }
    memcpy(listing->names + name, entry->name.data, entry->name.len);
    listing->names[listing->names_used - 1] = '\0';
}

void read_order_listed(struct read_order *order, uint64_t dir, const struct fs_entry *entry)
{
    if ((entry->attr.mode & FS_TYPE) != FS_REG || entry->attr.size == 0)
        return;
    struct read_listing *listing = growing_listing(order, dir);
    const size_t needed = FILE_BYTES + 2 * (entry->name.len + 1);
    for (struct read_listing *old = order->oldest, *next = NULL;
         old && order->memory + needed > READ_ORDER_MEMORY; old = next) {
        next = old->newer;
        if (old != listing)
            forget(order, old);
    }
    if (order->memory + needed > READ_ORDER_MEMORY)
        return;
    *(struct place *)hash_add(&order->places, shape, &entry->attr.ino, NULL) =
        (struct place){entry->attr.ino, listing, listing->count};
    append(listing, entry);
    order->memory += needed;
}

/* --- orders --- */

struct sorted {
    const char *name;
    uint64_t ino;
    uint32_t index;
};

static int by_name(const void *a, const void *b)
{
    return strcmp(((const struct sorted *)a)->name, ((const struct sorted *)b)->name);
}

static int by_inode(const void *a, const void *b)
{
    const uint64_t x = ((const struct sorted *)a)->ino, y = ((const struct sorted *)b)->ino;
    return (x > y) - (x < y);
}

static void rank(struct read_listing *listing)
{
    struct sorted *sorted = zalloc(sizeof *sorted * listing->count);
    for (uint32_t i = 0; i < listing->count; i++)
        sorted[i] =
            (struct sorted){listing->names + listing->files[i].name, listing->files[i].ino, i};
    for (enum ordering by = AS_LISTED; by < ORDERINGS; by++) {
        struct ranking *ranking = listing->rankings[by] = zalloc(sizeof *ranking * listing->count);
        if (by != AS_LISTED)
            qsort(sorted, listing->count, sizeof *sorted, by == BY_NAME ? by_name : by_inode);
        for (uint32_t i = 0; i < listing->count; i++) {
            ranking[i].file = sorted[i].index;
            ranking[sorted[i].index].rank = i;
        }
    }
    free(sorted);
}

static struct file *file_at(const struct place *place)
{
    return &place->listing->files[place->index];
}

static const struct place *find_file(const struct read_order *order, uint64_t ino)
{
    const struct place *place = hash_find(&order->places, shape, &ino);
    return place && place->listing->dir != ino ? place : NULL;
}

/* Moves to the neighbour in that order. False: there is none. Only AS_LISTED goes on in other
 * directories, and it needs no ranking. */
static bool move(struct place *place, enum ordering by, bool forwards)
{
    struct read_listing *listing = place->listing;
    const uint32_t at = by == AS_LISTED ? place->index : listing->rankings[by][place->index].rank;
    const uint32_t to = forwards ? at + 1 : at - 1;
    if (to < listing->count) {
        place->index = by == AS_LISTED ? to : listing->rankings[by][to].file;
        return true;
    }
    listing = forwards ? listing->newer : listing->older;
    if (by != AS_LISTED || !listing || !listing->count)
        return false;
    *place = (struct place){.listing = listing, .index = forwards ? 0 : listing->count - 1};
    return true;
}

/* --- evidence --- */

struct step {
    const struct file *from; /* NULL: it is none */
    int evidence;
};

static int log2_of(uint64_t value)
{
    return 63 - __builtin_clzll(value);
}

/* A random reader makes a step over `gap` files, `age` opens later, with a probability of about
 * gap * age / choices. All orders, gaps and ages are tried, so the unusual ones count for less. */
static int bits_of(uint32_t choices, uint64_t gap, uint64_t age)
{
    return log2_of(choices > CHOICES_LEAST ? choices : CHOICES_LEAST) - 1 - log2_of(gap * gap) -
           (age > 1 ? log2_of(age) + 2 : 0);
}

static struct step best_step(const struct read_order *order, struct place place, enum ordering by)
{
    const struct read_listing *listing = place.listing;
    const struct place *last = find_file(order, order->last_opened);
    struct step best = {NULL, 0};
    if (last && last->listing != place.listing &&
        place.listing->rankings[by][place.index].rank == 0)
        best = (struct step){file_at(last), file_at(last)->evidence[by]}; /* the next directory */
    for (uint64_t gap = 1; gap <= GAP_MOST && move(&place, by, false); gap++) {
        const struct file *before = file_at(&place);
        const uint64_t age = place.listing == listing ? listing->opens - before->opened_here
                                                      : order->opens - before->opened;
        if (!before->opened || !age)
            continue;
        const int evidence = before->evidence[by] + bits_of(listing->count, gap, age);
        if (evidence > best.evidence)
            best = (struct step){before, evidence};
    }
    return best;
}

void read_order_opened(struct read_order *order, uint64_t ino)
{
    const struct place *place = find_file(order, ino);
    if (!place || ino == order->last_opened)
        return;
    struct file *file = file_at(place);
    struct step best = {NULL, 0};
    if (!place->listing->rankings[AS_LISTED])
        rank(place->listing);
    order->opens++;
    place->listing->opens++;
    for (enum ordering by = AS_LISTED; by < ORDERINGS; by++) {
        const struct step step = best_step(order, *place, by);
        file->evidence[by] =
            (uint8_t)(step.evidence < EVIDENCE_MOST ? step.evidence : EVIDENCE_MOST);
        best = step.evidence > best.evidence ? step : best;
    }
    const uint32_t age = best.from ? order->opens - best.from->opened : 1;
    file->readers = (uint8_t)(age < UINT8_MAX ? age : UINT8_MAX);
    file->reads_whole = best.from && (best.from->size > READ_ORDER_SMALL ? best.from->finished
                                                                         : best.from->reads_whole);
    file->finished = false;
    file->opened = order->opens;
    file->opened_here = place->listing->opens;
    order->last_opened = ino;
}

/* --- prediction --- */

static enum ordering likeliest(const struct file *file)
{
    enum ordering best = AS_LISTED;
    for (enum ordering by = BY_NAME; by < ORDERINGS; by++)
        best = file->evidence[by] > file->evidence[best] ? by : best;
    return best;
}

static void add_to_plan(struct read_plan *plan, const struct file *file, bool reads_whole)
{
    INVARIANT(plan->count <= READ_ORDER_AHEAD);
    if (reads_whole || file->size <= READ_ORDER_SMALL) /* RO2 */
        plan->files[plan->count++] = (struct planned_file){file->ino, file->size};
}

void read_order_plan(struct read_order *order, uint64_t ino, uint64_t end, struct read_plan *plan)
{
    const struct place *found = find_file(order, ino);
    plan->count = 0;
    if (!found)
        return;
    struct place place = *found;
    struct file *file = file_at(found);
    const enum ordering by = likeliest(file);
    file->finished |= end >= file->size;
    file->reads_whole |= file->finished && file->size > READ_ORDER_SMALL;
    plan->readers = file->readers ? file->readers : 1;
    if (file->evidence[by] < THRESHOLD) /* RO1 */
        return;
    add_to_plan(plan, file, file->reads_whole);
    for (int left = (file->evidence[by] - THRESHOLD) / 2 + 1; left > 0 && move(&place, by, true);
         left--) {
        if (place.listing != found->listing && file_at(&place)->opened)
            break; /* a walk has been in that subdirectory already */
        add_to_plan(plan, file_at(&place), file->reads_whole);
    }
}
