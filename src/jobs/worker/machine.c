/* SPDX-License-Identifier: MIT
 *
 * machine.c: what a worker offers: its options, and the state of its machine.
 */
#include <errno.h>
#include <fcntl.h>
#include <glob.h>
#include <poll.h>
#include <pwd.h>
#include <stdlib.h>
#include <sys/stat.h>
#include <sys/wait.h>
#include <time.h>
#include <unistd.h>

#include "admin/cell_client.h"
#include "admin/mounts.h"
#include "admin/volume_state.h"
#include "core/contract/duration.h"
#include "core/labels/labels.h"
#include "io/json.h"
#include "io/os/process.h"
#include "jobs/worker/worker.h"
#include "node/discovery/homes.h"

#define ASK_MS       1000
#define IDLE_AFTER_S 300u
#define SLOTS_MAX    256u

/* --- options --- */

static int allow_user(struct worker *worker, const char *word)
{
    const struct passwd *entry = getpwnam(word);
    char *end = NULL;
    unsigned long long uid = entry ? entry->pw_uid : strtoull(word, &end, 10);
    if (!entry && (word[0] < '0' || word[0] > '9' || *end || uid >= UINT32_MAX))
        return complain("--allow: this machine has no user '%s'; give a name or a number", word);
    if (geteuid() != 0 && uid != geteuid())
        return complain("--allow %s needs root: a job runs as its owner, so that it cannot read "
                        "the files of the worker's user",
                        word);
    fields_add_number(&worker->fixed, "user", uid);
    return EXIT_DONE;
}

static int allow_users(struct worker *worker, const char *list)
{
    char word[256];
    int code = EXIT_DONE;
    for (size_t len; code == EXIT_DONE && *(list += strspn(list, ", ")); list += len) {
        len = strcspn(list, ", ");
        snprintf(word, sizeof word, "%.*s", (int)len, list);
        code = allow_user(worker, word);
    }
    return code;
}

static void hide(struct worker *worker, const char *dir)
{
    char *path = dir ? realpath(dir, NULL) : NULL;
    if (path && path[1] && !fields_have(&worker->fixed, "hide", path))
        fields_add(&worker->fixed, "hide", path);
    free(path);
}

/* J4: these are hidden even where they lie in a directory that jobs see. */
static void hide_homes(struct worker *worker)
{
    const struct passwd *entry = getpwuid(geteuid());
    struct joined_cell *cells = NULL;
    char local[HOME_PATH_MAX];
    hide(worker, entry ? entry->pw_dir : NULL);
    hide(worker, getenv("HOME"));
    hide(worker, worker->scratch_path);
    if (worker->home)
        hide(worker, worker->home->path);
    else if (mounts_volume_at(worker->queue.volume.dir, local))
        hide(worker, local);
    uint32_t count = homes_list(NULL, &cells);
    for (uint32_t i = 0; i < count; i++)
        hide(worker, cells[i].home);
    free(cells);
}

static int add_bind(struct worker *worker, const char *word)
{
    char *path = realpath(word, NULL);
    int code = !path      ? complain("--bind %s: %s", word, strerror(errno))
               : !path[1] ? complain("--bind / would show jobs all of this machine")
                          : EXIT_DONE;
    if (code == EXIT_DONE)
        fields_add(&worker->fixed, "bind", path);
    free(path);
    return code;
}

static int read_options(struct worker *worker, const struct arguments *arguments)
{
    static const struct option_range slots = {"--slots", 1, SLOTS_MAX};
    const char *after = option_value(arguments, "--idle-after");
    const char *checkpoint = option_value(arguments, "--checkpoint");
    uint64_t after_ns = IDLE_AFTER_S * DURATION_S;
    worker->slots = 1;
    worker->busy_if = option_value(arguments, "--busy-if");
    worker->idle = option_given(arguments, "--idle") || after;
    worker->criu = checkpoint != NULL;
    if (!option_number(arguments, &slots, &worker->slots))
        return EXIT_FAILED;
    if (after && !duration_parse(after, &after_ns))
        return complain("--idle-after takes a time such as 30s or 5m, not '%s'", after);
    worker->idle_after_s = after_ns / DURATION_S;
    if (checkpoint && strcasecmp(checkpoint, JOB_CRIU) != 0)
        return complain("a worker takes only --checkpoint criu; a signal is named with each job");
    if (checkpoint && geteuid() != 0)
        return complain("--checkpoint criu needs root");
    for (unsigned i = 0; i < arguments->given_count; i++) {
        const char *name = arguments->given[i].option->name, *value = arguments->given[i].value;
        if ((!strcmp(name, "--allow") && allow_users(worker, value) != EXIT_DONE) ||
            (!strcmp(name, "--bind") && add_bind(worker, value) != EXIT_DONE))
            return EXIT_FAILED;
    }
    if (!fields_get(&worker->fixed, "user")[0])
        fields_add_number(&worker->fixed, "user", geteuid());
    return EXIT_DONE;
}

