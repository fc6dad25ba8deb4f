/* SPDX-License-Identifier: MIT
 *
 * apart_plain.c: see apart_plain.h. Slow and simple: every question looks at everything.
 */
#include "apart_plain.h"

#include <assert.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#define WORDS 4u

/* --- what one machine does --- */

static uint32_t child(const struct plain_tree *tree, uint32_t dir, const char *name, size_t length)
{
    for (uint32_t i = 1; i < tree->count; i++) {
        const struct plain_thing *thing = &tree->things[i];
        if (thing->there && thing->above == dir && strlen(thing->name) == length &&
            memcmp(thing->name, name, length) == 0)
            return i;
    }
    return 0;
}

/* What the path leads to, or 0; *dir: what is above that, *name: its last part. */
static uint32_t find(const struct plain_tree *tree, const char *path, uint32_t *dir,
                     const char **name)
{
    *dir = 0;
    for (const char *slash; (slash = strchr(path, '/')); path = slash + 1) {
        *dir = child(tree, *dir, path, (size_t)(slash - path));
        assert(*dir);
    }
    *name = path;
    return child(tree, *dir, path, strlen(path));
}

static struct plain_thing *make(struct plain *p, struct plain_tree *tree, const char *path,
                                bool dir)
{
    struct plain_thing *thing = &tree->things[tree->count];
    const char *name;
    uint32_t above;
    assert(tree->count < PLAIN_THINGS && !find(tree, path, &above, &name));
    *thing = (struct plain_thing){
        .there = true, .dir = dir, .above = above, .made = p->now, .mode = dir ? 0755 : 0644};
    snprintf(thing->name, sizeof thing->name, "%s", name);
    tree->count++;
    return thing;
}

static void write_file(struct plain *p, struct plain_tree *tree, const char *path, const char *text)
{
    const char *name;
    uint32_t dir, i = find(tree, path, &dir, &name);
    struct plain_thing *thing = i ? &tree->things[i] : make(p, tree, path, false);
    snprintf(thing->text, sizeof thing->text, "%s", text);
    thing->added[0] = 0;
    thing->wrote = p->now;
}

static void append(struct plain *p, struct plain_thing *thing, const char *text)
{
    strncat(thing->text, text, sizeof thing->text - strlen(thing->text) - 1);
    if (thing->wrote)
        thing->wrote = p->now;
    else
        strncat(thing->added, text, sizeof thing->added - strlen(thing->added) - 1);
}

/* What was removed in a directory before goes with it, too: `rm -r` does nothing else. */
static void take_away(struct plain_tree *tree, uint32_t i, uint32_t with)
{
    for (uint32_t k = 1; k < tree->count; k++)
        if (tree->things[k].above == i)
            take_away(tree, k, with);
    tree->things[i].there = false;
    tree->things[i].with = with;
}

static void move(struct plain *p, struct plain_tree *tree, uint32_t i, const char *to)
{
    struct plain_thing *thing = &tree->things[i];
    const struct plain_thing *before = &p->before.things[i];
    const char *name;
    uint32_t dir;
    assert(!find(tree, to, &dir, &name));
    thing->above = dir;
    snprintf(thing->name, sizeof thing->name, "%s", name);
    bool back = i < p->before.count && before->above == dir && !strcmp(before->name, name);
    thing->moved = back ? 0 : p->now;
}

static void do_one(struct plain *p, struct plain_tree *tree, char words[WORDS][PLAIN_TEXT])
{
    const char *what = words[0], *name;
    bool sets = !strcmp(what, "chmod") || !strcmp(what, "attr");
    uint32_t dir, i = find(tree, words[sets ? 2 : 1], &dir, &name);
    struct plain_thing *thing = &tree->things[i];
    p->now++;
    if (!strcmp(what, "w") || !strcmp(what, "s") || !strcmp(what, "e")) {
        write_file(p, tree, words[1], words[2]);
    } else if (!strcmp(what, "t")) {
        write_file(p, tree, words[1], "");
    } else if (!strcmp(what, "a")) {
        append(p, thing, words[2]);
    } else if (!strcmp(what, "mk")) {
        make(p, tree, words[1], true);
    } else if (!strcmp(what, "mv")) {
        move(p, tree, i, words[2]);
    } else if (!strncmp(what, "rm", 2)) {
        take_away(tree, i, thing->dir ? i : 0);
    } else if (!strcmp(what, "chmod")) {
        thing->mode = (uint32_t)strtoul(words[1], NULL, 8);
    } else {
        assert(!strcmp(what, "attr"));
        snprintf(thing->attribute, sizeof thing->attribute, "%.7s", words[1]);
        thing->set_attribute = p->now;
    }
}

