/* SPDX-License-Identifier: MIT
 *
 * activity.c: see activity.h.
 */
#include "core/metrics/activity.h"

#include "core/metrics/busiest.h"

static const char *const names[ACT_COUNT] = {
    [ACT_LOOKUP] = "lookup",   [ACT_GETATTR] = "getattr",
    [ACT_SETATTR] = "setattr", [ACT_OPEN] = "open",
    [ACT_READ] = "read",       [ACT_WRITE] = "write",
    [ACT_SYNC] = "sync",       [ACT_CREATE] = "create",
    [ACT_REMOVE] = "remove",   [ACT_RENAME] = "rename",
    [ACT_LIST] = "list",       [ACT_XATTR] = "xattr",
    [ACT_LOCK] = "lock",       [ACT_TRANSACTION] = "transaction",
};

static const uint8_t acts[FS_CODE_COUNT] = {
    [FS_FORMAT] = ACT_CREATE,     [FS_LOOKUP] = ACT_LOOKUP,       [FS_GETATTR] = ACT_GETATTR,
    [FS_SETATTR] = ACT_SETATTR,   [FS_ACCESS] = ACT_GETATTR,      [FS_OPEN] = ACT_OPEN,
    [FS_READLINK] = ACT_READ,     [FS_MKNOD] = ACT_CREATE,        [FS_MKDIR] = ACT_CREATE,
    [FS_SYMLINK] = ACT_CREATE,    [FS_TMPFILE] = ACT_CREATE,      [FS_LINK] = ACT_CREATE,
    [FS_UNLINK] = ACT_REMOVE,     [FS_RMDIR] = ACT_REMOVE,        [FS_RENAME] = ACT_RENAME,
    [FS_READ] = ACT_READ,         [FS_WRITE] = ACT_WRITE,         [FS_FALLOCATE] = ACT_WRITE,
    [FS_SEEK] = ACT_READ,         [FS_COPY] = ACT_WRITE,          [FS_READDIR] = ACT_LIST,
    [FS_SETXATTR] = ACT_XATTR,    [FS_GETXATTR] = ACT_XATTR,      [FS_LISTXATTR] = ACT_XATTR,
    [FS_REMOVEXATTR] = ACT_XATTR, [FS_RECLAIM] = ACT_REMOVE,      [FS_LOCK] = ACT_LOCK,
    [FS_BEGIN] = ACT_TRANSACTION, [FS_COMMIT] = ACT_TRANSACTION,  [FS_ROLLBACK] = ACT_TRANSACTION,
    [FS_INHERIT] = ACT_SETATTR,   [FS_PREPARE] = ACT_TRANSACTION, [FS_DECIDE] = ACT_TRANSACTION,
};

const char *act_name(enum act act)
{
    return names[act];
}

bool act_changes(enum act act)
{
    switch (act) {
    case ACT_LOOKUP:
    case ACT_GETATTR:
    case ACT_OPEN:
    case ACT_READ:
    case ACT_LIST:
        return false;
    default:
        return true;
    }
}

/* Errors that say nothing about what was asked, but about what is under it. */
static bool is_failure(enum err err)
{
    switch (err_errno(err)) {
    case EIO:
    case ENOSPC:
    case ENOMEM:
    case ENOBUFS:
    case ETIMEDOUT:
        return true;
    default:
        return false;
    }
}

void activity_note(struct activity *activity, const struct activity_event *event)
{
    activity->last_ns = event->now_ns;
    enum act act = event->sync ? ACT_SYNC : (enum act)acts[event->op->code];
    histogram_add(&activity->took[act], event->took_ns);
    if (event->err != OK)
        activity->failed += is_failure(event->err);
    else if (event->op->code == FS_READ)
        activity->bytes_read += event->result->length;
    else if (event->op->code == FS_WRITE)
        activity->bytes_written += event->result->length;
    for (uint32_t i = WAIT_NONE + 1; i < WAIT_COUNT; i++)
        activity->waited_us[i] += event->waited->us[i];
    activity->remote += event->waited->us[WAIT_ANSWER] > 0;
    if (activity->busiest)
        busiest_note(activity, act, event);
    bool locks = act == ACT_LOCK && (event->op->flags & FS_LOCK_WAIT);
    if (activity->slow && event->took_ns >= *activity->slow_ns && !locks)
        activity->slow(activity->ctx, event);
}

void activity_free(struct activity *activity)
{
    busiest_free(activity->busiest);
    activity->busiest = NULL;
}
