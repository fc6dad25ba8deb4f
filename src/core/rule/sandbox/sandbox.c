/* SPDX-License-Identifier: MIT
 *
 * sandbox.c: runs a rule on liblua, so that every replica gets the same result (RU1, RU2).
 *
 * liblua seeds its hashes with addresses and the time. The order of a table, the length of one with
 * holes, and the moment at which one grows all depend on that seed. Its releases compile to
 * different instructions, and one instruction can take any time.
 *
 * Invariants
 *   SB1  A rule never holds one of liblua's tables, only those of ordered.c.
 *   SB2  Steps are counted by the source's tokens (rewrite.c) and by the sizes of values, never by
 *        instructions or allocations. All work and memory is charged in proportion.
 *   SB3  A run that keeps within its steps needs less than MEMORY_MAX, so the allocator only ends
 *        rules that would fail anyway. The garbage collector does not run.
 *   SB4  The limits on calls, nesting and values are reached before liblua's own.
 *   SB5  A rule that has failed (out->failed) stays so: pcall catches no limit and no file error.
 *   SB6  No address, and no floating-point result that IEEE 754 leaves open, becomes a value.
 */
#include <math.h>
#include <stdarg.h>
#include <stdio.h>
#include <stdlib.h>

#include "core/base/assert.h"
#include "core/rule/sandbox/private.h"
#include "core/rule/sandbox/rewrite.h"

#define MEMORY_MAX  (64u << 20)
#define NESTING_MAX 40u  /* each takes up to 4 of liblua's 200 levels of C calls */
#define CATCH_STEPS 500u /* liblua searches the function's code for the wording of an error */
#define CHUNK       "rule"

/* --- limits --- */

static void fail(struct sandbox *s, uint32_t line, const char *text)
{
    if (s->out->failed)
        return;
    s->out->failed = true;
    s->out->fault.line = line;
    snprintf(s->out->fault.text, sizeof s->out->fault.text, "%s", text);
}

static void *allocate(void *ctx, void *old, size_t old_size, size_t size)
{
    struct sandbox *s = ctx;
    size_t others = s->memory - (old ? old_size : 0);
    if (!size) {
        free(old);
        s->memory = others;
        return NULL;
    }
    if (size > MEMORY_MAX - others) {
        fail(s, 0, "the rule takes too much memory");
        return NULL;
    }
    s->memory = others + size;
    return allocated(realloc(old, size));
}

static uint32_t current_line(lua_State *lua)
{
    lua_Debug frame;
    for (int level = 0; lua_getstack(lua, level, &frame); level++)
        if (lua_getinfo(lua, "l", &frame) && frame.currentline > 0)
            return (uint32_t)frame.currentline;
    return 0;
}

_Noreturn static void unwind(lua_State *lua)
{
    lua_settop(lua, 0);
    lua_pushnil(lua);
    lua_error(lua);
    invariant_broken("lua_error returned", __FILE__, __LINE__);
}

void sandbox_abort(lua_State *lua, const char *format, ...)
{
    struct rule_fault fault;
    va_list arguments;
    va_start(arguments, format);
    vsnprintf(fault.text, sizeof fault.text, format, arguments);
    va_end(arguments);
    fail(sandbox_of(lua), current_line(lua), fault.text);
    unwind(lua);
}

void sandbox_charge(lua_State *lua, uint64_t steps)
{
    struct sandbox *s = sandbox_of(lua);
    if (steps > RULE_STEPS_MAX - s->steps || s->out->failed)
        sandbox_abort(lua, "the rule takes too long: more than %u steps", RULE_STEPS_MAX);
    s->steps += steps;
}

void sandbox_charge_bytes(lua_State *lua, uint64_t bytes)
{
    sandbox_charge(lua, bytes / BYTES_PER_STEP);
}

