/* SPDX-License-Identifier: MIT
 *
 * unsent.c: see unsent.h.
 */
#include "core/client/journal/unsent.h"

#include <stdlib.h>

#include "core/base/assert.h"

#define FORMAT     UINT64_C(0x3130544e45534e55) /* "UNSENT01" */
#define NOTES_AT   ((size_t)4096)
#define NOTE_BYTES ((size_t)36 << 10)
#define TABLE_AT   (NOTES_AT + NOTE_BYTES * 2 * UNSENT_NOTES)
#define DATA_AT    (TABLE_AT + sizeof(struct unsent_entry) * UNSENT_ENTRIES)

struct head {
    uint64_t format, boot;
    uint8_t volume[16];
    uint32_t copies[UNSENT_NOTES];
};

struct note_head {
    uint32_t len, sum;
};

STATIC_ASSERT(sizeof(struct unsent_entry) == 624, "a stored format, without padding");
STATIC_ASSERT(DATA_AT + (64u << 10) < UNSENT_LEAST, "the smallest region has room for data");

void unsent_write(struct unsent *journal, size_t at, const void *data, size_t len)
{
    struct unsent_region *region = journal->region;
    if (!region->size || !len)
        return;
    INVARIANT(at + len <= region->size);
    region->write(region, at, data, len);
}

/* --- extents: UJ4 --- */

static struct bytes from(struct bytes region, size_t at)
{
    return at < region.len ? (struct bytes){region.data + at, region.len - at}
                           : (struct bytes){NULL, 0};
}

struct bytes unsent_data(const struct unsent *journal, uint32_t extent)
{
    return from((struct bytes){journal->region->bytes, journal->region->size}, extent);
}

static uint64_t extent_size(uint64_t size)
{
    return unsent_padded(size ? size : 1);
}

static bool grow_to(struct unsent_region *region, uint64_t end)
{
    if (region->size && end > region->size && end <= UNSENT_MOST)
        region->grow(region, (end + UNSENT_LEAST - 1) / UNSENT_LEAST * UNSENT_LEAST);
    return end <= region->size;
}

static uint32_t find_gap(struct unsent *journal, uint64_t size)
{
    uint32_t at = DATA_AT;
    for (uint32_t i = 0; i < journal->extent_count && journal->extents[i].at - at < size; i++)
        at = journal->extents[i].end;
    return grow_to(journal->region, at + size) ? at : 0;
}

/* The first extent that ends behind `at`. */
static uint32_t extent_index(const struct unsent *journal, uint32_t at)
{
    uint32_t low = 0, high = journal->extent_count;
    while (low < high) {
        uint32_t middle = (low + high) / 2;
        if (journal->extents[middle].end <= at)
            low = middle + 1;
        else
            high = middle;
    }
    return low;
}

bool unsent_claim(struct unsent *journal, uint32_t extent, uint64_t size)
{
    const uint64_t end = extent + extent_size(size);
    const uint32_t i = extent_index(journal, extent);
    struct unsent_extent *place = &journal->extents[i];
    if (extent < DATA_AT || extent % 8 || end > journal->region->size ||
        (i < journal->extent_count && place->at < end))
        return false;
    INVARIANT(journal->extent_count < sizeof journal->extents / sizeof *place);
    memmove(place + 1, place, sizeof *place * (journal->extent_count++ - i));
    *place = (struct unsent_extent){extent, (uint32_t)end};
    return true;
}

uint32_t unsent_allocate(struct unsent *journal, size_t size)
{
    uint32_t extent = find_gap(journal, extent_size(size));
    return unsent_claim(journal, extent, size) ? extent : 0;
}

void unsent_release(struct unsent *journal, uint32_t extent)
{
    if (!extent)
        return;
    const uint32_t i = extent_index(journal, extent);
    struct unsent_extent *place = &journal->extents[i];
    INVARIANT(i < journal->extent_count && place->at == extent);
    memmove(place, place + 1, sizeof *place * (--journal->extent_count - i));
}

/* UJ5. False: another extent follows too closely, or the region ends. */
static bool has_room_behind(struct unsent *journal, uint32_t extent, size_t size)
{
    const uint64_t end = extent + extent_size(size);
    const uint32_t next = extent_index(journal, extent) + 1;
    return extent && (next >= journal->extent_count || end <= journal->extents[next].at) &&
           grow_to(journal->region, end);
}

