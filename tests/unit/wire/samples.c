/* SPDX-License-Identifier: MIT */
#include "samples.h"

#include <string.h>

#include "core/fs/snapshots.h"
#include "core/wire/private.h"

#define TEXT(text)   ((struct bytes){(const uint8_t *)(text), sizeof(text) - 1})
#define COUNT(array) ((unsigned)(sizeof(array) / sizeof *(array)))

#define VOLUME                                                \
    {                                                         \
        1, 2, 3, 4, 5, 6, 7, 8, 9, 10, 11, 12, 13, 14, 15, 16 \
    }

/* Initialisers: clang takes no constants for them. */
#define ATTR                                                                                \
    {                                                                                       \
        .ino = 17, .size = 1u << 30, .blocks = 9, .mode = 0100644, .uid = 1000, .gid = 100, \
        .nlink = 2, .rdev = 0x803, .atime = -1, .mtime = INT64_C(1700000000123456789),      \
        .ctime = INT64_MIN, .btime = INT64_MAX, .flags = 1                                  \
    }
#define VIEW                                                            \
    {                                                                   \
        .number = 7, .primary = 3, .count = 3, .members = { 1, 3, 200 } \
    }
static const uint32_t groups[] = {0, 5, UINT32_MAX};
static const uint64_t inos[] = {1, 2, UINT64_MAX, 3};
static const struct message_leaf leaves[] = {
    {{OBJECT_INODE, 5, 0}, 100, 0xfedcba9876543210},
    {{OBJECT_DIRENT, 5, UINT64_MAX}, 1, 1},
    {{UINT8_MAX, UINT64_MAX, UINT64_MAX}, 0, 0},
};
static const struct message_name names[] = {
    {{OBJECT_INODE, 5, 0}, {1234567, 1}, 0x123456789abcdef0},
    {{OBJECT_DIRENT, 5, 0x8f3a}, {UINT64_MAX, UINT32_MAX}, 0},
    {{OBJECT_SESSION, UINT64_MAX, 3}, {0, 0}, 1},
};
static const struct lock locks[] = {
    {.ino = 17, .owner = UINT64_MAX, .first = 5, .last = 5, .type = LOCK_EXCLUSIVE, .pid = 4711},
    {.ino = 17, .owner = 1, .last = LOCK_END, .type = LOCK_SHARED, .whole = true},
};
static const struct fs_entry entries[] = {
    {{(const uint8_t *)".", 1}, 1, {.ino = 1, .mode = 040000}},
    {{(const uint8_t *)"..", 2}, 2, {.ino = 1, .mode = 040000}},
    {{(const uint8_t *)"a file \xff", 8}, UINT64_C(1) << 62, ATTR},
};

static const struct ws_found objects[] = {
    {.key = {OBJECT_INODE, 17, 0},
     .version = {.stamp = {1234567, 1}, .present = true, .value = {(const uint8_t *)"inode", 5}}},
    {.key = {OBJECT_DIRENT, 17, UINT64_MAX}, .version = {.stamp = {0, 0}}},
    {.key = {OBJECT_XATTR, UINT64_MAX, 1},
     .version = {.stamp = {UINT64_MAX, UINT32_MAX},
                 .present = true,
                 .value = {(const uint8_t *)"", 0}}},
};
static const struct ws_range ranges[] = {
    {OBJECT_DIRENT, 17, 0, UINT64_MAX, 0},
    {OBJECT_XATTR, 1, 5, 5, 0},
};

