/* SPDX-License-Identifier: MIT
 *
 * mount.h: one FUSE mount of one volume, driven by the event loop.
 *
 * The kernel's requests are read from /dev/fuse on the loop and go to the agent; answers go back
 * from the loop, at once or when the agent has them.
 *
 * A mount that is not `shared` is the only client of its volume, so the kernel may cache names,
 * attributes and data for as long as it likes: everything that changes them goes through it.
 * Answers that a change overtakes are the one thing it has to be told of: see change.c.
 *
 * In a `shared` one other machines change the volume too, so the kernel keeps attributes for as
 * long as the agent promises, and nothing else unless mount_cache_pages says so: see caches.h, and
 * shared.c for what programs may rely on.
 */
#ifndef PACTFS_IO_FUSE_MOUNT_H
#define PACTFS_IO_FUSE_MOUNT_H

#include "core/client/agent.h"
#include "core/contract/contract.h"

struct activity;
struct mount;
struct editions;
struct executor;
struct file_cache;
struct mount_keeping;
struct remote;

/* Among `flags`, for a mount that is `read_only`: its locks are the kernel's alone. */
#define MOUNT_NOLOCK "nolock"
/* Likewise, for any mount: sync(2) and syncfs(2) must reach it. See block_device.h. */
#define MOUNT_SYNCFS "syncfs"
/* Likewise: its end leaves its bind mounts in place, where they give errors, and they count as a
 * use of it. */
#define MOUNT_KEEPBINDS "keepbinds"
/* Likewise: mkdir and rmdir take and delete no snapshots. */
#define MOUNT_NOSNAPSHOT "nosnapshot"
/* Likewise: other machines' changes raise inotify events. See mount_options.feed. */
#define MOUNT_NOTIFY "notify"
/* Likewise: inode numbers and directory offsets have 32 bits. See narrow.h. */
#define MOUNT_INO32 "ino32"

enum mount_rights {
    RIGHTS_FULL,
    RIGHTS_LIMITED,  /* the replicas may refuse what the kernel permits */
    RIGHTS_SQUASHED, /* they also check permissions, and root has no privileges */
};

struct fields;

