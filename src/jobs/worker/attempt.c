/* SPDX-License-Identifier: MIT
 *
 * attempt.c: one attempt at a job, from fencing the previous one to the rename that ends it
 * (core/jobs/state.h). It touches the job's files with the owner's rights, never with root's.
 */
#include <errno.h>
#include <fcntl.h>
#include <poll.h>
#include <stdlib.h>
#include <sys/signalfd.h>
#include <sys/stat.h>
#include <sys/xattr.h>
#include <unistd.h>

#include "admin/hint.h"
#include "admin/wait.h"
#include "core/base/assert.h"
#include "core/fs/quota.h"
#include "io/os/clock.h"
#include "jobs/worker/worker.h"

#define POLL_MS   200
#define REFUTE_MS 1000u /* between two looks whether it still has the lock */
#define SAVE_S    60u   /* for a program to write its checkpoint */
#define RETRY_S   60u   /* after a failed checkpoint on a machine that is in use */
#define FENCES    8     /* more attempts than this at a time are not a worker's doing */
#define PIPE_MAX  (1u << 20)
#define HEAD_MAX  4096 /* of each stream stays when the output has filled the volume */
#define ROOM_S    10u  /* for that space to come back */

enum phase {
    PHASE_RESTORING,
    PHASE_RUNNING,
    PHASE_SAVING,
    PHASE_TERMINATING, /* it was cancelled or has exceeded a limit; init ends its processes */
    PHASE_ENDED,       /* it has been renamed, or has to be left to the next worker */
};

struct attempt {
    const struct worker *worker;
    struct job *job;
    struct attempt_report *report;
    uint32_t number;
    char name[JOB_NAME_MAX];
    int lock, dir, streams[2];
    struct sandbox box;
    struct fields status, wish;
    struct store_error error; /* of the checkpoint under way */
    enum phase phase;
    bool stopping, cancelled;
    int asked_with;
    uint64_t saving_ms, refused_ms, refuted_ms;
    uint64_t started_ms, elapsed_ms; /* the latter until its checkpoint */
};

/* --- output --- */

/* At most what a pipe can hold, so that a busy job does not keep its orders waiting. */
static bool pump(struct attempt *attempt, int stream)
{
    static char piece[65536];
    for (size_t total = 0; total < PIPE_MAX;) {
        ssize_t len = read(attempt->box.output[stream], piece, sizeof piece);
        if (len <= 0)
            break;
        if (!file_write(attempt->streams[stream], piece, (size_t)len))
            return false;
        total += (size_t)len;
    }
    return true;
}

static bool store_output(struct attempt *attempt)
{
    for (int i = 0; i < 2; i++)
        if (!pump(attempt, i) || fsync(attempt->streams[i]) != 0)
            return false;
    return true;
}

/* --- endings --- */

/* J2, J3, J6: the one way in which an attempt has an effect. */
static bool rename_to(struct attempt *attempt, const char *name)
{
    const struct job *job = attempt->job;
    INVARIANT(attempt->phase != PHASE_ENDED);
    bool stored = fields_store(attempt->dir, "status", &attempt->status);
    if (!stored || !rename_new(job->dir, attempt->name, job->dir, name))
        return false;
    attempt->phase = PHASE_ENDED;
    if (fsync(job->dir) != 0)
        return false;
    if (fields_get(&attempt->status, "stored")[0])
        salvage_end(&attempt->box, job);
    return true;
}

/* J13: of an attempt that ends without a result or a checkpoint. */
static void keep_remains(struct attempt *attempt)
{
    sandbox_stop(&attempt->box);
    store_output(attempt);
    salvage_attempt(&attempt->box, attempt->job, attempt->dir, &attempt->status);
}

/* If the rename fails, the next worker fences the attempt. */
static void give_back(struct attempt *attempt, enum job_entry kind, const char *why)
{
    static const char *const words[ENTRY_KINDS] = {
        [ENTRY_STOPPED] = "stopped", [ENTRY_LOST] = "lost", [ENTRY_RETURNED] = "returned"};
    char name[JOB_NAME_MAX];
    INVARIANT(words[kind]);
    sandbox_stop(&attempt->box);
    worker_log("job %s: %s: %s", attempt->job->id, words[kind], why);
    if (kind != ENTRY_STOPPED)
        fields_add(&attempt->status, "error", why);
    if (attempt->phase != PHASE_ENDED) {
        keep_remains(attempt);
        rename_to(attempt, job_entry_name(kind, attempt->number, name));
    }
    attempt->phase = PHASE_ENDED;
}

