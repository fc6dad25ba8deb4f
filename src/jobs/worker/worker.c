/* SPDX-License-Identifier: MIT
 *
 * worker.c: pactfs job serve. A worker with a free slot goes through the waiting jobs, oldest
 * first, and takes one whose lock it gets (receiver-initiated load sharing).
 */
#include "jobs/worker/worker.h"

#include <errno.h>
#include <fcntl.h>
#include <poll.h>
#include <stdlib.h>
#include <sys/file.h>
#include <sys/mman.h>
#include <sys/prctl.h>
#include <sys/resource.h>
#include <sys/signalfd.h>
#include <sys/stat.h>
#include <sys/wait.h>
#include <time.h>
#include <unistd.h>

#include "admin/cell_client.h"
#include "core/base/assert.h"
#include "core/base/date.h"
#include "io/json.h"
#include "io/json_name.h"
#include "io/os/clock.h"
#include "jobs/worker/deferrals.h"
#include "jobs/worker/serve.h"
#include "node/worker_notes.h"

#define POLL_MS       40
#define POLL_QUIET_MS 150 /* when nothing has happened for QUIET_MS */
#define QUIET_MS      2000u
#define RETRY_MS      500u   /* until a job that was not to be had is looked at again */
#define LOOK_MS       1000u  /* at the machine */
#define RENEW_MS      10000u /* of an advertisement, whose lock a partition may have taken */
#define SALVAGE_MS    5000u  /* between two looks for the files of dead attempts */
#define PULSE_LOOKS   10u    /* at the other workers within --lost-after, at most */
#define ADVERTISE_MS  200u   /* at least between two that differ only in the number of jobs */

static const struct backoff machine_backoff = {1000, 30000}; /* until it is checked again */
static const struct backoff job_backoff = {4000, 600000};    /* of a job that met a fault here */
static const struct backoff owner_backoff = {1000, 30000};   /* of a user without space */

struct slot {
    pid_t pid; /* of its attempt; 0: free */
    char job[JOB_ID_LEN + 1], owner[JOB_ID_LEN + 1];
};

struct serving {
    struct worker worker;
    struct slot *slots;
    struct attempt_report *reports; /* one for each slot, shared with the attempts */
    uint64_t running;
    const char *in_use;       /* why the machine is, or NULL */
    struct store_error fault; /* of the machine, or "" */
    uint64_t fault_pause_ms, fault_until_ms;
    struct store_error paused; /* why it takes no jobs, as advertised; or "" */
    struct deferrals deferrals;
    unsigned stops;    /* signals that asked it to end */
    struct fields ids; /* of the waiting jobs; the pass through them is at `next` */
    uint32_t next;
    json_t *retry_at;   /* id: time */
    json_t *suspicions; /* by id */
    json_t *blocked;    /* by id: since when an unknown worker has had its lock */
    struct pulse_watch pulses;
    struct fields advertisement;
    int advertised, noted, alive; /* locked files, and the other end of worker.alive */
    uint64_t advertised_ms, looked_ms, swept_ms, salvaged_ms, reaped_ms;
    bool changed;
};

void worker_log(const char *format, ...)
{
    char line[1024], now[DATE_TIME_MAX];
    va_list arguments;
    va_start(arguments, format);
    vsnprintf(line, sizeof line, format, arguments);
    va_end(arguments);
    fprintf(stderr, "%s %s\n", date_time_print((uint64_t)time(NULL), now), line);
}

/* --- the advertisement --- */

static void describe(struct serving *serving)
{
    const struct worker *worker = &serving->worker;
    struct fields *out = &serving->advertisement;
    const char *user;
    fields_free(out);
    fields_add(out, "id", worker->id);
    fields_add_number(out, "version", JOB_VERSION_NEWEST);
    fields_add(out, "node", fields_get(&worker->fixed, "node"));
    for (uint32_t at = 0; (user = fields_next(&worker->fixed, "user", &at));)
        fields_add(out, "user", user);
    for (uint32_t i = 0; i < worker->machine.count; i++)
        fields_add(out, worker->machine.list[i].key, worker->machine.list[i].value);
    if (worker->criu)
        fields_add(out, "checkpoint", JOB_CRIU);
    fields_add_number(out, "patience", worker->lost_after_ms);
    fields_add_number(out, "slots", worker->slots);
    fields_add_number(out, "running", serving->running);
    if (serving->paused.text[0])
        fields_add(out, "paused", serving->paused.text);
}

