/* SPDX-License-Identifier: MIT
 *
 * criu.c: CRIU images in the queue, and the checks that CRIU does not make.
 *
 * An image is checkpoints/ID.UID.N, with a manifest: the job's description, its output pipes, and
 * the files that it had open or mapped. CRIU opens these again as root, by name, in directories
 * that the job's owner can change meanwhile. So the restored processes are compared with the
 * manifest before they run (J7).
 */
#include <errno.h>
#include <fcntl.h>
#include <limits.h>
#include <linux/magic.h>
#include <stdlib.h>
#include <sys/file.h>
#include <sys/stat.h>
#include <sys/statfs.h>
#include <unistd.h>

#include "core/base/assert.h"
#include "io/os/volume_inode.h"
#include "jobs/worker/worker.h"

#define IMAGE_NAME_MAX 64u

/* --- what the frozen processes have --- */

struct survey {
    struct fields files; /* "file": access mode, inode number in a volume, and path */
    bool dumping;
    struct store_error *error;
};

/* The kernel does not record locks on FUSE, so CRIU would drop them silently. Whose lock it is
 * cannot be told. */
static bool is_locked(int dir, const char *link)
{
    struct flock range = {.l_type = F_WRLCK};
    int fd = openat(dir, link, O_RDONLY | O_CLOEXEC);
    bool locked = fd < 0 || fcntl(fd, F_OFD_GETLK, &range) != 0 || range.l_type != F_UNLCK ||
                  flock(fd, LOCK_EX | LOCK_NB) != 0;
    file_close(&fd);
    return locked;
}

/* `link` is one of /proc's, whose own permissions are the access mode. */
static enum err survey_link(struct survey *survey, int dir, const char *link)
{
    char path[PATH_MAX] = "", line[PATH_MAX + 64];
    struct stat mode, st;
    struct statfs fs;
    int fd = openat(dir, link, O_PATH | O_CLOEXEC);
    bool seen = fd >= 0 && fstat(fd, &st) == 0 && fstatfs(fd, &fs) == 0 &&
                readlinkat(dir, link, path, sizeof path - 1) > 0 &&
                fstatat(dir, link, &mode, AT_SYMLINK_NOFOLLOW) == 0;
    if (seen && fs.f_type == FUSE_SUPER_MAGIC)
        st.st_ino = volume_inode(fd, "", AT_EMPTY_PATH, st.st_ino);
    file_close(&fd);
    if (!seen)
        return err_say(survey->error, ERR_IO, "its open files cannot be read: %s", strerror(errno));
    bool in_volume = fs.f_type == FUSE_SUPER_MAGIC;
    if (survey->dumping && in_volume && S_ISREG(st.st_mode) && is_locked(dir, link))
        return err_say(survey->error, ERR_BUSY, "%.300s is locked, and CRIU would drop the lock",
                       path);
    if (path[0] != '/' || st.st_nlink == 0) /* its contents are in the image */
        return OK;
    if (survey->dumping && job_path_within(path, "/dev/shm"))
        return err_say(survey->error, ERR_BUSY, "it uses %.300s, which would stay behind", path);
    snprintf(line, sizeof line, "%o %llu %s", mode.st_mode & 0600,
             in_volume ? (unsigned long long)st.st_ino : 0, path);
    if (!fields_have(&survey->files, "file", line))
        fields_add(&survey->files, "file", line);
    return OK;
}

static enum err survey_links(struct survey *survey, int process, const char *name)
{
    struct fields links = {0};
    int dir = dir_open(process, name);
    enum err err =
        dir_names(dir, &links)
            ? OK
            : err_say(survey->error, ERR_IO, "its processes cannot be read: %s", strerror(errno));
    for (uint32_t i = 0; i < links.count && err == OK; i++)
        err = survey_link(survey, dir, links.list[i].value);
    fields_free(&links);
    file_close(&dir);
    return err;
}

