/* SPDX-License-Identifier: MIT
 *
 * busiest.h: who uses a volume and which files are busiest, while somebody looks.
 *
 * Law
 *   V1  It exists from the first look on, until nobody has looked for BUSIEST_STAY_NS.
 *   V2  It shows whole windows of BUSIEST_NS at least, which all who look share.
 *   V3  Its memory is bounded. Of the busiest it has rows; who has none yet takes over the row of
 *       the least busy, and its count: so a row may show too much, by `over` at most, and whoever
 *       made more than one in BUSIEST_USERS (BUSIEST_FILES) of all requests has one.
 *
 * Source of V3: Metwally, Agrawal and El Abbadi, "Efficient computation of frequent and top-k
 * elements in data streams" (2005).
 */
#ifndef PACTFS_FIGURES_BUSIEST_H
#define PACTFS_FIGURES_BUSIEST_H

#include "core/base/text.h"
#include "core/metrics/activity.h"

#define BUSIEST_NS      UINT64_C(2000000000)
#define BUSIEST_STAY_NS UINT64_C(10000000000)
#define BUSIEST_USERS   32u
#define BUSIEST_FILES   64u
#define BUSIEST_NAMES   2048u /* of files that were seen with their names */
#define BUSIEST_FOLDERS 1024u /* likewise of directories */

struct busiest_row {
    uint64_t key;             /* who << 32 | uid, or an inode */
    uint32_t last;            /* of a file: who used it last */
    int64_t btime;            /* likewise; 0: not known. It tells apart files that had one number */
    char name[ACTIVITY_NAME]; /* of a user: activity.name */
    uint64_t count, over;
    uint64_t took_ns, longest_ns, bytes_read, bytes_written;
};

struct busiest_window {
    uint64_t since_ns, until_ns; /* until: 0 while it goes on */
    struct histogram took;
    uint64_t acts[ACT_COUNT];
    uint64_t longest_ns, bytes_read, bytes_written;
    struct busiest_row users[BUSIEST_USERS], files[BUSIEST_FILES];
    uint32_t user_count, file_count;
};

/* The last whole window; NULL: the first has only begun, look again in BUSIEST_NS. */
const struct busiest_window *busiest_look(struct busiest **busiest, uint64_t now_ns);
/* activity.c: a request has ended. */
void busiest_note(struct activity *activity, enum act act, const struct activity_event *event);
/* The path of an inode in the volume, to be shown (shown.h), as far as names have been seen:
 * "/src/main.c", or ".../main.c" when not all of it is known. False: nothing is. */
bool busiest_path(const struct busiest *busiest, uint64_t ino, struct text *out);
void busiest_free(struct busiest *busiest);

#endif