/* One of each field; a kind takes its own. */
static const struct wire_head whole = {
    .kind = MESSAGE_MOVED,
    .volume = VOLUME,
    .number = 7,
    .session = 0x123456789abcdef0,
    .serial = UINT64_MAX,
    .slot = 63,
    .count = 5,
    .whole = true,
    .end = true,
    .caches = true,
    .durable = true,
    .forgot = true,
    .parted = true,
    .all_references = true,
    .near_trees_hash = UINT64_MAX,
    .life = UINT64_MAX,
    .lease =
        {.left_ns = 800000000, .epoch = UINT64_MAX, .salt = 1, .known = true, .exclusive = true},
    .behind = {.able = true, .sequence = 9, .after = 8, .first = 7},
    .numbers = {1, UINT64_MAX},
    .space = {100, 50, 1, 6},
    .visit = {.seal = VOLUME, .noted = UINT64_MAX, .fence = 7, .asker = UINT32_MAX, .moves = 3},
    .err = ERR_NO_VOLUME,
    .view = VIEW,
    .stamp = {1234567, 1},
    .before = {1234566, 0},
    .after = {1234560, 2},
    .reached = {1234561, 3},
    .stops_with = {1234562, 4},
    .fenced = true,
    .watched = true,
    .overflow = 1,
    .contents = 2,
    .pause_ns = 16000000000,
    .pull = UINT64_MAX - 2,
    .sample = true,
    .offers = true,
    .pulls_far = true,
    .kept_from = UINT64_MAX - 3,
    .sent_ms = 86400000,
    .user = {.uid = 1000, .gid = 100, .groups = groups, .group_count = 2, .bound = true},
    .user_digest = UINT64_MAX - 4,
    .wall_ns = UINT64_C(1700000000123456789),
    .pages = 0x80000001,
    .has_versions = true,
    .omitted = {{(const uint8_t *)"map", 3}, 4096, UINT64_MAX - 1},
    .last = {UINT64_MAX, UINT32_MAX},
    .from = {OBJECT_BLOCK, 5, 3},
    .to = {UINT8_MAX, UINT64_MAX, UINT64_MAX},
};

static const struct fs_op ops[] = {
    {.code = FS_READ,
     .cred = {.uid = 1000, .gid = 100, .checked = true},
     .now = INT64_C(1700000000123456789),
     .ino = 17,
     .offset = 131072,
     .length = 131072,
     .flags = FS_READ_ATIME,
     .version = {1234567, 2},
     .handle = {.rights = 6, .seal = VOLUME}},
    {.code = FS_WRITE,
     .cred = {.uid = 1000, .gid = 100, .checked = true},
     .now = INT64_C(1700000000123456789),
     .ino = 17,
     .offset = 131072,
     .value = {(const uint8_t *)"the bytes that are written", 26}},
    {.code = FS_LOOKUP,
     .cred = {.uid = 1000, .gid = 100},
     .ino = 1,
     .name = {(const uint8_t *)"name", 4}},
    {.code = FS_RENAME,
     .cred = {.groups = groups, .group_count = 3, .cap_fsetid = true},
     .now = -1,
     .ino = 1,
     .ino2 = UINT64_MAX,
     .name = {(const uint8_t *)"from", 4},
     .name2 = {(const uint8_t *)"to\0/", 4},
     .value = {(const uint8_t *)"value", 5},
     .offset = UINT64_MAX,
     .offset2 = UINT64_MAX,
     .length = UINT64_MAX,
     .rdev = UINT64_MAX,
     .mode = UINT32_MAX,
     .umask = 022,
     .mask = 7,
     .flags = 2,
     .set = 0x3ff,
     .txn = UINT64_MAX,
     .new_ino = UINT64_MAX,
     .attr = ATTR},
    {.code = FS_SEEK, .flags = FS_SEEK_CHANGES, .changes = {OBJECT_BLOCK, true, 77, 5}},
    {.code = FS_SEEK, .flags = FS_SEEK_VERSION, .ino = 17, .version = {77, 2}},
    {.code = FS_READDIR, .ino = FS_VERSIONS_INO, .ino2 = 17, .listed = {4, 1000}},
    {.code = FS_LOCK,
     .cred = {.uid = 1000, .gid = 100, .checked = true},
     .ino = 17,
     .wait = 3,
     .lock_number = 4,
     .flags = FS_LOCK_WAIT,
     .lock = {.ino = 17, .owner = 9, .last = LOCK_END, .type = LOCK_EXCLUSIVE, .pid = 4711}},
};

static const struct fs_result results[] = {
    {.attr = ATTR},
    {.length = 5, .attr = ATTR, .version = {17, {1234567, 2}}},
    {.attr.ino = 17, .state_time = 9, .listed = {4, 1000}},
    {.lock = {.ino = 17, .owner = 9, .first = 5, .last = 7, .type = LOCK_SHARED, .pid = 4711}},
    {.attr = ATTR,
     .attr2 = {.ino = 3, .mode = 040000},
     .value = {(const uint8_t *)"target", 6},
     .offset = 77,
     .length = 5,
     .again = true},
    {.entries = entries, .entry_count = COUNT(entries), .end = true, .attr = ATTR},
};

