/* SPDX-License-Identifier: MIT
 *
 * sandbox_test.c: where the sandbox differs from plain Lua: what Lua leaves to chance is fixed, all
 * work is charged, and errors name their lines. With RULE_TIMES set, it prints processor times.
 */
#include <setjmp.h>
#include <stdarg.h>
#include <stdio.h>
#include <stdlib.h>
#include <time.h>

#include <cmocka.h>

#include "core/base/saved.h"
#include "core/rule/request.h"
#include "files.h"

#define TOO_LONG "1: the rule takes too long: more than 1000000 steps"

struct sample {
    const char *rule, *end;
};

/* The answer, or "LINE: fault". */
static const char *outcome_of(struct bytes text, char end[256])
{
    const struct rule_request request = {.text = text};
    struct arena arena;
    struct files files;
    struct rule_outcome outcome;
    clock_t before = clock();
    arena_init(&arena);
    files_begin(&files, &arena);
    assert_int_equal(rule_execute(&request, &files.face, &arena, &outcome), OK);
    if (outcome.failed)
        snprintf(end, 256, "%u: %s", outcome.fault.line, outcome.fault.text);
    else
        snprintf(end, 256, "%s", (const char *)outcome.answer.data);
    arena_free(&arena);
    if (getenv("RULE_TIMES"))
        printf("%6.1f ms %.*s\n", (double)(clock() - before) * 1000 / CLOCKS_PER_SEC, (int)text.len,
               (const char *)text.data);
    return end;
}

static void expect(const struct sample *samples, size_t count)
{
    char end[256];
    unsigned wrong = 0;
    for (size_t i = 0; i < count; i++)
        if (strcmp(outcome_of(bytes_from(samples[i].rule), end), samples[i].end) != 0) {
            print_error("%s\n  ended with: %s\n  not with: %s\n", samples[i].rule, end,
                        samples[i].end);
            wrong++;
        }
    assert_int_equal(wrong, 0);
}
#define EXPECT(samples) expect(samples, sizeof(samples) / sizeof *(samples))

static void nothing_is_left_to_chance(void **state)
{
    static const struct sample samples[] = {
        {"local s = '' for k in pairs{b = 1, [true] = 1, a = 1, [0.5] = 1, [9] = 1, 1} do "
         "s = s .. tostring(k) .. ' ' end return s",
         "1 9 0.5 a b true "},
        {"local a, b, s = {}, {}, '' for _, v in pairs{[type] = 'c', [b] = 'b', [a] = 'a', "
         "[next] = 'd'} do s = s .. v end return s",
         "abcd"},
        {"local t = {1, 2, 3, 4} t[2] = nil local n = #t t[2] = 0 return n .. #t", "14"},
        {"local t = {} for i = 1, 300 do t[i] = i end "
         "table.sort(t, function(a, b) return a % 100 < b % 100 end) "
         "return table.concat(t, ' ', 1, 6)",
         "100 200 300 1 101 201"},
        {"return tostring({}) .. (' %s'):format(type)", "table: 0x00000006 function: 0x00000007"},
        {"return ('%-5p'):format('x')",
         "1: invalid conversion '%p' to 'format': rules have no addresses"},
        {"local n = 0/0 return n .. -n .. tostring(n) .. ('%f'):format(n) .. table.concat{n, -n}",
         "nannannannannannan"},
        {"return select(2, pcall(function() local t return t.x end))",
         "rule:1: attempt to index a nil value"},
        {"return os or io or load or require or dofile or loadfile or debug or coroutine or print "
         "or collectgarbage or warn or math.random or math.sin or string.dump or getmetatable('')",
         ""},
        {"\x1bLua", "0: attempt to load a binary chunk (mode is 't')"},
        {"_rule_step = nil", "1: names that begin with _rule_ are reserved"},
    };
    (void)state;
    EXPECT(samples);
}