static void blame_machine(const struct attempt *attempt, const char *why)
{
    attempt->report->trouble = TROUBLE_MACHINE;
    err_say(&attempt->report->why, ERR_IO, "%s", why);
}

/* J10: the command has not started, so nothing of the attempt needs to stay. */
static void withdraw(struct attempt *attempt)
{
    char name[JOB_NAME_MAX];
    const int dir = attempt->job->dir;
    if (rename_new(dir, attempt->name, dir, job_entry_name(ENTRY_STOPPED, attempt->number, name)))
        tree_remove(dir, name);
    attempt->phase = PHASE_ENDED;
}

/* J10 */
static bool may_return(const struct attempt *attempt)
{
    struct fields workers = {0};
    uint32_t count = 0;
    job_returned_by(attempt->job, &workers);
    for (uint32_t i = 0; i < workers.count; i++)
        count += strcmp(workers.list[i].value, attempt->worker->id) == 0;
    fields_free(&workers);
    return count < JOB_RETURNS_MAX;
}

/* The machine has failed a command that ran. */
static void return_job(struct attempt *attempt, const char *why)
{
    blame_machine(attempt, why);
    give_back(attempt, may_return(attempt) ? ENTRY_RETURNED : ENTRY_LOST, why);
}

/* The volume must take the cause of the loss, and other jobs. True: output was cut off. */
static bool truncate_output(struct attempt *attempt)
{
    struct stat st;
    bool cut = false;
    for (int i = 0; i < 2; i++) {
        fsync(attempt->streams[i]); /* takes the error of writes that were still under way */
        if (fstat(attempt->streams[i], &st) == 0 && st.st_size > HEAD_MAX)
            cut |= ftruncate(attempt->streams[i], HEAD_MAX) == 0;
        file_close(&attempt->box.output[i]);
    }
    return cut;
}

static void await_space(const struct attempt *attempt)
{
    struct wait wait = {.interval_ms = POLL_MS, .deadline_ms = ROOM_S * UINT64_C(1000)};
    while (wait_next(&wait))
        if (fields_store(attempt->dir, "status", &attempt->status) || errno != ENOSPC)
            return;
}

enum unstored { UNSTORED_OUTPUT, UNSTORED_FILES };

/* With the errno of storing them. */
static void lose(struct attempt *attempt, enum unstored what)
{
    struct store_error error;
    const int number = errno;
    bool cut = false;
    sandbox_stop(&attempt->box);
    if ((number == ENOSPC || number == EDQUOT) && attempt->phase != PHASE_ENDED) {
        if (!fields_get(&attempt->status, "stored")[0])
            results_remove(attempt->dir);
        cut = what == UNSTORED_OUTPUT && truncate_output(attempt);
        await_space(attempt);
    }
    err_say(&error, ERR_IO, "its %s cannot be stored: %s%s",
            what == UNSTORED_OUTPUT ? "output" : "files", strerror(number),
            cut ? "; the log keeps the first 4 KiB" : "");
    give_back(attempt, ENTRY_LOST, error.text);
}

/* Or it will be: a mount that has died holds no lock. */
static bool is_superseded(const struct attempt *attempt)
{
    return file_exists(attempt->job->dir, JOB_RESULT) ||
           (!file_exists(attempt->job->dir, attempt->name) &&
            (errno == ENOENT || errno == ESTALE || errno == ENOTCONN));
}

/* J14. False: the attempt has ended. */
static bool check_lease(struct attempt *attempt)
{
    struct store_error error;
    const int number = renewal_error();
    if (!number)
        return true;
    err_say(&error, ERR_IO, "the job's lease could not be renewed: %s", strerror(number));
    return_job(attempt, error.text);
    return false;
}

