/* SPDX-License-Identifier: MIT
 *
 * command.c: pactfs group: a member of a process group, and active replication of a program.
 */
#include <fcntl.h>
#include <signal.h>
#include <stdlib.h>
#include <sys/wait.h>
#include <unistd.h>

#include "admin/cell_client.h"
#include "admin/hint.h"
#include "cli/cli.h"
#include "cli/group/private.h"
#include "core/contract/size.h"
#include "io/os/process.h"

/* --- options --- */

static bool choose_size(const struct arguments *arguments, const char *option, uint64_t *bytes)
{
    const char *word = option_value(arguments, option);
    if (!word ||
        (size_parse(word, bytes) && *bytes >= GROUP_BYTES_MIN && *bytes <= GROUP_BYTES_MAX))
        return true;
    complain("%s takes 1M to 1G, not '%s'", option, word);
    return false;
}

static int choose_request(const struct arguments *arguments, struct group_request *request)
{
    const char *name = arguments->words[0], *order = option_value(arguments, "--order");
    *request = (struct group_request){.order = order ? group_order_parse(order) : CAST_ORDERS,
                                      .history = !option_given(arguments, "--no-history"),
                                      .safe = arguments->rest != NULL,
                                      .force = option_given(arguments, "--force"),
                                      .keep_bytes = GROUP_KEEP_DEFAULT,
                                      .buffer_bytes = GROUP_BUFFER_DEFAULT};
    if (!record_name_sound(name)) {
        complain("'%s' is not a valid group name: use 1 to 63 letters, digits, '-', '_' and '.', "
                 "and begin with a letter or a digit",
                 name);
        return EXIT_USAGE;
    }
    snprintf(request->name, sizeof request->name, "%s", name);
    if (order && request->order == CAST_ORDERS) {
        complain("--order takes fifo, causal, sequencer or agreed, not '%s'", order);
        return EXIT_USAGE;
    }
    return choose_size(arguments, "--keep", &request->keep_bytes) &&
                   choose_size(arguments, "--buffer", &request->buffer_bytes)
               ? EXIT_DONE
               : EXIT_USAGE;
}

static int choose_relay(const struct arguments *arguments, struct relay *relay)
{
    static const struct option_range range = {"--members", 1, GROUP_MAX};
    bool json = option_given(arguments, "--json");
    uint64_t members = 1;
    if (!option_number(arguments, &range, &members))
        return EXIT_USAGE;
    if (arguments->rest && !arguments->rest[0]) {
        complain("the command after -- is missing");
        return EXIT_USAGE;
    }
    if (arguments->rest && json) {
        complain("--json does not go with a command, whose own output is passed on");
        return EXIT_USAGE;
    }
    relay->members = (uint32_t)members;
    relay->follow = option_given(arguments, "--follow");
    relay->out = STDOUT_FILENO;
    relay->format = arguments->rest         ? FORMAT_PROGRAM
                    : json                  ? FORMAT_JSON
                    : isatty(STDOUT_FILENO) ? FORMAT_TERMINAL
                                            : FORMAT_TEXT;
    return EXIT_DONE;
}

/* --- joining --- */

static const char *remedy(const struct group_link *link)
{
    static const char *const remedies[GROUP_ENDS] = {
        [GROUP_MISMATCH] = ". Leave --order out, or choose another name",
        [GROUP_SILENT] =
            ". Start their nodes, or add --force to restart the group without its history",
        [GROUP_NO_HISTORY] = ". Add --no-history to get new messages only, or restart the group "
                             "with a larger --keep",
        [GROUP_TOO_SLOW] = ". Read its output faster, or raise --buffer",
        [GROUP_EXCLUDED] = ". Run the command again to rejoin"};
    return link->ended && remedies[link->end] ? remedies[link->end] : "";
}

static int join_through(const struct cell_home *home, const struct group_request *request,
                        struct group_link *link)
{
    if (home->file.role != ROLE_NODE)
        return complain("the members of a group run on nodes, and %s is the home of a %s; run the "
                        "command on a node",
                        home->path, cell_role_name(home->file.role));
    int number = group_link_open(link, home->path, request);
    if (number == ECONNREFUSED) {
        complain("the node in %s is not running; start it with: pactfs up %s", home->path,
                 shell_word(home->path));
        return EXIT_STOPPED;
    }
    if (number)
        return complain("cannot join the group '%s': %s%s", request->name, link->error.text,
                        remedy(link));
    if (link->joined.restarted)
        complain(
            "all earlier members of '%s' have failed; the group restarts without their history",
            request->name);
    return EXIT_DONE;
}

