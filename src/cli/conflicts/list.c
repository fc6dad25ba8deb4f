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
#include "core/replica/reconcile/replay.h"

#define LIST_MOST   100000u
#define PAGE        1024u    /* asked for at once */
#define OTHERS      "others" /* all that were in reach of the volume */
#define TIME_LENGTH 20u      /* "2026-12-21T09.35.46Z" */

static char *text_of(struct bytes bytes)
{
    return allocated(strndup((const char *)bytes.data, bytes.len));
}

static void take_conflict(struct conflicts *c, const struct fs_entry *entry)
{
    c->all = grow(c->all, c->count, &c->room, sizeof *c->all);
    c->all[c->count++] =
        (struct conflict){.dir = entry->attr.rdev,
                          .ino = entry->attr.ino,
                          .key = entry->attr.size,
                          .ns = (uint64_t)entry->attr.ctime,
                          .began = (uint64_t)entry->attr.btime,
                          .machine = entry->attr.uid,
                          .other = entry->attr.gid,
                          .fate = entry->attr.nlink,
                          .settled = entry->attr.nlink == APART_BESIDE && (entry->attr.flags & 1),
                          .name = text_of(entry->name)};
}

static void take_machine(struct conflicts *c, const struct fs_entry *entry)
{
    c->machines = grow(c->machines, c->machine_count, &c->machine_room, sizeof *c->machines);
    c->machines[c->machine_count++] =
        (struct machine){(uint32_t)entry->attr.ino, text_of(entry->name)};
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
        op->offset = ino;
        op->offset2 = sub;
        op->length = PAGE;
        err = errand_do(c->errand);
        const struct fs_result *result = errand_result(c->errand);
        for (uint32_t i = 0; !err && i < result->entry_count; i++)
            take(c, &result->entries[i]);
        ino = result->offset;
        sub = result->length;
        end = result->end;
    }
    return err;
}

static void name_paths(struct conflicts *c)
{
    for (uint32_t i = 0; i < c->count; i++) {
        const char *above = c->all[i].dir ? dir_path(&c->paths, c->all[i].dir) : NULL;
        c->all[i].path = path_below(above, c->all[i].name);
    }
}

static int latest_first(const void *a, const void *b)
{
    const struct conflict *x = a, *y = b;
    return (x->ns < y->ns) - (x->ns > y->ns);
}

enum err conflicts_read(struct conflicts *c)
{
    c->paths.errand = c->errand;
    enum err err = read_list(c, 0, take_conflict);
    if (err == OK)
        err = read_list(c, 1, take_machine);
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
        free(c->all[i].name);
        free(c->all[i].path);
    }
    c->count = kept;
}

void conflicts_free(struct conflicts *c)
{
    for (uint32_t i = 0; i < c->count; i++) {
        free(c->all[i].name);
        free(c->all[i].path);
    }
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

size_t conflicts_first_name(const struct conflicts *c, const char *name)
{
    const char *last = strrchr(name, 'Z');
    size_t length = last ? (size_t)(last - name) + 1 : 0;
    if (length <= TIME_LENGTH + 1 || strspn(last + 1, "-0123456789") != strlen(last + 1) ||
        name[length - TIME_LENGTH - 1] != '-' || name[length - 10] != 'T')
        return 0;
    length -= TIME_LENGTH + 1;
    for (uint32_t i = 0; i <= c->machine_count; i++) {
        char end[FS_NAME_MAX + 2];
        snprintf(end, sizeof end, ".%s", i ? c->machines[i - 1].name : OTHERS);
        if (ends_with(name, length, end))
            return length - strlen(end);
    }
    size_t node = node_suffix(name, length);
    return node ? length - node : 0;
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
    char author[FS_NAME_MAX + 1]; /* of the version beside */
    size_t first = one->fate == APART_BESIDE ? conflicts_first_name(c, one->name) : 0;
    if (!first)
        return VERSION_NEITHER;
    if (strcmp(who, "named") == 0 || strcmp(who, "beside") == 0)
        return who[0] == 'n' ? VERSION_NAMED : VERSION_BESIDE;
    const char *from = one->name + first + 1, *to = strrchr(one->name, 'Z') - TIME_LENGTH;
    snprintf(author, sizeof author, "%.*s", (int)(to - from), from);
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
