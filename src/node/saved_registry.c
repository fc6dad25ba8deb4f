/* SPDX-License-Identifier: MIT
 *
 * saved_registry.c: see saved_registry.h. The format, in little-endian numbers:
 *
 *     "PFSREG1\n", cell (16), revision (8), time (8), count (4)
 *     for each key: revision (8), key length (1), value length (4), key, value
 *     XXH3 of all that (8)
 */
#include "node/saved_registry.h"

#include <errno.h>
#include <limits.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>

#include "core/base/assert.h"
#include "core/base/hex.h"

#define MAGIC          "PFSREG1\n"
#define MAGIC_BYTES    (sizeof MAGIC - 1)
#define HEADER_BYTES   (MAGIC_BYTES + 36)
#define ITEM_BYTES     13u
#define CHECKSUM_BYTES 8u
#define FILE_MAX       ((off_t)512 << 20) /* twice etcd's quota */

struct bytes saved_registry_encode(const struct saved_registry *saved, struct arena *arena)
{
    size_t len = HEADER_BYTES + CHECKSUM_BYTES;
    for (size_t i = 0; i < saved->count; i++)
        len += ITEM_BYTES + strlen(saved->items[i].key) + saved->items[i].value.len;
    uint8_t *data = arena_alloc(arena, len);
    struct cursor out = cursor_over(data, len);
    put_bytes(&out, MAGIC, MAGIC_BYTES);
    put_bytes(&out, saved->cell, sizeof saved->cell);
    put_u64(&out, saved->revision);
    put_u64(&out, (uint64_t)saved->saved_ns);
    put_u32(&out, (uint32_t)saved->count);
    for (size_t i = 0; i < saved->count; i++) {
        const struct registry_item *item = &saved->items[i];
        size_t key_len = strlen(item->key);
        INVARIANT(key_len <= REGISTRY_KEY_MAX);
        INVARIANT(i == 0 || strcmp(item[-1].key, item->key) < 0); /* SR2 */
        put_u64(&out, item->revision);
        put_u8(&out, (uint8_t)key_len);
        put_u32(&out, (uint32_t)item->value.len);
        put_bytes(&out, item->key, key_len);
        put_bytes(&out, item->value.data, item->value.len);
    }
    put_u64(&out, checksum64(data, len - CHECKSUM_BYTES, 0));
    INVARIANT(!out.bad && cursor_left(&out) == 0);
    return (struct bytes){data, len};
}

static bool decode_item(struct cursor *in, struct arena *arena, struct registry_item *item)
{
    item->revision = get_u64(in);
    size_t key_len = get_u8(in);
    size_t value_len = get_u32(in);
    const uint8_t *key = get_bytes(in, key_len);
    const uint8_t *value = get_bytes(in, value_len);
    if (in->bad || key_len == 0 || memchr(key, 0, key_len))
        return false;
    item->key = arena_copy(arena, key, key_len);
    item->value = (struct bytes){arena_copy(arena, value, value_len), value_len};
    return true;
}

/* SR1 */
static bool is_intact(struct bytes data)
{
    if (data.len < HEADER_BYTES + CHECKSUM_BYTES || memcmp(data.data, MAGIC, MAGIC_BYTES) != 0)
        return false;
    struct cursor end = cursor_over(data.data + data.len - CHECKSUM_BYTES, CHECKSUM_BYTES);
    return get_u64(&end) == checksum64(data.data, data.len - CHECKSUM_BYTES, 0);
}

enum err saved_registry_decode(struct bytes data, struct arena *arena, struct saved_registry *out)
{
    struct saved_registry saved = {.count = 0};
    *out = saved;
    if (!is_intact(data))
        return ERR_DECODE;
    struct cursor in = cursor_over(data.data, data.len - CHECKSUM_BYTES);
    get_bytes(&in, MAGIC_BYTES);
    memcpy(saved.cell, get_bytes(&in, sizeof saved.cell), sizeof saved.cell);
    saved.revision = get_u64(&in);
    saved.saved_ns = (int64_t)get_u64(&in);
    saved.count = get_u32(&in);
    if (saved.count > cursor_left(&in) / ITEM_BYTES)
        return ERR_DECODE;
    saved.items = ARENA_ARRAY(arena, struct registry_item, saved.count + 1);
    for (size_t i = 0; i < saved.count; i++)
        if (!decode_item(&in, arena, &saved.items[i]) ||
            (i > 0 && strcmp(saved.items[i - 1].key, saved.items[i].key) >= 0))
            return ERR_DECODE;
    if (cursor_left(&in) > 0)
        return ERR_DECODE;
    *out = saved;
    return OK;
}

static enum err read_file(FILE *file, struct arena *arena, struct saved_registry *out)
{
    struct stat st;
    if (fstat(fileno(file), &st) != 0)
        return ERR_IO;
    if (st.st_size > FILE_MAX)
        return ERR_DECODE;
    size_t len = (size_t)st.st_size;
    uint8_t *data = zalloc(len + 1);
    enum err err = fread(data, 1, len, file) == len
                       ? saved_registry_decode((struct bytes){data, len}, arena, out)
                       : ERR_IO;
    free(data);
    return err;
}

enum err saved_registry_load(const char *home, const char *name, struct arena *arena,
                             struct saved_registry *out, struct store_error *error)
{
    char path[PATH_MAX + 64];
    *out = (struct saved_registry){.count = 0};
    snprintf(path, sizeof path, "%s/%s", home, name);
    FILE *file = fopen(path, "re");
    enum err err = file ? read_file(file, arena, out) : err_from_errno(errno);
    if (file)
        fclose(file);
    if (err == OK)
        return OK;
    return err_say(error, err, "cannot read %.300s: %s.", path,
                   err == ERR_DECODE ? "it is damaged" : err_text(err));
}
