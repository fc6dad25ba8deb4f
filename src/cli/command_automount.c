/* SPDX-License-Identifier: MIT
 *
 * command_automount.c: pactfs mount --all, the process that it starts, and their end.
 */
#include <errno.h>
#include <fcntl.h>
#include <poll.h>
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/prctl.h>
#include <sys/resource.h>
#include <sys/stat.h>
#include <sys/syscall.h>
#include <unistd.h>

#include "admin/hint.h"
#include "admin/mounts.h"
#include "admin/next_command.h"
#include "automount/commands.h"
#include "automount/points.h"
#include "automount/space.h"
#include "cli/cli.h"
#include "cli/unmount_preview.h"
#include "core/base/assert.h"
#include "io/fuse/mount.h"
#include "io/whole_file.h"
#include "mount_helper/joined.h"
#include "node/discovery/homes.h"

#define USUAL_DIR "/pactfs"
#define START_MS  10000
#define END_MS    70000

/* --- the cells --- */

/* One name means one authority. */
static int add_cell(struct space *space, const struct joined_cell *joined)
{
    for (uint32_t i = 0; i < space->cell_count; i++) {
        const struct space_cell *other = &space->cells[i];
        if (memcmp(other->uuid, joined->uuid, sizeof other->uuid) == 0)
            return EXIT_DONE;
        if (strcmp(other->name, joined->name) == 0)
            return complain("%s and %s are homes in two different cells that are both called '%s', "
                            "and a name can mean only one; leave one of them out",
                            other->home, joined->home, joined->name);
    }
    if (space->cell_count == SPACE_CELLS_MAX)
        return complain("a name space has at most %u cells", SPACE_CELLS_MAX);
    struct space_cell *cell = space_add_cell(space);
    memcpy(cell->uuid, joined->uuid, sizeof cell->uuid);
    memcpy(cell->home, joined->home, sizeof cell->home);
    memcpy(cell->name, joined->name, sizeof cell->name);
    return EXIT_DONE;
}

static int add_home(struct space *space, const struct cell_home *home)
{
    struct joined_cell joined = {.name = ""};
    memcpy(joined.home, home->path, sizeof joined.home);
    memcpy(joined.uuid, home->file.uuid, sizeof joined.uuid);
    if (!cell_name_plain(home->file.name, joined.name))
        memcpy(joined.name, home->file.name, sizeof joined.name);
    return add_cell(space, &joined);
}

/* All that this machine has joined, that of the usual home first. */
static int add_joined(struct space *space)
{
    char usual[HOME_PATH_MAX];
    struct store_error error;
    struct joined_cell *cells = NULL;
    bool has_usual = resolve_home(NULL, usual, &error) == OK;
    uint32_t count = homes_list(has_usual ? usual : NULL, &cells);
    int code = EXIT_DONE;
    for (uint32_t i = 0; i < count && has_usual; i++)
        if (strcmp(cells[i].home, usual) == 0)
            code = add_cell(space, &cells[i]);
    for (uint32_t i = 0; i < count && code == EXIT_DONE; i++)
        code = add_cell(space, &cells[i]);
    free(cells);
    if (count == 0)
        return complain("this machine has joined no cell that this user may use; join one with: "
                        "pactfs join CODE");
    return code;
}

static int add_named(const struct arguments *arguments, struct space *space, const char *word)
{
    char plain[RECORD_NAME_MAX];
    struct store_error error = {""};
    const bool has_home = option_given(arguments, "--home");
    struct cell_home *home = has_home ? cell_home_find(arguments, NULL)
                                      : joined_find(&(struct joined_word){.cell = word}, &error);
    int code = EXIT_FAILED;
    if (!home && !has_home)
        complain("%s", error.text);
    else if (home && has_home &&
             !(cell_name_plain(word, plain) && homes_is_cell(&home->file, plain)))
        complain("the home %s is in the cell '%s', not in '%s'", home->path, home->file.name, word);
    else if (home)
        code = add_home(space, home);
    free(home);
    return code;
}

/* That of --cell, those of each --home, or all. */
static int find_cells(const struct arguments *arguments, struct space *space)
{
    int code = EXIT_DONE;
    if (space->one_cell)
        return add_named(arguments, space, option_value(arguments, "--cell"));
    if (!option_given(arguments, "--home"))
        return add_joined(space);
    for (unsigned i = 0; i < arguments->given_count && code == EXIT_DONE; i++)
        if (strcmp(arguments->given[i].option->name, "--home") == 0) {
            struct cell_home *home = cell_home_find(arguments, arguments->given[i].value);
            code = home ? add_home(space, home) : EXIT_FAILED;
            free(home);
        }
    return code;
}

