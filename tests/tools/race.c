/* SPDX-License-Identifier: MIT
 *
 * race.c: readers with open descriptors race against a writer, who is usually on another mount.
 *
 *   race append|overwrite|truncate|rename CHANGES WRITER_DIR READER_DIR [ANSWERS]
 *
 * The writer counts in shared memory the changes that it has begun and finished. An answer is a
 * read or stat that is checked against the last change that had finished when it began; it is stale
 * if it shows an older state. After each BURST of changes the writer waits for that burst's share
 * of ANSWERS, so the next change meets readers of cached pages. Exits with 1 after a stale answer
 * or an error, and with 77 if the file is never read through the page cache.
 */
#include <dirent.h>
#include <err.h>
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

#define READERS     3
#define WORDS       1500u /* of 8 bytes: several pages, the last one partial */
#define REPEATS     64u   /* reads of one reader in the same state */
#define BURST       4u
#define CACHE_TRIES 1200u
#define SKIPPED     77

enum change { APPEND, OVERWRITE, TRUNCATE, RENAME, CHANGES };
static const char *const names[CHANGES] = {"append", "overwrite", "truncate", "rename"};

struct score {
    _Atomic uint64_t begun, done, answers, wanted, stale, zeros;
    atomic_bool stop;
};

struct race {
    enum change change;
    const char *reader_dir;
    char written[PATH_MAX], temporary[PATH_MAX], read[PATH_MAX];
    struct score *score;
};

static int open_or_exit(const char *path, int flags)
{
    const int fd = open(path, flags | O_CLOEXEC, 0644);
    if (fd < 0)
        err(1, "%s", path);
    return fd;
}

static void pause_us(uint64_t us)
{
    usleep((useconds_t)us); /* lint: sleep-ok no verdict depends on it */
}

static uint64_t truncated_size(uint64_t version)
{
    return 8 * (1 + (version * UINT64_C(0x9e3779b97f4a7c15) >> 40) % WORDS);
}

static void fill(int fd, uint64_t version)
{
    uint64_t words[WORDS];
    for (uint32_t i = 0; i < WORDS; i++)
        words[i] = version;
    if (pwrite(fd, words, sizeof words, 0) != (ssize_t)sizeof words)
        err(1, "write");
}

static void make_change(const struct race *race, int fd, uint64_t version)
{
    race->score->begun = version;
    if (race->change == APPEND && write(fd, &version, sizeof version) != (ssize_t)sizeof version)
        err(1, "append");
    if (race->change == OVERWRITE) {
        /* The kernel drops pages by itself when the modification time changes. */
        const struct timespec long_ago[2] = {{.tv_sec = 1}, {.tv_sec = 1}};
        fill(fd, version);
        if (futimens(fd, long_ago) != 0)
            err(1, "futimens");
    }
    if (race->change == TRUNCATE && ftruncate(fd, (off_t)truncated_size(version)) != 0)
        err(1, "truncate");
    if (race->change == RENAME) {
        const int fresh = open_or_exit(race->temporary, O_WRONLY | O_CREAT);
        fill(fresh, version);
        if (close(fresh) != 0 || rename(race->temporary, race->written) != 0)
            err(1, "rename");
    }
    race->score->done = version;
}

/* A read that overlaps several truncations can end anywhere between their sizes. */
static bool is_stale_size(uint64_t size, uint64_t first, uint64_t last)
{
    bool smaller = false, larger = false;
    for (uint64_t version = first; version <= last; version++) {
        smaller = smaller || truncated_size(version) <= size;
        larger = larger || truncated_size(version) >= size;
    }
    return !smaller || !larger;
}

static bool is_stale(const struct race *race, const uint64_t *words, uint64_t size, uint64_t before)
{
    if (race->change == TRUNCATE)
        return is_stale_size(size, before, race->score->begun);
    if (race->change == APPEND) {
        for (uint64_t i = 1; i < size / 8; i++)
            race->score->zeros += words[i] == 0;
        return size < 8 || words[0] != before;
    }
    for (uint64_t i = 0; i < size / 8; i++)
        if (words[i] < before)
            return true;
    return size != sizeof *words * WORDS;
}

static void read_once(const struct race *race, int kept)
{
    uint64_t words[WORDS + 1];
    const uint64_t before = race->score->done;
    const int fd = race->change == RENAME ? open_or_exit(race->read, O_RDONLY) : kept;
    const off_t offset = race->change == APPEND ? (off_t)(8 * (before - 1)) : 0;
    const ssize_t size = pread(fd, words, sizeof words, offset);
    if (size < 0)
        err(1, "read");
    race->score->stale += is_stale(race, words, (uint64_t)size, before);
    race->score->answers++;
    if (fd != kept)
        close(fd);
}

/* Lookups and listings carry the size, too. */
static void look_around(const struct race *race)
{
    struct stat status;
    DIR *dir = opendir(race->reader_dir);
    const uint64_t before = race->score->done;
    if (!dir || stat(race->read, &status) != 0)
        err(1, "%s", race->read);
    const uint64_t size = (uint64_t)status.st_size;
    if (race->change == APPEND || race->change == TRUNCATE) {
        race->score->stale += race->change == APPEND
                                  ? size < 8 * before
                                  : is_stale_size(size, before, race->score->begun);
        race->score->answers++;
    }
    while (readdir(dir))
        ;
    closedir(dir);
}