/* A job that was cancelled keeps what it has made so far, as after Ctrl-C in a shell. */
static void abandon(struct attempt *attempt)
{
    sandbox_stop(&attempt->box);
    if (bindings_sync(&attempt->box, &attempt->status, &attempt->error) != OK)
        status_warn(&attempt->status, "%s", attempt->error.text);
    keep_remains(attempt);
    worker_log("job %s: ended: it was cancelled, or another worker has taken it", attempt->job->id);
    attempt->phase = PHASE_ENDED;
}

/* A fenced attempt gets no grace period, since its successor runs. Nor does a job that CRIU
 * holds. */
static void on_superseded(struct attempt *attempt)
{
    const struct job *job = attempt->job;
    char order[INIT_LINE_MAX];
    struct fields cancellation;
    if (!file_exists(job->dir, attempt->name) || attempt->phase == PHASE_RESTORING ||
        (attempt->phase == PHASE_SAVING && !attempt->asked_with)) {
        abandon(attempt);
        return;
    }
    if (!fields_load(job->dir, JOB_CANCEL, &cancellation))
        job_status(job, JOB_RESULT, &cancellation);
    snprintf(order, sizeof order, "terminate %llu",
             (unsigned long long)job_grace_ms(&job->fields, &cancellation));
    fields_free(&cancellation);
    sandbox_order(&attempt->box, order);
    attempt->phase = PHASE_TERMINATING;
    attempt->cancelled = true;
}

/* --- files --- */

/* Unchanged, for CRIU. An empty directory is left out. */
static bool store_area(const struct attempt *attempt, int area)
{
    struct fields names = {0};
    bool good = dir_names(attempt->box.areas[area], &names);
    if (good && names.count) {
        int to = dir_make(attempt->dir, area_names[area], 0700);
        good = tree_copy(attempt->box.areas[area], to, true);
        file_close(&to);
    }
    fields_free(&names);
    return good;
}

static bool store_areas(const struct attempt *attempt)
{
    for (int area = 0; area < AREAS; area++)
        if (!store_area(attempt, area))
            return false;
    return true;
}

static bool load_area(const struct attempt *attempt, int from, const char *name, int area)
{
    int dir = dir_open(from, name);
    bool good = dir < 0 ? errno == ENOENT : tree_copy(dir, attempt->box.areas[area], false);
    file_close(&dir);
    return good;
}

static bool load_checkpoint(const struct attempt *attempt, uint32_t number)
{
    char name[JOB_NAME_MAX];
    int saved = dir_open(attempt->job->dir, job_entry_name(ENTRY_SAVED, number, name));
    bool good = saved >= 0;
    for (int i = 0; i < 2 && good; i++) {
        int fd = file_open(saved, stream_names[i], O_RDONLY);
        good = fd >= 0 && file_copy(fd, attempt->streams[i]);
        file_close(&fd);
    }
    for (int area = 0; area < AREAS && good; area++)
        good = load_area(attempt, saved, area_names[area], area);
    good = good && load_area(attempt, saved, JOB_WORKDIR, AREA_IN);
    int caches = dir_open(saved, JOB_CACHES);
    for (int area = AREA_TMP; area < AREAS && good && caches >= 0; area++)
        good = load_area(attempt, caches, area_names[area], area);
    file_close(&caches);
    file_close(&saved);
    return good;
}

/* J13: first its status and its sandbox's directory name each other, durably. IO: the machine's
 * fault. */
static enum err release_command(struct attempt *attempt, const char *order)
{
    struct text path = {0};
    text_add(&path, "%s/%s", attempt->worker->scratch_path, attempt->box.name);
    fields_add(&attempt->status, "scratch", path.data);
    text_free(&path);
    if (!fields_store(attempt->dir, "status", &attempt->status))
        return err_say(&attempt->error, ERR_IO, "the queue cannot be written: %s", strerror(errno));
    if (!salvage_begin(&attempt->box, attempt->job))
        return err_say(&attempt->error, ERR_IO, "%.300s cannot be written: %s",
                       attempt->worker->scratch_path, strerror(errno));
    attempt->started_ms = monotonic_ms();
    sandbox_order(&attempt->box, order);
    return OK;
}

/* --- checkpoints --- */

