/* SPDX-License-Identifier: MIT
 *
 * volumes.h: the mounted volumes of this machine. Machines mount a volume at different paths, and a
 * user may not be able to read the home of a mount, so the mount itself is asked.
 */
#ifndef PACTFS_JOBS_VOLUMES_H
#define PACTFS_JOBS_VOLUMES_H

#include "core/jobs/job.h"
#include "core/jobs/path.h"

struct mounted_volume {
    char uuid[JOB_UUID_LEN + 1]; /* "": it has not been asked, or has not said */
    char dir[JOB_PATH_MAX];
    char subdir[JOB_PATH_MAX]; /* the volume's directory at `dir`, as "/a/b"; "": its root */
    bool read_only;
    char identity[320]; /* differs after a remount */
};

/* The mount that holds a resolved path. False: it is in none that shows a volume as it is now. */
bool volume_holding(const char *path, struct mounted_volume *out);
/* Asks the mount at volume->dir for its UUID. */
bool volume_ask_uuid(struct mounted_volume *volume);

struct mounted_volumes {
    struct mounted_volume *list;
    uint32_t count;
};
/* The mounts of PactFS that root or this user has made, without UUIDs. It asks none of them. */
void volumes_list(struct mounted_volumes *out);
void volumes_add(struct mounted_volumes *volumes, const struct mounted_volume *volume);
void volumes_free(struct mounted_volumes *volumes);

enum volumes_probe {
    PROBE_IDENTITY, /* the mount's process answers */
    PROBE_SERVICE,  /* the volume's replicas do, too */
};
/* As volume_ask_uuid for each, but it waits only two seconds for those that hang. */
void volumes_probe(struct mounted_volumes *volumes, enum volumes_probe probe);

/* io/fuse/volume_attribute.h has the meanings. All zero for a mount of release 0.3. */
struct volume_state {
    bool weak, hoarded, disconnected, stalled;
    uint64_t publishing, unpublished, failures;
};
struct volume_state volume_state(const char *dir);
/* Of any open file in the mount; a job's owner may have no access to the path. */
struct volume_state volume_state_of(int fd);
enum close_outcome {
    CLOSES_PUBLISHED,
    CLOSE_REFUSED, /* a program got an error */
    CLOSE_DROPPED, /* no program did */
};
/* The worst of the closes in a PID namespace since the mount's `unpublished` was `since`. A dropped
 * file of an unknown namespace counts for all. */
enum close_outcome volume_closes(int fd, uint64_t since, uint64_t pid_namespace);
/* JL4 of io/os/job_lease.h. NOTSUP, with a sentence. A mount that does not say passes. */
enum err volume_check_fence(const char *dir, struct store_error *error);
/* The fields of NODE_ATTRIBUTE. False: the mount does not have it. */
bool volume_node(const char *dir, struct fields *out);

#endif