static int open_scratch(struct worker *worker)
{
    struct stat st;
    const char *top = getenv("TMPDIR");
    snprintf(worker->scratch_path, sizeof worker->scratch_path, "%s/pactfs-jobs-%u",
             top && top[0] == '/' ? top : "/var/tmp", geteuid());
    worker->scratch = dir_make(AT_FDCWD, worker->scratch_path, 0700);
    if (worker->scratch < 0 || fstat(worker->scratch, &st) != 0)
        return complain("%s cannot be made: %s. Set TMPDIR to another directory",
                        worker->scratch_path, strerror(errno));
    if (st.st_uid != geteuid() || (st.st_mode & 077))
        return complain("%s is not this user's alone. Remove it, or set TMPDIR",
                        worker->scratch_path);
    return EXIT_DONE;
}

static void find_names(struct worker *worker, const struct arguments *arguments)
{
    char dir[HOME_PATH_MAX], home[HOME_PATH_MAX], host[65] = "", noise[JOB_ID_LEN + 1];
    struct mount_entry entry;
    memcpy(dir, worker->queue.volume.dir, sizeof dir);
    if (mounts_above(arguments, dir, home, &entry))
        worker->home = cell_home_at(home);
    gethostname(host, sizeof host - 1);
    host[strcspn(host, "./")] = 0;
    add_machine_name(&worker->fixed, "node", worker->home ? worker->home->file.self : host);
    queue_new_id(noise);
    snprintf(worker->id, sizeof worker->id, "%.100s.%s", fields_get(&worker->fixed, "node"),
             noise + JOB_ID_LEN - 5);
}

int machine_configure(struct worker *worker, const struct arguments *arguments)
{
    if (read_options(worker, arguments) != EXIT_DONE)
        return EXIT_USAGE;
    if (open_scratch(worker) != EXIT_DONE ||
        queue_open(&worker->queue, arguments->words[0], QUEUE_SERVE) != EXIT_DONE)
        return EXIT_FAILED;
    find_names(worker, arguments);
    hide_homes(worker);
    return EXIT_DONE;
}

/* --- mounts, labels and replicas --- */

const char *machine_mount(const struct worker *worker, const char *uuid)
{
    for (uint32_t i = 0; i < worker->mounts.count; i++)
        if (strncmp(worker->mounts.list[i].value, uuid, JOB_UUID_LEN) == 0)
            return worker->mounts.list[i].value + JOB_UUID_LEN + 1;
    return NULL;
}

/* `before`: the answer if the cell gives none. */
static bool answers_reads(const struct worker *worker, const struct mounted_volume *volume,
                          bool before)
{
    char home[HOME_PATH_MAX];
    struct contract contract;
    if (!worker->home)
        return before || mounts_volume_at(volume->dir, home);
    if (!worker->home->file.node)
        return false;
    json_t *answer =
        cell_ask(worker->home, cell_request("volume-show", "volume", volume->uuid), ASK_MS);
    bool any = volume_contract(answer, &contract) &&
               (contract_reads_any(&contract) || contract_reads_here(&contract));
    const json_t *replicas = json_object_get(answer, "replicas");
    bool near = !answer_ok(answer) && before;
    for (size_t i = 0; i < json_array_size(replicas); i++) {
        const json_t *replica = json_array_get(replicas, i);
        const char *part = answer_text(replica, "part");
        if (answer_number(replica, "node") == worker->home->file.node)
            near = strcmp(part, "primary") == 0 || (any && strcmp(part, "witness") != 0);
    }
    json_decref(answer);
    return near;
}

static void add_labels(const struct worker *worker, struct fields *machine)
{
    struct text labels = {0}, word = {0};
    const char *key;
    json_t *value;
    if (!worker->home || !worker->home->file.node)
        return;
    json_t *answer =
        cell_ask(worker->home, cell_request("labels", "node", worker->home->file.self), ASK_MS);
    json_object_foreach(json_object_get(answer, "labels"), key, value)
    {
        text_clear(&word);
        text_add(&word, "%s=%s", key, json_is_string(value) ? json_string_value(value) : "");
        labels_change(&labels, word.data, NULL);
    }
    fields_add(machine, "labels",
               answer_ok(answer) ? text_string(&labels) : fields_get(&worker->machine, "labels"));
    json_decref(answer);
    text_free(&labels);
    text_free(&word);
}

