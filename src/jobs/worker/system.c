/* SPDX-License-Identifier: MIT
 *
 * system.c: what a job sees of the worker's machine (J4), as arguments of bubblewrap.
 */
#include <errno.h>
#include <fcntl.h>
#include <limits.h>
#include <stdlib.h>
#include <sys/stat.h>
#include <unistd.h>

#include "io/whole_file.h"
#include "jobs/worker/worker.h"
#include "node/discovery/homes.h"

#define ETC_DEPTH_MAX 32

void line_add_words(struct fields *line, const char *const *words)
{
    for (; *words; words++)
        fields_add(line, "word", *words);
}

void line_add_parents(struct fields *line, const char *path)
{
    struct text parent = {0};
    text_add(&parent, "%.*s/", (int)(strrchr(path, '/') - path), path);
    LINE_ADD(line, "--perms", "0755", "--dir", parent.data);
    text_free(&parent);
}

/* --- what is shown, and what is hidden in it --- */

/* As /bin -> usr/bin. A link that leads elsewhere is shown as a directory. */
static bool is_system_alias(const char *dir)
{
    char *real = realpath(dir, NULL);
    bool is = false;
    for (const char *const *other = job_system_dirs; real && *other; other++)
        is |= strcmp(*other, dir) != 0 && job_path_within(real, *other);
    free(real);
    return is;
}

void system_find_shown(struct worker *worker)
{
    const char *path;
    for (const char *const *dir = job_system_dirs; *dir; dir++)
        if (!is_system_alias(*dir))
            fields_add(&worker->shown, "dir", *dir);
    for (uint32_t at = 0; (path = fields_next(&worker->fixed, "bind", &at));)
        fields_add(&worker->shown, "dir", path);
}

/* Adds the places at which jobs would see a directory. */
static void hide_where_shown(const struct worker *worker, const char *dir, struct fields *found)
{
    char *real = realpath(dir, NULL);
    struct text path = {0};
    for (uint32_t i = 0; real && i < worker->shown.count; i++) {
        char *root = realpath(worker->shown.list[i].value, NULL);
        if (root && job_path_within(real, root)) {
            text_clear(&path);
            text_add(&path, "%s%s", worker->shown.list[i].value, real + strlen(root));
            fields_add(found, "hide", path.data);
        }
        free(root);
    }
    text_free(&path);
    free(real);
}

/* Of equal paths, the first is the outermost. */
static bool is_outermost(const struct fields *paths, uint32_t which)
{
    const char *path = paths->list[which].value;
    for (uint32_t i = 0; i < paths->count; i++)
        if (job_path_within(path, paths->list[i].value) &&
            (i < which || strcmp(path, paths->list[i].value) != 0))
            return false;
    return true;
}

enum err system_find_hidden(struct worker *worker, struct store_error *error)
{
    struct fields found = {0};
    struct joined_cell *cells = NULL;
    const char *dir;
    enum err err = homes_search(&worker->homes, &worker->shown, &found, error);
    for (uint32_t at = 0; (dir = fields_next(&worker->fixed, "hide", &at));)
        hide_where_shown(worker, dir, &found);
    /* These may lie in a directory that can be entered but not listed. */
    for (uint32_t i = 0, count = homes_list(NULL, &cells); i < count; i++)
        hide_where_shown(worker, cells[i].home, &found);
    free(cells);
    fields_free(&worker->hidden);
    for (uint32_t i = 0; i < found.count; i++)
        if (is_outermost(&found, i))
            fields_add(&worker->hidden, "hide", found.list[i].value);
    fields_free(&found);
    return err;
}

/* --- /etc --- */

/* Root's job has no capabilities, but would still own /etc/shadow and the machine's keys. It gets
 * the parts that all users can read. Covering the others would not do: Linux lifts the cover when
 * the file is replaced. True: all of `path` was added. */
