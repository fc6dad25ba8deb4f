/* SPDX-License-Identifier: MIT
 *
 * job_lease.c: see job_lease.h.
 */
#include "io/os/job_lease.h"

#include <errno.h>
#include <fcntl.h>
#include <inttypes.h>
#include <linux/nsfs.h>
#include <stdio.h>
#include <sys/ioctl.h>
#include <sys/stat.h>
#include <unistd.h>

#include "io/os/clock.h"

#define LEASE_PATH_MAX 64u

static const char *path_of(struct job_lease_name name, char path[LEASE_PATH_MAX])
{
    INVARIANT(name.pid_namespace != 0);
    snprintf(path, LEASE_PATH_MAX, "/dev/shm/pactfs-job.%u.%" PRIu64, name.uid, name.pid_namespace);
    return path;
}

uint64_t job_lease_now_ms(void)
{
    return clock_ns(CLOCK_BOOTTIME) / 1000000;
}

const char *job_lease_outlook(uint32_t thread, char out[JOB_LEASE_OUTLOOK_MAX])
{
    char path[48];
    struct stat folder = {0}, space = {0};
    snprintf(path, sizeof path, "/proc/%u/ns/pid", thread);
    (void)stat("/dev/shm", &folder);
    (void)stat(path, &space);
    snprintf(out, JOB_LEASE_OUTLOOK_MAX, "%" PRIu64 " %" PRIu64 " %" PRIu64,
             (uint64_t)folder.st_dev, (uint64_t)folder.st_ino, (uint64_t)space.st_ino);
    return out;
}

/* --- the worker --- */

static bool store_term(const struct job_lease *lease)
{
    const struct job_lease_term term = lease->term;
    INVARIANT(term.valid_until_ms <= term.renewable_until_ms);
    return pwrite(lease->fd, &term, sizeof term, 0) == sizeof term;
}

static bool create_file(struct job_lease *lease)
{
    char path[LEASE_PATH_MAX];
    struct flock whole = {.l_type = F_WRLCK};
    unlink(path_of(lease->name, path));
    lease->fd = open(path, O_WRONLY | O_CREAT | O_EXCL | O_CLOEXEC, 0600);
    return lease->fd >= 0 && store_term(lease) && fcntl(lease->fd, F_OFD_SETLK, &whole) == 0 &&
           fchmod(lease->fd, 0644) == 0;
}

bool job_lease_create(struct job_lease *lease, struct job_lease_name name)
{
    *lease = (struct job_lease){.name = name, .term = {.renewable_until_ms = UINT64_MAX}};
    return create_file(lease);
}

bool job_lease_renew(struct job_lease *lease, uint64_t checked_ms)
{
    struct stat file;
    const uint64_t now = job_lease_now_ms();
    INVARIANT(lease->name.pid_namespace != 0 && checked_ms <= now);
    if (now + JOB_LEASE_MS >= lease->term.renewable_until_ms) { /* JL2 */
        errno = ETIMEDOUT;
        return false;
    }
    lease->term.valid_until_ms = checked_ms + JOB_LEASE_MS; /* JL1 */
    lease->term.renewable_until_ms = lease->term.valid_until_ms + JOB_LEASE_LAPSE_MS;
    if (fstat(lease->fd, &file) != 0 || file.st_nlink > 0)
        return store_term(lease);
    close(lease->fd); /* systemd empties /dev/shm of a user who logs out */
    return create_file(lease);
}

void job_lease_end(struct job_lease *lease)
{
    if (!lease->name.pid_namespace)
        return;
    /* Not 0, which would say that there is no lease. */
    lease->term.renewable_until_ms = lease->term.valid_until_ms + 1;
    store_term(lease);
}

void job_lease_remove(struct job_lease *lease)
{
    char path[LEASE_PATH_MAX];
    struct stat file;
    if (lease->name.pid_namespace && lease->fd >= 0) {
        if (fstat(lease->fd, &file) == 0 && file.st_nlink > 0) /* else the name is another's */
            unlink(path_of(lease->name, path));
        close(lease->fd);
    }
    *lease = (struct job_lease){0};
}

/* --- mounts --- */

/* JL3 */
static bool is_genuine(int fd, uint32_t uid)
{
    struct stat file;
    struct flock whole = {.l_type = F_RDLCK};
    return fstat(fd, &file) == 0 && (file.st_uid == uid || file.st_uid == 0) &&
           fcntl(fd, F_OFD_GETLK, &whole) == 0 && whole.l_type == F_WRLCK;
}

struct job_lease_term job_lease_read(struct job_lease_name name)
{
    char path[LEASE_PATH_MAX];
    struct job_lease_term term = {0};
    const int fd = open(path_of(name, path), O_RDONLY | O_NOFOLLOW | O_NONBLOCK | O_CLOEXEC);
    if (fd < 0)
        return term;
    if (!is_genuine(fd, name.uid) || read(fd, &term, sizeof term) != sizeof term)
        term = (struct job_lease_term){0};
    close(fd);
    return term;
}

/* Linux does not reveal the parent of this process's own namespace, which ends the walk. */
struct job_lease_name job_lease_find(uint32_t thread)
{
    char folder[32], path[48];
    struct stat owner, space;
    struct job_lease_name found = {0};
    snprintf(folder, sizeof folder, "/proc/%u", thread);
    snprintf(path, sizeof path, "%s/ns/pid", folder);
    for (int fd = open(path, O_RDONLY | O_CLOEXEC); fd >= 0;) {
        const int parent = found.pid_namespace ? -1 : ioctl(fd, NS_GET_PARENT);
        if (parent >= 0 && fstat(fd, &space) == 0 && stat(folder, &owner) == 0) {
            const struct job_lease_name name = {space.st_ino, owner.st_uid};
            if (job_lease_read(name).renewable_until_ms)
                found = name;
        }
        close(fd);
        fd = parent;
    }
    return found;
}
