/* SPDX-License-Identifier: MIT
 *
 * kernel_cache.h: keeps a kernel's attributes, names, pages and listings coherent with a volume
 * that other machines change too. Requests, replies, recalls and time go in. Timeouts come out as
 * results, in nanoseconds; invalidations and held calls through kernel_ops.h.
 *
 * A call passes these events in order, and may repeat those from kernel_delay to kernel_hold:
 *
 *   kernel_heard -> [kernel_gate] -> kernel_delay -> kernel_begin -> the agent -> kernel_result
 *   -> kernel_hold -> [kernel_name, kernel_attributes] -> the reply is written -> kernel_end
 *
 * A *promise* (request.keep_ns) is the agent's word that a result stays true for so long, unless it
 * is recalled. A *version* is an fs_version_tag. A *node ID* is the kernel's number for an
 * inode, which differs from the inode's own only for a directory that has moved (ref_note.number).
 */
#ifndef PACTFS_CLIENT_KERNEL_CACHE_H
#define PACTFS_CLIENT_KERNEL_CACHE_H

#include "core/base/hash_table.h"
#include "core/client/agent.h"
#include "core/client/kernel/kernel_ops.h"

/* The kernel counts in ticks, and from when the thread that asked gets to run. */
#define KERNEL_MARGIN_NS   UINT64_C(60000000)
#define KERNEL_CHANGES_MAX 6u         /* inodes that one request may change */
#define KERNEL_NO_UID      UINT32_MAX /* the kernel does not say who calls */

struct kernel_options {
    bool direct;        /* Linux 6.6: files with direct I/O can be mapped, and names expired */
    bool leases;        /* the agent answers most reads without a message */
    bool forks;         /* a merge can part an open file from its name */
    bool editions;      /* each open file has its own version, and needs a LOOKUP */
    bool read_only;     /* and without cluster locks */
    uint64_t expire_ns; /* attributes are kept so long, whatever others change; 0: as promised */
    uint64_t lease_ns;  /* the contract's `lease`, or 0 */
    uint64_t tick_ns;   /* of the kernel's clock */
};

/* The contract's `page-cache`. */
enum kernel_paging { KERNEL_PAGING_UNAVAILABLE, KERNEL_PAGING_OFF, KERNEL_PAGING_ON };

/* A table that is swept of dead records whenever it has doubled. */
struct kernel_table {
    struct hash_table table;
    uint32_t sweep_at;
};

/* Open files that are revalidated in turn. */
struct kernel_polled {
    struct hash_table files;
    struct env_timer timer;
    uint32_t next, running;
    bool started;
};

/* Zero it, and fill the first group. */
struct kernel_cache {
    const struct kernel_ops *ops;
    struct env *env;
    struct agent *agent;
    struct kernel_options options;
    enum kernel_paging paging; /* may change at any time */
    /* For the owner to read */
    uint32_t clock; /* counts recalls, and own changes that have ended */
    bool promised;  /* the agent has given a promise once */
    bool all_open;  /* the kernel sends no OPEN, and reads every file through its pages */
    /* Private */
    bool broken, severed;
    struct kernel_table inodes, threads, listings;
    struct hash_table names, directories, descriptors;
    struct kernel_polled cached, watched;
    uint32_t leased_names;
    uint64_t names_told;      /* counts the updates of names' records */
    uint64_t receipts;        /* the number of the newest */
    uint64_t late_until;      /* brief names that were applied late may be kept until then */
    uint64_t shared_from;     /* shared names are not kept before then */
    uint64_t inherited_until; /* names without a record may be kept until then */
};

