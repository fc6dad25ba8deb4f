/* SPDX-License-Identifier: MIT
 *
 * callers.c: see callers.h.
 */
#include "io/fuse/callers.h"

#include <fcntl.h>
#include <linux/capability.h>
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <sys/syscall.h>
#include <unistd.h>

#include "core/client/snapshots.h"
#include "core/fs/quota.h"
#include "core/metrics/activity.h"
#include "io/fuse/private.h"
#include "io/os/clock.h"
#include "io/os/mountinfo.h"
#include "io/whole_file.h"

#define INIT2_ALLOW_IDMAP   (1u << 8)   /* from protocol 7.41 on; bit 40 of the flags */
#define FIRST_PID_NAMESPACE 0xeffffffcu /* its inode number */
#define STAT_FLAGS          9u          /* fields of /proc/PID/stat */
#define STAT_STARTED        22u
#define STAT_PENDING        31u
#define THREAD_SIGNALED     0x400u /* in STAT_FLAGS */
#define THREAD_WORKER       0x20u  /* likewise: of a work queue, as for a loop device */
#define RECENT_NS           UINT64_C(50000000)
#define SIGNAL_BIT(number)  (UINT64_C(1) << ((number)-1))

/* A /proc of another PID namespace shows other processes under the same numbers. */
static bool proc_is_ours(void)
{
    char self[16] = "";
    return readlink("/proc/self", self, sizeof self - 1) > 0 && strtol(self, NULL, 10) == getpid();
}

bool caller_is_hidden(uint32_t who)
{
    return who == 0 || !proc_is_ours();
}

static char *read_thread(uint32_t who, const char *file)
{
    char path[64];
    snprintf(path, sizeof path, "/proc/%u/task/%u/%s", who, who, file);
    return caller_is_hidden(who) ? NULL : whole_file_read(path, NULL);
}

static uint64_t stat_field(const char *text, uint32_t number)
{
    const char *at = strrchr(text, ')'); /* ends field 2, which may hold anything */
    for (uint32_t field = 2; at && field < number; field++)
        at = strchr(at + 1, ' ');
    return at ? strtoull(at, NULL, 10) : 0;
}

/* Linux turns a signal that ends a process into SIGKILL for each of its threads. */
enum caller_fate caller_fate(uint32_t who)
{
    char *text = read_thread(who, "stat");
    if (!text)
        return CALLER_HIDDEN;
    const bool killed = (stat_field(text, STAT_PENDING) & 1u << (SIGKILL - 1)) ||
                        (stat_field(text, STAT_FLAGS) & THREAD_SIGNALED);
    free(text);
    return killed ? CALLER_KILLED : CALLER_LIVES;
}

bool caller_runs(uint32_t who, const char *program)
{
    char *name = read_thread(who, "comm");
    const size_t length = strlen(program);
    const bool runs = name && strncmp(name, program, length) == 0 && name[length] == '\n';
    free(name);
    return runs;
}

bool caller_kin(uint32_t who, struct caller_kin *out)
{
    char *status = read_thread(who, "status");
    const char *process = status ? strstr(status, "\nTgid:") : NULL;
    const char *parent = status ? strstr(status, "\nPPid:") : NULL;
    const bool found = process && parent;
    if (found)
        *out = (struct caller_kin){(uint32_t)strtoul(process + strlen("\nTgid:"), NULL, 10),
                                   (uint32_t)strtoul(parent + strlen("\nPPid:"), NULL, 10)};
    free(status);
    return found;
}

uint64_t caller_ticks_now(void)
{
    return clock_ns(CLOCK_BOOTTIME) / (UINT64_C(1000000000) / (uint64_t)sysconf(_SC_CLK_TCK));
}

bool caller_started_before(uint32_t who, uint64_t ticks)
{
    struct caller_kin kin;
    char *text = caller_kin(who, &kin) ? read_thread(kin.process, "stat") : NULL;
    const bool before = text && !(stat_field(text, STAT_FLAGS) & THREAD_WORKER) &&
                        stat_field(text, STAT_STARTED) < ticks;
    free(text);
    return before;
}

/* With AT_STATX_DONT_SYNC the kernel does not ask this mount, which could not answer. */
bool descriptor_leads_to(const struct mount *mount, int folder, const char *name, uint64_t ino)
{
    struct statx file;
    return statx(folder, name, AT_STATX_DONT_SYNC, STATX_INO, &file) == 0 &&
           file.stx_ino == narrow_inode(mount->narrow, ino) && file.stx_dev_major == mount->major &&
           file.stx_dev_minor == mount->minor;
}

static uint64_t signal_set(const char *status, const char *label)
{
    const char *at = status ? strstr(status, label) : NULL;
    return at ? strtoull(at + strlen(label), NULL, 16) : 0;
}

/* Linux leaves a signal that dumps core pending, instead of turning it into SIGKILL. */
bool caller_is_told_to_end(uint32_t who)
{
    const uint64_t asking = SIGNAL_BIT(SIGINT) | SIGNAL_BIT(SIGTERM);
    const uint64_t fatal = SIGNAL_BIT(SIGKILL) | SIGNAL_BIT(SIGQUIT) | SIGNAL_BIT(SIGABRT) |
                           SIGNAL_BIT(SIGSEGV) | SIGNAL_BIT(SIGBUS) | SIGNAL_BIT(SIGILL) |
                           SIGNAL_BIT(SIGFPE) | SIGNAL_BIT(SIGTRAP) | SIGNAL_BIT(SIGSYS) |
                           SIGNAL_BIT(SIGXCPU) | SIGNAL_BIT(SIGXFSZ);
    char *status = read_thread(who, "status");
    const uint64_t pending = signal_set(status, "\nSigPnd:") | signal_set(status, "\nShdPnd:");
    const uint64_t unheard = signal_set(status, "\nSigBlk:") | signal_set(status, "\nSigIgn:");
    const uint64_t handled = signal_set(status, "\nSigCgt:");
    free(status);
    return (pending & ~unheard & (asking | (fatal & ~handled))) != 0;
}

