/* SPDX-License-Identifier: MIT
 *
 * fstab.c: see fstab.h. The file is only appended to, so it keeps its owner, mode and label.
 */
#include "mount_helper/fstab.h"

#include <dirent.h>
#include <errno.h>
#include <fcntl.h>
#include <linux/fs.h>
#include <mntent.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/ioctl.h>
#include <sys/mount.h>
#undef BLOCK_SIZE /* ours is meant */
#include <unistd.h>

#include "admin/hint.h"
#include "admin/unit.h"
#include "io/os/process.h"
#include "node/discovery/homes.h"

#define FSTAB "/etc/fstab"
/* The machine boots without the cell, and the mount follows however late the cell comes. */
#define AT_BOOT "nofail,bg,x-systemd.mount-timeout=infinity"

struct fstab_line {
    char dir[HOME_PATH_MAX];
    struct text source, options; /* without AT_BOOT */
};

enum presence { LINE_ABSENT, LINE_PRESENT, LINE_OTHER };

static void free_line(struct fstab_line *line)
{
    text_free(&line->source);
    text_free(&line->options);
}

/* At boot there is no $PACTFS_HOME: the cell's name must lead to the home, or the line names it. */
static bool is_found_by_name(const struct cell_home *home)
{
    char found[HOME_PATH_MAX];
    struct store_error error;
    return !getenv("PACTFS_CELLS") && homes_find(home->file.name, NULL, found, &error) == OK &&
           strcmp(found, home->path) == 0;
}

static int compose(const struct cell_home *home, const struct mount_start *start, const char *where,
                   struct fstab_line *line)
{
    char unit[UNIT_NAME_MAX];
    struct store_error error = {""};
    /* The cell's name alone would lead to any home that joins the cell later. */
    const bool names_home = !strpbrk(home->path, ",\"");
    if (resolve_path(where, line->dir, &error) != OK)
        return complain("%s", error.text);
    if (!names_home && !is_found_by_name(home))
        return complain("a mount option cannot name the home %s, which has a comma or a quotation "
                        "mark; move the home",
                        home->path);
    text_add(&line->source, "%s/%s%s%s", home->file.name, start->volume,
             start->subdirectory ? "/" : "", start->subdirectory ? start->subdirectory : "");
    text_add(&line->options, "_netdev%s%s", start->flags[0] ? "," : "", start->flags);
    if (names_home)
        text_add(&line->options, ",home=%s", home->path);
    /* At shutdown the mount then writes back before this machine's node stops. */
    if (home->file.node && unit_of_home(home->path, unit))
        text_add(&line->options, ",x-systemd.after=%s", unit);
    return EXIT_DONE;
}

/* Are all of these options, which have commas between them, in the entry? */
static bool has_options(const struct mntent *entry, const char *options)
{
    struct text all = {0}, one = {0};
    bool has = true;
    text_add(&all, ",%s,", entry->mnt_opts);
    for (size_t length; has && *options; options += length + (options[length] == ',')) {
        length = strcspn(options, ",");
        text_clear(&one);
        text_add(&one, ",%.*s,", (int)length, options);
        has = strstr(text_string(&all), text_string(&one)) != NULL;
    }
    text_free(&all);
    text_free(&one);
    return has;
}

static enum presence find_line(const struct fstab_line *line)
{
    enum presence presence = LINE_ABSENT;
    FILE *file = setmntent(FSTAB, "re");
    for (const struct mntent *entry; file && (entry = getmntent(file));) {
        size_t length = strlen(line->dir);
        if (strncmp(entry->mnt_dir, line->dir, length) != 0 ||
            entry->mnt_dir[length + strspn(entry->mnt_dir + length, "/")])
            continue;
        bool same = strcmp(entry->mnt_fsname, text_string(&line->source)) == 0 &&
                    has_options(entry, text_string(&line->options)) &&
                    has_options(entry, "ro") == mount_flags_read_only(text_string(&line->options));
        presence = same ? LINE_PRESENT : LINE_OTHER;
    }
    if (file)
        endmntent(file);
    return presence;
}

int fstab_check(const struct cell_home *home, const struct mount_start *start, const char *where)
{
    struct fstab_line line = {.dir = ""};
    if (geteuid() != 0)
        return complain("--fstab needs root");
    int code = compose(home, start, where, &line);
    if (code == EXIT_DONE && find_line(&line) == LINE_OTHER)
        code = complain(FSTAB " has another line for %s; remove it, or choose another directory",
                        line.dir);
    if (code == EXIT_DONE && access("/sbin/mount.pactfs", X_OK) != 0)
        code = complain("/sbin/mount.pactfs is missing; install PactFS from its bundle, or with "
                        "make install");
    free_line(&line);
    return code;
}

/* A field, with the escapes of fstab(5). */
static void add_field(struct text *text, const char *field)
{
    for (; *field; field++)
        if (strchr(" \t\n\\", *field))
            text_add(text, "\\%03o", (unsigned char)*field);
        else
            text_add(text, "%c", *field);
}

static int append(const struct fstab_line *line)
{
    struct text text = {0};
    FILE *file = fopen(FSTAB, "a+e");
    if (file && fseek(file, -1, SEEK_END) == 0 && fgetc(file) != '\n')
        text_add(&text, "\n");
    add_field(&text, text_string(&line->source));
    text_add(&text, " ");
    add_field(&text, line->dir);
    text_add(&text, " pactfs ");
    add_field(&text, text_string(&line->options));
    text_add(&text, "," AT_BOOT " 0 0\n");
    bool written = file && write(fileno(file), text.data, text.len) == (ssize_t)text.len &&
                   fsync(fileno(file)) == 0;
    int code = written ? EXIT_DONE
                       : complain("the volume is mounted, but " FSTAB " cannot be written: %s. "
                                  "Check its last line, and repeat the command",
                                  strerror(errno));
    if (file)
        fclose(file);
    text_free(&text);
    return code;
}