/* One request of the kernel. Zero it, and fill the first group. */
struct kernel_call {
    struct kernel_cache *cache;
    struct request *request;
    uint64_t ino, nodeid; /* that the kernel asks about */
    uint64_t nodeid2;     /* RENAME: the new directory */
    uint32_t who;         /* the thread; 0: unknown */
    uint32_t uid;         /* its user, or KERNEL_NO_UID */
    bool cached;          /* GETATTR, READDIR: through a descriptor that uses the pages */
    bool writes_page;     /* WRITE: of a dirty page */
    bool fills_pages;     /* READ: into the page cache */
    /* For the owner to read */
    uint32_t began; /* by the cache's clock */
    /* Private */
    uint64_t changes[KERNEL_CHANGES_MAX]; /* inodes; 0: none */
    bool undisturbed;                     /* no recall, and no other change, has met changes[0] */
    bool closes_gates, opens;
    uint64_t names_told;      /* the cache's, when it went to the agent */
    struct kernel_call *next; /* while it is held */
};

/* --- calls --- */

/* The thread has sent a request that it waits for, so it has applied all earlier replies. */
void kernel_heard(struct kernel_cache *cache, uint32_t who);
/* For a GETATTR without a descriptor. True: it is held until ops->resume. */
bool kernel_gate(struct kernel_call *call);
/* True: it must not go to the agent before ops->admit. */
bool kernel_delay(struct kernel_call *call);
void kernel_begin(struct kernel_call *call);
void kernel_result(struct kernel_call *call);
/* True: the reply is held until ops->resume. */
bool kernel_hold(struct kernel_call *call);
/* `delivered` is false if the kernel got another reply than the request's result. */
void kernel_end(struct kernel_call *call, bool delivered);

/* --- replies; their inodes have been counted with agent_ref --- */

/* The reply carries these attributes, without a timeout. */
void kernel_told(struct kernel_call *call, const struct fs_attr *attr);
/* The same of a reply to a SETATTR that was executed as a GETATTR. */
void kernel_told_as_set(struct kernel_call *call, const struct fs_attr *attr);
/* As kernel_told; returns their timeout. */
uint64_t kernel_attributes(struct kernel_call *call, const struct fs_attr *attr);
/* The reply carries this name in the call's directory; NULL: it is missing. Returns its timeout. */
uint64_t kernel_name(struct kernel_call *call, struct bytes name, const struct fs_attr *attr);
/* For a mount that does not call kernel_name: only records the name. */
void kernel_record_name(struct kernel_call *call, struct bytes name, uint64_t ino);
/* A name that the kernel was told for the inode, until the next call. False: there is none. */
bool kernel_name_of(const struct kernel_cache *cache, uint64_t ino, struct kernel_dentry *out);
/* May a listing carry these attributes? */
bool kernel_may_list(const struct kernel_cache *cache, const struct fs_attr *attr);
/* The reply to the request of a KERNEL_LOOK, whose inode this counts. NULL: the reply is ENOENT. */
const struct fs_attr *kernel_look(struct kernel_cache *cache, struct kernel_job *job,
                                  uint64_t *timeout);

/* --- what a thread has looked up --- */

/* Before the reply to a LOOKUP. */
void kernel_looked(struct kernel_call *call);
/* The inode that the thread has looked up and not used since, which it does now; 0: none. */
uint64_t kernel_take_lookup(struct kernel_cache *cache, uint32_t who);
/* The directory that the kernel has under this name, for a call that removes it; 0: unknown. */
uint64_t kernel_directory(const struct kernel_call *call, uint64_t parent, struct bytes name);
/* The call, a LOOKUP for a CREATE that came too late, has found the file. The kernel will repeat
 * the thread's open(2) once, and must find a file then. */
void kernel_pin(struct kernel_call *call);
/* For a LOOKUP that has found nothing: the inode to answer with, or 0. */
uint64_t kernel_pinned(const struct kernel_call *call);

/* --- open files --- */

enum kernel_open {
    KERNEL_OPEN_DIRECT,  /* it is not a cached descriptor */
    KERNEL_OPEN_CACHED,  /* it is, until kernel_release_cached; the pages stay */
    KERNEL_OPEN_STALE,   /* likewise, but the pages or the size may be old */
    KERNEL_OPEN_NEEDLESS /* the kernel shall send no more OPENs */
};

