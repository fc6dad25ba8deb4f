/* SPDX-License-Identifier: MIT
 *
 * ordered.c: the tables of rules (SB1): red-black trees in a userdata, whose metamethods make it
 * behave as a table, and pass operators on to the metatable that the rule has set.
 *
 * Invariants
 *   OT1  Fields are ordered by key: integers, other numbers, strings by their bytes, booleans, and
 *        then tables and functions by their serial numbers. No value is nil.
 *   OT2  The length is the first border: 1 to length are keys, and length + 1 is none.
 *   OT3  A field's key and value lie in the registry, at its slot and the next. The key stays
 *        there after the field is removed, so the bytes of a string are never freed.
 */
#include <bsd/sys/tree.h>
#include <math.h>

#include "core/rule/sandbox/private.h"

#define TABLE_STEPS  12u /* for the memory of a new table */
#define FIELD_STEPS  8u  /* and of a new field */
#define ACCESS_STEPS 2u
#define CHAIN_MAX    100 /* tables that __index or __newindex lead through */

enum rank { RANK_NONE, RANK_INTEGER, RANK_FLOAT, RANK_STRING, RANK_BOOLEAN, RANK_OBJECT };

struct key {
    enum rank rank;
    union {
        lua_Integer integer; /* also of a boolean or an object */
        lua_Number number;
        struct bytes text;
    };
};

struct field {
    RB_ENTRY(field) link;
    struct key key;
    lua_Integer slot;
};

struct ordered {
    RB_HEAD(field_tree, field) fields;
    struct ordered *metatable;
    lua_Integer length, serial;
};

/* --- keys --- */

static int field_order(const struct field *a, const struct field *b)
{
    const struct key *x = &a->key, *y = &b->key;
    if (x->rank != y->rank)
        return x->rank < y->rank ? -1 : 1;
    if (x->rank == RANK_STRING)
        return rule_text_order(x->text, y->text);
    if (x->rank == RANK_FLOAT)
        return (x->number > y->number) - (x->number < y->number);
    return (x->integer > y->integer) - (x->integer < y->integer);
}

RB_GENERATE_INTERNAL(field_tree, field, link, field_order, __attribute__((unused)) static)

lua_Integer ordered_serial(lua_State *lua, int index)
{
    const struct ordered *table = ordered_at(lua, index);
    if (table)
        return table->serial;
    lua_pushvalue(lua, index);
    lua_rawget(lua, LUA_REGISTRYINDEX);
    lua_Integer serial = lua_tointeger(lua, -1);
    lua_pop(lua, 1);
    if (serial)
        return serial;
    sandbox_charge(lua, FIELD_STEPS);
    lua_pushvalue(lua, index);
    lua_pushinteger(lua, serial = ++sandbox_of(lua)->serial);
    lua_rawset(lua, LUA_REGISTRYINDEX);
    return serial;
}

/* Charges one access. Nil and NaN have no rank. */
static struct key key_at(lua_State *lua, int index)
{
    int whole;
    sandbox_charge(lua, ACCESS_STEPS);
    switch (lua_type(lua, index)) {
    case LUA_TNIL:
        return (struct key){.rank = RANK_NONE};
    case LUA_TNUMBER: {
        lua_Integer integer = lua_tointegerx(lua, index, &whole);
        if (whole)
            return (struct key){.rank = RANK_INTEGER, .integer = integer};
        lua_Number number = lua_tonumber(lua, index);
        return (struct key){.rank = isnan(number) ? RANK_NONE : RANK_FLOAT, .number = number};
    }
    case LUA_TSTRING:
        sandbox_use(lua, index);
        return (struct key){.rank = RANK_STRING, .text = sandbox_text(lua, index)};
    case LUA_TBOOLEAN:
        return (struct key){.rank = RANK_BOOLEAN, .integer = lua_toboolean(lua, index)};
    default:
        return (struct key){.rank = RANK_OBJECT, .integer = ordered_serial(lua, index)};
    }
}

static struct field *find(struct ordered *table, struct key key)
{
    return RB_FIND(field_tree, &table->fields, &(struct field){.key = key});
}

/* --- without metamethods --- */

