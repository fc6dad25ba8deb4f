/* SPDX-License-Identifier: MIT
 *
 * operators.c: the functions that the rewritten source calls; rewrite.c shows where.
 */
#include <math.h>

#include "core/rule/sandbox/private.h"
#include "core/rule/sandbox/rewrite.h"

#define ENTER_STEPS   4u
#define FRACTION_BITS 128u /* of an exponent; further ones do not change the result */

/* --- charges --- */

static int operator_step(lua_State *lua)
{
    sandbox_charge(lua, (uint64_t)lua_tointeger(lua, 1));
    return 0;
}

static int operator_enter(lua_State *lua)
{
    lua_Debug frame;
    if (lua_getstack(lua, CALLS_MAX, &frame))
        sandbox_abort(lua, "the rule calls itself too deeply");
    sandbox_charge(lua, ENTER_STEPS);
    return operator_step(lua);
}

static int operator_use(lua_State *lua)
{
    lua_settop(lua, 1);
    sandbox_use(lua, 1);
    return 1;
}

static int operator_values(lua_State *lua)
{
    sandbox_charge_values(lua, (uint64_t)lua_gettop(lua));
    return lua_gettop(lua);
}

static int iterate(lua_State *lua)
{
    lua_pushvalue(lua, lua_upvalueindex(1));
    lua_insert(lua, 1);
    sandbox_call(lua, lua_gettop(lua) - 1, LUA_MULTRET);
    return lua_gettop(lua);
}

/* liblua calls an iterator through C, which has to count as nesting (SB4). */
static int operator_iterator(lua_State *lua)
{
    lua_settop(lua, 4);
    if (lua_isfunction(lua, 1) && !lua_iscfunction(lua, 1)) {
        lua_pushvalue(lua, 1);
        lua_pushcclosure(lua, iterate, 1);
        lua_replace(lua, 1);
    }
    return 4;
}

/* --- comparison --- */

/* Strings are compared by their bytes, whatever the locale. */
static bool holds(lua_State *lua, int a, int b, int relation)
{
    if (lua_type(lua, a) != LUA_TSTRING || lua_type(lua, b) != LUA_TSTRING)
        return lua_compare(lua, a, b, relation);
    struct bytes x = sandbox_text(lua, a), y = sandbox_text(lua, b);
    if (relation == LUA_OPEQ && x.len != y.len)
        return false;
    sandbox_charge_bytes(lua, x.len < y.len ? x.len : y.len);
    int order = rule_text_order(x, y);
    return relation == LUA_OPEQ ? order == 0 : relation == LUA_OPLT ? order < 0 : order <= 0;
}

bool operators_less(lua_State *lua, int a, int b)
{
    return holds(lua, a, b, LUA_OPLT);
}

static int operator_compare(lua_State *lua)
{
    static const struct {
        int a, b, relation;
    } forms[] = {[COMPARE_EQ] = {2, 3, LUA_OPEQ}, [COMPARE_NE] = {2, 3, LUA_OPEQ},
                 [COMPARE_LT] = {2, 3, LUA_OPLT}, [COMPARE_LE] = {2, 3, LUA_OPLE},
                 [COMPARE_GT] = {3, 2, LUA_OPLT}, [COMPARE_GE] = {3, 2, LUA_OPLE}};
    lua_Integer form = lua_tointeger(lua, 1);
    lua_settop(lua, 3);
    bool result = holds(lua, forms[form].a, forms[form].b, forms[form].relation);
    lua_pushboolean(lua, result != (form == COMPARE_NE));
    return 1;
}

/* --- powers ---
 *
 * The last bit of the C library's pow depends on its version and on the processor (SB6). These use
 * only correctly rounded operations, in double-double arithmetic (Dekker 1971). */

struct wide {
    double high, low;
};

static struct wide wide_sum(double high, double low)
{
    double sum = high + low;
    return isfinite(sum) && high != 0 ? (struct wide){sum, low - (sum - high)}
                                      : (struct wide){high, 0};
}

static struct wide wide_product(struct wide a, struct wide b)
{
    double high = a.high * b.high;
    return wide_sum(high, fma(a.low, b.high, fma(a.high, b.low, fma(a.high, b.high, -high))));
}

static struct wide wide_inverse(double a)
{
    double high = 1 / a;
    return wide_sum(high, high * fma(-high, a, 1));
}

static struct wide wide_root(struct wide a)
{
    double high = sqrt(a.high);
    return wide_sum(high, (fma(-high, high, a.high) + a.low) / (2 * high));
}

/* One square for each bit of the exponent before the point, and one root for each behind it. */
static double raise_to(lua_State *lua, double x, double y)
{
    if (isnan(y))
        return x == 1 ? 1 : y;
    const struct wide base = y < 0 ? wide_inverse(x) : (struct wide){x, 0};
    double size = y < 0 ? -y : y;
    uint64_t whole = size < 0x1p63 ? (uint64_t)size : UINT64_C(1) << 63;
    double fraction = size < 0x1p63 ? size - (double)whole : 0;
    struct wide result = {1, 0};
    for (struct wide square = base; whole; whole >>= 1, square = wide_product(square, square)) {
        sandbox_charge(lua, 1);
        if (whole & 1)
            result = wide_product(result, square);
    }
    struct wide root = base;
    for (uint32_t bit = 0; fraction > 0 && bit < FRACTION_BITS; bit++) {
        sandbox_charge(lua, 1);
        root = wide_root(root);
        fraction *= 2;
        if (fraction >= 1) {
            fraction -= 1;
            result = wide_product(result, root);
        }
    }
    return result.high;
}

static int operator_power(lua_State *lua)
{
    lua_settop(lua, 2);
    sandbox_use(lua, 1);
    sandbox_use(lua, 2);
    if (lua_isnumber(lua, 1) && lua_isnumber(lua, 2))
        lua_pushnumber(lua, raise_to(lua, lua_tonumber(lua, 1), lua_tonumber(lua, 2)));
    else
        lua_arith(lua, LUA_OPPOW); /* a metamethod, or an error */
    return 1;
}

/* --- table constructors --- */

/* Takes an array with the keys and values, its shape, and further positional values. */
static int operator_table(lua_State *lua)
{
    int top = lua_gettop(lua), key = top + 2, value = top + 3;
    lua_Integer from = 0, position = 0;
    luaL_checkstack(lua, LUA_MINSTACK, NULL);
    struct ordered *table = ordered_push_new(lua);
    for (const char *shape = lua_tostring(lua, 2); *shape; shape++) {
        if (*shape == SHAPE_KEYED)
            lua_rawgeti(lua, 1, ++from);
        else
            lua_pushinteger(lua, ++position);
        lua_rawgeti(lua, 1, ++from);
        ordered_set(lua, table, key, value);
        lua_pop(lua, 2);
    }
    for (int rest = 3; rest <= top; rest++) {
        lua_pushinteger(lua, ++position);
        ordered_set(lua, table, key, rest);
        lua_pop(lua, 1);
    }
    return 1;
}

int operators_push(lua_State *lua)
{
    int top = lua_gettop(lua);
#define X(name) lua_pushcfunction(lua, operator_##name);
    REWRITE_OPERATORS(X)
#undef X
    return lua_gettop(lua) - top;
}
