/* SPDX-License-Identifier: MIT
 *
 * merge.h: merge procedures: one text of two that began as the same and were changed by authors who
 * did not see each other. The result depends on the texts alone.
 *
 * Law
 *   MP1  What only one side has changed is as that side has it; what both have changed alike is
 *        there once. (Khanna, Kunal and Pierce, "A formal investigation of diff3", 2007.)
 *   MP2  Where both have changed the same lines, each in its way, TEXT gives no result; UNION has
 *        the lines of both, those of `first` before those of `second`, and what they share once.
 */
#ifndef PACTFS_MERGE_MERGE_H
#define PACTFS_MERGE_MERGE_H

#include "core/base/bytes.h"
#include "core/base/text.h"

#define MERGE_BYTES_MOST (UINT32_C(1) << 24) /* of one text */

enum merge_rule { MERGE_TEXT, MERGE_UNION };

enum merge_end {
    MERGE_DONE,
    MERGE_CONFLICT, /* both have changed the same lines */
    MERGE_NO_TEXT,  /* one has a byte 0, or is longer than MERGE_BYTES_MOST */
};

struct merge {
    struct bytes ancestor; /* from which both began */
    struct bytes first, second;
};

/* DONE: `out`, which was empty, has the result; otherwise it stays empty. */
enum merge_end merge_texts(const struct merge *merge, enum merge_rule rule, struct text *out);

#endif