/* Its output and files are stored (J6). */
static bool commit_checkpoint(struct attempt *attempt)
{
    char name[JOB_NAME_MAX];
    uint32_t count = attempt->status.count;
    fields_add(&attempt->status, "saved", "yes");
    fields_add_number(&attempt->status, "elapsed",
                      attempt->elapsed_ms + monotonic_ms() - attempt->started_ms);
    if (!fields_get(&attempt->status, "stored")[0]) /* CRIU's has all areas */
        fields_add(&attempt->status, "stored", "yes");
    for (uint32_t i = 0; i < attempt->wish.count; i++)
        if (!strcmp(attempt->wish.list[i].key, "from") || !strcmp(attempt->wish.list[i].key, "to"))
            fields_add(&attempt->status, attempt->wish.list[i].key, attempt->wish.list[i].value);
    if (!rename_to(attempt, job_entry_name(ENTRY_SAVED, attempt->number, name))) {
        fields_keep(&attempt->status, count);
        return false;
    }
    INVARIANT(attempt->phase == PHASE_ENDED); /* J6: only now may the previous one go */
    job_prune(attempt->job, attempt->number);
    worker_log("job %s: saved", attempt->job->id);
    return true;
}

/* J8 */
static void refuse_move(struct attempt *attempt, const char *why)
{
    struct fields refusal = {0};
    INVARIANT(attempt->phase == PHASE_SAVING && attempt->box.bwrap > 0);
    if (attempt->stopping) {
        give_back(attempt, ENTRY_STOPPED, why);
        return;
    }
    worker_log("job %s: keeps running without a checkpoint: %s", attempt->job->id, why);
    fields_add(&refusal, "error", why);
    if (fields_store(attempt->dir, "move", &refusal))
        renameat(attempt->dir, "move", attempt->dir, "refused");
    fields_free(&refusal);
    fields_free(&attempt->wish);
    attempt->phase = PHASE_RUNNING;
    attempt->refused_ms = monotonic_ms();
}

static void begin_saving(struct attempt *attempt)
{
    static const int signals[JOB_SIGNALS] = {SIGHUP, SIGINT, SIGTERM, SIGUSR1, SIGUSR2};
    const char *how = fields_get(&attempt->job->fields, "checkpoint");
    int index = job_signal_index(how);
    char order[INIT_LINE_MAX] = "dump";
    INVARIANT(attempt->phase == PHASE_RUNNING);
    if (!how[0]) {
        give_back(attempt, ENTRY_STOPPED, "it has no checkpoints, and will start again");
        return;
    }
    if (index >= 0) {
        attempt->asked_with = signals[index];
        snprintf(order, sizeof order, "signal %d", attempt->asked_with);
    } else {
        become_user(0);
        tree_remove(attempt->box.criu, "images");
        become_user(attempt->job->owner);
    }
    attempt->phase = PHASE_SAVING;
    attempt->saving_ms = monotonic_ms();
    attempt->error.text[0] = 0;
    sandbox_order(&attempt->box, order);
}

/* CRIU has written the image, and holds the job. After "no" it lets the job go on. */
static void on_dumped(struct attempt *attempt)
{
    struct job *job = attempt->job;
    become_user(0);
    enum err err = criu_store(&attempt->box, job, attempt->number, &attempt->error);
    become_user(job->owner);
    if (err == OK)
        err = queue_check_mount(job->queue, &attempt->error); /* J11 */
    if (err == OK)
        err = bindings_sync(&attempt->box, &attempt->status, &attempt->error); /* J9 */
    if (err == OK && store_output(attempt) && store_areas(attempt) && commit_checkpoint(attempt)) {
        become_user(0);
        criu_prune(job->queue, job, attempt->number);
        return;
    }
    if (err == OK)
        err_say(&attempt->error, ERR_IO, "its files cannot be stored: %s", strerror(errno));
    if (attempt->phase != PHASE_ENDED) {
        if (fields_store(attempt->dir, "status", &attempt->status)) /* without "stored" */
            results_remove(attempt->dir);
        sandbox_order(&attempt->box, "no");
    }
}

static void on_restored(struct attempt *attempt)
{
    become_user(0);
    enum err err = criu_verify(&attempt->box, &attempt->error);
    become_user(attempt->job->owner);
    if (err == OK)
        err = release_command(attempt, "go");
    if (err != OK)
        give_back(attempt, ENTRY_LOST, attempt->error.text); /* J7 */
}

