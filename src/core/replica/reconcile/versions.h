/* SPDX-License-Identifier: MIT
 *
 * versions.h: whole versions of files, and the names that they contend for. Private to this folder.
 *
 *   version.c   which version a change means; branches
 *   write.c     changes of contents
 *   moves.c     renames
 *   unlink.c    removals
 *   backups.c   renames that make an editor's backup
 *   withdraw.c  steps that their author has made void
 *   contest.c   who has a name, and who is a conflict copy
 *   recent.c    the versions that a change may not have seen
 *   compare.c   whether two versions are equal
 *   rights.c    permissions of versions and of merged directories
 *   together.c  sets of files, where changes come one by one
 *   fork.c      the copy that a branch begins with
 *
 * Definitions
 *   version  an inode that holds a file's contents as one side knows them
 *   branch   a version that was split off; the root is the inode that the file had at first
 *   rival    the first change of the parent that the author of a branch had not seen
 *   heir     the new file that a program saved in the place of an old one
 *   contest  the inodes that want one name. One holds it; each other is a conflict copy, or hidden
 *
 * Invariants
 *   AV1  Contents never move from one inode to another. A change of contents goes to the version
 *        that its author had. If that has unseen changes, a branch is made first; only appends to
 *        appends go to the same version.
 *   AV2  The member of a contest that was changed last holds the name; a directory before a file.
 *        Among versions of one file only changes of contents count, because a move takes them all.
 *        A file with several names is not displaced by its own branch.
 *   AV3  A member is hidden only while it equals the holder, or is git's index. Each other member
 *        is a conflict copy, with one entry in the list.
 *   AV4  A rename or a change of attributes applies to all versions that its author had not seen.
 *        A removal takes only its author's version, and so does a rename to a backup's name.
 *   AV5  No merge grants a permission that neither side had granted for those contents.
 *   AV6  What an author has written and then removed or replaced is not in a file that stays for
 *        others. A directory does not stay for an entry that has left it.
 *   AV7  An empty journal, which any reader of a database makes, yields its name to one with data.
 */
#ifndef PACTFS_REPLICA_RECONCILE_VERSIONS_H
#define PACTFS_REPLICA_RECONCILE_VERSIONS_H

#include "core/base/same_bytes.h"
#include "core/replica/reconcile/private.h"

#include <string.h>

static inline bool same_stamp(struct stamp a, struct stamp b)
{
    return stamp_compare(a, b) == 0;
}

static inline bool same_place(const struct link *a, const struct link *b)
{
    return a->dir == b->dir && same_bytes(a->name, b->name);
}

/* A trace of the change that is being replayed. */
static inline struct trace trace_here(const struct replay *r)
{
    return (struct trace){
        .when = r->change->when, .order = r->apart->order, .other = r->apart->cause};
}

/* An offline client has saved the file by a rename, and tells that as a write of the old one. */
static inline bool is_folded_save(const struct replay *r)
{
    return !r->change->past && r->change->subject && r->change->subject != r->named;
}

/* --- version.c --- */

enum { ORIGIN_BARRED = 1 }; /* TRACE_ORIGIN.fate: its author may not write the file any more */

/* What the author said of the inode; NULL: nothing. */
const struct apart_known *known_of(const struct replay *r, uint64_t ino);
/* The author's version of the inode that it calls *ino. */
enum err version_route(struct replay *r, uint64_t *ino);
/* The same for a change of this name, which may be one that only the other version has. */
enum err version_route_name(struct replay *r, struct link *link);
enum err version_root(struct replay *r, uint64_t ino, uint64_t *root);
/* What is in the place of an inode without a name, by unseen saves; 0: none. */
enum err version_heir(struct replay *r, uint64_t ino, uint64_t *heir);
/* As locate, also for a version that never had the name. */
enum err version_locate(struct replay *r, const struct link *link, struct whereabouts *out);
/* As version_locate; out->link.ino is the heir, if there is one. */
enum err version_follow(struct replay *r, const struct link *link, struct whereabouts *out);
/* The name that the inode has, contends for, or had last. *has: it is not the last case. */
enum err version_home(struct replay *r, uint64_t ino, struct link *out, bool *has);
/* Its last change that a person would name: of its place, or of its contents. */
enum err version_last(struct replay *r, uint64_t ino, struct stamp *when, bool *unseen);
/* Makes an empty inode without a name, with the attributes of `like`. */
enum err version_clone(struct replay *r, const struct inode *like, uint64_t ino);
/* `ino`, which has no name yet, is a branch of task->source. */
enum err version_branch(struct replay *r, const struct apart_task *task, uint64_t ino);
/* The author's programs know `ino` by the number `known`. */
enum err version_reroute(struct replay *r, uint64_t known, uint64_t ino);
/* The file has no name for the author any more, but stays for others. The author's programs that
 * have it open get STALE, so that they do not write into another's version. */
enum err version_forsake(struct replay *r, uint64_t known);
/* AGAIN: the change is replayed anew when the task is done. */
enum err version_ask(struct replay *r, const struct apart_task *task);

/* --- write.c --- */

/* *ino is a version that the author has seen all of, with a name. `appends`: AV1. */
enum err version_prepare(struct replay *r, uint64_t *ino, bool appends);
enum err version_write(struct replay *r);
/* It has a name only because the author has moved it: whoever wrote it last had removed it. */
enum err version_is_unwanted(struct replay *r, const struct inode *inode, bool *yes);
enum err version_note_contents(struct replay *r, uint64_t ino, bool appends);
/* Keeps the author's contents of `ino` for a three-way merge; sets r->ancestor. */
enum err version_keep_ancestor(struct replay *r, uint64_t ino);

