/* SPDX-License-Identifier: MIT
 *
 * sim.h: what the files of `pactfs sim` share.
 *
 *   find.c      scenarios by name or path
 *   workers.c      child processes that run seeds; worker.c is what a child does
 *   drive.c     hands out the seeds of all scenarios, counts, stops at a failure
 *   explore.c   instead, for --search
 *   minimise.c  makes a failing run smaller
 *   report.c    what happened, for people; json.c: for programs
 *   marks.c     marks and mutants, in instrumented builds
 */
#ifndef PACTFS_CLI_SIM_SIM_H
#define PACTFS_CLI_SIM_SIM_H

#include <stdatomic.h>
#include <stdio.h>

#include "admin/admin.h"
#include "io/os/clock.h"
#include "sim/run/run.h"
#include "sim/scenario/contract.h"

#define SECOND_NS     UINT64_C(1000000000)
#define FAILURE_MAX   16384u
#define MARKS_MAX     65536u
#define JOBS_MAX      256u
#define SCENARIO_PATH 4096u
#define SETS_MAX      GIVEN_MAX

struct sim_set {
    char key[SCENARIO_WORD_MAX * 2];
    const char *value;
};

struct sim_options {
    const char *program;  /* as it was called */
    uint64_t first, last; /* seeds */
    uint64_t limit_ns;    /* real time after which no more seeds are begun; 0: none */
    uint64_t patience_ns; /* of a processor, that one seed may take */
    unsigned jobs;
    bool transcript, trace, shrink, keep_going, search, list, json, marks;
    const char *history, *svg; /* files to write, or NULL */
    const char *mutant;
    const struct contract *contract;       /* that --contract asks for, or NULL */
    const char *contract_words[GIVEN_MAX]; /* as they were given */
    unsigned contract_count;
    struct sim_set sets[SETS_MAX];
    unsigned set_count;
};

/* --- find.c --- */

/* What seeds came to, added up. */
struct sums {
    uint64_t seeds, trace, simulated_ns, cpu_ns, events;
    uint64_t transactions, done, unknown, failed;
    uint64_t undecided; /* promises */
    uint64_t faults[FAULT_KIND_COUNT];
    uint64_t situations[SITUATION_COUNT]; /* runs that have reached each */
};

struct failure {
    uint64_t seed;
    uint64_t at_ns;                /* virtual time at which it showed; 0: not known */
    uint64_t transactions, faults; /* of the run */
    uint64_t ended_ns;
    char promise[SCENARIO_WORD_MAX];
    char text[FAILURE_MAX];
};

/* One scenario of a call, and how far it is. */
struct task {
    struct scenario file;  /* as it is written */
    struct scenario asked; /* with what --set says */
    char path[SCENARIO_PATH];
    char word[SCENARIO_PATH]; /* as it is named on the command line */
    char about[160];          /* the first comment of the file */
    uint64_t next;            /* seed to hand out */
    unsigned under_way;       /* batches */
    bool over;                /* hands out no more */
    struct sums sums;
    uint64_t failures;
    struct failure *failure; /* that of the lowest seed; NULL: none */
};

struct tasks {
    struct task *at;
    unsigned count, room;
    unsigned told;   /* of the first so many all was said: report_over */
    uint32_t states; /* abstract ones that a search has reached */
};

/* Reads the scenarios named by `words`, or all there are; EXIT_DONE, or an exit code after saying
 * what is wrong. With a contract they run on that, and "all" are the scenarios that fit it, or
 * the subjects of its search. The caller frees with tasks_free. */
int tasks_find(const char *const *words, const struct sim_options *options, struct tasks *tasks);
int tasks_set(struct tasks *tasks, const struct sim_options *options);
void tasks_free(struct tasks *tasks);
/* The names of all scenarios, one a line. */
void print_scenario_names(void);

/* What --set says, which tasks_set has found sound. */
void sim_apply_sets(struct scenario *scenario, const struct sim_options *options);
/* The scenario that a seed runs: varied when it is a swarm, then with what --set says once more. */
struct scenario sim_prepare(const struct scenario *asked, const struct sim_options *options,
                            uint64_t seed);

/* --- workers.c, worker.c --- */

struct job {
    struct scenario scenario;
    uint64_t seed;
    uint32_t count; /* seeds, from `seed` on; it ends with the first that fails */
    bool watch;     /* write the transcript, and the files of --history and --svg */
};

/* Memory that a child shares with its parent. */
struct shared_slot {
    struct job job;
    _Atomic uint64_t seed, began_ns; /* that it is at, and since when by its own processor time */
    struct sums sums;                /* of the seeds of the job that have ended */
    struct coverage coverage;        /* of the last of them */
    bool failed, wrote_history, wrote_svg;
    struct failure failure;
    char trouble[256]; /* why a file could not be written; "" */
    char marks[MARKS_MAX];
};