static bool run(const char *const *words)
{
    return process_run(words, (struct streams){PROCESS_NULL, PROCESS_NULL, PROCESS_KEEP}) == 0;
}

static int mount_now(const struct fstab_line *line)
{
    const char *const words[] = {"mount",
                                 "-t",
                                 "pactfs",
                                 "-o",
                                 text_string(&line->options),
                                 "--",
                                 text_string(&line->source),
                                 line->dir,
                                 NULL};
    bool made = false;
    int code = mounts_home_of(line->dir, (char[HOME_PATH_MAX]){""})
                   ? EXIT_DONE /* the helper says whether that is the right volume */
                   : make_mount_point(line->dir, &made);
    if (code == EXIT_DONE && !run(words))
        code = complain("the volume is not mounted, and " FSTAB " is unchanged");
    if (code != EXIT_DONE && made)
        rmdir(line->dir);
    return code;
}

/* A clone of the parent's mount shows the directory below a mount. -1 with errno. */
static int open_below(const char *dir)
{
    char parent[HOME_PATH_MAX];
    const char *name = strrchr(dir, '/') + 1;
    snprintf(parent, sizeof parent, "%.*s", (int)(name - dir), dir);
    const int tree = open_tree(AT_FDCWD, parent, OPEN_TREE_CLONE | OPEN_TREE_CLOEXEC);
    if (tree < 0)
        return -1;
    const int fd = openat(tree, name, O_RDONLY | O_DIRECTORY | O_NOFOLLOW | O_CLOEXEC);
    const int failure = errno;
    close(tree);
    errno = failure;
    return fd;
}

/* Until the cell answers at boot, programs would write into the directory below the mount, where
 * nobody finds their files. 0 or an errno. */
static int make_immutable(const char *dir)
{
    int flags = 0;
    const int fd = open_below(dir);
    const bool set = fd >= 0 && ioctl(fd, FS_IOC_GETFLAGS, &flags) == 0 &&
                     ((flags & FS_IMMUTABLE_FL) ||
                      ioctl(fd, FS_IOC_SETFLAGS, &(int){flags | FS_IMMUTABLE_FL}) == 0);
    const int failure = set ? 0 : errno;
    if (fd >= 0)
        close(fd);
    return failure;
}

static int is_own_entry(const struct dirent *entry)
{
    return strcmp(entry->d_name, ".") != 0 && strcmp(entry->d_name, "..") != 0;
}

static void warn_of_hidden_files(const char *dir)
{
    struct dirent **entries = NULL;
    const int fd = open_below(dir);
    if (fd < 0)
        return;
    const int count = scandirat(fd, ".", &entries, is_own_entry, NULL);
    if (count > 0)
        (void)complain("warning: the mount hides the files that are in %s, such as %s. To move "
                       "them, unmount it, and run: chattr -i %s",
                       dir, shell_word(entries[0]->d_name), shell_word(dir));
    for (int i = 0; i < count; i++)
        free(entries[i]);
    free(entries);
    close(fd);
}

static void protect(const char *dir)
{
    const int failure = make_immutable(dir);
    if (failure && failure != EROFS)
        (void)complain(
            "warning: the directory below the mount cannot be made immutable (%s), so programs can "
            "write into it at boot. Give their services RequiresMountsFor=%s",
            strerror(failure), dir);
}

/* An automount makes programs wait, and a user cannot mount on an immutable directory. */
static bool is_for_boot(const struct mntent *entry)
{
    return !has_options(entry, "noauto") && !has_options(entry, "x-systemd.automount") &&
           !has_options(entry, "user") && !has_options(entry, "users");
}

static bool is_mounted_at_boot(const char *source, const char *dir)
{
    char listed[HOME_PATH_MAX];
    struct store_error error;
    bool found = false;
    FILE *file = setmntent(FSTAB, "re");
    for (const struct mntent *entry; file && !found && (entry = getmntent(file));)
        found = strcmp(entry->mnt_fsname, source) == 0 && is_for_boot(entry) &&
                resolve_path(entry->mnt_dir, listed, &error) == OK && strcmp(listed, dir) == 0;
    if (file)
        endmntent(file);
    return found;
}

void fstab_protect(const char *source, const char *where)
{
    char dir[HOME_PATH_MAX];
    struct store_error error;
    if (geteuid() != 0 || resolve_path(where, dir, &error) != OK ||
        !is_mounted_at_boot(source, dir))
        return;
    protect(dir);
    warn_of_hidden_files(dir);
}

int fstab_mount(const struct cell_home *home, const struct mount_start *start, const char *where)
{
    struct fstab_line line = {.dir = ""};
    int code = compose(home, start, where, &line);
    if (code == EXIT_DONE)
        code = mount_now(&line);
    if (code == EXIT_DONE && find_line(&line) == LINE_ABSENT)
        code = append(&line);
    if (code == EXIT_DONE)
        protect(line.dir);
    if (code == EXIT_DONE && unit_manager_runs() &&
        !run((const char *const[]){"systemctl", "daemon-reload", NULL}))
        code = complain("systemd has not read the new line; run: systemctl daemon-reload");
    if (code == EXIT_DONE)
        printf("volume '%s' is mounted at %s, and " FSTAB " mounts it at every boot\n",
               start->volume, line.dir);
    free_line(&line);
    return code;
}
