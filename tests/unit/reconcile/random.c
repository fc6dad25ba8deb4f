/* SPDX-License-Identifier: MIT
 *
 * random.c: two to five machines do anything, apart, and come back in any order. A plain model of
 * the law judges the outcome; it knows nothing but what each machine could see.
 *
 * Whatever is written is a mark of its own, such as <17>. Before and after each thing that a
 * machine does, the model looks which marks its copy shows.
 *   1  A mark that nobody has taken away, having seen it, is there in the end.
 *   2  A mark that somebody overwrote, having seen it, never comes back.
 *   3  Which marks are there, of those that nobody removed, does not depend on who came back first.
 *      2 and 3 hold of what was folded, where nobody appends: what is appended to stays, with what
 *      it was appended to.
 *   4  The volume hangs together after each change (machines.c sees to that).
 *   5  A program can go on using a file that had a name on its machine when that came back.
 */
#include <setjmp.h>
#include <stdarg.h>
#include <stdio.h>
#include <stdlib.h>

#include <cmocka.h>

#include "../soak.h"
#include "core/base/chance.h"
#include "core/fs/inode.h"
#include "machines.h"
#include "rooms.h"

#define MARKS_MOST 400u
#define TREE_ROOM  (1u << 16)
#define PATHS      64u
#define PATH_ROOM  64u

enum state { UNKNOWN, WRITTEN, REMOVED, OVERWRITTEN };

struct game {
    struct world *w;
    struct chance chance;
    enum state marks[MARKS_MOST];
    uint32_t by[MARKS_MOST]; /* which mark took its place */
    uint32_t count;
    bool appends;     /* somebody does */
    bool forgets;     /* the volume does, before anybody comes back: only 1 holds */
    bool hurries;     /* what machines did goes to the volume while they go on: likewise */
    char script[256]; /* what was done last */
};

static uint32_t draw(struct game *g, uint32_t below)
{
    return chance_below(&g->chance, below);
}

/* --- what a copy shows --- */

static void look(struct game *g, uint32_t node, bool *shown)
{
    static char tree[TREE_ROOM];
    print_tree(fixture_of(g->w, node), tree, sizeof tree);
    memset(shown, 0, MARKS_MOST);
    for (const char *at = strchr(tree, '<'); at; at = strchr(at + 1, '<'))
        shown[strtoul(at + 1, NULL, 10)] = true;
}

/* Files, or directories, by their paths. */
struct paths {
    char list[PATHS][PATH_ROOM];
    uint32_t count;
};

static void add_paths(struct game *g, uint32_t node, struct paths *out, bool dirs)
{
    static char tree[TREE_ROOM];
    print_tree(fixture_of(g->w, node), tree, sizeof tree);
    out->count = 0;
    for (char *at = tree, *end; *at && out->count < PATHS; at = end + (*end == ' ')) {
        end = at + strcspn(at, " ");
        size_t len = strcspn(at, "= ");
        bool is_dir = at[len] != '=' && len > 0 && at[len - 1] == '/';
        len -= is_dir;
        if (is_dir != dirs || len >= PATH_ROOM || memchr(at, '~', len))
            continue;
        memcpy(out->list[out->count], at, len);
        out->list[out->count++][len] = 0;
    }
}

/* --- what is done --- */

static const char *any_path(struct game *g, uint32_t node, bool dir, char *out)
{
    struct paths paths;
    add_paths(g, node, &paths, dir);
    if (!paths.count)
        return NULL;
    memcpy(out, paths.list[draw(g, paths.count)], PATH_ROOM);
    return out;
}

static const char *new_path(struct game *g, uint32_t node, char *out)
{
    char dir[PATH_ROOM];
    const char *name = (const char *[]){"f", "g", "h", "d", "e"}[draw(g, 5)];
    if (draw(g, 3) && any_path(g, node, true, dir) && strlen(dir) < 20)
        snprintf(out, PATH_ROOM, "%.40s/%s", dir, name);
    else
        snprintf(out, PATH_ROOM, "%s", name);
    return out;
}

static bool is_free(struct game *g, uint32_t node, const char *path)
{
    struct paths files, dirs;
    add_paths(g, node, &files, false);
    add_paths(g, node, &dirs, true);
    for (uint32_t i = 0; i < files.count; i++)
        if (!strcmp(files.list[i], path))
            return false;
    for (uint32_t i = 0; i < dirs.count; i++)
        if (!strcmp(dirs.list[i], path))
            return false;
    return true;
}

static bool invent_removal(struct game *g, uint32_t node)
{
    char path[PATH_ROOM], to[PATH_ROOM];
    bool dir = draw(g, 2);
    if (!any_path(g, node, dir, path))
        return false;
    if (draw(g, 2)) {
        snprintf(g->script, sizeof g->script, "%s %s", dir ? "rmr" : "rm", path);
        return true;
    }
    size_t len = strlen(path);
    if (!is_free(g, node, new_path(g, node, to)) || (!strncmp(to, path, len) && to[len] == '/'))
        return false;
    snprintf(g->script, sizeof g->script, "mv %s %s", path, to);
    return true;
}