static bool lengthen(struct unsent *journal, uint32_t extent, size_t size)
{
    if (!has_room_behind(journal, extent, size))
        return false;
    struct unsent_extent *place = &journal->extents[extent_index(journal, extent)];
    INVARIANT(place->at == extent && place->end <= extent + extent_size(size));
    place->end = (uint32_t)(extent + extent_size(size));
    return true;
}

/* --- entries --- */

void unsent_store(struct unsent *journal, const void *member, size_t size)
{
    size_t at = (size_t)((const uint8_t *)member - (const uint8_t *)journal->entries);
    INVARIANT(at + size <= sizeof journal->entries);
    unsent_write(journal, TABLE_AT + at, member, size);
}

static void set_used(struct unsent *journal, const struct unsent_entry *entry, bool used)
{
    const size_t i = (size_t)(entry - journal->entries);
    INVARIANT((journal->used[i / 64] >> i % 64 & 1) != used);
    journal->used[i / 64] ^= UINT64_C(1) << i % 64;
    journal->entry_count = used ? journal->entry_count + 1 : journal->entry_count - 1;
}

bool unsent_has_room(struct unsent *journal, size_t size)
{
    return journal->entry_count < UNSENT_ENTRIES / 2 && find_gap(journal, extent_size(size));
}

bool unsent_may_extend(struct unsent *journal, const struct unsent_entry *entry, size_t size)
{
    return has_room_behind(journal, entry->extent, size) || find_gap(journal, extent_size(size));
}

/* Its data has been written. */
static struct unsent_entry *enter(struct unsent *journal, const struct unsent_entry *entry,
                                  uint32_t extent)
{
    uint32_t word = 0;
    INVARIANT(journal->entry_count < UNSENT_ENTRIES);
    while (journal->used[word] == UINT64_MAX)
        word++;
    struct unsent_entry *added =
        &journal->entries[word * 64 + (uint32_t)__builtin_ctzll(~journal->used[word])];
    set_used(journal, added, true);
    *added = *entry;
    added->state = UNSENT_FREE;
    added->extent = extent;
    unsent_store(journal, added, sizeof *added);
    UNSENT_SET(journal, added->state, entry->state); /* UJ1 */
    return added;
}

/* Into a gap of `room` bytes if there is one. Returns the extent. */
static uint32_t write_data(struct unsent *journal, struct bytes data, size_t room)
{
    uint32_t extent = find_gap(journal, extent_size(room));
    if (!unsent_claim(journal, extent, data.len))
        extent = unsent_allocate(journal, data.len);
    INVARIANT(extent || !journal->region->size);
    unsent_write(journal, extent, data.data, data.len);
    return extent;
}

struct unsent_entry *unsent_add(struct unsent *journal, const struct unsent_entry *entry,
                                struct bytes data)
{
    if (journal->entry_count == UNSENT_ENTRIES)
        return NULL;
    return enter(journal, entry,
                 entry->state == UNSENT_OWED ? write_data(journal, data, data.len) : 0);
}

/* Its extent has been released, or belongs to another entry. */
static void retire(struct unsent *journal, struct unsent_entry *entry)
{
    UNSENT_SET(journal, entry->state, entry->token ? UNSENT_DONE : UNSENT_FREE);
    if (!entry->token)
        set_used(journal, entry, false);
}

/* UJ5. One that has to move takes a gap of twice its size, so it is copied only a few times. */
struct unsent_entry *unsent_extend(struct unsent *journal, struct unsent_entry *shorter,
                                   const struct unsent_entry *entry, struct bytes data)
{
    const size_t had = unsent_change_size(&shorter->kept.change);
    uint32_t extent = shorter->extent;
    INVARIANT(shorter->state == UNSENT_OWED && entry->state == UNSENT_OWED && had <= data.len);
    INVARIANT(shorter->kept.change.sequence == entry->kept.change.sequence);
    if (lengthen(journal, extent, data.len))
        unsent_write(journal, extent + had, data.data + had, data.len - had);
    else
        extent = write_data(journal, data, 2 * data.len);
    struct unsent_entry *longer = enter(journal, entry, extent);
    if (extent != shorter->extent)
        unsent_release(journal, shorter->extent);
    retire(journal, shorter);
    return longer;
}