void plain_play(struct plain *p, uint32_t machine, const char *script)
{
    while (*script) {
        char words[WORDS][PLAIN_TEXT] = {""};
        for (uint32_t word = 0; *script && *script != ';'; word++) {
            size_t length = strcspn(script, " ;");
            assert(word < WORDS && length < PLAIN_TEXT);
            memcpy(words[word], script, length);
            script += length + (script[length] == ' ');
        }
        script += *script == ';';
        do_one(p, &p->machines[machine], words);
    }
}

void plain_begin(struct plain *p, uint32_t machines)
{
    memset(p, 0, sizeof *p);
    p->count = machines + 1;
    assert(p->count <= PLAIN_MACHINES);
    p->machines[0].things[0] = (struct plain_thing){.there = true, .dir = true};
    p->machines[0].count = 1;
}

void plain_part(struct plain *p)
{
    for (uint32_t i = 0; i < p->machines[0].count; i++) {
        struct plain_thing *thing = &p->machines[0].things[i];
        thing->made = thing->wrote = thing->moved = thing->set_attribute = 0;
        thing->added[0] = 0;
    }
    p->before = p->machines[0];
    for (uint32_t m = 1; m < p->count; m++)
        p->machines[m] = p->before;
}

const char *plain_path(const struct plain_tree *tree, uint32_t thing, char out[PLAIN_PATH])
{
    char above[PLAIN_PATH] = "";
    if (tree->things[thing].above)
        plain_path(tree, tree->things[thing].above, above);
    snprintf(out, PLAIN_PATH, "%.200s%s%s", above, *above ? "/" : "", tree->things[thing].name);
    return out;
}

/* --- what becomes of it --- */

#define MET (PLAIN_THINGS * PLAIN_MACHINES)

struct met {
    bool there, dir;
    bool maybe; /* it may be there, too */
    uint32_t above, mode;
    char name[64], text[PLAIN_TEXT * PLAIN_MACHINES], attribute[8];
    uint32_t placed, by; /* when it got its name, and from whom */
    uint32_t changed;    /* when it was written last */
};

struct meeting {
    const struct plain *p;
    const uint32_t *order;
    struct met met[MET]; /* first those that were there when all parted */
    uint32_t count;
};

/* What a thing was when all parted. What was removed in the volume itself was what it was last
 * there, before others want it back. */
static const struct plain_thing *was(const struct meeting *m, uint32_t i)
{
    const struct plain_thing *last = &m->p->machines[0].things[i];
    return last->there ? &m->p->before.things[i] : last;
}

/* What the machine has made of a thing that all knew. */
static const struct plain_thing *has(const struct meeting *m, uint32_t machine, uint32_t i)
{
    return &m->p->machines[machine].things[i];
}

static bool moves(const struct plain_thing *thing)
{
    return thing->there && thing->moved;
}

/* R2 */
static bool changes(const struct plain_thing *thing)
{
    return thing->there && (thing->wrote || thing->added[0] || thing->moved);
}

/* R2: another has moved a directory that it was removed with. */
static bool carried_off(const struct meeting *m, uint32_t remover, uint32_t i)
{
    uint32_t with = has(m, remover, i)->with;
    for (uint32_t at = i; with; at = has(m, remover, at)->above) {
        for (uint32_t other = 0; other < m->p->count; other++)
            if (other != remover && has(m, other, at)->dir && moves(has(m, other, at)))
                return true;
        if (at == with)
            return false;
    }
    return false;
}

static bool lies_in(const struct plain_tree *tree, uint32_t i, uint32_t dir)
{
    while (i && i != dir)
        i = tree->things[i].above;
    return i == dir;
}

/* Somebody else has something in the directory that one removed: then it may have gone for the
 * others, before it was moved. */
static bool is_held(const struct meeting *m, uint32_t remover, uint32_t i)
{
    uint32_t with = has(m, remover, i)->with;
    for (uint32_t other = 0; with && other < m->p->count; other++) {
        const struct plain_tree *tree = &m->p->machines[other];
        for (uint32_t k = 1; other != remover && k < tree->count; k++)
            if ((changes(&tree->things[k]) || tree->things[k].made) && k != with &&
                tree->things[k].there && lies_in(tree, k, with))
                return true;
    }
    return false;
}

static bool stays(const struct meeting *m, uint32_t i)
{
    bool removed = false, changed = false;
    for (uint32_t machine = 0; machine < m->p->count; machine++) {
        const struct plain_thing *thing = has(m, machine, i);
        removed |= !thing->there && (!carried_off(m, machine, i) || is_held(m, machine, i));
        changed |= changes(thing);
    }
    return changed || !removed;
}