static struct space *space_new(const struct arguments *arguments)
{
    struct space *space = zalloc(sizeof *space);
    pthread_mutex_init(&space->lock, NULL);
    space->allow_other = option_given(arguments, "--allow-other");
    static_assert(sizeof space->flags == MOUNT_FLAGS_MAX);
    mount_flags_given(arguments, space->flags);
    space->one_cell = option_given(arguments, "--cell");
    space->tree = space->device = -1;
    return space;
}

static void space_free(struct space *space)
{
    for (struct space_cell *cell = space->cells; cell < space->cells + space->cell_count; cell++) {
        for (uint32_t i = 0; i < cell->count; i++)
            free(cell->nodes[i]);
        free(cell->nodes);
    }
    free(space);
}

/* --- pactfs mount --all --- */

#define NAMES_WORDS (2 * SPACE_CELLS_MAX + 14)

/* The command line of the process that serves it, ended by NULL. */
static void process_words(const struct arguments *arguments, const struct space *space,
                          const char *words[NAMES_WORDS])
{
    static const char *const passed_on[] = {"--allow-other", "--nosuid",    "--nodev",  "--noexec",
                                            "--ino32",       "--read-only", "--notify", "--syncfs"};
    unsigned count = 0;
    words[count++] = "names";
    if (space->one_cell) {
        words[count++] = "--cell";
        words[count++] = option_value(arguments, "--cell");
    }
    for (uint32_t i = 0; i < space->cell_count && option_given(arguments, "--home"); i++) {
        words[count++] = "--home";
        words[count++] = space->cells[i].home;
    }
    for (size_t i = 0; i < sizeof passed_on / sizeof *passed_on; i++)
        if (option_given(arguments, passed_on[i]))
            words[count++] = passed_on[i];
    words[count++] = "--";
    words[count++] = space->dir;
    words[count] = NULL;
}

static bool is_served_by(const char *dir, const char *const *words);

/* A cell that was joined after the process had started may be missing. */
static bool is_mounted_as_asked(const struct space *space, const char *const *words)
{
    char path[HOME_PATH_MAX + sizeof space->cells[0].name];
    bool same = is_served_by(space->dir, words);
    for (uint32_t i = 0; i < space->cell_count && same && !space->one_cell; i++) {
        snprintf(path, sizeof path, "%s/%s", space->dir, space->cells[i].name);
        same = access(path, F_OK) == 0;
    }
    return same;
}

/* Apart: whoever restarts the service that ran this command must not end all volumes with it. */
static int start(const struct arguments *arguments, const struct space *space)
{
    const char *words[NAMES_WORDS];
    struct background process = {.words = words, .timeout_ms = START_MS, .apart = true};
    process_words(arguments, space, words);
    if (mount_is_point(space->dir))
        return is_mounted_as_asked(space, words)
                   ? EXIT_DONE
                   : complain(
                         "something is mounted at %s already; unmount it with: pactfs umount %s",
                         space->dir, shell_word(space->dir));
    json_t *answer = start_process(&process);
    int code =
        answer_ok(answer) ? EXIT_DONE
        : answer
            ? complain_answer(answer)
            : complain("the process of %s exited during start-up; its log is %s/mounts/names.log",
                       space->dir, space->cells[0].home);
    json_decref(answer);
    return code;
}

static int prepare(const struct arguments *arguments, struct space *space, bool *made)
{
    struct store_error error = {""};
    const char *word = arguments->words[0] ? arguments->words[0] : USUAL_DIR;
    int code = find_cells(arguments, space);
    if (code == EXIT_DONE && resolve_path(word, space->dir, &error) != OK)
        code = complain("%s", error.text);
    if (code == EXIT_DONE && strlen(space->dir) > HOME_PATH_MAX - 256)
        code = complain("the path of that directory is too long; choose a shorter one");
    for (uint32_t i = 0; i < space->cell_count && code == EXIT_DONE; i++)
        if (path_inside(space->cells[i].home, space->dir))
            code = complain("the home %s lies inside %s and would be hidden by it",
                            space->cells[i].home, space->dir);
    if (code == EXIT_DONE)
        code = make_mount_point(space->dir, made);
    return code;
}

/* fusermount3, which mounts for them, acts as root when it goes there. */
static int check_user(const struct arguments *arguments)
{
    return geteuid() == 0 || option_given(arguments, "--allow-other")
               ? EXIT_DONE
               : complain("mount --all needs root; another user needs --allow-other, and the line "
                          "user_allow_other in /etc/fuse.conf");
}

