/* SPDX-License-Identifier: MIT
 *
 * cast_wire.c: what members say, and views, as bytes. See cast_private.h.
 *
 * Law
 *   CW1  What is decoded is encoded to the same bytes again.
 */
#include "core/multicast/cast_private.h"

static void put_vector(struct cursor *cur, const uint64_t *values, uint32_t count)
{
    for (uint32_t i = 0; i < count; i++)
        put_u64(cur, values[i]);
}

static void get_vector(struct cursor *cur, uint64_t *values, uint32_t count)
{
    for (uint32_t i = 0; i < count; i++)
        values[i] = get_u64(cur);
}

static void put_count(struct cursor *cur, uint32_t count)
{
    INVARIANT(count <= GROUP_MAX);
    put_u8(cur, (uint8_t)count);
}

/* At most `most`; else the cursor is bad. */
static uint32_t get_below(struct cursor *cur, uint32_t most)
{
    uint32_t value = get_u8(cur);
    if (value <= most)
        return value;
    cur->bad = true;
    return 0;
}

static bool get_flag(struct cursor *cur)
{
    return get_below(cur, 1) == 1;
}

/* --- entries --- */

static void put_said(struct cursor *cur, const struct said *said, uint32_t count)
{
    put_u8(cur, said->verdict);
    if (said->verdict) {
        put_u64(cur, said->about);
        put_u64(cur, said->rank.count);
        put_u8(cur, (uint8_t)said->rank.by);
        return;
    }
    put_u8(cur, (uint8_t)said->origin);
    put_u64(cur, said->number);
    put_vector(cur, said->past, count);
}

static void get_said(struct cursor *cur, struct said *said, uint32_t count)
{
    said->verdict = get_flag(cur);
    if (said->verdict) {
        said->about = get_u64(cur);
        said->rank.count = get_u64(cur);
        said->rank.by = get_below(cur, GROUP_MAX - 1);
        return;
    }
    said->origin = get_below(cur, GROUP_MAX - 1);
    said->number = get_u64(cur);
    get_vector(cur, said->past, count);
}

/* --- messages --- */

size_t speech_encode(const struct speech *m, uint8_t *out)
{
    struct cursor cur = cursor_over(out, SPEECH_HEAD_MAX);
    put_u8(&cur, (uint8_t)m->kind);
    put_u64(&cur, m->view);
    put_u64(&cur, m->life);
    put_count(&cur, m->count);
    switch (m->kind) {
    case SPEECH_SAY:
        put_u8(&cur, (uint8_t)m->stream);
        put_u64(&cur, m->at);
        put_u64(&cur, m->sure);
        put_said(&cur, &m->said, m->count);
        break;
    case SPEECH_HAVE:
        put_vector(&cur, m->have, m->count);
        put_vector(&cur, m->done, m->count);
        put_u32(&cur, m->missing);
        put_u8(&cur, m->settled);
        break;
    case SPEECH_GIVE:
        put_u64(&cur, m->at);
        break;
    case SPEECH_RANK:
        put_u64(&cur, m->at);
        put_u64(&cur, m->sure);
        break;
    case SPEECH_WANT:
        put_u8(&cur, (uint8_t)m->stream);
        put_u64(&cur, m->at);
        break;
    case SPEECH_STATE:
    case SPEECH_CUT:
        put_vector(&cur, m->have, m->count);
        put_u64(&cur, m->attempt);
        break;
    case SPEECH_SHUT:
    case SPEECH_FULL:
        put_u64(&cur, m->attempt);
        break;
    default:
        break;
    }
    INVARIANT(!cur.bad);
    return SPEECH_HEAD_MAX - cursor_left(&cur);
}

static void get_body(struct cursor *cur, struct speech *m)
{
    switch (m->kind) {
    case SPEECH_SAY:
        m->stream = get_below(cur, GROUP_MAX - 1);
        m->at = get_u64(cur);
        m->sure = get_u64(cur);
        get_said(cur, &m->said, m->count);
        break;
    case SPEECH_HAVE:
        get_vector(cur, m->have, m->count);
        get_vector(cur, m->done, m->count);
        m->missing = get_u32(cur);
        m->settled = get_flag(cur);
        break;
    case SPEECH_GIVE:
        m->at = get_u64(cur);
        break;
    case SPEECH_RANK:
        m->at = get_u64(cur);
        m->sure = get_u64(cur);
        break;
    case SPEECH_WANT:
        m->stream = get_below(cur, GROUP_MAX - 1);
        m->at = get_u64(cur);
        break;
    case SPEECH_STATE:
    case SPEECH_CUT:
        get_vector(cur, m->have, m->count);
        m->attempt = get_u64(cur);
        break;
    case SPEECH_SHUT:
    case SPEECH_FULL:
        m->attempt = get_u64(cur);
        break;
    default:
        break;
    }
}

bool speech_decode(struct bytes bytes, struct speech *out)
{
    struct cursor cur = cursor_over(bytes.data, bytes.len);
    uint32_t kind = get_u8(&cur);
    *out = (struct speech){.kind = (enum speech_kind)kind};
    if (kind == 0 || kind >= SPEECH_KINDS)
        return false;
    out->view = get_u64(&cur);
    out->life = get_u64(&cur);
    out->count = get_below(&cur, GROUP_MAX);
    get_body(&cur, out);
    if (kind == SPEECH_SAY || kind == SPEECH_GIVE) {
        out->bytes.len = cursor_left(&cur);
        out->bytes.data = get_bytes(&cur, out->bytes.len);
    }
    return !cur.bad && cursor_left(&cur) == 0 && out->bytes.len <= CAST_BYTES_MAX;
}

/* --- views --- */

size_t cast_view_encode(const struct cast_view *view, uint8_t out[CAST_VIEW_MAX])
{
    struct cursor cur = cursor_over(out, CAST_VIEW_MAX);
    put_u64(&cur, view->number);
    put_count(&cur, view->count);
    for (uint32_t i = 0; i < view->count; i++) {
        put_u32(&cur, view->members[i].node);
        put_u64(&cur, view->members[i].life);
    }
    put_vector(&cur, view->said, view->count);
    put_u8(&cur, (uint8_t)view->speaker);
    put_count(&cur, view->cut_count);
    put_vector(&cur, view->cut, view->cut_count);
    put_u8(&cur, view->lapse);
    INVARIANT(!cur.bad);
    return CAST_VIEW_MAX - cursor_left(&cur);
}

static bool is_sound(const struct cast_view *view)
{
    if (view->number == 0 || view->count == 0 || view->speaker >= view->count ||
        view->members[0].life == 0)
        return false;
    for (uint32_t i = 1; i < view->count; i++)
        if (view->members[i].node <= view->members[i - 1].node || view->members[i].life == 0)
            return false;
    return true;
}

bool cast_view_decode(struct bytes bytes, struct cast_view *out)
{
    struct cursor cur = cursor_over(bytes.data, bytes.len);
    struct cast_view view = {.number = get_u64(&cur)};
    view.count = get_below(&cur, GROUP_MAX);
    for (uint32_t i = 0; i < view.count; i++) {
        view.members[i].node = get_u32(&cur);
        view.members[i].life = get_u64(&cur);
    }
    get_vector(&cur, view.said, view.count);
    view.speaker = get_u8(&cur);
    view.cut_count = get_below(&cur, GROUP_MAX);
    get_vector(&cur, view.cut, view.cut_count);
    view.lapse = get_flag(&cur);
    if (cur.bad || cursor_left(&cur) || !is_sound(&view))
        return false;
    *out = view;
    return true;
}