struct mount_options {
    const char *dir;    /* an existing, empty directory that is no mount point; copied */
    const char *fsname; /* shown by mount(8) and df(1); NULL: "pactfs" */
    bool allow_other;   /* users other than the one who mounts; root only, unless /etc/fuse.conf
                              allows it */
    bool through_pages; /* shared: as on kernels before 6.6, see shared.c; for tests */
    bool read_only;     /* the kernel refuses all changes: EROFS; locks are among its programs */
    bool untrusted;     /* nosuid and nodev, whatever `flags` says: the files are a stranger's */
    bool transacts;     /* a transaction's view; it covers whatever is mounted at `dir` */
    bool hides;         /* `dir` may hold something, as with other file systems */
    const char
        *flags;  /* of mount(8), with commas between: ro, nosuid, nodev, noexec, sync, dirsync,
                           noatime; NULL: none */
    bool shared; /* other machines change the volume too */
    bool judged; /* shared: others judge what programs here may do: see judged.c */
    enum contract_share share; /* of the volume's contract */
    const uint8_t *uuid;       /* for VOLUME_ATTRIBUTE; or NULL */
    const char *machine;       /* see mount_number_closes */
    struct activity *activity; /* where requests are counted (core/metrics); or NULL */
    struct editions *editions; /* of SHARE_SESSION and SHARE_TRANSACTION; the agent's executor */
    struct file_cache *cache;  /* is told which files are open (io/cache); or NULL */
    uint32_t expire_ms;    /* shared: so long the kernel may keep what it was told, whatever others
                              change; 0: as long as the agent promises */
    uint32_t lease_ms;     /* shared: the contract's `lease`; 0: it has none */
    bool leases;           /* shared: the contract lets the agent cache */
    bool guards_programs;  /* see core/contract/programs.h */
    bool renews;           /* shared: what others have changed is asked for again at once */
    bool caches_links;     /* shared: the kernel keeps the target of a symbolic link's inode */
    bool forks;            /* shared: a merge can part an open file from its name (own_version.h),
                              and change a directory but not its change time */
    bool no_writeback;     /* every write(2) waits for this process: slower, for debugging */
    uint32_t readahead_kb; /* 0: 1024. Root only, others get the kernel's default */
    uint32_t spin_us;      /* after a request, look for the next one this long before sleeping;
                              UINT32_MAX: never      sleep less, 0: the default */
    struct remote *feed;   /* whose changes become inotify events (replay/replay.h); or NULL */
    struct executor *present; /* of a mount that shows an earlier state: earlier.h; else NULL */
    const struct mount_keeping *keeping; /* resume.h; NULL: it ends with its process */
    /* Somebody else unmounted it, or the connection broke. Runs once, on the loop, unless
     * mount_close was called before; the mount is no longer usable and must be closed. */
    void (*on_unmounted)(void *ctx);
    /* For statfs(2): the size of the disk under the volume and what is left of it. NULL: zero. */
    void (*space)(void *ctx, struct env_space *out);
    /* Likewise: may the root directory have a quota? NULL: no. */
    bool (*has_quotas)(void *ctx);
    /* True when no answer is to be expected soon: see interrupts.h. NULL: never. */
    bool (*stalled)(void *ctx);
    /* The kernel has let go, and nobody waits any more for what is still under way: it has to end.
     * NULL: it will anyway. */
    void (*give_up)(void *ctx);
    /* True when changes may be merged later, which needs the user of each. NULL: never. */
    bool (*merges)(void *ctx);
    /* True when each site accepts changes by itself. NULL: never. */
    bool (*is_multi_site)(void *ctx);
    /* Why programs cannot rely on locks now, or NULL (core/lock/attribute.h). NULL: they can. */
    const char *(*lock_gap)(void *ctx);
    /* Of a restricted client, at this moment: see restricted.h. NULL: it is none. */
    enum mount_rights (*rights)(void *ctx);
    /* They add to STATE_ATTRIBUTE, and make NODE_ATTRIBUTE (volume_attribute.h). May be NULL. */
    void (*describe_state)(void *ctx, struct fields *out);
    void (*describe_node)(void *ctx, struct fields *out);
    /* True when copies may share chunks (FS_COPY_SHARE). NULL: never. */
    bool (*shares_chunks)(void *ctx);
    /* A file that was open for writing is closed, and its writes are answered. May be NULL. */
    void (*closed)(void *ctx, uint64_t ino);
    /* Keeps a page that a mapping has changed before mount_lose_history. May be NULL. */
    void (*keep)(void *ctx, const struct fs_op *write);
    /* A call of a shared mount ends. May be NULL. */
    void (*answered)(void *ctx, const struct request *request);
    /* The kernel has the answer to the call with this request.token. May be NULL. */
    void (*replied)(void *ctx, uint64_t token);
    void *ctx;
    /* Not shared: the thread is about to create a file. False: it gets EMFILE. May be NULL. */
    bool (*creating)(void *ctx, uint32_t thread);
    void *creating_ctx;
};

/* Mounts. `env` is one of src/io/uv, from which the loop is taken. Blocking, for milliseconds. The
 * mount is usable when the loop runs. A stale mount of a dead process on `dir` is cleared away
 * first. NOENT, NOTDIR, NOTEMPTY, BUSY (a mount point already), ACCES, NOTSUP (no /dev/fuse) or
 * MOUNT, with a sentence in error->text; then nothing has changed. */
enum err mount_open(struct env *env, struct agent *agent, const struct mount_options *options,
                    struct mount **out, struct store_error *error);

#define MOUNT_USERS_TEXT 900u
#define MOUNT_CLOSE_MS   40000u

/* What mount_close and mount_leave found. */
struct mount_closed {
    bool refused;    /* mount_leave only: it is in use, and goes on as before */
    bool was_busy;   /* programs still used it: it was detached, and they get errors from now on */
    bool timed_out;  /* the kernel did not let go in time: the connection was cut, and what programs
                       had written last may be lost */
    bool pages_lost; /* at some time, the write-back of a page of the kernel failed */
    char users[MOUNT_USERS_TEXT]; /* "vim (process 812) has /mnt/notes open; ..."; "": nobody whom
                                     this user may look at */
    bool unpublished; /* with was_busy: open files had changes that only a close would publish */
    bool unlogged;    /* with unpublished: only the whole-file cache can have some of them */
};