static void note_in_home(struct serving *serving)
{
    const struct worker *worker = &serving->worker;
    json_t *note = worker_json(&serving->advertisement);
    json_object_set_new(note, "queue", json_name(worker->queue.path));
    if (worker->home)
        worker_notes_write(worker->home->path, worker->id, note, &serving->noted);
    json_decref(note);
}

/* A new file each time, so that readers see a whole one, and a lost lock is taken again. */
static bool advertise(struct serving *serving)
{
    const struct worker *worker = &serving->worker;
    char fresh[sizeof worker->id + 1];
    int dir = worker->queue.workers;
    describe(serving);
    deferrals_advertise(&serving->deferrals, &serving->advertisement);
    note_in_home(serving);
    snprintf(fresh, sizeof fresh, ".%s", worker->id);
    unlinkat(dir, fresh, 0);
    int fd = file_open(dir, fresh, O_WRONLY | O_CREAT | O_EXCL);
    bool good = fd >= 0 && fchmod(fd, 0644) == 0 && fields_write(fd, &serving->advertisement) &&
                fsync(fd) == 0 && flock(fd, LOCK_EX | LOCK_NB) == 0;
    if (good)
        pulse_attach(fd);
    good = good && renameat(dir, fresh, dir, worker->id) == 0;
    if (good && serving->advertised < 0)
        good = (serving->advertised = fcntl(fd, F_DUPFD_CLOEXEC, 0)) >= 0;
    else if (good) /* the pulse's thread uses this number */
        good = dup3(fd, serving->advertised, O_CLOEXEC) >= 0;
    file_close(&fd);
    serving->advertised_ms = monotonic_ms();
    serving->changed = false;
    return good;
}

/* --- faults --- */

static void update_paused(struct serving *serving)
{
    const char *why = serving->stops    ? "it is shutting down"
                      : serving->in_use ? serving->in_use
                                        : serving->fault.text;
    if (strcmp(why, serving->paused.text) == 0)
        return;
    worker_log("%s%s", why[0] ? "takes no jobs: " : "takes jobs again", why);
    snprintf(serving->paused.text, sizeof serving->paused.text, "%s", why);
    advertise(serving);
}

static void note_fault(struct serving *serving, const struct store_error *why)
{
    INVARIANT(why->text[0]);
    serving->fault_pause_ms =
        backoff_next(machine_backoff, serving->fault.text[0] ? serving->fault_pause_ms : 0);
    serving->fault_until_ms = monotonic_ms() + serving->fault_pause_ms;
    serving->fault = *why;
    update_paused(serving);
}

/* A fault is over when a sandbox can be made. If it concerns only one job, that stays deferred. */
static void check_machine(struct serving *serving)
{
    struct worker *worker = &serving->worker;
    struct store_error error = {""};
    if (!serving->fault.text[0]) {
        if (machine_check(worker, &error) != OK)
            note_fault(serving, &error);
    } else if (monotonic_ms() >= serving->fault_until_ms) {
        if (machine_prepare(worker, &error) == OK && sandbox_probe(worker, &error) == OK)
            serving->fault.text[0] = 0;
        else
            note_fault(serving, &error);
    }
}

static void take_report(struct serving *serving, const struct slot *slot,
                        const struct attempt_report *report)
{
    struct deferrals *deferrals = &serving->deferrals;
    if (report->trouble == TROUBLE_OWNER) {
        uint64_t ms = deferrals_add(deferrals, slot->owner, report->why.text, owner_backoff);
        worker_log("jobs of user %s wait for %u s: %s", slot->owner, (unsigned)(ms / 1000),
                   report->why.text);
        advertise(serving);
    } else if (report->trouble == TROUBLE_MACHINE) {
        uint64_t ms = deferrals_add(deferrals, slot->job, report->why.text, job_backoff);
        worker_log("job %s: left to other workers for %u s", slot->job, (unsigned)(ms / 1000));
        note_fault(serving, &report->why);
    } else {
        deferrals_remove(deferrals, slot->job);
        if (!deferrals_hold(deferrals, slot->owner))
            deferrals_remove(deferrals, slot->owner);
    }
}

