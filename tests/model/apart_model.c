/* SPDX-License-Identifier: MIT
 *
 * apart_model.c: machines that were apart come back in every order, and the volume has to hold what
 * the plain model says (apart_plain.h), byte for byte. They do the same things on copies of a real
 * volume, and in the model.
 *
 *   apart_model            the table of what people expect, and some hundred seeds
 *   apart_model FROM-TO    these seeds; one alone is also shown
 */
#include <setjmp.h>
#include <stdarg.h>
#include <stdio.h>
#include <stdlib.h>

#include <cmocka.h>

#include "apart_plain.h"
#include "core/base/chance.h"
#include "machines.h"

#define TREE   (1u << 16)
#define SCRIPT 128u

struct game {
    struct chance chance;
    struct plain plain;
    uint32_t marks;
    bool shows;
    char script[SCRIPT];
};

static struct world world;

/* --- one outcome --- */

/* What lies beside a file does so where that was when the second of both came back: of the path
 * nothing is left but the end that says whose it is. */
static void forget_where(char *words)
{
    char *out = words;
    while (*words) {
        size_t length = strcspn(words, " "), from = 0;
        for (size_t i = 0; i < length && words[i] != '='; i++)
            from = words[i] == '~' ? i : from;
        memmove(out, words + from, length - from);
        out += length - from;
        words += length;
        if (*words)
            *out++ = *words++;
    }
    *out = 0;
}

/* Takes the word out; false: it is not there. */
static bool take_out(char *words, const char *word, size_t length)
{
    for (char *at = words; *at; at += *at == ' ') {
        size_t here = strcspn(at, " ");
        if (here == length && !memcmp(at, word, length)) {
            memmove(at, at + here + (at[here] == ' '), strlen(at + here + (at[here] == ' ')) + 1);
            return true;
        }
        at += here;
    }
    return false;
}

static bool has(const char *words, const char *word, size_t length)
{
    for (const char *at = words; *at; at += *at == ' ') {
        size_t here = strcspn(at, " ");
        if (here == length && !memcmp(at, word, length))
            return true;
        at += here;
    }
    return false;
}

/* What may be there, or not, is no difference; but where something else has the name for sure. */
static void forget_maybe(char *real, char *model)
{
    for (char *at; (at = strchr(model, '?'));) {
        size_t length = strcspn(at, " ");
        if (!has(model, at + 1, length - 1))
            take_out(real, at + 1, length - 1);
        take_out(model, at, length);
    }
}

/* True: the volume holds what the model says. */
static bool agree(const struct plain *plain, const uint32_t *order)
{
    static char real[TREE], model[TREE];
    print_tree(&world.volume, real, sizeof real);
    plain_meet(plain, order, model, sizeof model);
    forget_maybe(real, model);
    forget_where(real);
    forget_where(model);
    plain_sort(real);
    plain_sort(model);
    if (strcmp(real, model) == 0)
        return true;
    print_error("the volume: %s\nthe model:  %s\nin the order", real, model);
    for (uint32_t i = 1; i < plain->count; i++)
        print_error(" %u", (unsigned)order[i]);
    print_error("\n");
    return false;
}

/* --- the table --- */

struct row {
    const char *name, *before, *a, *b;
    const char *others; /* in the volume itself; or NULL */
};