static void add_parts(struct wire_head *head)
{
    head->inos = inos;
    head->ino_count = COUNT(inos);
    head->leaves = leaves;
    head->leaf_count = COUNT(leaves);
    head->names = names;
    head->name_count = COUNT(names);
    head->locks = locks;
    head->lock_count = COUNT(locks);
    head->head = TEXT("a record's head");
    head->text = TEXT("{\"request\":\"status\"}");
    head->body = TEXT("what a scheme has encoded");
    head->references = TEXT("a set of inodes");
    head->near_trees = TEXT("a set of directories");
    head->position = (struct message_seen){UINT64_MAX, 1234567, 1234565, TEXT("an ancestry")};
    head->payload = TEXT("and what it has not");
}

/* The kinds but REQUEST and REPLY, the oldest first: all versions number them alike. 0: none. */
static uint32_t other_kind(unsigned number)
{
    for (uint32_t version = WIRE_OLDEST; version <= WIRE_CURRENT; version++)
        for (uint32_t kind = 1; kind <= UINT8_MAX; kind++)
            if (wire_kind_of(kind) && wire_since(message_kind_feature(kind)) == version &&
                kind != MESSAGE_REQUEST && kind != MESSAGE_REPLY && number-- == 0)
                return kind;
    return 0;
}

static void add_cache_hints(struct wire_head *head)
{
    static const uint64_t ino = 5;
    static const struct message_prefetch prefetch = {objects,       ranges, &ino, COUNT(objects),
                                                     COUNT(ranges), 1,      9};
    static const uint32_t pages = 0x80000001;
    static const struct message_block_map map = {4, UINT64_MAX, &ino, &pages, 1};
    head->lease.prefetch = &prefetch;
    head->lease.block_map = &map;
    head->behind.followers = 3;
    head->written = (struct message_written){{1234565, 2}, &ino, 1};
}

bool sample(unsigned number, struct message *out)
{
    struct wire_head head = whole;
    add_parts(&head);
    if (number < COUNT(ops)) {
        head.kind = MESSAGE_REQUEST;
        head.op = ops[number];
        head.payload = head.op.code == FS_WRITE ? head.op.value : (struct bytes){0};
    } else if (number < COUNT(ops) + COUNT(results)) {
        head.kind = MESSAGE_REPLY;
        head.result = results[number - COUNT(ops)];
        head.payload = head.result.version.ino ? TEXT("bytes") : (struct bytes){0};
        head.lease.objects = objects;
        head.lease.object_count = COUNT(objects);
        head.lease.ranges = ranges;
        head.lease.range_count = COUNT(ranges);
        add_cache_hints(&head);
    } else {
        head.kind = (enum message_kind)other_kind(number - COUNT(ops) - COUNT(results));
        if (head.kind == MESSAGE_WATCH)
            head.op = (struct fs_op){.code = FS_READDIR, .cred.uid = 1000, .ino = 17};
    }
    *out = (struct message){.kind = head.kind};
    if (head.kind)
        wire_message_of(&head, out);
    return head.kind != 0;
}

struct bytes sample_bytes(const struct message *message, struct arena *arena)
{
    struct bytes head = wire_encode(message, arena);
    size_t len = head.len + message->payload.len;
    uint8_t *all = arena_alloc(arena, len);
    memcpy(all, head.data, head.len);
    if (message->payload.len)
        memcpy(all + head.len, message->payload.data, message->payload.len);
    return (struct bytes){all, len};
}

/* --- equality --- */

static bool same_bytes(struct bytes a, struct bytes b)
{
    return a.len == b.len && (a.len == 0 || memcmp(a.data, b.data, a.len) == 0);
}

static bool same_stamp(struct stamp a, struct stamp b)
{
    return stamp_compare(a, b) == 0;
}

static bool same_attr(const struct fs_attr *a, const struct fs_attr *b)
{
    return memcmp(a, b, sizeof *a) == 0; /* it has no padding */
}

static bool same_cred(const struct fs_cred *a, const struct fs_cred *b)
{
    return a->uid == b->uid && a->gid == b->gid && a->checked == b->checked &&
           a->cap_fsetid == b->cap_fsetid && a->group_count == b->group_count &&
           (a->group_count == 0 ||
            memcmp(a->groups, b->groups, sizeof *a->groups * a->group_count) == 0);
}

