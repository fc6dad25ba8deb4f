/* SPDX-License-Identifier: MIT
 *
 * label.c: see label.h.
 */
#include "node/cell/chunks/label.h"

#include <dirent.h>
#include <errno.h>
#include <fcntl.h>
#include <linux/magic.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <sys/vfs.h>
#include <unistd.h>

#include "core/base/assert.h"
#include "io/whole_file.h"

#define PREFIX      "disk-"
#define OWNER_START "cell %.32s node "

static enum err failed(struct store_error *error, const char *path)
{
    int number = errno;
    return err_say(error, err_from_errno(number),
                   "The node cannot use %.300s: %s. It has to be a directory that the node's user "
                   "can write.",
                   path, strerror(number));
}

static enum err check_place(struct disk_label *label, struct store_error *error)
{
    struct stat st, root;
    struct statfs fs;
    if (stat(label->path, &st) != 0 || statfs(label->path, &fs) != 0)
        return failed(error, label->path);
    if (!S_ISDIR(st.st_mode))
        return err_say(error, ERR_NOTDIR,
                       "%.300s is not a directory. Create a file system on the disk, mount it, and "
                       "name the mount point.",
                       label->path);
    if (fs.f_type == FUSE_SUPER_MAGIC)
        return err_say(
            error, ERR_NOTSUP,
            "%.300s is on a FUSE file system, which might itself be kept in chunks. Name "
            "a directory on a local disk.",
            label->path);
    for (uint32_t i = 0; i < label->taken_count; i++)
        if (label->taken[i] == st.st_dev)
            return err_say(error, ERR_EXIST,
                           "%.300s is on the same file system as %s, so it adds no space. Is the "
                           "disk mounted?",
                           label->path, i ? "another disk of this node" : "the node's home");
    if (label->replaces && stat("/", &root) == 0 && root.st_dev == st.st_dev)
        return err_say(error, ERR_EXIST,
                       "The disk that the node knows at %.300s is not mounted there. Mount it, or "
                       "the disk that replaces it.",
                       label->path);
    label->device = st.st_dev;
    return OK;
}

/* *number: of the label there, or 0. Returns how many entries there are, or -1. */
static int look_into(const char *root, uint32_t *number)
{
    DIR *dir = opendir(root);
    int count = 0;
    if (!dir)
        return -1;
    for (const struct dirent *entry; (entry = readdir(dir));) {
        const char *name = entry->d_name;
        bool labels = strncmp(name, PREFIX, strlen(PREFIX)) == 0;
        if (labels && strlen(name) == strlen(PREFIX) + 8)
            *number = (uint32_t)strtoul(name + strlen(PREFIX), NULL, 16);
        count += !labels && strcmp(name, ".") != 0 && strcmp(name, "..") != 0;
    }
    closedir(dir);
    return count;
}

uint32_t disk_label_number(const char *path)
{
    char root[COPY_PATH_MAX];
    uint32_t number = 0;
    snprintf(root, sizeof root, "%s/chunks", path);
    look_into(root, &number);
    return number;
}

uint32_t disk_label_node(const struct copy_files *files, const char *cell)
{
    char path[COPY_PATH_MAX], start[64];
    size_t len = (size_t)snprintf(start, sizeof start, OWNER_START, cell);
    copy_label_path(files, path);
    char *text = whole_file_read(path, NULL);
    unsigned long node = text && strncmp(text, start, len) == 0 ? strtoul(text + len, NULL, 10) : 0;
    free(text);
    return node <= UINT32_MAX ? (uint32_t)node : 0;
}

static bool sync_directory(const char *path)
{
    int fd = open(path, O_RDONLY | O_DIRECTORY | O_CLOEXEC);
    bool synced = fd >= 0 && fsync(fd) == 0;
    if (fd >= 0)
        close(fd);
    return synced;
}

enum err disk_label_make(struct disk_label *label, struct store_error *error)
{
    char root[COPY_PATH_MAX], path[COPY_PATH_MAX];
    char text[64];
    uint32_t found = 0, allowed = label->previous;
    INVARIANT(label->number != 0);
    enum err err = check_place(label, error);
    if (err != OK)
        return err;
    snprintf(root, sizeof root, "%s/chunks", label->path);
    if ((mkdir(root, 0700) != 0 && errno != EEXIST) || !sync_directory(label->path))
        return failed(error, label->path);
    int others = look_into(root, &found);
    if (others < 0)
        return failed(error, root);
    label->number = found ? found : label->number;
    const struct copy_files files = {.disk = label->path, .number = label->number};
    label->previous = found ? disk_label_node(&files, label->cell) : 0;
    if (found ? !label->previous : others > 0)
        return err_say(error, ERR_EXIST,
                       "%.300s holds data that is not this node's, and has no label of this cell. "
                       "Name another disk; pactfs salvage can read this one.",
                       root);
    if (label->previous == label->node)
        return OK;
    if (label->previous && label->previous != allowed)
        return err_say(error, ERR_BUSY,
                       "%.300s is not this node's: node %u uses it. Stop that node, or unmount the "
                       "disk there.",
                       label->path, label->previous);
    copy_label_path(&files, path);
    snprintf(text, sizeof text, OWNER_START "%u\n", label->cell, label->node);
    return whole_file_write(path, bytes_from(text), 0600, error);
}
