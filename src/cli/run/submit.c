/* SPDX-License-Identifier: MIT
 *
 * submit.c: pactfs run: describes a job, and puts it into a queue.
 */
#include <ctype.h>
#include <errno.h>
#include <fcntl.h>
#include <stdlib.h>
#include <sys/ioctl.h>
#include <sys/stat.h>
#include <unistd.h>

#include "admin/hint.h"
#include "admin/next_command.h"
#include "cli/cli.h"
#include "cli/run/run.h"
#include "core/base/assert.h"
#include "core/contract/duration.h"
#include "core/contract/size.h"
#include "jobs/reach.h"
#include "jobs/worker/serve.h"

/* --- the description --- */

static int add_near(struct fields *job, const char *word)
{
    char path[HOME_PATH_MAX];
    struct store_error error = {""};
    struct mounted_volume volume;
    if (access(word, F_OK) != 0)
        return complain("--near %s: %s", word, strerror(errno));
    if (resolve_path(word, path, &error) != OK || !volume_holding(path, &volume))
        return complain("--near takes a path in a mounted volume, and %s is in none", word);
    reach_require(job, &volume);
    fields_add(job, "near", volume.uuid);
    return EXIT_DONE;
}

/* True: we are in a volume. */
static bool add_directory(struct fields *job, const struct arguments *arguments)
{
    char here[HOME_PATH_MAX];
    struct mounted_volume volume;
    bool in_volume = getcwd(here, sizeof here) && volume_holding(here, &volume);
    if (in_volume)
        reach_require(job, &volume);
    fields_add(job, "dir", in_volume && !option_given(arguments, "--with") ? here : JOB_IN);
    return in_volume;
}

/* NAME=VALUE, or NAME for our own value. */
static int add_variable(struct fields *job, const char *word)
{
    struct text variable = {0};
    const char *value = strchr(word, '=') ? "" : getenv(word);
    if (!value)
        return complain("--env: %s is not set; give a value, as in --env NAME=VALUE", word);
    text_add(&variable, "%s%s%s", word, strchr(word, '=') ? "" : "=", value);
    fields_add(job, "env", variable.data);
    text_free(&variable);
    return EXIT_DONE;
}

/* "usr1" and "SIGUSR1" are "USR1". */
static void add_checkpoint(struct fields *job, const char *word)
{
    char name[101] = "";
    for (size_t i = 0; word[i] && i < sizeof name - 1; i++)
        name[i] = (char)toupper((unsigned char)word[i]);
    const char *signal = strncmp(name, "SIG", 3) == 0 ? name + 3 : name;
    fields_add(job, "checkpoint",
               !strcmp(name, "CRIU")           ? JOB_CRIU
               : job_signal_index(signal) >= 0 ? signal
                                               : word);
}

static int add_repeated_options(struct fields *job, const struct arguments *arguments)
{
    struct text needs = {0};
    int code = EXIT_DONE;
    for (unsigned i = 0; i < arguments->given_count && code == EXIT_DONE; i++) {
        const char *name = arguments->given[i].option->name, *value = arguments->given[i].value;
        if (strcmp(name, "--env") == 0)
            code = add_variable(job, value);
        else if (strcmp(name, "--needs") == 0) /* the blank ends an escape */
            text_add(&needs, "%s%s", needs.len ? " ," : "", value);
    }
    if (needs.len)
        fields_add(job, "needs", needs.data);
    text_free(&needs);
    return code;
}

bool option_ms(const struct arguments *arguments, const char *name, uint64_t *ms)
{
    const char *text = option_value(arguments, name), *end = text ? number_parse(text, ms) : NULL;
    uint64_t ns;
    if (!text)
        return true;
    if (end && !*end && *ms <= DURATION_MAX / DURATION_S) /* seconds, as for timeout(1) */
        *ms *= 1000;
    else if (duration_parse(text, &ns))
        *ms = ns / DURATION_MS;
    else
        return !complain("%s takes a time of up to a year, such as 30s, 10m or 2h, not '%s'", name,
                         text);
    return true;
}

