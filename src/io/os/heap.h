/* SPDX-License-Identifier: MIT
 *
 * heap.h: the allocator's settings for processes that move file data.
 */
#ifndef PACTFS_IO_OS_HEAP_H
#define PACTFS_IO_OS_HEAP_H

#include <malloc.h>

/* A large transfer takes buffers of 1 MiB. By default glibc returns them to the kernel after each
 * request, which then clears their pages again. This keeps a window's worth.
 * The threshold must not exceed 2 MiB: LMDB asks calloc for that much for each index, and hardly
 * uses it. From a heap, all of it would be cleared, and so be resident. */
static inline void heap_keep_buffers(void)
{
    mallopt(M_MMAP_THRESHOLD, 2 << 20);
    mallopt(M_TRIM_THRESHOLD, 32 << 20);
}

#endif