static bool add_public(struct fields *line, const struct worker *worker, const char *path,
                       int depth)
{
    char link[PATH_MAX] = "";
    struct stat st;
    if ((depth ? lstat(path, &st) : stat(path, &st)) != 0 || depth > ETC_DEPTH_MAX ||
        fields_have(&worker->hidden, "hide", path))
        return false;
    if (S_ISLNK(st.st_mode)) {
        if (readlink(path, link, sizeof link - 1) > 0)
            LINE_ADD(line, "--symlink", link, path);
        return true;
    }
    const mode_t needed = S_ISDIR(st.st_mode) ? S_IROTH | S_IXOTH : S_IROTH;
    if ((st.st_mode & needed) != needed || (!S_ISDIR(st.st_mode) && !S_ISREG(st.st_mode)))
        return false;
    const uint32_t before = line->count;
    bool whole = depth > 0;
    if (S_ISDIR(st.st_mode)) {
        struct fields names = {0};
        struct text inner = {0};
        int dir = open(path, O_RDONLY | O_DIRECTORY | O_CLOEXEC);
        LINE_ADD(line, "--perms", "0755", "--dir", path);
        whole &= dir_names(dir, &names);
        file_close(&dir);
        for (uint32_t i = 0; i < names.count; i++) {
            text_clear(&inner);
            text_add(&inner, "%s/%s", path, names.list[i].value);
            whole &= strcmp(inner.data, "/etc/hosts") != 0 &&
                     add_public(line, worker, inner.data, depth + 1);
        }
        text_free(&inner);
        fields_free(&names);
    }
    if (whole) {
        fields_keep(line, before);
        LINE_ADD(line, "--ro-bind-try", path, path);
    }
    return whole;
}

/* A job has only the loopback network, and no DNS. */
bool system_write_hosts(int dir)
{
    char host[HOST_NAME_MAX + 1] = "";
    struct text text = {0};
    char *machines = whole_file_read("/etc/hosts", NULL);
    gethostname(host, sizeof host - 1);
    text_add(&text, "127.0.0.1 localhost\n127.0.1.1 %s\n%s", host, machines ? machines : "");
    int fd = file_open(dir, SANDBOX_HOSTS, O_WRONLY | O_CREAT | O_EXCL);
    bool good = fd >= 0 && fchmod(fd, 0644) == 0 && file_write(fd, text.data, text.len);
    file_close(&fd);
    text_free(&text);
    free(machines);
    return good;
}

/* --- all of it --- */

/* The description of the hardware. Firmware tables and the kernel's debugging files stay out. */
static void add_sys(struct fields *line)
{
    static const char *const dirs[] = {"/sys/block",  "/sys/bus",      "/sys/class",
                                       "/sys/dev",    "/sys/devices",  "/sys/fs/cgroup",
                                       "/sys/module", "/sys/kernel/mm"};
    for (size_t i = 0; i < sizeof dirs / sizeof *dirs; i++) {
        line_add_parents(line, dirs[i]);
        LINE_ADD(line, "--ro-bind-try", dirs[i], dirs[i]);
    }
}

void system_add(struct fields *line, const struct sandbox *box, uid_t owner)
{
    const struct worker *worker = box->worker;
    const char *path;
    struct stat st;
    for (const char *const *dir = job_system_dirs; *dir; dir++) {
        char link[PATH_MAX] = "";
        if (owner == 0 && strcmp(*dir, "/etc") == 0)
            add_public(line, worker, *dir, 0);
        else if (fields_have(&worker->shown, "dir", *dir))
            LINE_ADD(line, "--ro-bind-try", *dir, *dir);
        else if (readlink(*dir, link, sizeof link - 1) > 0)
            LINE_ADD(line, "--symlink", link, *dir);
    }
    if (owner == 0 || (lstat("/etc/hosts", &st) == 0 && S_ISREG(st.st_mode)))
        sandbox_add_own(line, box, "--ro-bind", SANDBOX_HOSTS, "/etc/hosts");
    if (box->criu >= 0)
        LINE_ADD(line, "--ro-bind", "/sys", "/sys");
    else
        add_sys(line);
    for (uint32_t at = 0; (path = fields_next(&worker->fixed, "bind", &at));) {
        line_add_parents(line, path);
        LINE_ADD(line, job_path_within(path, "/dev") ? "--dev-bind" : "--ro-bind", path, path);
    }
    for (uint32_t at = 0; (path = fields_next(&worker->hidden, "hide", &at));)
        LINE_ADD(line, "--tmpfs", path, "--remount-ro", path);
}