struct ordered *ordered_push_new(lua_State *lua)
{
    sandbox_charge(lua, TABLE_STEPS);
    struct ordered *table = lua_newuserdatauv(lua, sizeof *table, 1);
    *table = (struct ordered){.serial = ++sandbox_of(lua)->serial};
    lua_rawgeti(lua, LUA_REGISTRYINDEX, METATABLE_SLOT);
    lua_setmetatable(lua, -2);
    return table;
}

struct ordered *ordered_at(lua_State *lua, int index)
{
    return lua_touserdata(lua, index); /* a rule has no other userdata */
}

struct ordered *ordered_check(lua_State *lua, int index)
{
    luaL_argexpected(lua, ordered_at(lua, index), index, "table");
    return ordered_at(lua, index);
}

int ordered_get(lua_State *lua, struct ordered *table, int key)
{
    const struct field *field = find(table, key_at(lua, key));
    if (field)
        return lua_rawgeti(lua, LUA_REGISTRYINDEX, field->slot + 1);
    lua_pushnil(lua);
    return LUA_TNIL;
}

static struct field *add_field(lua_State *lua, struct ordered *table, struct key key, int index)
{
    struct sandbox *s = sandbox_of(lua);
    sandbox_charge(lua, FIELD_STEPS);
    struct field *field = ARENA_NEW(&s->fields, struct field);
    field->key = key;
    field->slot = s->slots + 1;
    s->slots += 2;
    if (key.rank == RANK_INTEGER)
        lua_pushinteger(lua, key.integer); /* 2.0 becomes 2 */
    else
        lua_pushvalue(lua, index);
    lua_rawseti(lua, LUA_REGISTRYINDEX, field->slot);
    RB_INSERT(field_tree, &table->fields, field);
    for (struct field *next = field;
         next && next->key.rank == RANK_INTEGER && next->key.integer == table->length + 1;
         next = RB_NEXT(field_tree, &table->fields, next)) {
        sandbox_charge(lua, 1);
        table->length++;
    }
    return field;
}

void ordered_set(lua_State *lua, struct ordered *table, int key, int value)
{
    struct key wanted = key_at(lua, key);
    if (wanted.rank == RANK_NONE)
        luaL_error(lua, "table index is %s", lua_isnil(lua, key) ? "nil" : "NaN");
    struct field *field = find(table, wanted);
    if (!lua_isnil(lua, value)) {
        field = field ? field : add_field(lua, table, wanted, key);
        lua_pushvalue(lua, value);
        lua_rawseti(lua, LUA_REGISTRYINDEX, field->slot + 1);
    } else if (field) {
        RB_REMOVE(field_tree, &table->fields, field);
        if (wanted.rank == RANK_INTEGER && wanted.integer >= 1 && wanted.integer <= table->length)
            table->length = wanted.integer - 1;
    }
}

lua_Integer ordered_length(const struct ordered *table)
{
    return table->length;
}

bool ordered_next(lua_State *lua, struct ordered *table, int key)
{
    struct field last = {.key = key_at(lua, key)};
    struct field *field = RB_NFIND(field_tree, &table->fields, &last);
    if (field && field_order(field, &last) == 0)
        field = RB_NEXT(field_tree, &table->fields, field);
    if (!field)
        return false;
    lua_rawgeti(lua, LUA_REGISTRYINDEX, field->slot);
    lua_rawgeti(lua, LUA_REGISTRYINDEX, field->slot + 1);
    return true;
}

/* --- metatables --- */

bool ordered_metafield(lua_State *lua, int index, const char *name)
{
    const struct ordered *table = ordered_at(lua, index);
    if (!table || !table->metatable)
        return false;
    sandbox_charge(lua, ACCESS_STEPS);
    const struct field *field =
        find(table->metatable, (struct key){.rank = RANK_STRING, .text = bytes_from(name)});
    if (field)
        lua_rawgeti(lua, LUA_REGISTRYINDEX, field->slot + 1);
    return field != NULL;
}

void ordered_set_metatable(lua_State *lua, int index, int metatable)
{
    ordered_at(lua, index)->metatable = ordered_at(lua, metatable);
    lua_pushvalue(lua, metatable);
    lua_setiuservalue(lua, index, 1);
}

/* Follows `event` from the table at 1 while the key at 2 is absent. True: it has led to a function,
 * and that was called with all arguments. False: 1 is now the table to use. */