static void on_criu_done(struct attempt *attempt)
{
    unlinkat(attempt->dir, "restoring", 0);
    attempt->phase = PHASE_RUNNING;
}

static void on_criu_failed(struct attempt *attempt)
{
    become_user(0);
    if (!attempt->error.text[0])
        criu_failure(&attempt->box, &attempt->error);
    become_user(attempt->job->owner);
    if (attempt->phase == PHASE_SAVING)
        refuse_move(attempt, attempt->error.text);
    else
        give_back(attempt, ENTRY_LOST, attempt->error.text);
}

/* --- events --- */

/* False: the attempt has ended without a result, because of its surroundings. */
static bool check_surroundings(struct attempt *attempt, bool failed)
{
    struct store_error *error = &attempt->error;
    const char *lack;
    if (machine_check_disk(attempt->worker, error) != OK) {
        if (failed && may_return(attempt)) {
            return_job(attempt, error->text);
            return false;
        }
        status_warn(&attempt->status, "%s, so the job's files may be incomplete", error->text);
    }
    for (uint32_t at = 0;
         failed && (lack = fields_next(&attempt->box.bindings.lacks, "lack", &at));)
        status_warn(&attempt->status, "%s", lack);
    enum err err = bindings_sync(&attempt->box, &attempt->status, error); /* J9 */
    if (err == ERR_IO)
        return_job(attempt, error->text);
    else if (err != OK)
        give_back(attempt, ENTRY_LOST, error->text);
    return err == OK;
}

static void fail_to_store(struct attempt *attempt, enum unstored what)
{
    int number = errno;
    if (is_superseded(attempt)) {
        abandon(attempt);
        return;
    }
    errno = number;
    lose(attempt, what);
}

static bool commit_result(struct attempt *attempt, int code)
{
    uint32_t count = attempt->status.count;
    fields_add_number(&attempt->status, "exit", (uint64_t)code);
    if (!rename_to(attempt, JOB_RESULT)) {
        fields_keep(&attempt->status, count);
        return false;
    }
    job_retire(attempt->job);
    worker_log("job %s: exit code %d", attempt->job->id, code);
    return true;
}

static void on_exited(struct attempt *attempt, int code)
{
    struct job *job = attempt->job;
    bool own = job_signal_index(fields_get(&job->fields, "checkpoint")) >= 0;
    const char *limit = fields_get(&attempt->status, "limit");
    if (limit[0])
        code = strcmp(limit, "time") == 0 ? JOB_EXIT_TIMEOUT : JOB_EXIT_MEMORY;
    enum job_outcome outcome = job_outcome((struct job_end){code, attempt->asked_with, own});
    if (!attempt->cancelled && !check_lease(attempt))
        return;
    sandbox_stop(&attempt->box);
    if (attempt->cancelled) {
        abandon(attempt);
        return;
    }
    if (outcome == OUTCOME_STOPPED) {
        give_back(attempt, ENTRY_STOPPED, "the checkpoint signal has killed it");
        return;
    }
    if (!store_output(attempt)) {
        fail_to_store(attempt, UNSTORED_OUTPUT);
        return;
    }
    if (!check_surroundings(attempt, outcome == OUTCOME_RESULT && code != 0))
        return;
    bool stored = results_store(&attempt->box, job, attempt->dir, &attempt->status);
    if (stored && queue_check_mount(job->queue, &attempt->error) != OK) /* J11 */
        return_job(attempt, attempt->error.text);
    else if (!stored || !(outcome == OUTCOME_SAVED ? commit_checkpoint(attempt)
                                                   : commit_result(attempt, code)))
        fail_to_store(attempt, UNSTORED_FILES);
}

static void on_limit(struct attempt *attempt, const char *limit)
{
    fields_add(&attempt->status, "limit", limit);
    attempt->phase = PHASE_TERMINATING;
    worker_log("job %s: has exceeded its %s limit", attempt->job->id, limit);
}

