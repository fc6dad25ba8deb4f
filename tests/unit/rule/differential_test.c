/* SPDX-License-Identifier: MIT
 *
 * differential_test.c PROGRAMS: a rule gives the same answer in the sandbox as in plain liblua, or
 * fails in both: hand-written programs, and random patterns and expressions.
 */
#include <setjmp.h>
#include <stdarg.h>
#include <stdio.h>
#include <stdlib.h>

#include <cmocka.h>
#include <lauxlib.h>
#include <lualib.h>

#include "core/base/chance.h"
#include "core/base/text.h"
#include "core/rule/request.h"
#include "files.h"

#define SHOW                                                                                      \
    "local function show(...) local t = table.pack(...) for i = 1, t.n do t[i] = tostring(t[i]) " \
    "end return table.concat(t, ' ') .. ';' end "
#define PICK(chance, list) (list)[chance_below(chance, sizeof(list) / sizeof *(list))]

static const char *programs;

static bool run_plain(const char *source, struct text *answer)
{
    lua_State *lua = luaL_newstate();
    luaL_openlibs(lua);
    bool worked = luaL_loadbuffer(lua, source, strlen(source), "=rule") == LUA_OK;
    lua_pushliteral(lua, "9");
    lua_pushliteral(lua, "Anna");
    worked = worked && lua_pcall(lua, 2, 1, 0) == LUA_OK;
    text_add(answer, "%s", lua_isnil(lua, -1) ? "" : luaL_tolstring(lua, -1, NULL));
    lua_close(lua);
    return worked;
}

static bool run_sandboxed(const char *source, struct text *answer)
{
    const struct rule_request request = {
        .text = bytes_from(source), .words = {bytes_from("9"), bytes_from("Anna")}, .count = 2};
    struct arena arena;
    struct files files;
    struct rule_outcome outcome;
    arena_init(&arena);
    files_begin(&files, &arena);
    assert_int_equal(rule_execute(&request, &files.face, &arena, &outcome), OK);
    text_add(answer, "%s", outcome.failed ? outcome.fault.text : (const char *)outcome.answer.data);
    arena_free(&arena);
    return !outcome.failed;
}

static unsigned differences;

/* Returns whether it has worked. */
static bool compare(const char *program)
{
    struct text source = {0}, plain = {0}, sandboxed = {0};
    text_add(&source, "%s%s", SHOW, program);
    bool worked = run_plain(source.data, &plain);
    if (run_sandboxed(source.data, &sandboxed) != worked ||
        (worked && strcmp(plain.data, sandboxed.data) != 0)) {
        print_error("%s\n  Lua:     %s\n  sandbox: %s\n", program, plain.data, sandboxed.data);
        differences++;
    }
    text_free(&source);
    text_free(&plain);
    text_free(&sandboxed);
    return worked;
}

static unsigned rounds(void)
{
    return getenv("PACTFS_SOAK") ? 100000 : 2000;
}

static void written_programs(void **state)
{
    char line[1024];
    bool works = true;
    unsigned count = 0;
    FILE *file = fopen(programs, "r");
    (void)state;
    assert_non_null(file);
    for (differences = 0; fgets(line, sizeof line, file); count++)
        if (line[0] == '-')
            works = !strstr(line, "fail in both");
        else if (compare(line) != works)
            fail_msg("Lua does not do what the file expects: %s", line);
    fclose(file);
    assert_true(count > 80);
    assert_int_equal(differences, 0);
}

