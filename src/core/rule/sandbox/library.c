/* SPDX-License-Identifier: MIT
 *
 * library.c: the globals of a rule. Functions of liblua whose work is linear in their arguments and
 * results are used as they are, inside a wrapper that charges for both.
 */
#include <lualib.h>

#include "core/base/utf8.h"
#include "core/rule/sandbox/private.h"

/* --- liblua's functions --- */

/* Where a wrapper charges for strings by their lengths. */
enum { FIRST = 1, MIDDLE = 2, LAST = 4, RESULTS = 8, ARGUMENTS = FIRST | MIDDLE | LAST };

struct wrapped {
    const char *name;
    unsigned charges;
    void (*prepare)(lua_State *lua); /* may be NULL */
};

/* It runs the original in its own frame, so that messages name the right function and line. */
static int wrapper(lua_State *lua)
{
    lua_CFunction original = lua_tocfunction(lua, lua_upvalueindex(1));
    const struct wrapped *about = lua_touserdata(lua, lua_upvalueindex(2));
    if (about->prepare)
        about->prepare(lua);
    int count = lua_gettop(lua);
    sandbox_charge(lua, (uint64_t)count);
    for (int i = 1; i <= count; i++)
        if (about->charges & (i == 1       ? FIRST
                              : i == count ? LAST
                                           : MIDDLE) ||
            lua_type(lua, i) == LUA_TNUMBER)
            sandbox_use(lua, i);
    int results = original(lua);
    sandbox_charge_values(lua, (uint64_t)results);
    if (about->charges & RESULTS && results == 1 && lua_type(lua, -1) == LUA_TSTRING)
        sandbox_use(lua, -1);
    return results;
}

static void prepare_rep(lua_State *lua)
{
    uint64_t each = sandbox_text(lua, 1).len;
    sandbox_use(lua, 2);
    lua_Integer times = luaL_checkinteger(lua, 2);
    if (!lua_isnoneornil(lua, 3))
        each += sandbox_text(lua, 3).len;
    if (times > 0 && !each) { /* liblua would count up to it */
        lua_pushinteger(lua, 0);
        lua_replace(lua, 2);
    } else if (times > 0) {
        sandbox_charge_bytes(lua, (times < UINT32_MAX ? (uint64_t)times : UINT32_MAX) * each);
    }
}

/* Keeps addresses out of the result (SB6). */
static void prepare_format(lua_State *lua)
{
    struct bytes format = sandbox_text(lua, 1);
    bool inside = false, quotes = false;
    sandbox_use(lua, 1);
    for (size_t i = 0; i < format.len; i++) {
        uint8_t c = format.data[i];
        if (inside && c == 'p')
            luaL_error(lua, "invalid conversion '%%p' to 'format': rules have no addresses");
        quotes |= inside && c == 'q';
        inside = inside ? c && strchr("-+ #.0123456789", c) : c == '%';
    }
    for (int i = 2; i <= lua_gettop(lua); i++) {
        sandbox_charge(lua, 8); /* a conversion takes longer than its length suggests */
        if (ordered_at(lua, i) || lua_isfunction(lua, i)) {
            base_push_text(lua, i);
            lua_replace(lua, i);
        }
        if (quotes) /* which is slow, and makes up to four bytes of one */
            sandbox_charge(lua, lua_rawlen(lua, i));
    }
}

#define END           \
    {                 \
        NULL, 0, NULL \
    }
static const struct wrapped basic[] = {
    {"rawequal", ARGUMENTS, NULL}, {"select", FIRST, NULL}, {"tonumber", ARGUMENTS, NULL}, END};
static const struct wrapped lists[] = {
    {"insert", MIDDLE, NULL}, {"move", ARGUMENTS, NULL}, {"remove", ARGUMENTS, NULL}, END};
static const struct wrapped strings[] = {{"byte", MIDDLE | LAST, NULL},
                                         {"char", ARGUMENTS | RESULTS, NULL},
                                         {"format", ARGUMENTS | RESULTS, prepare_format},
                                         {"len", 0, NULL},
                                         {"lower", ARGUMENTS, NULL},
                                         {"rep", 0, prepare_rep},
                                         {"reverse", ARGUMENTS, NULL},
                                         {"sub", MIDDLE | LAST | RESULTS, NULL},
                                         {"upper", ARGUMENTS, NULL},
                                         END};
static const struct wrapped coercions[] = {
    {"__add", ARGUMENTS, NULL}, {"__sub", ARGUMENTS, NULL},  {"__mul", ARGUMENTS, NULL},
    {"__div", ARGUMENTS, NULL}, {"__idiv", ARGUMENTS, NULL}, {"__mod", ARGUMENTS, NULL},
    {"__pow", ARGUMENTS, NULL}, {"__unm", ARGUMENTS, NULL},  END};