/* An OPEN for reading only, without O_DIRECT, is `plain`. STALE: continue with kernel_hold_open. */
enum kernel_open kernel_open(struct kernel_cache *cache, uint64_t ino, bool plain);
/* Holds the OPEN until ops->resume. With an error in its request it must not be cached. */
void kernel_hold_open(struct kernel_call *call);
/* Any other descriptor that can read. STALE: the reply must make the kernel drop the pages. */
enum kernel_open kernel_open_readable(struct kernel_cache *cache, uint64_t ino);
void kernel_release_cached(struct kernel_cache *cache, uint64_t ino);
/* True: the descriptor caches the listing, until kernel_release_listing. */
bool kernel_open_listing(struct kernel_cache *cache, uint64_t nodeid);
void kernel_release_listing(struct kernel_cache *cache, uint64_t nodeid);

/* A descriptor that kernel_open has not cached. `stores`: it is open for reading and writing. */
void kernel_watch(struct kernel_cache *cache, uint64_t ino, uint64_t handle, bool stores);
/* Any descriptor of a file is released. */
void kernel_unwatch(struct kernel_cache *cache, uint64_t handle);
/* A READ fills pages of the file. */
void kernel_fills_pages(struct kernel_cache *cache, uint64_t ino);
/* May one that ends early be answered from this version without kernel_hold? */
bool kernel_may_fill_short(const struct kernel_cache *cache, uint64_t ino, int64_t version);
/* Has the file a descriptor? Never where the kernel sends no OPEN. */
bool kernel_is_open(const struct kernel_cache *cache, uint64_t ino);
/* May a mapping have stored data that the kernel has not sent? */
bool kernel_may_be_dirty(const struct kernel_cache *cache, uint64_t ino);

/* --- changes elsewhere --- */

/* `used`: those of the inodes whose attributes the kernel had kept. */
typedef void kernel_recall_done(void *ctx, const uint64_t *used, uint32_t count);
/* Ends the promises about these inodes. `done` runs once, maybe at once. */
void kernel_recall(struct kernel_cache *cache, const uint64_t *inos, uint32_t count,
                   kernel_recall_done *done, void *ctx);
/* These inodes have no name left: the kernel forgets them soon, unless they are in use. */
void kernel_evict(struct kernel_cache *cache, const uint64_t *inos, uint32_t count);
/* Invalidates the attributes, if they are kept. The call at hand must hold the inode. */
void kernel_drop(struct kernel_cache *cache, uint64_t ino);
/* Begins to expire the name of a directory in `parent`. True: the kernel may still use it. */
bool kernel_unname(struct kernel_cache *cache, uint64_t parent, uint64_t ino);
/* Has no recall and no own change met the inode since the clock showed `began`? */
bool kernel_unchanged(const struct kernel_cache *cache, uint64_t ino, uint32_t began);

/* --- beginning and end --- */

/* The kernel may hold anything of the agent's inodes from an earlier process, whose promises end
 * at `until` (clock_ns). Before the first call. Names that it was just revoking may be used
 * until then. */
void kernel_inherit(struct kernel_cache *cache, uint64_t until);
/* After that, for each cached descriptor of that process. */
void kernel_inherit_cached(struct kernel_cache *cache, uint64_t ino);
void kernel_inherit_listing(struct kernel_cache *cache, uint64_t nodeid);
/* Likewise for each name that it has saved. */
void kernel_inherit_name(struct kernel_cache *cache, const struct kernel_dentry *dentry);
/* The kernel is gone. Held calls go on as soon as the jobs and the agent's requests have ended. */
void kernel_sever(struct kernel_cache *cache);
/* After that, when no call, recall or other work is left. */
void kernel_free(struct kernel_cache *cache);

#endif