static int add_limits(struct fields *job, const struct arguments *arguments)
{
    const char *memory = option_value(arguments, "--memory");
    uint64_t bytes = 0, timeout = 0, grace = 0;
    if (memory && (!size_parse(memory, &bytes) || !bytes))
        return complain("--memory takes a size such as 500M or 1.5G, not '%s'", memory);
    if (!option_ms(arguments, "--timeout", &timeout) || !option_ms(arguments, "--grace", &grace))
        return EXIT_FAILED;
    if (option_given(arguments, "--timeout") && !timeout)
        return complain("--timeout takes a time above 0; without the option there is no limit");
    if (bytes)
        fields_add_number(job, "memory", bytes);
    if (timeout)
        fields_add_number(job, "timeout", timeout);
    if (option_given(arguments, "--grace"))
        fields_add_number(job, "grace", grace);
    return EXIT_DONE;
}

/* Most variables come last, so that the job does not wait for each volume that one of them names.
 * It gets those that the worker has. */
static int add_surroundings(struct fields *job, bool inherits, bool uses_files)
{
    struct fields variables = {0};
    struct mounted_volumes mounts;
    int code = choose_search_path(job, &variables);
    if (code == EXIT_DONE && inherits)
        inherit_environment(job, &variables);
    volumes_list(&mounts);
    for (uint32_t i = 0; i < variables.count; i++)
        uses_files |= reach_mentions_volume(&mounts, variables.list[i].value);
    if (code == EXIT_DONE)
        reach_add_volumes(job, uses_files);
    for (uint32_t i = 0; i < variables.count; i++)
        fields_add(job, "env", variables.list[i].value);
    volumes_free(&mounts);
    fields_free(&variables);
    return code;
}

static void set_version(struct fields *job)
{
    STATIC_ASSERT(JOB_VERSION_NEWEST < 10, "one digit");
    INVARIANT(strcmp(job->list[0].key, "version") == 0);
    job->list[0].value[0] = (char)('0' + job_version(job));
}

static int describe(struct fields *job, const struct arguments *arguments,
                    const struct queue *queue)
{
    struct store_error error = {""};
    const char *near = option_value(arguments, "--near");
    mode_t mask = umask(0);
    umask(mask);
    fields_add_number(job, "version", JOB_VERSION);
    fields_add_number(job, "umask", mask);
    for (char **word = arguments->rest; *word; word++)
        fields_add(job, "arg", *word);
    if (option_given(arguments, "--on"))
        add_machine_name(job, "on", option_value(arguments, "--on"));
    if (option_given(arguments, "--checkpoint"))
        add_checkpoint(job, option_value(arguments, "--checkpoint"));
    reach_require(job, &queue->volume);
    bool in_volume = add_directory(job, arguments);
    if (add_repeated_options(job, arguments) != EXIT_DONE ||
        (near && add_near(job, near) != EXIT_DONE))
        return EXIT_FAILED;
    if (add_limits(job, arguments) != EXIT_DONE ||
        add_surroundings(job, !option_given(arguments, "--clean-env"),
                         in_volume || near || option_given(arguments, "--with")) != EXIT_DONE)
        return EXIT_USAGE;
    set_version(job);
    if (job_check(job, &error) == OK)
        return EXIT_DONE;
    complain("the job is refused: %s", error.text);
    return EXIT_USAGE;
}

/* --- into the queue --- */

static int copy_input(const struct queue *queue, int in, const char *word)
{
    char path[HOME_PATH_MAX];
    int code = named_path(word, path);
    if (code != EXIT_DONE)
        return code;
    const char *name = strrchr(path, '/') + 1;
    if (!name[0] || path_inside(queue->path, path))
        return complain("--with %s would copy the queue into itself; name the files", word);
    if (file_exists(in, name))
        return complain("--with: two files have the name %s; put them into directories", name);
    if (!tree_copy_named(word, in, name))
        return complain("--with %s cannot be copied: %s", word, strerror(errno));
    return EXIT_DONE;
}

