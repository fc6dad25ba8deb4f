/* SPDX-License-Identifier: MIT
 *
 * versions_random.c: two or three partitioned replicas run random commands, twice. A version is a
 * mark such as <17>, which nobody else writes. Afterwards each file is a version that was written,
 * and each new version that a replica had at the end of the partition is there.
 */
#include "scripted.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include <cmocka.h>

#include "../soak.h"

#define TREE  16384u
#define MARKS 200u
#define PATH  60u

/* A rare seed: a move meets the other side's save of a still empty file, which is later removed. */
#define REMOVED_SAVE 539u

static struct world w;

/* A random file or directory of the tree, not a conflict copy; false: there is none. */
static bool pick(uint32_t node, bool dir, char *out)
{
    char tree[TREE];
    uint32_t count = 0;
    print_tree(fixture_of(&w, node), tree, sizeof tree);
    for (char *at = tree; *at; at += strcspn(at, " "), at += *at == ' ') {
        size_t len = strcspn(at, "= ");
        bool is_dir = at[len] != '=';
        if (is_dir == dir && len < PATH / 2 && !memchr(at, '~', len) && draw(&w, ++count) == 0)
            snprintf(out, PATH, "%.*s", (int)(len - is_dir), at);
    }
    return count > 0;
}

static void new_path(uint32_t node, char *out)
{
    char dir[PATH] = "";
    bool below = draw(&w, 2) && pick(node, true, dir);
    snprintf(out, PATH, "%.40s%s%c", dir, below ? "/" : "", 'f' + (int)draw(&w, 3));
}

static bool is_dir(uint32_t node, const char *path)
{
    uint64_t ino = scripted_find(&w, node, path);
    struct fixture *f = fixture_of(&w, node);
    return ino && do_getattr(f, ino) == OK && (f->result.attr.mode & 0170000) == 0040000;
}

static void act(uint32_t node, uint32_t mark)
{
    char from[PATH], to[PATH], script[3 * PATH] = "";
    uint32_t what = draw(&w, 12);
    bool has = pick(node, what >= 10, from);
    new_path(node, to);
    bool is_free = !scripted_find(&w, node, to), inside = has && !strncmp(to, from, strlen(from));
    if (what < 4 && has)
        snprintf(script, sizeof script, "%c %s <%u>", "wwse"[what], from, (unsigned)mark);
    else if (what < 6 && is_free)
        snprintf(script, sizeof script, draw(&w, 3) ? "w %s <%u>" : "mk %s", to, (unsigned)mark);
    else if (has && (what == 6 || what == 10))
        snprintf(script, sizeof script, "%s %s", what == 6 ? "rm" : "rmr", from);
    else if (has && what == 7 && is_free)
        snprintf(script, sizeof script, "ln %s %s", from, to);
    else if (has && !inside && (what == 11 ? is_free : !is_dir(node, to)))
        snprintf(script, sizeof script, "mv %s %s", from, to);
    if (w.shows)
        print_message("%u: %s\n", (unsigned)node, script);
    play(&w, node, script);
}

/* False: a file is no version. */
static bool look(uint32_t node, bool *marks)
{
    char tree[TREE], *end;
    print_tree(fixture_of(&w, node), tree, sizeof tree);
    if (w.shows)
        print_message("%u has %s\n", (unsigned)node, tree);
    for (char *at = strchr(tree, '='); at; at = strchr(at + 1, '=')) {
        if (at[1] != '<')
            return false;
        marks[strtoul(at + 2, &end, 10) % MARKS] = true;
        if (end[0] != '>' || (end[1] && end[1] != ' '))
            return false;
    }
    return true;
}

static bool partition(uint32_t *mark)
{
    bool wanted[MARKS] = {false}, found[MARKS] = {false}, good = true;
    uint32_t first = *mark;
    for (uint32_t i = 2 + draw(&w, 12); i > 0; i--)
        act(1 + draw(&w, w.count), (*mark)++);
    for (uint32_t node = 1; node <= w.count; node++)
        look(node, wanted);
    scripted_meet(&w);
    good = look(1, found);
    for (uint32_t i = first; i < *mark; i++)
        good &= found[i] || !wanted[i];
    return good;
}

static bool seed_holds(uint64_t seed)
{
    uint32_t mark = 0;
    scripted_begin(&w, seed, 2 + (seed % 8 < 2));
    while (mark < 6)
        act(1, mark++);
    scripted_meet(&w);
    bool good = partition(&mark);
    if (draw(&w, 2))
        world_tidy(&w);
    good = good && partition(&mark);
    if (!good)
        print_error("seed %llu\n", (unsigned long long)seed);
    world_end(&w);
    return good;
}

void no_version_is_mixed_or_lost(void **state)
{
    const char *one = getenv("LAZY_SEED");
    uint64_t seed = one ? strtoull(one, NULL, 10) : 1, last = one ? seed : soak_count(60, 600);
    uint32_t wrong = one ? 0 : !seed_holds(REMOVED_SAVE);
    (void)state;
    for (; seed <= last && wrong < 10; seed++)
        wrong += !seed_holds(seed);
    assert_int_equal(wrong, 0);
}
