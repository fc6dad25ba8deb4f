/* SPDX-License-Identifier: MIT
 *
 * results.c: storing the files that a job has left on the worker's disk (J9). All its processes
 * have ended, so nothing changes meanwhile. A link is resolved as the job would have resolved it,
 * never by the worker's kernel.
 */
#include <errno.h>
#include <fcntl.h>
#include <fnmatch.h>
#include <stdlib.h>
#include <sys/stat.h>
#include <sys/statvfs.h>
#include <unistd.h>

#include "core/base/assert.h"
#include "jobs/worker/worker.h"

#define WARNINGS_MAX 20u
#define FOLLOWED_MAX 2u   /* links to directories within each other; they may form a cycle */
#define NAMED_MAX    5u   /* files of /tmp in a warning */
#define KEPT_MIB     256u /* of temporary files */
#define KEPT_FILES   1000u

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

/* mv(1) gives its copy the original's mtime. A file that was only written has the same ctime. */
static bool was_moved(const struct stat *st)
{
    return st->st_mtim.tv_sec != st->st_ctim.tv_sec || st->st_mtim.tv_nsec != st->st_ctim.tv_nsec;
}

static bool same_link(int dir, int other, const char *name)
{
    char one[JOB_PATH_MAX] = "", two[JOB_PATH_MAX] = "";
    return readlinkat(dir, name, one, sizeof one - 1) > 0 &&
           readlinkat(other, name, two, sizeof two - 1) > 0 && strcmp(one, two) == 0;
}

static bool is_unchanged(const struct sandbox *box, int dir, int inputs, const char *name);

static bool is_later(struct timespec a, struct timespec b)
{
    return a.tv_sec != b.tv_sec ? a.tv_sec > b.tv_sec : a.tv_nsec > b.tv_nsec;
}

static bool all_unchanged(const struct sandbox *box, int dir, int inputs)
{
    struct fields names = {0};
    bool all = dir_names(dir, &names);
    for (uint32_t i = 0; all && i < names.count; i++)
        all = is_unchanged(box, dir, inputs, names.list[i].value);
    fields_free(&names);
    return all;
}

/* An input was copied with its mode and time. So is its original if the job moves that here, which
 * only the ctime shows. The inputs' depth bounds the recursion. */
static bool is_unchanged(const struct sandbox *box, int dir, int inputs, const char *name)
{
    struct stat now, was;
    if (inputs < 0 || fstatat(dir, name, &now, AT_SYMLINK_NOFOLLOW) != 0 ||
        fstatat(inputs, name, &was, AT_SYMLINK_NOFOLLOW) != 0 ||
        (now.st_mode & S_IFMT) != (was.st_mode & S_IFMT))
        return false;
    if (S_ISLNK(now.st_mode))
        return same_link(dir, inputs, name);
    if (!S_ISDIR(now.st_mode))
        return !is_later(now.st_ctim, box->loaded) && now.st_mode == was.st_mode &&
               now.st_size == was.st_size && now.st_mtim.tv_sec == was.st_mtim.tv_sec &&
               now.st_mtim.tv_nsec == was.st_mtim.tv_nsec;
    int inner = dir_open(dir, name), inner_inputs = dir_open(inputs, name);
    bool all = all_unchanged(box, inner, inner_inputs);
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
    if (job_path_of_system(path))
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
    if (storing->area >= AREA_TMP) /* a copy of its target would escape the bound */
        return symlinkat(text, to, name) == 0;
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
        good = is_unchanged(storing->box, from.dir, from.inputs, name) ||
               store_entry(storing, inner, to, name);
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
        if (storing->area < AREA_TMP || was_moved(&st))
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
    if (all_unchanged(storing->box, dir, inputs))
        return true;
    int to = dir_make(attempt, name, 0700);
    struct place from = {.dir = dir, .path = area_paths[storing->area], .inputs = inputs};
    bool good = to >= 0 && store_entries(storing, from, to) && fsync(to) == 0;
    file_close(&to);
    return good;
}

