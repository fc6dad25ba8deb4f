/* SPDX-License-Identifier: MIT
 *
 * homes.c: see homes.h.
 */
#include "jobs/worker/homes.h"

#include <dirent.h>
#include <errno.h>
#include <fcntl.h>
#include <stdlib.h>
#include <sys/stat.h>
#include <sys/sysmacros.h>
#include <time.h>
#include <unistd.h>

#include "core/base/assert.h"
#include "core/jobs/job.h"
#include "io/os/mountinfo.h"
#include "jobs/files.h"
#include "node/cell_file.h"

#define DIRECTORIES_MAX 2000000u
#define DEVICES_MAX     32u
#define SETTLED_S       2 /* a second change within one tick of the clock leaves the same time */

struct directory {
    char *name;
    dev_t device;
    ino_t inode;
    struct timespec changed;
    bool known;     /* as of that time */
    bool candidate; /* it has a name that a home has */
    uint32_t count;
    struct directory *below; /* sorted by name */
};

struct home_index {
    uint32_t count;
    struct directory roots[];
};

struct search {
    struct text path;
    struct fields skipped;       /* "dir": mounts that hold no home, and may hang */
    dev_t counting[DEVICES_MAX]; /* whose directories have a link for each subdirectory */
    uint32_t counting_count;
    struct fields *found;
    uint32_t directories, depth;
    time_t began;
    struct store_error *error;
};

static void forget_below(struct directory *dir)
{
    for (uint32_t i = 0; i < dir->count; i++) {
        forget_below(&dir->below[i]);
        free(dir->below[i].name);
    }
    free(dir->below);
    dir->below = NULL;
    dir->count = 0;
}

static int by_name(const void *a, const void *b)
{
    return strcmp(((const struct directory *)a)->name, ((const struct directory *)b)->name);
}

static bool is_subdirectory(int fd, const struct dirent *entry)
{
    struct stat st;
    if (strcmp(entry->d_name, ".") == 0 || strcmp(entry->d_name, "..") == 0)
        return false;
    if (entry->d_type != DT_UNKNOWN)
        return entry->d_type == DT_DIR;
    return fstatat(fd, entry->d_name, &st, AT_SYMLINK_NOFOLLOW) == 0 && S_ISDIR(st.st_mode);
}

/* Keeps what is known of the subdirectories that are still there. */
static void replace_below(struct directory *dir, const struct fields *names)
{
    struct directory *fresh = names->count ? zarray(names->count, sizeof *fresh) : NULL;
    for (uint32_t i = 0; i < names->count; i++) {
        const struct directory key = {.name = names->list[i].value};
        struct directory *old =
            dir->count ? bsearch(&key, dir->below, dir->count, sizeof key, by_name) : NULL;
        if (old) {
            fresh[i] = *old;
            *old = (struct directory){.name = old->name};
        }
        fresh[i].name = allocated(strdup(key.name));
    }
    if (fresh)
        qsort(fresh, names->count, sizeof *fresh, by_name);
    forget_below(dir);
    dir->below = fresh;
    dir->count = names->count;
}

static bool read_directory(struct directory *dir, int fd)
{
    struct fields names = {0};
    int own = dir_open(fd, ".");
    DIR *stream = own < 0 ? NULL : fdopendir(own);
    if (!stream) {
        file_close(&own);
        return false;
    }
    dir->candidate = false;
    for (struct dirent *entry; errno = 0, (entry = readdir(stream));) {
        dir->candidate |= !strcmp(entry->d_name, "tls") || !strcmp(entry->d_name, "volume");
        if (is_subdirectory(fd, entry))
            fields_add(&names, "name", entry->d_name);
    }
    int number = errno;
    closedir(stream);
    replace_below(dir, &names);
    fields_free(&names);
    errno = number;
    return number == 0;
}

/* node/home.h has the layouts. */
static bool is_home(int fd)
{
    return file_exists(fd, "volume/format") ||
           (file_exists(fd, "volume") && file_exists(fd, "lock") &&
            file_exists(fd, "state.json")) ||
           (file_exists(fd, "tls") &&
            (file_exists(fd, CELL_FILE_NAME) || file_exists(fd, "making")));
}

static bool is_skipped(const struct search *search)
{
    for (uint32_t i = 0; i < search->skipped.count; i++)
        if (job_path_within(search->path.data, search->skipped.list[i].value))
            return true;
    return false;
}

/* A home has subdirectories. Most directories have none, and need not be read. */
static bool is_leaf(const struct search *search, const struct stat *st)
{
    for (uint32_t i = 0; st->st_nlink == 2 && i < search->counting_count; i++)
        if (search->counting[i] == st->st_dev)
            return true;
    return false;
}

