/* SPDX-License-Identifier: MIT
 *
 * rule_test.c: the subset of release 0.2 does what Lua 5.4 does; the rest is refused, and so is
 * what takes too long. What works in it gives the same answer in the sandbox.
 */
#include <setjmp.h>
#include <stdarg.h>
#include <stdio.h>
#include <stdlib.h>

#include <cmocka.h>

#include "core/rule/request.h"
#include "files.h"

struct sample {
    const char *rule, *end;
};

/* Its answer; or why it has failed. */
static bool try_in(bool subset, const char *text, char out[256])
{
    const struct rule_request request = {.text = bytes_from(text),
                                         .words = {bytes_from("one"), bytes_from("two")},
                                         .count = 2,
                                         .subset = subset};
    struct arena arena;
    struct files files;
    struct rule_outcome outcome = {.failed = true};
    arena_init(&arena);
    files_begin(&files, &arena);
    assert_int_equal(rule_execute(&request, &files.face, &arena, &outcome), OK);
    if (outcome.failed)
        snprintf(out, 256, "%s", outcome.fault.text);
    else
        snprintf(out, 256, "%.*s", (int)outcome.answer.len, (const char *)outcome.answer.data);
    arena_free(&arena);
    return !outcome.failed;
}

static bool try_rule(const char *text, char out[256])
{
    char again[256];
    bool worked = try_in(true, text, out);
    if (worked && (!try_in(false, text, again) || strcmp(out, again) != 0))
        fail_msg("%s\n  ended in the sandbox with: %s", text, again);
    return worked;
}

static void try_samples(const struct sample *samples, size_t count, bool work)
{
    char end[256];
    for (size_t i = 0; i < count; i++) {
        bool worked = try_rule(samples[i].rule, end);
        if (worked != work || strcmp(end, samples[i].end) != 0)
            fail_msg("%s\n  ended with: %s\n  and not with: %s", samples[i].rule, end,
                     samples[i].end);
    }
}