/* --- temporary files --- */

struct amount {
    uint64_t bytes, files;
};

struct survey {
    struct amount size;
    bool has_data; /* more than directories and special files */
    bool has_moved;
};

struct keeping {
    int attempt;
    struct amount room;
    struct fields stored, on_worker; /* "path" */
};

/* What ordinary programs leave at the top of /tmp, which is also $HOME, and of /dev/shm. */
static bool is_cache(const char *name)
{
    static const char *const patterns[] = {"hsperfdata_*", ".java",    ".cache",
                                           ".npm",         ".nv",      ".wget-hsts",
                                           ".lesshst",     ".X*-lock", "node-compile-cache",
                                           "sem.mp-*"};
    for (size_t i = 0; i < sizeof patterns / sizeof *patterns; i++)
        if (fnmatch(patterns[i], name, 0) == 0)
            return true;
    return false;
}

/* Adds a tree to *sum. False: not all of it could be read. */
static bool measure(int dir, const char *name, unsigned depth, struct survey *sum)
{
    struct fields names = {0};
    struct stat st;
    if (depth == TREE_DEPTH_MAX || fstatat(dir, name, &st, AT_SYMLINK_NOFOLLOW) != 0)
        return false;
    sum->size.files++;
    sum->has_data |= S_ISREG(st.st_mode) || S_ISLNK(st.st_mode);
    sum->has_moved |= was_moved(&st);
    if (S_ISREG(st.st_mode) &&
        __builtin_add_overflow(sum->size.bytes, st.st_size, &sum->size.bytes))
        sum->size.bytes = UINT64_MAX;
    if (!S_ISDIR(st.st_mode))
        return true;
    int inner = open_own(dir, name, &st);
    bool good = dir_names(inner, &names);
    for (uint32_t i = 0; good && i < names.count; i++)
        good = measure(inner, names.list[i].value, depth + 1, sum);
    fields_free(&names);
    file_close(&inner);
    return good;
}

/* Into the area's directory in `parent`. A failure leaves nothing there. */
static bool store_temporary(const struct storing *storing, struct place from, int parent)
{
    int to = dir_make(parent, area_names[storing->area], 0700);
    bool good = to >= 0 && store_entry(storing, from, to, from.name) && fsync(to) == 0;
    if (!good) {
        tree_remove(to, from.name);
        unlinkat(parent, area_names[storing->area], AT_REMOVEDIR);
    }
    file_close(&to);
    return good;
}

/* An entry at the top of an area goes whole into the queue, or else stays on the worker: another
 * attempt would repeat the job's writes. Caches and empty files are stored without a warning,
 * unless something was moved there. False: it is in neither place. */
static bool keep_entry(const struct storing *storing, struct place from, struct keeping *keeping)
{
    struct survey survey = {0};
    const bool whole = measure(from.dir, from.name, 1, &survey);
    const bool dull = whole && !survey.has_moved && (is_cache(from.name) || !survey.size.bytes);
    if (dull && !survey.has_data)
        return true;
    const bool fits =
        survey.size.bytes <= keeping->room.bytes && survey.size.files <= keeping->room.files;
    int caches = fits && dull ? dir_make(keeping->attempt, JOB_CACHES, 0700) : -1;
    const bool stored = fits && store_temporary(storing, from, dull ? caches : keeping->attempt);
    file_close(&caches);
    if (!stored) {
        fields_add(&keeping->on_worker, "path", from.path);
        return salvage_keep(storing->box, storing->job, storing->area, from.name);
    }
    if (!dull)
        fields_add(&keeping->stored, "path", from.path);
    keeping->room.bytes -= survey.size.bytes;
    keeping->room.files -= survey.size.files;
    return true;
}

