/* SPDX-License-Identifier: MIT
 *
 * rule.c: a rule, whatever it says, ends, and comes to the same each time. The first byte may say
 * that it is packed as a request.
 */
#include "../unit/rule/files.h"
#include "core/base/assert.h"
#include "core/rule/request.h"
#include "fuzz.h"

static const struct rule_outcome *run(const struct rule_request *request, struct arena *arena,
                                      struct files *files)
{
    struct rule_outcome *outcome = ARENA_NEW(arena, struct rule_outcome);
    files_begin(files, arena);
    INVARIANT(rule_execute(request, &files->face, arena, outcome) == OK);
    /* The rewritten source compiles whenever the original does, short of liblua's limits. */
    INVARIANT(!outcome->failed || !strstr(outcome->fault.text, "near '_rule_") ||
              memmem(request->text.data, request->text.len, "_rule_", 6) ||
              strstr(outcome->fault.text, "too many"));
    return outcome;
}

static bool same(struct bytes a, struct bytes b)
{
    return a.len == b.len && (!a.len || !memcmp(a.data, b.data, a.len));
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    struct rule_request request = {.text = {data, size}, .words = {{data, size / 2}}, .count = 1};
    struct files files, again;
    struct arena arena;
    if (size && (data[0] == 1 || data[0] == 2) &&
        rule_unpack((struct bytes){data, size}, &request) != OK)
        return 0;
    arena_init(&arena);
    const struct rule_outcome *one = run(&request, &arena, &files);
    const struct rule_outcome *other = run(&request, &arena, &again);
    INVARIANT(one->failed == other->failed && same(one->answer, other->answer));
    INVARIANT(strcmp(one->fault.text, other->fault.text) == 0);
    INVARIANT(files.count == again.count);
    for (uint32_t i = 0; i < files.count; i++)
        INVARIANT(same(files.list[i].text, again.list[i].text));
    arena_free(&arena);
    return 0;
}

size_t fuzz_seed(unsigned number, uint8_t *out)
{
    static const char *const seeds[] = {
        "local hour, who = ... for h = 1, 17 do if not read(h) then write(h, who) return h end end",
        "local t = {a = 1, [2] = 'x', 3} for k, v in pairs(t) do t[k] = nil end return #t",
        "local function f(n) if n < 2 then return n end return f(n - 1) + f(n // 2) end return "
        "f(9)",
        "local t = names() table.sort(t) table.insert(t, 1, '%5d') return table.concat(t, "
        "','):len()",
        "local i = 0 repeat i = i + 1 until i * i >= 0x10 or not (i ~= 3) return "
        "('%03d'):format(-i)",
        "return ('abc'):sub(-2):upper() .. ('x'):rep(3, '-') .. tostring(('ab'):find('b', 1, "
        "true))",
        "if read('a') then remove('a') elseif 1 <= 2 then write('a', [[long]]) else error('e') "
        "end",
        "return ('a=1, b = 22'):gsub('(%w+)%s*=%s*(%d+)', '%2%1'):match('^[^,]-%f[%W]()%b,b')",
        "local t = setmetatable({k = 2^-0.5, [1.5] = ...; ...}, {__index = rawlen, __lt = next}) "
        "for k in ('x y'):gmatch('%S') do goto on; ::on:: end return pcall(error, t < t) or t.z",
        "local M <const> = {} function M:f(...) return select('#', ...) & 3 .. '' end -- c\n"
        "table.sort({3, 1}, function(a, b) return a > b end) return M:f{} ~= 0x1p4 and M:f[[s]]"};
    const size_t count = sizeof seeds / sizeof *seeds;
    if (number >= 2 * count)
        return 0;
    struct rule_request request = {.text = bytes_from(seeds[number % count]),
                                   .words = {bytes_from("w")}};
    struct arena arena;
    arena_init(&arena);
    request.count = 1;
    struct bytes all = number >= count ? rule_pack(&request, &arena) : request.text;
    memcpy(out, all.data, all.len);
    arena_free(&arena);
    return all.len;
}