/* Each answer is that of Lua 5.4.4. */
static const struct sample lua[] = {
    {"return 1 + 2 * 3 - 4 // 3 % 5", "6"},
    {"return -7 // 2 .. \",\" .. -7 % 3 .. \",\" .. 7 % -3 .. \",\" .. -7 // -2 .. \",\" .. 7 "
     "// -2",
     "-4,2,-2,3,-4"},
    {"return 2 < 3 and \"a\" < \"b\" and not (1 > 2) and \"x\" or \"y\"", "x"},
    {"return \"a\" .. 1 .. 2 .. \"b\"", "a12b"},
    {"return #\"abc\" + #{1, 2, 3}", "6"},
    {"return 0x7fffffffffffffff + 1", "-9223372036854775808"},
    {"return -9223372036854775807 - 1", "-9223372036854775808"},
    {"return (-9223372036854775807 - 1) // -1 .. \"|\" .. (-9223372036854775807 - 1) % -1",
     "-9223372036854775808|0"},
    {"local a, b, c = (function() return 1, 2, 3 end)() return a .. b .. c", "123"},
    {"local a, b, c = 0, (function() return 1, 2, 3 end)() return a .. b .. c", "012"},
    {"local a, b, c = ((function() return 1, 2, 3 end)()) return tostring(b)", "nil"},
    {"local t = {(function() return 1, 2, 3 end)(), 9} return #t", "2"},
    {"local t = {9, (function() return 1, 2, 3 end)()} return #t", "4"},
    {"local x, y = 1, 2 x, y = y, x return x .. y", "21"},
    {"local s = 0 for i = 1, 10 do s = s + i end return s", "55"},
    {"local s = 0 for i = 10, 1, -3 do s = s * 10 + i end return s", "10741"},
    {"local s = 0 for i = 1, 0 do s = 1 end return s", "0"},
    {"local s = \"\" for i = 1, (\"a,b\"):find(\",\") do s = s .. i end return s", "12"},
    {"for i = 9223372036854775806, 9223372036854775807 do if i == 9223372036854775807 then "
     "return i end end",
     "9223372036854775807"},
    {"local n = 0 for i = 9223372036854775800, 9223372036854775807, 5 do n = n + 1 end return "
     "n",
     "2"},
    {"local n = 0 for i = -9223372036854775800, -9223372036854775807, -5 do n = n + 1 end "
     "return n",
     "2"},
    {"local s = \"\" for i, v in ipairs({\"a\", \"b\", nil, \"d\"}) do s = s .. i .. v end "
     "return s",
     "1a2b"},
    {"local s = 0 for k, v in pairs({a = 1, b = 2, 10}) do s = s + v end return s", "13"},
    {"local t = {a = 1, b = 2, c = 3} for k in pairs(t) do t[k] = nil end local n = 0 for k in "
     "pairs(t) do n = n + 1 end return n",
     "0"},
    {"local i = 0 while true do i = i + 1 if i > 5 then break end end return i", "6"},
    {"local i = 0 repeat local j = i i = i + 1 until j >= 5 return i", "6"},
    {"local function f(n) if n < 2 then return n end return f(n - 1) + f(n - 2) end return "
     "f(12)",
     "144"},
    {"function g(a, b) return b, a end local x, y = g(1, 2) return x .. y", "21"},
    {"local f = {} for i = 1, 3 do f[i] = function() i = i + 1 return i end end f[1]() return "
     "f[1]() .. f[2]()",
     "33"},
    {"local n = 0 local function up() n = n + 1 return n end up() up() return n", "2"},
    {"return (\"hello\"):sub(2, 3) .. (\"hello\"):sub(-3) .. (\"hello\"):sub(2, -2) .. "
     "(\"hello\"):sub(0) .. (\"hello\"):sub(10) .. (\"hello\"):sub(-100, 2)",
     "ellloellhellohe"},
    {"return (\"Hello\"):upper() .. (\"Hello\"):lower() .. (\"ab\"):rep(3) .. (\"ab\"):rep(3, "
     "\"-\") .. (\"ab\"):rep(0) .. (\"x\"):rep(-1)",
     "HELLOhelloabababab-ab-ab"},
    {"local a, b = (\"hello world\"):find(\"wor\") return a .. \",\" .. b", "7,9"},
    {"return tostring((\"hello\"):find(\"z\"))", "nil"},
    {"local a, b = (\"a.b.c\"):find(\".\", 3, true) return a .. \",\" .. b", "4,4"},
    {"local a, b = (\"abc\"):find(\"\", 4) return a .. \",\" .. b", "4,3"},
    {"return tostring((\"abc\"):find(\"\", 5))", "nil"},
    {"return tostring((\"abc\"):find(\"a\", -1)) .. tostring((\"abc\"):find(\"c\", -1))", "nil3"},
    {"return (\"%d|%5d|%-5d|%05d|%s|%5s|%-5s|%%\"):format(7, 42, 42, -42, \"x\", \"y\", \"z\")",
     "7|   42|42   |-0042|x|    y|z    |%"},
    {"return (\"%02d:%02d\"):format(9, 5)", "09:05"},
    {"return tonumber(\"10\") + tonumber(\" 0x10 \") + tonumber(\"-3\")", "23"},
    {"return tostring(tonumber(\"x\")) .. tostring(tonumber(\"\")) .. tostring(tonumber(\"1 "
     "2\")) .. tostring(tonumber(\"9a\")) .. tostring(tonumber(\"0x\")) .. "
     "tostring(tonumber(\"- 1\"))",
     "nilnilnilnilnilnil"},
    {"return tonumber(\"0xffffffffffffffffff\")", "-1"},
    {"return tonumber(\"-9223372036854775808\")", "-9223372036854775808"},
    {"local t = {3, 1, 2} table.sort(t) return table.concat(t, \",\")", "1,2,3"},
    {"local t = {\"b\", \"a\", \"B\", \"\"} table.sort(t) return table.concat(t, \",\")", ",B,a,b"},
    {"local t = {1, 2, 3} table.insert(t, 4) table.insert(t, 1, 0) table.insert(t, 3, 9) "
     "return table.concat(t, \",\")",
     "0,1,9,2,3,4"},
    {"local t = {1, 2, 3} local a = table.remove(t, 1) local b = table.remove(t) return a .. b "
     ".. #t .. table.concat(t)",
     "1312"},
    {"local t = {} t[0] = \"z\" local a = table.remove(t) return tostring(a) .. tostring(t[0])",
     "znil"},
    {"local t = {} return tostring(table.remove(t)) .. #t", "nil0"},
    {"return table.concat({}) .. table.concat({1}, \"x\") .. table.concat({1, \"b\", 3})", "11b3"},
    {"return type(nil) .. type(1) .. type(\"\") .. type({}) .. type(type) .. type(function() "
     "end) .. type(true)",
     "nilnumberstringtablefunctionfunctionboolean"},
    {"return tostring(nil) .. tostring(true) .. tostring(12)", "niltrue12"},
    {"local t = {x = {y = {z = 5}}} t.x.y.z = t.x.y.z + 1 return t.x.y.z + "
     "t[\"x\"][\"y\"][\"z\"]",
     "12"},
    {"local t = {f = function(self, a) return self.v + a end, v = 10} return t:f(5)", "15"},
    {"local s = [[\nline\n]] return #s", "5"},
    {"local s = [==[a]]b]==] return s", "a]]b"},
    {"--[[ long\ncomment ]] return 1 --[==[ x ]==]", "1"},
    {"return ...", "one"},
    {"local a, b = ... return b .. a", "twoone"},
    {"return #{...}", "2"},
    {"if false then elseif nil then return 1 elseif 0 then return 2 else return 3 end", "2"},
    {"do local x = 1 end return tostring(x)", "nil"},
    {"x = 5 local function f() return x end x = 6 return f()", "6"},
    {"local t = {} t.a, t.b = 1 return tostring(t.b) .. t.a", "nil1"},
    {"local i = 1 local t = {} i, t[i] = i + 1, 20 return i .. tostring(t[1]) .. "
     "tostring(t[2])",
     "220nil"},
    {"write(\"9\", \"Anna\") write(10, \"Ben\") return read(9) .. #names() .. names()[1]",
     "Anna210"},
    {"write(\"a\", 1) remove(\"a\") return tostring(read(\"a\"))", "nil"},
    {"return assert(5, \"x\")", "5"},
    {"local t = {} return tostring(t[nil])", "nil"},
    {"return ((\"x\"):rep(3)):len()", "3"},
    {"local s = \"\" for c = 1, 3 do s = s .. c .. \";\" end; return s;", "1;2;3;"},
    {"return 2 * -3", "-6"},
    {"return - - 3", "3"},
    {"return -2 .. \"\"", "-2"},
    {"return 5 - 3 - 1", "1"},
    {"return 1 or error(\"never\")", "1"},
    {"return nil and error(\"never\")", ""},
    {"local a = {10, 20, 30, n = 3} return a.n + a[#a]", "33"},
    {"return string.len(\"abc\") + string.len(12)", "5"},
    /* What Lua leaves open. */
    {"return #{1, 2, nil, 4}", "2"},
    {"local s = '' for k in pairs({b = 1, a = 1, [7] = 1, [-1] = 1}) do s = s .. k end return s",
     "-17ab"},
    {"local t = {} for i = 1, 3000 do t[#t + 1] = -i end table.sort(t) return t[1]", "-3000"},
    {"local function f(n) if n > 0 then f(n - 1) end end f(120)", ""},
    {"for i = 1, 190 do read(i) end", ""},
};