static void add_mount(struct worker *worker, const struct mounted_volume *volume)
{
    struct text mount = {0};
    text_add(&mount, "%s %s", volume->uuid, volume->dir);
    if (!machine_mount(worker, volume->uuid))
        fields_add(&worker->mounts, "mount", mount.data);
    text_free(&mount);
}

/* Each mount is asked once: one that hangs would hold up the worker. */
static bool identify(const struct worker *worker, const char *identity, const char *dir,
                     struct mounted_volume *out)
{
    for (uint32_t i = 0; i < worker->asked.count; i++) {
        const char *known = worker->asked.list[i].value;
        if (strcmp(known + JOB_UUID_LEN + 1, identity) != 0)
            continue;
        *out = (struct mounted_volume){0};
        memcpy(out->uuid, known, JOB_UUID_LEN);
        snprintf(out->dir, sizeof out->dir, "%s", dir);
        return true;
    }
    return volume_holding(dir, out);
}

/* Only when the mount table has changed (proc(5)). */
static void find_mounts(struct worker *worker)
{
    struct fields dirs = {0}, identities = {0}, asked = {0};
    struct text known = {0};
    struct mounted_volume volume;
    if (!worker->mounts.count)
        worker->mount_table = open("/proc/self/mounts", O_RDONLY | O_CLOEXEC);
    else if (poll(&(struct pollfd){worker->mount_table, POLLPRI, 0}, 1, 0) <= 0)
        return;
    fields_free(&worker->mounts);
    add_mount(worker, &worker->queue.volume);
    volume_mount_points(&dirs, &identities);
    for (uint32_t i = 0; i < dirs.count; i++) {
        if (!identify(worker, identities.list[i].value, dirs.list[i].value, &volume))
            continue;
        add_mount(worker, &volume);
        text_clear(&known);
        text_add(&known, "%s %s", volume.uuid, identities.list[i].value);
        fields_add(&asked, "mount", known.data);
    }
    fields_free(&worker->asked);
    worker->asked = asked;
    text_free(&known);
    fields_free(&identities);
    fields_free(&dirs);
}

void machine_look(struct worker *worker)
{
    struct fields machine = {0};
    find_mounts(worker);
    for (uint32_t i = 0; i < worker->mounts.count; i++) {
        struct mounted_volume volume = {0};
        memcpy(volume.uuid, worker->mounts.list[i].value, JOB_UUID_LEN);
        snprintf(volume.dir, sizeof volume.dir, "%s",
                 worker->mounts.list[i].value + JOB_UUID_LEN + 1);
        fields_add(&machine, "volume", volume.uuid);
        if (answers_reads(worker, &volume, fields_have(&worker->machine, "near", volume.uuid)))
            fields_add(&machine, "near", volume.uuid);
    }
    add_labels(worker, &machine);
    fields_free(&worker->machine);
    worker->machine = machine;
}

/* --- the machine's user --- */

/* A terminal's access time is that of its last input, to within 8 s; w(1) reads the same. */
static bool terminal_used(uint64_t within_s)
{
    glob_t found;
    struct stat st;
    bool used = false;
    time_t now = time(NULL);
    if (glob("/dev/{tty,pts/}[0-9]*", GLOB_BRACE | GLOB_NOSORT, NULL, &found) != 0)
        return false;
    for (size_t i = 0; i < found.gl_pathc && !used; i++)
        used = stat(found.gl_pathv[i], &st) == 0 && now - st.st_atime < (time_t)within_s;
    globfree(&found);
    return used;
}

const char *machine_in_use(const struct worker *worker)
{
    const char *const words[] = {"sh", "-c", worker->busy_if, NULL};
    if (worker->idle && terminal_used(worker->idle_after_s))
        return "a terminal is in use (--idle)";
    if (!worker->busy_if)
        return NULL;
    int status = process_run(words, (struct streams){PROCESS_NULL, PROCESS_NULL, PROCESS_KEEP});
    if (status == 0)
        return "the machine is in use (--busy-if)";
    return status < 0 || !WIFEXITED(status) || WEXITSTATUS(status) >= 126
               ? "the command of --busy-if cannot be run"
               : NULL;
}