/* Each does its work a few hundred times, which is little unless it is charged by its size. */
static void work_is_charged_by_its_size(void **state)
{
    static const char *const works[] = {
        "", /* the control */
        "tonumber(s)",
        "_ = s + 1",
        "_ = s ^ 1",
        "_ = s == same",
        "_ = s < same",
        "_ = s .. 1",
        "rawequal(s, same)",
        "_ = t[s]",
        "_ = {[s] = 1}",
        "next(t, s)",
        "for i = s, 0 do end",
        "for i = 2, s do end",
        "s:upper()",
        "s:reverse()",
        "s:sub(2)",
        "('x'):sub(s)",
        "s:rep(2)",
        "('x'):rep(s)",
        "('x'):rep(1e5)",
        "s:find('x')",
        "s:find('%a')",
        "('x'):find(s)",
        "('x'):find('x', s)",
        "s:match('^.*')",
        "s:gsub('x', '')",
        "('x'):gsub('x', s)",
        "('x'):gsub('x', {x = s})",
        "s:gmatch('x')()",
        "('x'):match('[' .. ('a'):rep(9e4) .. ']')",
        "('%s'):format(s)",
        "s:format()",
        "table.concat{s}",
        "table.concat({1, 2}, s)",
        "table.concat(t)",
        "table.sort{s, same}",
        "table.sort(t)",
        "table.insert(t, 1, 0)",
        "table.remove(t, 1)",
        "table.move(t, 1, 4000, 2)",
        "table.unpack(t)",
        "s:byte(1, 4000)",
        "select(s, 1)",
        "math.abs(s)",
        "utf8.len(s)",
        "pcall(error, s)",
        "t[1] = nil t[1] = 1",
        "for _ in pairs(t) do end",
        "table.insert(setmetatable({}, {__len = function() return s end}), 1)",
        "_ = 1 .. setmetatable({}, {__concat = function() return s end}) .. 1"};
    char rule[512], end[256];
    (void)state;
    for (size_t i = 0; i < sizeof works / sizeof *works; i++) {
        snprintf(rule, sizeof rule,
                 "local s, t = (' '):rep(1e5) .. 1, {} local same = s:sub(1) "
                 "for i = 1, 4000 do t[i] = i end for i = 1, 300 do (type)(1); %s end",
                 works[i]);
        if (strcmp(outcome_of(bytes_from(rule), end), i ? TOO_LONG : "") != 0)
            fail_msg("%s ended with: %s", works[i], end);
    }
}

static void every_rule_ends(void **state)
{
    static const struct sample samples[] = {
        {"while true do end", TOO_LONG},
        {"repeat until false", TOO_LONG},
        {"::a:: goto a", TOO_LONG},
        {"for i = 1, math.huge do end", TOO_LONG},
        {"for _ in type, 1 do end", TOO_LONG},
        {"local function f() return f() end f()", TOO_LONG},
        {"while true do pcall(function() while true do end end) end", TOO_LONG},
        {"while true do xpcall(error, error) end", TOO_LONG},
        {"local s = 'x' while true do s = s .. s end", TOO_LONG},
        {"local t = {} for i = 1, 1e9 do t[i * 65535] = {} end", TOO_LONG},
        {"for i = 1, 1e9 do _ = ('%99.99f'):format(1e308) .. 1.1 ^ 1e-30 .. 1e308 end", TOO_LONG},
        {"return ('xx'):rep(math.maxinteger)", TOO_LONG},
        {"return (''):rep(math.maxinteger)", ""},
        {"return ('a'):rep(40):find(('a*'):rep(40) .. 'b')", TOO_LONG},
        {"table.move({}, 1, math.maxinteger - 1, 2)", TOO_LONG},
        {"table.sort(setmetatable({}, {__len = function() return 1 << 62 end}))", TOO_LONG},
        {"for i = 1, 201 do read(i) end", TOO_LONG},
        {"local function f() pcall(f) end f()",
         "1: the rule nests more than 40 callbacks, metamethods and pcalls"},
        {"local function f() for _ in f do end end pcall(f)",
         "1: the rule nests more than 40 callbacks, metamethods and pcalls"},
        {"local t t = setmetatable({}, {__add = function() return '1' + t end}) "
         "pcall(function() return t + 1 end)",
         "1: the rule nests more than 40 callbacks, metamethods and pcalls"},
        {"local function f() return 1 + f() end pcall(f)", "1: the rule calls itself too deeply"},
        {"pcall(table.unpack, {}, math.mininteger, math.maxinteger)",
         "1: a rule passes at most 8000 values at once"},
        {"pcall(string.byte, ('x'):rep(2e6), 1, -1)",
         "1: a rule passes at most 8000 values at once"},
        {"local function f(...) return f(1, ...) end f()", TOO_LONG},
        {"pcall(string.format, '%q', ('\\0001'):rep(3.9e6))", TOO_LONG},
    };
    (void)state;
    EXPECT(samples);
}

