/* SPDX-License-Identifier: MIT
 *
 * confinement_test.c: the invariants of core/replica/clients/confinement.c, at one replica manager.
 * Requests name inodes by number, as a client can that does not look them up.
 */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <sys/stat.h>

#include <cmocka.h>

#include "core/fs/quota.h"
#include "core/fs/snapshots.h"
#include "core/rule/request.h"
#include "core/wire/scopes.h"
#include "manager.h"

#define USER     1002u
#define THEN     88u
#define HOUR     (3600000 * MS)
#define COUNT(a) (sizeof(a) / sizeof *(a))
#define OP(...)  ((struct fs_op){__VA_ARGS__})

enum { WRITABLE = 0, READ_ONLY = 1, SQUASH = 2 };

/* A directory with `file`, `link` and the empty directory `sub`. */
struct project {
    uint64_t dir, file, link, sub;
};

/* /projects has the projects `a` and `b`. All is root's, and open to everybody. */
struct tree {
    struct manager m;
    uint64_t serial, projects;
    struct project a, b;
    struct text scopes;
    struct fs_cred cred;
    struct message reply;
};

static enum err ask(struct tree *t, struct fs_op op)
{
    const struct asked asked = {.slot = 1, .serial = ++t->serial, .op = op};
    return manager_do(&t->m, &asked, &t->reply);
}

static void grant(struct tree *t, const char *path, unsigned flags)
{
    scopes_add(&t->scopes, &(struct scope){bytes_from(path), flags & READ_ONLY, flags & SQUASH});
}

static void regrant(struct tree *t, const char *path, unsigned flags)
{
    text_clear(&t->scopes);
    grant(t, path, flags);
}

static struct bytes scopes_of(const struct tree *t)
{
    return (struct bytes){(const uint8_t *)t->scopes.data, t->scopes.len};
}

/* As the gate passes it on. The client would like leases. */
static bool has_only_projects(const struct tree *t)
{
    struct bytes list = scopes_of(t);
    for (struct scope scope; scopes_next(&list, &scope);)
        if (scope.path.len <= strlen("projects"))
            return false;
    return true;
}

static enum err confined(struct tree *t, struct fs_op op)
{
    const struct asked asked = {.slot = 1, .serial = ++t->serial};
    struct message request = {.kind = MESSAGE_REQUEST,
                              .session = t->m.session,
                              .slot = asked.slot,
                              .serial = asked.serial,
                              .scopes = scopes_of(t),
                              .request = {.op = op, .caches = true}};
    request.request.op.cred = t->cred;
    manager_forget(&t->m);
    manager_give(&t->m, AGENT, &request);
    for (int i = 0; i < 100 && !manager_reply(&t->m, &asked, &t->reply); i++)
        manager_pass(&t->m, MS);
    assert_true(manager_reply(&t->m, &asked, &t->reply));
    if (t->scopes.len && !scopes_only_read_all(scopes_of(t))) { /* CF6 */
        for (uint32_t i = 0; has_only_projects(t) && i < t->reply.reply.lease.object_count; i++) {
            assert_int_not_equal(t->reply.reply.lease.objects[i].key.ino, t->projects);
            assert_int_not_equal(t->reply.reply.lease.objects[i].key.ino, FS_ROOT_INO);
        }
        assert_false(t->reply.reply.lease.exclusive);
        assert_null(t->reply.reply.lease.prefetch);
    }
    return t->reply.err;
}

static enum err reads(struct tree *t, uint64_t ino, uint64_t txn)
{
    return confined(t, OP(.code = FS_READ, .ino = ino, .length = 10, .txn = txn));
}

static enum err writes(struct tree *t, uint64_t ino, uint64_t txn)
{
    return confined(
        t, OP(.code = FS_WRITE, .ino = ino, .value = bytes_from("x"), .length = 1, .txn = txn));
}

static struct fs_op named(enum fs_code code, uint64_t ino, const char *name)
{
    return OP(.code = code, .ino = ino, .name = bytes_from(name), .value = bytes_from("v"),
              .mode = code == FS_MKDIR ? 0777 : S_IFREG | 0666);
}