static bool delegate(lua_State *lua, const char *event)
{
    int arguments = lua_gettop(lua);
    for (int i = 0; i < CHAIN_MAX; i++) {
        struct ordered *table = ordered_at(lua, 1);
        if (!table)
            return luaL_error(lua, "attempt to index a %s value", luaL_typename(lua, 1));
        if (!table->metatable || find(table, key_at(lua, 2)) || !ordered_metafield(lua, 1, event))
            return false;
        if (lua_isfunction(lua, -1)) {
            lua_insert(lua, 1);
            sandbox_call(lua, arguments, 1);
            return true;
        }
        lua_replace(lua, 1);
    }
    return luaL_error(lua, "'%s' chain too long; possible loop", event);
}

static int on_index(lua_State *lua)
{
    if (!delegate(lua, "__index"))
        ordered_get(lua, ordered_at(lua, 1), 2);
    return 1;
}

static int on_newindex(lua_State *lua)
{
    if (!delegate(lua, "__newindex"))
        ordered_set(lua, ordered_at(lua, 1), 2, 3);
    return 0;
}

/* Calls the metamethod of either operand, if there is one. */
static bool forward(lua_State *lua, const char *event)
{
    if (!ordered_metafield(lua, 1, event) && !ordered_metafield(lua, 2, event))
        return false;
    lua_insert(lua, 1);
    sandbox_call(lua, lua_gettop(lua) - 1, 1);
    return true;
}

static int on_len(lua_State *lua)
{
    if (forward(lua, "__len"))
        sandbox_use(lua, 1); /* the table library converts it to a number */
    else
        lua_pushinteger(lua, ordered_at(lua, 1)->length);
    return 1;
}

static int on_eq(lua_State *lua)
{
    if (!forward(lua, "__eq"))
        lua_pushboolean(lua, false);
    return 1;
}

static int on_call(lua_State *lua)
{
    if (!ordered_metafield(lua, 1, "__call"))
        return luaL_error(lua, "attempt to call a table value");
    lua_insert(lua, 1);
    sandbox_charge_values(lua, (uint64_t)lua_gettop(lua));
    sandbox_call(lua, lua_gettop(lua) - 1, LUA_MULTRET);
    return lua_gettop(lua);
}

#define ARITHMETIC "perform arithmetic on"
#define BITWISE    "perform bitwise operation on"
static const struct {
    const char *event, *attempt;
} operators[] = {{"__add", ARITHMETIC}, {"__sub", ARITHMETIC},      {"__mul", ARITHMETIC},
                 {"__div", ARITHMETIC}, {"__idiv", ARITHMETIC},     {"__mod", ARITHMETIC},
                 {"__pow", ARITHMETIC}, {"__unm", ARITHMETIC},      {"__band", BITWISE},
                 {"__bor", BITWISE},    {"__bxor", BITWISE},        {"__bnot", BITWISE},
                 {"__shl", BITWISE},    {"__shr", BITWISE},         {"__lt", "compare"},
                 {"__le", "compare"},   {"__concat", "concatenate"}};

static int on_operator(lua_State *lua)
{
    lua_Integer which = lua_tointeger(lua, lua_upvalueindex(1));
    if (!forward(lua, operators[which].event))
        return luaL_error(lua, "attempt to %s a table value", operators[which].attempt);
    sandbox_use(lua, 1); /* a concatenation goes on with it */
    return 1;
}

void ordered_open(lua_State *lua)
{
    static const luaL_Reg events[] = {{"__index", on_index}, {"__newindex", on_newindex},
                                      {"__len", on_len},     {"__eq", on_eq},
                                      {"__call", on_call},   {NULL, NULL}};
    lua_createtable(lua, 0, 32);
    luaL_setfuncs(lua, events, 0);
    for (size_t i = 0; i < sizeof operators / sizeof *operators; i++) {
        lua_pushinteger(lua, (lua_Integer)i);
        lua_pushcclosure(lua, on_operator, 1);
        lua_setfield(lua, -2, operators[i].event);
    }
    lua_pushliteral(lua, "table");
    lua_setfield(lua, -2, "__name"); /* for liblua's messages */
    lua_rawseti(lua, LUA_REGISTRYINDEX, METATABLE_SLOT);
}
