/* SPDX-License-Identifier: MIT
 *
 * command_txn.c: a command whose changes to a volume take effect together, or not at all.
 *
 * Each attempt has two processes. One serves the transaction's view (node/mount/transaction.h), and
 * its child runs the command (txn/supervisor.h). This one waits for both, and tries again. On
 * root's mounts, another user has a proxy in place of the first (txn/proxy.h). A third one keeps
 * the files that the command moves in (txn/holder.h).
 */
#include <errno.h>
#include <fcntl.h>
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/mman.h>
#include <sys/wait.h>
#include <time.h>
#include <unistd.h>
#include <uv.h>

#include "admin/mounts.h"
#include "admin/next_command.h"
#include "admin/resolve.h"
#include "admin/wait.h"
#include "cli/cli.h"
#include "cli/run/run.h"
#include "cli/txn/holder.h"
#include "cli/txn/namespaces.h"
#include "cli/txn/places.h"
#include "cli/txn/proxy.h"
#include "cli/txn/supervisor.h"
#include "core/base/assert.h"
#include "io/os/process.h"
#include "node/mount/mounting.h"

#define TIMEOUT_MOST_MS (UINT64_C(7) * 86400 * 1000)
#define RETRY_MOST      1000000u
#define FUNCTION_RETRY  5u
#define ALONE_AFTER     3u  /* attempts */
#define EXIT_TIMEOUT    124 /* as timeout(1) */

struct attempt {
    struct mounting_options options;
    struct mounting_transaction transaction;
    struct txn_command command;
    struct txn_places places;
    struct txn_proxy proxy;
    struct txn_holder holder;
    uint32_t number;  /* from 0 */
    uint32_t took_ms; /* the last one that has ended; at least 1 */
};

/* Between all processes of all attempts. */
struct shared_state {
    struct mounting_end end;
    struct txn_input input;
    struct txn_returned returned;
    bool function_has_run;
};

static struct shared_state *shared;
static volatile pid_t running;

static void terminate(int number)
{
    int saved = errno;
    if (!shared->end.signal)
        shared->end.signal = number;
    if (running > 0)
        kill(running, SIGTERM);
    errno = saved;
}

/* A signal that the caller ignores, as nohup does, stays ignored. */
static void catch_endings(sigset_t *caught)
{
    static const int endings[] = {SIGTERM, SIGHUP, SIGINT, SIGQUIT};
    struct sigaction action = {.sa_handler = terminate}, before;
    sigemptyset(caught);
    for (size_t i = 0; i < sizeof endings / sizeof *endings; i++) {
        if (sigaction(endings[i], NULL, &before) != 0 || before.sa_handler == SIG_IGN)
            continue;
        sigaction(endings[i], &action, NULL);
        sigaddset(caught, endings[i]);
    }
    (void)signal(SIGCHLD, SIG_DFL); /* else no exit code could be read */
}

/* --- one attempt --- */

/* What libraries and the mount say is for nobody here. */
static void be_silent(void)
{
    int null = open("/dev/null", O_WRONLY | O_CLOEXEC);
    if (null >= 0)
        dup2(null, STDERR_FILENO);
}

static int transact(struct attempt *attempt)
{
    struct mounting_transaction *transaction = &attempt->transaction;
    struct store_error *error = &transaction->end->error;
    transaction->lost_ms = attempt->number >= ALONE_AFTER ? attempt->took_ms : 0;
    if (attempt->proxy.count) {
        setenv(TRANSACTION_VARIABLE, attempt->proxy.mounts[0].point, 1);
        txn_proxy_run(&attempt->proxy, &attempt->command, transaction);
        return EXIT_DONE;
    }
    setenv(TRANSACTION_VARIABLE, attempt->options.dir, 1);
    if (txn_namespaces_create(error) != OK ||
        txn_supervisor_start(&attempt->command, transaction, error) != OK)
        return EXIT_FAILED;
    be_silent();
    return mounting_run(&attempt->options);
}

static bool start_holder(struct attempt *attempt)
{
    struct txn_holder *holder = &attempt->holder;
    *holder = (struct txn_holder){0};
    for (uint32_t i = 0; i < attempt->proxy.count; i++)
        txn_originals_add_view(&holder->originals, attempt->proxy.mounts[i].point);
    for (uint32_t i = 0; i < attempt->places.count; i++)
        txn_originals_add_view(&holder->originals, attempt->places.items[i].dir);
    attempt->transaction.creating = txn_holder_ask;
    attempt->transaction.ctx = holder;
    return txn_holder_start(holder, &shared->end, &shared->returned);
}

