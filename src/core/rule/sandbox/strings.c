/* SPDX-License-Identifier: MIT
 *
 * strings.c: string.find, match, gmatch and gsub (Lua 5.4 manual, section 6.4), on pattern.h.
 */
#include "core/rule/sandbox/pattern.h"
#include "core/rule/sandbox/private.h"

enum { SUBJECT = 1, PATTERN, THIRD, FOURTH }; /* arguments */

struct span {
    size_t from, to;
};

/* --- arguments and results --- */

static void begin(struct matcher *m, lua_State *lua, int subject, int pattern)
{
    *m = (struct matcher){.lua = lua, .subject = sandbox_text(lua, subject)};
    m->pattern = sandbox_text(lua, pattern);
    sandbox_charge(lua, 4);
}

/* Takes a leading '^' from the pattern. */
static bool take_anchor(struct matcher *m)
{
    bool anchored = m->pattern.len && m->pattern.data[0] == '^';
    m->pattern.data += anchored;
    m->pattern.len -= anchored;
    return anchored;
}

/* The offset at which the search begins; at most one more than the length. */
static size_t start_offset(const struct matcher *m)
{
    lua_Integer len = (lua_Integer)m->subject.len;
    sandbox_use(m->lua, THIRD);
    lua_Integer position = luaL_optinteger(m->lua, THIRD, 1);
    if (position > 0)
        return (size_t)(position <= len + 1 ? position - 1 : len + 1);
    return position == 0 || position < -len ? 0 : (size_t)(len + position);
}

/* `number` counts from 1. 0 is the whole match, and so is 1 in a pattern without captures. */
static void push_capture(const struct matcher *m, uint32_t number, struct span match)
{
    struct capture capture = {CAPTURE_TEXT, match.from, match.to};
    if (number > 1 && number > m->count)
        luaL_error(m->lua, "invalid capture index %%%d in replacement string", (int)number);
    else if (number && m->count)
        capture = m->captures[number - 1];
    if (capture.kind == CAPTURE_OPEN)
        luaL_error(m->lua, "unfinished capture");
    sandbox_charge(m->lua, 2 + (capture.to - capture.from) / BYTES_PER_STEP);
    if (capture.kind == CAPTURE_POSITION)
        lua_pushinteger(m->lua, (lua_Integer)capture.from + 1);
    else
        lua_pushlstring(m->lua, (const char *)m->subject.data + capture.from,
                        capture.to - capture.from);
}

/* All captures, or the whole match if there is none. */
static int push_captures(const struct matcher *m, struct span match)
{
    uint32_t count = m->count ? m->count : 1;
    luaL_checkstack(m->lua, (int)count, NULL);
    for (uint32_t number = 1; number <= count; number++)
        push_capture(m, number, match);
    return (int)count;
}

/* --- searching --- */

/* The first match from `at` on that does not end at `previous`; `to` is NO_MATCH without one. */
static struct span search(struct matcher *m, size_t at, size_t previous, bool anchored)
{
    for (; at <= m->subject.len; at++) {
        size_t end = pattern_match(m, at);
        if (end != NO_MATCH && end != previous)
            return (struct span){at, end};
        if (anchored)
            break;
    }
    return (struct span){at, NO_MATCH};
}

static bool is_plain(const struct matcher *m)
{
    static const char special[] = "^$*+?.([%-";
    sandbox_charge(m->lua, m->pattern.len / 4);
    for (size_t i = 0; i < m->pattern.len; i++)
        if (memchr(special, m->pattern.data[i], sizeof special - 1))
            return false;
    return true;
}

static struct span search_plain(const struct matcher *m, size_t at)
{
    if (!m->pattern.len)
        return (struct span){at, at <= m->subject.len ? at : NO_MATCH};
    if (at > m->subject.len || m->pattern.len > m->subject.len - at)
        return (struct span){at, NO_MATCH};
    const uint8_t *found =
        memmem(m->subject.data + at, m->subject.len - at, m->pattern.data, m->pattern.len);
    size_t from = found ? (size_t)(found - m->subject.data) : m->subject.len;
    sandbox_charge_bytes(m->lua, from - at + m->pattern.len);
    return (struct span){from, found ? from + m->pattern.len : NO_MATCH};
}

static int no_match(lua_State *lua)
{
    lua_pushnil(lua);
    return 1;
}

static int string_find(lua_State *lua)
{
    struct matcher m;
    begin(&m, lua, SUBJECT, PATTERN);
    size_t at = start_offset(&m);
    struct span match = lua_toboolean(lua, FOURTH) || is_plain(&m)
                            ? search_plain(&m, at)
                            : search(&m, at, NO_MATCH, take_anchor(&m));
    if (match.to == NO_MATCH)
        return no_match(lua);
    lua_pushinteger(lua, (lua_Integer)match.from + 1);
    lua_pushinteger(lua, (lua_Integer)match.to);
    return 2 + (m.count ? push_captures(&m, match) : 0);
}

