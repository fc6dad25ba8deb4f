/* SPDX-License-Identifier: MIT
 *
 * confinement.c: see confinement.h.
 *
 * Definitions
 *   confined   of a call: it has scopes
 *   covered    a directory that a scope's path leads to or that lies below it, or an inode with a
 *              name in such a directory. Paths follow no symbolic links.
 *
 * Invariants
 *   CF1  A confined call is executed only if a scope covers each inode that it names, and a
 *        writable one each that it changes. In a snapshot the paths are those of the snapshot.
 *   CF2  Of a directory above a scope, a call may read the attributes and look up the next name.
 *   CF3  An operation, attribute or listing that this file does not know is refused.
 *   CF4  If all scopes that permit a call squash root, it runs without user 0 and group 0, and the
 *        replica checks its permissions. It cannot pass a directory that only root can search.
 *   CF5  No link or rename joins inodes with and without root squash.
 *   CF6  A confined client gets leases only as confined_leases.h says, and never a delegation or a
 *        reference to a chunk.
 *   CF7  It keeps no lock that it claims outside its scopes.
 *   CF8  Under root squash, a call through an open file is exempt from the permission check if some
 *        user that the client may name could open the file for it now. So a descriptor keeps its
 *        rights, and claiming one gains nothing. The client has had its open checked.
 *        As in NFS, execution counts as reading, because the client's kernel must load the program.
 *        That holds only where the kernel is trusted to keep it from its users: not if bound.
 *   CF9  The primary remembers how scopes cover the directories that calls have used, so that the
 *        next climb ends there. It forgets all of them before a directory is moved, opened or
 *        closed.
 */
#include "core/replica/clients/confinement.h"

#include "core/base/mutants_bound.h"
#include "core/fs/acl.h"
#include "core/fs/closed.h"
#include "core/fs/dir.h"
#include "core/fs/perm.h"
#include "core/fs/quota.h"
#include "core/replica/clients/private.h"
#include "core/rule/request.h"
#include "core/wire/scopes.h"

#define OWN_NAMES   "system.pactfs."
#define STATE_NAME  "system.pactfs.state"
#define ACL_NAME    "system.posix_acl_access"
#define WHENCE_DATA 3u
#define WHENCE_HOLE 4u

static bool same_name(struct bytes a, struct bytes b)
{
    return a.len == b.len && (!a.len || memcmp(a.data, b.data, a.len) == 0);
}

bool confinement_is_own_attribute(struct bytes name)
{
    return name.len >= strlen(OWN_NAMES) && memcmp(name.data, OWN_NAMES, strlen(OWN_NAMES)) == 0;
}

bool confinement_covers_volume(const struct call *call, struct scope_use *use)
{
    struct bytes list = call->scopes;
    bool found = false;
    for (struct scope scope; scopes_next(&list, &scope);) {
        if (scope.path.len || (use->writes && scope.read_only))
            continue;
        use->squashed = scope.root_squash && (!found || use->squashed);
        found = true;
    }
    return found;
}

void confinement_covers_new(const struct call *call, struct scope_use *use)
{
    struct bytes list = call->scopes;
    use->squashed = false;
    for (struct scope scope; scopes_next(&list, &scope);)
        use->squashed |= scope.root_squash && !scope.read_only;
}

/* --- CF3: operations --- */

enum err confinement_admits(const struct message *request)
{
    const struct fs_op *op = &request->request.op;
    const bool commits =
        op->code == FS_COMMIT || (op->code == FS_PREPARE && !(op->flags & FS_PREPARE_READS));
    return commits && request->scopes.len && !scopes_any_writable(request->scopes) ? ERR_READ_ONLY
                                                                                   : OK;
}

bool confinement_writes(const struct fs_op *op)
{
    switch (op->code) {
    case FS_ACCESS:
    case FS_OPEN:
        return (op->mask & 2) || !fs_only_reads(op);
    case FS_LOCK: /* as with a descriptor that is open for reading */
        return op->lock.type == LOCK_EXCLUSIVE && !op->lock.whole && !(op->flags & FS_LOCK_TEST);
    case FS_COPY:
    case FS_BEGIN:
    case FS_ROLLBACK:
        return false;
    default:
        return !fs_only_reads(op) && !fs_settles(op->code);
    }
}

