/* SPDX-License-Identifier: MIT
 *
 * private.h: what the files of this directory share.
 */
#ifndef PACTFS_IO_FUSE_PRIVATE_H
#define PACTFS_IO_FUSE_PRIVATE_H

#define FUSE_USE_VERSION 314
#include <fuse_lowlevel.h>
#include <linux/fuse.h>
#include <uv.h>

#include "core/client/read_order.h"
#include "core/client/transaction/editions.h"
#include "core/fs/stat.h"
#include "io/fuse/accessed.h"
#include "io/fuse/ahead.h"
#include "io/fuse/backlog.h"
#include "io/fuse/buffers.h"
#include "io/fuse/caches.h"
#include "io/fuse/callers.h"
#include "io/fuse/ending.h"
#include "io/fuse/interrupts.h"
#include "io/fuse/job_fence.h"
#include "io/fuse/judged.h"
#include "io/fuse/lock.h"
#include "io/fuse/making.h"
#include "io/fuse/mount.h"
#include "io/fuse/narrow.h"
#include "io/fuse/opened.h"
#include "io/fuse/ops.h"
#include "io/fuse/order.h"
#include "io/fuse/overlay.h"
#include "io/fuse/places.h"
#include "io/fuse/point.h"
#include "io/fuse/programs.h"
#include "io/fuse/queues.h"
#include "io/fuse/renew.h"
#include "io/fuse/replay/replay.h"
#include "io/fuse/resume_records.h"
#include "io/fuse/session.h"
#include "io/fuse/set_id.h"
#include "io/fuse/settled.h"
#include "io/fuse/siblings.h"
#include "io/fuse/stale.h"
#include "io/fuse/unpublished.h"
#include "io/uv/awake.h"
#include "io/uv/env_uv.h"
#include "io/uv/waking.h"

/* This is the only client: what the kernel knows stays true until it is told otherwise. */
#define FOREVER_S 31536000.0

/* A thread whose answer made the kernel count down the links of an inode, until it is heard of
 * again. */
struct loser {
    uint64_t ino;
    uint32_t who; /* 0: nobody */
};

#define LOSERS 64u /* a power of two */

/* Where a thread found an inode last: see session.c; and what it opened: closing.c. */
struct session_looked {
    uint64_t ino, parent, opened;
    uint32_t who;
    uint8_t length, name[FS_NAME_MAX];
};

/* From protocol 7.39 on; the kernel headers of Debian 12 are of 7.38. */
#define OPCODE_STATX 52u

/* What a call does while the volume is unreachable, without a signal: see interrupts.h. */
enum in_outage { OUTAGE_WAITS, OUTAGE_SUCCEEDS, OUTAGE_SHOWS_ROOT };

/* One request of the kernel under way. */
struct call {
    struct request request;
    fuse_req_t req;            /* NULL for opcodes that libfuse does not know: see wire.c */
    uint64_t unique, since_ns; /* when it came */
    uint32_t who; /* the thread that asks, 0: not known; for read-ahead and pages, the kernel's */
    struct mount *mount;
    struct buffer *buffer; /* holds the request's bytes, and the data of a read */
    void (*reply)(struct call *call);
    uint32_t *groups; /* of the caller, when they were needed */
    void (*flushed)(struct call *call);
    uint64_t node;   /* the inode that the kernel asks about; op.ino may become its version */
    uint64_t file;   /* the open file that it is about */
    uint64_t source; /* the open file that is copied from */
    size_t room;     /* bytes the kernel has for the answer, where that counts */
    struct call *next;
    struct call *live_next, *live_prev; /* of all under way */
    bool interrupted, answered;         /* answered before its end, see interrupts.c */
    uint64_t interrupted_ns;            /* 0: it was not */
    uint32_t opcode;                    /* FUSE_* */
    uint16_t losses;                    /* stale.h: the mount's, when the request came */
    uint8_t writes;                     /* 1 + the turn of a write; 0: it is none */
    enum in_outage in_outage;           /* see interrupts.c */
    bool kept_out;                      /* a lock's owner was last refused the guard: shm.c */
    bool syncs;                         /* it only asks that all is on the disks */
    uint64_t parent2;                   /* of a rename: see places.c */
    uint64_t victim;                    /* the directory that the kernel takes a name from */
    struct kernel_call kernel;          /* see caches.h */
    struct ordered order;
    struct job_fence_wait job_fence;
    struct set_id set_id;
    void (*looked_up)(struct call *call); /* see overlay.c */
    /* see session.c */
    struct publishing publishing;
    void (*published)(struct call *call);
    struct edition *leaves;
    bool opening, follows;  /* follows: the version of `file`, see own_version.h */
    fuse_ino_t opened_node; /* restricted.c: the kernel's number for `node` */
    int opens;              /* O_* */
    int tries;              /* how often it may be tried */
    enum err failed;
};

