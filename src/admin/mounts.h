/* SPDX-License-Identifier: MIT
 *
 * mounts.h: the mounts that were made from a home of a cell: HOME/mounts/ID holds volume, directory
 * and process, HOME/mounts/ID.control is where that process is asked.
 */
#ifndef PACTFS_CLI_MOUNTS_H
#define PACTFS_CLI_MOUNTS_H

#include "admin/admin.h"
#include "admin/caches.h"
#include "admin/next_command.h"
#include "node/client/volume_id.h"
#include "node/mount/subdirectory.h"

struct mount_entry {
    char id[64], volume[64], dir[HOME_PATH_MAX];
    char at[256]; /* a time or a snapshot, to be read only; empty: as it is */
    char subdirectory[SUBDIRECTORY_MAX]; /* at `dir`, by its path when mounted; empty: the root */
    bool committed;                      /* it shows only that */
    bool notifies;                       /* it raises inotify events for other machines' changes */
    struct {
        bool known; /* not while its process is of release 0.6 */
        char flags[CACHES_OPTIONS_MAX];
        bool allow_other;
        uint64_t at_ns, at_state; /* what `at` meant when it was mounted */
        uint64_t cache_bytes;     /* as from caches_take_option */
    } options;                    /* as they were asked for */
    long pid;
    bool runs;    /* its process is asked and answers */
    bool is_deaf; /* it runs, but its backlog is full: mounts_open would block */
    /* Empty or 0 while it starts, and if it is of release 0.3 or older. */
    char uuid[VOLUME_UUID_TEXT];
    char cell_home[HOME_PATH_MAX]; /* this machine's home in the cell where the volume is now */
    uint64_t device;
};

/* Calls each(ctx, entry) for every mount of the home. */
void mounts_each(const char *home, void (*each)(void *ctx, const struct mount_entry *entry),
                 void *ctx);
/* Likewise for the mounts of all homes that this user may look at; maybe twice for one. */
void mounts_everywhere(void (*each)(void *ctx, const char *home, const struct mount_entry *entry),
                       void *ctx);
/* The process that serves the mount now: after a restart it is another. 0: none. */
long mounts_process(const char *home, const char *id);
/* False: there is none at `dir`. Of several it is the one that is mounted, or about to be. */
bool mounts_find(const char *home, const char *dir, struct mount_entry *out);
/* The home from which the mount at `dir` was made, by its process, whatever home that is. False: no
 * process is known that this user may look at. */
bool mounts_home_of(const char *dir, char home[HOME_PATH_MAX]);
/* The home of the one volume that is mounted at `dir`, by its process. False: likewise. */
bool mounts_volume_at(const char *dir, char home[HOME_PATH_MAX]);
/* Is it a mount of this volume? By the name only if a UUID is unknown. */
bool mounts_shows(const struct mount_entry *entry, const struct volume_id *volume);
/* Where a mount that runs shows this volume of a cell as it is now. When none does, *dir stays. */
void mounts_dir_of(const char *home, const struct volume_id *volume, char dir[HOME_PATH_MAX]);
/* A connection to the process of the mount. False: it does not run. */
bool mounts_open(const char *home, const struct mount_entry *entry, struct client *client);
/* The mounts of the volume write down what they have seen. A connection that is opened afterwards
 * misses none of their changes, whichever replica answers it (node/client/seen_file.h). */
void mounts_note_seen(const char *home, const struct volume_id *volume);
/* What its process says: it runs longer than the volume is mounted. */
enum mount_state { MOUNT_DEAD, MOUNT_ENDING, MOUNT_STARTING, MOUNT_MOUNTED };
enum mount_state mounts_state(const char *home, const struct mount_entry *entry);

/* Mounts a volume of the cell: starts its agent in the background. `volume`, `dir`, `home` are
 * resolved. The agent's answer, or NULL. */
struct mount_start {
    const char *home, *volume, *dir;
    const char *uuid;         /* of the volume, whatever its name is by now; or NULL */
    const char *subdirectory; /* as the user wrote it; NULL: the whole volume */
    bool allow_other;
    bool apart;           /* the process leaves this one's control group */
    int death_signal;     /* as in struct background */
    uint64_t at_ns;       /* not 0: as it was then */
    uint64_t state;       /* not 0: it is this snapshot, as of moment_begin_state */
    const char *snapshot; /* its name */
    bool committed;       /* only what has its final place: replicate = bayou */
    /* Of mount(8), for which see mount_helper/helper.c. */
    const char *source, *flags; /* as in mounting_options, or NULL; with a source `dir` may hold
                                   something */
    uint32_t wait_s;            /* for a cell that may be starting */
    void (*waits)(void *ctx, const json_t *line); /* {"waits": what for}; or NULL */
    void *ctx;
};
json_t *mounts_start(const struct mount_start *start, pid_t *pid);
/* mount_volume.c: the same on `where`, after looking at it, with a sentence for whatever is wrong;
 * start->dir is set. The directory is made unless there is a source. Exit codes. */
int mount_volume(struct mount_start *start, const char *where, bool quiet);
/* As volume_look_up, for the mount's volume. After a refusal *out has the name in the entry. */
enum err mounts_look_up(const char *home, const struct mount_entry *entry, struct volume_id *out);
/* The flags of mount(8) that options such as --nosuid ask for, with commas between. */
#define MOUNT_FLAGS_MAX 48u
void mount_flags_given(const struct arguments *arguments, char flags[MOUNT_FLAGS_MAX]);
/* The reverse: adds the options that ask for these flags. */
void mount_flags_suggest(struct next_command *next, const char *flags);
/* The `pactfs up` that starts this home, and mounts a local volume as it was mounted last. */
const char *home_start_command(const char *home);
/* Is ro, or notify, among such flags? They may be NULL. */
bool mount_flags_read_only(const char *flags);
bool mount_flags_ino32(const char *flags);
bool mount_flags_notify(const char *flags);
/* command_mount.c: unmounts words[0], whatever home it was mounted from, as its process says.
 * False: no process is known. */
bool umount_elsewhere(const struct arguments *arguments, int *code);
/* True after saying that the text is a local time that names no single moment. */
bool refuses_local_time(const char *text);
/* A moment as people write it; NULL: now, which is 0. Likewise. */
int choose_moment(const char *text, uint64_t *at_ns);
/* Asks the mount's process to unmount, `force`: also while programs use it; the answer is never
 * NULL. */
json_t *mounts_stop(const char *home, const struct mount_entry *entry, bool force);
/* After a successful mounts_stop: complains if the volume lacks changes. Returns an exit code. */
int mounts_report_missing(const struct mount_entry *entry, const json_t *answer);

#endif
