/* SPDX-License-Identifier: MIT
 *
 * copy_looked.c: see copy_looked.h for the law.
 */
#include "node/mount/copy_looked.h"

#include <stdlib.h>
#include <uv.h>

#include "core/base/assert.h"
#include "core/fs/inode.h"
#include "core/fs/snapshots.h"
#include "io/json.h"
#include "node/mount/mounting_private.h"

#define SECOND_NS  UINT64_C(1000000000)
#define CALM_NS    SECOND_NS
#define LONGEST_NS (30 * SECOND_NS)      /* also between two looks at how large they have become */
#define SPARE      (UINT64_C(256) << 20) /* of the disk: for what is changed while apart */

/* Those that were used since go to the front. */
static void merge(struct looked_files *looked)
{
    uint64_t *all = zarray(LOOKED_FILES, sizeof *all);
    uint32_t count = 0;
    for (uint32_t i = looked->in_fresh.table.count; i > 0; i--)
        all[count++] = looked->fresh[i - 1];
    for (uint32_t i = 0; i < looked->count && count < LOOKED_FILES; i++)
        if (!ino_set_has(&looked->in_fresh, looked->inos[i]))
            all[count++] = looked->inos[i];
    ino_set_free(&looked->in_fresh);
    free(looked->inos);
    looked->inos = all;
    looked->count = count;
}

void copy_looked_note(struct copy_host *host, const struct fs_op *op)
{
    struct looked_files *looked = &host->looked;
    if (!looked->inos || (op->code != FS_READ && op->code != FS_WRITE) || op->txn || !op->ino ||
        op->ino >= FS_VERSIONS_INO || ino_set_has(&looked->in_fresh, op->ino) ||
        follower_was_chosen(host->follower, op->ino))
        return;
    looked->fresh[looked->in_fresh.table.count] = op->ino;
    ino_set_add(&looked->in_fresh, op->ino);
    if (looked->in_fresh.table.count == LOOKED_FILES)
        merge(looked);
    if (ino_set_has(&looked->judged, op->ino))
        return;
    looked->last_ns = uv_hrtime();
    if (!looked->first_ns)
        looked->first_ns = looked->last_ns;
}

bool copy_looked_waits(const struct copy_host *host)
{
    return host->looked.first_ns != 0;
}

/* --- CL1 --- */

static uint64_t room_of(const struct copy_host *host)
{
    struct env_space left;
    store_left(host->store, &left);
    uint64_t share = left.available > SPARE ? (left.available - SPARE) / 4 : 0;
    return share < LOOKED_BYTES ? share : LOOKED_BYTES;
}

/* UINT64_MAX: there is no such file. */
static uint64_t size_of(const struct copy_host *host, uint64_t ino, struct arena *arena)
{
    struct object_version version;
    struct inode inode;
    arena_reset(arena);
    bool there = store_get(host->store, key_inode(ino), STAMP_MAX, &version) == OK &&
                 version.present && inode_decode(arena, ino, version.value, &inode) == OK;
    return there && inode.nlink ? inode.size : UINT64_MAX;
}

static void leave_out(struct copy_host *host)
{
    struct looked_files *looked = &host->looked;
    uint64_t room = room_of(host), most = room / 4;
    uint32_t kept = 0;
    struct arena arena;
    arena_init(&arena);
    ino_set_free(&looked->judged);
    for (uint32_t i = 0; i < looked->count; i++) {
        uint64_t ino = looked->inos[i], size = size_of(host, ino, &arena);
        if (size > most && size != UINT64_MAX) /* however often it is used */
            ino_set_add(&looked->judged, ino);
        if (size > most || size > room || follower_was_chosen(host->follower, ino))
            continue;
        ino_set_add(&looked->judged, ino);
        room -= size;
        looked->inos[kept++] = ino;
    }
    looked->count = kept;
    arena_free(&arena);
}

/* Another order alone is not worth a write to the disk. */
static bool is_written_down(const struct copy_host *host)
{
    const json_t *list = json_object_get(host->home.known, "looked");
    struct ino_set inos = {0};
    bool same = json_array_size(list) == host->looked.count;
    for (uint32_t i = 0; same && i < host->looked.count; i++)
        ino_set_add(&inos, host->looked.inos[i]);
    for (size_t i = 0; same && i < json_array_size(list); i++)
        same = ino_set_has(&inos, (uint64_t)json_integer_value(json_array_get(list, i)));
    ino_set_free(&inos);
    return same;
}

static void write_down(struct copy_host *host)
{
    struct store_error error = {""};
    json_t *list = json_array();
    for (uint32_t i = 0; i < host->looked.count; i++)
        json_array_append_new(list, json_integer((json_int_t)host->looked.inos[i]));
    json_t *news = json_pack("{s:o}", "looked", list);
    if (copy_home_learn(&host->home, news, &error) != OK)
        journal_error("%s", error.text);
    json_decref(news);
}

/* --- CL2 --- */

static bool is_due(const struct looked_files *looked, uint64_t now_ns)
{
    if (!looked->first_ns)
        return looked->count && now_ns - looked->chosen_ns >= LONGEST_NS;
    return now_ns - looked->last_ns >= CALM_NS || now_ns - looked->first_ns >= LONGEST_NS;
}

void copy_looked_tick(struct copy_host *host, bool at_once)
{
    struct looked_files *looked = &host->looked;
    struct follower_status copy;
    uint64_t now_ns = uv_hrtime();
    if (!looked->inos || !(at_once || is_due(looked, now_ns)))
        return;
    follower_status(host->follower, &copy);
    if (!copy.whole) /* it may lack the inodes */
        return;
    merge(looked);
    leave_out(host);
    looked->first_ns = 0;
    looked->chosen_ns = now_ns;
    if (is_written_down(host))
        return;
    follower_keep_also(host->follower, looked->inos, looked->count);
    write_down(host);
}

/* --- life --- */

void copy_looked_begin(struct copy_host *host)
{
    struct looked_files *looked = &host->looked;
    const json_t *list = json_object_get(host->home.known, "looked");
    if (!follower_has_part(host->follower))
        return;
    looked->inos = zarray(LOOKED_FILES, sizeof *looked->inos);
    looked->fresh = zarray(LOOKED_FILES, sizeof *looked->fresh);
    for (size_t i = 0; i < json_array_size(list) && looked->count < LOOKED_FILES; i++) {
        json_int_t ino = json_integer_value(json_array_get(list, i));
        if (ino > 0)
            looked->inos[looked->count++] = (uint64_t)ino;
    }
    follower_keep_also(host->follower, looked->inos, looked->count);
}

void copy_looked_end(struct copy_host *host)
{
    struct looked_files *looked = &host->looked;
    free(looked->inos);
    free(looked->fresh);
    ino_set_free(&looked->in_fresh);
    ino_set_free(&looked->judged);
    *looked = (struct looked_files){0};
}