static int mount_all(const struct arguments *arguments)
{
    bool made = false;
    if (check_user(arguments) != EXIT_DONE)
        return EXIT_FAILED;
    struct space *space = space_new(arguments);
    int code = prepare(arguments, space, &made);
    if (code == EXIT_DONE)
        code = start(arguments, space);
    if (code != EXIT_DONE && made)
        rmdir(space->dir);
    for (uint32_t i = 0; i < space->cell_count && code == EXIT_DONE; i++)
        printf("the volumes of the cell '%s' are in %s%s%s\n", space->cells[i].name, space->dir,
               space->one_cell ? "" : "/", space->one_cell ? "" : space->cells[i].name);
    space_free(space);
    return code;
}

/* --- the process --- */

/* What it has to say goes to the first home, beside the logs of mounts. */
static void open_log(const struct space *space)
{
    char path[HOME_PATH_MAX + 32];
    snprintf(path, sizeof path, "%s/mounts", space->cells[0].home);
    mkdir(path, 0700);
    snprintf(path, sizeof path, "%s/mounts/names.log", space->cells[0].home);
    int fd = open(path, O_WRONLY | O_CREAT | O_TRUNC | O_APPEND | O_NOFOLLOW | O_CLOEXEC, 0600);
    if (fd < 0)
        return;
    dup2(fd, STDERR_FILENO);
    close(fd);
}

/* A descriptor for each volume. */
static void raise_files(void)
{
    struct rlimit files;
    if (getrlimit(RLIMIT_NOFILE, &files) != 0)
        return;
    files.rlim_cur = files.rlim_max;
    setrlimit(RLIMIT_NOFILE, &files);
}

int command_names(const struct arguments *arguments)
{
    struct store_error error = {""};
    const char *ready = option_value(arguments, "--ready-fd");
    struct space *space = space_new(arguments);
    bool made;
    prctl(PR_SET_NAME, "pactfs");
    if (space_inherit(space))
        return space_serve(space, -1);
    int ready_fd = ready ? ready_descriptor(ready) : -1;
    int code = find_cells(arguments, space);
    if (code == EXIT_DONE && resolve_path(arguments->words[0], space->dir, &error) != OK)
        code = complain("%s", error.text);
    if (code != EXIT_DONE)
        return code;
    if (option_given(arguments, "--autofs") && !space->one_cell && space_has_autofs())
        return space_serve_maps(space);
    if (make_mount_point(space->dir, &made) != EXIT_DONE)
        return EXIT_FAILED;
    if (ready)
        open_log(space);
    raise_files();
    return space_serve(space, ready_fd); /* threads may still look at `space` */
}

/* --- pactfs umount --- */

/* One volume of the name space. Sets *incomplete if it was unmounted, but lacks changes. */
static int unmount_volume(const char *dir, bool force, bool *incomplete)
{
    char home[HOME_PATH_MAX];
    struct mount_entry entry, left;
    if (!mounts_home_of(dir, home) || !mounts_find(home, dir, &entry))
        return EXIT_DONE; /* it has gone meanwhile, or ends with the rest */
    hint_home(home, false);
    json_t *answer = mounts_stop(home, &entry, force);
    /* The mount of an idle or deleted volume ends by itself, perhaps just now. */
    const bool is_gone = answer_ok(answer) || !mounts_find(home, dir, &left);
    int code = is_gone ? EXIT_DONE : complain_answer(answer);
    if (code == EXIT_DONE && mounts_report_missing(&entry, answer) != EXIT_DONE)
        *incomplete = true;
    json_decref(answer);
    return code;
}

/* Does a process of ours serve `dir`, which start() has given these words? */
static bool is_served_by(const char *dir, const char *const *words)
{
    char path[64];
    struct space_point *points;
    size_t length = 0;
    const bool ours = space_points_below(dir, &points) && strcmp(points[0].dir, dir) == 0 &&
                      points[0].pid && space_serves(&points[0]);
    snprintf(path, sizeof path, "/proc/%d/cmdline", ours ? points[0].pid : 0);
    char *line = ours ? whole_file_read(path, &length) : NULL;
    bool same = line != NULL;
    for (size_t at = line ? strlen(line) + 1 : 0; same && at < length; at += strlen(line + at) + 1)
        if (strcmp(line + at, "--ready-fd") == 0)
            at += strlen(line + at) + 1; /* and its value */
        else
            same = *words && strcmp(line + at, *words++) == 0;
    free(line);
    free(points);
    return same && !*words;
}