static void rules_are_lua(void **state)
{
    (void)state;
    try_samples(lua, sizeof lua / sizeof *lua, true);
}

static const struct sample refused[] = {
    {"return 2^2", "rules have no '^'"},
    {"return 1 / 2", "rules have no '/'"},
    {"return 1.5", "'1.5' is no whole number below 2^63, and rules have no others"},
    {"return 1e3", "'1e3' is no whole number below 2^63, and rules have no others"},
    {"return \"10\" + 1", "nothing can be calculated with a string"},
    {"return {} < {}", "a table and a table have no order"},
    {"return 1 < \"2\"", "a number and a string have no order"},
    {"return nil .. \"x\"", "'..' takes a text or a number, and no nil"},
    {"return #5", "a number has no length"},
    {"local t = nil return t.x", "a nil has no fields"},
    {"return undefined()", "there is no function 'undefined'"},
    {"error(\"no room\")", "no room"},
    {"assert(false, \"no room\")", "no room"},
    {"assert(nil)", "assertion failed!"},
    {"return 1 // 0", "a division by 0"},
    {"return 1 % 0", "a division by 0"},
    {"for i = 1, 10, 0 do end", "a loop goes from one number to another, in steps other than 0"},
    {"local t = {} t[nil] = 1", "the keys of a table are numbers, and texts of up to 255 bytes"},
    {"return tostring({}) ~= nil", "'tostring' takes a text or a number, and no table"},
    {"goto x", "'goto' does not fit here"},
    {"return 1 return 2", "'return' is the last of its block"},
    {"break", "'break' stands in no loop"},
    {"local x <const> = 1 return x", "'<' does not fit here"},
    {"local function f(...) return ... end return f(1)", "here should be a name"},
    {"return (\"x\"):foo()", "a nil is no function that could be called"},
    {"return table.concat({1, 2}, \", \", 1)",
     "'table.concat' takes a table, and perhaps what stands between"},
    {"write('a/b', 1)", "a file is named by a name in the directory, without '/'"},
    {"write('..', 1)", "a file is named by a name in the directory, without '/'"},
    {"remove('a')", "the rule has not read a before it removes it"},
    {"read('a') remove('a')", "a: no such file or directory"},
    {"write(1, ('x'):rep(65537))", "a file of a rule has at most 65536 bytes"},
    {"return ('x'):rep(201)", "the answer has more than 200 bytes"},
};

