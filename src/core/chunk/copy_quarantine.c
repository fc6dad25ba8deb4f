/* SPDX-License-Identifier: MIT
 *
 * copy_quarantine.c: see copy_quarantine.h.
 */
#include "core/chunk/copy_quarantine.h"

#include <stdio.h>
#include <string.h>

#include "core/base/assert.h"

#define FILLED_FOR_NS (3600 * UINT64_C(1000000000)) /* an entry ages from its beginning */

static struct copy_files entry_at(const struct copy_files *disk, const char *data)
{
    struct copy_files entry = *disk;
    entry.disk = data;
    return entry;
}

enum err copy_quarantine_put(struct copy_quarantine *q, const struct copy_files *disk,
                             struct chunk_name name, uint64_t now_ns)
{
    const struct copy_files entry = entry_at(disk, q->data);
    if (q->data[0] && now_ns < q->begun_ns + FILLED_FOR_NS &&
        memcmp(q->volume, disk->volume, sizeof q->volume) == 0 &&
        copy_move(disk, &entry, name) == OK) /* else the entry may have been purged */
        return OK;
    enum err err = copy_exists(disk, name);
    if (err != OK)
        return err == ERR_NOENT ? OK : err;
    q->data[0] = '\0';
    err = q->ops ? q->ops->begin(disk, q->data) : ERR_NOTSUP;
    if (err != OK)
        return err;
    INVARIANT(q->data[0]);
    memcpy(q->volume, disk->volume, sizeof q->volume);
    q->begun_ns = now_ns;
    err = copy_move(disk, &entry, name); /* CQ1 */
    if (err != OK && q->ops->restored)
        q->ops->restored(disk, &entry);
    return err;
}

/* --- looking through the entries --- */

struct lookup {
    const struct copy_files *disk;
    struct chunk_name after;
    uint64_t least; /* the next copy so far, */
    char *data;     /* and the entry that has it */
    char root[COPY_PATH_MAX];
};

static bool look_into(void *ctx, const char *id)
{
    struct lookup *l = ctx;
    char data[COPY_ROOT_MAX];
    if (snprintf(data, sizeof data, "%s/%s/data", l->root, id) >= (int)sizeof data)
        return true;
    const struct copy_files entry = entry_at(l->disk, data);
    uint64_t next = copy_next(&entry, l->after);
    if (next < l->least) {
        l->least = next;
        memcpy(l->data, data, strlen(data) + 1);
    }
    return true;
}

/* As copy_next, over all entries. */
static uint64_t next_quarantined(const struct copy_files *disk, struct chunk_name after,
                                 char data[COPY_ROOT_MAX])
{
    struct lookup l = {.disk = disk, .after = after, .least = UINT64_MAX, .data = data};
    data[0] = '\0';
    snprintf(l.root, sizeof l.root, "%s/quarantine",
             strcmp(disk->disk, "/") != 0 ? disk->disk : "");
    (void)disk->env->ops->dir_list(disk->env, l.root, look_into, &l); /* most disks have none */
    INVARIANT((l.least == UINT64_MAX) == !data[0]);
    return l.least;
}

/* CQ2. Another worker may restore the same copy meanwhile. */
struct copy_files copy_quarantine_restore(const struct copy_quarantine *q,
                                          const struct copy_files *disk, struct chunk_name name,
                                          char data[COPY_ROOT_MAX])
{
    const struct copy_files entry = entry_at(disk, data);
    if (next_quarantined(disk, (struct chunk_name){name.chunk, name.copy - 1}, data) != name.copy ||
        !data[0])
        return *disk;
    if (copy_move(&entry, disk, name) != OK)
        return copy_exists(disk, name) == OK ? *disk : entry;
    if (q->ops && q->ops->restored)
        q->ops->restored(disk, &entry);
    return *disk;
}

static bool is_skipped(const struct chunk_packet *request, uint64_t copy)
{
    for (uint32_t i = 0; i < request->name_count; i++)
        if (request->names[i].copy == copy)
            return true;
    return false;
}

enum err copy_find(const struct copy_files *disk, const struct chunk_packet *request,
                   struct chunk_name *name, struct chunk_form *form)
{
    char data[COPY_ROOT_MAX] = "";
    const struct copy_files entry = entry_at(disk, data);
    INVARIANT(request->op == CHUNK_FIND);
    for (*name = request->name;;) {
        uint64_t kept = next_quarantined(disk, *name, data), stored = copy_next(disk, *name);
        name->copy = kept < stored ? kept : stored;
        if (name->copy == UINT64_MAX)
            return ERR_NOENT;
        if (!is_skipped(request, name->copy) &&
            copy_identify(kept < stored ? &entry : disk, *name, form) == OK)
            return OK;
    }
}
