/* SPDX-License-Identifier: MIT
 *
 * paging.h: one page of ListVolumes or ListSnapshots. Rows are in the order of their keys, and a
 * token names the last key that was returned, so other rows may come and go between pages.
 */
#ifndef PACTFS_CSI_PAGING_H
#define PACTFS_CSI_PAGING_H

#include "csi/rpc.h"

#define PAGE_ROWS_MAX 4096u /* so that an answer fits the 4 MiB that clients accept */

struct page {
    const char *after; /* the last key so far */
    size_t count, most;
    char *next; /* the token; "": there are no further rows */
};

/* For method->admit. ABORTED: the token is none of ours. */
bool paging_admit(struct rpc *call);
struct page paging_begin(struct rpc *call);
/* Does the row with this key go on the page? It is then counted. */
bool paging_takes(struct rpc *call, struct page *page, const char *key);

#endif
