/* SPDX-License-Identifier: MIT
 *
 * snapshot.h: snapshots of a cell's volumes, for the commands that name one.
 */
#ifndef PACTFS_ADMIN_SNAPSHOT_H
#define PACTFS_ADMIN_SNAPSHOT_H

#include "admin/cell_client.h"
#include "admin/mounts.h"
#include "admin/resolve.h"
#include "core/fs/snapshots.h"
#include "node/client/errand.h"

struct snapshot_found {
    uint64_t ns;    /* since 1970 */
    uint64_t state; /* names it, as of moment_begin_state */
    uint32_t uid;
    bool scheduled;
};

/* A session with the volume, or NULL after saying why there is none. */
struct errand *volume_errand(const struct volume_ref *volume);
/* The same by a name or UUID. */
struct errand *snapshot_errand(const struct cell_home *home, const char *volume);
/* True after saying why the volume's contract rules the feature out. */
bool errand_refuses(const struct errand *errand, enum feature feature);
/* Fills the errand's request with an operation on the list of snapshots. `name` may be NULL. */
struct fs_op *snapshot_ask(struct errand *errand, enum fs_code code, const char *name);
/* NOENT: the volume has none of this name. STALE: its primary is of an earlier version. */
enum err snapshot_find(struct errand *errand, const char *name, struct snapshot_found *out);
/* All snapshots as {"name", "time", "ns", "scheduled", "uid"}, oldest first; the caller's. */
enum err snapshot_list(struct errand *errand, json_t **out);
json_t *snapshot_json(const char *name, const struct snapshot_found *found);
/* The name in such a list that is nearest to a mistyped one; or NULL. */
const char *snapshot_nearest(const json_t *list, const char *name);
/* Says what a snapshot's name may be; returns EXIT_FAILED. */
int snapshot_refuse_name(void);
/* What --at says: the name of a snapshot of start->volume, or else a time. Sets at_ns, and for a
 * snapshot also state and snapshot. EXIT_DONE, or another code after saying what is wrong. `text`
 * NULL: as it is. */
int snapshot_or_moment(const struct cell_home *home, const char *text, struct mount_start *start);
/* The same word for another process, which may have another time zone. Likewise. */
int snapshot_or_time(struct errand *errand, const char *text, char out[FS_NAME_MAX + 1]);

#endif