static void on_event(struct attempt *attempt)
{
    char line[INIT_LINE_MAX];
    if (!init_read_line(attempt->box.events, line))
        return_job(attempt, "its sandbox was killed");
    else if (strncmp(line, "killed", 6) == 0)
        status_warn(&attempt->status,
                    "background processes outlived the command by 5 s and were killed:%s. Their "
                    "output may be incomplete; end the script with 'wait'",
                    line + 6);
    else if (strcmp(line, "grace-over") == 0)
        status_warn(&attempt->status, "the job was killed, because it had not ended within the "
                                      "grace period after SIGTERM (--grace)");
    else if (strncmp(line, "limit ", 6) == 0)
        on_limit(attempt, line + 6);
    else if (strncmp(line, "exit ", 5) == 0)
        on_exited(attempt, (int)strtol(line + 5, NULL, 10));
    else if (strcmp(line, "criu-failed") == 0)
        on_criu_failed(attempt);
    else if (strcmp(line, "criu-ok") == 0)
        on_criu_done(attempt);
    else if (attempt->phase == PHASE_SAVING)
        on_dumped(attempt);
    else
        on_restored(attempt);
}

static void on_signal(struct attempt *attempt)
{
    struct signalfd_siginfo info;
    if (read(attempt->worker->signals, &info, sizeof info) != sizeof info)
        return;
    bool rests = attempt->refused_ms && (monotonic_ms() - attempt->refused_ms) / 1000 < RETRY_S;
    if (info.ssi_signo == SIGNAL_ABORT)
        give_back(attempt, ENTRY_STOPPED, "its worker is shutting down");
    else if (info.ssi_signo == SIGNAL_STOP)
        attempt->stopping = true;
    else if (info.ssi_signo == SIGNAL_VACATE && attempt->phase == PHASE_RUNNING && !rests)
        begin_saving(attempt);
}

static void look_for_orders(struct attempt *attempt)
{
    bool movable = fields_get(&attempt->job->fields, "checkpoint")[0];
    if (monotonic_ms() - attempt->refuted_ms >= REFUTE_MS) {
        suspicion_refute(attempt->job, attempt->dir, &attempt->lock);
        attempt->refuted_ms = monotonic_ms();
    }
    if (!check_lease(attempt) || attempt->cancelled)
        return;
    if (file_exists(attempt->job->dir, JOB_CANCEL) &&
        queue_check_mount(attempt->job->queue, NULL) == OK &&
        job_conclude(attempt->job, "cancelled", "yes"))
        job_retire(attempt->job);
    if (is_superseded(attempt))
        on_superseded(attempt);
    else if (attempt->phase == PHASE_RUNNING &&
             (attempt->stopping || (movable && fields_load(attempt->dir, "move", &attempt->wish))))
        begin_saving(attempt);
    else if (attempt->phase == PHASE_SAVING && attempt->asked_with &&
             (monotonic_ms() - attempt->saving_ms) / 1000 >= SAVE_S)
        refuse_move(attempt, "it has not exited with 85 within a minute of its signal");
}

static void supervise(struct attempt *attempt)
{
    enum { OUT, ERR, EVENTS, SIGNALS, ALIVE, COUNT };
    struct pollfd fds[COUNT] = {{attempt->box.output[0], POLLIN, 0},
                                {attempt->box.output[1], POLLIN, 0},
                                {attempt->box.events, POLLIN, 0},
                                {attempt->worker->signals, POLLIN, 0},
                                {attempt->worker->alive, POLLIN, 0}};
    for (uint64_t looked = monotonic_ms(); attempt->phase != PHASE_ENDED;) {
        poll(fds, COUNT, POLL_MS);
        if (fds[ALIVE].revents) {
            give_back(attempt, ENTRY_LOST, "its worker has died");
        } else if ((fds[OUT].revents && !pump(attempt, OUT)) ||
                   (fds[ERR].revents && !pump(attempt, ERR))) {
            fail_to_store(attempt, UNSTORED_OUTPUT);
        } else if (fds[EVENTS].revents) {
            on_event(attempt);
        } else if (fds[SIGNALS].revents) {
            on_signal(attempt);
        } else if (monotonic_ms() - looked >= POLL_MS) {
            look_for_orders(attempt);
            looked = monotonic_ms();
        }
    }
}

/* --- the beginning --- */