static void random_patterns(void **state)
{
    static const char *const items[] = {
        "a",   "b",  ".",  "%a",   "%d",     "%S",  "%p",   "%W",     "%z",    "%x",
        "%u",  "%c", "%g", "[ab]", "[^a]",   "[]]", "[a-]", "[%d-b]", "[0-a]", "(a*)",
        "(.)", "()", "(",  ")",    "*",      "+",   "-",    "?",      "*",     "-",
        "^",   "$",  "%1", "%b()", "%f[%w]", "%",   "[",    "]",      "%(",    "%baa"};
    static const char *const letters[] = {"a", "a", "b", "1", " ", "(", ")", "]", "-", "F", "\\0"};
    static const char *const uses[] = {
        "show(s:find(p, i))", "show(s:match(p, i))", "show(s:gsub(p, '<%1>'))",
        "show(s:gsub(p, function(a, b) return b or a end, i))",
        "(function(r) for a, b in s:gmatch(p, i) do r = r .. show(a, b) end return r end)('')"};
    struct chance chance;
    struct text program = {0};
    unsigned worked = 0;
    (void)state;
    chance_seed(&chance, 1);
    differences = 0;
    for (unsigned i = 0; i < rounds() && differences < 10; i++) {
        text_clear(&program);
        text_add(&program, "local i, s, p = %d, ''", (int)chance_below(&chance, 12) - 6);
        for (uint32_t n = chance_below(&chance, 9); n > 0; n--)
            text_add(&program, "..'%s'", PICK(&chance, letters));
        text_add(&program, ", '");
        for (uint32_t n = chance_below(&chance, 5); n > 0; n--)
            text_add(&program, "%s", PICK(&chance, items));
        text_add(&program, "' return (%s):gsub('\\0', '0')", PICK(&chance, uses));
        worked += compare(program.data);
    }
    text_free(&program);
    assert_int_equal(differences, 0);
    assert_true(worked > rounds() / 2);
}

static void add_expression(struct text *out, struct chance *chance, uint32_t depth)
{
    static const char *const leaves[] = {"1",     "2",     "3",   "7",   "'2'",
                                         "(...)", "two()", "t.n", "t[1]"};
    static const char *const unary[] = {" - ", " not ", " ~ ", " # ", " --[[ ]] ", " --\n"};
    static const char *const binary[] = {"+",   "-",    "*",     "//",   "%",   " .. ",
                                         "==",  "~=",   "<",     ">=",   " & ", "|",
                                         " ~ ", " << ", " and ", " or ", "^2-"};
    static const char *const around[][2] = {{"(", ")"},
                                            {"#{", "}"},
                                            {"({k=", ";1})['k']"},
                                            {"t.first{", ",}"},
                                            {"(function(...)return ", " end)(5)"}};
    uint32_t kind = depth ? chance_below(chance, 8) : 0;
    if (kind == 0) {
        text_add(out, " %s", PICK(chance, leaves));
    } else if (kind == 1) {
        text_add(out, "%s", PICK(chance, unary));
        add_expression(out, chance, depth - 1);
    } else if (kind <= 3) {
        const char *const *pair = PICK(chance, around);
        text_add(out, " %s", pair[0]);
        add_expression(out, chance, depth - 1);
        text_add(out, "%s", pair[1]);
    } else {
        add_expression(out, chance, depth - 1);
        text_add(out, "%s ", PICK(chance, binary));
        add_expression(out, chance, depth - 1);
    }
}

/* The rewriting keeps precedence, and the number of values. */
static void random_expressions(void **state)
{
    struct chance chance;
    struct text program = {0};
    unsigned worked = 0;
    (void)state;
    chance_seed(&chance, 2);
    differences = 0;
    for (unsigned i = 0; i < rounds() && differences < 10; i++) {
        text_clear(&program);
        text_add(&program,
                 "local function two() return 4, 5 end "
                 "local t = {6, n = 8, first = function(l) return l[1] end} return show(");
        add_expression(&program, &chance, 1 + i % 3);
        text_add(&program, "):gsub('%%-nan', 'nan')");
        worked += compare(program.data);
    }
    text_free(&program);
    assert_int_equal(differences, 0);
    assert_true(worked > rounds() / 2);
}

int main(int argc, char **argv)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(written_programs),
        cmocka_unit_test(random_patterns),
        cmocka_unit_test(random_expressions),
    };
    if (argc != 2)
        return 2;
    programs = argv[1];
    return cmocka_run_group_tests(tests, NULL, NULL);
}