/* False: there was nothing to do it with. */
static bool invent(struct game *g, uint32_t node, bool *overwrites)
{
    const char *const writes[] = {"w", "w", "s", node ? "e" : "s", g->appends ? "a" : "s"};
    char path[PATH_ROOM];
    uint32_t what = draw(g, 12);
    *overwrites = false;
    if (what < 5) {
        if (!any_path(g, node, false, path))
            return false;
        *overwrites = true;
        snprintf(g->script, sizeof g->script, "%s %s <%u>", writes[what], path,
                 (unsigned)g->count++);
        return true;
    }
    if (what > 8)
        return invent_removal(g, node);
    if (!is_free(g, node, new_path(g, node, path)))
        return false;
    if (what == 8)
        snprintf(g->script, sizeof g->script, "mk %s", path);
    else
        snprintf(g->script, sizeof g->script, "w %s <%u>", path, (unsigned)g->count++);
    return true;
}

static void act(struct game *g, uint32_t node)
{
    bool before[MARKS_MOST], after[MARKS_MOST], overwrites;
    look(g, node, before);
    if (g->count + 1 >= MARKS_MOST || !invent(g, node, &overwrites))
        return;
    if (getenv("APART_SHOW"))
        print_message("%u: %s\n", (unsigned)node, g->script);
    play(g->w, node, g->script);
    look(g, node, after);
    for (uint32_t i = 0; i < g->count; i++) {
        if (after[i] && g->marks[i] == UNKNOWN)
            g->marks[i] = WRITTEN;
        if (before[i] && !after[i] && g->marks[i] != OVERWRITTEN)
            g->marks[i] = overwrites ? OVERWRITTEN : REMOVED;
        if (before[i] && !after[i] && overwrites)
            g->by[i] = g->count - 1;
    }
}

/* --- coming back --- */

static bool is_back(const struct world *w, uint32_t node)
{
    return w->machines[node].sent == w->machines[node].count;
}

/* Turn by turn, or one after the other. */
static void come_back(struct game *g, uint32_t first, bool folded)
{
    uint32_t left = g->w->count;
    for (uint32_t i = 0; folded && i < g->w->count; i++)
        machine_return_folded(g->w, (first + i) % g->w->count + 1);
    while (!folded && left) {
        machine_return(g->w, draw(g, g->w->count) + 1, 1 + draw(g, 4));
        left = 0;
        for (uint32_t node = 1; node <= g->w->count; node++)
            left += !is_back(g->w, node);
    }
}

/* Whoever overwrote it has not removed the file after that, which others may have moved. */
static bool stays_away(const struct game *g, uint32_t mark)
{
    enum state first = g->marks[mark];
    while (g->marks[mark] == OVERWRITTEN)
        mark = g->by[mark];
    return first == OVERWRITTEN && g->marks[mark] != REMOVED;
}

static bool judge(struct game *g, uint64_t seed, bool folded)
{
    bool shown[MARKS_MOST];
    look(g, 0, shown);
    for (uint32_t i = 0; i < g->count; i++) {
        bool lost = g->marks[i] == WRITTEN && !shown[i];
        bool back =
            stays_away(g, i) && shown[i] && folded && !g->appends && !g->forgets && !g->hurries;
        if (lost || back) {
            print_error("seed %llu: <%u> %s\n", (unsigned long long)seed, (unsigned)i,
                        lost ? "is lost" : "has come back");
            return false;
        }
    }
    return true;
}

static void show(struct game *g, const char *when)
{
    static char tree[TREE_ROOM];
    if (!getenv("APART_SHOW"))
        return;
    for (uint32_t node = 0; node <= g->w->count; node++) {
        print_tree(fixture_of(g->w, node), tree, sizeof tree);
        print_message("%s %u: %s\n", when, (unsigned)node, tree);
    }
}

/* Machines do not see what becomes of what they have sent: they have yet to come back. */
static void play_apart(struct game *g)
{
    for (uint32_t i = draw(g, 5 * g->w->count); i > 0; i--) {
        act(g, draw(g, g->w->count + 1));
        if (!g->hurries || draw(g, 4))
            continue;
        uint32_t node = 1 + draw(g, g->w->count);
        machine_return_folded(g->w, node);
        if (getenv("APART_SHOW"))
            print_message("%u sends\n", (unsigned)node);
        show(g, "then");
    }
}