static struct fs_op moved(enum fs_code code, uint64_t ino, const char *name, uint64_t to)
{
    return OP(.code = code, .ino = ino, .name = bytes_from(name), .ino2 = to,
              .name2 = bytes_from("moved"));
}

static uint64_t make(struct tree *t, enum fs_code code, uint64_t dir, const char *name)
{
    assert_int_equal(ask(t, named(code, dir, name)), OK);
    return t->reply.reply.result.attr.ino;
}

static void set_owner(struct tree *t, uint64_t ino, uint32_t uid, uint32_t mode)
{
    assert_int_equal(ask(t, OP(.code = FS_SETATTR, .ino = ino, .set = FS_SET_MODE | FS_SET_UID,
                               .attr = {.uid = uid, .mode = mode})),
                     OK);
}

static struct project make_project(struct tree *t, const char *name)
{
    struct project p = {.dir = make(t, FS_MKDIR, t->projects, name)};
    p.file = make(t, FS_MKNOD, p.dir, "file");
    p.link = make(t, FS_SYMLINK, p.dir, "link");
    p.sub = make(t, FS_MKDIR, p.dir, "sub");
    return p;
}

static int set_up(void **state)
{
    static struct tree t;
    t = (struct tree){.cred = {.checked = true, .cap_fsetid = true}};
    manager_new(&t.m);
    store_set_policy(t.m.store, (struct version_policy){.keep_ns = HOUR});
    t.projects = make(&t, FS_MKDIR, FS_ROOT_INO, "projects");
    t.a = make_project(&t, "a");
    t.b = make_project(&t, "b");
    grant(&t, "projects/a", WRITABLE);
    *state = &t;
    return 0;
}

static int tear_down(void **state)
{
    struct tree *t = *state;
    text_free(&t->scopes);
    manager_free(&t->m);
    return 0;
}

static void expect(struct tree *t, const struct fs_op *ops, size_t count, enum err wanted)
{
    for (size_t i = 0; i < count; i++) {
        enum err err = confined(t, ops[i]);
        if (err != wanted)
            fail_msg("%zu, %s: %s, not %s", i, fs_code_name(ops[i].code), err_name(err),
                     err_name(wanted));
    }
}

static void try_reading(struct tree *t, const struct project *p, enum err wanted)
{
    const struct lock shared = {.ino = p->file, .type = LOCK_SHARED, .last = LOCK_END};
    const struct fs_op ops[] = {
        named(FS_LOOKUP, p->dir, "file"),
        {.code = FS_GETATTR, .ino = p->dir},
        {.code = FS_GETATTR, .ino = p->file},
        {.code = FS_ACCESS, .ino = p->file, .mask = 4},
        {.code = FS_OPEN, .ino = p->file, .mask = 4},
        {.code = FS_READ, .ino = p->file, .length = 1},
        {.code = FS_READLINK, .ino = p->link},
        {.code = FS_SEEK, .ino = p->file, .flags = FS_SEEK_BLOCKS},
        {.code = FS_READDIR, .ino = p->sub, .length = 9, .flags = FS_READDIR_PLUS},
        {.code = FS_LISTXATTR, .ino = p->file},
        {.code = FS_LOCK, .ino = p->file, .lock = shared, .flags = FS_LOCK_TEST},
        {.code = FS_READDIR, .ino = FS_VERSIONS_INO, .ino2 = p->file, .length = 9},
    };
    expect(t, ops, COUNT(ops), wanted);
}

