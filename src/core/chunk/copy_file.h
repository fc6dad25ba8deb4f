/* SPDX-License-Identifier: MIT
 *
 * copy_file.h: the copies of one volume's chunks on one disk. All calls block.
 *
 * A copy is the file ROOT/VOLUME/SHARD/CHUNK-COPY, all in hexadecimal. It has a header of
 * COPY_HEADER bytes, then the frames of packet.h. The header is for people and tools that salvage
 * data; it is little endian: "PFSCHUNK", version 4, volume 16, chunk 8, copy 8, inode 8, the
 * chunk_form of a fragment 4 (pages << 16 | data << 8 | fragment), and a checksum of all that 8.
 * Replicas, and the fragments of release 0.3, have zeros for the form.
 */
#ifndef PACTFS_CHUNK_COPY_FILE_H
#define PACTFS_CHUNK_COPY_FILE_H

#include "core/chunk/packet.h"

#define COPY_HEADER   64u
#define COPY_ROOT_MAX 4096u /* bytes of a path */

struct copy_files {
    struct env *env;
    const char *disk; /* exists; ROOT is its directory "chunks" */
    uint8_t volume[16];
    uint32_t number; /* of the disk; 0: the node's home */
};

#define COPY_PATH_MAX (COPY_ROOT_MAX + 96u)
void copy_path(const struct copy_files *files, struct chunk_name name, char out[COPY_PATH_MAX]);
/* Where the page's frame begins in that file. */
uint64_t copy_offset(uint32_t page);
/* False: it is not the name of a copy's file. */
bool copy_name_parse(const char *text, struct chunk_name *out);

/* A disk other than the home has the file ROOT/disk-NUMBER. */
void copy_label_path(const struct copy_files *files, char out[COPY_PATH_MAX]);
/* IO: the label is not there, so the directory is not that disk; it may be unmounted. */
enum err copy_disk_present(const struct copy_files *files);

/* What the disk has for chunks. They leave a tenth of it free, but at most 2 GiB. */
enum err copy_space(const struct copy_files *files, struct env_space *out);
/* The same, of a file system with that space. */
struct env_space copy_space_within(struct env_space disk);
#define COPY_APPENDS_MAX 8u
/* The request has the pages of the same copy that follow those of `before`. */
bool copy_continues(const struct chunk_packet *before, const struct chunk_packet *request);
/* Each request continues the one before; they share one sync. OK: their frames are durable, and so
 * is the file's name if they are the first. CORRUPT: a frame does not verify, and nothing was
 * written. PERM: likewise, a CHUNK_APPEND would change an intact frame. NOSPC, IO. */
enum err copy_append(const struct copy_files *files, const struct chunk_packet *requests,
                     uint32_t count);
/* Reads and verifies the request's frames. NOENT, CORRUPT, IO. */
enum err copy_read(const struct copy_files *files, const struct chunk_packet *request,
                   uint8_t *into);
/* OK, NOENT, IO. */
enum err copy_exists(const struct copy_files *files, struct chunk_name name);
enum err copy_delete(const struct copy_files *files, struct chunk_name name);

/* Durably renames a copy to another directory of its file system. NOENT. */
enum err copy_move(const struct copy_files *from, const struct copy_files *to,
                   struct chunk_name name);
/* Reads and verifies a whole copy. A replica counts up to its first bad page. CORRUPT: it has no
 * good page, or is a fragment that is incomplete or does not name its code. NOENT, IO. */
enum err copy_identify(const struct copy_files *files, struct chunk_name name,
                       struct chunk_form *out);
/* The least id of a copy of that chunk above `after`. UINT64_MAX: none can be found. */
uint64_t copy_next(const struct copy_files *files, struct chunk_name after);

struct copy_list {
    struct chunk_name *names; /* the caller frees it */
    uint32_t count, room;
    uint32_t shard; /* in: the first; out: the next, 0 when that was all */
};
/* Lists whole shards until there are some thousand names; never more than CHUNK_NAMES_MAX. */
enum err copy_list(const struct copy_files *files, struct copy_list *list);

#endif