/* --- attempts --- */

static void signal_attempts(const struct serving *serving, int signal)
{
    for (uint64_t i = 0; i < serving->worker.slots; i++)
        if (serving->slots[i].pid)
            kill(serving->slots[i].pid, signal);
}

static void reap(struct serving *serving)
{
    static const struct attempt_report killed = {TROUBLE_MACHINE,
                                                 {"the worker's process for a job was killed"}};
    int status;
    for (uint64_t i = 0; i < serving->worker.slots; i++) {
        struct slot *slot = &serving->slots[i];
        if (!slot->pid || waitpid(slot->pid, &status, WNOHANG) <= 0)
            continue;
        slot->pid = 0;
        serving->running--;
        serving->reaped_ms = monotonic_ms();
        serving->changed = true;
        if (status != 0)
            salvage_sweep(&serving->worker);
        take_report(serving, slot, status == 0 ? &serving->reports[i] : &killed);
    }
}

static enum err start_attempt(struct serving *serving, struct job *job, int lock,
                              struct store_error *error)
{
    uint64_t at = 0;
    INVARIANT(serving->running < serving->worker.slots);
    while (serving->slots[at].pid)
        at++;
    serving->reports[at] = (struct attempt_report){.trouble = TROUBLE_NONE};
    pid_t pid = fork();
    if (pid == 0) {
        setpgid(0, 0); /* Ctrl-C is for the worker */
        file_close(&serving->advertised);
        file_close(&serving->noted);
        file_close(&serving->alive);
        pulse_watch_clear(&serving->pulses);
        if (serving->worker.idle || serving->worker.busy_if)
            setpriority(PRIO_PROCESS, 0, PRIO_MAX);
        attempt_run(&serving->worker, job, lock, &serving->reports[at]);
        _exit(0);
    }
    if (pid < 0)
        return err_say(error, ERR_IO, "the worker cannot start a process: %s", strerror(errno));
    struct slot *slot = &serving->slots[at];
    slot->pid = pid;
    memcpy(slot->job, job->id, sizeof slot->job);
    snprintf(slot->owner, sizeof slot->owner, "%u", job->owner);
    serving->running++;
    serving->changed = true;
    return OK;
}

/* A job that is damaged or to be cancelled is taken, too, to give it its result. */
static bool wants(struct serving *serving, const struct job *job)
{
    char owner[16];
    snprintf(owner, sizeof owner, "%u", job->owner);
    describe(serving);
    if (!fields_have(&serving->advertisement, "user", owner) ||
        fields_number(&job->fields, "version") > JOB_VERSION_NEWEST ||
        deferrals_hold(&serving->deferrals, owner))
        return false;
    return job->state.finished || job->state.cancel_asked || job->damage.text[0] ||
           (!deferrals_hold(&serving->deferrals, job->id) &&
            job_fit(&job->fields, job->owner, &serving->advertisement, NULL) == FIT_NOW &&
            !job_prefers_others(job, &serving->advertisement));
}

static int take_lock(struct serving *serving, const struct job *job)
{
    int lock = job_lock(job, LOCK_EX);
    if (lock < 0 && errno == EWOULDBLOCK &&
        suspicion_break_lock(serving->blocked, job, &serving->pulses))
        lock = job_lock(job, LOCK_EX);
    if (lock >= 0)
        json_object_del(serving->blocked, job->id);
    return lock;
}

static void try_job(struct serving *serving, const char *id)
{
    struct job job;
    struct store_error error = {""};
    int lock = -1;
    if (job_open(&serving->worker.queue, id, &job) && wants(serving, &job) &&
        (lock = take_lock(serving, &job)) >= 0 && job_look(&job) &&
        !suspicion_is_young(serving->suspicions, &job, serving->worker.lost_after_ms) &&
        (machine_prepare(&serving->worker, &error) != OK ||
         start_attempt(serving, &job, lock, &error) != OK))
        note_fault(serving, &error);
    file_close(&lock); /* the attempt's process has it */
    job_close(&job);
}

