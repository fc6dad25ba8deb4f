/* SPDX-License-Identifier: MIT
 *
 * mount_private.h: the state of a simulated mount; see mount.h. Times are of the machine's clock.
 */
#ifndef PACTFS_SIM_MOUNT_PRIVATE_H
#define PACTFS_SIM_MOUNT_PRIVATE_H

#include <bsd/sys/queue.h>
#include <sys/stat.h>

#include "core/base/assert.h"
#include "core/client/kernel/kernel_cache.h"
#include "sim/mount/mount.h"

#define VFS_NAME  32u /* names are shorter */
#define VFS_FILES 12u /* that one thread has open */

/* A copy of the reply to a READ or READDIR. */
struct vfs_contents {
    uint64_t offset, asked;
    struct fs_result result;
    uint64_t memory[]; /* the data; or the entries, and then their names */
};

struct vfs_inode {
    uint64_t ino;
    uint64_t lookups; /* that the process has counted */
    uint32_t users;   /* SM4 */
    bool present;     /* a reply about it has been applied */
    bool had_name;    /* according to the first one */
    bool locked;
    bool name_leased; /* as in the ledger of io/fuse/resume_records.h */
    struct fs_attr attr;
    uint64_t until;
    uint64_t updated, dropped; /* attributes, or pages, that were asked for earlier are ignored */
    struct vfs_contents *pages;
    struct hash_table dentries;
};

struct vfs_dentry {
    char name[VFS_NAME];
    struct vfs_inode *inode; /* NULL: the name is missing */
    uint64_t until;
};

enum vfs_access { VFS_PATH, VFS_DIRECT, VFS_CACHED, VFS_LISTING };

struct vfs_file {
    struct vfs_inode *inode; /* NULL: the place is free */
    enum vfs_access access;
    uint64_t handle;
};

/* What a reply says of one inode, which it holds until it is applied, or of a missing name. */
struct vfs_entry {
    struct bytes name;
    struct vfs_inode *inode;
    struct fs_attr attr;
    uint64_t attr_until, name_until;
};

enum vfs_request {
    VFS_OPERATION,
    VFS_THROUGH_PAGES, /* an operation through a descriptor that caches */
    VFS_HANDLE,        /* a GETATTR that makes the inode known */
    VFS_OPEN,          /* of files[0], for reading */
};

enum vfs_state { VFS_RUNNING, VFS_BLOCKED, VFS_ASKING, VFS_AT_GATE, VFS_ANSWERED };

struct vfs_thread;
typedef void vfs_step(struct vfs_thread *thread);

struct vfs_thread {
    struct sim_mount *mount;
    struct env_timer timer;
    enum vfs_state state;
    vfs_step *next;
    struct vfs_file table[VFS_FILES];
    /* The system call */
    struct request *caller;    /* NULL: it is idle */
    struct vfs_file *files[2]; /* of op.ino and op.ino2 */
    struct vfs_inode *locks[2];
    uint32_t side;        /* which of the two it is at */
    bool distrusts;       /* it uses nothing that is cached */
    bool stale;           /* it began before sim_mount_lose_history */
    struct fs_attr found; /* by its last revalidation or lookup; ino 0: nothing */
    vfs_step *after;      /* that */
    struct vfs_contents *listing;
    uint64_t listed; /* the tick at which it asked for that */
    /* Its request */
    enum vfs_request kind;
    struct fs_op op;
    uint64_t asked; /* a tick, and the token */
    struct request request;
    struct kernel_call call;
    bool refused; /* by the state machine */
    struct vfs_entry *entries;
    uint32_t entry_count, entry_room;
};

/* All that ends with the process: process.c. */
struct mount_process {
    struct sim_mount *mount;
    struct remote *remote; /* NULL: it is dying */
    struct kernel_cache cache;
    struct env env;           /* the machine's, with a list of its timers */
    struct executor executor; /* the stack's, with a list of its requests */
    LIST_HEAD(, process_timer) timers;
    LIST_HEAD(, process_request) requests;
    LIST_HEAD(, notification) blocked; /* by a directory's lock */
};

struct sim_mount {
    struct sim_mount_options options;
    struct volume_options volume;
    struct mount_process *process; /* or NULL */
    bool inherited;                /* a process has served this kernel */
    struct hash_table inodes;
    struct hash_table saved_names; /* for the next process */
    uint32_t last_saved;
    uint64_t tick;
    uint64_t slept_ns; /* SM5: what the kernel's clock has missed */
    uint32_t wakings;  /* SM5: whose recall is under way */
    struct vfs_thread threads[];
};

static inline uint64_t vfs_now(const struct sim_mount *mount)
{
    return mount->options.env->ops->mono_ns(mount->options.env) - mount->slept_ns;
}

static inline uint32_t vfs_below(struct sim_mount *mount, uint32_t bound)
{
    return chance_below(&mount->options.chance, bound);
}

/* --- kernel.c --- */

/* How long a thread waits for a processor: SM3. */
uint64_t vfs_delay(struct sim_mount *mount);
/* NULL: the kernel does not have it. */
struct vfs_inode *vfs_find(const struct sim_mount *mount, uint64_t ino);
struct vfs_inode *vfs_inode_at(const struct sim_mount *mount, uint32_t index);
/* One more user, and one fewer. */
struct vfs_inode *vfs_get(struct sim_mount *mount, uint64_t ino);
void vfs_put(struct sim_mount *mount, struct vfs_inode *inode);
/* Takes the attributes in the reply to a request of the tick `asked`. */
void vfs_update(struct sim_mount *mount, const struct vfs_entry *entry, uint64_t asked);
void vfs_invalidate(struct sim_mount *mount, struct vfs_inode *inode);
void vfs_drop_pages(struct sim_mount *mount, struct vfs_inode *inode);
/* The caller frees it. `data`: of a READ, else NULL. */
struct vfs_contents *vfs_copy(const struct fs_op *op, const struct fs_result *result,
                              const uint8_t *data);
/* Or NULL. Valid until the directory's names change. */
struct vfs_dentry *vfs_dentry(const struct vfs_inode *dir, struct bytes name);
void vfs_link(struct sim_mount *mount, struct vfs_inode *dir, const struct vfs_entry *entry);
void vfs_unhash(struct sim_mount *mount, struct vfs_inode *dir, struct bytes name);

/* --- requests.c --- */

/* Sends a request, and goes on with `next` after the reply. */
void vfs_ask(struct vfs_thread *thread, enum vfs_request kind, const struct fs_op *op,
             vfs_step *next);
/* Lets go of the last reply's entries. */
void vfs_applied(struct vfs_thread *thread);
/* The descriptor becomes one of VFS_PATH. */
void vfs_release(struct sim_mount *mount, struct vfs_file *file);
/* The process reads the thread's request. */
void requests_receive(struct vfs_thread *thread);
void requests_resume(struct kernel_call *call);
void requests_admit(struct kernel_call *call, enum err err);

/* --- process.c --- */

uint32_t process_save_name(struct kernel_cache *cache, const struct kernel_dentry *dentry);

/* --- notifications.c --- */

extern const struct kernel_ops sim_kernel_ops;
/* Those that were blocked try again. */
void notifications_wake(struct mount_process *process);

#endif
