/* SPDX-License-Identifier: MIT
 *
 * chain.h: a backup together with those that it goes on from: the volume as it was then.
 */
#ifndef PACTFS_CLI_BACKUP_CHAIN_H
#define PACTFS_CLI_BACKUP_CHAIN_H

#include "backup/shelf.h"
#include "core/backup/tree.h"

struct chain {
    /* From the newest to the whole one. Each is followed by the uploads that it resumes. */
    struct archive **archives;
    uint32_t count, room;
    uint32_t passed; /* older backups of which only the metadata is left: chain_continue */
    struct tree tree;
    struct spans spans;
    const struct offsite *offsite; /* the shelf's, or NULL */
    /* While a chain_reader is called: */
    uint32_t giving;     /* the place in `archives` of the one that has the data */
    bool has_met_damage; /* the file may lack data before this, so it cannot be resumed here */
};

/* The i-th of the shelf; with a sentence. It reads no data. What has a name is not looked for yet
 * (bt_reach). */
enum err chain_open(const struct shelf *shelf, uint32_t i, struct seal_secret *secret,
                    struct chain *out, struct store_error *error);
/* A whole backup that comes through a pipe. Takes over the descriptor. */
enum err chain_open_pipe(int fd, struct seal_secret *secret, struct chain *out,
                         struct store_error *error);
/* The pipe has the changes since `before`, which is reached. The data of `before` stays out of
 * reach, so the chain is only good for replay.h. */
void chain_continue(struct chain *chain, const struct chain *before);
void chain_free(struct chain *chain);

/* Calls each(ctx, offset, bytes) for all data of a file, each byte once, in no order, until it
 * answers an error. Files are asked for in the order of their inodes. CORRUPT: something of it is
 * damaged, or missing: it could not be read when the backup was made. */
struct chain_reader {
    enum err (*each)(void *ctx, uint64_t offset, struct bytes bytes);
    void *ctx;
};
enum err chain_data(struct chain *chain, const struct tree_node *node,
                    const struct chain_reader *reader);
/* How far an interrupted chain_data had come. */
struct chain_position {
    const struct span *given; /* in their order; at least one */
    uint32_t count;
    uint32_t age; /* `giving` of the last, less the node's age */
};
/* The same of the rest. It reads little of what was given. */
enum err chain_resume_data(struct chain *chain, const struct tree_node *node,
                           const struct chain_position *from, const struct chain_reader *reader);
/* The same of the data in the `newest` archives only. */
enum err chain_changed_data(struct chain *chain, const struct tree_node *node, uint32_t newest,
                            const struct chain_reader *reader);

/* Reads a pipe to its end, which alone says whether the backup is complete. Calls torn(ctx, node)
 * for each reached inode that the backup could not read. With a sentence. */
enum err chain_finish_pipe(struct chain *chain, void (*torn)(void *ctx, struct tree_node *node),
                           void *ctx, struct store_error *error);

#endif
