/* SPDX-License-Identifier: MIT
 *
 * list.c: a volume's list of conflicts, as replicas tell it
 * (core/replica/reconcile/serving/told.c).
 */
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "cli/conflicts/conflicts.h"
#include "core/base/assert.h"
#include "core/base/grow.h"
#include "core/fs/snapshots.h"
#include "core/replica/reconcile/replay.h"
#include "core/wire/listings.h"

#define LIST_MOST 100000u
#define PAGE      1024u    /* asked for at once */
#define OTHERS    "others" /* all that were in reach of the volume */
#define CUT_FROM  244u     /* bytes: a shorter name of a copy has all of the first one */

static char *text_of(struct bytes bytes)
{
    return allocated(strndup((const char *)bytes.data, bytes.len));
}

static void take_conflict(struct conflicts *c, const struct fs_entry *listed)
{
    const struct conflict_entry entry = conflict_entry_decode(listed);
    c->all = grow(c->all, c->count, &c->room, sizeof *c->all);
    c->all[c->count++] = (struct conflict){
        .dir = entry.dir,
        .ino = entry.ino,
        .key = entry.key,
        .ns = entry.made_ns,
        .began = entry.state_time,
        .machine = entry.machine,
        .other = entry.other,
        .fate = entry.fate,
        .settled = (entry.fate == APART_BESIDE || entry.fate == APART_KEPT) && entry.moved,
        .name = text_of(entry.name)};
}

static void take_machine(struct conflicts *c, const struct fs_entry *listed)
{
    const struct machine_entry entry = machine_entry_decode(listed);
    c->machines = grow(c->machines, c->machine_count, &c->machine_room, sizeof *c->machines);
    c->machines[c->machine_count++] = (struct machine){entry.number, text_of(entry.name)};
}

static enum err read_list(struct conflicts *c, uint32_t flags,
                          void (*take)(struct conflicts *c, const struct fs_entry *entry))
{
    uint64_t ino = 0, sub = 0;
    enum err err = OK;
    for (bool end = false; !end && !err && c->count < LIST_MOST;) {
        struct fs_op *op = &errand_request(c->errand)->op;
        op->code = FS_READDIR;
        op->ino = FS_TOLD_INO;
        op->flags = flags;
        op->from_ino = ino;
        op->from_sub = sub;
        op->length = PAGE;
        err = errand_do(c->errand);
        const struct fs_result *result = errand_result(c->errand);
        for (uint32_t i = 0; !err && i < result->entry_count; i++)
            take(c, &result->entries[i]);
        ino = result->next_ino;
        sub = result->next_sub;
        end = result->end;
    }
    return err;
}

static void name_paths(struct conflicts *c)
{
    for (uint32_t i = 0; i < c->count; i++) {
        const uint64_t dir = c->all[i].dir;
        const char *above = dir == FS_SNAPSHOTS_INO ? "/.snapshots"
                            : dir                   ? dir_path(&c->paths, dir)
                                                    : NULL;
        c->all[i].path = path_below(above, c->all[i].name);
    }
}

static int latest_first(const void *a, const void *b)
{
    const struct conflict *x = a, *y = b;
    return (x->ns < y->ns) - (x->ns > y->ns);
}

static void name_first(struct conflicts *c, struct conflict *one);

static void free_one(struct conflict *one)
{
    free(one->name);
    free(one->path);
    free(one->first);
    free(one->author);
}

static enum err read_recorded(struct conflicts *c)
{
    enum err err = read_list(c, 0, take_conflict);
    if (err == OK)
        err = read_list(c, FS_TOLD_MACHINES, take_machine);
    for (uint32_t i = 0; err == OK && i < c->count; i++)
        name_first(c, &c->all[i]);
    return err;
}

enum err conflicts_read(struct conflicts *c)
{
    c->paths.errand = c->errand;
    enum err err = conflicts_are_of_sessions(c) ? conflicts_find_copies(c) : read_recorded(c);
    if (err != OK)
        return err;
    name_paths(c);
    if (c->count)
        qsort(c->all, c->count, sizeof *c->all, latest_first);
    return OK;
}

void conflicts_drop_settled(struct conflicts *c)
{
    uint32_t kept = 0;
    for (uint32_t i = 0; i < c->count; i++) {
        if (!c->all[i].settled) {
            c->all[kept++] = c->all[i];
            continue;
        }
        free_one(&c->all[i]);
    }
    c->count = kept;
}

void conflicts_free(struct conflicts *c)
{
    for (uint32_t i = 0; i < c->count; i++)
        free_one(&c->all[i]);
    for (uint32_t i = 0; i < c->machine_count; i++)
        free(c->machines[i].name);
    inode_paths_free(&c->paths.known);
    free(c->all);
    free(c->machines);
}

/* --- names --- */

/* NULL: it has none of its own. */
static const char *name_of(const struct conflicts *c, uint32_t number)
{
    for (uint32_t i = 0; i < c->machine_count; i++)
        if (c->machines[i].number == number)
            return c->machines[i].name;
    /* where each replica answers alone: one life of the replica on that node */
    const struct cell_place *node = number >> 16 ? cell_file_node(c->cell, number >> 16) : NULL;
    return node ? node->name : NULL;
}

const char *conflicts_machine(const struct conflicts *c, uint32_t number)
{
    const char *name = name_of(c, number);
    return name ? name : number ? "another machine" : "";
}

static bool ends_with(const char *name, size_t length, const char *end)
{
    size_t len = strlen(end);
    return length > len && memcmp(name + length - len, end, len) == 0;
}

