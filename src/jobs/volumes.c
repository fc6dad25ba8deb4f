/* SPDX-License-Identifier: MIT
 *
 * volumes.c: see volumes.h.
 */
#include "jobs/volumes.h"

#include <errno.h>
#include <fcntl.h>
#include <poll.h>
#include <signal.h>
#include <stdlib.h>
#include <sys/mman.h>
#include <sys/stat.h>
#include <sys/wait.h>
#include <sys/xattr.h>
#include <unistd.h>

#include "core/base/assert.h"
#include "io/fuse/volume_attribute.h"
#include "io/os/job_lease.h"
#include "io/os/mountinfo.h"
#include "io/os/process.h"
#include "jobs/files.h"

#define PROBE_MS      2000
#define ATTRIBUTE_MAX 65536u

/* --- the mount table --- */

static void describe(const struct mount_entry *entry, struct mounted_volume *out)
{
    snprintf(out->subdir, sizeof out->subdir, "%s", entry->root[1] ? entry->root : "");
    out->read_only = mount_option(entry->options, "ro") || mount_option(entry->fs_options, "ro");
    snprintf(out->identity, sizeof out->identity, "%lu %u:%u %.256s", entry->id, entry->major,
             entry->minor, entry->source);
}

bool volume_ask_uuid(struct mounted_volume *volume)
{
    bool known =
        getxattr(volume->dir, VOLUME_ATTRIBUTE, volume->uuid, JOB_UUID_LEN) == JOB_UUID_LEN;
    volume->uuid[known ? JOB_UUID_LEN : 0] = 0;
    return known;
}

bool volume_holding(const char *path, struct mounted_volume *out)
{
    struct mount_table table;
    *out = (struct mounted_volume){0};
    snprintf(out->dir, sizeof out->dir, "%s", path);
    for (char *slash; (slash = strrchr(out->dir, '/')) && !volume_ask_uuid(out);)
        *slash = 0;
    if (!out->uuid[0])
        return false;
    mount_table_open(&table, 0);
    for (struct mount_entry entry; mount_table_next(&table, &entry);)
        if (mount_type_is_pactfs(entry.type) && strcmp(entry.dir, out->dir) == 0)
            describe(&entry, out);
    mount_table_close(&table);
    return true;
}

void volumes_add(struct mounted_volumes *volumes, const struct mounted_volume *volume)
{
    volumes->list = allocated(reallocarray(volumes->list, volumes->count + 1, sizeof *volume));
    volumes->list[volumes->count++] = *volume;
}

void volumes_free(struct mounted_volumes *volumes)
{
    free(volumes->list);
    *volumes = (struct mounted_volumes){0};
}

static void forget_covered(struct mounted_volumes *volumes, const char *dir)
{
    uint32_t kept = 0;
    for (uint32_t i = 0; i < volumes->count; i++)
        if (strcmp(volumes->list[i].dir, dir) != 0 && kept++ != i)
            volumes->list[kept - 1] = volumes->list[i];
    volumes->count = kept;
}

void volumes_list(struct mounted_volumes *out)
{
    struct mount_table table;
    *out = (struct mounted_volumes){0};
    mount_table_open(&table, 0);
    for (struct mount_entry entry; mount_table_next(&table, &entry);) {
        const char *user = mount_option(entry.fs_options, "user_id");
        if (!mount_type_is_pactfs(entry.type) || !user)
            continue;
        forget_covered(out, entry.dir);
        unsigned long uid = strtoul(user, NULL, 10);
        if ((uid != 0 && uid != geteuid()) || strstr(entry.root, "//deleted"))
            continue;
        struct mounted_volume volume = {0};
        snprintf(volume.dir, sizeof volume.dir, "%s", entry.dir);
        describe(&entry, &volume);
        volumes_add(out, &volume);
    }
    mount_table_close(&table);
}

/* --- what a mount says --- */

/* Of `dir`, or if that is NULL of `fd`. */
static bool read_attribute(const char *dir, int fd, const char *name, struct fields *out)
{
    static uint8_t value[ATTRIBUTE_MAX];
    int number = errno;
    ssize_t len =
        dir ? getxattr(dir, name, value, sizeof value) : fgetxattr(fd, name, value, sizeof value);
    errno = number;
    *out = (struct fields){0};
    return len >= 0 && fields_decode((struct bytes){value, (size_t)len}, out);
}

