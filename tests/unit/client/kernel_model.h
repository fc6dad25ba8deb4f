/* SPDX-License-Identifier: MIT
 *
 * kernel_model.h: a simulated Linux in front of core/client/kernel (kernel_model.c), programs that
 * check each answer (kernel_programs.c), and a volume that others change (kernel_test.c).
 *
 * Sizes, owners and versions only grow, so an answer is stale if it is less than the volume's value
 * was when its system call began.
 */
#ifndef PACTFS_TESTS_KERNEL_MODEL_H
#define PACTFS_TESTS_KERNEL_MODEL_H

#include "core/base/assert.h"
#include "core/base/chance.h"
#include "core/client/kernel/kernel_cache.h"

#define MS      UINT64_C(1000000)
#define NAMES   3u /* in each directory: "a", "b", "c" */
#define THREADS 5u
#define TIMERS  256u

/* Inodes. The first two files stay open, with and without the page cache. */
enum { DIRS = 2, CACHED_FILE, DIRECT_FILE, CLOSED_FILE, OTHER_FILE, INODES };

struct model_dentry {
    uint64_t ino, until;
};

struct model_inode {
    uint64_t lookups; /* 0: the kernel does not have it */
    struct fs_attr attr;
    uint64_t until;
    uint64_t updated; /* replies to requests from before this tick are ignored */
    int64_t page;     /* the version of the cached data or listing; 0: none */
    bool listed;      /* the listing is complete */
    bool extending;   /* a write is under way, and no attributes are accepted */
    bool overtaken;   /* Linux has preferred an older owner to a newer, which no mount can help */
    bool locked;
    uint32_t sharers; /* of the lock */
    struct model_dentry names[NAMES];
};

struct model_thread {
    struct env_timer timer;
    void (*next)(struct model_thread *thread);
    bool busy, runnable; /* in a system call; with a reply that it has not applied */
    /* The system call */
    uint64_t dir, dir2, ino;
    uint32_t name, name2;
    struct model_dentry *dentry; /* that it looks up; a rename takes it elsewhere */
    struct fs_attr least[INODES];
    uint32_t may_find; /* a bit for each inode that the name has had meanwhile */
    bool cached, shares_lock, opened;
    /* Its request */
    struct request request;
    struct kernel_call call;
    bool at_gate;
    uint64_t asked, attr_timeout, name_timeout;
};

struct world {
    struct env env;
    struct chance chance;
    uint64_t now;
    struct {
        struct env_timer *timer;
        uint64_t at;
    } timers[TIMERS];
    uint32_t timer_count;
    /* The volume */
    struct fs_attr attrs[INODES];
    uint64_t names[DIRS + 1][NAMES];
    /* The machine */
    struct kernel_cache cache;
    struct model_inode inodes[INODES];
    struct model_thread threads[THREADS];
    uint64_t tick, notifier_stalls_until;
    uint32_t work; /* jobs, batches and the cache's own requests */
    bool active;   /* programs begin system calls */
    /* The verdict */
    const char *wrong;
    uint64_t answers, hits;
};

extern struct world world;
extern const struct env_ops model_env_ops;
extern const struct kernel_ops model_kernel_ops;

uint32_t model_below(uint32_t bound);
/* Mostly microseconds, at times nearly KERNEL_MARGIN_NS. */
uint64_t model_delay(void);
void model_after(struct env_timer *timer, uint64_t after_ns, void (*fire)(struct env_timer *timer));
void model_run(uint64_t ns);
void model_require(bool right, const char *wrong);

/* The thread goes on with `next`: after a while, or when it gets to run after the reply. */
void model_yield(struct model_thread *thread, void (*next)(struct model_thread *thread));
void model_ask(struct model_thread *thread, struct fs_op op,
               void (*next)(struct model_thread *thread));
/* The kernel gets attributes for a request of the tick `asked`. */
void model_apply(const struct fs_attr *attr, uint64_t timeout, uint64_t asked);

/* Runs system calls while the world is active. */
void program_start(struct model_thread *thread);

#endif