static int string_match(lua_State *lua)
{
    struct matcher m;
    begin(&m, lua, SUBJECT, PATTERN);
    size_t at = start_offset(&m);
    struct span match = search(&m, at, NO_MATCH, take_anchor(&m));
    return match.to == NO_MATCH ? no_match(lua) : push_captures(&m, match);
}

/* Its third upvalue is a span: where to go on, and the end of the previous match. */
static int next_match(lua_State *lua)
{
    struct span *state = lua_touserdata(lua, lua_upvalueindex(THIRD));
    struct matcher m;
    begin(&m, lua, lua_upvalueindex(SUBJECT), lua_upvalueindex(PATTERN));
    struct span match = search(&m, state->from, state->to, false);
    if (match.to == NO_MATCH)
        return 0;
    *state = (struct span){match.to, match.to};
    return push_captures(&m, match);
}

static int string_gmatch(lua_State *lua)
{
    struct matcher m;
    begin(&m, lua, SUBJECT, PATTERN);
    struct span state = {start_offset(&m), NO_MATCH};
    lua_settop(lua, PATTERN);
    *(struct span *)lua_newuserdatauv(lua, sizeof state, 0) = state;
    lua_pushcclosure(lua, next_match, 3);
    return 1;
}

/* --- replacing --- */

static void add_bytes(luaL_Buffer *buffer, const uint8_t *data, size_t len)
{
    sandbox_charge(buffer->L, 1 + len / BYTES_PER_STEP);
    luaL_addlstring(buffer, (const char *)data, len);
}

static void add_template(const struct matcher *m, luaL_Buffer *buffer, struct span match)
{
    const struct bytes template = sandbox_text(m->lua, THIRD);
    const uint8_t *at = template.data, *end = at + template.len, *sign;
    for (; (sign = memchr(at, '%', (size_t)(end - at))); at = sign + 2) {
        uint8_t c = sign + 1 < end ? sign[1] : 0;
        add_bytes(buffer, at, (size_t)(sign - at) + (c == '%'));
        if (c == '%')
            continue;
        if (c < '0' || c > '9')
            luaL_error(m->lua, "invalid use of '%%' in replacement string");
        push_capture(m, (uint32_t)c - '0', match);
        luaL_addvalue(buffer);
    }
    add_bytes(buffer, at, (size_t)(end - at));
}

static void add_replacement(const struct matcher *m, luaL_Buffer *buffer, struct span match)
{
    lua_State *lua = m->lua;
    if (lua_isstring(lua, THIRD)) {
        add_template(m, buffer, match);
        return;
    }
    if (lua_isfunction(lua, THIRD)) {
        lua_pushvalue(lua, THIRD);
        sandbox_call(lua, push_captures(m, match), 1);
    } else {
        push_capture(m, 1, match);
        lua_gettable(lua, THIRD);
    }
    if (!lua_toboolean(lua, -1)) {
        lua_pop(lua, 1);
        push_capture(m, 0, match);
    } else if (lua_isstring(lua, -1)) {
        sandbox_use(lua, lua_gettop(lua));
    } else {
        luaL_error(lua, "invalid replacement value (a %s)",
                   ordered_at(lua, -1) ? "table" : luaL_typename(lua, -1));
    }
    luaL_addvalue(buffer);
}

static int string_gsub(lua_State *lua)
{
    struct matcher m;
    luaL_Buffer buffer;
    begin(&m, lua, SUBJECT, PATTERN);
    luaL_argexpected(
        lua, lua_isstring(lua, THIRD) || lua_isfunction(lua, THIRD) || ordered_at(lua, THIRD),
        THIRD, "string/function/table");
    sandbox_use(lua, FOURTH);
    lua_Integer most = luaL_optinteger(lua, FOURTH, LUA_MAXINTEGER), count = 0;
    bool anchored = take_anchor(&m);
    size_t done = 0;
    luaL_buffinit(lua, &buffer);
    for (; count < most && !(anchored && count); count++) {
        struct span match = search(&m, done, count ? done : NO_MATCH, anchored);
        if (match.to == NO_MATCH)
            break;
        add_bytes(&buffer, m.subject.data + done, match.from - done);
        add_replacement(&m, &buffer, match);
        done = match.to;
    }
    add_bytes(&buffer, m.subject.data + done, m.subject.len - done);
    luaL_pushresult(&buffer);
    lua_pushinteger(lua, count);
    return 2;
}

void strings_open(lua_State *lua)
{
    static const luaL_Reg functions[] = {{"find", string_find},
                                         {"gmatch", string_gmatch},
                                         {"gsub", string_gsub},
                                         {"match", string_match},
                                         {NULL, NULL}};
    library_add(lua, functions);
}
