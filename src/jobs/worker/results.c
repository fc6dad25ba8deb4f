/* SPDX-License-Identifier: MIT
 *
 * results.c: storing the files that a job has left on the worker's disk (J9). All its processes
 * have ended, so nothing changes meanwhile. A link is resolved as the job would have resolved it,
 * never by the worker's kernel.
 */
#include <errno.h>
#include <fcntl.h>
#include <stdlib.h>
#include <sys/stat.h>
#include <unistd.h>

#include "core/base/assert.h"
#include "jobs/worker/worker.h"

#define WARNINGS_MAX 20u
#define FOLLOWED_MAX 2u /* links to directories within each other; they may form a cycle */
#define NAMED_MAX    5u /* files of /tmp in a warning */

struct storing {
    const struct sandbox *box;
    const struct job *job;
    struct fields *status;
    int area; /* that is being stored */
};

/* A file in a job's area. */
struct place {
    int dir;
    const char *name; /* in `dir`; it may have several components, none of them a link */
    const char *path; /* in the sandbox */
    int inputs;       /* the directory that `dir` was copied from, or -1 */
    unsigned depth, followed;
};

void status_warn(struct fields *status, const char *format, ...)
{
    char text[1024];
    uint32_t count = 0;
    va_list arguments;
    for (uint32_t at = 0; fields_next(status, "warning", &at);)
        count++;
    va_start(arguments, format);
    vsnprintf(text, sizeof text, format, arguments);
    va_end(arguments);
    if (count <= WARNINGS_MAX && !fields_have(status, "warning", text))
        fields_add(status, "warning", count < WARNINGS_MAX ? text : "there are further warnings");
}

/* --- what has changed --- */

/* Its owner can always get at it. */
static int open_own(int dir, const char *name, const struct stat *st)
{
    const mode_t needed = S_ISDIR(st->st_mode) ? S_IRUSR | S_IXUSR : S_IRUSR;
    if ((st->st_mode & needed) != needed)
        fchmodat(dir, name, (st->st_mode | needed) & 07777, 0);
    return S_ISDIR(st->st_mode) ? dir_open(dir, name) : file_open(dir, name, O_RDONLY);
}

static bool same_link(int dir, int other, const char *name)
{
    char one[JOB_PATH_MAX] = "", two[JOB_PATH_MAX] = "";
    return readlinkat(dir, name, one, sizeof one - 1) > 0 &&
           readlinkat(other, name, two, sizeof two - 1) > 0 && strcmp(one, two) == 0;
}

static bool is_unchanged(int dir, int inputs, const char *name);

static bool all_unchanged(int dir, int inputs)
{
    struct fields names = {0};
    bool all = dir_names(dir, &names);
    for (uint32_t i = 0; all && i < names.count; i++)
        all = is_unchanged(dir, inputs, names.list[i].value);
    fields_free(&names);
    return all;
}

/* An input was copied with its mode and time. The inputs' depth bounds the recursion. */
static bool is_unchanged(int dir, int inputs, const char *name)
{
    struct stat now, was;
    if (inputs < 0 || fstatat(dir, name, &now, AT_SYMLINK_NOFOLLOW) != 0 ||
        fstatat(inputs, name, &was, AT_SYMLINK_NOFOLLOW) != 0 ||
        (now.st_mode & S_IFMT) != (was.st_mode & S_IFMT))
        return false;
    if (S_ISLNK(now.st_mode))
        return same_link(dir, inputs, name);
    if (!S_ISDIR(now.st_mode))
        return now.st_mode == was.st_mode && now.st_size == was.st_size &&
               now.st_mtim.tv_sec == was.st_mtim.tv_sec &&
               now.st_mtim.tv_nsec == was.st_mtim.tv_nsec;
    int inner = dir_open(dir, name), inner_inputs = dir_open(inputs, name);
    bool all = all_unchanged(inner, inner_inputs);
    file_close(&inner);
    file_close(&inner_inputs);
    return all;
}

/* --- links --- */

static bool is_in_volume(const struct job *job, const char *path)
{
    struct job_volume volume;
    for (uint32_t at = 0; job_next_volume(&job->fields, &at, &volume);)
        if (job_path_within(path, volume.path))
            return true;
    return false;
}

static bool is_of_machine(const struct worker *worker, const char *path)
{
    for (const char *const *dir = job_system_dirs; *dir; dir++)
        if (job_path_within(path, *dir))
            return true;
    for (uint32_t i = 0; i < worker->shown.count; i++)
        if (job_path_within(path, worker->shown.list[i].value))
            return true;
    return job_path_within(path, "/dev") && !job_path_within(path, "/dev/shm");
}

