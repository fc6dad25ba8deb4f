/* SPDX-License-Identifier: MIT
 *
 * entry.c: what a mount's process leaves in HOME/mounts for others to find it.
 */
#include <errno.h>
#include <fcntl.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#include "core/base/utf8.h"
#include "io/fuse/mounted.h"
#include "io/json.h"
#include "io/nofollow.h"
#include "node/mount/mounting_private.h"
#include "node/mount/time_text.h"

#define LOG_MAX (4 << 20)

static enum err refuse(struct mounting *mounting, const char *what)
{
    int number = errno;
    return err_say(&mounting->connection.error, err_from_errno(number),
                   "cannot %s %.200s/mounts: %s.%s", what, mounting->options->home,
                   strerror(number),
                   number == ENOSPC ? " Free some space on that disk, then mount again." : "");
}

/* Standard output and error, also of libraries, go to the file. */
static int redirect(const struct entry *entry, int flags)
{
    char name[80];
    snprintf(name, sizeof name, "%s.log", entry->id);
    int fd = openat(entry->folder, name,
                    O_WRONLY | O_CREAT | O_APPEND | O_NOFOLLOW | O_CLOEXEC | flags, 0600);
    if (fd < 0)
        return -1;
    int failed = dup2(fd, STDOUT_FILENO) < 0 || dup2(fd, STDERR_FILENO) < 0;
    close(fd);
    return failed ? -1 : 0;
}

/* In a container that starts again, processes get the same IDs again. */
static void choose_id(struct entry *entry, const char *dir)
{
    char log[80];
    unsigned tag = (unsigned)checksum32(dir, strlen(dir));
    do {
        snprintf(entry->id, sizeof entry->id, "%08x-%ld", tag++, (long)getpid());
        snprintf(log, sizeof log, "%s.log", entry->id);
    } while (faccessat(entry->folder, entry->id, F_OK, 0) == 0 ||
             faccessat(entry->folder, log, F_OK, 0) == 0);
}

enum err entry_open(struct mounting *mounting)
{
    struct entry *entry = &mounting->entry;
    char path[HOME_PATH_MAX + 16];
    if (!utf8_valid(mounting->options->dir)) /* the entry is JSON */
        return err_say(&mounting->connection.error, ERR_INVAL,
                       "the mount point's name is not UTF-8; choose another directory.");
    /* A successor must go on, since programs have the mount open. */
    if (!mounting->options->inherited &&
        home_secure(mounting->options->home, HOME_TRUSTS_CALLER, &mounting->connection.error) != OK)
        return ERR_PERM;
    snprintf(path, sizeof path, "%s/mounts", mounting->options->home);
    if (mkdir(path, 0700) != 0 && errno != EEXIST)
        return refuse(mounting, "make");
    entry->folder = open_named(path, O_RDONLY | O_DIRECTORY, 0);
    if (entry->folder < 0)
        return refuse(mounting, "open");
    if (mounting->options->inherited) {
        memcpy(entry->id, keeper_notes(mounting->options->inherited)->id, sizeof entry->id);
        entry->background = mounting->options->background;
        return OK; /* the log is open */
    }
    choose_id(entry, mounting->options->dir);
    entry->background = mounting->options->background;
    if (entry->background && redirect(entry, O_EXCL) != 0)
        return refuse(mounting, "write a log in");
    return OK;
}

static void add_identity(const struct mounting *mounting, json_t *json)
{
    char uuid[VOLUME_UUID_TEXT];
    memcpy(uuid, mounting->options->volume.uuid, sizeof uuid);
    if (mounting->ready) {
        record_uuid_print(mounting->connection.uuid, uuid);
        json_object_set_new(json, "device", json_number(mounted_device(mounting->mount)));
        json_object_set_new(json, "cell_home", json_string(mounting->connection.forward.home));
    }
    json_object_set_new(json, "uuid", json_string(uuid));
}

/* As they were asked for, so that a second pactfs mount can tell whether it asks for the same. */
static void add_options(const struct mounting_options *options, json_t *json)
{
    json_object_set_new(json, "flags", json_string(options->flags ? options->flags : ""));
    json_object_set_new(json, "allow_other", json_boolean(options->allow_other));
    json_object_set_new(json, "at_ns", json_number(options->at_ns));
    json_object_set_new(json, "at_state", json_number(options->at_state));
    if (options->cache_bytes || options->uncached)
        json_object_set_new(json, "cache_bytes", json_integer((json_int_t)options->cache_bytes));
}

enum err entry_write(const struct mounting *mounting)
{
    const struct entry *entry = &mounting->entry;
    char at[TIME_TEXT_MAX], fresh[80];
    snprintf(fresh, sizeof fresh, "%s.new", entry->id);
    json_t *json = json_pack("{s:s, s:s, s:I}", "volume", mounting->connection.volume, "dir",
                             mounting->options->dir, "pid", (json_int_t)getpid());
    const char *name = mounting->options->at_name;
    if (mounting->options->at_ns)
        json_object_set_new(json, "at",
                            json_string(name ? name : time_print(mounting->options->at_ns, at)));
    if (mounting->options->subdirectory)
        json_object_set_new(json, "subdirectory", json_string(mounting->options->subdirectory));
    if (mounting->options->committed)
        json_object_set_new(json, "committed", json_true());
    if (notifying_is_asked(mounting))
        json_object_set_new(json, "notify", json_true());
    add_options(mounting->options, json);
    add_identity(mounting, json);
    char *text = json ? json_dumps(json, JSON_COMPACT) : NULL;
    int fd =
        openat(entry->folder, fresh, O_WRONLY | O_CREAT | O_TRUNC | O_NOFOLLOW | O_CLOEXEC, 0600);
    bool written = text && fd >= 0 && write(fd, text, strlen(text)) == (ssize_t)strlen(text) &&
                   renameat(entry->folder, fresh, entry->folder, entry->id) == 0;
    enum err err = written ? OK : err_from_errno(errno);
    if (!written)
        unlinkat(entry->folder, fresh, 0);
    if (fd >= 0)
        close(fd);
    free(text);
    json_decref(json);
    return err;
}

void entry_update(struct mounting *mounting)
{
    const char *name = mounting->connection.volume, *home = mounting->connection.forward.home;
    const uint64_t sum = checksum64(home, strlen(home), checksum32(name, strlen(name)));
    if (mounting->entry.folder >= 0 && mounting->mount && sum != mounting->entry.written &&
        entry_write(mounting) == OK)
        mounting->entry.written = sum;
}

/* The log begins anew when it has grown too long. */
void entry_rotate(const struct entry *entry)
{
    struct stat st;
    if (entry->background && fstat(STDERR_FILENO, &st) == 0 && st.st_size >= LOG_MAX)
        redirect(entry, O_TRUNC);
}

void entry_remove(struct entry *entry)
{
    char name[80];
    if (entry->folder < 0)
        return;
    unlinkat(entry->folder, entry->id, 0);
    snprintf(name, sizeof name, "%s.control", entry->id);
    unlinkat(entry->folder, name, 0);
    snprintf(name, sizeof name, "%s.log", entry->id);
    unlinkat(entry->folder, name, 0);
    close(entry->folder);
    entry->folder = -1;
}