static bool same_lock(const struct lock *a, const struct lock *b)
{
    return a->ino == b->ino && a->owner == b->owner && a->first == b->first && a->last == b->last &&
           a->type == b->type && a->whole == b->whole && a->pid == b->pid;
}

static bool same_handle(const struct fs_handle *a, const struct fs_handle *b)
{
    return a->rights == b->rights && memcmp(a->seal, b->seal, sizeof a->seal) == 0;
}

static bool same_visit(const struct message_visit *a, const struct message_visit *b)
{
    return a->noted == b->noted && a->fence == b->fence && a->asker == b->asker &&
           a->moves == b->moves && memcmp(a->seal, b->seal, sizeof a->seal) == 0;
}

static bool same_position(const struct message_seen *a, const struct message_seen *b)
{
    return a->timeline == b->timeline && a->offset == b->offset && a->stable == b->stable &&
           same_bytes(a->ancestry, b->ancestry);
}

static bool same_op(const struct fs_op *a, const struct fs_op *b)
{
    return a->code == b->code && same_cred(&a->cred, &b->cred) && a->now == b->now &&
           a->ino == b->ino && a->ino2 == b->ino2 && a->new_ino == b->new_ino &&
           same_bytes(a->name, b->name) && same_bytes(a->name2, b->name2) &&
           same_bytes(a->value, b->value) && a->offset == b->offset && a->offset2 == b->offset2 &&
           a->length == b->length && a->rdev == b->rdev && a->mode == b->mode &&
           a->umask == b->umask && a->mask == b->mask && a->flags == b->flags && a->set == b->set &&
           a->txn == b->txn && a->lock_number == b->lock_number &&
           same_stamp(a->version, b->version) && a->changes.kind == b->changes.kind &&
           a->changes.nameless == b->changes.nameless && a->changes.since == b->changes.since &&
           a->changes.block == b->changes.block && a->listed.limit == b->listed.limit &&
           a->listed.until_ns == b->listed.until_ns && same_attr(&a->attr, &b->attr) &&
           a->owner == b->owner && same_lock(&a->lock, &b->lock) &&
           same_handle(&a->handle, &b->handle);
}

static bool same_result(const struct fs_result *a, const struct fs_result *b)
{
    bool same = same_attr(&a->attr, &b->attr) && same_attr(&a->attr2, &b->attr2) &&
                same_bytes(a->value, b->value) && a->offset == b->offset &&
                a->length == b->length && a->end == b->end && a->again == b->again &&
                a->version.ino == b->version.ino &&
                same_stamp(a->version.token, b->version.token) &&
                a->listed.limit == b->listed.limit && a->listed.until_ns == b->listed.until_ns &&
                a->piece_count == b->piece_count && same_lock(&a->lock, &b->lock) &&
                same_handle(&a->handle, &b->handle) && a->entry_count == b->entry_count;
    for (uint32_t i = 0; same && i < a->entry_count; i++)
        same = same_bytes(a->entries[i].name, b->entries[i].name) &&
               a->entries[i].cookie == b->entries[i].cookie &&
               same_attr(&a->entries[i].attr, &b->entries[i].attr);
    return same;
}

static bool same_lease(const struct message_lease *a, const struct message_lease *b)
{
    bool same = a->left_ns == b->left_ns && a->epoch == b->epoch && a->salt == b->salt &&
                a->known == b->known && a->exclusive == b->exclusive &&
                a->object_count == b->object_count && a->range_count == b->range_count;
    for (uint32_t i = 0; same && i < a->object_count; i++)
        same = object_key_equal(&a->objects[i].key, &b->objects[i].key) &&
               same_stamp(a->objects[i].version.stamp, b->objects[i].version.stamp) &&
               a->objects[i].version.present == b->objects[i].version.present &&
               same_bytes(a->objects[i].version.value, b->objects[i].version.value);
    for (uint32_t i = 0; same && i < a->range_count; i++)
        same = a->ranges[i].kind == b->ranges[i].kind && a->ranges[i].ino == b->ranges[i].ino &&
               a->ranges[i].from == b->ranges[i].from && a->ranges[i].to == b->ranges[i].to;
    return same;
}