static void forget_others(json_t **by_id, const struct fields *ids)
{
    json_t *kept = json_object();
    for (uint32_t i = 0; i < ids->count; i++) {
        json_t *value = json_object_get(*by_id, ids->list[i].value);
        if (value)
            json_object_set(kept, ids->list[i].value, value);
    }
    json_decref(*by_id);
    *by_id = kept;
}

static bool begin_pass(struct serving *serving)
{
    fields_free(&serving->ids);
    serving->next = 0;
    bool listed = dir_names(serving->worker.queue.waiting, &serving->ids);
    forget_others(&serving->retry_at, &serving->ids);
    forget_others(&serving->suspicions, &serving->ids);
    forget_others(&serving->blocked, &serving->ids);
    return listed;
}

/* A pass goes on where it stopped, so the directory is listed once for all jobs in it. False: the
 * queue cannot be read. */
static bool take_jobs(struct serving *serving)
{
    if (serving->running < serving->worker.slots && serving->next == serving->ids.count &&
        !begin_pass(serving))
        return false;
    /* The more jobs wait, the rarer each is looked at, so that the load stays the same. */
    uint64_t begun = monotonic_ms(), retry = RETRY_MS + 5 * (uint64_t)serving->ids.count;
    while (serving->running < serving->worker.slots && serving->next < serving->ids.count &&
           !serving->paused.text[0] && monotonic_ms() - begun < LOOK_MS) {
        const char *id = serving->ids.list[serving->next++].value;
        if (!job_id_valid(id) || (uint64_t)json_get_integer(serving->retry_at, id) > begun)
            continue;
        json_object_set_new(serving->retry_at, id, json_number(begun + retry));
        try_job(serving, id);
    }
    return true;
}

/* --- the loop --- */

static bool is_due(uint64_t *last_ms, uint64_t interval_ms)
{
    const uint64_t now = monotonic_ms();
    if (*last_ms && now - *last_ms < interval_ms)
        return false;
    *last_ms = now;
    return true;
}

static void look_around(struct serving *serving)
{
    struct text before = {0}, after = {0};
    fields_encode(&serving->worker.machine, &before);
    machine_look(&serving->worker);
    fields_encode(&serving->worker.machine, &after);
    serving->changed |= strcmp(text_string(&before), text_string(&after)) != 0;
    text_free(&before);
    text_free(&after);
    serving->in_use = machine_in_use(&serving->worker);
    check_machine(serving);
    update_paused(serving);
    if (serving->in_use)
        signal_attempts(serving, SIGNAL_VACATE);
    serving->looked_ms = monotonic_ms();
    if (is_due(&serving->salvaged_ms, SALVAGE_MS))
        salvage_sweep(&serving->worker);
    if (!is_due(&serving->swept_ms, 6 * (uint64_t)RENEW_MS))
        return;
    struct queue_workers workers;
    queue_workers(&serving->worker.queue, true, &workers);
    queue_workers_free(&workers);
    if (serving->worker.criu)
        criu_prune(&serving->worker.queue, NULL, 0);
}

static void await_signal(struct serving *serving)
{
    struct signalfd_siginfo info;
    bool quiet = monotonic_ms() - serving->reaped_ms >= QUIET_MS;
    poll(&(struct pollfd){serving->worker.signals, POLLIN, 0}, 1, quiet ? POLL_QUIET_MS : POLL_MS);
    while (read(serving->worker.signals, &info, sizeof info) == sizeof info) {
        if (info.ssi_signo == SIGCHLD || info.ssi_signo == SIGNAL_VACATE)
            continue;
        serving->stops++;
        update_paused(serving);
        signal_attempts(serving, serving->stops > 1 ? SIGNAL_ABORT : SIGNAL_STOP);
    }
    reap(serving);
}

/* A queue whose mount has died is a fault that never ends. False: with errno. */
static bool queue_is_there(const struct serving *serving)
{
    return serving->stops || !serving->fault.text[0] ||
           file_exists(serving->worker.queue.dir, "waiting");
}