static bool has_data(const struct unsent_entry *entry)
{
    return entry->state == UNSENT_OWED || entry->state == UNSENT_FAILED;
}

void unsent_settle(struct unsent *journal, struct unsent_entry *entry)
{
    INVARIANT(entry->state != UNSENT_FREE);
    if (has_data(entry))
        unsent_release(journal, entry->extent);
    retire(journal, entry);
}

/* --- notes --- */

static uint32_t note_at(enum unsent_note note, uint32_t copy)
{
    return (uint32_t)(NOTES_AT + NOTE_BYTES * (2 * note + copy % 2));
}

void unsent_set_note(struct unsent *journal, enum unsent_note note, const void *data, size_t len)
{
    const struct note_head head = {(uint32_t)len, checksum32(data, len)};
    uint32_t *copy = &journal->copies[note];
    INVARIANT(sizeof head + len <= NOTE_BYTES);
    *copy ^= 1;
    unsent_write(journal, note_at(note, *copy), &head, sizeof head);
    unsent_write(journal, note_at(note, *copy) + sizeof head, data, len);
    unsent_write(journal, offsetof(struct head, copies) + sizeof *copy * note, copy, sizeof *copy);
}

static struct bytes note_in(struct bytes all)
{
    const struct bytes none = {NULL, 0};
    struct note_head head;
    if (all.len < NOTE_BYTES)
        return none;
    memcpy(&head, all.data, sizeof head);
    const struct bytes body = {all.data + sizeof head, head.len};
    bool intact =
        head.len <= NOTE_BYTES - sizeof head && head.sum == checksum32(body.data, body.len);
    return intact ? body : none;
}

struct bytes unsent_note(const struct unsent *journal, enum unsent_note note)
{
    return note_in(unsent_data(journal, note_at(note, journal->copies[note])));
}

/* --- opening --- */

static struct head head_of(struct bytes region)
{
    struct head head = {0};
    if (region.len >= DATA_AT)
        memcpy(&head, region.data, sizeof head);
    return head;
}

bool unsent_is_readable(struct bytes region)
{
    return head_of(region).format == 0 || head_of(region).format == FORMAT;
}

bool unsent_volume(struct bytes region, uint8_t volume[16])
{
    const struct head head = head_of(region);
    memcpy(volume, head.volume, sizeof head.volume);
    return head.format == FORMAT;
}

struct bytes unsent_untrusted_note(struct bytes region, enum unsent_note note)
{
    return note_in(from(region, note_at(note, head_of(region).copies[note])));
}

/* False: it is damaged. A free one is not copied. */
static bool read_entry(struct bytes region, uint32_t index, struct unsent_entry *entry)
{
    if (!region.data) /* it has just failed */
        return false;
    const uint8_t *stored = region.data + TABLE_AT + sizeof *entry * index;
    struct fs_op op;
    uint32_t state;
    memcpy(&state, stored, sizeof state);
    if (state == UNSENT_FREE)
        return true;
    memcpy(entry, stored, sizeof *entry);
    if (!has_data(entry))
        return entry->state == UNSENT_ASKED || entry->state == UNSENT_DONE;
    return entry->extent % 8 == 0 && entry->extent < region.len &&
           unsent_change_unpack(&entry->kept.change, from(region, entry->extent), &op);
}

uint32_t unsent_each(struct bytes region,
                     void (*each)(void *ctx, const struct kept_change *kept, struct bytes data),
                     void *ctx)
{
    uint32_t count = 0;
    if (region.len < DATA_AT || !unsent_is_readable(region))
        return 0;
    for (uint32_t i = 0; i < UNSENT_ENTRIES; i++) {
        struct unsent_entry entry = {0};
        if (!read_entry(region, i, &entry) || !has_data(&entry))
            continue;
        count++;
        if (each)
            each(
                ctx, &entry.kept,
                (struct bytes){region.data + entry.extent, unsent_change_size(&entry.kept.change)});
    }
    return count;
}

/* UJ2. A crash from here on leaves a journal that is not trusted either. */
static void distrust(struct unsent *journal)
{
    if (journal->trusted)
        unsent_set_note(journal, NOTE_SESSION, NULL, 0);
    journal->trusted = false;
}

