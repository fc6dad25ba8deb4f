/* SPDX-License-Identifier: MIT
 *
 * resume_records.h: the records of a mount's ledger, and the calls that keep them current. Without
 * a ledger these calls record nothing. A change of a record changes LEDGER_LAYOUT.
 */
#ifndef PACTFS_IO_FUSE_RESUME_RECORDS_H
#define PACTFS_IO_FUSE_RESUME_RECORDS_H

#include <sys/uio.h>

#include "core/base/hash_table.h"
#include "core/client/refs.h"
#include "core/fs/fs.h"
#include "io/fuse/resume.h"

struct buffer;
struct call;
struct fuse_in_header;
struct fuse_init_out;

/* An inode that the kernel references: core/client/refs.h. */
struct inode_record {
    uint64_t ino, place;
    uint32_t count;
    uint8_t number;
    bool shm, wal, name_leased;
    struct ref_identity identity; /* zeros from release 0.5, whose record ends before it */
};

/* An open file or directory, and its `struct opened` if it is `described`. */
struct handle_record {
    uint64_t nodeid, file;
    uint64_t version_ino, version_time;
    int64_t mtime; /* with `size`: the version that its edition shows */
    uint64_t size, edition;
    uint32_t version_node, pid, user, rights;
    uint32_t count; /* open directories share their numbers */
    uint8_t seal[ENV_SEAL];
    bool directory, described, writes, written, followed, has_edition, unpublished;
    int64_t data_version; /* of its edition; 0 from release 0.4, whose record ends before it */
};

/* A `struct lock_user` of op_lock.c. */
struct locker_record {
    uint64_t ino, owner, file, version;
    bool whole, holds;
};

#define NAME_PIECE  120u
#define NAME_PIECES 3u

/* A `struct connection` of databases.c. */
struct connection_record {
    uint64_t ino, owner, file, version, journal, index, dir;
    uint32_t thread, name[NAME_PIECES]; /* name records, or 0 */
    uint8_t header[40], level;
    bool has_journal, has_log, begins, fenced, torn;
};

/* A piece of its name. */
struct name_record {
    uint64_t length;
    uint8_t bytes[NAME_PIECE];
};

/* A request whose reply changes a record. */
struct awaited_reply {
    uint64_t unique, nodeid, file;
    uint32_t opcode;
    uint32_t locker; /* not 0: the record that ends with the reply */
};

struct resumable {
    struct ledger *ledger;     /* NULL: the mount ends with its process */
    struct hash_table handles; /* the numbers of their records */
    uint64_t *touched;         /* inodes whose records are out of date */
    uint32_t touched_count, touched_room;
    struct awaited_reply *awaited;
    uint32_t awaited_count, awaited_room;
    struct buffer *inherited; /* unanswered requests, oldest first, until mount_resume */
    bool held;                /* mount_hold_requests */
};

/* --- resume.c --- */

struct received;
/* For read(2) of a request. There is no mount->current until resume_take. */
struct buffer *resume_buffer(struct mount *mount);
/* The result of that read becomes mount->current. */
void resume_take(struct mount *mount, const struct received *request);
/* After the request in mount->current was dispatched. */
void resume_dispatched(struct mount *mount);
/* writev(2) of a reply. */
ssize_t resume_reply(struct mount *mount, const struct iovec *iov, int count);
void resume_note_init(struct mount *mount, const struct fuse_init_out *out);
/* The volume's space as last heard, by this process or an earlier one. */
struct env_space resume_space(struct mount *mount);
/* The next process shows the root in an outage, too. */
void resume_note_root(struct mount *mount);
/* Of a request in a dead process's buffer: has it yet to be executed? */
bool resume_is_unanswered(int device, const struct fuse_in_header *in);
/* Makes the kernel send the request's INTERRUPT again, if there was one. */
void resume_repeat_interrupt(int device, uint64_t unique);
/* Takes over the state of the dead process, instead of reading INIT. */
void resume_inherit(struct mount *mount);

/* --- resume_records.c --- */

void resume_begin(struct mount *mount);
void resume_free(struct mount *mount);
/* The inode's note has changed, without a new reference. */
void resume_touch(struct mount *mount, uint64_t ino);
/* The open file has changed, through a request that does not name it. */
struct opened;
void resume_touch_opened(struct mount *mount, const struct opened *opened);
/* The locker's record ends with the reply to this call, which gives back its locks. */
void resume_end_locker(const struct call *call, uint32_t locker);
/* The request in mount->current is about to be dispatched. */
void resume_request(struct mount *mount);
/* Brings all records up to date, as if the kernel had this reply; count 0: without one. */
void resume_update(struct mount *mount, const struct iovec *iov, int count);
void resume_restore_inodes(struct mount *mount);
void resume_restore_handles(struct mount *mount, uint64_t leases_end_ns);

#endif