static const struct row rows[] = {
    {"edit and edit", "w f old", "w f a", "w f b", NULL},
    {"edit and the same edit", "w f old", "w f new", "w f new", NULL},
    {"append and append", "w f old", "a f a", "a f b", NULL},
    {"save by a new file, and edit", "w f old", "s f a", "w f b", NULL},
    {"two saves by new files", "w f old", "s f a", "e f b", NULL},
    {"save by a new file, and rename", "w f old", "s f a", "mv f g", NULL},
    {"edit and delete", "w f old", "w f a", "rm f", NULL},
    {"chmod and delete", "w f old", "chmod 600 f", "rm f", NULL},
    {"create inside and remove all", "mk d;w d/x 1", "w d/new a", "rmr d", NULL},
    {"move a directory and remove it", "mk d;w d/x 1", "mv d e", "rmr d", NULL},
    {"move a directory, remove a file in it", "mk d;w d/x 1", "mv d e", "rm d/x", NULL},
    {"move a file out and remove all", "mk d;w d/x 1;w d/y 2", "mv d/x x", "rmr d", NULL},
    {"edit inside, and a file in its place", "mk d;w d/x 1", "w d/x a", "rmr d;w d b", NULL},
    {"create and create", "", "w x a", "w x b", NULL},
    {"create the same", "", "w x 1", "w x 1", NULL},
    {"two directories of one name", "", "mk x;w x/a 1", "mk x;w x/b 2", NULL},
    {"a directory and a file of one name", "", "mk x;w x/f 1", "w x b", NULL},
    {"two names for a file", "w f 1", "mv f g", "mv f h", NULL},
    {"a directory moves, and an edit follows", "mk d;w d/x 1", "mv d e", "w d/x b", NULL},
    {"two places for a directory", "mk d;mk a;mk b;w d/x 1", "mv d a/d", "mv d b/d", NULL},
    {"case changes, and edit", "w README 1", "mv README Readme", "w README b", NULL},
    {"chmod and edit", "w f 1", "chmod 600 f", "w f b", NULL},
    {"bits of a mode", "w f 1", "chmod 600 f", "chmod 664 f", NULL},
    {"an attribute", "w f 1", "attr a f", "attr b f", NULL},
    {"moved, then put back", "w f 1;mk d", "mv f d/f;mv d/f f", "w f b", NULL},
    {"removes its own version", "w f 1", "w f a;rm f", "w f b", NULL},
    {"make, and make elsewhere and move", "", "w h a", "w h b;mv h f", NULL},
    {"make a directory, and make and move one", "", "mk d;w d/x a", "mk d;w d/x b;mv d e", NULL},
    {"a new directory for an old one", "mk d;w d/x 1", "mv d o;mk d;w d/y a;rmr o", "w g b", NULL},
    {"move, and move and save by a new file", "w f 1", "mv f g", "chmod 600 f", "mv f h;s h 2"},
    {"written and removed, and moved and edited", "w g 1", "mv g x;w x a", "", "w g 2;rm g"},
    {"make, and make and move into a new directory", "", "w f a", "w f b;mk d;mv f d/g", NULL},
    {"saved, moved and saved; and moved", "w f 1", "mv f g", "", "s f 2;mv f h;s h 3"},
    {"move a directory, and remove it by and by", "mk d;w d/x 1", "mv d e", "rm d/x;rmr d", NULL},
    {"make a file inside, and a directory in its place", "mk d", "rmr d;mk d", "w d/x 1", NULL},
    {"edit inside, and a directory in its place", "mk d;w d/x 1", "rmr d;mk d", "w d/x b", NULL},
};

static bool try_row(const struct row *row, const uint32_t *order)
{
    static struct plain plain;
    world_begin(&world, 2);
    plain_begin(&plain, 2);
    play(&world, 0, row->before);
    plain_play(&plain, 0, row->before);
    plain_part(&plain);
    machine_take(&world, 1);
    machine_take(&world, 2);
    const char *const scripts[] = {row->others ? row->others : "", row->a, row->b};
    for (uint32_t i = 0; i < 3; i++) {
        play(&world, i, scripts[i]);
        plain_play(&plain, i, scripts[i]);
    }
    for (uint32_t i = 1; i < 3; i++)
        machine_return_folded(&world, order[i]);
    bool good = agree(&plain, order);
    if (!good)
        print_error("%s\n", row->name);
    world_end(&world);
    return good;
}

