/* SPDX-License-Identifier: MIT
 *
 * pattern.c: see pattern.h.
 */
#include "core/rule/sandbox/pattern.h"

#include "core/rule/sandbox/private.h"

#define WORK_PER_STEP 8u /* a unit of work is about one comparison of characters */
#define DEPTH_MAX     200u

/* One item of the pattern: the bytes from `from` up to `to`, and the next item is at `next`. */
struct item {
    enum { SINGLE, OPEN, POSITION, CLOSE, ANCHOR, BALANCED, FRONTIER, REFERENCE } kind;
    size_t from, to, next;
    uint8_t repeat; /* of a single character: one of *+-? or 0 */
};

static size_t match_rest(struct matcher *m, size_t at, size_t next);

static void work(struct matcher *m, size_t units)
{
    m->work += units;
    if (m->work >= WORK_PER_STEP) {
        sandbox_charge(m->lua, m->work / WORK_PER_STEP);
        m->work %= WORK_PER_STEP;
    }
}

/* --- reading the pattern --- */

static int pattern_at(const struct matcher *m, size_t at)
{
    return at < m->pattern.len ? m->pattern.data[at] : -1;
}

/* The end of a character, class or set. A set's first member may be ']'. */
static size_t end_of_single(struct matcher *m, size_t from)
{
    if (pattern_at(m, from) == '%' && from + 1 == m->pattern.len)
        luaL_error(m->lua, "malformed pattern (ends with '%%')");
    if (pattern_at(m, from) != '[')
        return from + (pattern_at(m, from) == '%' ? 2 : 1);
    size_t first = from + (pattern_at(m, from + 1) == '^' ? 2 : 1), at = first;
    while (at < m->pattern.len && (at == first || m->pattern.data[at] != ']'))
        at += m->pattern.data[at] == '%' ? 2 : 1;
    work(m, (at - from) / 2);
    if (at >= m->pattern.len)
        luaL_error(m->lua, "malformed pattern (missing ']')");
    return at + 1;
}

static struct item read_item(struct matcher *m, size_t at)
{
    int c = pattern_at(m, at), second = pattern_at(m, at + 1);
    work(m, 2);
    if (c == '(')
        return (struct item){.kind = second == ')' ? POSITION : OPEN,
                             .next = at + (second == ')' ? 2 : 1)};
    if (c == ')' || (c == '$' && second < 0))
        return (struct item){.kind = c == ')' ? CLOSE : ANCHOR, .next = at + 1};
    if (c == '%' && second >= '0' && second <= '9')
        return (struct item){REFERENCE, at + 1, at + 2, at + 2, 0};
    if (c == '%' && second == 'b') {
        if (pattern_at(m, at + 3) < 0)
            luaL_error(m->lua, "malformed pattern (missing arguments to '%%b')");
        return (struct item){BALANCED, at + 2, at + 4, at + 4, 0};
    }
    if (c == '%' && second == 'f') {
        if (pattern_at(m, at + 2) != '[')
            luaL_error(m->lua, "missing '[' after '%%f' in pattern");
        size_t to = end_of_single(m, at + 2);
        return (struct item){FRONTIER, at + 2, to, to, 0};
    }
    size_t to = end_of_single(m, at);
    int repeat = pattern_at(m, to);
    if (repeat != '*' && repeat != '+' && repeat != '-' && repeat != '?')
        return (struct item){SINGLE, at, to, to, 0};
    return (struct item){SINGLE, at, to, to + 1, (uint8_t)repeat};
}

/* --- single characters --- */

static bool between(uint8_t c, uint8_t low, uint8_t high)
{
    return c >= low && c <= high;
}

/* What %CLASS matches, in ASCII. */
static bool in_class(uint8_t c, uint8_t class)
{
    bool letter = between(c | 0x20, 'a', 'z'), digit = between(c, '0', '9');
    bool complement = between(class, 'A', 'Z');
    switch (complement ? class | 0x20 : class) {
    case 'a':
        return letter != complement;
    case 'c':
        return (c < ' ' || c == 0x7f) != complement;
    case 'd':
        return digit != complement;
    case 'g':
        return between(c, '!', '~') != complement;
    case 'l':
        return between(c, 'a', 'z') != complement;
    case 'p':
        return (between(c, '!', '~') && !letter && !digit) != complement;
    case 's':
        return (c == ' ' || between(c, '\t', '\r')) != complement;
    case 'u':
        return between(c, 'A', 'Z') != complement;
    case 'w':
        return (letter || digit) != complement;
    case 'x':
        return (digit || between(c | 0x20, 'a', 'f')) != complement;
    case 'z':
        return (c == 0) != complement;
    default:
        return c == class;
    }
}

/* `set` is what stands between the brackets. */
static bool in_set(uint8_t c, const uint8_t *set, size_t len)
{
    bool complement = set[0] == '^', found = false;
    for (size_t at = complement; at < len && !found; at++)
        if (set[at] == '%') {
            found = in_class(c, set[++at]);
        } else if (at + 2 < len && set[at + 1] == '-') {
            found = between(c, set[at], set[at + 2]);
            at += 2;
        } else {
            found = c == set[at];
        }
    return found != complement;
}