/* What the worker cannot read, its jobs cannot either. */
static enum err failure(const struct search *search)
{
    if (errno == ENOENT || errno == EACCES || errno == ENOTDIR || errno == ELOOP)
        return OK;
    return err_say(search->error, ERR_IO, "%.300s cannot be searched for PactFS homes: %s",
                   search->path.data, strerror(errno));
}

static enum err visit(struct search *search, struct directory *dir, int parent);

static enum err visit_below(struct search *search, struct directory *dir, int fd)
{
    const size_t len = search->path.len;
    enum err err = OK;
    search->depth++;
    for (uint32_t i = 0; i < dir->count && err == OK; i++) {
        text_add_bytes(&search->path, "/", 1);
        text_add_bytes(&search->path, dir->below[i].name, strlen(dir->below[i].name));
        err = visit(search, &dir->below[i], fd);
        search->path.data[search->path.len = len] = 0;
    }
    search->depth--;
    return err;
}

/* True: it has to be read. */
static bool note_change(struct directory *dir, const struct stat *st)
{
    dir->known &= dir->device == st->st_dev && dir->inode == st->st_ino &&
                  dir->changed.tv_sec == st->st_ctim.tv_sec &&
                  dir->changed.tv_nsec == st->st_ctim.tv_nsec;
    dir->device = st->st_dev;
    dir->inode = st->st_ino;
    dir->changed = st->st_ctim;
    return !dir->known;
}

static enum err visit(struct search *search, struct directory *dir, int parent)
{
    const bool is_root = search->depth == 0;
    struct stat st;
    if (is_skipped(search))
        return OK;
    if (++search->directories > DIRECTORIES_MAX)
        return err_say(search->error, ERR_LIMIT,
                       "jobs would see over %u directories, too many to search for PactFS homes. "
                       "Give a smaller --bind",
                       DIRECTORIES_MAX);
    if (fstatat(parent, dir->name, &st, is_root ? 0 : AT_SYMLINK_NOFOLLOW) != 0)
        return failure(search);
    if (!S_ISDIR(st.st_mode) || is_leaf(search, &st))
        return OK;
    const bool changed = note_change(dir, &st);
    if (!changed && !dir->count && !dir->candidate)
        return OK;
    int fd =
        openat(parent, dir->name, O_PATH | O_DIRECTORY | O_CLOEXEC | (is_root ? 0 : O_NOFOLLOW));
    enum err err = OK;
    if (fd < 0 || (changed && !read_directory(dir, fd))) {
        err = failure(search);
    } else {
        dir->known |= llabs(search->began - st.st_ctime) > SETTLED_S;
        /* What is too deep to be searched is hidden, too. */
        if ((dir->candidate && is_home(fd)) || search->depth == TREE_DEPTH_MAX)
            fields_add(search->found, "hide", search->path.data);
        else
            err = visit_below(search, dir, fd);
    }
    file_close(&fd);
    return err;
}

static void read_mounts(struct search *search)
{
    struct mount_table table;
    mount_table_open(&table, 0);
    for (struct mount_entry entry; mount_table_next(&table, &entry);) {
        if (mount_type_is_pactfs(entry.type) || !strcmp(entry.type, "proc") ||
            !strcmp(entry.type, "sysfs"))
            fields_add(&search->skipped, "dir", entry.dir);
        if ((!strcmp(entry.type, "ext4") || !strcmp(entry.type, "xfs")) &&
            search->counting_count < DEVICES_MAX)
            search->counting[search->counting_count++] = makedev(entry.major, entry.minor);
    }
    mount_table_close(&table);
}

enum err homes_search(struct home_index **index, const struct fields *roots, struct fields *found,
                      struct store_error *error)
{
    struct search search = {.found = found, .began = time(NULL), .error = error};
    enum err err = OK;
    if (!*index) {
        *index = zalloc(sizeof **index + roots->count * sizeof(struct directory));
        for (; (*index)->count < roots->count; (*index)->count++)
            (*index)->roots[(*index)->count].name =
                allocated(strdup(roots->list[(*index)->count].value));
    }
    INVARIANT((*index)->count == roots->count);
    read_mounts(&search);
    for (uint32_t i = 0; i < roots->count && err == OK; i++) {
        text_clear(&search.path);
        text_add(&search.path, "%s", roots->list[i].value);
        err = visit(&search, &(*index)->roots[i], AT_FDCWD);
    }
    fields_free(&search.skipped);
    text_free(&search.path);
    return err;
}
