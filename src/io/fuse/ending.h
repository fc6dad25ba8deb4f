/* SPDX-License-Identifier: MIT
 *
 * ending.h: the end of a mount, which waits for what the kernel is writing back.
 */
#ifndef PACTFS_IO_FUSE_ENDING_H
#define PACTFS_IO_FUSE_ENDING_H

#include <stdatomic.h>
#include <stdbool.h>
#include <stdint.h>

#define BACKGROUND 128u /* requests of read-ahead and write-back that the kernel has out at once */

struct mount;

enum user_search { SEARCH_NONE, SEARCH_RUNS, SEARCH_ENDED };

struct ending {
    bool polite; /* only when nobody uses it */
    enum { SETTLING_NOT, SETTLING_ARRIVALS, SETTLING_WRITES } settling;
    bool turn;           /* changes when all has arrived */
    uint32_t writes[2];  /* under way, of each turn */
    uint64_t done, seen; /* writes that have ended; as many as at the last look */
    uint64_t until;      /* when it ends even if writes make progress */

    _Atomic enum user_search search; /* of the other thread; the loop resets ENDED to NONE */
};

/* The device is no longer ours: whoever waits for an answer gets an error. */
void mount_sever(struct mount *mount);
/* Called when a call has ended: a mount that is closing may have waited for it. */
void mount_ended_call(struct mount *mount);
/* While it is settling, after requests were read. */
void mount_settle(struct mount *mount);

#endif
