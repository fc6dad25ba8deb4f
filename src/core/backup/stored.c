/* SPDX-License-Identifier: MIT
 *
 * stored.c: the keys of backups; see stored.h.
 *
 * Invariant
 *   SK1  A key is accepted only if printing gives it again, so no foreign object is ever deleted.
 */
#include "core/backup/stored.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "core/base/assert.h"
#include "core/base/grow.h"
#include "core/base/hex.h"

#define OLD_DOUBLINGS 6u /* the parts of release 0.5 double from 1 MiB to STORED_PART_MAX */
#define PART_SECONDS  15u
#define PART_SHARE    8u /* a part has at most this fraction of the bytes before it */

static const char *const prefixes[STORED_KINDS] = {"",         "",      "claim",    "index-",
                                                   "resumes-", "size-", "snapshot-"};

uint32_t stored_tag(const uint8_t id[BACKUP_ID])
{
    static const uint8_t none[BACKUP_ID];
    struct cursor c = cursor_over(id, BACKUP_ID);
    return memcmp(id, none, BACKUP_ID) == 0 ? 0 : get_u32(&c) | 1;
}

struct stored stored_of(const struct backup_begin *begin)
{
    struct stored backup = {.number = begin->number,
                            .began_s = (uint64_t)begin->made / 1000000000u,
                            .tag = stored_tag(begin->id),
                            .base = stored_tag(begin->after)};
    memcpy(backup.volume, begin->volume, sizeof backup.volume);
    return backup;
}

int stored_compare(const struct stored *a, const struct stored *b)
{
    const uint64_t x[] = {a->number, a->began_s, a->tag, a->base};
    const uint64_t y[] = {b->number, b->began_s, b->tag, b->base};
    int order = memcmp(a->volume, b->volume, sizeof a->volume);
    for (size_t i = 0; i < sizeof x / sizeof *x && !order; i++)
        order = (x[i] > y[i]) - (x[i] < y[i]);
    return order;
}

char *stored_name(const struct stored *backup, char out[STORED_KEY_MAX])
{
    char uuid[STORED_FOLDER];
    (void)snprintf(out, STORED_KEY_MAX, "%s/%06u-%llu-%08x-%08x.pactfs",
                   hex_print(backup->volume, sizeof backup->volume, uuid), backup->number,
                   (unsigned long long)backup->began_s, backup->tag, backup->base);
    return out;
}

static uint64_t old_part_start(uint32_t part)
{
    if (part > OLD_DOUBLINGS)
        return (part - OLD_DOUBLINGS) * STORED_PART_MAX;
    return part ? STORED_PART_MAX >> (OLD_DOUBLINGS + 1 - part) : 0;
}

static uint32_t old_part_at(uint64_t offset)
{
    uint32_t part = (uint32_t)(offset / STORED_PART_MAX) + OLD_DOUBLINGS;
    while (old_part_start(part) > offset)
        part--;
    return part;
}

char *stored_key(const struct stored *backup, const struct stored_object *object,
                 char out[STORED_KEY_MAX])
{
    char numbers[40] = "", attempt[16] = "";
    const unsigned long long offset = object->offset;
    const size_t len = strlen(stored_name(backup, out));
    if (object->kind == STORED_OLD_PART)
        (void)snprintf(numbers, sizeof numbers, "%08u", old_part_at(offset));
    else if (object->kind == STORED_PART || object->kind == STORED_CHECKPOINT)
        (void)snprintf(numbers, sizeof numbers, "%015llu-%u", offset, object->length);
    else if (object->kind == STORED_RESUMES)
        (void)snprintf(numbers, sizeof numbers, "%08x-%llu", object->tag, offset);
    else if (object->kind != STORED_CLAIM)
        (void)snprintf(numbers, sizeof numbers, "%llu", offset);
    if (object->attempt)
        (void)snprintf(attempt, sizeof attempt, ".%u", object->attempt);
    (void)snprintf(out + len, STORED_KEY_MAX - len, "/%s%s%s", prefixes[object->kind], numbers,
                   attempt);
    return out;
}

/* --- the objects of one backup --- */

uint64_t stored_part_size(uint64_t sent, uint64_t rate)
{
    uint64_t size = sent / PART_SHARE;
    if (size / PART_SECONDS > rate)
        size = rate * PART_SECONDS;
    return size < STORED_PART_LEAST ? STORED_PART_LEAST
           : size < STORED_PART_MAX ? size
                                    : STORED_PART_MAX;
}

static bool is_after(const struct stored_object *a, const struct stored_object *b)
{
    if (a->kind != b->kind)
        return a->kind > b->kind;
    return a->offset != b->offset ? a->offset > b->offset : a->attempt > b->attempt;
}

/* The number of objects that are not after this one. */
static uint32_t object_rank(const struct stored *backup, const struct stored_object *object)
{
    uint32_t low = 0, high = backup->object_count;
    while (low < high) {
        const uint32_t middle = low + (high - low) / 2;
        if (is_after(&backup->objects[middle], object))
            high = middle;
        else
            low = middle + 1;
    }
    return low;
}

const struct stored_object *stored_last(const struct stored *backup, enum stored_kind kind,
                                        uint64_t offset)
{
    const uint32_t rank = object_rank(
        backup, &(struct stored_object){.kind = kind, .attempt = UINT32_MAX, .offset = offset});
    return rank && backup->objects[rank - 1].kind == kind ? &backup->objects[rank - 1] : NULL;
}

