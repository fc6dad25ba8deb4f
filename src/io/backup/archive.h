/* SPDX-License-Identifier: MIT
 *
 * archive.h: one backup as bytes, in a file or a pipe: records (core/backup/record.h) in frames.
 *
 * A frame is what zstd(1) calls one: a backup that is not sealed is a file for `zstd -d`. A sealed
 * one has a head, and each frame lies in a box behind its length. The last frames (from AGAIN on)
 * say where the others are, and a trailer of 24 bytes, which zstd passes over, where those begin.
 *
 * Law
 *   AR1  A backup whose END was read is whole up to there: each frame has a checksum, or a seal.
 *   AR2  Nobody has to seek to read one from its beginning to its end.
 */
#ifndef PACTFS_IO_BACKUP_ARCHIVE_H
#define PACTFS_IO_BACKUP_ARCHIVE_H

#include "core/backup/record.h"
#include "io/backup/seal.h"

#define ARCHIVE_FRAME     (1u << 20) /* so many bytes of records fill a frame */
#define ARCHIVE_FRAME_MAX (16u << 20)
#define ARCHIVE_TRAILER   24u

/* --- writing --- */

struct archive_out;

struct archive_out_options {
    int fd;                     /* stays the caller's */
    struct seal_secret *secret; /* NULL: it is not sealed */
    const uint8_t *like;        /* as seal_make */
    bool is_transient;          /* this process reads it at once, so it is not compressed */
    /* Writes all of it; NULL: write(2). */
    enum err (*write)(void *ctx, int fd, struct bytes bytes);
    void *ctx;
};
/* IO, NOSPC and others of the operating system. */
enum err archive_create(const struct archive_out_options *options, struct archive_out **out);
/* Any record but FRAMES and END. The first error is given again by whatever follows. */
enum err archive_put(struct archive_out *out, const struct backup_record *record);
/* As many AGAIN as these inodes need. */
enum err archive_put_again(struct archive_out *out, const uint64_t *inos, uint32_t count);
/* Adds FRAMES and END with these numbers, and writes what is left. */
enum err archive_finish(struct archive_out *out, uint64_t items, uint64_t bytes);
/* The end of the last DATA in the frames that were written. */
struct backup_reached archive_reached(const struct archive_out *out);
/* As archive_finish, but FRAMES describes the frames that `of` has written so far. */
enum err archive_finish_checkpoint(struct archive_out *out, const struct archive_out *of);
uint64_t archive_size(const struct archive_out *out); /* bytes written */
void archive_out_free(struct archive_out *out);       /* NULL: nothing */

/* --- reading --- */

struct archive;

/* Takes over the descriptor. `secret` must outlive it; NULL: there is none. NOT_A_STORE: that is no
 * backup; ACCES: it is sealed, and not with this secret; PERM: it is not sealed although there is a
 * secret, so that anybody may have written it; NEWER_FORMAT; CORRUPT; IO. */
enum err archive_open(int fd, struct seal_secret *secret, struct archive **out);
/* A backup that is not in a file. */
struct archive_input {
    uint64_t size;
    /* Reads 1 to *len bytes at an offset below `size`, and sets *len. Errors are passed on. */
    enum err (*read)(struct archive_input *input, uint64_t offset, uint8_t *into, size_t *len);
    void (*close)(struct archive_input *input);
};
/* As archive_open; takes over `input`. */
enum err archive_open_input(struct archive_input *input, struct seal_secret *secret,
                            struct archive **out);
void archive_free(struct archive *archive); /* NULL: nothing */
/* Its BEGIN, which archive_next does not give. */
const struct backup_begin *archive_begin(const struct archive *archive);
/* The head of a sealed one, or NULL. */
const uint8_t *archive_head(const struct archive *archive);
/* The next record; its memory is valid until the next call. NOENT: that was END. CORRUPT: damaged,
 * or cut off; IO. */
enum err archive_next(struct archive *archive, struct backup_record *record);
/* The record that archive_next gave last is given once more. */
void archive_back(struct archive *archive);
/* Goes to the records from AGAIN on. CORRUPT: there are none where they should be: it was cut off,
 * or changed; NOTSUP: it is a pipe. */
enum err archive_seek_end(struct archive *archive);
/* Reads where the frames are; then goes to the first DATA. As archive_seek_end. */
enum err archive_index(struct archive *archive);
/* After it: goes back to the BEGIN, for archive_next to give the metadata. */
enum err archive_rewind(struct archive *archive);
/* After it: has all metadata been given? So that is known without reading a frame of data. */
bool archive_is_past_metadata(const struct archive *archive);
/* In place of archive_index, for an interrupted upload: it ends with the frames that its checkpoint
 * describes. CORRUPT: that is of another backup, or of another size than the input. */
enum err archive_index_by(struct archive *archive, struct archive *checkpoint);
/* The inodes of its AGAIN in their order, after archive_index. */
const uint64_t *archive_again(const struct archive *archive, uint32_t *count);
/* Passes over frames that have nothing but data of inodes before this one, where the index is
 * known and that saves something. */
enum err archive_skip_to(struct archive *archive, uint64_t ino);
/* Likewise, and over most frames with data of this inode before `offset`. It reads a few of them to
 * find the place. */
enum err archive_skip_within(struct archive *archive, uint64_t ino, uint64_t offset);
/* After CORRUPT or IO: goes on behind the damaged frame. CORRUPT: it is not known where. */
enum err archive_pass_damage(struct archive *archive);
/* May a frame that was passed over as damaged have held data of this inode? */
bool archive_lost_data(const struct archive *archive, uint64_t ino);
/* Has the input ended, without a trailer? Reads on. */
bool archive_is_cut_off(struct archive *archive);
/* After END: does more than the trailer follow, such as a second backup? Reads on. */
bool archive_has_more(struct archive *archive);

#endif