/* A directory that came back for something stays, also when that goes elsewhere later. And what one
 * removed comes back with its directory, when another removed that, and a third has moved it. */
static bool may_stay(const struct meeting *m, uint32_t i)
{
    bool removed = false, carried = false;
    for (uint32_t machine = 0; machine < m->p->count; machine++) {
        removed |= !has(m, machine, i)->there;
        carried |= carried_off(m, machine, i);
    }
    return removed && (carried || m->p->before.things[i].dir);
}

static void lie_beside(struct meeting *m, uint32_t i, const char *text, uint32_t by)
{
    struct met *beside = &m->met[m->count++], *thing = &m->met[i];
    assert(m->count < MET);
    *beside = *thing;
    snprintf(beside->text, sizeof beside->text, "%s", text);
    snprintf(beside->name, sizeof beside->name, "%.50s~%c", thing->name, "VABCDE"[by]);
}

/* R1, R5 */
static void hold(struct meeting *m, uint32_t i)
{
    struct met *met = &m->met[i];
    const struct plain_thing *last = NULL;
    snprintf(met->text, sizeof met->text, "%s", was(m, i)->text);
    for (uint32_t k = 0; k < m->p->count; k++) {
        const struct plain_thing *thing = has(m, m->order[k], i);
        size_t used = strlen(met->text);
        if (thing->there)
            snprintf(met->text + used, sizeof met->text - used, "%s", thing->added);
        if (thing->there && thing->wrote && (!last || thing->wrote > last->wrote))
            last = thing;
    }
    if (last)
        snprintf(met->text, sizeof met->text, "%s", last->text);
}

static void keep_losers(struct meeting *m, uint32_t i)
{
    for (uint32_t machine = 0; machine < m->p->count; machine++) {
        const struct plain_thing *thing = has(m, machine, i);
        bool same = !strcmp(thing->text, m->met[i].text);
        if (thing->there && thing->wrote && !same)
            lie_beside(m, i, thing->text, machine);
    }
}

/* The number among `met` of what the machine calls so. */
static uint32_t number(const struct meeting *m, uint32_t machine, uint32_t i)
{
    uint32_t shared = m->p->before.count, first = shared;
    if (i < shared)
        return i;
    for (uint32_t k = 0; k < machine; k++)
        first += m->p->machines[k].count - shared;
    return first + i - shared;
}

/* R1 */
static void put(struct meeting *m, uint32_t i)
{
    struct met *met = &m->met[i];
    uint32_t set = 0;
    for (uint32_t machine = 0; machine < m->p->count; machine++) {
        const struct plain_thing *thing = has(m, machine, i);
        if (moves(thing) && thing->moved > met->placed) {
            met->placed = thing->moved;
            met->by = machine;
            met->above = number(m, machine, thing->above);
            snprintf(met->name, sizeof met->name, "%s", thing->name);
        }
        if (thing->there && thing->set_attribute > set) {
            set = thing->set_attribute;
            memcpy(met->attribute, thing->attribute, sizeof met->attribute);
        }
        if (thing->there) /* each bit by itself */
            met->mode ^= thing->mode ^ m->p->before.things[i].mode;
        if (thing->there && thing->wrote > met->changed)
            met->changed = thing->wrote;
    }
}

static void meet_known(struct meeting *m)
{
    uint32_t shared = m->p->before.count;
    for (uint32_t i = 0; i < shared; i++) {
        const struct plain_thing *before = was(m, i);
        struct met *met = &m->met[i];
        *met = (struct met){.there = m->p->before.things[i].there && stays(m, i),
                            .maybe = m->p->before.things[i].there && may_stay(m, i),
                            .dir = before->dir,
                            .above = number(m, 0, before->above),
                            .mode = before->mode};
        snprintf(met->name, sizeof met->name, "%s", before->name);
        memcpy(met->attribute, before->attribute, sizeof met->attribute);
        put(m, i);
        hold(m, i);
    }
}

static void meet_new(struct meeting *m)
{
    for (uint32_t machine = 0; machine < m->p->count; machine++) {
        const struct plain_tree *tree = &m->p->machines[machine];
        for (uint32_t i = m->p->before.count; i < tree->count; i++) {
            const struct plain_thing *thing = &tree->things[i];
            struct met *met = &m->met[m->count++];
            *met = (struct met){.there = thing->there,
                                .maybe = machine == 0 && !thing->there && carried_off(m, 0, i),
                                .dir = thing->dir,
                                .above = number(m, machine, thing->above),
                                .mode = thing->mode,
                                .placed = thing->moved ? thing->moved : thing->made,
                                .changed = thing->wrote,
                                .by = machine};
            snprintf(met->name, sizeof met->name, "%s", thing->name);
            snprintf(met->text, sizeof met->text, "%s", thing->text);
            memcpy(met->attribute, thing->attribute, sizeof met->attribute);
        }
    }
}