/* UJ5: the entry before this one that names its extent too, or NULL. */
static struct unsent_entry *twin_of(struct unsent *journal, const struct unsent_entry *entry)
{
    for (struct unsent_entry *other = journal->entries; other < entry; other++)
        if (other->state == UNSENT_OWED && entry->state == UNSENT_OWED &&
            other->extent == entry->extent &&
            other->kept.change.sequence == entry->kept.change.sequence)
            return other;
    return NULL;
}

/* False: its data overlaps that of another change. */
static bool claim_data(struct unsent *journal, struct unsent_entry *entry)
{
    const uint64_t size = unsent_change_size(&entry->kept.change);
    if (unsent_claim(journal, entry->extent, size))
        return true;
    struct unsent_entry *twin = twin_of(journal, entry);
    if (!twin)
        return false;
    if (size <= unsent_change_size(&twin->kept.change))
        UNSENT_SET(journal, entry->state, entry->token ? UNSENT_DONE : UNSENT_FREE);
    else if (lengthen(journal, entry->extent, size))
        retire(journal, twin);
    else
        return false;
    return true;
}

static void load_entry(struct unsent *journal, uint32_t index)
{
    struct unsent_entry *entry = &journal->entries[index];
    if (!read_entry(unsent_data(journal, 0), index, entry) ||
        (has_data(entry) && !claim_data(journal, entry))) {
        distrust(journal);
        UNSENT_SET(journal, entry->state, UNSENT_FREE);
    }
    if (entry->state != UNSENT_FREE)
        set_used(journal, entry, true);
}

static void salvage(struct unsent *journal, struct unsent_entry *entry)
{
    if (entry->state == UNSENT_FREE)
        return;
    UNSENT_SET(journal, entry->token, 0);
    if (entry->state == UNSENT_OWED) {
        UNSENT_SET(journal, entry->kept.reason, unsent_err_pack(ERR_UNSURE));
        UNSENT_SET(journal, entry->state, UNSENT_FAILED);
    } else if (entry->state != UNSENT_FAILED) {
        unsent_settle(journal, entry);
    }
}

void unsent_vouch(struct unsent *journal, const uint8_t volume[16])
{
    struct head head = {.format = FORMAT, .boot = journal->region->boot};
    memcpy(head.volume, volume, sizeof head.volume);
    unsent_write(journal, 0, &head.format, sizeof head.format);
    unsent_write(journal, 0, &head, offsetof(struct head, copies));
    journal->is_undecided = false;
}

void unsent_salvage(struct unsent *journal, const uint8_t volume[16])
{
    for (enum unsent_note note = NOTE_SESSION; note < UNSENT_NOTES; note++)
        unsent_set_note(journal, note, NULL, 0);
    for (uint32_t i = 0; i < UNSENT_ENTRIES && journal->entry_count; i++)
        salvage(journal, &journal->entries[i]);
    unsent_vouch(journal, volume);
}

struct unsent *unsent_open_undecided(struct unsent_region *region, const uint8_t volume[16])
{
    struct unsent *journal = zalloc(sizeof *journal);
    INVARIANT(!region->size || (region->size >= UNSENT_LEAST && region->size <= UNSENT_MOST));
    journal->region = region;
    const struct head head = head_of(unsent_data(journal, 0));
    memcpy(journal->copies, head.copies, sizeof head.copies);
    const bool has_session = head.format == FORMAT &&
                             memcmp(head.volume, volume, sizeof head.volume) == 0 &&
                             unsent_note(journal, NOTE_SESSION).len;
    journal->trusted = has_session && head.boot == region->boot;
    journal->is_undecided = has_session && !journal->trusted;
    for (uint32_t i = 0; i < UNSENT_ENTRIES && region->size; i++)
        load_entry(journal, i);
    if (!journal->trusted && !journal->is_undecided)
        unsent_salvage(journal, volume);
    return journal;
}

struct unsent *unsent_open(struct unsent_region *region, const uint8_t volume[16])
{
    struct unsent *journal = unsent_open_undecided(region, volume);
    if (journal->is_undecided)
        unsent_salvage(journal, volume);
    return journal;
}
