/* SPDX-License-Identifier: MIT
 *
 * private.h: what the files of the Lua sandbox share. Its invariants are in sandbox.c.
 *
 *   sandbox.c    one run: the Lua state, its limits, calls and errors
 *   rewrite.c    adds step counting to the source, with tokens.c
 *   operators.c  the functions that the rewritten source calls
 *   ordered.c    tables
 *   base.c       the basic library
 *   lists.c      the functions of the table library that liblua's cannot replace
 *   strings.c    find, match, gmatch and gsub, with pattern.c
 *   library.c    liblua's own functions, charged; the globals
 *   files.c      read, write, remove, names
 *
 * Every function that takes a lua_State may raise a Lua error, which is a longjmp.
 */
#ifndef PACTFS_RULE_SANDBOX_PRIVATE_H
#define PACTFS_RULE_SANDBOX_PRIVATE_H

#include <lauxlib.h>
#include <lua.h>

#include "core/base/hash_table.h"
#include "core/base/text.h"
#include "core/rule/rule.h"

/* These, and every charge in this folder, are a part of what a rule means (RU4). */
#define BYTES_PER_STEP 16u
#define VALUES_MAX     8000 /* in one list of arguments or results */
#define CALLS_MAX      1000 /* active functions */

/* In the registry: the metatable of every userdata. Lower indexes are liblua's, higher ones hold
 * the fields of tables. */
#define METATABLE_SLOT 8

struct sandbox {
    struct bytes text;
    const struct rule_call *call; /* NULL: the text is only compiled */
    struct arena *arena;          /* the caller's */
    struct rule_outcome *out;
    struct arena fields;     /* of tables */
    struct hash_table known; /* names of the files that it has read or written */
    struct text rewritten;
    uint64_t steps;
    size_t memory;      /* bytes that liblua holds */
    lua_Integer slots;  /* the last index of the registry that is in use */
    lua_Integer serial; /* the last number that a table or function has got */
    uint32_t nesting;   /* active calls from C into Lua */
    uint32_t line;      /* of the error that ends the rule */
    bool raised;        /* the pending error comes from error() or assert() */
    enum err err;       /* for rule_run_lua to return */
};

/* --- sandbox.c --- */

static inline struct sandbox *sandbox_of(lua_State *lua)
{
    return *(struct sandbox **)lua_getextraspace(lua);
}

/* Ends the rule, past every pcall. */
__attribute__((format(printf, 2, 3))) _Noreturn void sandbox_abort(lua_State *lua,
                                                                   const char *format, ...);
void sandbox_charge(lua_State *lua, uint64_t steps);
void sandbox_charge_bytes(lua_State *lua, uint64_t bytes);
/* For a list of so many values on the stack. */
void sandbox_charge_values(lua_State *lua, uint64_t count);
/* Before liblua works on the value: charges a string by its length, and gives NaN one sign. */
void sandbox_use(lua_State *lua, int index);
/* As lua_call, and as lua_pcall for all results; false leaves the error on the stack. */
void sandbox_call(lua_State *lua, int arguments, int results);
bool sandbox_try(lua_State *lua, int arguments);
/* A string or number argument, not charged. It is valid while the value is on the stack. */
struct bytes sandbox_text(lua_State *lua, int index);

/* --- operators.c --- */

/* Pushes the functions that rewrite.h names, in its order, and returns their number. */
int operators_push(lua_State *lua);
/* a < b, for absolute indexes. */
bool operators_less(lua_State *lua, int a, int b);

/* --- ordered.c: indexes are absolute --- */

struct ordered;

void ordered_open(lua_State *lua);
struct ordered *ordered_push_new(lua_State *lua);
/* NULL: the value is no table. */
struct ordered *ordered_at(lua_State *lua, int index);
struct ordered *ordered_check(lua_State *lua, int index);
/* These ignore metamethods. `get` pushes the value and returns its type. */
int ordered_get(lua_State *lua, struct ordered *table, int key);
void ordered_set(lua_State *lua, struct ordered *table, int key, int value);
lua_Integer ordered_length(const struct ordered *table);
/* Pushes the first key after this one (nil: the first of all) and its value, or nothing. */
bool ordered_next(lua_State *lua, struct ordered *table, int key);
/* Pushes the field of the value's metatable, or nothing. */
bool ordered_metafield(lua_State *lua, int index, const char *name);
/* The metatable is the table's user value. */
void ordered_set_metatable(lua_State *lua, int index, int metatable);
/* What stands for the address of a table or function: they are numbered from 1. */
lua_Integer ordered_serial(lua_State *lua, int index);

/* --- the library --- */

/* Pushes the value as tostring does. */
void base_push_text(lua_State *lua, int index);
/* Each sets its functions in the table on top of the stack. */
void base_open(lua_State *lua);
void lists_open(lua_State *lua);
void strings_open(lua_State *lua);
void files_open(lua_State *lua);
/* Likewise; the list ends with a NULL name. */
void library_add(lua_State *lua, const luaL_Reg *functions);
/* Pushes the table of globals. */
void library_open(lua_State *lua);

#endif