/* The sandbox has made it. */
static bool is_submitters_link(const struct storing *storing, const char *path)
{
    const char *link, *target;
    for (uint32_t at = 0; job_next_link(&storing->job->fields, &at, &link, &target);)
        if (strcmp(link, path) == 0)
            return true;
    return false;
}

/* Either the caches, or all others. */
static bool keep_area(const struct storing *storing, bool caches, struct keeping *keeping)
{
    const int dir = storing->box->areas[storing->area];
    struct fields names = {0};
    struct text path = {0};
    fchmod(dir, 0755); /* the job may have locked itself out */
    bool good = dir_names(dir, &names);
    for (uint32_t i = 0; good && i < names.count; i++) {
        const char *name = names.list[i].value;
        text_clear(&path);
        text_add(&path, "%s/%s", area_paths[storing->area], name);
        if (is_cache(name) == caches && !is_submitters_link(storing, path.data))
            good = keep_entry(storing, (struct place){dir, name, path.data, -1, 1, 0}, keeping);
    }
    text_free(&path);
    fields_free(&names);
    return good;
}

static const char *list_paths(const struct fields *paths, struct text *list)
{
    text_clear(list);
    for (uint32_t i = 0; i < paths->count && i < NAMED_MAX; i++)
        text_add(list, "%s%.150s", i ? ", " : "", paths->list[i].value);
    if (paths->count > NAMED_MAX)
        text_add(list, ", and %u more", paths->count - NAMED_MAX);
    return text_string(list);
}

/* Temporary files must not fill the queue's volume. */
static uint64_t room_in_bytes(int attempt)
{
    struct statvfs fs;
    const uint64_t most = (uint64_t)KEPT_MIB << 20;
    const uint64_t half =
        fstatvfs(attempt, &fs) == 0 ? (uint64_t)fs.f_bavail * fs.f_frsize / 2 : most;
    return half < most ? half : most;
}

static bool keep_temporary_files(const struct sandbox *box, const struct job *job, int attempt,
                                 struct fields *status)
{
    const uint64_t bytes = room_in_bytes(attempt);
    struct keeping keeping = {.attempt = attempt, .room = {bytes, KEPT_FILES}};
    struct text list = {0};
    bool good = true;
    for (int caches = 0; caches < 2; caches++)
        for (int area = AREA_TMP; good && area < AREAS; area++)
            good = keep_area(&(struct storing){box, job, status, area}, caches, &keeping);
    if (good && keeping.stored.count)
        status_warn(status,
                    "the job's temporary directories are private, so these files are only in its "
                    "result: %s",
                    list_paths(&keeping.stored, &list));
    if (good && keeping.on_worker.count)
        status_warn(
            status,
            "the result has space for %u MiB in %u temporary files, so these stay on the worker: "
            "%s. Write results to a volume or to $PACTFS_OUT",
            (unsigned)(bytes >> 20), KEPT_FILES, list_paths(&keeping.on_worker, &list));
    text_free(&list);
    fields_free(&keeping.stored);
    fields_free(&keeping.on_worker);
    return good;
}

bool results_store(const struct sandbox *box, const struct job *job, int attempt,
                   struct fields *status)
{
    INVARIANT(box->bwrap <= 0);
    int inputs = dir_open(job->dir, area_names[AREA_IN]);
    bool good =
        store_area(&(struct storing){box, job, status, AREA_OUT}, -1, attempt,
                   area_names[AREA_OUT]) &&
        store_area(&(struct storing){box, job, status, AREA_IN}, inputs, attempt, JOB_WORKDIR) &&
        keep_temporary_files(box, job, attempt, status);
    file_close(&inputs);
    if (good) {
        salvage_note_kept(box, status);
        fields_add(status, "stored", "yes");
    }
    return good;
}

void results_remove(int attempt)
{
    for (int area = 0; area < AREAS; area++)
        tree_remove(attempt, area_names[area]);
    tree_remove(attempt, JOB_WORKDIR);
    tree_remove(attempt, JOB_CACHES);
}