static bool same_behind(const struct message_behind *a, const struct message_behind *b)
{
    return a->able == b->able && a->sequence == b->sequence && a->after == b->after &&
           a->first == b->first && a->followed == b->followed &&
           a->lacks_blocks == b->lacks_blocks && a->followers == b->followers;
}

static bool same_lists(const struct wire_head *a, const struct wire_head *b)
{
    bool same = a->ino_count == b->ino_count && a->leaf_count == b->leaf_count &&
                a->name_count == b->name_count && a->lock_count == b->lock_count;
    for (uint32_t i = 0; same && i < a->ino_count; i++)
        same = a->inos[i] == b->inos[i];
    for (uint32_t i = 0; same && i < a->leaf_count; i++)
        same = object_key_equal(&a->leaves[i].last, &b->leaves[i].last) &&
               a->leaves[i].count == b->leaves[i].count && a->leaves[i].hash == b->leaves[i].hash;
    for (uint32_t i = 0; same && i < a->name_count; i++)
        same = object_key_equal(&a->names[i].key, &b->names[i].key) &&
               same_stamp(a->names[i].stamp, b->names[i].stamp) &&
               a->names[i].hash == b->names[i].hash;
    for (uint32_t i = 0; same && i < a->lock_count; i++)
        same = same_lock(&a->locks[i], &b->locks[i]);
    return same;
}

static bool same_head(const struct wire_head *a, const struct wire_head *b)
{
    return a->kind == b->kind && memcmp(a->volume, b->volume, 16) == 0 && a->number == b->number &&
           a->session == b->session && a->serial == b->serial && a->slot == b->slot &&
           a->count == b->count && a->whole == b->whole && a->parted == b->parted &&
           a->end == b->end && a->err == b->err && view_equal(&a->view, &b->view) &&
           same_stamp(a->stamp, b->stamp) && same_stamp(a->before, b->before) &&
           same_stamp(a->after, b->after) && same_stamp(a->reached, b->reached) &&
           same_stamp(a->stops_with, b->stops_with) && a->fenced == b->fenced &&
           a->watched == b->watched && a->overflow == b->overflow && a->contents == b->contents &&
           a->pause_ns == b->pause_ns && a->pull == b->pull && a->sample == b->sample &&
           a->offers == b->offers && a->pulls_far == b->pulls_far && a->pages == b->pages &&
           a->kept_from == b->kept_from && a->sent_ms == b->sent_ms &&
           same_cred(&a->user, &b->user) && a->user.bound == b->user.bound &&
           a->user_digest == b->user_digest && a->wall_ns == b->wall_ns &&
           a->has_versions == b->has_versions && same_bytes(a->omitted.map, b->omitted.map) &&
           a->omitted.bytes == b->omitted.bytes && a->omitted.hash == b->omitted.hash &&
           same_stamp(a->last, b->last) && object_key_equal(&a->from, &b->from) &&
           object_key_equal(&a->to, &b->to) && a->caches == b->caches &&
           same_lease(&a->lease, &b->lease) &&
           ((a->kind != MESSAGE_REQUEST && a->kind != MESSAGE_WATCH) || same_op(&a->op, &b->op)) &&
           same_behind(&a->behind, &b->behind) && same_visit(&a->visit, &b->visit) &&
           (a->kind != MESSAGE_REPLY || same_result(&a->result, &b->result)) &&
           a->numbers.from == b->numbers.from && a->numbers.to == b->numbers.to &&
           a->space.total == b->space.total && a->space.left == b->space.left &&
           a->space.state == b->space.state && a->space.limits == b->space.limits &&
           a->space.has_quotas == b->space.has_quotas && same_lists(a, b) &&
           same_bytes(a->head, b->head) && same_bytes(a->text, b->text) &&
           a->all_references == b->all_references && same_bytes(a->references, b->references) &&
           a->near_trees_hash == b->near_trees_hash && same_bytes(a->near_trees, b->near_trees) &&
           same_position(&a->position, &b->position) && same_bytes(a->body, b->body) &&
           same_bytes(a->payload, b->payload);
}

bool sample_equal(const struct message *a, const struct message *b)
{
    struct wire_head first, second;
    wire_head_of(a, &first);
    wire_head_of(b, &second);
    return same_head(&first, &second);
}
