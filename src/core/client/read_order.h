/* SPDX-License-Identifier: MIT
 *
 * read_order.h: predicts which files a program reads next, for read-ahead across files.
 *
 * Programs take a directory's files in the order of its listing (find, tar, grep -r), by name
 * (cat *, rsync, data loaders) or by inode number (cp -r). An open is a *step* in such an order if
 * a file shortly before it was opened earlier. Each step is *evidence*, in bits, of how seldom a
 * random reader would make it. The evidence passes from file to file, so any number of readers are
 * followed at once, and a reader may be a new process for each file.
 *
 * Invariants
 *   RO1  Nothing is predicted below a threshold of evidence, and then more files with each step.
 *   RO2  A file above READ_ORDER_SMALL is predicted only for a reader that has read its last such
 *        file to the end. Others, such as file(1), want only headers.
 *   RO3  The listings take at most READ_ORDER_MEMORY bytes. Older ones make room, and of a larger
 *        one only the first files are known.
 */
#ifndef PACTFS_CLIENT_READ_ORDER_H
#define PACTFS_CLIENT_READ_ORDER_H

#include "core/base/hash_table.h"
#include "core/fs/fs.h"

#define READ_ORDER_SMALL  (128u << 10)
#define READ_ORDER_AHEAD  16u /* files */
#define READ_ORDER_MEMORY ((size_t)12 << 20)

/* All zero at first. */
struct read_order {
    struct hash_table places; /* of files; and of each directory, its newest listing */
    struct read_listing *oldest, *newest;
    size_t memory;
    uint32_t opens;
    uint64_t last_opened;
};

struct read_plan {
    struct planned_file {
        uint64_t ino, size;
    } files[1 + READ_ORDER_AHEAD]; /* the present one, and those that follow it */
    uint32_t count;                /* 0: nothing is predicted */
    uint32_t readers;              /* about so many take turns in opening files */
};

/* A program begins to list the directory from its start. */
void read_order_relist(struct read_order *order, uint64_t dir);
void read_order_listed(struct read_order *order, uint64_t dir, const struct fs_entry *entry);
void read_order_opened(struct read_order *order, uint64_t ino);
/* A program has read the file up to `end`; 0 after its open. */
void read_order_plan(struct read_order *order, uint64_t ino, uint64_t end, struct read_plan *plan);
void read_order_free(struct read_order *order);

#endif
