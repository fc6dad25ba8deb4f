/* SPDX-License-Identifier: MIT
 *
 * home_disk.c: see home_disk.h.
 */
#include "node/cell/health/home_disk.h"

#include <errno.h>
#include <fcntl.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

/* Asking the kernel is free, but a file system that has shut down fails only a real change. */
#define CREATE_TICKS 10u

struct probe {
    struct env_job job;
    struct cell *cell;
    bool creates;
    int error; /* errno; 0: the disk takes writes */
};

static int refusal(int error)
{
    return error == EROFS || error == EPERM || error == EACCES || error == EIO ? error : 0;
}

static int try_directory(const char *path, bool creates)
{
    if (access(path, W_OK) != 0)
        return refusal(errno);
    if (!creates)
        return 0;
    int fd = open(path, O_TMPFILE | O_WRONLY | O_CLOEXEC, 0600);
    if (fd < 0)
        return refusal(errno);
    close(fd);
    return 0;
}

static void run(struct env_job *job)
{
    struct probe *probe = OWNER(job, struct probe, job);
    char volumes[HOME_PATH_MAX + 16]; /* may be a disk of its own */
    snprintf(volumes, sizeof volumes, "%s/volumes", probe->cell->home.path);
    probe->error = try_directory(probe->cell->home.path, probe->creates);
    if (!probe->error)
        probe->error = try_directory(volumes, probe->creates);
}

static void done(struct env_job *job)
{
    struct probe *probe = OWNER(job, struct probe, job);
    struct cell *cell = probe->cell;
    INVARIANT(cell->home_disk.probing);
    if (probe->error && !cell->home_disk.read_only)
        journal_error("the home's disk refuses writes: %s", strerror(probe->error));
    else if (!probe->error && cell->home_disk.read_only)
        journal("the home's disk takes writes again");
    cell->home_disk.read_only = probe->error != 0;
    cell->home_disk.probing = false;
    free(probe);
    const struct cell_node *self = cell_node(cell, cell->file.node);
    if (self && self->alive_revision && self->read_only != cell->home_disk.read_only)
        nodes_announce(cell);
}

void home_disk_tick(struct cell *cell)
{
    if (cell->home_disk.probing)
        return;
    struct probe *probe = zalloc(sizeof *probe);
    probe->job = (struct env_job){.run = run, .done = done};
    probe->cell = cell;
    probe->creates = ++cell->home_disk.probes % CREATE_TICKS == 0 || cell->home_disk.read_only;
    cell->home_disk.probing = true;
    cell->env->ops->submit(cell->env, &probe->job);
}

bool node_read_only(const struct cell *cell, uint32_t number)
{
    if (number == cell->file.node)
        return cell->home_disk.read_only;
    for (uint32_t i = 0; i < cell->catalog->node_count; i++)
        if (cell->catalog->nodes[i].record.number == number)
            return cell->catalog->nodes[i].alive_revision && cell->catalog->nodes[i].read_only;
    return false;
}