/* Both processes of the attempt hold the pipe's other end. */
static void await_processes(int lifeline[2])
{
    char nothing;
    close(lifeline[1]);
    while (read(lifeline[0], &nothing, 1) < 0 && errno == EINTR)
        ;
    close(lifeline[0]);
}

static void try(struct attempt *attempt)
{
    struct mounting_end *end = attempt->transaction.end;
    struct txn_worker *worker = &attempt->command.worker;
    int lifeline[2] = {-1, -1};
    const uint64_t began_ns = uv_hrtime();
    end->outcome = TRANSACTION_NOT_BEGUN;
    end->status = 0;
    end->error.text[0] = 0;
    shared->returned = (struct txn_returned){0};
    fflush(NULL);
    const bool ready = (worker->function ? txn_worker_start(worker, &shared->function_has_run)
                                         : start_holder(attempt)) &&
                       pipe2(lifeline, O_CLOEXEC) == 0;
    const pid_t pid = running = ready ? process_fork_tied(SIGTERM) : -1;
    if (pid == 0)
        _exit(transact(attempt));
    if (pid < 0) {
        err_say(&end->error, ERR_IO, "cannot start a process: %s.", strerror(errno));
        txn_worker_end(worker);
        txn_holder_end(&attempt->holder);
        return;
    }
    await_processes(lifeline);
    const uint64_t took_ms = (uv_hrtime() - began_ns) / 1000000;
    attempt->took_ms = took_ms < UINT32_MAX ? (uint32_t)took_ms + 1 : UINT32_MAX;
    txn_worker_end(worker);
    running = 0;
    const int status = process_wait(pid);
    txn_holder_end(&attempt->holder);
    if (WIFSIGNALED(status) && end->outcome == TRANSACTION_NOT_BEGUN) {
        end->outcome = TRANSACTION_UNKNOWN; /* at any moment */
        err_say(&end->error, ERR_IO, "its process was killed, possibly");
    }
}

/* --- all of them --- */

static int report(const struct mounting_end *end, uint32_t tries)
{
    switch (end->outcome) {
    case TRANSACTION_COMMITTED:
        if (end->parted)
            complain("not all replicas have this transaction: one is unreachable or lags. If that "
                     "replica accepts conflicting writes, reintegration may undo the transaction; "
                     "pactfs conflict list shows it then");
        return EXIT_DONE;
    case TRANSACTION_INTERRUPTED:
        return complain("transaction rolled back: %s",
                        end->error.text[0]
                            ? end->error.text
                            : "it was stopped or unmounted before its command ended");
    case TRANSACTION_TERMINATED:
        complain("transaction rolled back: it got the signal SIG%s", sigabbrev_np(end->signal));
        return WIFEXITED(end->status) && end->status ? WEXITSTATUS(end->status) : 128 + end->signal;
    case TRANSACTION_ROLLED_BACK:
        INVARIANT(end->status != 0);
        return WIFEXITED(end->status) ? WEXITSTATUS(end->status) : 128 + WTERMSIG(end->status);
    case TRANSACTION_OVERTAKEN:
        complain(
            "transaction rolled back: it conflicted with other writers (%u of %u attempts). %s",
            tries, tries,
            tries > ALONE_AFTER
                ? "Precedence did not help; it lasts at most ten times the contract's failover. "
                  "Shorten the command, or pause the other writers"
                : "Try again, or use --retry");
        return EXIT_AGAIN;
    case TRANSACTION_GONE:
        complain("transaction rolled back: the primary changed. Try again");
        return EXIT_AGAIN;
    case TRANSACTION_TOO_LARGE:
        return complain("transaction rolled back: it is too large. Split it; "
                        "docs/advanced/transactions.md has the limits");
    case TRANSACTION_TIMED_OUT:
        complain("transaction rolled back: it took longer than --timeout");
        return EXIT_TIMEOUT;
    case TRANSACTION_REFUSED:
        return complain("transaction rolled back: %s%s", err_text(end->err),
                        end->err == ERR_XDEV ? ", or its volumes are in different cells" : "");
    case TRANSACTION_UNKNOWN:
        complain("%s during the commit: it is not known whether the transaction committed or "
                 "rolled back. Check the files",
                 end->error.text[0] ? end->error.text : "the volume became unreachable");
        return EXIT_UNKNOWN;
    case TRANSACTION_NOT_BEGUN:
        break;
    }
    return complain("%s",
                    end->error.text[0] ? end->error.text : "the transaction's process has ended");
}

