/* SPDX-License-Identifier: MIT
 *
 * rule_test.c: rules do what Lua 5.4 does, also those that were stored for a subset of it.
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

/* Its answer; or why it has failed. It is read in the first stored form. */
static bool try_rule(const char *text, char out[256])
{
    struct rule_request request = {
        .text = bytes_from(text), .words = {bytes_from("one"), bytes_from("two")}, .count = 2};
    struct arena arena;
    struct files files;
    struct rule_outcome outcome = {.failed = true};
    arena_init(&arena);
    const struct bytes packed = rule_pack(&request, &arena);
    uint8_t *stored = arena_copy(&arena, packed.data, packed.len);
    stored[0] = 1;
    assert_int_equal(rule_unpack((struct bytes){stored, packed.len}, &request), OK);
    files_begin(&files, &arena);
    assert_int_equal(rule_execute(&request, &files.face, &arena, &outcome), OK);
    if (outcome.failed)
        snprintf(out, 256, "%s", outcome.fault.text);
    else
        snprintf(out, 256, "%.*s", (int)outcome.answer.len, (const char *)outcome.answer.data);
    arena_free(&arena);
    return !outcome.failed;
}

static void try_samples(const struct sample *samples, size_t count)
{
    char end[256];
    for (size_t i = 0; i < count; i++) {
        bool worked = try_rule(samples[i].rule, end);
        if (!worked || strcmp(end, samples[i].end) != 0)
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
    try_samples(lua, sizeof lua / sizeof *lua);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(rules_are_lua),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