/* R3 */
static void bring_back(struct meeting *m)
{
    for (uint32_t i = 1; i < m->count; i++)
        for (uint32_t at = i, n = 0; m->met[i].there && at && n < MET; n++)
            m->met[at = m->met[at].above].there = true;
}

static bool one_name(const struct met *a, const struct met *b)
{
    return a->there && b->there && a->above == b->above && !strcmp(a->name, b->name);
}

/* R4 */
static bool unite(struct meeting *m)
{
    for (uint32_t i = 1; i < m->count; i++)
        for (uint32_t k = i + 1; k < m->count; k++) {
            if (!one_name(&m->met[i], &m->met[k]) || !m->met[i].dir || !m->met[k].dir)
                continue;
            m->met[k].there = false;
            for (uint32_t below = 1; below < m->count; below++)
                if (m->met[below].above == k)
                    m->met[below].above = i;
            return true;
        }
    return false;
}

static uint32_t last_change(const struct met *met)
{
    return met->placed > met->changed ? met->placed : met->changed;
}

/* Has `a` the better claim to their name? */
static bool keeps_name(const struct met *a, const struct met *b)
{
    return a->dir || (!b->dir && last_change(a) > last_change(b));
}

static bool part(struct meeting *m)
{
    for (uint32_t i = 1; i < m->count; i++)
        for (uint32_t k = i + 1; k < m->count; k++) {
            struct met *a = &m->met[i], *b = &m->met[k];
            if (!one_name(a, b) || strchr(a->name, '~'))
                continue;
            struct met *loser = keeps_name(a, b) ? b : a;
            if (!strcmp(a->text, b->text) && !a->dir && !b->dir)
                loser->there = false;
            else
                snprintf(loser->name + strlen(loser->name), 3, "~%c", "VABCDE"[loser->by]);
            return true;
        }
    return false;
}

/* --- as it is seen --- */

static void path_of(const struct meeting *m, uint32_t i, char out[PLAIN_PATH])
{
    char above[PLAIN_PATH] = "";
    if (m->met[i].above)
        path_of(m, m->met[i].above, above);
    snprintf(out, PLAIN_PATH, "%.180s%s%s", above, *above ? "/" : "", m->met[i].name);
}

static void print(const struct meeting *m, char *out, size_t size)
{
    size_t used = 0;
    *out = 0;
    for (uint32_t i = 1; i < m->count; i++) {
        const struct met *met = &m->met[i];
        char path[PLAIN_PATH], mode[16] = "";
        if (!met->there && !met->maybe)
            continue;
        path_of(m, i, path);
        if (met->mode != (met->dir ? 0755 : 0644))
            snprintf(mode, sizeof mode, "[%o]", met->mode);
        used += (size_t)snprintf(out + used, size - used, "%s%s%s%s%s%s%s%s%s", used ? " " : "",
                                 met->there ? "" : "?", path, met->dir ? "/" : "=",
                                 met->dir ? "" : met->text, mode, met->attribute[0] ? "{" : "",
                                 met->attribute, met->attribute[0] ? "}" : "");
        assert(used < size);
    }
}

static int by_text(const void *a, const void *b)
{
    return strcmp(*(char *const *)a, *(char *const *)b);
}

void plain_sort(char *words)
{
    char *all[MET], *copy = strdup(words), *rest = copy;
    size_t count = 0;
    assert(copy);
    while ((all[count] = strtok_r(rest, " ", &rest)))
        assert(++count < MET);
    qsort(all, count, sizeof *all, by_text);
    *words = 0;
    for (size_t i = 0; i < count; i++)
        words = stpcpy(stpcpy(words, i ? " " : ""), all[i]);
    free(copy);
}

void plain_meet(const struct plain *p, const uint32_t *order, char *out, size_t size)
{
    static struct meeting m;
    m = (struct meeting){.p = p, .order = order, .count = p->before.count};
    meet_known(&m);
    meet_new(&m);
    bring_back(&m);
    while (unite(&m))
        ;
    for (uint32_t i = 1; i < p->before.count; i++)
        if (m.met[i].there && !m.met[i].dir)
            keep_losers(&m, i);
    while (part(&m))
        ;
    print(&m, out, size);
}