static void report_originals(const struct txn_returned *returned)
{
    if (returned->failed)
        complain("files that the command had moved into the transaction are LOST: %u could not be "
                 "put back, such as %s: %s",
                 returned->failed, returned->first, strerror(returned->failure));
    else if (returned->restored)
        complain(
            "files that the command had moved into the transaction were put back: %u, such as %s",
            returned->restored, returned->first);
    if (returned->directories)
        complain("some of their directories were made again: private, and with nothing but those "
                 "files. Check them before you run the command again");
    if (returned->renamed)
        complain("%u of them are called NAME.~1~ or the like now, because their names were taken. "
                 "Check them before you run the command again",
                 returned->renamed);
    if (returned->narrowed[0])
        complain(
            "some of them are private now, because you cannot set their group or ACL, such as %s",
            returned->narrowed);
    if (returned->spares[0])
        complain("the files that mv had moved are also in %s. Delete it when you have checked them",
                 returned->spares);
    if (returned->refused[0])
        complain("mv was refused (it says 'Too many open files'), because no link or copy can be "
                 "kept until the commit of %s. Copy the file, and delete it after the transaction",
                 returned->refused);
}

static bool may_succeed_again(enum mounting_outcome outcome)
{
    return outcome == TRANSACTION_OVERTAKEN || outcome == TRANSACTION_GONE;
}

static void try_until_settled(struct attempt *attempt, uint64_t retry)
{
    struct mounting_end *end = attempt->transaction.end;
    catch_endings(&attempt->command.endings);
    if (retry && !attempt->command.worker.function)
        txn_input_open(&shared->input);
    try(attempt);
    while (may_succeed_again(end->outcome) && attempt->number < retry && !end->signal &&
           !shared->returned.failed && !shared->returned.directories && !shared->returned.renamed &&
           !shared->returned.narrowed[0]) {
        int failure = txn_input_rewind(&shared->input);
        if (failure) {
            complain("the command is not run again, because its standard input could not be saved "
                     "(%s). Give it a file, or set TMPDIR to a directory with free space",
                     strerror(failure));
            break;
        }
        wait_backoff(attempt->number++);
        if (!end->signal)
            try(attempt);
    }
    if (end->signal && (may_succeed_again(end->outcome) || end->outcome == TRANSACTION_NOT_BEGUN))
        end->outcome = TRANSACTION_TERMINATED;
}

static int run(struct attempt *attempt, uint64_t retry)
{
    const struct mounting_end *end = attempt->transaction.end;
    try_until_settled(attempt, retry);
    txn_inherited_finish(&attempt->command.inherited, end->outcome == TRANSACTION_COMMITTED);
    report_originals(&shared->returned);
    const int code = report(end, attempt->number + 1);
    if (end->outcome == TRANSACTION_ROLLED_BACK &&
        txn_inherited_was_reopened(&attempt->command.inherited, STDERR_FILENO))
        complain("transaction rolled back, with the command's output to this file: its exit code "
                 "is %d",
                 code);
    return code;
}

static int choose_numbers(const struct arguments *arguments, uint64_t *retry, uint64_t *ms)
{
    static const struct option_range retries = {"--retry", 0, RETRY_MOST};
    if (!option_number(arguments, &retries, retry) || !option_ms(arguments, "--timeout", ms))
        return EXIT_USAGE;
    if (option_given(arguments, "--timeout") && (!*ms || *ms > TIMEOUT_MOST_MS)) {
        complain("--timeout takes a time above 0 and up to 7d, not '%s'",
                 option_value(arguments, "--timeout"));
        return EXIT_USAGE;
    }
    return EXIT_DONE;
}

/* Where the view is mounted: over the mount that was named, also if it is a bind mount. */
static int choose_mount(const struct volume_ref *ref, struct mounting_place *place)
{
    place->volume = ref->id;
    if (ref->mount.at[0])
        return complain("%s is a read-only mount of an earlier state; name a current mount",
                        ref->through.point);
    if (ref->by_path)
        memcpy(place->dir, ref->through.point, sizeof place->dir);
    else if (!volume_ref_dir(ref, place->dir)) {
        complain(
            "the volume '%s' is not mounted on this machine. Mount it first: pactfs mount %s DIR",
            ref->id.name, ref->id.name);
        return EXIT_STOPPED;
    }
    return EXIT_DONE;
}

static int add_place(const struct arguments *arguments, const char *word, struct txn_places *places)
{
    const unsigned flags = RESOLVE_PATH_FIRST | RESOLVE_OFFLINE;
    struct mounting_place place = {0};
    struct store_error error;
    struct volume_ref ref;
    if (volume_resolve(arguments, word, flags, &ref) != EXIT_DONE)
        return EXIT_STOPPED;
    int code = choose_mount(&ref, &place);
    if (code == EXIT_DONE && txn_places_add(places, &place, ref.cell->path, &error) != OK)
        code = complain("%s", error.text);
    volume_ref_free(&ref);
    return code;
}

