/* SPDX-License-Identifier: MIT
 *
 * merge.c: see merge.h. Lines that the ancestor shares with both sides hold the texts together.
 * What lies between two of them is a gap, which each side may have filled anew.
 */
#include "core/merge/merge.h"

#include "core/merge/lines.h"

enum side { ANCESTOR, FIRST, SECOND, SIDES };

struct merging {
    struct arena arena;
    struct lines lines[SIDES];
    enum merge_rule rule;
    struct text *out;
};

/* Lines from `from` to before `to`. */
struct range {
    uint32_t from, to;
};

/* --- writing --- */

/* A line without a line feed was the last of its text, and need not be the last here. */
static void add_line(struct merging *m, struct bytes line)
{
    struct text *out = m->out;
    if (out->len && out->data[out->len - 1] != '\n')
        text_add_bytes(out, "\n", 1);
    text_add_bytes(out, line.data, line.len);
}

static void add_range(struct merging *m, enum side side, struct range range)
{
    for (uint32_t i = range.from; i < range.to; i++)
        add_line(m, m->lines[side].line[i]);
}

/* --- gaps --- */

static struct sequence part(const struct merging *m, enum side side, struct range range)
{
    const uint32_t *numbers = m->lines[side].numbers.at;
    return (struct sequence){numbers + range.from, range.to - range.from};
}

static bool same(const struct merging *m, enum side a, enum side b, const struct range *gap)
{
    struct sequence x = part(m, a, gap[a]), y = part(m, b, gap[b]);
    return x.count == y.count && memcmp(x.at, y.at, x.count * sizeof *x.at) == 0;
}

/* MP2, MP3 */
static void unite(struct merging *m, const struct range *gap)
{
    const uint32_t *shared =
        match(&m->arena, part(m, FIRST, gap[FIRST]), part(m, SECOND, gap[SECOND]));
    struct range rest = gap[SECOND];
    uint32_t from = gap[FIRST].from;
    for (uint32_t i = from; i < gap[FIRST].to; i++) {
        if (shared[i - gap[FIRST].from] == MATCH_NONE)
            continue;
        uint32_t there = gap[SECOND].from + shared[i - gap[FIRST].from];
        add_range(m, FIRST, (struct range){from, i});
        add_range(m, SECOND, (struct range){rest.from, there});
        add_line(m, m->lines[FIRST].line[i]);
        from = i + 1;
        rest.from = there + 1;
    }
    add_range(m, FIRST, (struct range){from, gap[FIRST].to});
    add_range(m, SECOND, rest);
}

static enum merge_end fill(struct merging *m, const struct range *gap)
{
    if (same(m, ANCESTOR, FIRST, gap))
        add_range(m, SECOND, gap[SECOND]);
    else if (same(m, ANCESTOR, SECOND, gap) || same(m, FIRST, SECOND, gap))
        add_range(m, FIRST, gap[FIRST]);
    else if (m->rule == MERGE_UNION)
        unite(m, gap);
    else
        return MERGE_CONFLICT;
    return MERGE_DONE;
}

/* --- all of it --- */

static enum merge_end merge_all(struct merging *m)
{
    const struct lines *lines = m->lines;
    const uint32_t *first = match(&m->arena, lines[ANCESTOR].numbers, lines[FIRST].numbers);
    const uint32_t *second = match(&m->arena, lines[ANCESTOR].numbers, lines[SECOND].numbers);
    struct range gap[SIDES] = {{0}};
    for (uint32_t i = 0; i < lines[ANCESTOR].numbers.count; i++) {
        if (first[i] == MATCH_NONE || second[i] == MATCH_NONE)
            continue;
        gap[ANCESTOR].to = i;
        gap[FIRST].to = first[i];
        gap[SECOND].to = second[i];
        if (fill(m, gap) != MERGE_DONE)
            return MERGE_CONFLICT;
        add_line(m, lines[ANCESTOR].line[i]);
        for (int side = 0; side < SIDES; side++)
            gap[side].from = gap[side].to + 1;
    }
    for (int side = 0; side < SIDES; side++)
        gap[side].to = lines[side].numbers.count;
    return fill(m, gap);
}

static bool is_text(struct bytes bytes)
{
    return bytes.len <= MERGE_BYTES_MOST && (!bytes.len || !memchr(bytes.data, 0, bytes.len));
}

enum merge_end merge_texts(const struct merge *merge, enum merge_rule rule, struct text *out)
{
    struct bytes texts[SIDES] = {
        [ANCESTOR] = merge->ancestor, [FIRST] = merge->first, [SECOND] = merge->second};
    struct merging m = {.rule = rule, .out = out};
    for (int side = 0; side < SIDES; side++)
        if (!is_text(texts[side]))
            return MERGE_NO_TEXT;
    arena_init(&m.arena);
    lines_read(&m.arena, texts, m.lines, SIDES);
    enum merge_end end = merge_all(&m);
    if (end != MERGE_DONE)
        text_clear(out);
    arena_free(&m.arena);
    return end;
}
