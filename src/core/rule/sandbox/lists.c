/* SPDX-License-Identifier: MIT
 *
 * lists.c: table.concat, pack, unpack and sort. liblua's sort chooses its pivots by the clock, and
 * is not stable; the others there cannot be charged, or make one of liblua's tables.
 */
#include "core/rule/sandbox/private.h"

static lua_Integer optional_position(lua_State *lua, int index, lua_Integer otherwise)
{
    sandbox_use(lua, index);
    return luaL_optinteger(lua, index, otherwise);
}

/* The argument at `index`, by default the length of the list. */
static lua_Integer last_position(lua_State *lua, int index)
{
    return lua_isnoneornil(lua, index) ? luaL_len(lua, 1) : optional_position(lua, index, 0);
}

static int list_concat(lua_State *lua)
{
    luaL_Buffer buffer;
    ordered_check(lua, 1);
    struct bytes separator = lua_isnoneornil(lua, 2) ? bytes_from("") : sandbox_text(lua, 2);
    lua_Integer first = optional_position(lua, 3, 1), last = last_position(lua, 4);
    luaL_buffinit(lua, &buffer);
    for (lua_Integer i = first; i <= last; i++) {
        lua_geti(lua, 1, i);
        if (!lua_isstring(lua, -1))
            return luaL_error(lua, "invalid value (at index %I) in table for 'concat'", i);
        sandbox_charge_bytes(lua, BYTES_PER_STEP + sandbox_text(lua, lua_gettop(lua)).len +
                                      separator.len);
        luaL_addvalue(&buffer);
        if (i == last)
            break;
        luaL_addlstring(&buffer, (const char *)separator.data, separator.len);
    }
    luaL_pushresult(&buffer);
    return 1;
}

static int list_pack(lua_State *lua)
{
    int count = lua_gettop(lua);
    ordered_push_new(lua);
    for (int i = 1; i <= count; i++) {
        lua_pushvalue(lua, i);
        lua_seti(lua, count + 1, i);
    }
    lua_pushinteger(lua, count);
    lua_setfield(lua, count + 1, "n");
    return 1;
}

static int list_unpack(lua_State *lua)
{
    ordered_check(lua, 1);
    lua_Integer first = optional_position(lua, 2, 1), last = last_position(lua, 3);
    if (first > last)
        return 0;
    uint64_t span = (uint64_t)last - (uint64_t)first;
    sandbox_charge_values(lua, (span < VALUES_MAX ? span : VALUES_MAX) + 1);
    int count = (int)span + 1;
    luaL_checkstack(lua, count, NULL);
    for (int i = 0; i < count; i++)
        lua_geti(lua, 1, first + i);
    return count;
}

/* --- a bottom-up merge sort --- */

/* On the stack: the list, the order function, and a copy of the values, into which runs point. */
enum { LIST = 1, ORDER, VALUES };

static bool sorts_before(lua_State *lua, uint32_t a, uint32_t b)
{
    int top = lua_gettop(lua);
    bool before;
    lua_pushvalue(lua, ORDER);
    lua_rawgeti(lua, VALUES, a);
    lua_rawgeti(lua, VALUES, b);
    if (lua_isnil(lua, ORDER)) {
        sandbox_charge(lua, 2);
        before = operators_less(lua, top + 2, top + 3);
    } else {
        sandbox_call(lua, 2, 1);
        before = lua_toboolean(lua, -1);
    }
    lua_settop(lua, top);
    return before;
}

/* Merges the first `width` of `count` with the rest. */
static void merge_runs(lua_State *lua, const uint32_t *from, uint32_t *to, size_t width,
                       size_t count)
{
    size_t middle = width < count ? width : count, left = 0, right = middle;
    for (size_t i = 0; i < count; i++) {
        bool second =
            left == middle || (right < count && sorts_before(lua, from[right], from[left]));
        to[i] = from[second ? right++ : left++];
    }
}

static int list_sort(lua_State *lua)
{
    ordered_check(lua, LIST);
    lua_settop(lua, ORDER);
    if (!lua_isnil(lua, ORDER))
        luaL_checktype(lua, ORDER, LUA_TFUNCTION);
    lua_Integer length = luaL_len(lua, LIST);
    if (length < 2)
        return 0;
    sandbox_charge(lua, (uint64_t)length); /* which bounds it */
    size_t count = (size_t)length;
    lua_createtable(lua, (int)count, 0);
    uint32_t *from = lua_newuserdatauv(lua, 2 * count * sizeof *from, 0), *to = from + count;
    for (uint32_t i = 1; i <= count; i++) {
        lua_geti(lua, LIST, i);
        lua_rawseti(lua, VALUES, i);
        from[i - 1] = i;
    }
    for (size_t width = 1; width < count; width *= 2) {
        for (size_t at = 0; at < count; at += 2 * width)
            merge_runs(lua, from + at, to + at, width,
                       count - at < 2 * width ? count - at : 2 * width);
        uint32_t *merged = to;
        to = from;
        from = merged;
    }
    for (uint32_t i = 1; i <= count; i++) {
        lua_rawgeti(lua, VALUES, from[i - 1]);
        lua_seti(lua, LIST, i);
    }
    return 0;
}

void lists_open(lua_State *lua)
{
    static const luaL_Reg functions[] = {{"concat", list_concat},
                                         {"pack", list_pack},
                                         {"sort", list_sort},
                                         {"unpack", list_unpack},
                                         {NULL, NULL}};
    library_add(lua, functions);
}