/* Of /proc/PID/stat: "PID (NAME) STATE PARENT ...". False: it has ended. */
static bool read_parent(int process, long *parent)
{
    char stat[512] = "";
    int fd = file_open(process, "stat", O_RDONLY);
    const char *end = fd >= 0 && read(fd, stat, sizeof stat - 1) > 0 ? strrchr(stat, ')') : NULL;
    file_close(&fd);
    if (!end || strlen(end) < 5 || end[2] == 'Z')
        return false;
    *parent = strtol(end + 4, NULL, 10);
    return true;
}

/* CRIU and its hook are in the sandbox, too. Only the job has no capabilities. */
static bool is_of_job(int process)
{
    char status[8192] = "";
    int fd = file_open(process, "status", O_RDONLY);
    bool known = fd >= 0 && read(fd, status, sizeof status - 1) > 0;
    file_close(&fd);
    return known && strstr(status, "\nCapBnd:\t0000000000000000\n");
}

static enum err survey_process(struct survey *survey, int proc, const char *name)
{
    long pid = strtol(name, NULL, 10), parent = 0;
    int process = pid >= INIT_JOB_PID ? dir_open(proc, name) : -1;
    enum err err = OK;
    /* A restore's helpers have low numbers; after a dump, they have any. */
    if (process >= 0 && read_parent(process, &parent) && (!survey->dumping || is_of_job(process))) {
        if (survey->dumping && parent == 1 && pid != INIT_JOB_PID)
            err = err_say(survey->error, ERR_BUSY,
                          "it has a background process whose parent has ended, and CRIU would "
                          "leave that behind");
        if (err == OK && (err = survey_link(survey, process, "cwd")) == OK &&
            (err = survey_links(survey, process, "fd")) == OK)
            err = survey_links(survey, process, "map_files");
    }
    file_close(&process);
    return err;
}

static enum err survey_job(const struct sandbox *box, struct survey *survey)
{
    char path[64];
    struct fields names = {0};
    snprintf(path, sizeof path, "/proc/%d/root/proc", box->init);
    int proc = dir_open(AT_FDCWD, path);
    enum err err = OK;
    dir_names(proc, &names);
    for (uint32_t i = 0; i < names.count && err == OK; i++)
        err = survey_process(survey, proc, names.list[i].value);
    fields_free(&names);
    file_close(&proc);
    if (err == OK && !survey->files.count)
        return err_say(survey->error, ERR_IO, "its processes cannot be found");
    return err;
}

/* --- images --- */

/* J7. EPERM: another user could have written it. */
static int open_trusted(int dir, const char *name, bool make)
{
    struct stat st;
    int fd = make ? dir_make(dir, name, 0700) : dir_open(dir, name);
    if (fd >= 0 &&
        (fstat(fd, &st) != 0 || (errno = EPERM, !job_images_trusted(st.st_uid, st.st_mode))))
        file_close(&fd);
    return fd;
}

static int open_image(const struct job *job, uint32_t number, bool make)
{
    char name[IMAGE_NAME_MAX];
    snprintf(name, sizeof name, "%s.%u.%u", job->id, job->owner, number);
    int all = open_trusted(job->queue->dir, "checkpoints", make);
    int image = all < 0 || (make && !tree_remove(all, name)) ? -1 : open_trusted(all, name, make);
    file_close(&all);
    return image;
}

static const char *image_error(void)
{
    return errno == EPERM ? "the queue's directory checkpoints is not root's alone"
                          : strerror(errno);
}

static void add_identity(struct fields *manifest, const struct job *job)
{
    struct text text = {0};
    text_add(&text, "%s %u\n", job->id, job->owner);
    fields_encode(&job->fields, &text);
    fields_add(manifest, "job", text.data);
    text_free(&text);
}