static bool play_game(uint64_t seed, uint32_t first, bool folded, bool hurries, bool *shown)
{
    static struct world world;
    static struct game g;
    g = (struct game){.w = &world, .forgets = !shown && !hurries, .hurries = hurries};
    chance_seed(&g.chance, seed);
    g.appends = seed % 4 == 0;
    world_begin(&world, (uint32_t[]){2, 2, 3, 5}[draw(&g, 4)]);
    bool good = true;
    for (uint32_t round = 0; good && round < 2; round++) {
        for (uint32_t i = draw(&g, 6) + (round ? 0 : 3); i > 0; i--)
            act(&g, 0);
        for (uint32_t node = 1; node <= world.count; node++)
            machine_take(&world, node);
        play_apart(&g);
        show(&g, "before");
        if (g.forgets)
            world_forget(&world);
        come_back(&g, first, folded);
        show(&g, "after");
        good = judge(&g, seed, folded);
        if (round == 0 && shown)
            look(&g, 0, shown);
        for (uint32_t i = 0; i < g.count && round == 0 && shown; i++)
            shown[i] &= g.marks[i] != REMOVED;
    }
    world_end(&world);
    return good;
}

void anything_goes(void **state)
{
    uint64_t seeds = soak_count(400, 2400), from = 1;
    const char *one = getenv("APART_SEED");
    (void)state;
#ifdef __SANITIZE_ADDRESS__
    seeds /= 4; /* make test runs all of them */
#endif
    if (one)
        from = seeds = strtoull(one, NULL, 10);
    for (uint64_t seed = from; seed <= seeds; seed++) {
        bool first[MARKS_MOST], second[MARKS_MOST];
        assert_true(play_game(seed, 0, false, false, first));
        assert_true(play_game(seed, 0, true, false, first));
        assert_true(play_game(seed, 1, true, false, second));
        assert_true(play_game(seed, 0, seed % 2 == 0, true, NULL));
        if (seed % 4 == 0) {
            assert_true(play_game(seed, 0, seed % 8 == 0, false, NULL));
            continue;
        }
        if (memcmp(first, second, sizeof first) != 0)
            print_error("seed %llu: who comes back first decides\n", (unsigned long long)seed);
        assert_memory_equal(first, second, sizeof first);
    }
}

/* --- open files --- */

/* Mostly moves and links, so that files pass through directories that others remove. */
static void shuffle(struct game *g, uint32_t node)
{
    char path[PATH_ROOM];
    char to[PATH_ROOM];
    if (!draw(g, 3) || !any_path(g, node, false, path)) {
        act(g, node);
        return;
    }
    if (!is_free(g, node, new_path(g, node, to)))
        return;
    snprintf(g->script, sizeof g->script, "%s %s %s", draw(g, 4) ? "mv" : "ln", path, to);
    if (getenv("APART_SHOW"))
        print_message("%u: %s\n", (unsigned)node, g->script);
    play(g->w, node, g->script);
}

static bool can_use(struct world *w, uint32_t node, uint64_t ino)
{
    struct fs_op op = {.code = FS_SEEK,
                       .flags = FS_SEEK_VERSION,
                       .ino = ino,
                       .version = {w->machines[node].seen, node}};
    assert_int_equal(machine_do(w, 0, &op), OK);
    return do_getattr(&w->volume, w->volume.result.version_ino) == OK;
}

static bool judge_open_files(struct world *w, uint32_t node, uint64_t seed)
{
    struct fixture *copy = fixture_of(w, node);
    for (size_t i = 0; i < copy->count; i++) {
        const struct object_key key = copy->items[i]->key;
        if (key.kind != OBJECT_INODE || do_getattr(copy, key.ino) != OK)
            continue;
        const struct fs_attr attr = copy->result.attr;
        if ((attr.mode & FS_TYPE) == FS_REG && attr.nlink && !can_use(w, node, attr.ino)) {
            print_error("seed %llu: inode %llu is stale for %u\n", (unsigned long long)seed,
                        (unsigned long long)attr.ino, (unsigned)node);
            return false;
        }
    }
    return true;
}

static bool play_with_open_files(uint64_t seed)
{
    static struct world world;
    static struct game g;
    g = (struct game){.w = &world, .appends = true};
    chance_seed(&g.chance, seed);
    world_begin(&world, 1 + draw(&g, 2));
    play(&world, 0, "mk d;mk e;w f 1;w d/g 2");
    for (uint32_t i = draw(&g, 4); i > 0; i--)
        shuffle(&g, 0);
    for (uint32_t node = 1; node <= world.count; node++)
        machine_take(&world, node);
    show(&g, "taken");
    for (uint32_t i = draw(&g, 12); i > 0; i--) {
        const uint32_t node = draw(&g, world.count + 1);
        (node && draw(&g, 2) ? act : shuffle)(&g, node);
    }
    come_back(&g, 0, true);
    bool good = true;
    for (uint32_t node = 1; node <= world.count; node++)
        good &= judge_open_files(&world, node, seed);
    world_end(&world);
    return good;
}

void named_files_stay_usable(void **state)
{
    const char *one = getenv("APART_SEED");
    const uint64_t last = one ? strtoull(one, nullptr, 10) : soak_count(1000, 20000);
    uint32_t failed = 0;
    (void)state;
    for (uint64_t seed = one ? last : 1; seed <= last; seed++)
        failed += !play_with_open_files(seed);
    assert_int_equal(failed, 0);
}
