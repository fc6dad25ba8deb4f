/* SPDX-License-Identifier: MIT
 *
 * write_set.h: what one commit changes. It is applied whole or not at all, at one stamp.
 */
#ifndef PACTFS_STORE_WRITE_SET_H
#define PACTFS_STORE_WRITE_SET_H

#include "core/store/object.h"

enum write_action {
    WRITE_PUT = 1,    /* the object's value becomes `value` (kinds other than block) */
    WRITE_DELETE = 2, /* the object ceases to exist (any kind) */
    WRITE_PAGES =
        3, /* pages [first_page, ...) of a block become `value`: value.len bytes, a last page
              that is not full is padded with zeros. The block is made when it is not there. */
    WRITE_PUNCH = 4,     /* `pages` pages from first_page on of a block become holes */
    WRITE_ELSEWHERE = 5, /* likewise: they hold data that this store does not have (elsewhere.h);
                            never in a write set */
};

struct write {
    enum write_action action;
    struct object_key key;
    struct bytes value;
    uint32_t first_page, pages; /* pages == ceil(value.len / PAGE_BYTES) for WRITE_PAGES */
    struct shared *owner;       /* keeps value.data alive, or NULL: then it is copied at commit */
};

/* Each object occurs in at most one PUT or DELETE; a block may have several PAGES and PUNCH
 * writes, which do not overlap. */
struct write_set {
    struct write *items;
    size_t count;
};

#endif
