/* SPDX-License-Identifier: MIT
 *
 * race_names.c: path lookups and listings race against changes of names.
 *
 *   race_names DIRECTORIES WRITER_DIR READER_DIR WITNESS_DIR
 *
 * The kernel caches names only in directories that have rested, so each directory is changed once.
 * A change is done when the writer's call has returned, or the witness has seen it. A call that
 * began after that must show the new state, and one that ended before the change began the old one.
 * Only these count as answers. Exits with 1 after a stale answer or an error.
 */
#include <dirent.h>
#include <err.h>
#include <errno.h>
#include <fcntl.h>
#include <limits.h>
#include <signal.h>
#include <stdatomic.h>
#include <stdbool.h>
#include <stdint.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/mman.h>
#include <sys/prctl.h>
#include <sys/stat.h>
#include <sys/wait.h>
#include <unistd.h>

#define READERS 3u
#define REPEATS 200u /* passes of one reader in the same state */
#define REST_US 2100000u

/* A state is the size of each file; 0: it is missing. */
enum { OLD, OTHER, NEW, NAMES };
static const char *const names[NAMES] = {"old", "other", "new"};
static const off_t before[NAMES] = {1, 2, 0};

enum change { UNLINK, LINK, RENAME, REPLACE, EXCHANGE, CHANGES };
static const off_t after[CHANGES][NAMES] = {[UNLINK] = {0, 2, 0},
                                            [LINK] = {1, 2, 2},
                                            [RENAME] = {0, 2, 1},
                                            [REPLACE] = {2, 0, 0},
                                            [EXCHANGE] = {2, 1, 0}};

/* Directories are numbered from 1. */
struct score {
    _Atomic uint32_t current, begun, done;
    _Atomic uint32_t checked[READERS]; /* the last directory that was read after its change */
    _Atomic uint64_t answers, stale;
    atomic_bool stop, failed;
};

static struct score *score;

static void pause_us(uint32_t us)
{
    usleep(us); /* lint: sleep-ok no verdict depends on it */
}

static const char *path_of(char path[PATH_MAX], const char *top, uint32_t dir, const char *name)
{
    snprintf(path, PATH_MAX, "%s/%u/%s", top, dir, name);
    return path;
}

static off_t size_of(const char *top, uint32_t dir, uint32_t name)
{
    char path[PATH_MAX];
    struct stat status;
    if (stat(path_of(path, top, dir, names[name]), &status) == 0)
        return status.st_size;
    if (errno != ENOENT)
        err(1, "%s", path);
    return 0;
}

/* The kernel drops a listing by itself when the modification time changes. */
static void backdate(const char *top, uint32_t dir)
{
    char path[PATH_MAX];
    const struct timespec long_ago[2] = {{.tv_sec = 1}, {.tv_sec = 1}};
    if (utimensat(AT_FDCWD, path_of(path, top, dir, ""), long_ago, 0) != 0)
        err(1, "%s", path);
}

static void prepare(const char *top, uint32_t dir)
{
    char path[PATH_MAX];
    if (mkdir(path_of(path, top, dir, ""), 0755) != 0)
        err(1, "%s", path);
    for (uint32_t name = OLD; name <= OTHER; name++) {
        const int fd = creat(path_of(path, top, dir, names[name]), 0644);
        if (fd < 0 || ftruncate(fd, before[name]) != 0 || close(fd) != 0)
            err(1, "%s", path);
    }
    backdate(top, dir);
}

static void make_change(const char *top, uint32_t dir)
{
    char paths[NAMES][PATH_MAX];
    const enum change change = dir % CHANGES;
    for (uint32_t name = 0; name < NAMES; name++)
        path_of(paths[name], top, dir, names[name]);
    score->begun = dir;
    const int result = change == UNLINK    ? unlink(paths[OLD])
                       : change == LINK    ? link(paths[OTHER], paths[NEW])
                       : change == RENAME  ? rename(paths[OLD], paths[NEW])
                       : change == REPLACE ? rename(paths[OTHER], paths[OLD])
                                           : renameat2(AT_FDCWD, paths[OLD], AT_FDCWD, paths[OTHER],
                                                       RENAME_EXCHANGE);
    if (result != 0)
        err(1, "changing %s", paths[OLD]);
    score->done = dir;
    backdate(top, dir);
}

