/* SPDX-License-Identifier: MIT
 *
 * chunk.c: extents, chunk records, the packets of chunk servers, references, and the names of
 * copies. What is accepted is within its limits, and encodes to what decodes alike.
 */
#include <string.h>

#include "core/base/assert.h"
#include "core/chunk/copy_file.h"
#include "core/chunk/reference.h"
#include "fuzz.h"

static bool same(struct bytes a, struct bytes b)
{
    return a.len == b.len && (!a.len || memcmp(a.data, b.data, a.len) == 0);
}

/* The last page, then the value. */
static void try_extent(struct bytes bytes, struct arena *arena)
{
    struct cursor c = cursor_over(bytes.data, bytes.len);
    struct object_key key = key_extent(2, get_u64(&c));
    struct bytes value = {c.at, cursor_left(&c)};
    struct extent extent;
    if (c.bad || extent_decode(&key, value, &extent) != OK)
        return;
    INVARIANT(extent_end(&extent) == key.sub + 1);
    INVARIANT(extent_part(&extent, key.sub, key.sub + 1).offset + PAGE_BYTES <= CHUNK_BYTES_MAX);
    INVARIANT(same(extent_encode(&extent, arena), value));
}

static void try_record(struct bytes bytes, struct arena *arena)
{
    struct chunk_record record;
    if (chunk_record_decode(1, bytes, &record) != OK)
        return;
    INVARIANT((!record.live || record.length) && chunk_copy_pages(&record) <= CHUNK_PAGES_MAX);
    struct bytes once = chunk_record_encode(&record, arena);
    INVARIANT(chunk_record_decode(1, once, &record) == OK);
    INVARIANT(same(chunk_record_encode(&record, arena), once));
}

static void try_packet(struct bytes bytes, struct arena *arena)
{
    const struct bytes none = {0};
    struct chunk_packet packet;
    if (chunk_packet_decode(bytes, none, arena, &packet) != OK)
        return;
    INVARIANT(packet.page % CHUNK_PAGES_MAX + packet.pages <= CHUNK_PAGES_MAX);
    struct bytes once = chunk_packet_encode(&packet, arena);
    INVARIANT(chunk_packet_decode(once, none, arena, &packet) == OK);
    INVARIANT(same(chunk_packet_encode(&packet, arena), once));
}

static void try_references(struct bytes bytes, struct arena *arena)
{
    struct chunk_references all;
    if (chunk_references_decode(bytes, arena, &all) != OK)
        return;
    for (uint32_t i = 0; i < all.count; i++) {
        const struct chunk_reference *one = &all.items[i];
        INVARIANT(one->at + one->length <= (i + 1 < all.count ? one[1].at : all.length));
        INVARIANT(chunk_pages_over(one->offset, one->length) <= CHUNK_IO_PAGES);
    }
    struct bytes once = chunk_references_encode(&all, arena);
    INVARIANT(chunk_references_decode(once, arena, &all) == OK);
    INVARIANT(same(chunk_references_encode(&all, arena), once));
}

static void try_name(struct bytes bytes, struct arena *arena)
{
    const char *text = arena_copy(arena, bytes.data, bytes.len);
    struct chunk_name name;
    char path[COPY_PATH_MAX];
    if (!copy_name_parse(text, &name))
        return;
    copy_path(&(struct copy_files){.disk = "/disk"}, name, path);
    INVARIANT(strcmp(strrchr(path, '/') + 1, text) == 0);
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    struct bytes bytes = {data, size};
    struct arena arena;
    arena_init(&arena);
    try_extent(bytes, &arena);
    try_record(bytes, &arena);
    try_packet(bytes, &arena);
    try_references(bytes, &arena);
    try_name(bytes, &arena);
    arena_free(&arena);
    return 0;
}

size_t fuzz_seed(unsigned number, uint8_t *out)
{
    static const struct chunk_name names[] = {{5, 5}, {7, 9}};
    const struct chunk_record record = {.ino = 2,
                                        .length = 8192,
                                        .live = 1,
                                        .copy_count = 2,
                                        .copies = {{5, 1, 0, 0, 1}, {9, 2, 1, 1, 0}}};
    const struct chunk_packet packet = {.op = CHUNK_DELETE,
                                        .page = 3,
                                        .pages = 2,
                                        .names = names,
                                        .name_count = 2,
                                        .total = 9,
                                        .source = {4, 2, 1, 0, 0},
                                        .disks = (const uint32_t[]){7},
                                        .disk_count = 1,
                                        .chain = record.copies,
                                        .chain_count = 2};
    struct arena arena;
    uint8_t *at = out;
    arena_init(&arena);
    if (number == 0) {
        bytes_copy(&at, (struct bytes){(const uint8_t[8]){200}, 8});
        bytes_copy(&at, extent_encode(&(struct extent){.pages = 9, .offset = 4096}, &arena));
    } else if (number == 1) {
        bytes_copy(&at, chunk_record_encode(&record, &arena));
    } else if (number == 2) {
        bytes_copy(&at, chunk_packet_encode(&packet, &arena));
    } else if (number == 3) {
        bytes_copy(&at, bytes_from("0123456789abcdef-fedcba9876543210"));
    } else if (number == 4) {
        struct chunk_record coded = record;
        coded.encoding = CHUNK_CODED;
        coded.data = 1;
        bytes_copy(&at, chunk_record_encode(&coded, &arena));
    } else if (number == 5) {
        const struct chunk_record object = {
            .length = 8192, .encoding = CHUNK_IN_S3, .object = 7, .store = "archive"};
        bytes_copy(&at, chunk_record_encode(&object, &arena));
    } else if (number == 6) {
        const struct chunk_reference items[] = {{1, 4096, 5, 77, 2, record.copies},
                                                {8192, 9, 7, 0, 0, NULL}};
        bytes_copy(&at,
                   chunk_references_encode(&(struct chunk_references){9000, 1, 2, items}, &arena));
    }
    arena_free(&arena);
    return (size_t)(at - out);
}