/* -1: the path is in none. *inside is relative to the area. */
static int area_of(const struct storing *storing, const char *path, const char **inside)
{
    if (is_in_volume(storing->job, path) || is_of_machine(storing->box->worker, path))
        return -1;
    for (int area = 0; area < AREAS; area++)
        if (job_path_within(path, area_paths[area])) {
            path += strlen(area_paths[area]);
            *inside = path[0] ? path + 1 : ".";
            return area;
        }
    return -1;
}

struct following {
    const struct storing *storing;
    bool left; /* the area, or passed another link */
};

static bool read_link(void *ctx, const char *path, char target[JOB_PATH_MAX])
{
    struct following *following = ctx;
    const char *inside, *link, *leads_to;
    int area = area_of(following->storing, path, &inside);
    following->left |= area != following->storing->area;
    for (uint32_t at = 0; job_next_link(&following->storing->job->fields, &at, &link, &leads_to);)
        if (strcmp(link, path) == 0)
            return snprintf(target, JOB_PATH_MAX, "%s", leads_to) > 0;
    ssize_t len = area < 0 ? -1
                           : readlinkat(following->storing->box->areas[area], inside, target,
                                        JOB_PATH_MAX - 1);
    target[len > 0 ? len : 0] = 0;
    following->left |= len > 0;
    return len > 0;
}

static bool store_entry(const struct storing *storing, struct place from, int to, const char *name);

/* Is all of it in the result under its own name? */
static bool is_stored(const struct storing *storing, int area, const char *inside)
{
    if (area != storing->area)
        return false;
    int inputs = area == AREA_IN ? dir_open(storing->job->dir, area_names[AREA_IN]) : -1;
    bool was_input = inputs >= 0 && file_exists(inputs, inside);
    file_close(&inputs);
    return !was_input;
}

/* From the directory of a link that is `depth` levels inside of its area. */
static bool link_within_area(unsigned depth, const char *inside, int to, const char *name)
{
    struct text target = {0};
    for (unsigned level = 1; level < depth; level++)
        text_add(&target, "../");
    text_add(&target, "%s", inside);
    bool good = symlinkat(target.data, to, name) == 0;
    text_free(&target);
    return good;
}

/* The result has a link that still leads to the same data, or else a copy of the data. */
static bool store_link(const struct storing *storing, struct place from, int to, const char *name)
{
    char text[JOB_PATH_MAX] = "", dir[JOB_PATH_MAX], end[JOB_PATH_MAX];
    struct following following = {.storing = storing};
    const char *inside = NULL;
    struct stat st;
    if (readlinkat(from.dir, from.name, text, sizeof text - 1) <= 0)
        return false;
    snprintf(dir, sizeof dir, "%.*s", (int)(strrchr(from.path, '/') - from.path), from.path);
    bool ends = job_path_follow(dir, text, &(struct link_reader){read_link, &following}, end);
    if (ends && (is_in_volume(storing->job, end) || is_of_machine(storing->box->worker, end)))
        return symlinkat(end, to, name) == 0;
    int area = ends ? area_of(storing, end, &inside) : -1;
    if (area < 0 || fstatat(storing->box->areas[area], inside, &st, AT_SYMLINK_NOFOLLOW) != 0 ||
        (S_ISDIR(st.st_mode) && !is_stored(storing, area, inside) &&
         from.followed == FOLLOWED_MAX)) {
        status_warn(storing->status, "%s is a link to %s, which is not in the result", from.path,
                    text);
        return symlinkat(text, to, name) == 0;
    }
    if (is_stored(storing, area, inside))
        return following.left || from.followed || strstr(text, "..")
                   ? link_within_area(from.depth, inside, to, name)
                   : symlinkat(text, to, name) == 0;
    struct place target = {storing->box->areas[area], inside, end, -1, from.depth,
                           from.followed + 1};
    return store_entry(storing, target, to, name);
}

/* --- trees --- */

/* `from.dir` is the directory itself, and `from.name` is unused. */
static bool store_entries(const struct storing *storing, struct place from, int to)
{
    struct fields names = {0};
    struct text path = {0};
    errno = ENAMETOOLONG;
    bool good = from.depth < TREE_DEPTH_MAX && dir_names(from.dir, &names);
    for (uint32_t i = 0; good && i < names.count; i++) {
        const char *name = names.list[i].value;
        text_clear(&path);
        text_add(&path, "%s/%s", from.path, name);
        struct place inner = {from.dir,    name,           path.data,
                              from.inputs, from.depth + 1, from.followed};
        good = is_unchanged(from.dir, from.inputs, name) || store_entry(storing, inner, to, name);
    }
    text_free(&path);
    fields_free(&names);
    return good;
}