void sandbox_charge_values(lua_State *lua, uint64_t count)
{
    if (count > VALUES_MAX)
        sandbox_abort(lua, "a rule passes at most %d values at once", VALUES_MAX);
    sandbox_charge(lua, 2 * count);
}

/* The sign of NaN depends on the processor, and is printed. */
static void normalise_nan(lua_State *lua, int index)
{
    if (lua_type(lua, index) == LUA_TNUMBER && isnan(lua_tonumber(lua, index))) {
        lua_pushnumber(lua, (lua_Number)NAN);
        lua_replace(lua, index);
    }
}

void sandbox_use(lua_State *lua, int index)
{
    if (lua_type(lua, index) == LUA_TSTRING)
        sandbox_charge_bytes(lua, lua_rawlen(lua, index));
    else
        normalise_nan(lua, index);
}

struct bytes sandbox_text(lua_State *lua, int index)
{
    size_t len;
    normalise_nan(lua, index);
    const char *data = luaL_checklstring(lua, index, &len);
    return (struct bytes){(const uint8_t *)data, len};
}

/* --- calls --- */

static void nest(lua_State *lua)
{
    sandbox_charge(lua, 2);
    if (++sandbox_of(lua)->nesting > NESTING_MAX)
        sandbox_abort(lua, "the rule nests more than %u callbacks, metamethods and pcalls",
                      NESTING_MAX);
}

void sandbox_call(lua_State *lua, int arguments, int results)
{
    nest(lua);
    lua_call(lua, arguments, results);
    sandbox_of(lua)->nesting--;
}

/* Which variable an error names, as in "(local 'x')", depends on the compiled code. */
static void drop_variable(lua_State *lua)
{
    const char *text = lua_tostring(lua, -1);
    const char *from = strstr(text, " ("), *to = from ? strstr(from, "')") : NULL;
    if (!to || strstr(text, "bad argument"))
        return;
    lua_pushlstring(lua, text, (size_t)(from - text));
    lua_pushstring(lua, to + 2);
    lua_concat(lua, 2);
    lua_replace(lua, -2);
}

bool sandbox_try(lua_State *lua, int arguments)
{
    struct sandbox *s = sandbox_of(lua);
    uint32_t nesting = s->nesting;
    nest(lua);
    int status = lua_pcall(lua, arguments, LUA_MULTRET, 0);
    s->nesting = nesting;
    if (status == LUA_OK)
        return true;
    sandbox_charge(lua, CATCH_STEPS); /* SB5 */
    if (!s->raised && lua_type(lua, -1) == LUA_TSTRING) {
        if (strstr(lua_tostring(lua, -1), "stack overflow")) /* as in string.byte(s, 1, -1) */
            sandbox_charge_values(lua, VALUES_MAX + 1);
        drop_variable(lua);
    }
    s->raised = false;
    return false;
}

/* --- one run --- */

/* The message without "rule:LINE: ". *line becomes the innermost of those. */
static const char *without_position(const char *text, uint32_t *line)
{
    while (strncmp(text, CHUNK ":", sizeof CHUNK) == 0) {
        char *end;
        unsigned long number = strtoul(text + sizeof CHUNK, &end, 10);
        if (end[0] != ':' || end[1] != ' ')
            break;
        *line = (uint32_t)number;
        text = end + 2;
    }
    return text;
}

static void compile(lua_State *lua, struct bytes text)
{
    uint32_t line = 0;
    const char *source = text.len ? (const char *)text.data : "";
    if (luaL_loadbufferx(lua, source, text.len, "=" CHUNK, "t") == LUA_OK)
        return;
    const char *message = without_position(lua_tostring(lua, -1), &line);
    fail(sandbox_of(lua), line, message);
    unwind(lua);
}