/* For what concerns the volume as a whole. */
static enum err need_volume(struct call *call, bool as_root)
{
    struct scope_use use = {.writes = confinement_writes(&call->request.op)};
    if (!confinement_covers_volume(call, &use) || (as_root && use.squashed))
        return ERR_ACCES;
    if (use.squashed)
        confinement_squash(call, STAMP_MAX);
    return OK;
}

/* The inodes that are none. paths.c filters the trash, and checks the file whose versions are
 * listed. */
static enum err screen_listing(struct call *call)
{
    const struct fs_op *op = &call->request.op;
    const bool looks = op->code == FS_LOOKUP || op->code == FS_GETATTR || op->code == FS_READDIR;
    if (op->ino == FS_SNAPSHOTS_INO && op->code == FS_COPY)
        return ERR_NOTSUP;
    if (op->ino == FS_SNAPSHOTS_INO && looks)
        return OK;
    if (op->ino == FS_SNAPSHOTS_INO || op->ino == FS_TOLD_INO)
        return need_volume(call, false);
    const bool filtered = op->ino == FS_TRASH_INO || op->ino == FS_VERSIONS_INO;
    return filtered && op->code == FS_READDIR ? OK : ERR_ACCES;
}

/* A rule reaches other files, and a quota is the administrator's limit on this very client. */
static enum err screen_attribute(struct call *call)
{
    const struct fs_op *op = &call->request.op;
    if (op->code != FS_GETXATTR)
        return confinement_is_own_attribute(op->name) ||
                       same_name(op->name, bytes_from(RULE_ATTRIBUTE))
                   ? ERR_ACCES
                   : OK;
    const bool of_inode = !confinement_is_own_attribute(op->name) ||
                          same_name(op->name, bytes_from(QUOTA_ATTRIBUTE)) ||
                          same_name(op->name, bytes_from(STATE_NAME));
    return of_inode ? OK : need_volume(call, false);
}

static enum err screen_seek(struct call *call)
{
    const uint32_t whence = call->request.op.flags;
    if (whence == FS_SEEK_CHANGES)
        return need_volume(call, true);
    const bool of_file = whence == WHENCE_DATA || whence == WHENCE_HOLE ||
                         whence == FS_SEEK_BLOCKS || whence == FS_SEEK_VERSION;
    return of_file ? OK : ERR_ACCES;
}

static bool all_writable(struct bytes list)
{
    for (struct scope scope; scopes_next(&list, &scope);)
        if (scope.read_only)
            return false;
    return true;
}

enum err confinement_screen(struct call *call)
{
    struct fs_op *op = &call->request.op;
    INVARIANT(call_is_confined(call));
    if ((confinement_writes(op) || op->code == FS_COPY) && !scopes_any_writable(call->scopes))
        return ERR_READ_ONLY;
    if (!all_writable(call->scopes))
        fs_forget_atime(op);
    if (op->ino >= FS_VERSIONS_INO)
        return screen_listing(call);
    switch (op->code) {
    case FS_BEGIN:
        op->flags &= ~(uint32_t)FS_BEGIN_ALONE; /* it would stop the changes of all others */
        return OK;
    case FS_LOCK:
        op->flags &= ~(uint32_t)FS_LOCK_DELEGATE; /* CF6 */
        return OK;
    case FS_COPY:
        op->flags &= ~(uint32_t)FS_COPY_SHARE;
        return OK;
    case FS_WRITE:
        return op->flags & FS_WRITE_CHANGES ? ERR_ACCES : OK;
    case FS_SEEK:
        return screen_seek(call);
    case FS_GETXATTR:
    case FS_SETXATTR:
    case FS_REMOVEXATTR:
        return screen_attribute(call);
    case FS_LOOKUP:
    case FS_GETATTR:
    case FS_SETATTR:
    case FS_ACCESS:
    case FS_OPEN:
    case FS_READLINK:
    case FS_MKNOD:
    case FS_MKDIR:
    case FS_SYMLINK:
    case FS_TMPFILE:
    case FS_LINK:
    case FS_UNLINK:
    case FS_RMDIR:
    case FS_RENAME:
    case FS_READ:
    case FS_FALLOCATE:
    case FS_READDIR:
    case FS_LISTXATTR:
    case FS_RECLAIM:
    case FS_COMMIT:
    case FS_ROLLBACK:
    case FS_PREPARE:
    case FS_DECIDE:
        return OK;
    default:
        return ERR_ACCES;
    }
}

/* --- CF1, CF2: paths --- */