/* Only those whose results IEEE 754 fixes. */
static const struct wrapped numbers[] = {
    {"abs", ARGUMENTS, NULL},  {"ceil", ARGUMENTS, NULL}, {"floor", ARGUMENTS, NULL},
    {"fmod", ARGUMENTS, NULL}, {"max", ARGUMENTS, NULL},  {"min", ARGUMENTS, NULL},
    {"modf", ARGUMENTS, NULL}, {"sqrt", ARGUMENTS, NULL}, {"tointeger", ARGUMENTS, NULL},
    {"type", 0, NULL},         {"ult", ARGUMENTS, NULL},  END};
static const struct wrapped characters[] = {{"char", ARGUMENTS | RESULTS, NULL},
                                            {"codepoint", ARGUMENTS, NULL},
                                            {"len", ARGUMENTS, NULL},
                                            {"offset", ARGUMENTS, NULL},
                                            END};

/* From the table at `from` to the one on top of the stack. */
static void add_wrapped(lua_State *lua, int from, const struct wrapped *functions)
{
    for (; functions->name; functions++) {
        lua_getfield(lua, from, functions->name);
        lua_pushlightuserdata(lua, (void *)functions);
        lua_pushcclosure(lua, wrapper, 2);
        lua_setfield(lua, -2, functions->name);
    }
}

void library_add(lua_State *lua, const luaL_Reg *functions)
{
    for (; functions->name; functions++) {
        lua_pushcfunction(lua, functions->func);
        lua_setfield(lua, -2, functions->name);
    }
}

/* --- utf8.codes, whose checks differ between liblua's releases --- */

static int next_character(lua_State *lua)
{
    struct bytes text = sandbox_text(lua, 1);
    uint32_t code = 0;
    luaL_checktype(lua, 2, LUA_TNUMBER);
    lua_Unsigned last = (lua_Unsigned)lua_tointeger(lua, 2);
    if (last > text.len)
        return 0;
    size_t at = last ? (size_t)last - 1 + utf8_expected(text.data[last - 1]) : 0;
    if (at >= text.len)
        return 0;
    if (!utf8_decode(text.data + at, text.len - at, &code))
        return luaL_error(lua, "invalid UTF-8 code");
    lua_pushinteger(lua, (lua_Integer)at + 1);
    lua_pushinteger(lua, code);
    return 2;
}

static int each_character(lua_State *lua)
{
    sandbox_text(lua, 1);
    lua_pushcfunction(lua, next_character);
    lua_pushvalue(lua, 1);
    lua_pushinteger(lua, 0);
    return 3;
}

/* --- the libraries; each function here finds liblua's table at -2 and the rule's at -1 --- */

static void add_constant(lua_State *lua, const char *name)
{
    lua_getfield(lua, -2, name);
    lua_setfield(lua, -2, name);
}

static void finish_math(lua_State *lua)
{
    add_constant(lua, "huge");
    add_constant(lua, "maxinteger");
    add_constant(lua, "mininteger");
    add_constant(lua, "pi");
}

static void finish_utf8(lua_State *lua)
{
    add_constant(lua, "charpattern");
    library_add(lua, (const luaL_Reg[]){{"codes", each_character}, {NULL, NULL}});
}

/* The metatable of strings gives them their methods, and converts them for arithmetic. */
static void finish_string(lua_State *lua)
{
    strings_open(lua);
    lua_pushliteral(lua, "");
    lua_getmetatable(lua, -1);
    add_wrapped(lua, lua_gettop(lua), coercions);
    lua_pushvalue(lua, -3);
    lua_setfield(lua, -2, "__index");
    lua_pop(lua, 2);
}

static void finish_base(lua_State *lua)
{
    base_open(lua);
    files_open(lua);
    add_constant(lua, "_VERSION");
    lua_pushvalue(lua, -1);
    lua_setfield(lua, -2, "_G");
}

struct library {
    const char *name;
    lua_CFunction open;
    const struct wrapped *functions;
    void (*finish)(lua_State *lua);
};

static void push_library(lua_State *lua, const struct library *library)
{
    lua_pushcfunction(lua, library->open);
    lua_call(lua, 0, 1);
    ordered_push_new(lua);
    add_wrapped(lua, lua_gettop(lua) - 1, library->functions);
    library->finish(lua);
    lua_replace(lua, -2);
}

void library_open(lua_State *lua)
{
    static const struct library globals = {"_G", luaopen_base, basic, finish_base};
    static const struct library libraries[] = {{"math", luaopen_math, numbers, finish_math},
                                               {"string", luaopen_string, strings, finish_string},
                                               {"table", luaopen_table, lists, lists_open},
                                               {"utf8", luaopen_utf8, characters, finish_utf8}};
    push_library(lua, &globals);
    for (size_t i = 0; i < sizeof libraries / sizeof *libraries; i++) {
        push_library(lua, &libraries[i]);
        lua_setfield(lua, -2, libraries[i].name);
    }
}