/* Writes back what programs have written, unmounts and frees. The loop must go on running. done
 * runs once, on the loop, within MOUNT_CLOSE_MS in any case, and within 15 s when the volume does
 * not take what is written; the agent has then forgotten all references. */
void mount_close(struct mount *mount, void (*done)(void *ctx, const struct mount_closed *how),
                 void *ctx);
/* The same, but only when nobody uses it: as umount(8). The search for users adds to the times. */
void mount_leave(struct mount *mount, void (*done)(void *ctx, const struct mount_closed *how),
                 void *ctx);

/* Why it was refused and what can be done, in a sentence. */
#define MOUNT_REFUSAL_MAX 2048u
void mount_refusal(const char *dir, const struct mount_closed *how, char text[MOUNT_REFUSAL_MAX]);

/* Others are about to change these inodes: what was answered about them with request.keep_ns. */
struct mount_recalled {
    const uint64_t *inos; /* the caller's */
    uint32_t count;
    uint64_t token;
    void (*done)(void *ctx, uint64_t token); /* the kernel has let go; once, maybe at once */
    void *ctx;
};
void mount_recall(struct mount *mount, const struct mount_recalled *recalled);
/* Likewise of all inodes, and nobody waits. */
void mount_recall_all(struct mount *mount);
/* As remote_options.executes. */
uint32_t mount_executes(const struct mount *mount, uint64_t *inos, uint32_t most);
/* The volume has lost changes that programs may have seen. Whatever they have open gives errors
 * from now on, and the kernel drops its caches: see stale.h. */
void mount_lose_history(struct mount *mount);
/* It has lost only unsynced changes. Watchers get events for the files that have become older. */
void mount_lose_unsynced(struct mount *mount);

/* From now on closing a file makes a version, and this is the name of the machine that has made it;
 * it stays the caller's. NULL: no more. Not with editions, which do that themselves. */
void mount_number_closes(struct mount *mount, const char *machine);

/* From now on the kernel may cache whatever the agent answers under a promise: the pages of files,
 * names and listings. Only for a volume on which all open
 * files of an inode show the same version. */
void mount_cache_pages(struct mount *mount, bool on);

/* With options.feed: begins to raise events, once the mount is at its final place. */
void mount_notify(struct mount *mount);
/* OK: it raises them, or has no options.feed. AGAIN: not yet. */
enum err mount_notify_state(const struct mount *mount);
/* After any other state: its cause, as a clause. */
const char *mount_notify_problem(const struct mount *mount);

/* These inodes have no name left. The kernel is made to drop the names that it still has for them,
 * so that it forgets them soon, unless they are in use. */
void mount_evict(struct mount *mount, const uint64_t *inos, uint32_t count);

struct mount_status {
    uint64_t messages; /* from the kernel */
    uint64_t bytes_read, bytes_written;
    uint64_t wakeups, spins_won; /* sleeps ended by the kernel; requests found while looking */
    uint64_t pauses;             /* times no more requests were taken because the agent was full */
    uint64_t forgotten_replies;  /* the kernel did not want the answer any more */
    uint64_t renewed;            /* inodes that others had changed, asked for again (renews) */
    uint32_t in_flight, buffers;
    uint32_t lost_histories;     /* mount_lose_history, in any of its processes */
    uint32_t awaits[WAIT_COUNT]; /* of those in flight, by what they wait for */
    uint64_t oldest_ns;          /* since the first of them came, but for those that
                                    wait for a program's lock; 0: there is none */
};
void mount_status(const struct mount *mount, struct mount_status *out);
const char *mount_dir(const struct mount *mount);
/* The caller has bound the directory `top` of this mount to `dir`, a resolved path, and detached
 * the first mount point. */
void mount_rebound(struct mount *mount, const char *dir, const struct fs_attr *top);

/* Unmounts what a killed process left on `dir` ("Transport endpoint is not connected"). OK also
 * when there is nothing of the kind; it never touches a mount that works. ACCES when this user may
 * not. */
enum err mount_clear_stale(const char *dir);

/* True when something is mounted on `dir` now; that autofs awaits a mount there is not enough. Does
 * not touch the file system mounted there. */
bool mount_is_point(const char *dir);
/* True when autofs (or systemd in its place) awaits a mount there: who is not of its group of
 * processes has to wait until it is made. */
bool mount_is_awaited(const char *dir);

#endif