enum caller_place caller_place(uint32_t who, const char *const *functions)
{
    char *stack = read_thread(who, "stack");
    enum caller_place place = CALLER_ELSEWHERE;
    if (stack && !stack[0])
        place = CALLER_RUNNING;
    for (; stack && *functions; functions++)
        if (strstr(stack, *functions))
            place = CALLER_WITHIN;
    free(stack);
    return place;
}

/* --- user and group --- */

bool caller_lacks(uint32_t who, uint32_t capabilities)
{
    struct __user_cap_header_struct header = {_LINUX_CAPABILITY_VERSION_3, (int)who};
    struct __user_cap_data_struct sets[_LINUX_CAPABILITY_U32S_3] = {0};
    return who && syscall(SYS_capget, &header, sets) == 0 && !(sets[0].effective & capabilities);
}

/* The line has the real, effective, saved and file system IDs. */
static uint32_t file_system_id(char *status, const char *label)
{
    char *at = strstr(status, label);
    if (!at)
        return CALLER_NO_ID;
    at += strlen(label);
    for (int skipped = 0; skipped < 3; skipped++)
        (void)strtoul(at, &at, 10);
    return (uint32_t)strtoul(at, NULL, 10);
}

void caller_identify(struct call *call)
{
    struct fs_cred *cred = &call->request.op.cred;
    char *status = cred->uid == CALLER_NO_ID ? read_thread(call->who, "status") : NULL;
    /* A thread of the NFS server shows as root, whomever it acts for. */
    if (status && !strstr(status, "\nKthread:\t1")) {
        cred->uid = file_system_id(status, "\nUid:");
        cred->gid = file_system_id(status, "\nGid:");
    }
    free(status);
}

/* The kernel has checked all permissions but those for quotas, snapshots and listing trusted.*. */
static bool depends_on_user(const struct fs_op *op)
{
    switch (op->code) {
    case FS_SETXATTR:
    case FS_GETXATTR:
    case FS_REMOVEXATTR:
        return quota_is_attribute(op->name);
    case FS_LISTXATTR:
        return true;
    case FS_RMDIR:
        return op->ino >> SNAPSHOTS_SHIFT == SNAPSHOTS_SLOTS;
    default:
        return false;
    }
}

static bool merges(const struct mount_options *options)
{
    return options->merges && options->merges(options->ctx);
}

/* The folder of a thread belongs to its effective user. */
static struct program_id look_up_program(uint32_t who)
{
    char path[32];
    struct stat folder;
    const pid_t group = who ? getpgid((pid_t)who) : 0;
    snprintf(path, sizeof path, "/proc/%u", who);
    if (caller_is_hidden(who) || stat(path, &folder) != 0)
        folder.st_uid = 0;
    return (struct program_id){group > 0 ? (uint32_t)group : 0, folder.st_uid};
}

static void name_program(struct call *call)
{
    struct recent_caller *recent = &call->mount->recent_callers[call->who % RECENT_CALLERS];
    const struct fs_op *op = &call->request.op;
    if (!call->syncs && op->code != FS_LOCK && fs_only_reads(op))
        return;
    if (recent->who != call->who || call->since_ns >= recent->until_ns)
        *recent = (struct recent_caller){call->who, call->since_ns + RECENT_NS,
                                         look_up_program(call->who)};
    call->request.program = recent->program;
}

void caller_complete(struct call *call)
{
    const struct mount_options *options = &call->mount->options;
    const struct fs_op *op = &call->request.op;
    if (options->shared)
        name_program(call);
    if (op->cred.uid != CALLER_NO_ID)
        return;
    const bool watched = options->activity && options->activity->busiest;
    if (depends_on_user(op) || watched || merges(options)) /* the contract may have changed */
        caller_identify(call);
}

/* --- ID mappings --- */

/* Does a mount on `dir` also appear in other mount namespaces? */
static bool propagates(const char *dir)
{
    struct mount_table table;
    size_t longest = 0;
    bool shared = true;
    mount_table_open(&table, 0);
    for (struct mount_entry entry; mount_table_next(&table, &entry);) {
        const size_t length = strlen(entry.dir);
        if (length >= longest && strncmp(dir, entry.dir, length) == 0 &&
            (length == 1 || dir[length] == '/' || !dir[length])) {
            longest = length;
            shared = entry.shared;
        }
    }
    mount_table_close(&table);
    return shared;
}

static bool sees_all_callers(const struct mount *mount)
{
    struct stat space;
    return proc_is_ours() && stat("/proc/self/ns/pid", &space) == 0 &&
           (space.st_ino == FIRST_PID_NAMESPACE || !propagates(mount->dir));
}

void callers_init(struct mount *mount, const struct fuse_init_in *in, struct fuse_init_out *out)
{
    const struct mount_options *options = &mount->options;
    if (!(in->flags & FUSE_INIT_EXT) || !(in->flags2 & INIT2_ALLOW_IDMAP) || geteuid() != 0 ||
        options->judged || options->rights || merges(options) || !sees_all_callers(mount))
        return;
    out->flags |= FUSE_INIT_EXT;
    out->flags2 |= INIT2_ALLOW_IDMAP;
}