static struct volume_state read_state(const char *dir, int fd)
{
    struct fields fields;
    read_attribute(dir, fd, STATE_ATTRIBUTE, &fields);
    struct volume_state state = {.weak = fields_number(&fields, "weak") != 0,
                                 .hoarded = fields_number(&fields, "hoarded") != 0,
                                 .disconnected = fields_number(&fields, "disconnected") != 0,
                                 .stalled = fields_number(&fields, "stalled") != 0,
                                 .publishing = fields_number(&fields, "publishing"),
                                 .unpublished = fields_number(&fields, "unpublished"),
                                 .failures = fields_number(&fields, "failures")};
    fields_free(&fields);
    return state;
}

struct volume_state volume_state(const char *dir)
{
    return read_state(dir, -1);
}

struct volume_state volume_state_of(int fd)
{
    return read_state(NULL, fd);
}

enum close_outcome volume_closes(int fd, uint64_t since, uint64_t pid_namespace)
{
    struct fields fields;
    enum close_outcome worst = CLOSES_PUBLISHED;
    read_attribute(NULL, fd, STATE_ATTRIBUTE, &fields);
    for (uint32_t i = 0; i < fields.count; i++) {
        char *rest;
        if (strtoull(fields.list[i].value, &rest, 10) < since)
            continue;
        const uint64_t closer = strtoull(rest, NULL, 10);
        if (strcmp(fields.list[i].key, "dropped") == 0 && (!closer || closer == pid_namespace))
            worst = CLOSE_DROPPED;
        if (strcmp(fields.list[i].key, "refused") == 0 && closer == pid_namespace &&
            worst < CLOSE_REFUSED)
            worst = CLOSE_REFUSED;
    }
    fields_free(&fields);
    return worst;
}

enum err volume_check_fence(const char *dir, struct store_error *error)
{
    char own[JOB_LEASE_OUTLOOK_MAX];
    struct fields fields;
    read_attribute(dir, -1, STATE_ATTRIBUTE, &fields);
    const char *outlook = fields_get(&fields, "outlook");
    const bool fences =
        !outlook[0] || strcmp(outlook, job_lease_outlook((uint32_t)gettid(), own)) == 0;
    fields_free(&fields);
    if (fences)
        return OK;
    return err_say(error, ERR_NOTSUP,
                   "the mount %.200s could not stop a lost attempt from writing: its process has "
                   "another /dev/shm, or cannot see the worker's processes. Mount the volume in "
                   "the worker's container, or share /dev/shm and the PID namespace",
                   dir);
}

bool volume_node(const char *dir, struct fields *out)
{
    return read_attribute(dir, -1, NODE_ATTRIBUTE, out);
}

/* --- mounts that may hang --- */

static bool is_served(const char *dir)
{
    struct stat st;
    struct volume_state state = volume_state(dir);
    return !state.stalled && !state.disconnected && stat(dir, &st) == 0;
}

/* A process for each, since no system call has a timeout. It holds `ended` open, and no lock. */
static pid_t start_probe(struct mounted_volume *volume, enum volumes_probe probe, int ended,
                         char *answer)
{
    pid_t pid = process_fork_tied(SIGKILL);
    if (pid != 0)
        return pid;
    process_keep_only(&ended, 1);
    if (volume_ask_uuid(volume) && (probe == PROBE_IDENTITY || is_served(volume->dir)))
        memcpy(answer, volume->uuid, JOB_UUID_LEN);
    _exit(0);
}

void volumes_probe(struct mounted_volumes *volumes, enum volumes_probe probe)
{
    const size_t size = (size_t)volumes->count * JOB_UUID_LEN;
    int ended[2] = {-1, -1};
    if (!volumes->count)
        return;
    char *answers = mmap(NULL, size, PROT_READ | PROT_WRITE, MAP_SHARED | MAP_ANONYMOUS, -1, 0);
    answers = allocated(answers == MAP_FAILED ? NULL : answers);
    pid_t *pids = zarray(volumes->count, sizeof *pids);
    bool piped = pipe2(ended, O_CLOEXEC) == 0;
    for (size_t i = 0; i < volumes->count && piped; i++)
        pids[i] = start_probe(&volumes->list[i], probe, ended[1], answers + i * JOB_UUID_LEN);
    file_close(&ended[1]);
    bool all = piped && poll(&(struct pollfd){ended[0], POLLIN, 0}, 1, PROBE_MS) > 0;
    file_close(&ended[0]);
    for (size_t i = 0; i < volumes->count; i++) {
        char *uuid = memcpy(volumes->list[i].uuid, answers + i * JOB_UUID_LEN, JOB_UUID_LEN);
        if (strlen(uuid) != JOB_UUID_LEN)
            uuid[0] = 0;
        if (pids[i] > 0 && kill(pids[i], SIGKILL) == 0)
            waitpid(pids[i], NULL, all ? 0 : WNOHANG);
    }
    free(pids);
    munmap(answers, size);
}