static uint64_t progress(const struct race *race)
{
    return race->score->begun + race->score->done;
}

static _Noreturn void read_on(const struct race *race, int fd, bool curious)
{
    prctl(PR_SET_PDEATHSIG, SIGKILL);
    uint64_t version = 0, repeats = 0;
    for (uint64_t i = 1; !race->score->stop; i++) {
        /* Readers that spin while a change is slow would starve the mounts, and slow it further. */
        while (repeats >= REPEATS && version == progress(race) && !race->score->stop &&
               race->score->answers >= race->score->wanted)
            pause_us(200);
        repeats = version == progress(race) ? repeats + 1 : 0;
        version = progress(race);
        read_once(race, fd);
        if (repeats > REPEATS && i % 1024) /* the writer waits for answers */
            continue;
        if (curious && i % 8 == 0)
            look_around(race);
        if (i % 32 == 0) /* leaves the processors to the mounts, and shifts the phase */
            pause_us(truncated_size(i) % 200);
    }
    _exit(0);
}

/* Direct I/O leaves no page behind. */
static bool is_cached(int fd)
{
    unsigned char byte = 0, resident = 0;
    void *page = mmap(NULL, 1, PROT_READ, MAP_PRIVATE, fd, 0);
    if (page == MAP_FAILED || pread(fd, &byte, 1, 0) != 1 || mincore(page, 1, &resident) != 0)
        err(1, "mincore");
    munmap(page, 1);
    return resident & 1;
}

/* A file is cached once it has rested. */
static int open_cached(const char *path)
{
    for (uint32_t i = 0; i < CACHE_TRIES; i++) {
        const int fd = open_or_exit(path, O_RDONLY);
        if (is_cached(fd))
            return fd;
        close(fd);
        pause_us(100000);
    }
    errx(SKIPPED, "%s is not read through the page cache", path);
}

static bool has_ended_child(void)
{
    siginfo_t child = {0};
    return waitid(P_ALL, 0, &child, WEXITED | WNOHANG | WNOWAIT) != 0 || child.si_pid != 0;
}

static bool run(const struct race *race, uint64_t changes, uint64_t answers)
{
    const int flags = O_WRONLY | O_CREAT | O_EXCL | (race->change == APPEND ? O_APPEND : 0);
    const int writer = open_or_exit(race->written, flags);
    bool ended_well = true;
    make_change(race, writer, 1);
    const int reader = open_cached(race->read);
    for (int i = 0; i < READERS; i++) {
        const pid_t child = fork();
        if (child < 0)
            err(1, "fork");
        if (child == 0)
            read_on(race, reader, i == 0);
    }
    for (uint64_t version = 2; version <= changes && !has_ended_child(); version++) {
        const uint64_t reads = race->score->answers;
        make_change(race, writer, version);
        /* With write-back the writer could finish before a reader has had a turn. */
        while (version % 2 && race->score->answers < reads + READERS && !has_ended_child())
            pause_us(100);
        if (version % BURST == 0 || version == changes)
            race->score->wanted = answers * version / changes;
        while (race->score->answers < race->score->wanted && !has_ended_child())
            pause_us(2000);
        /* Most changes meet readers that wait; a few meet a lease, and pages at rest. */
        pause_us(truncated_size(version) % (version % 64 ? 400 : 30000));
    }
    race->score->stop = true;
    for (int status = 0; wait(&status) > 0;)
        ended_well = ended_well && status == 0;
    return ended_well;
}

int main(int count, char **words)
{
    struct race race = {0};
    const bool usable = count == 5 || count == 6;
    while (usable && race.change < CHANGES && strcmp(words[1], names[race.change]) != 0)
        race.change++;
    if (!usable || race.change == CHANGES)
        errx(
            2,
            "usage: race append|overwrite|truncate|rename CHANGES WRITER_DIR READER_DIR [ANSWERS]");
    race.reader_dir = words[4];
    snprintf(race.written, sizeof race.written, "%s/%s", words[3], words[1]);
    snprintf(race.temporary, sizeof race.temporary, "%s/%s.new", words[3], words[1]);
    snprintf(race.read, sizeof race.read, "%s/%s", words[4], words[1]);
    race.score =
        mmap(NULL, sizeof *race.score, PROT_READ | PROT_WRITE, MAP_SHARED | MAP_ANONYMOUS, -1, 0);
    if (race.score == MAP_FAILED)
        err(1, "mmap");
    const bool ended_well =
        run(&race, strtoull(words[2], NULL, 10), count == 6 ? strtoull(words[5], NULL, 10) : 0);
    printf("%s: %llu changes, %llu answers, %llu stale, %llu words of zeros\n", words[1],
           (unsigned long long)race.score->done, (unsigned long long)race.score->answers,
           (unsigned long long)race.score->stale, (unsigned long long)race.score->zeros);
    return ended_well && race.score->answers > 0 && race.score->stale == 0 ? 0 : 1;
}