static void try_writing(struct tree *t, const struct project *p, enum err wanted)
{
    const struct lock exclusive = {.ino = p->file, .type = LOCK_EXCLUSIVE, .last = LOCK_END};
    const struct fs_op ops[] = {
        {.code = FS_ACCESS, .ino = p->file, .mask = 2},
        {.code = FS_OPEN, .ino = p->file, .mask = 2},
        {.code = FS_OPEN, .ino = p->file, .mask = 4, .flags = FS_OPEN_TRUNCATE},
        {.code = FS_WRITE, .ino = p->file, .value = bytes_from("x"), .length = 1},
        {.code = FS_FALLOCATE, .ino = p->file, .length = 9},
        {.code = FS_SETATTR, .ino = p->file, .set = FS_SET_SIZE, .attr.size = 4},
        {.code = FS_SETATTR, .ino = p->dir, .set = FS_SET_MODE, .attr.mode = 0777},
        {.code = FS_COPY, .ino = p->file, .ino2 = p->file, .offset2 = 99, .length = 1},
        {.code = FS_TMPFILE, .ino = p->dir, .mode = S_IFREG | 0666},
        named(FS_SETXATTR, p->file, "user.x"),
        named(FS_REMOVEXATTR, p->file, "user.x"),
        named(FS_MKNOD, p->dir, "new"),
        named(FS_MKDIR, p->dir, "newdir"),
        named(FS_SYMLINK, p->dir, "newlink"),
        named(FS_UNLINK, p->dir, "new"),
        named(FS_RMDIR, p->dir, "newdir"),
        moved(FS_LINK, p->file, "", p->sub),
        moved(FS_RENAME, p->dir, "newlink", p->dir),
        {.code = FS_LOCK, .ino = p->file, .lock = exclusive},
    };
    expect(t, ops, COUNT(ops), wanted);
}

/* CF1 */
static void a_sibling_is_closed(void **state)
{
    struct tree *t = *state;
    try_reading(t, &t->b, ERR_ACCES);
    try_writing(t, &t->b, ERR_ACCES);
    try_reading(t, &t->a, OK);
    try_writing(t, &t->a, OK);
    regrant(t, "projects/b", WRITABLE);
    try_reading(t, &t->a, ERR_ACCES);
    try_reading(t, &t->b, OK);
}

/* CF1 */
static void read_only_scopes(void **state)
{
    struct tree *t = *state;
    for (int whole = 0; whole < 2; whole++) {
        regrant(t, whole ? "" : "projects/b", READ_ONLY);
        try_reading(t, &t->b, OK);
        try_writing(t, &t->b, ERR_READ_ONLY);
        assert_int_equal(confined(t, named(FS_MKDIR, FS_SNAPSHOTS_INO, "s")), ERR_READ_ONLY);
        grant(t, "projects/a", WRITABLE);
        try_writing(t, &t->b, ERR_READ_ONLY);
        assert_int_equal(confined(t, moved(FS_LINK, t->b.file, "", t->a.dir)), ERR_READ_ONLY);
        assert_int_equal(confined(t, named(FS_MKDIR, FS_SNAPSHOTS_INO, "s")), ERR_ACCES);
        assert_int_equal(writes(t, t->a.file, 0), OK);
    }
}

/* CF1 */
static void nothing_crosses_the_boundary(void **state)
{
    struct tree *t = *state;
    const struct fs_op ops[] = {
        moved(FS_LINK, t->b.file, "", t->a.dir),
        moved(FS_LINK, t->a.file, "", t->b.dir),
        moved(FS_RENAME, t->b.dir, "file", t->a.dir),
        moved(FS_RENAME, t->a.dir, "file", t->b.dir),
        moved(FS_RENAME, t->projects, "a", t->a.sub),
        named(FS_RMDIR, t->projects, "a"),
        {.code = FS_COPY, .ino = t->b.file, .ino2 = t->a.file, .length = 1},
        {.code = FS_COPY, .ino = t->a.file, .ino2 = t->b.file, .length = 1},
        {.code = FS_READ, .ino = t->b.file, .ino2 = t->a.dir, .name2 = bytes_from("file")},
    };
    expect(t, ops, COUNT(ops), ERR_ACCES);
    assert_int_equal(ask(t, moved(FS_LINK, t->b.file, "", t->a.dir)), OK);
    assert_int_equal(reads(t, t->b.file, 0), OK);
    assert_int_equal(ask(t, named(FS_UNLINK, t->a.dir, "moved")), OK);
    assert_int_equal(reads(t, t->b.file, 0), ERR_ACCES);
    assert_int_equal(ask(t, moved(FS_RENAME, t->a.dir, "file", t->b.dir)), OK);
    assert_int_equal(reads(t, t->a.file, 0), ERR_ACCES);
    regrant(t, "projects/a/link", WRITABLE);
    assert_int_equal(confined(t, OP(.code = FS_READLINK, .ino = t->a.link)), ERR_ACCES);
}

