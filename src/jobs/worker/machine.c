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
#include <sys/statvfs.h>
#include <sys/wait.h>
#include <time.h>
#include <unistd.h>

#include "admin/cell_client.h"
#include "admin/mounts.h"
#include "admin/resolve.h"
#include "admin/volume_state.h"
#include "core/contract/duration.h"
#include "core/labels/labels.h"
#include "io/json.h"
#include "io/os/process.h"
#include "jobs/worker/worker.h"

#define ASK_MS       1000
#define IDLE_AFTER_S 300u
#define LOST_AFTER_S 30u
#define FULL_BYTES   (64u << 10) /* a disk with less free space is full */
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

/* J4: these are hidden even where they lie in a directory that jobs see. Other homes are searched
 * for each job. */
static void hide_homes(struct worker *worker)
{
    const struct passwd *entry = getpwuid(geteuid());
    char local[HOME_PATH_MAX];
    hide(worker, entry ? entry->pw_dir : NULL);
    hide(worker, getenv("HOME"));
    hide(worker, worker->scratch_path);
    if (worker->home)
        hide(worker, worker->home->path);
    else if (mounts_volume_at(worker->queue.volume.dir, local))
        hide(worker, local);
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
    const char *lost = option_value(arguments, "--lost-after");
    uint64_t after_ns = IDLE_AFTER_S * DURATION_S, lost_ns = LOST_AFTER_S * DURATION_S;
    worker->slots = 1;
    worker->busy_if = option_value(arguments, "--busy-if");
    worker->idle = option_given(arguments, "--idle") || after;
    worker->criu = checkpoint != NULL;
    if (!option_number(arguments, &slots, &worker->slots))
        return EXIT_FAILED;
    if (after && !duration_parse(after, &after_ns))
        return complain("--idle-after takes a time such as 30s or 5m, not '%s'", after);
    worker->idle_after_s = after_ns / DURATION_S;
    if (lost && !duration_parse(lost, &lost_ns))
        return complain("--lost-after takes a time such as 30s or 5m, not '%s'", lost);
    worker->lost_after_ms = lost_ns / DURATION_MS;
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

/* Anew each time, since a cleaner of temporary files may have removed it. */
static enum err open_scratch(struct worker *worker, struct store_error *error)
{
    struct stat st;
    file_close(&worker->scratch);
    worker->scratch = dir_make(AT_FDCWD, worker->scratch_path, 0700);
    if (worker->scratch < 0 || fstat(worker->scratch, &st) != 0)
        return err_say(error, ERR_IO,
                       "%.300s cannot be created: %s. Set TMPDIR to another directory",
                       worker->scratch_path, strerror(errno));
    if (st.st_uid == geteuid() && !(st.st_mode & 077))
        return OK;
    file_close(&worker->scratch);
    return err_say(error, ERR_ACCES, "other users have access to %.300s. Remove it, or set TMPDIR",
                   worker->scratch_path);
}

/* Without access to the home, the mount is asked. */
static void add_node_name(struct worker *worker)
{
    char host[65] = "", home[HOME_PATH_MAX];
    struct fields node = {0};
    gethostname(host, sizeof host - 1);
    host[strcspn(host, "./")] = 0;
    if (!worker->home && !volume_node(worker->queue.volume.dir, &node) &&
        !mounts_volume_at(worker->queue.volume.dir, home))
        worker_log(
            "this worker is named after its host, and has no labels: it cannot read the home "
            "of the mount, and the mount does not name a node");
    const char *name = worker->home ? worker->home->file.self : fields_get(&node, "node");
    add_machine_name(&worker->fixed, "node", name[0] ? name : host);
    fields_free(&node);
}

static void find_names(struct worker *worker, const struct arguments *arguments)
{
    char noise[JOB_ID_LEN + 1];
    struct volume_ref ref;
    struct store_error why;
    if (volume_find(arguments, worker->queue.volume.dir, RESOLVE_FILE | RESOLVE_OFFLINE, &ref,
                    &why) == OK &&
        ref.mount.id[0])
        worker->home = cell_home_at(ref.home);
    volume_ref_free(&ref);
    add_node_name(worker);
    queue_new_id(noise);
    snprintf(worker->id, sizeof worker->id, "%.100s.%s", fields_get(&worker->fixed, "node"),
             noise + JOB_ID_LEN - 5);
}

int machine_configure(struct worker *worker, const struct arguments *arguments)
{
    struct store_error error = {""};
    const char *top = getenv("TMPDIR");
    if (read_options(worker, arguments) != EXIT_DONE)
        return EXIT_USAGE;
    top = top && top[0] == '/' ? top : "/var/tmp";
    snprintf(worker->scratch_path, sizeof worker->scratch_path, "%s/pactfs-jobs-%u", top,
             geteuid());
    snprintf(worker->kept_path, sizeof worker->kept_path, "%s/pactfs-kept-%u", top, geteuid());
    worker->scratch = -1;
    if (open_scratch(worker, &error) != OK)
        return complain("%s", error.text);
    if (queue_open(&worker->queue, arguments->words[0], QUEUE_SERVE) != EXIT_DONE)
        return EXIT_FAILED;
    find_names(worker, arguments);
    hide_homes(worker);
    system_find_shown(worker);
    return EXIT_DONE;
}

/* --- mounts, labels and replicas --- */

static bool mount_answers_reads(const struct mounted_volume *volume, bool before)
{
    char home[HOME_PATH_MAX];
    struct fields node;
    if (!volume_node(volume->dir, &node))
        return before || mounts_volume_at(volume->dir, home);
    bool near = fields_number(&node, "near") != 0;
    fields_free(&node);
    return near;
}

/* `before`: the answer if the cell gives none. */
static bool answers_reads(const struct worker *worker, const struct mounted_volume *volume,
                          bool before)
{
    struct contract contract;
    if (!worker->home)
        return mount_answers_reads(volume, before);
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
    if (!worker->home) {
        struct fields node;
        if (volume_node(worker->queue.volume.dir, &node))
            fields_add(machine, "labels", fields_get(&node, "labels"));
        fields_free(&node);
    }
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

/* Each mount is asked once: one that hangs would hold up the worker. */
static bool identify(struct worker *worker, struct mounted_volume *mount)
{
    struct store_error why;
    for (uint32_t i = 0; i < worker->mounts.count; i++)
        if (strcmp(worker->mounts.list[i].identity, mount->identity) == 0) {
            memcpy(mount->uuid, worker->mounts.list[i].uuid, sizeof mount->uuid);
            return true;
        }
    if (fields_have(&worker->unfenced, "mount", mount->identity) || !volume_ask_uuid(mount))
        return false;
    if (mount->read_only || volume_check_fence(mount->dir, &why) == OK)
        return true;
    fields_add(&worker->unfenced, "mount", mount->identity);
    worker_log("jobs do not get this volume: %s", why.text);
    return false;
}

/* Only when the mount table has changed (proc(5)). */
static void find_mounts(struct worker *worker)
{
    struct mounted_volumes all, known = {0};
    if (!worker->mounts.count)
        worker->mount_table = open("/proc/self/mounts", O_RDONLY | O_CLOEXEC);
    else if (poll(&(struct pollfd){worker->mount_table, POLLPRI, 0}, 1, 0) <= 0)
        return;
    volumes_add(&known, &worker->queue.volume);
    volumes_list(&all);
    for (uint32_t i = 0; i < all.count; i++)
        if (strcmp(all.list[i].identity, worker->queue.volume.identity) != 0 &&
            identify(worker, &all.list[i]))
            volumes_add(&known, &all.list[i]);
    volumes_free(&all);
    volumes_free(&worker->mounts);
    worker->mounts = known;
}

static bool is_first_of_volume(const struct mounted_volumes *mounts, uint32_t which)
{
    for (uint32_t i = 0; i < which; i++)
        if (strcmp(mounts->list[i].uuid, mounts->list[which].uuid) == 0)
            return false;
    return true;
}

void machine_look(struct worker *worker)
{
    struct fields machine = {0};
    struct text value = {0};
    find_mounts(worker);
    for (uint32_t i = 0; i < worker->mounts.count; i++) {
        const struct mounted_volume *mount = &worker->mounts.list[i];
        text_clear(&value);
        text_add(&value, "%s %s %s", mount->uuid, mount->read_only ? "ro" : "rw", mount->subdir);
        fields_add(&machine, "mount", value.data);
        if (!mount->subdir[0] && !fields_have(&machine, "volume", mount->uuid))
            fields_add(&machine, "volume", mount->uuid);
        if (is_first_of_volume(&worker->mounts, i) &&
            answers_reads(worker, mount, fields_have(&worker->machine, "near", mount->uuid)))
            fields_add(&machine, "near", mount->uuid);
    }
    add_labels(worker, &machine);
    text_free(&value);
    fields_free(&worker->machine);
    worker->machine = machine;
}

/* --- faults --- */

enum err machine_check_disk(const struct worker *worker, struct store_error *error)
{
    struct statvfs disk;
    if (fstatvfs(worker->scratch, &disk) != 0 ||
        (disk.f_bavail * disk.f_frsize >= FULL_BYTES && (!disk.f_files || disk.f_favail)))
        return OK;
    return err_say(error, ERR_NOSPC, "the worker's disk is full (%.300s)", worker->scratch_path);
}

enum err machine_check(struct worker *worker, struct store_error *error)
{
    enum err err = queue_check_mount(&worker->queue, error);
    if (err == OK)
        err = volume_check_fence(worker->queue.volume.dir, error);
    if (err == OK)
        err = open_scratch(worker, error);
    return err == OK ? machine_check_disk(worker, error) : err;
}

enum err machine_prepare(struct worker *worker, struct store_error *error)
{
    enum err err = machine_check(worker, error);
    find_mounts(worker);
    return err == OK ? system_find_hidden(worker, error) : err;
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