static int join(const struct arguments *arguments, const struct group_request *request,
                struct group_link *link)
{
    struct cell_home *home = cell_home_find(arguments, NULL);
    int code = home ? join_through(home, request, link) : EXIT_FAILED;
    free(home);
    return code;
}

/* --- running --- */

static void describe_failure(const struct relay *relay, const char *name, struct text *sentence)
{
    const struct group_link *link = &relay->link;
    if (link->end != GROUP_LEFT)
        text_add(sentence, "group '%s': %s%s", name, link->error.text, remedy(link));
    else if (relay->input_error == EMSGSIZE)
        text_add(sentence, "line %llu is longer than %u bytes; only the lines before it were sent",
                 (unsigned long long)relay->lines + 1, GROUP_MESSAGE_MAX);
    else if (relay->input_error)
        text_add(sentence, "standard input cannot be read: %s", strerror(relay->input_error));
    else if (relay->output_error && relay->format != FORMAT_PROGRAM)
        text_add(sentence, "standard output cannot be written: %s", strerror(relay->output_error));
    else if (relay->unsent)
        text_add(sentence, "the program stopped reading; only the first %llu lines were sent",
                 (unsigned long long)relay->lines);
}

static int run_relay(struct relay *relay, const char *name)
{
    struct text sentence = {0}, line = {0};
    relay_run(relay);
    describe_failure(relay, name, &sentence);
    int code = sentence.len ? complain("%s", sentence.data) : EXIT_DONE;
    if (sentence.len && relay->format == FORMAT_JSON && !relay->stuck) {
        print_failure(&line, sentence.data);
        fputs(line.data, stdout);
    }
    text_free(&sentence);
    text_free(&line);
    return code;
}

static int start_program(char *const *words, struct relay *relay, pid_t *pid)
{
    int ends[2];
    if (pipe2(ends, O_CLOEXEC) != 0)
        return complain("no pipe can be made: %s", strerror(errno));
    int number = process_spawn((const char *const *)words,
                               (struct streams){ends[0], PROCESS_KEEP, PROCESS_KEEP}, pid);
    close(ends[0]);
    relay->out = ends[1];
    return number ? complain("%s cannot be started: %s", words[0], strerror(number)) : EXIT_DONE;
}

static int run_program(char *const *words, struct relay *relay, const struct group_request *request)
{
    enum cast_order order = relay->link.joined.order;
    pid_t pid = 0;
    if (order == CAST_FIFO || order == CAST_CAUSAL)
        complain("the order %s is not total: the replicas of %s agree only if its inputs commute",
                 group_order_name(order), words[0]);
    if (!request->history && relay->link.joined.first_view > 1)
        complain("with --no-history this replica of %s lacks the messages from before its join",
                 words[0]);
    if (start_program(words, relay, &pid) != EXIT_DONE)
        return EXIT_FAILED;
    (void)signal(SIGPIPE, SIG_IGN);
    int code = run_relay(relay, request->name);
    if (relay->stuck) { /* it must not take the rest of a line for a message */
        kill(pid, SIGTERM);
        return code;
    }
    close(relay->out);
    int status = process_wait(pid);
    if (code != EXIT_DONE)
        return code;
    return WIFEXITED(status) ? WEXITSTATUS(status) : 128 + WTERMSIG(status);
}

/* Otherwise the socket would get the number of a closed stream. */
static void open_closed_streams(void)
{
    for (int fd = STDIN_FILENO; fd <= STDERR_FILENO; fd++)
        if (fcntl(fd, F_GETFD) < 0 && open("/dev/null", O_RDWR) < 0)
            return;
}

int command_group(const struct arguments *arguments)
{
    struct relay relay = {.link.fd = -1};
    struct group_request request;
    open_closed_streams();
    int code = choose_request(arguments, &request);
    if (code == EXIT_DONE)
        code = choose_relay(arguments, &relay);
    if (code == EXIT_DONE)
        code = join(arguments, &request, &relay.link);
    if (code == EXIT_DONE)
        code = arguments->rest ? run_program(arguments->rest, &relay, &request)
                               : run_relay(&relay, request.name);
    else if (option_given(arguments, "--json"))
        output_json_begin(); /* no event has been printed, so the error is the one document */
    group_link_close(&relay.link);
    return code;
}