/* CF2 */
static void ancestors_are_only_passed(void **state)
{
    struct tree *t = *state;
    const struct fs_op steps[] = {
        {.code = FS_GETATTR, .ino = FS_ROOT_INO},
        named(FS_LOOKUP, FS_ROOT_INO, "projects"),
        named(FS_LOOKUP, t->projects, "a"),
        {.code = FS_GETATTR, .ino = t->projects},
    };
    const struct fs_op others[] = {
        named(FS_LOOKUP, t->projects, "b"),
        named(FS_LOOKUP, t->projects, "missing"),
        named(FS_LOOKUP, FS_ROOT_INO, "a"),
        named(FS_GETXATTR, t->projects, "user.x"),
        named(FS_MKNOD, t->projects, "new"),
        {.code = FS_READDIR, .ino = FS_ROOT_INO, .length = 9},
        {.code = FS_READDIR, .ino = t->projects, .length = 9},
        {.code = FS_SETATTR, .ino = FS_ROOT_INO, .set = FS_SET_MODE},
    };
    set_owner(t, t->projects, 0, 0700);
    regrant(t, "projects/a", SQUASH);
    expect(t, steps, COUNT(steps), OK);
    expect(t, others, COUNT(others), ERR_ACCES);
    assert_int_equal(reads(t, t->a.file, 0), OK);
}

/* CF3 */
static void the_volume_as_a_whole_is_closed(void **state)
{
    struct tree *t = *state;
    const struct fs_op ops[] = {
        {.code = FS_SEEK, .flags = FS_SEEK_CHANGES, .changes.kind = OBJECT_INODE, .txn = THEN},
        {.code = FS_SEEK, .ino = t->a.file, .flags = 99},
        {.code = FS_READDIR, .ino = FS_TOLD_INO},
        {.code = FS_WRITE, .ino = t->a.file, .flags = FS_WRITE_CHANGES},
        named(FS_MKDIR, FS_SNAPSHOTS_INO, "new"),
        named(FS_RMDIR, FS_SNAPSHOTS_INO, "old"),
        named(FS_SETXATTR, t->a.dir, RULE_ATTRIBUTE),
        named(FS_SETXATTR, t->a.dir, QUOTA_ATTRIBUTE),
        named(FS_REMOVEXATTR, t->a.dir, QUOTA_ATTRIBUTE),
        named(FS_GETXATTR, t->a.dir, QUOTA_ATTRIBUTE_ALL "0"),
        named(FS_GETXATTR, t->a.dir, QUOTA_ATTRIBUTE_NAME "3"),
    };
    make(t, FS_MKDIR, FS_SNAPSHOTS_INO, "old");
    assert_int_equal(confined(t, OP(.code = FS_BEGIN, .flags = FS_BEGIN_AT,
                                    .state_time = UINT64_MAX, .txn = THEN)),
                     OK);
    expect(t, ops, COUNT(ops), ERR_ACCES);
    regrant(t, "", READ_ONLY);
    assert_int_equal(confined(t, ops[0]), OK);
    regrant(t, "", SQUASH);
    assert_int_equal(confined(t, ops[0]), ERR_ACCES);
    assert_int_equal(confined(t, ops[5]), ERR_PERM);
}

/* CF1 */
static void snapshots_have_their_own_paths(void **state)
{
    struct tree *t = *state;
    make(t, FS_MKDIR, FS_SNAPSHOTS_INO, "old");
    assert_int_equal(confined(t, named(FS_LOOKUP, FS_SNAPSHOTS_INO, "old")), OK);
    const uint64_t snapshot = FS_TXN_SNAPSHOT | t->reply.reply.result.attr.ino;
    assert_int_equal(ask(t, moved(FS_RENAME, t->b.dir, "file", t->a.dir)), OK);
    assert_int_equal(ask(t, moved(FS_RENAME, t->a.dir, "file", t->b.dir)), OK);
    assert_int_equal(reads(t, t->b.file, 0), OK);
    assert_int_equal(reads(t, t->b.file, snapshot), ERR_ACCES);
    assert_int_equal(reads(t, t->a.file, snapshot), OK);
    assert_int_equal(ask(t, named(FS_UNLINK, t->b.dir, "moved")), OK);
    assert_int_equal(reads(t, t->a.file, snapshot), OK);
    assert_int_not_equal(reads(t, t->a.file, 0), OK);
}