enum err criu_store(const struct sandbox *box, const struct job *job, uint32_t number,
                    struct store_error *error)
{
    struct survey survey = {.dumping = true, .error = error};
    struct stat out, err;
    char pipes[64];
    INVARIANT(fstat(box->output[0], &out) == 0 && fstat(box->output[1], &err) == 0);
    snprintf(pipes, sizeof pipes, "%llu %llu", (unsigned long long)out.st_ino,
             (unsigned long long)err.st_ino);
    enum err result = survey_job(box, &survey);
    fields_add(&survey.files, "pipes", pipes);
    add_identity(&survey.files, job);
    int local = dir_open(box->criu, "images");
    int image = result == OK ? open_image(job, number, true) : -1;
    if (result == OK && (image < 0 || !fields_store(local, "manifest", &survey.files) ||
                         !tree_copy(local, image, true)))
        result = err_say(error, ERR_IO, "its image cannot be stored: %s", image_error());
    file_close(&local);
    file_close(&image);
    fields_free(&survey.files);
    return result;
}

enum err criu_restore(const struct sandbox *box, const struct job *job, uint32_t number,
                      struct store_error *error)
{
    struct fields manifest = {0}, ours = {0};
    char order[INIT_LINE_MAX];
    enum err err = OK;
    int local = dir_make(box->criu, "images", 0700), image = open_image(job, number, false);
    add_identity(&ours, job);
    if (!tree_copy(image, local, false) || !fields_load(local, "manifest", &manifest))
        err = err_say(error, ERR_IO, "its image cannot be read: %s", image_error());
    else if (!fields_have(&manifest, "job", fields_get(&ours, "job")))
        err = err_say(error, ERR_ACCES, "its description has changed since its checkpoint");
    snprintf(order, sizeof order, "restore %.60s", fields_get(&manifest, "pipes"));
    if (err == OK)
        sandbox_order(box, order);
    file_close(&local);
    file_close(&image);
    fields_free(&manifest);
    fields_free(&ours);
    return err;
}

enum err criu_verify(const struct sandbox *box, struct store_error *error)
{
    struct survey survey = {.error = error};
    struct fields manifest;
    fields_load(box->criu, "images/manifest", &manifest);
    enum err err = survey_job(box, &survey);
    for (uint32_t i = 0; i < survey.files.count && err == OK; i++)
        if (!fields_have(&manifest, "file", survey.files.list[i].value))
            err = err_say(error, ERR_ACCES, "%.300s is not the file that it had open",
                          strchr(survey.files.list[i].value, '/'));
    fields_free(&manifest);
    fields_free(&survey.files);
    return err;
}

enum err criu_failure(const struct sandbox *box, struct store_error *error)
{
    static char log[65536];
    struct text errors = {0};
    int fd = file_open(box->criu, "log", O_RDONLY);
    ssize_t len = fd < 0 ? 0 : read(fd, log, sizeof log - 1);
    file_close(&fd);
    log[len > 0 ? len : 0] = 0;
    for (const char *at = log; (at = strstr(at, "Error")); at += strcspn(at, "\n")) {
        const char *words = strstr(at, ": ");
        words = words && words < at + strcspn(at, "\n") ? words + 2 : at;
        text_add(&errors, "%s%.*s", errors.len ? "; " : "", (int)strcspn(words, "\n"), words);
    }
    err_say(error, ERR_IO, "CRIU has failed: %.480s",
            errors.len ? errors.data : "it gave no cause");
    text_free(&errors);
    return ERR_IO;
}

void criu_prune(const struct queue *queue, const struct job *job, uint32_t below)
{
    struct fields names = {0};
    int all = open_trusted(queue->dir, "checkpoints", false);
    dir_names(all, &names);
    for (uint32_t i = 0; i < names.count; i++) {
        char id[JOB_ID_LEN + 1];
        const char *name = names.list[i].value, *number = strrchr(name, '.');
        snprintf(id, sizeof id, "%s", name);
        if (number && job_id_valid(id) &&
            (job ? strcmp(id, job->id) == 0 && strtoul(number + 1, NULL, 10) < below
                 : !file_exists(queue->waiting, id) && errno == ENOENT))
            tree_remove(all, name);
    }
    fields_free(&names);
    file_close(&all);
}
