/* SPDX-License-Identifier: MIT
 *
 * read_window.h: which files a client reads ahead, and how far, in pieces of FS_IO_MAX bytes.
 */
#ifndef PACTFS_CLIENT_READ_WINDOW_H
#define PACTFS_CLIENT_READ_WINDOW_H

#include "core/fs/fs.h"

#define READ_WINDOW_LEAST 3u /* disks, encryption and copying work at the same time */
#define READ_WINDOW_MOST  16u
#define READ_STREAMS      32u

/* All zero at first. */
struct read_window {
    struct read_stream {
        uint64_t ino; /* 0: unused */
        int64_t version;
        uint64_t start, next; /* the bytes between them were read in order */
        uint64_t began_ns, used_ns;
    } streams[READ_STREAMS];
    uint32_t growth;      /* pieces beyond READ_WINDOW_LEAST */
    uint64_t quickest_ns; /* of the recent fetches; 0: there was none */
    uint64_t fetched_ns;
};

/* A program reads a file of this version (0: not known). Returns how many of the following pieces
 * should be there or under way. */
uint32_t read_window_read(struct read_window *window, const struct fs_op *read, int64_t version,
                          uint64_t now_ns);
/* The window of a single stream. */
uint32_t read_window_pieces(const struct read_window *window);
/* A piece has arrived, or a large part of one. `awaited`: a program was waiting for it. */
void read_window_fetched(struct read_window *window, uint64_t asked_ns, uint64_t now_ns,
                         bool awaited);

#endif