static enum stored_kind part_kind(const struct stored *backup)
{
    return stored_last(backup, STORED_PART, UINT64_MAX) ? STORED_PART : STORED_OLD_PART;
}

bool stored_part_at(const struct stored *backup, uint64_t offset, struct stored_object *out)
{
    const struct stored_object *part = stored_last(backup, part_kind(backup), offset);
    if (!part || offset - part->offset >= part->length)
        return false;
    *out = *part;
    return true;
}

uint64_t stored_extent(const struct stored *backup)
{
    uint64_t extent = 0;
    for (struct stored_object part; stored_part_at(backup, extent, &part);)
        extent = part.offset + part.length;
    return extent;
}

/* Of several commits, which only a foreign object can cause, the one that fits the parts counts. */
static void add_object(struct stored *backup, const struct stored_object *object)
{
    const uint32_t rank = object_rank(backup, object);
    backup->objects =
        grow(backup->objects, backup->object_count, &backup->object_room, sizeof *object);
    memmove(&backup->objects[rank + 1], &backup->objects[rank],
            (backup->object_count++ - rank) * sizeof *object);
    backup->objects[rank] = *object;
    if (object->kind >= STORED_COMMIT &&
        (!backup->size || object->offset == stored_extent(backup))) {
        backup->size = object->offset;
        backup->of_snapshot = object->kind == STORED_SNAPSHOT;
    }
}

/* --- listings --- */

/* Skips one separator, and reads at most `digits`. SK1 finds all that is malformed. */
static uint64_t take_number(const char **at, int radix, unsigned digits)
{
    uint64_t number = 0;
    *at += **at != '\0';
    for (; digits && hex_digit(**at) >= 0 && hex_digit(**at) < radix; digits--)
        number = number * (unsigned)radix + (unsigned)hex_digit(*(*at)++);
    return number;
}

/* `at` is the slash before its name. False: it has no bytes, and should have some. */
static bool parse_object(const char *at, struct stored_object *out)
{
    out->kind = strchr(at, '-') ? STORED_PART : STORED_OLD_PART;
    for (unsigned kind = STORED_CLAIM; kind < STORED_KINDS; kind++)
        if (strncmp(at + 1, prefixes[kind], strlen(prefixes[kind])) == 0)
            out->kind = (enum stored_kind)kind;
    at += strlen(prefixes[out->kind]);
    if (out->kind == STORED_OLD_PART) {
        const uint32_t part = (uint32_t)take_number(&at, 10, 8);
        out->offset = old_part_start(part);
        out->length = (uint32_t)(old_part_start(part + 1) - out->offset);
        return true;
    }
    if (out->kind == STORED_RESUMES)
        out->tag = (uint32_t)take_number(&at, 16, 8);
    out->offset = take_number(&at, 10, 16);
    if (out->kind == STORED_PART || out->kind == STORED_CHECKPOINT)
        out->length = (uint32_t)take_number(&at, 10, 9);
    out->attempt = (uint32_t)take_number(&at, 10, 9);
    if (out->kind == STORED_PART || out->kind == STORED_CHECKPOINT)
        return out->length > 0;
    return out->kind == STORED_CLAIM || out->offset > 0;
}

static bool parse(const char *key, struct stored *out, struct stored_object *object)
{
    char text[STORED_KEY_MAX];
    const char *last = strrchr(key, '/');
    (void)snprintf(text, sizeof text, "%.32s", key);
    if (!last || !hex_read(text, out->volume, sizeof out->volume))
        return false;
    const char *at = key + STORED_FOLDER - 1;
    out->number = (uint32_t)take_number(&at, 10, 9);
    out->began_s = (uint32_t)take_number(&at, 10, 10);
    out->tag = (uint32_t)take_number(&at, 16, 8);
    out->base = (uint32_t)take_number(&at, 16, 8);
    return parse_object(last, object) && strcmp(key, stored_key(out, object, text)) == 0;
}

/* The number of entries up to that of `backup`. Keys mostly come in order. */
static uint32_t rank_of(const struct stored_list *list, const struct stored *backup)
{
    uint32_t rank = list->count;
    while (rank && stored_compare(&list->items[rank - 1], backup) > 0)
        rank--;
    return rank;
}

struct stored *stored_find(const struct stored_list *list, const struct stored *backup)
{
    uint32_t rank = rank_of(list, backup);
    bool found = rank && stored_compare(&list->items[rank - 1], backup) == 0;
    return found ? &list->items[rank - 1] : NULL;
}

struct stored *stored_sibling(const struct stored_list *list, const struct stored *backup,
                              uint32_t tag)
{
    for (struct stored *one = list->items; one < list->items + list->count; one++)
        if (one->tag == tag && one->number == backup->number &&
            memcmp(one->volume, backup->volume, sizeof one->volume) == 0)
            return one;
    return NULL;
}

bool stored_list_add(struct stored_list *list, const char *key)
{
    struct stored one = {0};
    struct stored_object object = {0};
    if (!parse(key, &one, &object))
        return false;
    if (!stored_find(list, &one)) {
        const uint32_t rank = rank_of(list, &one);
        list->items = grow(list->items, list->count, &list->room, sizeof one);
        memmove(&list->items[rank + 1], &list->items[rank], (list->count++ - rank) * sizeof one);
        list->items[rank] = one;
    }
    add_object(stored_find(list, &one), &object);
    return true;
}

void stored_list_free(struct stored_list *list)
{
    for (uint32_t i = 0; i < list->count; i++)
        free(list->items[i].objects);
    free(list->items);
    *list = (struct stored_list){0};
}