/* 0: it has no such subdirectory. */
static uint64_t subdirectory(struct call *call, struct stamp at, uint64_t dir, struct bytes name)
{
    const struct clients *c = call->clients;
    struct dir_bucket bucket = {
        .key = {OBJECT_DIRENT, dir, name_hash(replica_volume(c->replica), name)}};
    struct object_version version;
    if (store_get(c->store, bucket.key, at, &version) != OK || !version.present ||
        bucket_decode(&call->request.ws.arena, version.value, &bucket) != OK)
        return 0;
    for (uint32_t i = 0; i < bucket.count; i++)
        if (bucket.entries[i].type == FS_DIR && same_name(bucket.entries[i].name, name))
            return bucket.entries[i].ino;
    return 0;
}

static bool is_step(const struct fs_op *op, struct bytes next)
{
    switch (op->code) {
    case FS_GETATTR:
        return true;
    case FS_ACCESS:
        return !(op->mask & 6);
    case FS_GETXATTR: /* a kernel needs it to pass the directory */
        return same_name(op->name, bytes_from(ACL_NAME));
    case FS_LOOKUP:
        return same_name(op->name, next) || name_is_dot(op->name) || name_is_up(op->name);
    default:
        return false;
    }
}

bool confinement_traverses(struct call *call, struct stamp at)
{
    const struct fs_op *op = &call->request.op;
    struct bytes list = call->scopes;
    if (!is_step(op, op->name))
        return false;
    for (struct scope scope; scopes_next(&list, &scope);)
        for (uint64_t dir = FS_ROOT_INO; dir && scope.path.len;) {
            const struct bytes name = scope_path_next(&scope.path);
            if (dir == op->ino && is_step(op, name))
                return true;
            dir = scope.path.len ? subdirectory(call, at, dir, name) : 0;
        }
    return false;
}

struct root {
    uint64_t ino;
    struct scope scope;
};

static uint32_t find_roots(struct call *call, struct stamp at, struct root roots[SCOPES_MAX])
{
    struct bytes list = call->scopes;
    uint32_t count = 0;
    for (struct scope scope; count < SCOPES_MAX && scopes_next(&list, &scope);) {
        uint64_t dir = FS_ROOT_INO;
        while (dir && scope.path.len)
            dir = subdirectory(call, at, dir, scope_path_next(&scope.path));
        if (dir)
            roots[count++] = (struct root){dir, scope};
    }
    return count;
}

/* CF4. A client chooses its other users and groups itself, so only these directories stop it. */
static bool is_closed_to_all(const struct inode *dir)
{
    const bool by_group = (dir->mode & 0010) && (dir->gid != 0 || dir->acl_access.len);
    return dir->uid == 0 && !by_group && !(dir->mode & 0001);
}

/* The rights that scopes give. Under root squash, the same bits are shifted. */
enum { READS = 1, WRITES = 2, UNSQUASHED = READS | WRITES, SQUASH_SHIFT = 2 };

/* CF9 */
struct covering {
    uint64_t dir;
    uint64_t roots;  /* a checksum of the scopes for which it holds, and of where they lead */
    uint64_t rights; /* to the directory's contents */
};
static const struct hash_shape by_dir = {sizeof(uint64_t), sizeof(struct covering)};

void confinement_note_directory(struct clients *c, const struct inode *was, const struct inode *is)
{
    struct hash_table *known = &c->paths.coverings;
    if (!was && hash_find(known, by_dir, &is->ino))
        hash_remove(known, by_dir, &is->ino);
    if (was && (was->parent != is->parent || is_closed_to_all(was) != is_closed_to_all(is)))
        hash_free(known);
}

struct climb {
    struct call *call;
    struct stamp at;
    struct root roots[SCOPES_MAX];
    uint32_t root_count;
    struct hash_table *known; /* NULL: CF9 does not apply */
    uint64_t checksum;        /* of the roots */
};

static uint32_t rights_of_root(const struct climb *climb, uint64_t ino)
{
    uint32_t rights = 0;
    for (const struct root *root = climb->roots; root < climb->roots + climb->root_count; root++) {
        const uint32_t given = root->scope.read_only ? READS : READS | WRITES;
        if (root->ino == ino)
            rights |= root->scope.root_squash ? given << SQUASH_SHIFT : given;
    }
    return rights;
}

/* A prepared transaction may change the directory without another notice. */
static enum err step(struct climb *climb, uint64_t ino, struct inode *dir)
{
    const enum err err = paths_read_inode(climb->call, climb->at, ino, dir);
    if (prepared_bars(climb->call->clients, ino, false))
        climb->known = NULL;
    return err == ERR_NOENT ? ERR_STALE : err;
}