static bool admits(struct matcher *m, const struct item *item, uint8_t c)
{
    const uint8_t *text = m->pattern.data + item->from;
    work(m, 1 + (item->to - item->from) / 4);
    if (text[0] == '[')
        return in_set(c, text + 1, item->to - item->from - 2);
    return text[0] == '%' ? in_class(c, text[1]) : text[0] == '.' || text[0] == c;
}

static bool admits_at(struct matcher *m, const struct item *item, size_t at)
{
    return at < m->subject.len && admits(m, item, m->subject.data[at]);
}

/* --- items that consume a fixed piece: each returns its end, or NO_MATCH --- */

static size_t pass_balanced(struct matcher *m, const struct item *item, size_t at)
{
    const uint8_t *subject = m->subject.data, *pair = m->pattern.data + item->from;
    if (at == m->subject.len || subject[at] != pair[0])
        return NO_MATCH;
    for (size_t open = 1; ++at < m->subject.len;) {
        work(m, 1);
        if (subject[at] != pair[1])
            open += subject[at] == pair[0];
        else if (--open == 0)
            return at + 1;
    }
    return NO_MATCH;
}

static size_t pass_frontier(struct matcher *m, const struct item *item, size_t at)
{
    uint8_t before = at ? m->subject.data[at - 1] : 0;
    uint8_t after = at < m->subject.len ? m->subject.data[at] : 0;
    return !admits(m, item, before) && admits(m, item, after) ? at : NO_MATCH;
}

static size_t pass_reference(struct matcher *m, const struct item *item, size_t at)
{
    uint32_t number = (uint32_t)m->pattern.data[item->from] - '0';
    if (!number || number > m->count || m->captures[number - 1].kind == CAPTURE_OPEN)
        return (size_t)luaL_error(m->lua, "invalid capture index %%%d", (int)number);
    const struct capture *capture = &m->captures[number - 1];
    size_t len = capture->to - capture->from;
    if (capture->kind == CAPTURE_POSITION || len > m->subject.len - at)
        return NO_MATCH;
    work(m, len / 2);
    return memcmp(m->subject.data + capture->from, m->subject.data + at, len) == 0 ? at + len
                                                                                   : NO_MATCH;
}

/* --- items that may be taken back: each returns the end of the whole match, or NO_MATCH --- */

static size_t try_open(struct matcher *m, const struct item *item, size_t at)
{
    if (m->count == CAPTURES_MAX)
        return (size_t)luaL_error(m->lua, "too many captures");
    m->captures[m->count++] =
        (struct capture){item->kind == POSITION ? CAPTURE_POSITION : CAPTURE_OPEN, at, at};
    size_t end = match_rest(m, at, item->next);
    m->count -= end == NO_MATCH;
    return end;
}

static size_t try_close(struct matcher *m, const struct item *item, size_t at)
{
    uint32_t open = m->count;
    while (open && m->captures[open - 1].kind != CAPTURE_OPEN)
        open--;
    if (!open)
        return (size_t)luaL_error(m->lua, "invalid pattern capture");
    struct capture *capture = &m->captures[open - 1];
    *capture = (struct capture){CAPTURE_TEXT, capture->from, at};
    size_t end = match_rest(m, at, item->next);
    if (end == NO_MATCH)
        capture->kind = CAPTURE_OPEN;
    return end;
}

/* The character at `at` is admitted. */
static size_t try_repeated(struct matcher *m, const struct item *item, size_t at)
{
    size_t end;
    if (item->repeat == '-') {
        while ((end = match_rest(m, at, item->next)) == NO_MATCH && admits_at(m, item, at))
            at++;
        return end;
    }
    size_t least = at + (item->repeat == '+'), most = at + 1;
    while (item->repeat != '?' && admits_at(m, item, most))
        most++;
    while ((end = match_rest(m, most, item->next)) == NO_MATCH && most > least)
        most--;
    return end;
}

static size_t match_items(struct matcher *m, size_t at, size_t next)
{
    while (at != NO_MATCH && next < m->pattern.len) {
        const struct item item = read_item(m, next);
        next = item.next;
        if (item.kind == OPEN || item.kind == POSITION)
            return try_open(m, &item, at);
        if (item.kind == CLOSE)
            return try_close(m, &item, at);
        if (item.kind == ANCHOR)
            at = at == m->subject.len ? at : NO_MATCH;
        else if (item.kind == BALANCED)
            at = pass_balanced(m, &item, at);
        else if (item.kind == FRONTIER)
            at = pass_frontier(m, &item, at);
        else if (item.kind == REFERENCE)
            at = pass_reference(m, &item, at);
        else if (!admits_at(m, &item, at))
            at = item.repeat && item.repeat != '+' ? at : NO_MATCH;
        else if (item.repeat)
            return try_repeated(m, &item, at);
        else
            at++;
    }
    return at;
}

static size_t match_rest(struct matcher *m, size_t at, size_t next)
{
    if (++m->depth > DEPTH_MAX)
        luaL_error(m->lua, "pattern too complex");
    work(m, 1);
    size_t end = match_items(m, at, next);
    m->depth--;
    return end;
}

size_t pattern_match(struct matcher *m, size_t at)
{
    m->count = 0;
    return match_rest(m, at, 0);
}
