/* SPDX-License-Identifier: MIT
 *
 * caching.c: see caching.h.
 */
#include "node/mount/caching.h"

#include <stdio.h>
#include <string.h>
#include <unistd.h>

#include "core/client/session/position.h"
#include "core/contract/traits.h"
#include "io/cache/draft.h"
#include "io/cache/file_cache.h"
#include "io/json.h"
#include "io/json_name.h"
#include "io/nofollow.h"
#include "node/mount/mounting_private.h"

static enum err offers_cache(const struct connection *connection, struct store_error *why)
{
    if (connection->guest)
        return err_say(
            why, ERR_NOTSUP,
            "this machine is a guest of the cell, and guests have no disk cache; mount without "
            "a cache size.");
    if (connection->contract.access == ACCESS_WHOLE_FILE)
        return OK;
    return contract_offers(&connection->contract, FEATURE_DISK_CACHE, connection->volume, why);
}

/* Without access = whole-file, there is a cache only if a mount of this home has asked for one. */
static bool is_wanted(const struct mounting *mounting, const struct disk *disk)
{
    return mounting->connection.contract.access == ACCESS_WHOLE_FILE ||
           mounting->options->cache_bytes || access(disk_path(disk), F_OK) == 0;
}

bool caching_begin(struct mounting *mounting)
{
    const struct mounting_options *options = mounting->options;
    struct connection *connection = &mounting->connection;
    char uuid[33];
    if (offers_cache(connection, options->cache_bytes ? &connection->error : NULL) != OK)
        return !options->cache_bytes;
    if (options->uncached || options->transaction)
        return true;
    record_uuid_print(connection->uuid, uuid);
    struct disk *disk = disk_new(&(struct disk_place){.home = options->home,
                                                      .uuid = uuid,
                                                      .volume = connection->volume,
                                                      .limit = options->cache_bytes});
    if (!is_wanted(mounting, disk)) {
        disk_free(disk);
        return true;
    }
    enum err err = disk_open(disk);
    if (err == OK)
        draft_collect_garbage(disk);
    if (err == OK || err == ERR_NOSPC || err == ERR_LOCKED || !options->cache_bytes) {
        mounting->caching.disk = disk; /* which tries again by itself */
        return true;
    }
    err_say(&connection->error, err,
            "cannot use the cache %.250s: %s. It must be a directory that this user owns and can "
            "write. Correct that, or mount with the cache size 0.",
            disk_path(disk), open_error(err_errno(err)));
    disk_free(disk);
    return false;
}

static uint64_t timeline_at(void *ctx, uint64_t offset)
{
    return remote_timeline_at(((const struct mounting *)ctx)->connection.stack.remote, offset);
}

struct executor *caching_open(void *ctx, struct executor *inner, struct edition_observer *observer)
{
    struct mounting *mounting = ctx;
    struct caching *caching = &mounting->caching;
    if (!caching->disk)
        return inner;
    const bool whole_files = mounting->connection.contract.access == ACCESS_WHOLE_FILE;
    caching->files = file_cache_new(&(struct file_cache_options){
        .env = mounting->connection.env,
        .inner = inner,
        .disk = caching->disk,
        .whole_files = whole_files,
        .sealed_only = mounting->connection.contract.share == SHARE_IMMUTABLE,
        .frozen = mounting->as_of != NULL,
        .timeline_at = timeline_at,
        .ctx = mounting});
    if (whole_files)
        *observer = file_cache_observer(caching->files);
    return file_cache_executor(caching->files);
}

static void drained(void *ctx)
{
    struct mounting *mounting = ctx;
    struct caching caching = mounting->caching;
    mounting->caching = (struct caching){0};
    if (caching.files)
        file_cache_free(caching.files);
    if (caching.disk)
        disk_free(caching.disk);
    caching.next(mounting);
}

void caching_close(struct mounting *mounting, void (*next)(struct mounting *mounting))
{
    struct file_cache *files = mounting->caching.files;
    mounting->caching.next = next;
    if (!files) {
        drained(mounting);
        return;
    }
    file_cache_drain(files, drained, mounting);
    if (file_cache_status(files).in_flight)
        connection_give_up(&mounting->connection);
}

/* --- reports --- */

/* NULL: there is none. */
static json_t *trouble(const struct disk_usage *usage, enum err failure)
{
    if (failure == ERR_TIMEOUT)
        return json_string("its disk does not answer, so files are read remotely");
    if (failure == ERR_NOSPC || usage->short_of_space)
        return json_string("its disk is nearly full, so it holds less than its size allows");
    if (failure == ERR_LIMIT)
        return json_string("unpublished changes fill it");
    if (failure == ERR_LOCKED)
        return json_string("another mount of this home keeps it locked");
    return failure == OK ? NULL
                         : json_sprintf("it cannot be used, so files are read remotely: %s",
                                        open_error(err_errno(failure)));
}

json_t *caching_json(const struct mounting *mounting)
{
    const struct caching *caching = &mounting->caching;
    if (!caching->files)
        return NULL;
    struct file_cache_status status = file_cache_status(caching->files);
    struct disk_usage usage = disk_usage(caching->disk);
    return json_pack("{s:o, s:o, s:o, s:o, s:o, s:o, s:o*}", "path",
                     json_name(disk_path(caching->disk)), "limit_bytes", json_number(usage.limit),
                     "used_bytes", json_number(usage.pieces + usage.drafts), "hit_bytes",
                     json_number(status.hit_bytes), "fetched_bytes",
                     json_number(status.fetched_bytes), "damaged_blocks",
                     json_number(status.damaged), "trouble", trouble(&usage, status.failure));
}

static const struct figure_member of_status[] = {
    {{"pactfs_cache_hit_bytes_total", FIGURE_COUNTER, "Bytes that were read from the disk cache"},
     FIGURE_MEMBER(struct file_cache_status, hit_bytes)},
    {{"pactfs_cache_fetched_bytes_total", FIGURE_COUNTER,
      "Bytes that were downloaded into the disk cache"},
     FIGURE_MEMBER(struct file_cache_status, fetched_bytes)},
    {{"pactfs_cache_damaged_blocks_total", FIGURE_COUNTER,
      "Cached blocks that failed their checksum, and were fetched again"},
     FIGURE_MEMBER(struct file_cache_status, damaged)},
    {{NULL, NULL, NULL}, 0, 0}};

static const struct figure used = {"pactfs_cache_used_bytes", FIGURE_GAUGE,
                                   "Disk space that the volume's cache takes"};

void caching_figures(const struct mounting *mounting, struct figures *figures,
                     const struct figure_label *labels)
{
    const struct caching *caching = &mounting->caching;
    if (!caching->files)
        return;
    struct file_cache_status status = file_cache_status(caching->files);
    struct disk_usage usage = disk_usage(caching->disk);
    figures_add_members(figures, labels, of_status, &status);
    figures_add(figures, &used, labels, (double)(usage.pieces + usage.drafts));
}
