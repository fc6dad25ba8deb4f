/* SPDX-License-Identifier: MIT
 *
 * mountinfo.h: the mount table of a process, from /proc/PID/mountinfo (proc(5)). Reading it touches
 * no mounted file system, so it does not wait for one that hangs.
 */
#ifndef PACTFS_IO_OS_MOUNTINFO_H
#define PACTFS_IO_OS_MOUNTINFO_H

#include <stdbool.h>
#include <stdint.h>
#include <stdio.h>

/* The strings point into the line that was parsed; `root`, `dir` and `source` are unescaped. */
struct mount_entry {
    unsigned long id, parent;
    uint32_t major, minor;
    const char *root;                       /* the file system's directory that is shown */
    const char *dir, *options;              /* of this mount */
    const char *type, *source, *fs_options; /* of its file system */
    bool shared;                            /* mounts below it propagate to its peers */
};

struct mount_table {
    FILE *file;
    char *line;
    size_t room;
};

/* `pid` 0: this process. False: the table cannot be read; it is empty then, and is closed too. */
bool mount_table_open(struct mount_table *table, uint32_t pid);
/* The next mount, valid until the next call; false at the end. Malformed lines are skipped. */
bool mount_table_next(struct mount_table *table, struct mount_entry *entry);
void mount_table_close(struct mount_table *table);

/* Parses one line in place. False: it is malformed. */
bool mount_entry_parse(char *line, struct mount_entry *entry);
/* In a list "rw,user_id=7": the text behind "NAME=" or "NAME", up to the list's end; or NULL. */
const char *mount_option(const char *options, const char *name);
/* Is this the type of a mounted volume? */
bool mount_type_is_pactfs(const char *type);

#endif
