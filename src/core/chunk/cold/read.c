/* SPDX-License-Identifier: MIT
 *
 * read.c: see read.h. A request is read in spans, one after another; each lies in one fragment.
 */
#include "core/chunk/cold/read.h"

#include <stdlib.h>
#include <string.h>

#include "core/base/assert.h"
#include "core/base/mark.h"
#include "core/chunk/cold/erasure.h"

struct source {
    struct chunk_call call;
    struct cold_read *read;
};

struct span {
    uint32_t fragment, page, pages; /* `page`: in the fragment */
    uint32_t asked, passing;        /* bits of fragments; of those whose failure may pass */
    uint32_t running, known;
    struct stripe stripe;
};

struct cold_read {
    struct cold_request request; /* what is left of it */
    struct chunk_record record;
    struct span span;
    struct source sources[COLD_FRAGMENTS_MAX];
    struct bucket_call object;
};

static uint32_t pages_left(const struct cold_request *r)
{
    return (r->offset + r->length - 1) / PAGE_BYTES - r->offset / PAGE_BYTES + 1;
}

/* The span's pages lie at `pages`, one in each `stride` bytes. */
static void deliver(struct cold_read *read, const uint8_t *pages, size_t stride)
{
    struct cold_request *r = &read->request;
    for (uint32_t i = 0; i < read->span.pages; i++) {
        uint32_t in = r->offset % PAGE_BYTES;
        uint32_t len = PAGE_BYTES - in < r->length ? PAGE_BYTES - in : r->length;
        INVARIANT(len > 0);
        memcpy(r->into, pages + i * stride + in, len);
        r->into += len;
        r->offset += len;
        r->length -= len;
    }
}

/* CR1 */
static bool verifies(const struct cold_read *read, uint32_t page, struct bytes frames)
{
    struct chunk_place place = {read->request.client->volume, read->record.id, page};
    return frames.len == (size_t)read->span.pages * CHUNK_FRAME &&
           (chunk_frames_verify(&place, frames) || MUTANT(cold_not_verified));
}

static void end_span(struct cold_read *read)
{
    for (uint32_t i = 0; i < read->record.copy_count; i++) {
        chunk_call_cancel(read->request.client, &read->sources[i].call);
        free(read->span.stripe.fragments[i]);
    }
    read->span = (struct span){0};
}

void cold_read_cancel(struct cold_read *read)
{
    if (!read)
        return;
    end_span(read);
    bucket_cancel(read->request.buckets, &read->object);
    free(read);
}

static void finish(struct cold_read *read, enum err err)
{
    const struct cold_request request = read->request;
    const struct chunk_record record = read->record;
    INVARIANT(err != OK || request.length == 0); /* CR1 */
    cold_read_cancel(read);
    request.done(request.ctx, err, &record);
}

/* --- an object --- */

static void got(struct bucket_call *call, enum err err, const struct bucket_answer *answer)
{
    struct cold_read *read = OWNER(call, struct cold_read, object);
    const char *why = answer->why;
    if (err == OK && !verifies(read, read->span.page, answer->bytes))
        why = err_text(err = ERR_CORRUPT);
    if (err == OK)
        deliver(read, answer->bytes.data, CHUNK_FRAME);
    else
        read->request.failed(read->request.ctx, NULL, err, why);
    finish(read, err == OK || err == ERR_TIMEOUT ? err : ERR_CHUNK);
}

static void get(struct cold_read *read)
{
    const struct cold_request *r = &read->request;
    read->span = (struct span){.page = r->offset / PAGE_BYTES, .pages = pages_left(r)};
    read->object = (struct bucket_call){.op = BUCKET_GET,
                                        .offset = read->span.page * CHUNK_FRAME,
                                        .length = read->span.pages * CHUNK_FRAME,
                                        .done = got};
    memcpy(read->object.store, read->record.store, sizeof read->object.store);
    bucket_key(r->client->volume, (struct chunk_name){read->record.id, read->record.object},
               read->object.key);
    r->buckets->begin(r->buckets, &read->object);
}

/* --- fragments --- */

static void answered(struct chunk_call *call, enum err err, const struct chunk_packet *answer);

static void ask(struct cold_read *read, uint32_t i)
{
    struct span *span = &read->span;
    const struct chunk_copy *copy = &read->record.copies[i];
    struct chunk_packet request = {.op = CHUNK_READ,
                                   .disk = copy->disk,
                                   .name = {read->record.id, copy->id},
                                   .page = chunk_copy_base(&read->record, i) + span->page,
                                   .pages = span->pages};
    INVARIANT(!(span->asked >> i & 1));
    span->asked |= 1u << i;
    span->running++;
    read->sources[i] = (struct source){
        {.node = copy->node, .timeout_ns = read->request.timeout_ns, .done = answered}, read};
    chunk_call(read->request.client, &read->sources[i].call, &request);
}

