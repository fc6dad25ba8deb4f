/* SPDX-License-Identifier: MIT
 *
 * record.c: see record.h.
 */
#include "core/backup/record.h"

#include <backup.pb-c.h>

#include "core/base/assert.h"

#define LENGTH_MAX 5u /* bytes of the length in front */

static ProtobufCBinaryData binary(struct bytes bytes)
{
    return (ProtobufCBinaryData){bytes.len, (uint8_t *)(uintptr_t)bytes.data};
}

/* Never a null pointer. */
static struct bytes bytes_of(ProtobufCBinaryData binary)
{
    return (struct bytes){binary.len ? binary.data : (const uint8_t *)"", binary.len};
}

static bool is_zero(const uint8_t id[BACKUP_ID])
{
    static const uint8_t zero[BACKUP_ID];
    return memcmp(id, zero, BACKUP_ID) == 0;
}

/* --- encoding --- */

static void pack_begin(const struct backup_begin *begin, struct arena *arena,
                       Pactfs__Backup__Begin *out)
{
    /* Releases up to 0.5 would misread a backup that has these, and can read any other. */
    out->format = begin->resumes.size || begin->reached.ino || begin->snapshot ? 2 : 1;
    out->snapshot = begin->snapshot;
    if (begin->resumes.size) {
        out->resumes = ARENA_NEW(arena, Pactfs__Backup__Resumes);
        pactfs__backup__resumes__init(out->resumes);
        out->resumes->id = binary((struct bytes){begin->resumes.id, BACKUP_ID});
        out->resumes->size = begin->resumes.size;
    }
    if (begin->reached.ino) {
        out->reached = ARENA_NEW(arena, Pactfs__Backup__Reached);
        pactfs__backup__reached__init(out->reached);
        out->reached->ino = begin->reached.ino;
        out->reached->offset = begin->reached.offset;
        out->reached->bytes = begin->reached.bytes;
    }
    out->id = binary((struct bytes){begin->id, BACKUP_ID});
    if (!is_zero(begin->after))
        out->after = binary((struct bytes){begin->after, BACKUP_ID});
    out->volume = binary((struct bytes){begin->volume, sizeof begin->volume});
    out->name = binary(begin->name);
    out->settings = binary(begin->settings);
    out->seen = binary(begin->seen);
    out->made = begin->made;
    out->at = begin->at;
    out->view = begin->view;
    out->number = begin->number;
    if (begin->ancestry.count)
        out->ancestry =
            binary(ancestry_encode(&begin->ancestry, arena_alloc(arena, ANCESTRY_BYTES)));
}

static void pack_item(const struct backup_item *item, struct arena *arena,
                      Pactfs__Backup__Item *out)
{
    const struct fs_attr *attr = &item->attr;
    size_t count = item->attribute_count;
    Pactfs__Backup__Attribute *list = arena_alloc(arena, sizeof *list * count);
    out->ino = attr->ino;
    out->mode = attr->mode;
    out->uid = attr->uid;
    out->gid = attr->gid;
    out->nlink = attr->nlink;
    out->size = attr->size;
    out->rdev = attr->rdev;
    out->atime = attr->atime;
    out->mtime = attr->mtime;
    out->ctime = attr->ctime;
    out->btime = attr->btime;
    out->flags = attr->flags;
    out->target = binary(item->target);
    out->mapped = item->mapped;
    out->n_attributes = count;
    out->attributes = arena_alloc(arena, sizeof *out->attributes * count);
    for (size_t i = 0; i < count; i++) {
        pactfs__backup__attribute__init(&list[i]);
        list[i].name = binary(item->attributes[i].name);
        list[i].value = binary(item->attributes[i].value);
        out->attributes[i] = &list[i];
    }
}

