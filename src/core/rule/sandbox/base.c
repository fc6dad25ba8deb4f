/* SPDX-License-Identifier: MIT
 *
 * base.c: the basic functions (Lua 5.4 manual, section 6.1) that depend on tables, addresses or
 * the catching of errors.
 */
#include <stdio.h>

#include "core/rule/sandbox/private.h"

/* --- values --- */

static const char *name_of_type(lua_State *lua, int index)
{
    return ordered_at(lua, index) ? "table" : luaL_typename(lua, index);
}

static int base_type(lua_State *lua)
{
    luaL_checkany(lua, 1);
    lua_pushstring(lua, name_of_type(lua, 1));
    return 1;
}

void base_push_text(lua_State *lua, int index)
{
    char text[40];
    if (ordered_metafield(lua, index, "__tostring")) {
        lua_pushvalue(lua, index);
        sandbox_call(lua, 1, 1);
        if (!lua_isstring(lua, -1))
            luaL_error(lua, "'__tostring' must return a string");
        sandbox_text(lua, lua_gettop(lua));
    } else if (ordered_at(lua, index) || lua_isfunction(lua, index)) {
        snprintf(text, sizeof text, "%s: 0x%08llx", name_of_type(lua, index),
                 (unsigned long long)ordered_serial(lua, index));
        lua_pushstring(lua, text);
    } else {
        if (lua_type(lua, index) == LUA_TNUMBER)
            sandbox_use(lua, index);
        luaL_tolstring(lua, index, NULL);
    }
}

static int base_tostring(lua_State *lua)
{
    luaL_checkany(lua, 1);
    base_push_text(lua, 1);
    return 1;
}

/* --- errors --- */

static int raise_error(lua_State *lua)
{
    sandbox_of(lua)->raised = true;
    return lua_error(lua);
}

static int base_error(lua_State *lua)
{
    lua_settop(lua, 2);
    sandbox_use(lua, 1);
    sandbox_use(lua, 2);
    lua_Integer level = luaL_optinteger(lua, 2, 1);
    lua_settop(lua, 1);
    if (lua_type(lua, 1) == LUA_TSTRING && level > 0 && level <= CALLS_MAX) {
        luaL_where(lua, (int)level);
        lua_insert(lua, 1);
        lua_concat(lua, 2);
    }
    return raise_error(lua);
}

static int base_assert(lua_State *lua)
{
    luaL_checkany(lua, 1);
    if (lua_toboolean(lua, 1))
        return lua_gettop(lua);
    if (lua_gettop(lua) < 2)
        lua_pushliteral(lua, "assertion failed!");
    lua_settop(lua, 2);
    return raise_error(lua);
}

/* Puts the outcome in place of the value at 1. */
static int with_status(lua_State *lua, bool worked)
{
    luaL_checkstack(lua, 1, NULL);
    lua_pushboolean(lua, worked);
    lua_replace(lua, 1);
    return lua_gettop(lua);
}

static int base_pcall(lua_State *lua)
{
    luaL_checkany(lua, 1);
    lua_pushnil(lua);
    lua_insert(lua, 1);
    return with_status(lua, sandbox_try(lua, lua_gettop(lua) - 2));
}

/* The handler runs after the stack is unwound, which a rule cannot observe. */
static int base_xpcall(lua_State *lua)
{
    luaL_checktype(lua, 2, LUA_TFUNCTION);
    lua_pushvalue(lua, 1);
    lua_copy(lua, 2, 1);
    lua_replace(lua, 2);
    if (sandbox_try(lua, lua_gettop(lua) - 2))
        return with_status(lua, true);
    lua_pushvalue(lua, 1);
    lua_insert(lua, 2);
    sandbox_try(lua, 1);
    lua_settop(lua, 2);
    return with_status(lua, false);
}

/* --- iteration --- */

static int base_next(lua_State *lua)
{
    struct ordered *table = ordered_check(lua, 1);
    lua_settop(lua, 2);
    if (ordered_next(lua, table, 2))
        return 2;
    lua_pushnil(lua);
    return 1;
}

static int base_pairs(lua_State *lua)
{
    ordered_check(lua, 1);
    if (ordered_metafield(lua, 1, "__pairs")) {
        lua_pushvalue(lua, 1);
        sandbox_call(lua, 1, 3);
        return 3;
    }
    lua_pushcfunction(lua, base_next);
    lua_pushvalue(lua, 1);
    lua_pushnil(lua);
    return 3;
}

static int next_position(lua_State *lua)
{
    luaL_checktype(lua, 2, LUA_TNUMBER);
    lua_Integer position = (lua_Integer)((lua_Unsigned)lua_tointeger(lua, 2) + 1);
    lua_pushinteger(lua, position);
    return lua_geti(lua, 1, position) == LUA_TNIL ? 1 : 2;
}

static int base_ipairs(lua_State *lua)
{
    ordered_check(lua, 1);
    lua_pushcfunction(lua, next_position);
    lua_pushvalue(lua, 1);
    lua_pushinteger(lua, 0);
    return 3;
}

/* --- metatables and raw access --- */

static int base_getmetatable(lua_State *lua)
{
    luaL_checkany(lua, 1);
    if (!ordered_at(lua, 1))
        lua_pushnil(lua);
    else if (!ordered_metafield(lua, 1, "__metatable"))
        lua_getiuservalue(lua, 1, 1);
    return 1;
}

static int base_setmetatable(lua_State *lua)
{
    ordered_check(lua, 1);
    luaL_argexpected(lua, lua_isnil(lua, 2) || ordered_at(lua, 2), 2, "nil or table");
    if (ordered_metafield(lua, 1, "__metatable"))
        return luaL_error(lua, "cannot change a protected metatable");
    ordered_set_metatable(lua, 1, 2);
    lua_settop(lua, 1);
    return 1;
}

static int base_rawget(lua_State *lua)
{
    struct ordered *table = ordered_check(lua, 1);
    luaL_checkany(lua, 2);
    ordered_get(lua, table, 2);
    return 1;
}

static int base_rawset(lua_State *lua)
{
    struct ordered *table = ordered_check(lua, 1);
    luaL_checkany(lua, 3);
    ordered_set(lua, table, 2, 3);
    lua_settop(lua, 1);
    return 1;
}

static int base_rawlen(lua_State *lua)
{
    bool string = lua_type(lua, 1) == LUA_TSTRING;
    lua_pushinteger(lua, string ? (lua_Integer)lua_rawlen(lua, 1)
                                : ordered_length(ordered_check(lua, 1)));
    return 1;
}

void base_open(lua_State *lua)
{
    static const luaL_Reg functions[] = {{"assert", base_assert},
                                         {"error", base_error},
                                         {"getmetatable", base_getmetatable},
                                         {"ipairs", base_ipairs},
                                         {"next", base_next},
                                         {"pairs", base_pairs},
                                         {"pcall", base_pcall},
                                         {"rawget", base_rawget},
                                         {"rawlen", base_rawlen},
                                         {"rawset", base_rawset},
                                         {"setmetatable", base_setmetatable},
                                         {"tostring", base_tostring},
                                         {"type", base_type},
                                         {"xpcall", base_xpcall},
                                         {NULL, NULL}};
    library_add(lua, functions);
}