static void the_table(void **state)
{
    static const uint32_t orders[][3] = {{0, 1, 2}, {0, 2, 1}};
    uint32_t wrong = 0;
    (void)state;
    for (size_t i = 0; i < sizeof rows / sizeof *rows; i++)
        wrong +=
            (try_row(&rows[i], orders[0]) ? 0u : 1u) + (try_row(&rows[i], orders[1]) ? 0u : 1u);
    assert_int_equal(wrong, 0);
}

/* --- anything --- */

static uint32_t draw(struct game *g, uint32_t below)
{
    return chance_below(&g->chance, below);
}

/* One that is there; 0: there is none. What is only appended to is called "log". */
static uint32_t any(struct game *g, uint32_t machine, bool dir, bool log)
{
    const struct plain_tree *tree = &g->plain.machines[machine];
    uint32_t found = 0, count = 0;
    for (uint32_t i = 1; i < tree->count; i++) {
        const struct plain_thing *thing = &tree->things[i];
        if (thing->there && thing->dir == dir && (dir || !strncmp(thing->name, "log", 3) == log) &&
            draw(g, ++count) == 0)
            found = i;
    }
    return found;
}

static bool is_there(const struct plain_tree *tree, uint32_t dir, const char *name)
{
    for (uint32_t i = 1; i < tree->count; i++)
        if (tree->things[i].there && tree->things[i].above == dir &&
            !strcmp(tree->things[i].name, name))
            return true;
    return false;
}

/* Neither now, nor before all parted: who takes a name again that it had freed may be saving. */
static bool is_free(const struct game *g, uint32_t machine, uint32_t dir, const char *name)
{
    return !is_there(&g->plain.machines[machine], dir, name) &&
           !is_there(&g->plain.before, dir, name);
}

/* False: the name is taken. */
static bool new_path(struct game *g, uint32_t machine, const char *name, char out[PLAIN_PATH])
{
    const struct plain_tree *tree = &g->plain.machines[machine];
    uint32_t dir = draw(g, 3) ? any(g, machine, true, false) : 0;
    char above[PLAIN_PATH] = "";
    if (!is_free(g, machine, dir, name))
        return false;
    if (dir)
        plain_path(tree, dir, above);
    snprintf(out, PLAIN_PATH, "%.40s%s%.20s", above, dir ? "/" : "", name);
    return strlen(above) < 20;
}

static bool invent_change(struct game *g, uint32_t machine)
{
    char path[PLAIN_PATH];
    bool log = draw(g, 4) == 0;
    uint32_t file = any(g, machine, false, log);
    if (!file)
        return false;
    plain_path(&g->plain.machines[machine], file, path);
    const char *word = log ? "a" : (const char *[]){"w", "s", machine ? "e" : "w"}[draw(g, 3)];
    snprintf(g->script, SCRIPT, "%s %.60s <%u>", word, path, (unsigned)++g->marks);
    return true;
}

/* In the volume itself, since all parted; or something in it: then it depends on who comes back
 * first what is there when somebody wants it back. */
static bool was_changed(const struct plain *plain, uint32_t thing)
{
    const struct plain_thing *things = plain->machines[0].things;
    bool changed = things[thing].wrote || things[thing].added[0] || things[thing].moved;
    for (uint32_t i = 1; !changed && i < plain->machines[0].count; i++)
        changed = things[i].there && things[i].above == thing && was_changed(plain, i);
    return changed;
}

static bool invent_removal(struct game *g, uint32_t machine)
{
    char path[PLAIN_PATH];
    bool dir = draw(g, 3) == 0;
    uint32_t thing = any(g, machine, dir, draw(g, 4) == 0);
    if (!thing || (machine == 0 && g->plain.before.count && was_changed(&g->plain, thing)))
        return false;
    plain_path(&g->plain.machines[machine], thing, path);
    snprintf(g->script, SCRIPT, "%s %.60s", dir ? "rmr" : "rm", path);
    return true;
}