static void judge(const char *what, uint32_t dir, bool stale)
{
    score->answers++;
    if (stale && score->stale++ < 10)
        warnx("stale: %s in directory %u, change %u", what, dir, dir % CHANGES);
}

static void list(DIR *stream, uint32_t dir)
{
    const bool done = score->done >= dir;
    bool found[NAMES] = {false}, stale = false;
    rewinddir(stream);
    for (const struct dirent *entry; (entry = readdir(stream));)
        for (uint32_t name = 0; name < NAMES; name++)
            found[name] = found[name] || strcmp(entry->d_name, names[name]) == 0;
    for (uint32_t name = 0; name < NAMES; name++)
        stale = stale || found[name] != (after[dir % CHANGES][name] != 0);
    if (done)
        judge("the listing", dir, stale);
}

/* Reader 0 keeps the directory open, reader 1 opens it for each listing, reader 2 does not list. */
static void read_directory(const char *top, uint32_t dir, uint32_t reader)
{
    char path[PATH_MAX];
    DIR *stream = NULL;
    bool was_done = false;
    for (uint32_t repeats = 0; score->current == dir && !score->stop; repeats++) {
        const bool done = score->done >= dir;
        repeats = done == was_done ? repeats : 0;
        was_done = done;
        if (repeats >= REPEATS)
            pause_us(500);
        for (uint32_t name = 0; name < NAMES; name++) {
            const bool late = score->done >= dir;
            const off_t size = size_of(top, dir, name);
            if (late || score->begun < dir)
                judge(names[name], dir, size != (late ? after[dir % CHANGES] : before)[name]);
        }
        if (reader < 2 && !stream && !(stream = opendir(path_of(path, top, dir, ""))))
            err(1, "%s", path);
        if (stream)
            list(stream, dir);
        if (reader == 1 && closedir(stream) == 0)
            stream = NULL;
        if (done && repeats >= 2)
            score->checked[reader] = dir;
    }
    if (stream)
        closedir(stream);
}

static void witness(const char *top, uint32_t dir)
{
    const uint32_t name = dir % CHANGES == LINK ? NEW : OLD;
    uint32_t previous = dir - 1;
    if (score->done < dir && size_of(top, dir, name) != before[name])
        atomic_compare_exchange_strong(&score->done, &previous, dir);
    pause_us(50);
}

static void on_exit_of_child(int code, void *unused)
{
    (void)unused;
    score->failed = score->failed || code != 0;
}

/* The process after the readers is the witness. */
static void start(uint32_t process, const char *top)
{
    const pid_t child = fork();
    if (child < 0)
        err(1, "fork");
    if (child > 0)
        return;
    prctl(PR_SET_PDEATHSIG, SIGKILL);
    on_exit(on_exit_of_child, NULL);
    while (!score->stop) {
        if (process < READERS)
            read_directory(top, score->current, process);
        else
            witness(top, score->current);
    }
    exit(0);
}

int main(int count, char **words)
{
    if (count != 5)
        errx(2, "usage: race_names DIRECTORIES WRITER_DIR READER_DIR WITNESS_DIR");
    const uint32_t directories = (uint32_t)strtoul(words[1], NULL, 10);
    score = mmap(NULL, sizeof *score, PROT_READ | PROT_WRITE, MAP_SHARED | MAP_ANONYMOUS, -1, 0);
    if (score == MAP_FAILED)
        err(1, "mmap");
    /* Through the readers' mount: their first lookup then revalidates an entry, without a lock. */
    for (uint32_t dir = 1; dir <= directories; dir++)
        prepare(words[3], dir);
    pause_us(REST_US);
    score->current = 1;
    for (uint32_t process = 0; process <= READERS; process++)
        start(process, words[process < READERS ? 3 : 4]);
    for (uint32_t dir = 1; dir <= directories && !score->failed; dir++) {
        score->current = dir;
        pause_us(dir * 7919 % (dir % 2 ? 600 : 6000)); /* among the first lookups, or after them */
        make_change(words[2], dir);
        for (uint32_t reader = 0; reader < READERS; reader++)
            while (score->checked[reader] < dir && !score->failed)
                pause_us(200);
    }
    score->stop = true;
    for (int status = 0; wait(&status) > 0;)
        score->failed = score->failed || status != 0;
    printf("names: %u changes, %llu answers, %llu stale\n", score->done,
           (unsigned long long)score->answers, (unsigned long long)score->stale);
    return score->failed || score->stale ? 1 : 0;
}