struct mount {
    struct env *env;
    struct recent_caller recent_callers[RECENT_CALLERS];
    uv_loop_t *loop;
    struct agent *agent;
    struct mount_options options;
    bool has_set_quota; /* options.has_quotas may not know of it yet */
    char *dir;
    uint32_t major, minor;        /* of the mounted device */
    int fd;                       /* owned by `session` */
    struct fuse_session *mounter; /* only mounts; owns a second descriptor */
    struct fuse_session *session; /* works */
    struct pool *pool;
    struct queues *queues;
    struct resumable resumable;
    struct buffer *current; /* the request being dispatched, or ready for the next */
    uint32_t undispatched;  /* requests that were read together with `current` */
    struct call *free_calls;
    uint32_t calls; /* under way */
    uv_poll_t poll;
    uv_idle_t idle;
    uv_timer_t deadline;
    uv_timer_t interrupts; /* see interrupts.c */
    struct backlog backlog;
    struct order order;
    struct job_fence job_fence;
    struct overlay overlay;
    struct stale stale;
    struct narrow *narrow; /* or NULL */
    struct call *live;
    uint64_t top;        /* the directory at the mount point: the root, unless mount_rebound */
    struct fs_attr root; /* shared: its attributes as last told; ino 0: not yet */
    struct locks locks;  /* see lock.h */
    struct opened_files opened;
    struct hash_table executions; /* see programs.c */
    struct own_versions versions;
    struct awake awake;
    struct waking waking;
    uint32_t handles; /* not yet closed */
    uint64_t now_ns;  /* uv_hrtime when the last request came or ended */
    uint64_t spin_until;
    bool polling, spinning, paused, started;
    bool direct;    /* shared: reads and writes of files go past the kernel's pages */
    bool kill_priv; /* the kernel leaves the clearing of set-id bits to us, and says when */
    bool kill_acl;  /* it says when a new ACL clears set-group-ID */
    bool severed;   /* nothing is read or answered any more */
    bool closing, unmounting, told, freeing;
    struct ending ending;
    struct mount_closed how;
    void (*closed)(void *ctx, const struct mount_closed *how);
    void *closed_ctx;
    struct env_wait work; /* see ending.c */
    int work_error;       /* errno of umount */
    struct loser losers[LOSERS];
    struct session_looked session_looked[LOSERS];
    struct kernel_cache cache;
    struct notifier *notifier; /* NULL: not needed so far, or the mount is severed */
    struct replay *replay;     /* NULL without options.feed */
    struct accessed accessed;
    struct settlings settlings; /* see settled.c */
    struct unpublished unpublished;
    struct ahead *ahead; /* NULL: not shared */
    struct read_order read_order;
    struct renewals *renewals; /* NULL: what was recalled is asked for when it is wanted */
    uint32_t recalls;          /* under way */
    struct mount_status status;
};

/* --- call.c --- */

/* A call for the request in mount->current; its op has code, ino, the caller's ids. */
struct call *call_new(fuse_req_t req, enum fs_code code, uint64_t ino);
struct call *call_new_raw(struct mount *mount, enum fs_code code);
void call_name(struct call *call, const char *name);
void call_groups(struct call *call);
/* Hands it to the agent; reply(call) runs once and must answer, and then call_end it. */
void call_run(struct call *call, void (*reply)(struct call *call));
/* The rest of call_run, after kernel_delay. */
void call_submit(struct call *call);
void call_sync(struct call *call, void (*reply)(struct call *call));
/* Runs call->reply, unless the call was interrupted and has its answer. */
void call_reply(struct call *call);
void call_end(struct call *call);

/* Replies that several operations share. Each ends the call. */
void reply_status(struct call *call); /* only the error */
void reply_attr(struct call *call);
void reply_entry(struct call *call);
/* Answers with an inode that has been counted. */
void reply_inode(struct call *call, const struct fuse_entry_param *e);
void reply_data(struct call *call);
/* Answers the error of a call that failed: true. */
bool reply_failed(struct call *call);

void attr_to_wire(struct narrow *narrow, const struct fs_attr *attr, struct fuse_attr *out);
void entry_param(const struct mount *mount, const struct fs_attr *attr, struct fuse_entry_param *e);

/* --- change.c --- */