/* PA7 of paths.c */
static void removed_files(void **state)
{
    struct tree *t = *state;
    assert_int_equal(reads(t, t->a.file, 0), OK);
    assert_int_equal(ask(t, named(FS_UNLINK, t->a.dir, "file")), OK);
    assert_int_equal(ask(t, named(FS_UNLINK, t->b.dir, "file")), OK);
    assert_int_equal(writes(t, t->a.file, 0), OK);
    assert_int_equal(reads(t, t->b.file, 0), ERR_ACCES);
    assert_int_equal(confined(t, OP(.code = FS_READDIR, .ino = FS_TRASH_INO)), OK);
    assert_int_equal(t->reply.reply.result.entry_count, 1);
    assert_int_equal(t->reply.reply.result.entries[0].attr.ino, t->a.file);
}

/* CF1 */
static void transactions(void **state)
{
    struct tree *t = *state;
    struct fs_op create = named(FS_MKNOD, t->a.dir, "new");
    create.txn = THEN;
    assert_int_equal(confined(t, OP(.code = FS_BEGIN, .txn = THEN)), OK);
    assert_int_equal(reads(t, t->b.file, THEN), ERR_ACCES);
    assert_int_equal(writes(t, t->b.file, THEN), ERR_ACCES);
    assert_int_equal(confined(t, create), OK);
    const uint64_t created = t->reply.reply.result.attr.ino;
    assert_int_equal(writes(t, created, THEN), OK);
    assert_int_equal(ask(t, moved(FS_RENAME, t->a.dir, "file", t->b.dir)), OK);
    assert_int_equal(writes(t, t->a.file, THEN), ERR_ACCES);
    regrant(t, "projects/a", READ_ONLY);
    assert_int_equal(writes(t, created, THEN), ERR_READ_ONLY);
    assert_int_equal(confined(t, OP(.code = FS_COMMIT, .txn = THEN)), ERR_READ_ONLY);
    assert_int_equal(confined(t, OP(.code = FS_ROLLBACK, .txn = THEN)), OK);
}

/* CF4, CF5 */
static void root_squash(void **state)
{
    struct tree *t = *state;
    static const uint32_t root_group = 0;
    const uint64_t hidden = make(t, FS_MKNOD, t->a.sub, "hidden");
    const uint64_t users = make(t, FS_MKNOD, t->a.dir, "users");
    const struct fs_cred claims[] = {
        {.checked = true},
        {.uid = USER, .checked = true},
        {.uid = USER, .gid = USER, .groups = &root_group, .group_count = 1},
        {.uid = SCOPE_NO_CALLER, .checked = true},
    };
    set_owner(t, t->a.file, 0, 0660);
    set_owner(t, t->a.sub, 0, 0700);
    set_owner(t, users, USER, 0600);
    regrant(t, "projects/a", SQUASH);
    for (size_t i = 0; i < COUNT(claims); i++) {
        t->cred = claims[i];
        assert_int_equal(reads(t, t->a.file, 0), ERR_ACCES);
        assert_int_equal(reads(t, hidden, 0), ERR_ACCES);
        assert_int_equal(reads(t, users, 0), i ? OK : ERR_ACCES);
        assert_int_not_equal(confined(t, OP(.code = FS_SETATTR, .ino = users, .set = FS_SET_UID)),
                             OK);
    }
    t->cred = claims[0];
    assert_int_equal(confined(t, named(FS_MKNOD, t->a.dir, "new")), OK);
    assert_int_equal(t->reply.reply.result.attr.uid, SCOPE_NOBODY);
    assert_int_equal(t->reply.reply.result.attr.gid, SCOPE_NOBODY);
    grant(t, "projects/b", WRITABLE);
    assert_int_equal(confined(t, moved(FS_RENAME, t->a.dir, "file", t->b.dir)), ERR_XDEV);
    grant(t, "projects", READ_ONLY); /* SO2 */
    assert_int_equal(reads(t, t->a.file, 0), OK);
    assert_int_equal(writes(t, t->a.file, 0), ERR_ACCES);
}

