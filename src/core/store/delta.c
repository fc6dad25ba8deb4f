/* SPDX-License-Identifier: MIT
 *
 * delta.c: see delta.h. Nothing that was sent is believed.
 */
#include "core/store/delta.h"

#include <stdlib.h>
#include <string.h>

#include "core/base/grow.h"
#include "core/store/store_private.h"

#define HASH_SEED 1u /* not that of the pages' checksums */

struct completion {
    struct store_read read;
    struct store_delta *delta;
    uint8_t *head, *payload;
    uint64_t hash;
    struct store_range *ranges; /* of the omitted pages */
    uint32_t range_count, range_room;
};

/* Goes through the pages of the whole payload. */
struct spreading {
    struct completion *completion;
    struct bytes sent, map; /* sent: the bytes that have not been placed yet */
    uint32_t page, at;
    bool bad;
};

uint64_t delta_hash(struct bytes payload)
{
    return checksum64(payload.data, payload.len, HASH_SEED);
}

static void want_page(struct completion *c, const struct store_range *page)
{
    struct store_range *last = c->range_count ? &c->ranges[c->range_count - 1] : NULL;
    if (last && object_key_equal(&last->block, &page->block) &&
        stamp_compare(last->at, page->at) == 0 && last->offset + last->length == page->offset &&
        last->into + last->length == page->into) {
        last->length += page->length;
        return;
    }
    c->ranges = grow(c->ranges, c->range_count, &c->range_room, sizeof *c->ranges);
    c->ranges[c->range_count++] = *page;
}

static void spread_entry(void *ctx, const struct entry *entry)
{
    struct spreading *s = ctx;
    struct completion *c = s->completion;
    for (uint32_t done = 0; done < entry_payload(entry) && !s->bad; done += PAGE_BYTES, s->page++) {
        const uint32_t rest = entry->length - done, len = rest < PAGE_BYTES ? rest : PAGE_BYTES;
        INVARIANT(s->at + len <= c->delta->whole.payload.len); /* record_decode has seen to it */
        if (s->page / 8 < s->map.len && s->map.data[s->page / 8] >> s->page % 8 & 1) {
            want_page(c, &(struct store_range){.block = entry->key,
                                               .offset = entry->first_page * PAGE_BYTES + done,
                                               .length = len,
                                               .into = c->payload + s->at,
                                               .at = entry->stamp});
        } else if (len <= s->sent.len) {
            memcpy(c->payload + s->at, s->sent.data, len);
            s->sent = (struct bytes){s->sent.data + len, s->sent.len - len};
        } else {
            s->bad = true;
        }
        s->at += len;
    }
}

static enum err spread(struct completion *c, struct bytes sent, struct bytes map)
{
    const struct store_shipped *whole = &c->delta->whole;
    const struct record_in in = {.frame = {.head_len = (uint32_t)whole->head.len,
                                           .payload_len = (uint32_t)whole->payload.len,
                                           .flags = FRAME_ADOPTED},
                                 .head = whole->head.data};
    struct spreading s = {.completion = c, .sent = sent, .map = map};
    struct arena arena;
    arena_init(&arena);
    enum err err = record_decode(&in, &arena, spread_entry, &s);
    arena_free(&arena);
    return err || s.bad || s.sent.len || s.at != whole->payload.len ? ERR_DECODE : OK;
}

/* DL1 */
static void verify(struct completion *c)
{
    c->delta->err = c->read.err;
    if (!c->read.err && delta_hash(c->delta->whole.payload) != c->hash)
        c->delta->err = ERR_STALE;
}

static void pages_read(struct store_read *read)
{
    struct completion *c = OWNER(read, struct completion, read);
    verify(c);
    c->delta->done(c->delta);
}

bool store_delta_complete(struct store *store, struct store_delta *delta,
                          const struct store_shipped *sent, const struct omitted_pages *omitted)
{
    const uint64_t len = (uint64_t)sent->payload.len + omitted->bytes;
    INVARIANT(!delta->impl);
    delta->err = ERR_LIMIT;
    if (len > store->limits.segment_bytes || sent->head.len > store->limits.segment_bytes)
        return true;
    struct completion *c = delta->impl = zalloc(sizeof *c);
    uint8_t *at = c->head = allocated(malloc(sent->head.len + 1));
    c->payload = allocated(malloc(len + 1));
    c->delta = delta;
    c->hash = omitted->hash;
    delta->whole = (struct store_shipped){bytes_copy(&at, sent->head), {c->payload, len}, NULL};
    delta->err = spread(c, sent->payload, omitted->map);
    if (delta->err)
        return true;
    c->read = (struct store_read){
        .at = STAMP_MAX, .ranges = c->ranges, .count = c->range_count, .done = pages_read};
    if (!store_read(store, &c->read))
        return false;
    verify(c);
    return true;
}

void store_delta_free(struct store_delta *delta)
{
    struct completion *c = delta->impl;
    if (!c)
        return;
    free(c->head);
    free(c->payload);
    free(c->ranges);
    free(c);
    delta->impl = NULL;
}