static int end_process(const struct space_point *point)
{
    const char *dir = point->dir;
    struct pollfd process = {.fd = (int)syscall(SYS_pidfd_open, point->pid, 0), .events = POLLIN};
    bool ours = process.fd >= 0 && space_serves(point);
    bool told = ours && syscall(SYS_pidfd_send_signal, process.fd, SIGTERM, NULL, 0) == 0;
    if (told)
        poll(&process, 1, END_MS);
    if (process.fd >= 0)
        close(process.fd);
    if (mount_clear_stale(dir) == OK && !mount_is_point(dir)) {
        printf("unmounted: %s\n", dir);
        return EXIT_DONE;
    }
    return told ? complain("%s is still mounted; as root: umount -l %s", dir, shell_word(dir))
                : complain("%s is recorded as served by process %d, which is not a PactFS process "
                           "that you may stop; as root: umount %s",
                           dir, point->pid, shell_word(dir));
}

/* An inner volume is mounted at a longer path than the one around it. */
static int by_length(const void *a, const void *b)
{
    return (int)strlen(((const struct space_point *)a)->dir) -
           (int)strlen(((const struct space_point *)b)->dir);
}

/* The inner volumes, or the others. Unmounting the former changes the table: they are also bound
 * elsewhere, and a look at such a path would mount them again. */
static int unmount_volumes(const struct arguments *arguments, const char *dir, bool inner,
                           bool *incomplete)
{
    struct space_point *points;
    const size_t count = space_points_below(dir, &points);
    int code = EXIT_DONE;
    if (count)
        qsort(points, count, sizeof *points, by_length);
    for (size_t i = count; i-- > 1 && code == EXIT_DONE;)
        if (inner == (strstr(points[i].dir + strlen(dir), "/" SPACE_INNER "/") != NULL))
            code =
                dry_run(arguments)
                    ? unmount_preview(arguments, points[i].dir)
                    : unmount_volume(points[i].dir, option_given(arguments, "--force"), incomplete);
    free(points);
    return code;
}

/* False: there is no name space at `dir`. */
static bool umount_all(const struct arguments *arguments, const char *dir, int *code)
{
    struct space_point *points;
    size_t count = space_points_below(dir, &points);
    pid_t pid = count && strcmp(points[0].dir, dir) == 0 ? points[0].pid : 0;
    bool incomplete = false;
    *code = pid ? unmount_volumes(arguments, dir, true, &incomplete) : EXIT_DONE;
    if (pid && *code == EXIT_DONE)
        *code = unmount_volumes(arguments, dir, false, &incomplete);
    if (pid && *code == EXIT_DONE)
        *code = dry_run(arguments) ? dry_run_report(arguments, NULL, "unmount %s", dir)
                                   : end_process(&points[0]);
    if (incomplete && *code == EXIT_DONE)
        *code = EXIT_FAILED;
    free(points);
    return pid != 0;
}

/* --- the commands --- */

static bool has_several_homes(const struct arguments *arguments)
{
    for (unsigned i = 0; i < arguments->given_count; i++)
        if (strcmp(arguments->given[i].option->name, "--home") == 0 &&
            strcmp(arguments->given[i].value, option_value(arguments, "--home")) != 0)
            return true;
    return false;
}

int command_mount_any(const struct arguments *arguments)
{
    bool all = option_given(arguments, "--all");
    static const char *const of_one[] = {"--at",    "--subdir", "--committed",
                                         "--fstab", "--create", "--owner"};
    for (size_t i = 0; all && i < sizeof of_one / sizeof *of_one; i++)
        if (option_given(arguments, of_one[i])) {
            complain("%s is for one volume, and cannot be combined with --all", of_one[i]);
            return EXIT_USAGE;
        }
    if (all && arguments->words[1]) {
        complain("--all takes only a directory: %s",
                 NEXT_COMMAND(arguments, .words = {arguments->words[1], NO_WORD}));
        return EXIT_USAGE;
    }
    if (option_given(arguments, "--cell") &&
        (!all || !arguments->words[0] || has_several_homes(arguments))) {
        complain("--cell mounts the tree of one cell; it needs --all, a directory, and one home");
        return EXIT_USAGE;
    }
    if (all && option_given(arguments, "--cache")) {
        complain("--cache is for one volume. Mount it once with that size, which is remembered");
        return EXIT_USAGE;
    }
    if (!all && has_several_homes(arguments)) {
        complain("--home is given twice, which only --all takes; leave one out");
        return EXIT_USAGE;
    }
    if (!all && !arguments->words[0]) {
        complain("an argument is missing; add --all, or name a volume and a directory: %s",
                 NEXT_COMMAND(arguments, .words = {"VOLUME", "DIR"}));
        return EXIT_USAGE;
    }
    return all ? mount_all(arguments) : command_mount(arguments);
}

int command_umount_any(const struct arguments *arguments)
{
    char dir[HOME_PATH_MAX];
    struct store_error error = {""};
    int code;
    const char *word = arguments->words[0];
    if (word && resolve_path(word, dir, &error) == OK && umount_all(arguments, dir, &code))
        return code;
    return command_umount(arguments);
}