static void the_rest_is_refused(void **state)
{
    (void)state;
    try_samples(refused, sizeof refused / sizeof *refused, false);
}

/* Whatever somebody writes, it ends soon, and alike everywhere. */
static void rules_have_limits(void **state)
{
    static const struct sample samples[] = {
        {"while true do end", "the rule takes too long: more than 100000 steps"},
        {"local s = 'x' while true do s = s .. s end",
         "the rule takes too much memory: more than 8 MiB"},
        {"local t = {} for i = 1, 30000 do t[i] = {i} end",
         "the rule takes too much memory: more than 8 MiB"},
        {"return ('x'):rep(4000000000)", "the rule takes too much memory: more than 8 MiB"},
        {"return ('xx'):rep(9223372036854775807)", "the text would be too long"},
        {"local t = {} for i = 1, 90000 do t[-i] = i end",
         "the rule takes too long: more than 100000 steps"},
        {"local function f() return f() + 1 end f()", "the rule calls itself too deeply"},
        {"for i = 1, 1000 do read(i) end", "the rule takes too long: more than 100000 steps"},
    };
    static char deep[4096];
    char end[256];
    (void)state;
    try_samples(samples, sizeof samples / sizeof *samples, false);
    memset(deep, '(', sizeof deep - 1);
    assert_false(try_rule(deep, end));
    assert_string_equal(end, "this is nested too deeply");
    static char large[RULE_TEXT_MAX + 2];
    memset(large, ' ', sizeof large - 1);
    assert_false(try_rule(large, end));
}

/* These count no steps, and would each read 4 GB if a long text were scanned anew. */
static void long_texts_are_scanned_once(void **state)
{
#define LONG(c) "local s = ('" c "'):rep(1000):rep(1000) "
    static const char *const rules[] = {
        LONG(" ") "s = s .. 7 local n for i = 1, 4000 do n = tonumber(s) end return n",
        LONG("x") "for i = 1, 4000 do ('a'):find(s) end return 7",
        LONG("0") "s = '%' .. s .. 'd' for i = 1, 4000 do s:format(7) end return s:format(7)"};
    char end[256];
    (void)state;
    for (size_t i = 0; i < sizeof rules / sizeof *rules; i++) {
        assert_int_equal(try_in(true, rules[i], end), true);
        assert_string_equal(end, "7");
    }
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(rules_are_lua),
        cmocka_unit_test(the_rest_is_refused),
        cmocka_unit_test(rules_have_limits),
        cmocka_unit_test(long_texts_are_scanned_once),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
