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

#define DOUBLINGS 6u
#define COMMIT    "size-"

static uint32_t tag_of(const uint8_t id[BACKUP_ID])
{
    static const uint8_t none[BACKUP_ID];
    struct cursor c = cursor_over(id, BACKUP_ID);
    return memcmp(id, none, BACKUP_ID) == 0 ? 0 : get_u32(&c) | 1;
}

struct stored stored_of(const struct backup_begin *begin)
{
    struct stored backup = {.number = begin->number,
                            .began_s = (uint64_t)begin->made / 1000000000u,
                            .tag = tag_of(begin->id),
                            .base = tag_of(begin->after)};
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

char *stored_part_key(const struct stored *backup, uint32_t part, char out[STORED_KEY_MAX])
{
    size_t len = strlen(stored_name(backup, out));
    (void)snprintf(out + len, STORED_KEY_MAX - len, "/%08u", part);
    return out;
}

char *stored_commit_key(const struct stored *backup, char out[STORED_KEY_MAX])
{
    size_t len = strlen(stored_name(backup, out));
    INVARIANT(backup->size > 0);
    (void)snprintf(out + len, STORED_KEY_MAX - len, "/" COMMIT "%llu",
                   (unsigned long long)backup->size);
    return out;
}

uint64_t stored_part_start(uint32_t part)
{
    if (part > DOUBLINGS)
        return (part - DOUBLINGS) * STORED_PART_MAX;
    return part ? STORED_PART_MAX >> (DOUBLINGS + 1 - part) : 0;
}

uint32_t stored_part_at(uint64_t offset)
{
    uint32_t part = (uint32_t)(offset / STORED_PART_MAX) + DOUBLINGS;
    while (stored_part_start(part) > offset)
        part--;
    return part;
}

/* Skips one separator, and reads at most `digits`. SK1 finds all that is malformed. */
static uint64_t take_number(const char **at, int radix, unsigned digits)
{
    uint64_t number = 0;
    *at += **at != '\0';
    for (; digits && hex_digit(**at) >= 0 && hex_digit(**at) < radix; digits--)
        number = number * (unsigned)radix + (unsigned)hex_digit(*(*at)++);
    return number;
}

/* Gives a backup that has only this object. */
static bool parse(const char *key, struct stored *out)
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
    if (strncmp(last + 1, COMMIT, strlen(COMMIT)) == 0) {
        last += strlen(COMMIT);
        out->size = take_number(&last, 10, 16);
        return out->size && strcmp(key, stored_commit_key(out, text)) == 0;
    }
    out->parts = 1;
    out->part_end = (uint32_t)take_number(&last, 10, 8) + 1;
    return strcmp(key, stored_part_key(out, out->part_end - 1, text)) == 0;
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

bool stored_list_add(struct stored_list *list, const char *key)
{
    struct stored one = {0};
    if (!parse(key, &one))
        return false;
    struct stored *known = stored_find(list, &one);
    if (known) {
        known->parts += one.parts;
        known->part_end = one.part_end > known->part_end ? one.part_end : known->part_end;
        known->size = one.size > known->size ? one.size : known->size;
        return true;
    }
    uint32_t rank = rank_of(list, &one);
    list->items = grow(list->items, list->count, &list->room, sizeof one);
    memmove(&list->items[rank + 1], &list->items[rank], (list->count++ - rank) * sizeof one);
    list->items[rank] = one;
    return true;
}

void stored_list_free(struct stored_list *list)
{
    free(list->items);
    *list = (struct stored_list){0};
}