static void pack_names(const struct backup_record *record, struct arena *arena,
                       Pactfs__Backup__Names *out)
{
    size_t count = record->count;
    Pactfs__Backup__Name *list = arena_alloc(arena, sizeof *list * count);
    out->ino = record->ino;
    out->n_names = count;
    out->names = arena_alloc(arena, sizeof *out->names * count);
    for (size_t i = 0; i < count; i++) {
        pactfs__backup__name__init(&list[i]);
        list[i].name = binary(record->names[i].name);
        list[i].ino = record->names[i].ino;
        out->names[i] = &list[i];
    }
}

/* One of these, on the stack while it is packed. */
struct packing {
    Pactfs__Backup__Record record;
    Pactfs__Backup__Begin begin;
    Pactfs__Backup__Item item;
    Pactfs__Backup__Names names;
    Pactfs__Backup__Map map;
    Pactfs__Backup__Data data;
    Pactfs__Backup__Again again;
    Pactfs__Backup__Frames frames;
    Pactfs__Backup__End end;
};

static void pack_lists(const struct backup_record *record, struct packing *p)
{
    uint64_t *numbers = (uint64_t *)(uintptr_t)record->numbers;
    if (record->kind == BACKUP_MAP) {
        pactfs__backup__map__init(&p->map);
        p->record.map = &p->map;
        p->map.ino = record->ino;
        p->map.n_runs = record->count;
        p->map.runs = numbers;
    } else if (record->kind == BACKUP_AGAIN) {
        pactfs__backup__again__init(&p->again);
        p->record.again = &p->again;
        p->again.n_inos = record->count;
        p->again.inos = numbers;
    } else if (record->kind == BACKUP_FRAMES) {
        pactfs__backup__frames__init(&p->frames);
        p->record.frames = &p->frames;
        p->frames.n_lengths = p->frames.n_inos = record->count;
        p->frames.lengths = numbers;
        p->frames.inos = (uint64_t *)(uintptr_t)record->inos;
    }
}

static void pack(const struct backup_record *record, struct arena *arena, struct packing *p)
{
    pactfs__backup__record__init(&p->record);
    if (record->kind == BACKUP_BEGIN) {
        pactfs__backup__begin__init(&p->begin);
        p->record.begin = &p->begin;
        pack_begin(&record->begin, arena, &p->begin);
    } else if (record->kind == BACKUP_ITEM) {
        pactfs__backup__item__init(&p->item);
        p->record.item = &p->item;
        pack_item(&record->item, arena, &p->item);
    } else if (record->kind == BACKUP_NAMES) {
        pactfs__backup__names__init(&p->names);
        p->record.names = &p->names;
        pack_names(record, arena, &p->names);
    } else if (record->kind == BACKUP_DATA) {
        pactfs__backup__data__init(&p->data);
        p->record.data = &p->data;
        p->data.ino = record->ino;
        p->data.offset = record->offset;
        p->data.bytes = binary(record->data);
    } else if (record->kind == BACKUP_END) {
        pactfs__backup__end__init(&p->end);
        p->record.end = &p->end;
        p->end.items = record->items;
        p->end.bytes = record->bytes;
    } else {
        pack_lists(record, p);
    }
}

struct bytes backup_encode(const struct backup_record *record, struct arena *arena)
{
    struct packing p;
    uint8_t length[LENGTH_MAX];
    size_t count = 0;
    INVARIANT(record->count <= BACKUP_LIST_MAX && record->data.len <= BACKUP_DATA_MAX);
    pack(record, arena, &p);
    size_t len = pactfs__backup__record__get_packed_size(&p.record);
    INVARIANT(len <= BACKUP_RECORD_MAX);
    for (size_t left = len; left || !count; left >>= 7)
        length[count++] = (uint8_t)((left & 127) | (left >> 7 ? 128 : 0));
    uint8_t *out = arena_alloc(arena, count + len);
    memcpy(out, length, count);
    INVARIANT(pactfs__backup__record__pack(&p.record, out + count) == len);
    return (struct bytes){out, count + len};
}

/* --- decoding --- */

