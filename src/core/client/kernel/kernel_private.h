/* SPDX-License-Identifier: MIT
 *
 * kernel_private.h: the records of inodes, names and threads, and what the files here share.
 */
#ifndef PACTFS_CLIENT_KERNEL_PRIVATE_H
#define PACTFS_CLIENT_KERNEL_PRIVATE_H

#include <bsd/sys/queue.h>
#include <sys/stat.h>

#include "core/base/assert.h"
#include "core/client/kernel/kernel_cache.h"
#include "core/client/kernel/mutants.h"
#include "core/client/refs.h"

/* The kernel caches only what has not changed for so long. */
#define REST_NS UINT64_C(2000000000)
/* Clocks of machines differ, so versions are compared for equality only. */
#define NO_VERSION INT64_C(0)

/* Proof that a thread has applied a reply: threads.c. Zeroed: none is expected. */
struct receipt {
    uint64_t number;
    uint32_t who;
};

/* The attributes that Linux uses without revalidating them. */
struct unchecked {
    uint64_t size;
    uint32_t uid, gid;
};

/* Adds to the agent's ref_note what only a shared mount needs. */
struct known_inode {
    uint64_t ino;
    struct known_name *names;
    struct unchecked told; /* last, if `is_told` */
    struct receipt setter; /* attributes.c, K5 */
    uint64_t brief_from;   /* brief.c, P4 */
    uint32_t rival;        /* owners.c, OW4: the other owner, if `disputed` */
    bool is_told, is_dir, disputed;
    bool recalled; /* its attributes may still wait for their invalidation */
};

enum name_lease { NAME_UNLEASED, NAME_LEASED, NAME_REVOKED, NAME_EXPIRING, NAME_LEASE_COUNT };

struct known_name {
    uint64_t ino;                   /* 0: it is missing */
    struct known_name *next, *prev; /* of the same inode */
    LIST_ENTRY(known_name) link;    /* in its directory's list for `lease` */
    uint64_t leased_until;          /* dentries.c; it has timed out by then */
    uint64_t brief_until;           /* brief.c; likewise */
    uint64_t told;                  /* the cache's names_told at its last update */
    uint32_t saved;                 /* kernel_ops.save_name */
    enum name_lease lease;
    bool shared, evicting;
    uint8_t length;
    uint64_t dir;   /* a node ID; with the text it is the key */
    uint8_t text[]; /* with a NUL */
};

struct known_thread {
    uint32_t who;
    /* Its last LOOKUPs */
    bool fresh;            /* it has not used the last yet */
    uint64_t last, before; /* what they found, or 0 */
    uint64_t name;         /* a hash of the last one's directory and name */
    struct {
        uint64_t name, ino, until;
    } pin;
    /* Its last reply, until it is known to be applied */
    struct {
        uint64_t told, until;
    } brief;
    struct {
        uint64_t number, since;
        uint64_t ticks; /* of processor time, when it was sampled */
        bool sampled;
    } receipt;
};

static inline uint64_t now_ns(const struct kernel_cache *cache)
{
    return cache->ops->clock_ns(cache);
}

static inline uint64_t later(uint64_t a, uint64_t b)
{
    return a > b ? a : b;
}

/* --- events.c --- */

/* The part of kernel_delay that follows the verification of owners. */
bool delay_for_names(struct kernel_call *call);
/* Runs a GETATTR of the cache's own; `done` may run at once. */
void fetch_attributes(struct kernel_cache *cache, struct request *request, uint64_t ino,
                      void (*done)(struct request *request));
/* Starts the timer unless it runs, or there is nothing to poll. */
void polled_start(struct kernel_cache *cache, struct kernel_polled *polled,
                  void (*fire)(struct env_timer *timer));
/* When it has fired: visits the next files by their index. A visit may remove its file. */
void polled_turn(struct kernel_cache *cache, struct kernel_polled *polled,
                 void (*visit)(struct kernel_cache *cache, uint32_t index));

/* --- records.c; an inode's record may move when another is added --- */

struct known_inode *known_inode(const struct kernel_cache *cache, uint64_t ino);
struct known_inode *known_inode_add(struct kernel_cache *cache, uint64_t ino);
struct known_name *known_name(const struct kernel_cache *cache, uint64_t dir, struct bytes text);
/* Makes the name lead to `ino`. With 0 the caller leases it, or calls known_name_release. */
struct known_name *known_name_set(struct kernel_cache *cache, uint64_t dir, struct bytes text,
                                  uint64_t ino);
