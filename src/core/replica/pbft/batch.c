/* SPDX-License-Identifier: MIT
 *
 * batch.c: see batch.h. Little endian: height 8, chain 32, time 8, proposer 1, flags 1 (1: tidies,
 * 2: full, 4: forks, 8: budgeted), count 2; of each item kind 1, length 4 and its bytes.
 */
#include "core/replica/pbft/batch.h"

#include <stdlib.h>

#include "core/base/assert.h"

#define HEAD (8u + SIGN_DIGEST + 8u + 1u + 1u + 2u)

static struct sheet *sheet_room(size_t len)
{
    struct sheet *sheet = allocated(malloc(sizeof *sheet + len));
    sheet->refs = 1;
    sheet->len = len;
    return sheet;
}

static void seal(struct signer *signer, struct sheet *sheet)
{
    struct bytes all = {sheet->bytes, sheet->len};
    signer->ops->digest(signer, &all, 1, sheet->digest);
}

struct sheet *sheet_new(struct signer *signer, struct bytes bytes)
{
    struct sheet *sheet = sheet_room(bytes.len);
    if (bytes.len)
        memcpy(sheet->bytes, bytes.data, bytes.len);
    seal(signer, sheet);
    return sheet;
}

struct sheet *sheet_of(struct signer *signer, const struct batch *batch)
{
    size_t len = HEAD;
    for (uint32_t i = 0; i < batch->count; i++)
        len += 5 + batch->items[i].bytes.len;
    struct sheet *sheet = sheet_room(len);
    struct cursor c = cursor_over(sheet->bytes, len);
    put_u64(&c, batch->height);
    put_bytes(&c, batch->chain, SIGN_DIGEST);
    put_u64(&c, (uint64_t)batch->time);
    put_u8(&c, (uint8_t)batch->proposer);
    put_u8(&c,
           (uint8_t)(batch->tidies | batch->full << 1 | batch->forks << 2 | batch->budgeted << 3));
    put_u16(&c, (uint16_t)batch->count);
    for (uint32_t i = 0; i < batch->count; i++) {
        put_u8(&c, (uint8_t)batch->items[i].kind);
        put_u32(&c, (uint32_t)batch->items[i].bytes.len);
        put_bytes(&c, batch->items[i].bytes.data, batch->items[i].bytes.len);
    }
    INVARIANT(!c.bad && cursor_left(&c) == 0);
    seal(signer, sheet);
    return sheet;
}

struct sheet *sheet_ref(struct sheet *sheet)
{
    if (sheet)
        sheet->refs++;
    return sheet;
}

void sheet_unref(struct sheet *sheet)
{
    if (sheet && --sheet->refs == 0)
        free(sheet);
}

enum err batch_read(const struct sheet *sheet, struct batch *out)
{
    struct cursor c = cursor_over(sheet->bytes, sheet->len);
    if (sheet->len < HEAD)
        return ERR_DECODE;
    out->height = get_u64(&c);
    memcpy(out->chain, get_bytes(&c, SIGN_DIGEST), SIGN_DIGEST);
    out->time = (int64_t)get_u64(&c);
    out->proposer = get_u8(&c);
    uint8_t flags = get_u8(&c);
    out->tidies = flags & 1;
    out->full = flags & 2;
    out->forks = flags & 4;
    out->budgeted = flags & 8;
    out->count = get_u16(&c);
    if (flags > 15 || out->count > BATCH_ITEMS || out->time <= 0 || !out->height)
        return ERR_DECODE;
    for (uint32_t i = 0; i < out->count; i++) {
        uint8_t kind = get_u8(&c);
        uint32_t len = get_u32(&c);
        const uint8_t *data = get_bytes(&c, len);
        if (c.bad || (kind != ITEM_LETTER && kind != ITEM_PROOF))
            return ERR_DECODE;
        out->items[i] = (struct batch_item){(enum item_kind)kind, {data, len}};
    }
    return c.bad || cursor_left(&c) ? ERR_DECODE : OK;
}