/* --- moves.c, unlink.c --- */

/* The vector clock of the author, if it has one, as the `name` of a trace; and back. */
void trace_add_past(struct replay *r, struct trace *trace);
struct past trace_past(struct replay *r, const struct trace *trace);
/* A save makes no new file for anybody: its making is that of the file that it has replaced. */
enum err version_born(struct replay *r, uint64_t ino, struct trace *born);
enum err version_rename(struct replay *r);
enum err version_remove(struct replay *r);
/* After an unlink on the volume itself, which may be the last call of a save. */
enum err version_note_unlink(const struct apart *apart, struct stamp when, const struct fs_op *op,
                             const struct fs_attr *attr);
/* The file outlives the author's `rm -r`: as for a single removal, the author's move is void. */
enum err version_unmove(struct replay *r, const struct link *at);
/* Puts to->ino, with or without a name, at that place or into its contest. Nobody asked for it. */
enum err version_put(struct replay *r, struct link *to);

/* --- removal.c --- */

/* As bring_back_rest, in the whole tree: the removal of one of several names is never folded. */
enum err bring_back_below(struct replay *r, uint64_t dir);

/* --- backups.c --- */

/* After any change: no version stays under a backup's name that was given without knowing it. */
enum err backups_settle(struct replay *r);

/* --- withdraw.c --- */

#define REBUILT_MOST \
    (UINT64_C(1) << 20) /* bytes of an ancestor, or of a file that is copied back */

/* After any change: AV6. */
enum err withdraw_settle(struct replay *r);
/* Before the change takes a name of the file that it calls `named`, and that is now *routed. */
enum err withdraw_before_removal(struct replay *r, uint64_t named, uint64_t *routed);
/* The file had no name, and has got one for the author's write or move. */
enum err withdraw_note_revived(struct replay *r, uint64_t ino);
/* For a removed file that comes back with a directory, which the update `keeper` has moved. */
enum err withdraw_contents(struct replay *r, uint64_t ino, struct stamp keeper);

/* --- contest.c --- */

/* As claim: the newcomer gets the name of a conflict copy, until contests_settle. */
enum err contest_claim(struct replay *r, const struct claim *claim);
/* The inode was changed under the name that it contends for, if any. */
enum err contest_renew(struct replay *r, uint64_t ino);
/* The inode loses this name; NULL: it has none. */
enum err contest_leave(struct replay *r, uint64_t ino, const struct link *lost);
/* The name that the inode has as a member, and the one that it wants; ino 0: it is none. */
enum err contest_place(struct replay *r, uint64_t ino, struct link *has, struct link *wants);
/* If it is the name of a member, it becomes the name that this wants. */
enum err contest_name(struct replay *r, struct link *link);
/* At least those that an update of the time `from` or later has changed: RC3 of recent.h. */
enum err contest_members(struct replay *r, const struct link *name, uint64_t from,
                         struct trace_list *out);
/* The other versions of the file in its contest that the author has not seen: `ino`, where it is
 * (no name: it is hidden), and `when` it was changed last. */
enum err contest_kin(struct replay *r, uint64_t ino, struct trace_list *out);
/* A number that all versions of a file share, heirs too once they are related. */
enum err contest_family(struct replay *r, uint64_t ino, uint64_t *family);
/* Both are versions of one file. */
enum err contest_relate(struct replay *r, uint64_t heir, uint64_t ino);
/* For a member that joined its contest before r->ancestor was known. */
enum err contest_note_ancestor(struct replay *r, uint64_t ino);
/* AV2, AV3 for the contests that the change has touched. */
enum err contests_settle(struct replay *r);
/* An entry in the list of conflicts, one for each inode and fate. */
void list_put(struct replay *r, const struct link *link, enum apart_fate fate, struct stamp other);
/* What is listed as kept has moved. */
enum err list_follow(struct replay *r, const struct link *to);
void list_drop(struct replay *r, uint64_t ino, enum apart_fate fate);

/* --- compare.c --- */

/* Before the change writes to the inode, from this offset on. */
enum err compare_expect(struct replay *r, uint64_t ino, uint64_t from);
/* Are both regular files with the same contents and rights? */
enum err compare_files(struct replay *r, const struct inode *a, const struct inode *b, bool *same);

/* --- rights.c --- */

/* May directories with these rights become one? */
bool rights_compatible(const struct inode *a, const struct inode *b);
/* AV5: `other` becomes one with link->ino. */
enum err rights_merge(struct replay *r, const struct link *link, const struct inode *other);
/* The directory that the change would make in `dir`. */
enum err rights_of_new(struct replay *r, uint64_t dir, struct inode *out);
/* The heir gets what others have changed of the attributes of the file that it replaces. */
enum err rights_inherit(struct replay *r, uint64_t heir, uint64_t ino);
/* AV4: SETATTR, SETXATTR or REMOVEXATTR. */
enum err version_attributes(struct replay *r);
/* Copies extended attributes; `to` has none. */
enum err copy_xattrs(struct replay *r, uint64_t from, uint64_t to);

/* --- together.c --- */

/* Before a change in a set: r->set is the author's version, and `change` names its inodes. */
enum err together_enter(struct replay *r, struct apart_change *change);
enum err together_leave(struct replay *r);
/* Is the change about git's index, which any `git status` rewrites? */
bool together_is_minor(const struct apart_change *change);
bool together_is_index(struct bytes name);
/* A database has moved: its journals follow. */
enum err together_follow(struct replay *r, const struct link *from, const struct link *to);
/* The part of an original's traces that names its copy in the set which this change has forked. */
uint64_t together_part(struct stamp fork);

#endif