/* Before the answer of any call that names no other function here: tells the kernel of attributes
 * that changed with it. Nothing when it failed or changed none. */
void change_tell(struct call *call);
/* After the answer of what reads: the same of the time of access. Ends the call. */
void change_accessed(struct call *call);
/* Before attributes are answered: notes it; how long the kernel may keep them, in seconds. */
double change_keep(struct call *call, const struct fs_attr *attr);
/* When a request has come. */
void change_heard(struct mount *mount, const struct fuse_in_header *in);

/* --- shared.c --- */

/* For how long the kernel may keep what it is told, in seconds. */
double shared_or(const struct mount *mount, double seconds);
/* Pages that FS_IO_MAX bytes of a program's memory can touch. */
uint32_t shared_pages(void);
/* Adds to the answer to FUSE_INIT. */
void shared_init(struct mount *mount, const struct fuse_init_in *in, struct fuse_init_out *out);
/* FOPEN_* of a file that is opened. */
uint32_t shared_open_flags(const struct mount *mount);
void op_open(fuse_req_t req, fuse_ino_t ino, struct fuse_file_info *fi);
void op_opendir(fuse_req_t req, fuse_ino_t ino, struct fuse_file_info *fi);
void op_releasedir(fuse_req_t req, fuse_ino_t ino, struct fuse_file_info *fi);
/* A call has begun, has ended. */
void shared_begun(struct call *call);
void shared_ended(struct call *call);
/* Before the result of a GETATTR is answered. */
void shared_looked(struct call *call);
/* The flags of a write. */
uint32_t shared_write_flags(const struct fuse_file_info *fi);

/* --- mount.c --- */

void mount_stop_reading(struct mount *mount);
/* Has the kernel a request that was not dispatched yet? */
bool mount_has_unread(const struct mount *mount);
/* Ends a pause for lack of room. `ctx` is the mount. */
void mount_resume_reading(void *ctx);
void mount_destroy_sessions(struct mount *mount);
/* Called before an answer that took a while: whoever waited for it may soon ask for more. */
void mount_answers(struct mount *mount);

/* --- wire.c --- */

/* Gives the request in mount->current to libfuse, or handles it if libfuse 3.14 cannot. */
void wire_dispatch(struct mount *mount, size_t size);
/* The session's way to the device; adds to the answer to FUSE_INIT what libfuse 3.14 cannot say. */
ssize_t wire_writev(int fd, struct iovec *iov, int count, void *userdata);
ssize_t wire_read(int fd, void *buf, size_t len, void *userdata);
/* Makes the kernel drop an inode's attributes and ACLs, and with an offset of 0 or more its pages
 * from there on: these it waits for. 0 or an errno; ENOENT: it does not know the inode. */
int wire_invalidate(struct mount *mount, uint64_t ino, int64_t offset);
int wire_invalidate_on(int device, uint64_t ino, int64_t offset);
/* Tells the kernel that its copy of an inode's attributes is out of date, and that answers on their
 * way are void. It waits for an inode that is being evicted: only for one that a request of which
 * the answer is still due holds on to. */
void wire_attributes_changed(struct mount *mount, uint64_t ino);
/* Answers a call that goes on with an errno / with attributes, past libfuse when it does not know
 * it. */
void wire_answer_error(struct call *call, int number);
void wire_answer_attr(struct call *call, const struct fs_attr *attr);
/* op_attr.c: likewise of a statfs, without the directory's quota. */
void reply_whole_space(struct call *call);
/* Without a mount: answers stat and statfs of the root from the ledger. False: it has not. */
bool wire_show_root(int device, const struct fuse_in_header *in, const struct ledger_facts *facts);
/* The same of the call's inode, on another thread, for one that nobody may hold. Ends the call,
 * which has been answered. */
void wire_attributes_changed_later(struct call *call);
/* Makes the kernel write back, and drop, the pages of the call's file; flushed(call) runs once,
 * later, on the loop. What it had begun to write before may still be on its way: see settled.c. */
void wire_write_back(struct call *call, void (*flushed)(struct call *call));
/* Off the loop: runs calls on the device that may wait for a reply of the mount. `run` may use no
 * other descriptor. */
void wire_blocking(struct mount *mount, void (*run)(struct env_wait *wait), struct env_wait *wait);
/* The arguments of the request being dispatched. */
const void *wire_arguments(const struct mount *mount);

/* Locks end when files are closed, so a mount with locks must hear of both. */
static inline bool mount_hears_opens(const struct mount *mount)
{
    return mount->options.shared || mount->options.transacts;
}

#endif