/* Pushes the compiled, rewritten text. */
static void load(lua_State *lua)
{
    struct sandbox *s = sandbox_of(lua);
    struct bytes text = s->text;
    struct rule_fault fault;
    if (text.len > RULE_TEXT_MAX)
        sandbox_abort(lua, "the rule has more than %u bytes", RULE_TEXT_MAX);
    if (text.len && text.data[0] == '#') /* #!/usr/bin/lua */
        for (; text.len && text.data[0] != '\n'; text.len--)
            text.data++;
    compile(lua, text);
    lua_pop(lua, 1);
    if (!rewrite_source(text, &s->rewritten, &fault)) {
        fail(s, fault.line, fault.text);
        unwind(lua);
    }
    compile(lua, (struct bytes){(const uint8_t *)s->rewritten.data, s->rewritten.len});
}

static int note_line(lua_State *lua)
{
    sandbox_of(lua)->line = current_line(lua);
    return 1;
}

/* Pushes the value as text, unless that would only be its type and number. */
static bool push_readable(lua_State *lua, int index)
{
    bool object = lua_isfunction(lua, index) || ordered_at(lua, index);
    if (object && !ordered_metafield(lua, index, "__tostring"))
        return false;
    base_push_text(lua, index);
    return true;
}

static void take_error(lua_State *lua)
{
    struct sandbox *s = sandbox_of(lua);
    bool raised = s->raised;
    uint32_t line = s->line;
    if (s->out->failed)
        return;
    if (lua_isnil(lua, -1) || !push_readable(lua, lua_gettop(lua))) {
        fail(s, line, "the rule has raised an error without a message");
        return;
    }
    const char *message = without_position(lua_tostring(lua, -1), &line);
    fail(s, raised ? 0 : line, message);
}

static void take_answer(lua_State *lua)
{
    struct sandbox *s = sandbox_of(lua);
    if (lua_isnil(lua, -1))
        lua_pushliteral(lua, "");
    else if (!push_readable(lua, lua_gettop(lua)))
        sandbox_abort(lua, "the answer is a table or function; return a string, number or boolean");
    struct bytes text = sandbox_text(lua, lua_gettop(lua));
    if (text.len > RULE_ANSWER_MAX)
        sandbox_abort(lua, "the answer has more than %u bytes", RULE_ANSWER_MAX);
    s->out->answer = (struct bytes){arena_copy(s->arena, text.data, text.len), text.len};
}

static int run_protected(lua_State *lua)
{
    struct sandbox *s = sandbox_of(lua);
    lua_pushcfunction(lua, note_line);
    load(lua);
    if (!s->call)
        return 0;
    ordered_open(lua);
    library_open(lua);
    lua_setupvalue(lua, -2, 1); /* _ENV */
    lua_call(lua, operators_push(lua), 1);
    luaL_checkstack(lua, (int)s->call->count + LUA_MINSTACK, NULL);
    for (uint32_t i = 0; i < s->call->count; i++)
        lua_pushlstring(lua, (const char *)s->call->words[i].data, s->call->words[i].len);
    s->steps = 0;
    if (lua_pcall(lua, (int)s->call->count, 1, 1) == LUA_OK)
        take_answer(lua);
    else
        take_error(lua);
    return 0;
}

enum err rule_run_lua(struct bytes text, const struct rule_call *call, struct arena *arena,
                      struct rule_outcome *out)
{
    struct sandbox s = {
        .text = text, .call = call, .arena = arena, .out = out, .slots = METATABLE_SLOT};
    *out = (struct rule_outcome){.failed = false};
    arena_init(&s.fields);
    lua_State *lua = allocated(lua_newstate(allocate, &s));
    *(struct sandbox **)lua_getextraspace(lua) = &s;
    lua_gc(lua, LUA_GCSTOP);
    lua_pushcfunction(lua, run_protected);
    if (lua_pcall(lua, 0, 0, 0) != LUA_OK)
        fail(&s, 0, "the rule's result cannot be converted to text");
    lua_close(lua);
    INVARIANT(s.memory == 0);
    arena_free(&s.fields);
    hash_free(&s.known);
    text_free(&s.rewritten);
    return s.err;
}
