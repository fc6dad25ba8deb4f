/* SPDX-License-Identifier: MIT
 *
 * lost_rights.c: see lost_rights.h.
 */
#include "cli/txn/lost_rights.h"

#include <endian.h>
#include <errno.h>
#include <fcntl.h>
#include <limits.h>
#include <linux/filter.h>
#include <linux/posix_acl.h>
#include <linux/posix_acl_xattr.h>
#include <linux/seccomp.h>
#include <stddef.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/ioctl.h>
#include <sys/stat.h>
#include <sys/syscall.h>
#include <unistd.h>

#include "io/whole_file.h"

#define ACCESS_ACL       "system.posix_acl_access"
#define DEFAULT_ACL      "system.posix_acl_default"
#define ACL_ENTRIES_MOST (XATTR_SIZE_MAX / sizeof(struct posix_acl_xattr_entry))
#define FCHMODAT2        452 /* on all architectures; older headers lack it */
#define NONE             (-1)

/* The numbers say which argument has the descriptor, the path, and the group, the mode or the
 * attribute's name. */
static const struct form {
    uint32_t number;
    enum { SETS_GROUP, SETS_MODE, SETS_ATTRIBUTE } sets;
    int fd, path, value;
} forms[] = {
    {SYS_setxattr, SETS_ATTRIBUTE, NONE, 0, 1},  {SYS_lsetxattr, SETS_ATTRIBUTE, NONE, 0, 1},
    {SYS_fsetxattr, SETS_ATTRIBUTE, 0, NONE, 1}, {SYS_fchown, SETS_GROUP, 0, NONE, 2},
    {SYS_fchownat, SETS_GROUP, 0, 1, 3},         {SYS_fchmod, SETS_MODE, 0, NONE, 1},
    {SYS_fchmodat, SETS_MODE, 0, 1, 2},          {FCHMODAT2, SETS_MODE, 0, 1, 2},
#ifdef SYS_chown
    {SYS_chown, SETS_GROUP, NONE, 0, 2},         {SYS_lchown, SETS_GROUP, NONE, 0, 2},
    {SYS_chmod, SETS_MODE, NONE, 0, 1},
#endif
};
#define FORMS (sizeof forms / sizeof *forms)

struct call {
    struct seccomp_notif notice;
    const struct form *form;
};

struct inode {
    uint64_t device, ino;
};
static const struct hash_shape shape = {sizeof(struct inode), sizeof(struct inode)};

/* What a call would do to a file's rights, from the least to the most. */
enum change { KEEPS_ACCESS, GROUP_MATTERS, LOSES_ACL };

/* --- the filter --- */

static gid_t overflow_group(void)
{
    char *text = whole_file_read("/proc/sys/kernel/overflowgid", NULL);
    const gid_t group = text ? (gid_t)strtoul(text, NULL, 10) : 65534;
    free(text);
    return group;
}

enum err txn_lost_rights_watch(struct txn_lost_rights *rights, struct store_error *error)
{
    struct sock_filter code[2 * FORMS + 2] = {
        BPF_STMT(BPF_LD | BPF_W | BPF_ABS, offsetof(struct seccomp_data, nr))};
    struct sock_fprog program = {.len = 1, .filter = code};
    *rights = (struct txn_lost_rights){.overflow = overflow_group()};
    const bool lacks_groups = getegid() != rights->overflow && group_member(rights->overflow);
    for (size_t i = 0; i < FORMS; i++) {
        if (forms[i].sets != SETS_ATTRIBUTE && !lacks_groups)
            continue;
        code[program.len++] =
            (struct sock_filter)BPF_JUMP(BPF_JMP | BPF_JEQ | BPF_K, forms[i].number, 0, 1);
        code[program.len++] = (struct sock_filter)BPF_STMT(BPF_RET | BPF_K, SECCOMP_RET_USER_NOTIF);
    }
    code[program.len++] = (struct sock_filter)BPF_STMT(BPF_RET | BPF_K, SECCOMP_RET_ALLOW);
    rights->listener =
        (int)syscall(SYS_seccomp, SECCOMP_SET_MODE_FILTER,
                     SECCOMP_FILTER_FLAG_NEW_LISTENER | SECCOMP_FILTER_FLAG_SPEC_ALLOW, &program);
    if (rights->listener >= 0)
        return OK;
    return err_say(error, ERR_NOTSUP,
                   "a transaction of a user other than root needs seccomp notifications, to notice "
                   "copies that lose their ACL (%s). Run it outside the container, or as root.",
                   strerror(errno));
}

/* --- a call's arguments --- */

/* As much as is mapped. */
static size_t read_argument(const struct call *call, int which, void *out, size_t size)
{
    char path[32];
    (void)snprintf(path, sizeof path, "/proc/%u/mem", call->notice.pid);
    const int memory = open(path, O_RDONLY | O_CLOEXEC);
    if (memory < 0)
        return 0;
    const ssize_t got = pread(memory, out, size, (off_t)call->notice.data.args[which]);
    close(memory);
    return got > 0 ? (size_t)got : 0;
}

/* Returns a descriptor with O_PATH, or -1. A link at the end is followed only in /proc, through
 * which the C library changes a mode; a program that copies follows none there. */