static bool name_sound(struct bytes name)
{
    return name.len > 0 && name.len <= FS_NAME_MAX && !memchr(name.data, 0, name.len) &&
           !memchr(name.data, '/', name.len) && !(name.len == 1 && name.data[0] == '.') &&
           !(name.len == 2 && memcmp(name.data, "..", 2) == 0);
}

static enum err unpack_begin(const Pactfs__Backup__Begin *m, struct backup_begin *out)
{
    if (m->format > BACKUP_FORMAT)
        return ERR_NEWER_FORMAT;
    if (m->format == 0 || m->id.len != BACKUP_ID || m->volume.len != sizeof out->volume ||
        (m->after.len && m->after.len != BACKUP_ID) || m->name.len > BACKUP_NAME_MAX ||
        (m->resumes && (m->resumes->id.len != BACKUP_ID || !m->resumes->size)) ||
        (m->reached && !m->reached->ino))
        return ERR_DECODE;
    memcpy(out->id, m->id.data, BACKUP_ID);
    if (m->after.len)
        memcpy(out->after, m->after.data, BACKUP_ID);
    memcpy(out->volume, m->volume.data, sizeof out->volume);
    out->name = bytes_of(m->name);
    out->settings = bytes_of(m->settings);
    out->seen = bytes_of(m->seen);
    out->made = m->made;
    out->at = m->at;
    out->view = m->view;
    out->number = m->number;
    out->format = m->format;
    out->snapshot = m->snapshot;
    if (m->resumes) {
        memcpy(out->resumes.id, m->resumes->id.data, BACKUP_ID);
        out->resumes.size = m->resumes->size;
    }
    if (m->reached)
        out->reached =
            (struct backup_reached){m->reached->ino, m->reached->offset, m->reached->bytes};
    (void)ancestry_decode(bytes_of(m->ancestry), &out->ancestry); /* else the history is unknown */
    return OK;
}

static bool type_known(uint32_t mode)
{
    uint32_t type = mode & 0170000u;
    return type == 0040000u || type == 0100000u || type == 0120000u || type == 0020000u ||
           type == 0060000u || type == 0010000u || type == 0140000u;
}

static bool unpack_item(const Pactfs__Backup__Item *m, struct arena *arena, struct backup_item *out)
{
    struct backup_attribute *list = arena_alloc(arena, sizeof *list * m->n_attributes);
    out->attr = (struct fs_attr){.ino = m->ino,
                                 .size = m->size,
                                 .mode = m->mode,
                                 .uid = m->uid,
                                 .gid = m->gid,
                                 .nlink = m->nlink,
                                 .rdev = m->rdev,
                                 .atime = m->atime,
                                 .mtime = m->mtime,
                                 .ctime = m->ctime,
                                 .btime = m->btime,
                                 .flags = m->flags};
    out->target = bytes_of(m->target);
    out->mapped = m->mapped;
    out->attributes = list;
    out->attribute_count = (uint32_t)m->n_attributes;
    for (size_t i = 0; i < m->n_attributes; i++) {
        list[i].name = bytes_of(m->attributes[i]->name);
        list[i].value = bytes_of(m->attributes[i]->value);
        if (!name_sound(list[i].name) || list[i].value.len > FS_XATTR_MAX)
            return false;
    }
    return m->ino && type_known(m->mode) && m->size <= FS_FILE_MAX &&
           out->target.len <= FS_SYMLINK_MAX && !memchr(out->target.data, 0, out->target.len);
}

static bool unpack_names(const Pactfs__Backup__Names *m, struct arena *arena,
                         struct backup_record *out)
{
    if (m->n_names > BACKUP_LIST_MAX || !m->ino)
        return false;
    struct backup_name *list = arena_alloc(arena, sizeof *list * m->n_names);
    for (size_t i = 0; i < m->n_names; i++) {
        list[i] = (struct backup_name){bytes_of(m->names[i]->name), m->names[i]->ino};
        if (!name_sound(list[i].name) || !list[i].ino)
            return false;
    }
    out->ino = m->ino;
    out->names = list;
    out->count = (uint32_t)m->n_names;
    return true;
}