static enum err through_descriptor(struct tree *t, struct fs_op op)
{
    op.handle.rights = 6;
    return confined(t, op);
}

/* CF8 */
static void squashed_descriptors(void **state)
{
    struct tree *t = *state;
    const uint64_t roots = t->a.file, users = make(t, FS_MKNOD, t->a.dir, "users");
    const uint64_t hidden = make(t, FS_MKNOD, t->a.sub, "hidden");
    const struct fs_op cut = {.code = FS_SETATTR, .ino = users, .set = FS_SET_SIZE};
    struct fs_op takes = cut;
    takes.set |= FS_SET_UID;
    set_owner(t, roots, 0, 0664);
    set_owner(t, users, USER, 0);
    set_owner(t, hidden, USER, 0666);
    set_owner(t, t->a.sub, 0, 0700);
    regrant(t, "projects/a", SQUASH);
    t->cred = (struct fs_cred){.uid = USER + 1, .gid = USER + 1};
    assert_int_equal(confined(t, cut), ERR_ACCES);
    assert_int_equal(through_descriptor(t, cut), OK);
    assert_int_equal(through_descriptor(t, OP(.code = FS_READ, .ino = users, .length = 1)), OK);
    const struct fs_op refused[] = {
        takes,
        {.code = FS_OPEN, .ino = users, .mask = 4},
        {.code = FS_SETATTR, .ino = roots, .set = FS_SET_SIZE},
        {.code = FS_COPY, .ino = users, .ino2 = roots, .length = 1},
        {.code = FS_READ, .ino = hidden, .length = 1},
        {.code = FS_READDIR, .ino = t->a.sub, .length = 9},
        {.code = FS_READ, .ino = t->b.file, .length = 1},
    };
    for (size_t i = 0; i < COUNT(refused); i++)
        assert_int_equal(through_descriptor(t, refused[i]), ERR_ACCES);
    t->cred.bound = true;
    assert_int_equal(through_descriptor(t, cut), ERR_ACCES);
    t->cred.uid = USER;
    assert_int_equal(through_descriptor(t, cut), OK);
}

static uint64_t promise_of_renewal(struct tree *t)
{
    manager_forget(&t->m);
    manager_give(&t->m, AGENT,
                 &(struct message){.kind = MESSAGE_RENEW,
                                   .session = t->m.session,
                                   .scopes = scopes_of(t),
                                   .renew.caches = true});
    const struct message *renewed = manager_got(&t->m, AGENT, MESSAGE_RENEWED);
    assert_non_null(renewed);
    assert_int_equal(renewed->err, OK);
    return renewed->terms.lease.left_ns;
}

/* CF6 */
static void leases_end_with_the_grant(void **state)
{
    struct tree *t = *state;
    text_clear(&t->scopes);
    assert_int_equal(confined(t, named(FS_LOOKUP, t->b.dir, "file")), OK);
    assert_true(t->reply.reply.lease.object_count > 0);
    assert_true(promise_of_renewal(t) > 0);
    grant(t, "", READ_ONLY);
    assert_true(promise_of_renewal(t) > 0);
    regrant(t, "", READ_ONLY | SQUASH);
    assert_int_equal(promise_of_renewal(t), 0);
    regrant(t, "projects/a", READ_ONLY);
    assert_int_equal(promise_of_renewal(t), 0);
    assert_int_equal(reads(t, t->a.file, 0), OK);
}

static bool supplies(struct tree *t, struct fs_op op, uint64_t ino)
{
    const struct message_lease *lease = &t->reply.reply.lease;
    confined(t, op);
    for (uint32_t i = 0; i < lease->object_count; i++)
        if (lease->objects[i].key.ino == ino)
            return true;
    return false;
}

/* CS1, CS2 */
static void leases_stay_inside(void **state)
{
    struct tree *t = *state;
    const uint64_t private = make(t, FS_MKNOD, t->a.dir, "private");
    const struct fs_op list = {
        .code = FS_READDIR, .ino = t->a.dir, .length = 99, .flags = FS_READDIR_PLUS};
    set_owner(t, private, USER, 0600);
    regrant(t, "projects/a", SQUASH);
    assert_true(supplies(t, list, t->a.file));
    assert_true(t->reply.reply.lease.left_ns > 0);
    assert_false(supplies(t, list, private));
    assert_false(supplies(t, named(FS_LOOKUP, t->a.dir, ".."), t->projects));
    assert_false(supplies(t, named(FS_LOOKUP, t->projects, "a"), t->projects));
    assert_false(supplies(t, OP(.code = FS_GETATTR, .ino = t->b.file), t->b.file));
}

