/* SPDX-License-Identifier: MIT
 *
 * program.c: see program.h.
 */
#include "io/etcd/program.h"

#include <fcntl.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#include "core/base/bytes.h"
#include "io/etcd/etcd.h"
#include "io/os/process.h"

#define PLACES 4u

/* --- candidates --- */

/* "": unknown. */
static void own_folder(char out[ETCD_PATH_MAX])
{
    ssize_t length = readlink("/proc/self/exe", out, ETCD_PATH_MAX - 1);
    char *slash = length > 0 ? memrchr(out, '/', (size_t)length) : NULL;
    *(slash ? slash : out) = 0;
}

/* EP3. False: that place has none. */
static bool find_in_place(const char *name, unsigned place, char out[ETCD_PATH_MAX])
{
    char beside[ETCD_PATH_MAX];
    const char *const places[PLACES] = {"/usr/local/bin", beside, "/usr/bin", "/bin"};
    own_folder(beside);
    if (strchr(name, '/')) {
        snprintf(out, ETCD_PATH_MAX, "%s", name);
        return place == 0 && access(out, X_OK) == 0;
    }
    return places[place][0] &&
           snprintf(out, ETCD_PATH_MAX, "%s/%s", places[place], name) < (int)ETCD_PATH_MAX &&
           access(out, X_OK) == 0;
}

uint64_t etcd_program_fingerprint(const char *name)
{
    char path[ETCD_PATH_MAX];
    struct stat st;
    uint64_t print = 0;
    for (unsigned place = 0; place < PLACES; place++)
        if (find_in_place(name, place, path) && stat(path, &st) == 0) {
            const uint64_t file[] = {place, st.st_ino, (uint64_t)st.st_ctime};
            print = checksum64(file, sizeof file, print) | 1;
        }
    return print;
}

/* By its "etcd Version: 3.6.4". */
static void ask_version(struct etcd_program *program)
{
    static char name[] = "etcd", option[] = "--version", path[] = "PATH=/usr/bin:/bin";
    char *const arguments[] = {name, option, NULL}, *const environment[] = {path, NULL};
    char said[256] = "";
    int ends[2];
    if (pipe2(ends, O_CLOEXEC) < 0)
        return;
    pid_t pid = _Fork(); /* libuv's handler of fork would close these descriptors as its own */
    if (pid == 0) {
        dup2(ends[1], 1);
        execve(program->path, arguments, environment);
        _exit(127);
    }
    close(ends[1]);
    size_t used = 0;
    for (ssize_t got; (got = read(ends[0], said + used, sizeof said - 1 - used)) > 0;)
        used += (size_t)got;
    close(ends[0]);
    if (pid > 0)
        process_wait(pid);
    const char *first = strchr(said, '.'), *second = first ? strchr(first + 1, '.') : NULL;
    program->version = etcd_version_read(said);
    program->patch = second ? (uint32_t)strtoul(second + 1, NULL, 10) : 0;
}

/* --- the choice --- */

/* EP1. The step to another major version is left to etcd. */
static bool skips_version(uint32_t version, struct etcd_stored stored)
{
    return version / 100 == stored.version / 100 && version > stored.version + 1;
}

static bool fits(uint32_t version, struct etcd_stored stored)
{
    return version && version >= stored.version && !skips_version(version, stored) &&
           !(version >= 306 && stored.version == 305 && stored.learners > 1); /* EP2 */
}

void etcd_program_choose(const char *name, struct etcd_stored stored, struct etcd_program *out)
{
    *out = (struct etcd_program){.fits = false};
    for (unsigned place = 0; place < PLACES && !out->fits; place++) {
        struct etcd_program one = {.fits = false};
        if (!find_in_place(name, place, one.path))
            continue;
        ask_version(&one);
        one.fits = fits(one.version, stored);
        if (one.fits || !out->path[0])
            *out = one;
    }
}

const char *etcd_program_advice(const struct etcd_program *program, struct etcd_stored stored,
                                char out[ETCD_ADVICE_MAX])
{
    const bool is_older = program->version < stored.version;
    const bool skips = skips_version(program->version, stored);
    const uint32_t needed = stored.version + skips;
    snprintf(out, ETCD_ADVICE_MAX,
             "%.200s is etcd %u.%u, and the registry's data is of %u.%u: %s. Install the latest "
             "etcd %u.%u as /usr/local/bin/etcd%s",
             program->path, program->version / 100, program->version % 100, stored.version / 100,
             stored.version % 100,
             is_older ? "etcd cannot go back"
             : skips  ? "etcd upgrades one minor version at a time"
                      : "it has voters stored as learners",
             needed / 100, needed % 100, is_older ? "" : ", until all members have run on it");
    return out;
}

bool etcd_stores_false_learners(const struct etcd_program *program, struct etcd_stored stored)
{
    const bool forgets = program->version == 305 && program->patch >= 1 && program->patch <= 19;
    return stored.learners > (forgets ? 0 : 1);
}