/* Adds the rights to the contents of the directory. */
static enum err add_rights_within(struct climb *climb, uint64_t ino, uint32_t *rights)
{
    uint32_t passing = UINT32_MAX;
    for (uint32_t depth = 1; depth < PATHS_DEPTH_MAX; depth++) {
        const struct covering *known = climb->known ? hash_find(climb->known, by_dir, &ino) : NULL;
        struct inode dir;
        if (known && (known->roots == climb->checksum || MUTANT(covering_outlives_rename))) {
            *rights |= (uint32_t)known->rights & passing;
            return OK;
        }
        const enum err err = step(climb, ino, &dir);
        if (err != OK)
            return err;
        passing &= is_closed_to_all(&dir) ? UNSQUASHED : UINT32_MAX;
        *rights |= rights_of_root(climb, ino) & passing;
        if (ino == FS_ROOT_INO || (!climb->known && (*rights & WRITES)))
            return OK;
        ino = dir.parent;
    }
    return ERR_STALE;
}

static void remember(const struct climb *climb, uint64_t dir, uint32_t rights)
{
    if (!climb->known)
        return;
    if (climb->known->count >= 2 * PATHS_DEPTH_MAX)
        hash_free(climb->known);
    *(struct covering *)hash_add(climb->known, by_dir, &dir, NULL) =
        (struct covering){dir, climb->checksum, rights};
}

/* A rename can make a scope's path lead elsewhere without moving a directory. */
static uint64_t checksum_of_roots(const struct climb *climb)
{
    uint64_t sum = 0;
    for (const struct root *root = climb->roots; root < climb->roots + climb->root_count; root++) {
        const uint64_t words[] = {root->ino, root->scope.read_only, root->scope.root_squash};
        sum = checksum64(words, sizeof words, sum);
    }
    return sum;
}

static enum err verdict_of(uint32_t rights, struct scope_use *use)
{
    const uint32_t needed = use->writes ? WRITES : READS;
    if (!(rights & (needed | needed << SQUASH_SHIFT)))
        return rights ? ERR_READ_ONLY : ERR_ACCES;
    use->squashed = !(rights & needed);
    return OK;
}

/* `outside`: the call does not enter the directory. */
static enum err cover(struct call *call, struct stamp at, uint64_t ino, bool outside,
                      struct scope_use *use)
{
    struct clients *c = call->clients;
    struct climb climb = {.call = call, .at = at};
    struct inode dir;
    climb.root_count = find_roots(call, at, climb.roots);
    if (call->kind == CALL_LEADER && stamp_equal(at, STAMP_MAX) && passes_apply(c)) {
        climb.known = &c->paths.coverings;
        climb.checksum = checksum_of_roots(&climb);
    }
    uint32_t above = 0;
    enum err err = step(&climb, ino, &dir);
    if (err == OK && ino != FS_ROOT_INO)
        err = add_rights_within(&climb, dir.parent, &above);
    if (err != OK)
        return err;
    if (ino != FS_ROOT_INO)
        remember(&climb, dir.parent, above);
    const uint32_t rights = above | rights_of_root(&climb, ino);
    const uint32_t within = is_closed_to_all(&dir) ? rights & UNSQUASHED : rights;
    remember(&climb, ino, within);
    return verdict_of(outside ? rights : within, use);
}

enum err confinement_covers_dir(struct call *call, struct stamp at, uint64_t dir,
                                struct scope_use *use)
{
    return cover(call, at, dir, true, use);
}

enum err confinement_covers_contents(struct call *call, struct stamp at, uint64_t dir,
                                     struct scope_use *use)
{
    return cover(call, at, dir, false, use);
}

/* --- CF4: root squash --- */

static uint32_t squashed(uint32_t id)
{
    return id == 0 || id == SCOPE_NO_CALLER ? SCOPE_NOBODY : id;
}