static bool unpack_numbers(const uint64_t *numbers, size_t count, struct backup_record *out)
{
    out->numbers = numbers;
    out->count = (uint32_t)count;
    return count <= BACKUP_LIST_MAX;
}

static bool unpack_map(const Pactfs__Backup__Map *m, struct backup_record *out)
{
    uint64_t most = FS_FILE_MAX / BACKUP_UNIT;
    out->ino = m->ino;
    for (size_t i = 0; i < m->n_runs; i++)
        if (m->runs[i] > most)
            return false;
    return m->ino && unpack_numbers(m->runs, m->n_runs, out);
}

static bool unpack_data(const Pactfs__Backup__Data *m, struct backup_record *out)
{
    out->ino = m->ino;
    out->offset = m->offset;
    out->data = bytes_of(m->bytes);
    return m->ino && m->bytes.len <= BACKUP_DATA_MAX && m->offset <= FS_FILE_MAX - m->bytes.len;
}

static bool unpack_frames(const Pactfs__Backup__Frames *m, struct backup_record *out)
{
    out->inos = m->inos;
    return m->n_inos == m->n_lengths && unpack_numbers(m->lengths, m->n_lengths, out);
}

static enum err unpack(const Pactfs__Backup__Record *m, struct arena *arena,
                       struct backup_record *out)
{
    bool sound = true;
    if (m->begin) {
        out->kind = BACKUP_BEGIN;
        return unpack_begin(m->begin, &out->begin);
    }
    if (m->item) {
        out->kind = BACKUP_ITEM;
        out->ino = m->item->ino;
        sound = unpack_item(m->item, arena, &out->item);
    } else if (m->names) {
        out->kind = BACKUP_NAMES;
        sound = unpack_names(m->names, arena, out);
    } else if (m->map) {
        out->kind = BACKUP_MAP;
        sound = unpack_map(m->map, out);
    } else if (m->data) {
        out->kind = BACKUP_DATA;
        sound = unpack_data(m->data, out);
    } else if (m->again) {
        out->kind = BACKUP_AGAIN;
        sound = unpack_numbers(m->again->inos, m->again->n_inos, out);
    } else if (m->frames) {
        out->kind = BACKUP_FRAMES;
        sound = unpack_frames(m->frames, out);
    } else if (m->end) {
        out->kind = BACKUP_END;
        out->items = m->end->items;
        out->bytes = m->end->bytes;
    }
    return sound ? OK : ERR_DECODE;
}

/* False: that is no length, or there are fewer bytes behind it. */
static bool take_length(struct bytes *bytes, size_t *len)
{
    *len = 0;
    for (unsigned i = 0; i < LENGTH_MAX && i < bytes->len; i++) {
        *len |= (size_t)(bytes->data[i] & 127) << (7 * i);
        if (bytes->data[i] & 128)
            continue;
        *bytes = (struct bytes){bytes->data + i + 1, bytes->len - i - 1};
        return *len <= bytes->len && *len <= BACKUP_RECORD_MAX;
    }
    return false;
}

enum err backup_decode(struct bytes *bytes, struct arena *arena, struct backup_record *out)
{
    size_t len;
    *out = (struct backup_record){.kind = BACKUP_UNKNOWN};
    if (!bytes->len)
        return ERR_NOENT;
    if (!take_length(bytes, &len))
        return ERR_DECODE;
    ProtobufCAllocator allocator = arena_allocator(arena);
    const Pactfs__Backup__Record *m = pactfs__backup__record__unpack(&allocator, len, bytes->data);
    *bytes = (struct bytes){bytes->data + len, bytes->len - len};
    return m ? unpack(m, arena, out) : ERR_DECODE;
}