static int serve(struct serving *serving)
{
    while (!serving->stops || serving->running) {
        uint64_t now = monotonic_ms();
        if (!serving->stops && now - serving->looked_ms >= LOOK_MS)
            look_around(serving);
        pulse_watch_look(&serving->pulses, "", serving->advertised);
        /* Other errors pass, as when the volume has too few replicas for a while. */
        bool readable = serving->paused.text[0] ? queue_is_there(serving) : take_jobs(serving);
        if (!readable && (errno == ENOTCONN || errno == ENOENT || errno == ESTALE))
            return complain("the queue %s is gone: %s", serving->worker.queue.name,
                            strerror(errno));
        if (monotonic_ms() - serving->advertised_ms >= (serving->changed ? ADVERTISE_MS : RENEW_MS))
            advertise(serving);
        await_signal(serving);
    }
    unlinkat(serving->worker.queue.workers, serving->worker.id, 0);
    return EXIT_DONE;
}

static int prepare(struct serving *serving)
{
    static const int caught[] = {SIGCHLD, SIGHUP, SIGNAL_VACATE, SIGNAL_STOP, SIGNAL_ABORT};
    struct worker *worker = &serving->worker;
    struct store_error error = {""};
    struct sigaction hangup;
    sigset_t signals;
    int alive[2];
    sigemptyset(&signals);
    sigaction(SIGHUP, NULL, &hangup);
    for (size_t i = 0; i < sizeof caught / sizeof *caught; i++)
        if (caught[i] != SIGHUP || hangup.sa_handler != SIG_IGN) /* nohup */
            sigaddset(&signals, caught[i]);
    signal(SIGPIPE, SIG_IGN);
    signal(SIGCHLD, SIG_DFL);
    enum err err = machine_prepare(worker, &error);
    if (err == OK)
        err = sandbox_probe(worker, &error);
    if (err != OK && err != ERR_NOSPC) /* on a full disk it starts, and pauses */
        return complain("this machine cannot run jobs: %s", error.text);
    sigprocmask(SIG_BLOCK, &signals, NULL);
    worker->signals = signalfd(-1, &signals, SFD_CLOEXEC | SFD_NONBLOCK);
    if (worker->signals < 0 || pipe2(alive, O_CLOEXEC) != 0)
        return complain("the worker cannot start: %s", strerror(errno));
    worker->alive = alive[0];
    serving->alive = alive[1];
    look_around(serving);
    if (!advertise(serving))
        return complain("the worker cannot write to %s: %s", worker->queue.name, strerror(errno));
    if (!pulse_start(serving->advertised))
        return complain("the worker cannot start: %s", strerror(errno));
    const uint64_t share_ms = worker->lost_after_ms / PULSE_LOOKS;
    serving->pulses = (struct pulse_watch){.queue = &worker->queue,
                                           .interval_ms = share_ms > LOOK_MS ? share_ms : LOOK_MS,
                                           .lost_after_ms = worker->lost_after_ms};
    worker_log("worker %s serves %s", worker->id, worker->queue.path);
    return EXIT_DONE;
}

int worker_serve(const struct arguments *arguments)
{
    static struct serving serving = {.advertised = -1, .noted = -1};
    int code = machine_configure(&serving.worker, arguments);
    if (code != EXIT_DONE)
        return code;
    prctl(PR_SET_NAME, JOB_WORKER_NAME);
    serving.slots = zarray(serving.worker.slots, sizeof *serving.slots);
    void *shared = mmap(NULL, serving.worker.slots * sizeof *serving.reports,
                        PROT_READ | PROT_WRITE, MAP_SHARED | MAP_ANONYMOUS, -1, 0);
    serving.reports = allocated(shared == MAP_FAILED ? NULL : shared);
    code = prepare(&serving);
    if (code == EXIT_DONE && option_given(arguments, "--json"))
        print_json(json_pack("{s:b, s:o, s:o}", "ok", 1, "worker", json_name(serving.worker.id),
                             "queue", json_name(serving.worker.queue.path)));
    return code == EXIT_DONE ? serve(&serving) : code;
}