/* The permissions with which op.ino must have been opened; 0: a descriptor gives no right to it. */
static uint32_t opened_for(const struct fs_op *op)
{
    switch (op->code) {
    case FS_READ:
    case FS_COPY:
        return PERM_R;
    case FS_SEEK:
        return op->flags == FS_SEEK_BLOCKS ? PERM_R : 0;
    case FS_READDIR: /* its answer may have attributes */
        return PERM_R | PERM_X;
    case FS_WRITE:
    case FS_FALLOCATE:
        return PERM_W;
    case FS_SETATTR:
        return op->set == FS_SET_CLOSED || (op->set & ~(uint32_t)FS_SET_MTIME_NOW) == FS_SET_SIZE
                   ? PERM_W
                   : 0;
    case FS_LOCK:
        return confinement_writes(op) ? PERM_W : PERM_R;
    default:
        return 0;
    }
}

/* An owner could give itself the right. A bound client can name only its own user. */
static bool could_open(struct call *call, struct stamp at, uint64_t ino, uint32_t mask)
{
    const struct fs_cred *cred = &call->request.op.cred;
    struct inode inode;
    INVARIANT(cred->uid != 0 && mask != 0);
    if (paths_read_inode(call, at, ino, &inode) != OK)
        return false;
    if (cred->bound)
        return inode.uid == cred->uid || perm_evaluate(cred, &inode, mask) == OK;
    if (squashed(inode.uid) == inode.uid)
        return true;
    if (inode.acl_access.len)
        return acl_admits_unprivileged(&inode, mask);
    return (inode.mode & mask) == mask ||
           (squashed(inode.gid) == inode.gid && (inode.mode >> 3 & mask) == mask);
}

static bool could_execute(struct call *call, struct stamp at)
{
    const struct fs_op *op = &call->request.op;
    return op->code == FS_READ && !op->cred.bound && could_open(call, at, op->ino, PERM_X);
}

/* CF8 */
static bool is_through_open_file(struct call *call, struct stamp at)
{
    const struct fs_op *op = &call->request.op;
    const uint32_t mask = opened_for(op);
    return mask && (op->handle.rights & mask) && op->ino < FS_VERSIONS_INO &&
           (could_open(call, at, op->ino, mask) || could_execute(call, at)) &&
           (op->code != FS_COPY || could_open(call, at, op->ino2, PERM_W));
}

void confinement_squash(struct call *call, struct stamp at)
{
    struct fs_op *op = &call->request.op;
    struct fs_cred *cred = &op->cred;
    uint32_t *groups = (uint32_t *)(uintptr_t)cred->groups; /* call_adopt has copied them */
    struct inode inode;
    if (cred->uid == SCOPE_NO_CALLER && paths_read_inode(call, at, op->ino, &inode) == OK) {
        cred->uid = inode.uid;
        cred->gid = inode.gid;
    }
    cred->uid = squashed(cred->uid);
    cred->gid = squashed(cred->gid);
    for (uint32_t i = 0; i < cred->group_count; i++)
        groups[i] = squashed(groups[i]);
    cred->checked = cred->cap_fsetid = false;
    if (op->code == FS_WRITE) /* it would keep set-id bits */
        op->flags &= ~(uint32_t)FS_WRITE_CACHED;
    if (op->code == FS_SETATTR)
        op->set &= ~(uint32_t)(FS_SET_CTIME | FS_SET_BTIME);
    cred->checked = is_through_open_file(call, at);
}

/* --- CF7: claims --- */

/* It ends with the next tick, because ending it frees calls. */
static void forfeit(struct clients *c, uint64_t id)
{
    struct session *session = session_find(c, id);
    if (session)
        session->forfeited = true;
}

void confinement_tick(struct clients *c)
{
    struct session *session;
    RB_FOREACH(session, sessions, &c->sessions)
    if (session->forfeited && serves(c) && has_least(c)) {
        tell(c->group, "a client claims a lock outside its grants: its session ends");
        session_end(c, session->id);
        return; /* one a tick: it is a commit */
    }
}

static void claim_checked(struct call *call)
{
    if (call->request.err == ERR_ACCES)
        forfeit(call->clients, call->session);
}

void confinement_check_claim(struct clients *c, const struct message *claim)
{
    const struct lock *locks = claim->claim.locks;
    for (uint32_t i = 0; claim->scopes.len && i < claim->claim.lock_count; i++) {
        if (i > 0 && locks[i].ino == locks[i - 1].ino)
            continue;
        if (c->call_count >= CALLS_MAX) {
            forfeit(c, claim->session);
            return;
        }
        struct call *call = call_own(c, claim_checked);
        call->session = claim->session;
        call_confine(call, claim->scopes);
        call->request.op = (struct fs_op){.code = FS_GETATTR, .ino = locks[i].ino};
        call_execute(call);
    }
}