/* ".node3": as replicas that answer alone call each other. */
static size_t node_suffix(const char *name, size_t length)
{
    size_t digits = 0;
    while (digits < length && name[length - digits - 1] >= '0' && name[length - digits - 1] <= '9')
        digits++;
    return digits && ends_with(name, length - digits, ".node") ? digits + 5 : 0;
}

/* The length of ".alpha" at the end of the first `length` bytes; 0: no machine is named there. */
static size_t machine_suffix(const struct conflicts *c, const char *name, size_t length)
{
    size_t longest = node_suffix(name, length);
    for (uint32_t i = 0; i < c->machine_count + c->cell->node_count + 2; i++) {
        char end[FS_NAME_MAX + 2];
        uint32_t node = i - c->machine_count;
        snprintf(end, sizeof end, ".%s",
                 i < c->machine_count          ? c->machines[i].name
                 : node < c->cell->node_count  ? c->cell->nodes[node].name
                 : node == c->cell->node_count ? OTHERS
                                               : "decided");
        if (ends_with(name, length, end) && strlen(end) > longest)
            longest = strlen(end);
    }
    return longest;
}

static bool is_time(const char *text)
{
    static const char form[] = "-0000-00-00T00.00.00Z";
    for (size_t i = 0; i < sizeof form - 1; i++)
        if (form[i] == '0' ? text[i] < '0' || text[i] > '9' : text[i] != form[i])
            return false;
    return true;
}

size_t conflict_time_in(const char *name)
{
    size_t time = strlen(name);
    while (time > 0 && !is_time(name + time))
        time--;
    return time;
}

/* A long name was cut short in its copy's: the directory has the whole one. */
static void complete_name(struct conflicts *c, struct conflict *one, size_t stem, const char *end)
{
    uint64_t behind = 0;
    uint32_t found = 0;
    char *whole = NULL;
    for (bool last = false; !last;) {
        struct fs_op *op = &errand_request(c->errand)->op;
        op->code = FS_READDIR;
        op->ino = one->dir;
        op->offset = behind;
        op->length = PAGE;
        last = errand_do(c->errand) != OK;
        const struct fs_result *result = errand_result(c->errand);
        for (uint32_t i = 0; !last && i < result->entry_count; i++) {
            char *name = text_of(result->entries[i].name);
            const char *time = strlen(name) > stem ? strchr(name + stem, 'T') : NULL;
            bool fits = !strncmp(name, one->name, stem) && ends_with(name, strlen(name), end) &&
                        !(time && time - name >= 11 && is_time(time - 11));
            if (fits && !found++)
                whole = name;
            else
                free(name);
            behind = result->entries[i].cookie;
        }
        last = last || result->end || !result->entry_count;
    }
    if (found) { /* of several that fit, none is guessed */
        free(one->first);
        one->first = found == 1 ? whole : NULL;
    }
    if (found > 1)
        free(whole);
}

/* Release 0.2 has put the machine and the time behind the extension. */
static void name_first(struct conflicts *c, struct conflict *one)
{
    size_t time = conflict_time_in(one->name);
    size_t machine = one->fate == APART_BESIDE ? machine_suffix(c, one->name, time) : 0;
    if (!machine)
        return;
    const char *end = one->name + time + CONFLICT_TIME_LENGTH;
    struct text first = {0};
    end += strspn(end, "-0123456789");
    text_add(&first, "%.*s%s", (int)(time - machine), one->name, end);
    one->first = allocated(strdup(text_string(&first)));
    one->author = allocated(strndup(one->name + time - machine + 1, machine - 1));
    text_free(&first);
    if (strlen(one->name) >= CUT_FROM && !one->settled)
        complete_name(c, one, time - machine, end);
}

/* --- whose version --- */

/* Is the machine called so: by people, or in the names of versions? */
static bool is_called(const struct conflicts *c, uint32_t number, const char *who)
{
    char node[32];
    const char *name = name_of(c, number);
    snprintf(node, sizeof node, "node%u", (unsigned)(number >> 16));
    return strcmp(name ? name : OTHERS, who) == 0 || (name && number >> 16 && !strcmp(node, who));
}

enum version conflicts_version(const struct conflicts *c, const struct conflict *one,
                               const char *who)
{
    const char *author = one->author;
    if (!one->first)
        return VERSION_NEITHER;
    if (strcmp(who, "named") == 0 || strcmp(who, "beside") == 0)
        return who[0] == 'n' ? VERSION_NAMED : VERSION_BESIDE;

    bool own = is_called(c, one->machine, author), met = is_called(c, one->other, author);
    bool beside = strcmp(author, who) == 0 || (own && is_called(c, one->machine, who)) ||
                  (met && is_called(c, one->other, who));
    bool named = is_called(c, own ? one->other : one->machine, who);
    return beside == named ? VERSION_NEITHER : beside ? VERSION_BESIDE : VERSION_NAMED;
}

bool conflicts_may_mean(const struct conflicts *c, const char *who)
{
    bool known = !strcmp(who, "named") || !strcmp(who, "beside") || !strcmp(who, OTHERS);
    for (uint32_t i = 0; i < c->machine_count && !known; i++)
        known = strcmp(c->machines[i].name, who) == 0;
    for (uint32_t i = 0; i < c->count && !known; i++)
        known = is_called(c, c->all[i].machine, who) || is_called(c, c->all[i].other, who);
    return known;
}