static int open_target(const struct call *call)
{
    static const char own[] = "/proc/self/";
    const struct form *form = call->form;
    const uint32_t thread = call->notice.pid;
    const int fd = form->fd == NONE ? AT_FDCWD : (int)call->notice.data.args[form->fd];
    char name[PATH_MAX] = "", path[PATH_MAX + 64];
    if (form->path != NONE)
        (void)read_argument(call, form->path, name, sizeof name - 1);
    const bool in_proc = strncmp(name, own, sizeof own - 1) == 0;
    if (in_proc)
        (void)snprintf(path, sizeof path, "/proc/%u/%s", thread, name + sizeof own - 1);
    else if (name[0] == '/' || fd == AT_FDCWD)
        (void)snprintf(path, sizeof path, "/proc/%u/%s/%s", thread, name[0] == '/' ? "root" : "cwd",
                       name);
    else
        (void)snprintf(path, sizeof path, "/proc/%u/fd/%d%s%s", thread, fd, name[0] ? "/" : "",
                       name);
    return open(path, O_PATH | O_CLOEXEC | (in_proc || !name[0] ? 0 : O_NOFOLLOW));
}

static enum change change_of_mode(mode_t mode)
{
    return (mode >> 3 & 7) == (mode & 7) ? KEEPS_ACCESS : GROUP_MATTERS;
}

static bool has_name(const struct txn_lost_rights *rights, uint16_t tag, uint32_t id)
{
    if (tag == ACL_USER)
        return id == geteuid();
    return tag != ACL_GROUP || id == getegid() || (id != rights->overflow && group_member(id));
}

/* Programs also set a plain mode as an ACL. */
static enum change change_of_attribute(const struct txn_lost_rights *rights,
                                       const struct call *call)
{
    static struct {
        struct posix_acl_xattr_header header;
        struct posix_acl_xattr_entry entries[ACL_ENTRIES_MOST];
    } acl;
    char name[sizeof DEFAULT_ACL + 1] = "";
    const uint64_t size = call->notice.data.args[3];
    mode_t mode = 0;
    (void)read_argument(call, 1, name, sizeof name - 1);
    if ((strcmp(name, ACCESS_ACL) != 0 && strcmp(name, DEFAULT_ACL) != 0) || size > sizeof acl ||
        size < sizeof acl.header || read_argument(call, 2, &acl, size) != size)
        return KEEPS_ACCESS;
    for (size_t i = 0; i < (size - sizeof acl.header) / sizeof *acl.entries; i++) {
        const uint16_t tag = le16toh(acl.entries[i].e_tag);
        const mode_t bits = le16toh(acl.entries[i].e_perm) & 7;
        if (!has_name(rights, tag, le32toh(acl.entries[i].e_id)))
            return LOSES_ACL; /* TR1 */
        mode |= tag == ACL_GROUP_OBJ ? bits << 3 : tag == ACL_OTHER ? bits : 0;
    }
    return change_of_mode(mode);
}

/* --- answering --- */

static void explain(int target, const char *what, struct store_error *error)
{
    char link[32], path[256] = "";
    (void)snprintf(link, sizeof link, "/proc/self/fd/%d", target);
    (void)!readlink(link, path, sizeof path - 1);
    err_say(error, ERR_PERM,
            "%s cannot get its %s in a transaction of a user other than root, so more users might "
            "get access. Copy, move or replace it outside the transaction",
            path[0] ? path : "a file", what);
}

static bool is_leak(struct txn_lost_rights *rights, const struct call *call,
                    struct store_error *error)
{
    const uint32_t value = (uint32_t)call->notice.data.args[call->form->value];
    const bool loses_group = call->form->sets == SETS_GROUP && value == rights->overflow;
    enum change change = call->form->sets == SETS_ATTRIBUTE ? change_of_attribute(rights, call)
                         : call->form->sets == SETS_MODE    ? change_of_mode(value)
                                                            : KEEPS_ACCESS;
    struct stat st = {0};
    if (!loses_group && change != LOSES_ACL && (change == KEEPS_ACCESS || !rights->ungrouped.count))
        return false;
    const int target = open_target(call);
    if (target < 0 && change != LOSES_ACL)
        return false;
    (void)fstat(target, &st);
    const struct inode inode = {st.st_dev, st.st_ino};
    if (loses_group) { /* TR2 */
        (void)hash_add(&rights->ungrouped, shape, &inode, NULL);
        change = change_of_mode(st.st_mode);
    }
    const bool leaks = change == LOSES_ACL ||
                       (change == GROUP_MATTERS && hash_find(&rights->ungrouped, shape, &inode));
    if (leaks)
        explain(target, change == LOSES_ACL ? "ACL" : "group", error);
    if (target >= 0)
        close(target);
    return leaks;
}

bool txn_lost_rights_answer(struct txn_lost_rights *rights, struct store_error *error)
{
    struct call call = {.form = forms};
    if (ioctl(rights->listener, SECCOMP_IOCTL_NOTIF_RECV, &call.notice) != 0)
        return true; /* a signal has interrupted the call */
    while (call.form->number != (uint32_t)call.notice.data.nr)
        call.form++;
    const bool is_first = !rights->has_leak && is_leak(rights, &call, error);
    rights->has_leak |= is_first;
    struct seccomp_notif_resp answer = {.id = call.notice.id};
    if (rights->has_leak) /* TR3 */
        answer.error = -EPERM;
    else
        answer.flags = SECCOMP_USER_NOTIF_FLAG_CONTINUE;
    if (ioctl(rights->listener, SECCOMP_IOCTL_NOTIF_SEND, &answer) == 0 || errno != EINVAL)
        return !is_first;
    rights->has_leak = true;
    err_say(error, ERR_NOTSUP, "it needs Linux 5.5, unless root runs it");
    return false;
}