/* CS3 */
static void leases_end_when_a_directory_leaves(void **state)
{
    struct tree *t = *state;
    const uint64_t deep = make(t, FS_MKNOD, t->a.sub, "deep");
    const struct fs_op look = {.code = FS_GETATTR, .ino = deep};
    regrant(t, "projects/a", WRITABLE);
    assert_true(supplies(t, look, deep));
    const uint64_t epoch = t->reply.reply.lease.epoch;
    assert_int_equal(ask(t, moved(FS_RENAME, t->a.dir, "sub", t->projects)), OK);
    assert_int_equal(promise_of_renewal(t), 0);
    manager_pass(&t->m, FAILOVER);
    assert_false(supplies(t, look, deep));
    assert_true(supplies(t, OP(.code = FS_GETATTR, .ino = t->a.file), t->a.file));
    assert_true(t->reply.reply.lease.left_ns > 0 && t->reply.reply.lease.epoch > epoch);
}

/* Returns what a request of the session gets afterwards. */
static enum err claim_after_restart(struct tree *t, uint64_t ino)
{
    const struct lock lock = {.ino = ino, .type = LOCK_EXCLUSIVE, .last = LOCK_END};
    manager_restart(&t->m);
    manager_pass(&t->m, 2 * FAILOVER);
    promise_of_renewal(t);
    manager_pass(&t->m, FAILOVER / 4);
    const struct message *asked = manager_got(&t->m, AGENT, MESSAGE_CLAIM);
    assert_non_null(asked);
    manager_give(&t->m, AGENT,
                 &(struct message){.kind = MESSAGE_CLAIMED,
                                   .session = t->m.session,
                                   .serial = asked->serial,
                                   .scopes = scopes_of(t),
                                   .claim = {.locks = &lock, .lock_count = 1}});
    manager_pass(&t->m, FAILOVER / 4);
    return reads(t, t->a.file, 0);
}

/* CF7 */
static void claims_of_locks(void **state)
{
    struct tree *t = *state;
    const struct lock lock = {.ino = t->a.file, .type = LOCK_EXCLUSIVE, .last = LOCK_END};
    assert_int_equal(confined(t, OP(.code = FS_LOCK, .ino = t->a.file, .lock = lock)), OK);
    assert_int_equal(claim_after_restart(t, t->a.file), OK);
    assert_int_equal(claim_after_restart(t, t->b.file), ERR_SESSION);
}

/* SO1 */
static void paths_and_lists(void **state)
{
    struct tree *t = *state;
    static const char *const bad[] = {"/a", "a/", "a//b", ".", "a/../b", "a/."};
    for (size_t i = 0; i < COUNT(bad); i++)
        assert_false(scope_path_valid(bytes_from(bad[i])));
    struct bytes list = scopes_of(t);
    assert_true(scopes_valid(list));
    while (--list.len)
        assert_false(scopes_valid(list));
    t->scopes.data[0] = 4; /* an unknown flag */
    assert_false(scopes_valid(scopes_of(t)));
}

#define TEST(name) cmocka_unit_test_setup_teardown(name, set_up, tear_down)

int main(void)
{
    const struct CMUnitTest tests[] = {
        TEST(a_sibling_is_closed),
        TEST(read_only_scopes),
        TEST(nothing_crosses_the_boundary),
        TEST(ancestors_are_only_passed),
        TEST(the_volume_as_a_whole_is_closed),
        TEST(snapshots_have_their_own_paths),
        TEST(removed_files),
        TEST(transactions),
        TEST(root_squash),
        TEST(squashed_descriptors),
        TEST(leases_stay_inside),
        TEST(leases_end_when_a_directory_leaves),
        TEST(leases_end_with_the_grant),
        TEST(claims_of_locks),
        TEST(paths_and_lists),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