static bool store_entry(const struct storing *storing, struct place from, int to, const char *name)
{
    struct stat st;
    if (fstatat(from.dir, from.name, &st, AT_SYMLINK_NOFOLLOW) != 0)
        return false;
    if (S_ISLNK(st.st_mode))
        return store_link(storing, from, to, name);
    if (!S_ISDIR(st.st_mode) && !S_ISREG(st.st_mode)) {
        status_warn(storing->status, "%s is a %s, and is not in the result", from.path,
                    S_ISFIFO(st.st_mode)   ? "named pipe"
                    : S_ISSOCK(st.st_mode) ? "socket"
                                           : "device");
        return true;
    }
    struct place inner = from;
    inner.dir = open_own(from.dir, from.name, &st);
    inner.inputs = S_ISDIR(st.st_mode) && from.inputs >= 0 ? dir_open(from.inputs, from.name) : -1;
    int target = inner.dir < 0         ? -1
                 : S_ISDIR(st.st_mode) ? dir_make(to, name, 0700)
                                       : file_open(to, name, O_WRONLY | O_CREAT | O_EXCL);
    bool good = target >= 0 &&
                (S_ISDIR(st.st_mode) ? store_entries(storing, inner, target)
                                     : file_copy(inner.dir, target)) &&
                fchmod(target, st.st_mode & 07777) == 0 &&
                futimens(target, (struct timespec[]){st.st_atim, st.st_mtim}) == 0 &&
                fsync(target) == 0;
    file_close(&target);
    file_close(&inner.dir);
    file_close(&inner.inputs);
    return good;
}

/* An area without anything new is left out. */
static bool store_area(const struct storing *storing, int inputs, int attempt, const char *name)
{
    const int dir = storing->box->areas[storing->area];
    fchmod(dir, 0755); /* the job may have locked itself out */
    if (all_unchanged(dir, inputs))
        return true;
    int to = dir_make(attempt, name, 0700);
    struct place from = {.dir = dir, .path = area_paths[storing->area], .inputs = inputs};
    bool good = to >= 0 && store_entries(storing, from, to) && fsync(to) == 0;
    file_close(&to);
    return good;
}

/* --- temporary files --- */

/* Counts up to NAMED_MAX + 1. Hidden files in /tmp, which is $HOME, are mere caches. */
static void name_files(int dir, const char *path, unsigned depth, struct fields *found)
{
    struct fields names = {0};
    struct text inner = {0};
    struct stat st;
    if (depth < TREE_DEPTH_MAX)
        dir_names(dir, &names);
    for (uint32_t i = 0; i < names.count && found->count <= NAMED_MAX; i++) {
        const char *name = names.list[i].value;
        if ((depth == 0 && name[0] == '.') || fstatat(dir, name, &st, AT_SYMLINK_NOFOLLOW) != 0)
            continue;
        text_clear(&inner);
        text_add(&inner, "%s/%s", path, name);
        int below = S_ISDIR(st.st_mode) ? dir_open(dir, name) : -1;
        if (below >= 0)
            name_files(below, inner.data, depth + 1, found);
        else if (S_ISREG(st.st_mode) && st.st_size > 0)
            fields_add(found, "path", inner.data);
        file_close(&below);
    }
    text_free(&inner);
    fields_free(&names);
}

static void warn_of_temporary_files(const struct sandbox *box, struct fields *status)
{
    struct fields found = {0};
    struct text list = {0};
    for (int area = AREA_TMP; area < AREAS; area++)
        name_files(box->areas[area], area_paths[area], 0, &found);
    for (uint32_t i = 0; i < found.count; i++)
        text_add(&list, "%s%.150s", i ? ", " : "",
                 i < NAMED_MAX ? found.list[i].value : "and more");
    if (found.count)
        status_warn(status,
                    "the job's private temporary files were deleted: %s. Write results to a volume "
                    "or to $PACTFS_OUT",
                    list.data);
    text_free(&list);
    fields_free(&found);
}

bool results_store(const struct sandbox *box, const struct job *job, int attempt,
                   struct fields *status)
{
    INVARIANT(box->bwrap <= 0);
    int inputs = dir_open(job->dir, area_names[AREA_IN]);
    bool good =
        store_area(&(struct storing){box, job, status, AREA_OUT}, -1, attempt,
                   area_names[AREA_OUT]) &&
        store_area(&(struct storing){box, job, status, AREA_IN}, inputs, attempt, JOB_WORKDIR);
    file_close(&inputs);
    if (good)
        warn_of_temporary_files(box, status);
    return good;
}