/* Frees the record unless it is needed. */
void known_name_release(struct kernel_cache *cache, struct known_name *name);
void known_name_missing(struct kernel_cache *cache, uint64_t dir, struct bytes text);
/* The inode that the kernel may find under this name without a LOOKUP, or 0. */
uint64_t known_name_cached(const struct kernel_cache *cache, uint64_t dir, struct bytes text);
/* The kernel applies the call's successful removal or rename. */
void known_names_follow(const struct kernel_call *call);
void known_sweep(struct kernel_cache *cache);
void known_free(struct kernel_cache *cache);

/* --- threads.c; likewise --- */

struct known_thread *known_thread(const struct kernel_cache *cache, uint32_t who);
struct known_thread *known_thread_add(struct kernel_cache *cache, uint32_t who);
/* The call gets its reply in this turn of the loop. Ask about the receipt only after that. */
struct receipt receipt_expect(const struct kernel_call *call);
/* By what is known so far; the next function also examines the thread. */
bool receipt_is_due(const struct kernel_cache *cache, struct receipt receipt);
bool receipt_given(struct kernel_cache *cache, struct receipt receipt);
/* The same of all receipts up to that number. */
bool receipts_given(struct kernel_cache *cache, uint64_t number);

/* --- attributes.c --- */

uint64_t attributes_timeout(struct kernel_call *call, const struct fs_attr *attr);
void attributes_begin(struct kernel_call *call);
void attributes_answered(struct kernel_call *call);
/* Results of earlier requests about the inode get no timeout. */
void attributes_outdate(struct kernel_cache *cache, struct ref_note *note);

/* --- brief.c --- */

uint64_t brief_timeout(struct kernel_call *call, struct known_name *name, bool is_dir);
void brief_applied(struct kernel_cache *cache, struct known_thread *thread);
/* When the inode's brief name, and those in it, have timed out; 0: there are none. */
uint64_t brief_recall(struct kernel_cache *cache, uint64_t ino);
bool brief_delay(struct kernel_call *call);

/* --- dentries.c --- */

/* May the kernel begin to cache entries of this directory? */
bool dentries_allowed(const struct kernel_cache *cache, uint64_t nodeid);
uint64_t dentries_timeout(struct kernel_call *call, struct bytes text, const struct fs_attr *attr);
/* Begin to expire all names of a directory, or one name. True: some may still be cached. */
bool dentries_revoke(struct kernel_cache *cache, uint64_t ino);
bool dentries_revoke_name(struct kernel_cache *cache, struct known_name *name);
/* After that, and once the directory's attributes are dropped: can a new path walk use one? */
bool dentries_delay_recall(const struct kernel_cache *cache, uint64_t ino);
/* True: the directory's attributes get no timeout. */
bool dentries_are_changing(const struct kernel_cache *cache, uint64_t ino);
/* The last step of kernel_delay: OK, or the error with which the call fails. */
enum err dentries_verdict(struct kernel_call *call);
void dentries_begin(struct kernel_call *call);
void dentries_end(struct kernel_call *call, bool delivered);
void dentries_sever(struct kernel_cache *cache);
void dentries_free(struct kernel_cache *cache);

/* --- listings.c --- */

bool listings_hold(struct kernel_call *call);
/* False: the attributes get no timeout. */
bool listings_told(struct kernel_cache *cache, const struct fs_attr *attr);
/* True: the caller drops the directory's pages, and then calls listings_dropped. */
bool listings_recall(struct kernel_cache *cache, uint64_t ino);
void listings_dropped(struct kernel_cache *cache, uint64_t ino);

/* --- owners.c --- */

/* Before the record takes these attributes. */
void owners_told(const struct kernel_cache *cache, struct known_inode *inode,
                 const struct fs_attr *attr);
bool owners_delay(struct kernel_call *call);

/* --- pages.c --- */

bool pages_are_on(const struct kernel_cache *cache);
bool pages_has_rested(const struct kernel_cache *cache, const struct ref_note *note);
void pages_note_version(const struct kernel_cache *cache, struct ref_note *note,
                        const struct fs_attr *attr);
/* Has the file a cached descriptor? Never where the kernel sends no OPEN. */
bool pages_is_open(const struct kernel_cache *cache, uint64_t ino);
bool pages_hold(struct kernel_call *call);
void pages_told(struct kernel_cache *cache, const struct fs_attr *attr);
void pages_free(struct kernel_cache *cache);

/* --- sticky.c --- */

bool sticky_delay(struct kernel_call *call);

/* --- watches.c --- */

/* The agent has answered a change of this inode. */
void watches_changed(const struct kernel_call *call, uint64_t ino);
void watches_recall(struct kernel_cache *cache, uint64_t ino);
void watches_free_all(struct kernel_cache *cache);

#endif