/* Replicas of every version must stop at the same point (RU4). */
static void the_charges_are_fixed(void **state)
{
#define WORK(times)                                                                             \
    "local t = {} for i = 1, " #times " do t[#t + 1] = ('%d'):format(i):gsub('1', 'x') .. 2^3 " \
    "if i % 100 == 0 then table.sort(t) t = {} end end"
    static const struct sample samples[] = {{WORK(11369), ""}, {WORK(11370), TOO_LONG}};
    (void)state;
    EXPECT(samples);
}

static void errors_name_their_lines(void **state)
{
    static const struct sample samples[] = {
        {"local t = {\n1,\n}\nreturn t.a.b", "4: attempt to index a nil value (field 'a')"},
        {"-- a\nlocal s = [[\n]]\nreturn 1 <\n\n nil\n\n", "4: attempt to compare number with nil"},
        {"\nreturn ('x'):rep({})", "2: bad argument #1 to 'rep' (number expected, got table)"},
        {"\n\nif x then", "3: 'end' expected near <eof>"},
        {"#!/usr/bin/lua\nos.exit()", "2: attempt to index a nil value (global 'os')"},
        {"-- \xfc\nreturn 'M\xfcller'",
         "2: this string is not UTF-8: save the rule as UTF-8, or write \\xNN"},
        {"\nerror('no room')", "0: no room"},
        {"local _, e = pcall(assert, false, 'no room') error(e)", "0: no room"},
        {"error()", "1: the rule has raised an error without a message"},
        {"return {}", "0: the answer is a table or function; return a string, number or boolean"},
        {"return ('x'):rep(201)", "0: the answer has more than 200 bytes"},
        {"\npcall(remove, 'a')", "2: the rule has not read a before it removes it"},
        {"read('a') pcall(remove, 'a')", "1: a: no such file or directory"},
        {"write('a/b', 1)", "1: a file is named by a name in the directory, without '/'"},
        {"write(1, ('x'):rep(65537))", "1: a file of a rule has at most 65536 bytes"},
    };
    (void)state;
    EXPECT(samples);
}

static void a_rule_means_the_same_however_it_was_saved(void **state)
{
    static const char rule[] = "return [[\na\nb]] .. 'c\\\nd' -- e\n.. 'f'\n";
    static const char *const line_ends[] = {"\n", "\r\n", "\r"};
    static const char *const marks[] = {"", "\xef\xbb\xbf", "\xff\xfe"};
    char end[256];
    (void)state;
    for (size_t form = 0; form < 9; form++) {
        struct text raw = {0}, plain = {0};
        text_add(&raw, "%s", marks[form / 3]);
        for (const char *at = rule; *at; at++)
            for (const char *c = *at == '\n' ? line_ends[form % 3] : (char[]){*at, 0}; *c; c++)
                text_add_bytes(&raw, (char[]){*c, 0}, form / 3 == 2 ? 2 : 1);
        assert_true(saved_text((struct bytes){(uint8_t *)raw.data, raw.len}, &plain));
        assert_string_equal(outcome_of(bytes_from(plain.data), end), "a\nbc\ndf");
        text_free(&raw);
        text_free(&plain);
    }
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(nothing_is_left_to_chance),
        cmocka_unit_test(work_is_charged_by_its_size),
        cmocka_unit_test(every_rule_ends),
        cmocka_unit_test(the_charges_are_fixed),
        cmocka_unit_test(errors_name_their_lines),
        cmocka_unit_test(a_rule_means_the_same_however_it_was_saved),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