static bool is_used_up(const struct job *job, const char *attribute)
{
    char line[QUOTA_TEXT_MAX];
    struct quota_report quota;
    ssize_t len = fgetxattr(job->dir, attribute, line, sizeof line);
    return len > 0 && quota_read((struct bytes){(uint8_t *)line, (size_t)len}, &quota) &&
           (quota.left_files == 0 || quota.left_bytes < HEAD_MAX);
}

/* With the errno of a write into the job's directory. */
static void report_unwritable(const struct attempt *attempt)
{
    const struct job *job = attempt->job;
    struct attempt_report *report = attempt->report;
    const int number = errno;
    char attribute[64];
    snprintf(attribute, sizeof attribute, QUOTA_ATTRIBUTE_USER "%u", job->owner);
    if (number == EEXIST || number == ENOENT) /* a race with another worker, or with a removal */
        return;
    report->trouble = number == EDQUOT || number == ENOSPC ? TROUBLE_OWNER : TROUBLE_MACHINE;
    if (number == EDQUOT)
        err_say(&report->why, ERR_DQUOT,
                "the quota of %s %u is used up. See: pactfs quota show %.300s",
                is_used_up(job, attribute) ? "user" : "a directory or group of user", job->owner,
                shell_word(job->queue->path));
    else
        err_say(&report->why, ERR_IO, "the queue cannot be written: %s", strerror(number));
}

/* J5. False: with errno. */
static bool give_up(struct job *job)
{
    char name[JOB_NAME_MAX];
    struct fields last;
    struct text why = {0};
    job_status(job, job_latest(job, name), &last);
    const char *worker = fields_get(&last, "worker"), *error = fields_get(&last, "error");
    text_add(&why, "%u attempts were lost, the last on %s: %s", job->state.lost,
             worker[0] ? worker : "a worker",
             error[0] ? error : "the worker died or stayed silent");
    const char *reason = job->damage.text[0] ? job->damage.text : why.data;
    bool concluded = job_conclude(job, "error", reason);
    int number = errno;
    if (concluded)
        worker_log("job %s: failed: %s", job->id, reason);
    text_free(&why);
    fields_free(&last);
    errno = number;
    return concluded;
}

/* J3. True: an attempt may begin. */
static bool clear_the_way(const struct attempt *attempt)
{
    struct job *job = attempt->job;
    char from[JOB_NAME_MAX], to[JOB_NAME_MAX];
    for (int i = 0; i < FENCES && job_look(job); i++) {
        enum job_step step = job_next_step(&job->state);
        if (step == STEP_RETIRE) {
            job_retire(job);
            return false;
        }
        if (step == STEP_BEGIN && !job->damage.text[0])
            return true;
        if (step == STEP_FENCE) {
            rename_new(job->dir,
                       job_entry_name(ENTRY_ATTEMPT, job->state.newest[ENTRY_ATTEMPT], from),
                       job->dir, job_entry_name(ENTRY_LOST, job_fence_number(&job->state), to));
        } else if (!(step == STEP_CANCEL ? job_conclude(job, "cancelled", "yes") : give_up(job)) &&
                   errno != EEXIST) {
            report_unwritable(attempt);
            return false;
        }
    }
    return false;
}

static bool make_directory(struct attempt *attempt, uint32_t resumes)
{
    const struct job *job = attempt->job;
    char name[JOB_NAME_MAX];
    struct fields before;
    const char *warning;
    job_status(job, resumes ? job_entry_name(ENTRY_SAVED, resumes, name) : NULL, &before);
    fields_add(&attempt->status, "worker", attempt->worker->id);
    fields_add(&attempt->status, "node", fields_get(&attempt->worker->fixed, "node"));
    fields_add_number(&attempt->status, "version", JOB_VERSION_NEWEST);
    attempt->elapsed_ms = fields_number(&before, "elapsed");
    if (fields_get(&before, "kept")[0])
        status_warn(&attempt->status, "the files that a checkpoint could not take are on %s in %s",
                    fields_get(&before, "node"), fields_get(&before, "kept"));
    fields_add_number(&attempt->status, "moves", fields_number(&before, "moves") + (resumes != 0));
    for (uint32_t at = 0; (warning = fields_next(&before, "warning", &at));)
        fields_add(&attempt->status, "warning", warning);
    fields_free(&before);
    if (mkdirat(job->dir, attempt->name, 0700) != 0 ||
        (attempt->dir = dir_open(job->dir, attempt->name)) < 0)
        return false;
    if (resumes && job_uses_criu(&job->fields)) /* for `job move` */
        mknodat(attempt->dir, "restoring", S_IFREG | 0600, 0);
    int fd = file_open(attempt->dir, "status", O_WRONLY | O_CREAT | O_EXCL);
    bool good = fd >= 0 && fields_write(fd, &attempt->status);
    file_close(&fd);
    for (int i = 0; i < 2 && good; i++)
        good = (attempt->streams[i] =
                    file_open(attempt->dir, stream_names[i], O_WRONLY | O_CREAT | O_EXCL)) >= 0;
    return good;
}