/* Without a proxy, this user's own process serves the views. */
static int choose_places(const struct arguments *arguments, const char *const *words,
                         struct attempt *attempt)
{
    struct txn_places *places = &attempt->places;
    struct text volumes = {0};
    for (uint32_t i = 0; words[i]; i++) {
        int code = add_place(arguments, words[i], places);
        if (code != EXIT_DONE)
            return code;
    }
    attempt->options = (struct mounting_options){.home = places->home,
                                                 .volume = places->items[0].volume,
                                                 .dir = places->items[0].dir,
                                                 .transaction = &attempt->transaction,
                                                 .ready_fd = -1};
    attempt->transaction.others = places->items + 1;
    attempt->transaction.other_count = places->count - 1;
    attempt->command.covers = (struct txn_covers){.view_of = txn_places_view_of, .ctx = places};
    txn_places_find_mounts(places, NULL);
    txn_places_volumes(places, &volumes);
    setenv(TRANSACTION_VOLUMES, text_string(&volumes), 1);
    text_free(&volumes);
    return EXIT_DONE;
}

int command_txn(const struct arguments *arguments)
{
    static struct attempt attempt;
    static char cwd[HOME_PATH_MAX];
    uint64_t retry = 0, timeout_ms = 0;
    if (choose_numbers(arguments, &retry, &timeout_ms) != EXIT_DONE)
        return EXIT_USAGE;
    if (!arguments->rest || !arguments->rest[0]) {
        complain("the command is missing, as in: %s", NEXT_COMMAND(arguments, .rest = "COMMAND"));
        return EXIT_USAGE;
    }
    if (getenv(TRANSACTION_VARIABLE))
        return complain(
            "this is inside a transaction already, on %s; transactions cannot be nested",
            getenv(TRANSACTION_VARIABLE));
    if (!getcwd(cwd, sizeof cwd))
        return complain("the current directory cannot be named: %s", strerror(errno));
    shared = mmap(NULL, sizeof *shared, PROT_READ | PROT_WRITE, MAP_SHARED | MAP_ANONYMOUS, -1, 0);
    if (shared == MAP_FAILED)
        return complain("out of memory");
    attempt.transaction =
        (struct mounting_transaction){.timeout_ms = timeout_ms, .end = &shared->end};
    attempt.command =
        (struct txn_command){.words = arguments->rest, .cwd = cwd, .input = &shared->input};
    if (txn_inherited_find(&attempt.command.inherited, &shared->end.error) != OK)
        return complain("%s", shared->end.error.text);
    txn_proxy_choose(&attempt.proxy, arguments->words);
    const int code =
        attempt.proxy.count ? EXIT_DONE : choose_places(arguments, arguments->words, &attempt);
    return code == EXIT_DONE ? run(&attempt, retry) : code;
}

int txn_function_run(const struct arguments *arguments, const struct txn_function *function,
                     struct mounting_end *end)
{
    static struct attempt attempt;
    const char *const words[] = {function->mount, NULL};
    *end = (struct mounting_end){.outcome = TRANSACTION_NOT_BEGUN};
    shared = mmap(NULL, sizeof *shared, PROT_READ | PROT_WRITE, MAP_SHARED | MAP_ANONYMOUS, -1, 0);
    if (shared == MAP_FAILED || getenv(TRANSACTION_VARIABLE))
        return EXIT_FAILED;
    attempt.transaction.end = &shared->end;
    attempt.command =
        (struct txn_command){.worker.function = function, .cwd = "/", .input = &shared->input};
    txn_proxy_choose(&attempt.proxy, words);
    if (!attempt.proxy.count &&
        (!function->serves_itself || choose_places(arguments, words, &attempt) != EXIT_DONE))
        return EXIT_FAILED;
    try_until_settled(&attempt, FUNCTION_RETRY);
    *end = shared->end;
    if (end->outcome == TRANSACTION_INTERRUPTED && !shared->function_has_run && !end->signal)
        end->outcome = TRANSACTION_NOT_BEGUN; /* its namespaces were refused */
    if (end->outcome == TRANSACTION_NOT_BEGUN || end->outcome == TRANSACTION_TOO_LARGE ||
        end->outcome == TRANSACTION_ROLLED_BACK)
        return EXIT_FAILED;
    return report(end, attempt.number + 1);
}