static int copy_inputs(const struct queue *queue, int dir, const struct arguments *arguments)
{
    int in = option_given(arguments, "--with") ? dir_make(dir, "in", 0700) : -1, code = EXIT_DONE;
    for (unsigned i = 0; i < arguments->given_count && code == EXIT_DONE; i++)
        if (strcmp(arguments->given[i].option->name, "--with") == 0)
            code = copy_input(queue, in, arguments->given[i].value);
    file_close(&in);
    return code;
}

/* J1: it is written in new/, where no worker looks. */
static int enqueue(const struct queue *queue, const struct fields *job,
                   const struct arguments *arguments, char id[JOB_ID_LEN + 1])
{
    queue_new_id(id);
    INVARIANT(job_check(job, NULL) == OK);
    if (mkdirat(queue->fresh, id, 0700) != 0)
        return complain("no job can be written to %s: %s", queue->name, strerror(errno));
    int dir = dir_open(queue->fresh, id), code = copy_inputs(queue, dir, arguments);
    if (code == EXIT_DONE &&
        (mknodat(dir, "lock", S_IFREG | 0600, 0) != 0 || !fields_store(dir, "job", job) ||
         !rename_new(queue->fresh, id, queue->waiting, id)))
        code = complain("the job cannot be written to %s: %s", queue->name, strerror(errno));
    if (code != EXIT_DONE)
        tree_remove(queue->fresh, id);
    else if (fsync(queue->waiting) != 0)
        code = complain("it is not known whether job %s is in the queue: %s", id, strerror(errno));
    file_close(&dir);
    return code;
}

static void warn_of_input(void)
{
    int waiting = 0;
    if (!isatty(STDIN_FILENO) && ioctl(STDIN_FILENO, FIONREAD, &waiting) == 0 && waiting > 0)
        fprintf(stderr, "pactfs: warning: a job does not get standard input. Pass the data as a "
                        "file (--with FILE), or add </dev/null\n");
}

static int follow(const struct queue *queue, const char *id, const struct arguments *arguments)
{
    struct job job;
    bool json = option_given(arguments, "--json");
    if (option_given(arguments, "--detach")) {
        if (json)
            print_json(json_pack("{s:b, s:s}", "ok", 1, "job", id));
        else
            puts(id);
        return EXIT_DONE;
    }
    int code =
        job_open(queue, id, &job)
            ? job_wait(&job, (struct waiting){.json = json,
                                              .buffer = option_given(arguments, "--buffer"),
                                              .attached = true})
            : complain("job %s is in the queue, but cannot be read: %s", id, strerror(errno));
    job_close(&job);
    return code;
}

/* --- the command --- */

int command_run(const struct arguments *arguments)
{
    struct queue queue;
    struct fields job = {0};
    char id[JOB_ID_LEN + 1];
    if (!arguments->rest || !arguments->rest[0] || arguments->word_count != 1) {
        complain("the command comes after two dashes: %s",
                 NEXT_COMMAND(arguments, .words = {[1] = NO_WORD}, .rest = "COMMAND"));
        return EXIT_USAGE;
    }
    int code = queue_open(&queue, arguments->words[0], QUEUE_SUBMIT);
    if (code == EXIT_DONE)
        code = describe(&job, arguments, &queue);
    if (code == EXIT_DONE)
        code = enqueue(&queue, &job, arguments, id);
    fields_free(&job);
    if (code != EXIT_DONE)
        return code;
    code = follow(&queue, id, arguments);
    warn_of_input(); /* by now a pipe's writer has had time */
    return code;
}

int command_job_init(const struct arguments *arguments)
{
    return sandbox_init(arguments);
}