static bool invent_move(struct game *g, uint32_t machine)
{
    char from[PLAIN_PATH], to[PLAIN_PATH], name[16];
    bool dir = draw(g, 3) == 0;
    uint32_t thing = any(g, machine, dir, false);
    if (!thing)
        return false;
    plain_path(&g->plain.machines[machine], thing, from);
    snprintf(name, sizeof name, "m%u", (unsigned)++g->marks); /* nobody else comes there */
    if (dir)
        snprintf(to, sizeof to, "%s", name);
    else if (!new_path(g, machine, name, to))
        return false;
    snprintf(g->script, SCRIPT, "mv %.50s %.50s", from, to);
    return true;
}

static bool invent(struct game *g, uint32_t machine)
{
    char path[PLAIN_PATH], name[16];
    uint32_t what = draw(g, 12);
    if (what < 5)
        return invent_change(g, machine);
    if (what < 7)
        return invent_removal(g, machine);
    if (what < 9)
        return invent_move(g, machine);
    snprintf(name, sizeof name, "%c", "fghde"[draw(g, 5)]);
    bool dir = strchr("de", *name), log = !dir && draw(g, 5) == 0;
    if (log)
        snprintf(name, sizeof name, "log%u", (unsigned)++g->marks);
    if (!new_path(g, machine, name, path))
        return false;
    snprintf(g->script, SCRIPT, dir ? "mk %.60s" : "w %.60s <%u>", path, (unsigned)++g->marks);
    return true;
}

static void act(struct game *g, uint32_t machine)
{
    if (!invent(g, machine))
        return;
    if (g->shows)
        print_message("%u: %s\n", (unsigned)machine, g->script);
    play(&world, machine, g->script);
    plain_play(&g->plain, machine, g->script);
}

/* The order of this number, of all that there are. */
static void arrange(uint32_t number, uint32_t *order, uint32_t count)
{
    for (uint32_t i = 0; i < count; i++)
        order[i] = i;
    for (uint32_t left = count - 1; left > 1; number /= left, left--) {
        uint32_t with = 1 + number % left, swap = order[left];
        order[left] = order[with];
        order[with] = swap;
    }
}

static bool play_game(uint64_t seed, uint32_t arrangement, bool shows)
{
    static struct game g;
    uint32_t order[PLAIN_MACHINES];
    g = (struct game){.shows = shows};
    chance_seed(&g.chance, seed);
    uint32_t machines = draw(&g, 2) ? 3 : 5;
    world_begin(&world, machines);
    plain_begin(&g.plain, machines);
    for (uint32_t i = 4 + draw(&g, 8); i > 0; i--)
        act(&g, 0);
    if (shows)
        print_message("they part\n");
    plain_part(&g.plain);
    for (uint32_t i = 1; i <= machines; i++)
        machine_take(&world, i);
    for (uint32_t i = 1 + draw(&g, 3 * machines); i > 0; i--)
        act(&g, draw(&g, machines + 1));
    arrange(arrangement, order, machines + 1);
    for (uint32_t i = 1; i <= machines; i++)
        machine_return_folded(&world, order[i]);
    bool good = agree(&g.plain, order);
    if (!good)
        print_error("seed %llu\n", (unsigned long long)seed);
    world_end(&world);
    return good;
}

static uint64_t first = 1, last = 300;

static void anything(void **state)
{
    uint32_t wrong = 0;
    (void)state;
    for (uint64_t seed = first; seed <= last && wrong < 10; seed++)
        for (uint32_t arrangement = 0; arrangement < 6; arrangement++)
            if (!play_game(seed, arrangement * (uint32_t)(1 + seed % 19), first == last)) {
                wrong++;
                break;
            }
    assert_int_equal(wrong, 0);
}

int main(int argc, char **argv)
{
    const struct CMUnitTest tests[] = {cmocka_unit_test(the_table), cmocka_unit_test(anything)};
    if (argc == 2) {
        first = last = strtoull(argv[1], &argv[1], 10);
        if (*argv[1] == '-')
            last = strtoull(argv[1] + 1, NULL, 10);
    }
    return cmocka_run_group_tests(tests, NULL, NULL);
}