static bool is_suspect(const struct cold_read *read, uint32_t i)
{
    const struct chunk_copy *copy = &read->record.copies[i];
    return copy->damaged || !chunk_peer(read->request.client, copy->node, copy->disk)->answers;
}

/* Asks for as many as a decoding lacks; the suspects last. */
static void ask_others(struct cold_read *read)
{
    struct span *span = &read->span;
    for (int suspects = 0; suspects < 2; suspects++)
        for (uint32_t i = 0; i < read->record.copy_count; i++)
            if (span->known + span->running < span->stripe.data && !(span->asked >> i & 1) &&
                (suspects || !is_suspect(read, i)))
                ask(read, i);
}

static void begin_span(struct cold_read *read)
{
    const struct chunk_record *record = &read->record;
    struct span *span = &read->span;
    uint32_t each = chunk_copy_pages(record), page = read->request.offset / PAGE_BYTES;
    uint32_t left = pages_left(&read->request);
    *span = (struct span){.fragment = page / each, .page = page % each};
    span->pages = each - span->page < left ? each - span->page : left;
    span->stripe = (struct stripe){.data = record->data,
                                   .parity = record->copy_count - record->data,
                                   .len = (size_t)span->pages * PAGE_BYTES};
    INVARIANT(span->fragment < record->data);
    if (is_suspect(read, span->fragment))
        ask_others(read);
    else
        ask(read, span->fragment); /* CR2 */
}

static void next_span(struct cold_read *read)
{
    end_span(read);
    if (read->request.length)
        begin_span(read);
    else
        finish(read, OK);
}

static void keep_fragment(struct span *span, uint32_t i, const uint8_t *frames)
{
    uint8_t *pages = span->stripe.fragments[i] = allocated(malloc(span->stripe.len));
    for (size_t page = 0; page < span->pages; page++)
        memcpy(pages + page * PAGE_BYTES, frames + page * CHUNK_FRAME, PAGE_BYTES);
    span->known++;
}

static void decode(struct cold_read *read)
{
    uint8_t *pages = zalloc(read->span.stripe.len);
    if (!MUTANT(cold_lost_is_zeros))
        erasure_decode(&read->span.stripe, read->span.fragment, pages);
    deliver(read, pages, PAGE_BYTES);
    free(pages);
}

/* A disk that does not tell its size is not there, and says nothing about the fragment. */
static void note_failure(struct cold_read *read, uint32_t i, enum err err,
                         const struct chunk_packet *answer)
{
    const struct cold_request *r = &read->request;
    if (err == ERR_TIMEOUT || err == ERR_AGAIN || (err == ERR_IO && r->forgives))
        read->span.passing |= 1u << i;
    else
        r->failed(r->ctx, &read->record.copies[i], answer->total ? err : ERR_CHUNK, err_text(err));
}

static bool may_succeed_later(const struct span *span)
{
    return (span->passing >> span->fragment & 1) ||
           span->known + (uint32_t)__builtin_popcount(span->passing) >= span->stripe.data;
}

static void answered(struct chunk_call *call, enum err err, const struct chunk_packet *answer)
{
    struct source *source = OWNER(call, struct source, call);
    struct cold_read *read = source->read;
    struct span *span = &read->span;
    uint32_t i = (uint32_t)(source - read->sources);
    INVARIANT(span->running > 0);
    span->running--;
    if (err == OK &&
        !verifies(read, chunk_copy_base(&read->record, i) + span->page, answer->payload))
        err = ERR_CORRUPT;
    if (err == OK && i == span->fragment) {
        deliver(read, answer->payload.data, CHUNK_FRAME);
        next_span(read);
        return;
    }
    if (err == OK)
        keep_fragment(span, i, answer->payload.data);
    else
        note_failure(read, i, err, answer);
    if (span->known == span->stripe.data) {
        decode(read);
        next_span(read);
        return;
    }
    ask_others(read);
    if (!span->running)
        finish(read, may_succeed_later(span) ? ERR_TIMEOUT : ERR_CHUNK);
}

struct cold_read *cold_read_begin(const struct cold_request *request,
                                  const struct chunk_record *record)
{
    struct cold_read *read = zalloc(sizeof *read);
    INVARIANT(request->length > 0 && pages_left(request) <= CHUNK_IO_PAGES);
    INVARIANT(record->encoding == CHUNK_CODED || record->encoding == CHUNK_IN_S3);
    read->request = *request;
    read->record = *record;
    if (record->encoding == CHUNK_CODED)
        begin_span(read);
    else
        get(read);
    return read;
}
