/* SPDX-License-Identifier: MIT
 *
 * busiest.c: see busiest.h for the law.
 */
#include "core/metrics/busiest.h"

#include <stdlib.h>
#include <string.h>

#include "core/base/assert.h"
#include "core/fs/inode.h"
#include "core/metrics/shown.h"

#define DEPTH_MOST 64u

/* Where an inode was found last; another takes its place when it falls on the same one. */
struct name {
    uint64_t ino, parent; /* ino 0: none */
    uint8_t length, bytes[FS_NAME_MAX];
};

struct busiest {
    uint64_t looked_ns;
    struct busiest_window now, last;
    struct name names[BUSIEST_NAMES];
    struct name folders[BUSIEST_FOLDERS]; /* apart, so that files that come and go push none out */
};

/* --- rows --- */

/* V3 */
static struct busiest_row *row_of(struct busiest_row *rows, uint32_t *count, uint32_t most,
                                  uint64_t key)
{
    struct busiest_row *least = rows;
    for (uint32_t i = 0; i < *count; i++) {
        if (rows[i].key == key)
            return &rows[i];
        if (rows[i].count < least->count)
            least = &rows[i];
    }
    if (*count < most) {
        rows[*count] = (struct busiest_row){.key = key};
        return &rows[(*count)++];
    }
    uint64_t over = least->count;
    *least = (struct busiest_row){.key = key, .count = over, .over = over};
    return least;
}

static void row_add(struct busiest_row *row, const struct activity_event *event)
{
    row->count++;
    row->took_ns += event->took_ns;
    row->last = event->who;
    if (row->longest_ns < event->took_ns)
        row->longest_ns = event->took_ns;
    if (event->err == OK && event->op->code == FS_READ)
        row->bytes_read += event->result->length;
    if (event->err == OK && event->op->code == FS_WRITE)
        row->bytes_written += event->result->length;
}

/* --- names --- */

static struct name *place_of(const struct busiest *busiest, uint64_t ino, bool folder)
{
    uint64_t hash = ino * UINT64_C(0x9e3779b97f4a7c15) >> 32;
    return (struct name *)(uintptr_t)(folder ? &busiest->folders[hash % BUSIEST_FOLDERS]
                                             : &busiest->names[hash % BUSIEST_NAMES]);
}

static void name_note(struct busiest *busiest, const struct fs_attr *of, uint64_t parent,
                      struct bytes name)
{
    uint64_t ino = of->ino;
    bool dots = name.len && name.data[0] == '.' &&
                (name.len == 1 || (name.len == 2 && name.data[1] == '.'));
    if (!ino || ino == FS_ROOT_INO || !name.len || name.len > FS_NAME_MAX || dots)
        return;
    struct name *place = place_of(busiest, ino, (of->mode & FS_TYPE) == FS_DIR);
    place->ino = ino;
    place->parent = parent;
    place->length = (uint8_t)name.len;
    memcpy(place->bytes, name.data, name.len);
}

static void names_note(struct busiest *busiest, const struct activity_event *event)
{
    const struct fs_op *op = event->op;
    const struct fs_result *result = event->result;
    switch (op->code) {
    case FS_LOOKUP:
    case FS_MKNOD:
    case FS_MKDIR:
    case FS_SYMLINK:
        name_note(busiest, &result->attr, op->ino, op->name);
        break;
    case FS_LINK:
    case FS_RENAME:
        name_note(busiest, &result->attr, op->ino2, op->name2);
        break;
    case FS_READDIR:
        for (uint32_t i = 0; i < result->entry_count && i < BUSIEST_NAMES; i++)
            name_note(busiest, &result->entries[i].attr, op->ino, result->entries[i].name);
        break;
    default:
        break;
    }
}

bool busiest_path(const struct busiest *busiest, uint64_t ino, struct text *out)
{
    const struct name *names[DEPTH_MOST];
    uint32_t depth = 0;
    while (ino != FS_ROOT_INO && depth < DEPTH_MOST) {
        const struct name *name = place_of(busiest, ino, true);
        if (name->ino != ino)
            name = place_of(busiest, ino, false);
        if (name->ino != ino)
            break;
        names[depth++] = name;
        ino = name->parent;
    }
    if (ino != FS_ROOT_INO)
        text_add(out, "%s", depth ? "..." : "");
    else if (depth == 0)
        text_add(out, "/");
    for (uint32_t i = depth; i > 0; i--) {
        text_add(out, "/");
        text_add_shown(out, (struct bytes){names[i - 1]->bytes, names[i - 1]->length});
    }
    return depth > 0 || ino == FS_ROOT_INO;
}

/* --- windows --- */

/* Whoever tells the time may have looked at the clock a moment ago. */
static uint64_t elapsed(uint64_t since_ns, uint64_t now_ns)
{
    return now_ns > since_ns ? now_ns - since_ns : 0;
}

/* V2 */
static void turn(struct busiest *busiest, uint64_t now_ns)
{
    if (elapsed(busiest->now.since_ns, now_ns) < BUSIEST_NS)
        return;
    busiest->now.until_ns = now_ns;
    busiest->last = busiest->now;
    busiest->now = (struct busiest_window){.since_ns = now_ns};
}

const struct busiest_window *busiest_look(struct busiest **at, uint64_t now_ns)
{
    struct busiest *busiest = *at;
    if (busiest &&
        elapsed(busiest->looked_ns, now_ns) >= BUSIEST_STAY_NS) { /* nothing was asked since */
        busiest_free(busiest);
        busiest = NULL;
    }
    if (!busiest) {
        busiest = allocated(calloc(1, sizeof *busiest));
        busiest->now.since_ns = now_ns;
    }
    *at = busiest;
    busiest->looked_ns = now_ns;
    turn(busiest, now_ns);
    return busiest->last.until_ns ? &busiest->last : NULL;
}

static void note_user(struct busiest_window *now, const struct activity *activity,
                      const struct activity_event *event)
{
    uint64_t who = (uint64_t)event->who << 32 | event->op->cred.uid;
    struct busiest_row *row = row_of(now->users, &now->user_count, BUSIEST_USERS, who);
    if (!row->name[0] && activity->name)
        activity->name(activity->ctx, event->who, row->name);
    row_add(row, event);
}

static void note_file(struct busiest_window *now, const struct activity_event *event)
{
    uint64_t ino = event->op->ino;
    if (!ino)
        return;
    struct busiest_row *row = row_of(now->files, &now->file_count, BUSIEST_FILES, ino);
    if (event->err == OK && event->result->attr.ino == ino)
        row->btime = event->result->attr.btime;
    row_add(row, event);
}

void busiest_note(struct activity *activity, enum act act, const struct activity_event *event)
{
    struct busiest *busiest = activity->busiest;
    if (elapsed(busiest->looked_ns, event->now_ns) >= BUSIEST_STAY_NS) { /* V1 */
        activity_free(activity);
        return;
    }
    turn(busiest, event->now_ns);
    struct busiest_window *now = &busiest->now;
    histogram_add(&now->took, event->took_ns);
    now->acts[act]++;
    if (now->longest_ns < event->took_ns)
        now->longest_ns = event->took_ns;
    note_user(now, activity, event);
    note_file(now, event);
    if (event->err != OK)
        return;
    if (event->op->code == FS_READ)
        now->bytes_read += event->result->length;
    if (event->op->code == FS_WRITE)
        now->bytes_written += event->result->length;
    names_note(busiest, event);
}

void busiest_free(struct busiest *busiest)
{
    free(busiest);
}
