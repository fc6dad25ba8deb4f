/* SPDX-License-Identifier: MIT
 *
 * request.c: a rule and its words as bytes.
 */
#include "core/rule/request.h"
#include "core/base/assert.h"

/* Stored rules in the first form were written for a subset of Lua, and run like the others. */
enum { FORM_SUBSET = 1, FORM_LUA };

static void put_text(struct cursor *c, struct bytes text)
{
    put_u32(c, (uint32_t)text.len);
    put_bytes(c, text.data, text.len);
}

struct bytes rule_pack(const struct rule_request *request, struct arena *arena)
{
    size_t room = 13 + request->text.len + request->told.len;
    for (uint32_t i = 0; i < request->count; i++)
        room += 4 + request->words[i].len;
    struct cursor c = cursor_over(arena_alloc(arena, room), room);
    const uint8_t *start = c.at;
    put_u8(&c, FORM_LUA);
    put_text(&c, request->text);
    put_text(&c, request->told);
    put_u32(&c, request->count);
    for (uint32_t i = 0; i < request->count; i++)
        put_text(&c, request->words[i]);
    INVARIANT(!c.bad && cursor_left(&c) == 0);
    return (struct bytes){start, room};
}

static struct bytes get_text(struct cursor *c)
{
    static const uint8_t nothing[1];
    uint32_t len = get_u32(c);
    const uint8_t *data = get_bytes(c, len);
    return data ? (struct bytes){data, len} : (struct bytes){nothing, 0};
}

enum err rule_unpack(struct bytes bytes, struct rule_request *out)
{
    struct cursor c = cursor_over(bytes.data, bytes.len);
    uint8_t form = get_u8(&c);
    size_t all = 0;
    *out = (struct rule_request){.text = get_text(&c)};
    out->told = get_text(&c);
    out->count = get_u32(&c);
    if (c.bad || out->count > RULE_WORDS_MAX)
        return ERR_DECODE;
    for (uint32_t i = 0; i < out->count; i++) {
        out->words[i] = get_text(&c);
        all += out->words[i].len;
    }
    bool fits = out->text.len <= RULE_TEXT_MAX && out->told.len <= RULE_ANSWER_MAX &&
                all <= RULE_WORDS_BYTES;
    bool known = form == FORM_SUBSET || form == FORM_LUA;
    return c.bad || cursor_left(&c) || !known || !fits ? ERR_DECODE : OK;
}

enum err rule_execute(const struct rule_request *request, struct rule_files *files,
                      struct arena *arena, struct rule_outcome *out)
{
    const struct rule_call call = {request->words, request->count, files};
    return rule_run_lua(request->text, &call, arena, out);
}