struct worker {
    int job_fd, done_fd;
    int transcript_fd, error_fd; /* files in memory */
    const struct sim_options *options;
    struct shared_slot *shared;
};

/* What a child does until its parent closes job_fd. */
_Noreturn void worker_main(const struct worker *worker);

struct workers;

/* A job that ended. */
struct job_done {
    void *tag;
    struct job job;
    struct sums sums;
    struct coverage coverage; /* of its last seed, unless it failed */
    bool failed;              /* or it died, or it took too long */
    struct failure failure;
    struct text transcript; /* of a watched job; lines "NS\tWHO\tTEXT". The caller's */
    bool wrote_history, wrote_svg;
    char trouble[256];
};

enum workers_event { WORKERS_DONE, WORKERS_TIMEOUT, WORKERS_INTERRUPTED, WORKERS_TROUBLE };

/* NULL after saying why. Children are begun when there is work. */
struct workers *workers_new(const struct sim_options *options);
/* Ends all children; those that are idle hand over their marks before. */
void workers_free(struct workers *workers);
bool workers_idle(const struct workers *workers);
unsigned workers_busy(const struct workers *workers);
/* Only when one is idle. False after saying why. */
bool workers_submit(struct workers *workers, const struct job *job, void *tag);
/* The next job that ends. INTERRUPTED: by a signal that asks the program to end. */
enum workers_event workers_wait(struct workers *workers, int timeout_ms, struct job_done *done);

/* --- drive.c, explore.c --- */

enum drive_end { DRIVE_OVER, DRIVE_INTERRUPTED, DRIVE_TROUBLE };

/* Runs all tasks' seeds. */
enum drive_end drive(struct workers *workers, struct tasks *tasks,
                     const struct sim_options *options);
/* Searches, with the tasks as subjects. The first seed is the search's; there is a run for each. */
enum drive_end explore(struct workers *workers, struct tasks *tasks,
                       const struct sim_options *options);
/* Shows the progress at times, and notes when in *shown_ns. False: the time is up. */
bool drive_goes_on(const struct tasks *tasks, const struct sim_options *options, uint64_t since_ns,
                   uint64_t *shown_ns);
void add_sums(struct sums *to, const struct sums *more);
/* True when the task was to fail and did so in a promise that it checks. */
bool canary_caught(const struct task *task);
/* What is wrong with the task: something failed, or a canary did not. */
bool task_bad(const struct task *task);

/* --- minimise.c --- */

struct minimised {
    struct scenario from, scenario; /* what failed first, without swarm; and what is left */
    struct failure failure;
    unsigned tried, taken;
    uint64_t took_ns;
};

/* Fills *out with the failing run of the task, made smaller when options->shrink. */
enum drive_end minimise(struct workers *workers, const struct task *task,
                        const struct sim_options *options, struct minimised *out);
/* Runs it once more, watched; the transcript is the caller's. */
enum drive_end watch_run(struct workers *workers, const struct minimised *run,
                         struct job_done *done);

/* --- report.c, json.c --- */

uint64_t all_faults(const uint64_t fired[FAULT_KIND_COUNT]);
void report_list(const struct tasks *tasks);
void report_progress(const struct tasks *tasks, const struct sim_options *options,
                     uint64_t since_ns);
void report_progress_clear(void);
/* Into a file or a pipe: the lines of tasks that are over, in their order, as soon as they are. */
void report_over(struct tasks *tasks, const struct sim_options *options);
void report_tasks(const struct tasks *tasks, const struct sim_options *options);
void report_failure(const struct task *task, const struct sim_options *options,
                    const struct minimised *run, const struct job_done *watched);
/* A failure of a search that goes on: in two lines, and not shrunk. */
void report_finding(const struct task *task, const struct sim_options *options,
                    const struct job_done *done);
/* All lines of a transcript, to stdout. */
void report_transcript(const struct text *transcript);
/* The command line that replays a run. */
void replay_command(const struct task *task, const struct sim_options *options,
                    const struct minimised *run, struct text *out);

json_t *json_tasks(const struct tasks *tasks, uint64_t took_ns);
json_t *json_failure(const struct task *task, const struct sim_options *options,
                     const struct minimised *run, const struct job_done *watched);

/* --- marks.c --- */

/* In plain builds there is no option that leads here. */
bool mutant_switch_on(const char *name); /* false after saying that there is none */
void instrumented_list(bool mutants);
size_t marks_to_text(char *buf, size_t size);
void marks_from_text(const char *text);
json_t *marks_json(void);
void marks_report(void);

#endif