/* IO: the machine's fault. */
static enum err load_files(struct attempt *attempt, uint32_t resumes, bool restores)
{
    if ((restores || load_area(attempt, attempt->job->dir, area_names[AREA_IN], AREA_IN)) &&
        (!resumes || load_checkpoint(attempt, resumes)))
        return OK;
    bool machines = errno == ENOSPC || errno == EDQUOT || errno == EROFS || errno == EIO ||
                    errno == ENOTCONN || errno == ENOMEM || errno == EFBIG;
    return err_say(&attempt->error, machines ? ERR_IO : ERR_NOENT,
                   "the job's files cannot be copied to the worker's disk (%.300s): %s",
                   attempt->worker->scratch_path, strerror(errno));
}

/* Likewise. */
static enum err restore(struct attempt *attempt, uint32_t number)
{
    become_user(0);
    enum err err = criu_restore(&attempt->box, attempt->job, number, &attempt->error);
    become_user(attempt->job->owner);
    if (err == OK)
        return OK;
    return machine_check_disk(attempt->worker, &attempt->error) == OK ? ERR_NOENT : ERR_IO;
}

/* The files come after the mounts, so that no link among them can redirect one. */
static void start_job(struct attempt *attempt, uint32_t resumes)
{
    struct job *job = attempt->job;
    char order[INIT_LINE_MAX];
    bool restores = resumes && job_uses_criu(&job->fields);
    become_user(0);
    enum err err = sandbox_make(&attempt->box, attempt->worker, job, &attempt->error);
    become_user(job->owner);
    if (err == OK)
        err = load_files(attempt, resumes, restores);
    if (err == OK && !renewal_start(&attempt->box.lease, job, attempt->name))
        err = err_say(&attempt->error, ERR_IO, "the job gets no lease: %s", strerror(errno));
    attempt->phase = restores ? PHASE_RESTORING : PHASE_RUNNING;
    snprintf(order, sizeof order, "elapsed %llu", (unsigned long long)attempt->elapsed_ms);
    if (err == OK) {
        sandbox_order(&attempt->box, order);
        err = restores ? restore(attempt, resumes) : release_command(attempt, "start");
    }
    if (err == OK) {
        worker_log("job %s: %s", job->id, resumes ? "resumed" : "started");
    } else if (err == ERR_NOENT) {
        give_back(attempt, ENTRY_LOST, attempt->error.text);
    } else {
        blame_machine(attempt, attempt->error.text);
        withdraw(attempt);
    }
}

void attempt_run(const struct worker *worker, struct job *job, int lock,
                 struct attempt_report *report)
{
    struct attempt attempt = {.worker = worker,
                              .job = job,
                              .report = report,
                              .lock = lock,
                              .dir = -1,
                              .refuted_ms = monotonic_ms()};
    become_user(job->owner);
    if (!clear_the_way(&attempt))
        return;
    uint32_t resumes = job_resume_number(&job->state, &job->fields);
    attempt.number = job_begin_number(&job->state);
    job_entry_name(ENTRY_ATTEMPT, attempt.number, attempt.name);
    if (!make_directory(&attempt, resumes)) {
        report_unwritable(&attempt);
        if (attempt.dir >= 0)
            withdraw(&attempt);
        return;
    }
    suspicion_outwait_lease(job);
    start_job(&attempt, resumes);
    supervise(&attempt);
    become_user(0);
    sandbox_remove(&attempt.box);
    if (job->state.finished && job_uses_criu(&job->fields))
        criu_prune(job->queue, job, UINT32_MAX);
}
