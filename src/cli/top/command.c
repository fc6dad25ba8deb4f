/* SPDX-License-Identifier: MIT
 *
 * command.c: top, metrics and log.
 */
#include <errno.h>
#include <poll.h>
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/ioctl.h>
#include <termios.h>
#include <unistd.h>

#include "admin/hint.h"
#include "admin/mounts.h"
#include "admin/wait.h"
#include "cli/cli.h"
#include "cli/top/top.h"
#include "io/json.h"
#include "node/logging.h"
#include "node/metrics/machine.h"

#define REFRESH_MS 2000

static int nothing_runs(const struct subject *subject)
{
    if (subject->dir[0])
        complain("no PactFS process answers for %s", subject->dir);
    else if (subject->volume.name[0])
        complain("'%s' is not mounted on this machine", subject->volume.name);
    else
        complain("nothing is running for %s. Start it with: %s", subject->home,
                 home_start_command(subject->home));
    return EXIT_STOPPED;
}

/* --- top --- */

static volatile sig_atomic_t ended;

static void on_signal(int number)
{
    (void)number;
    ended = 1;
}

static int finish_look(const struct subject *subject, json_t *volumes, json_t *refusal)
{
    int code = EXIT_DONE;
    if (json_array_size(volumes) == 0)
        code = refusal ? complain_answer(refusal) : nothing_runs(subject);
    top_find_paths(volumes);
    return code;
}

/* For pipes and programs: one whole window. */
static int top_once(const struct subject *subject, const struct top_view *view, bool as_json)
{
    json_t *refusal;
    unsigned wait;
    json_t *volumes = top_look(subject, &refusal, &wait);
    if (wait) {
        json_decref(volumes);
        json_decref(refusal);
        wait_pause(wait);
        volumes = top_look(subject, &refusal, &wait);
    }
    int code = finish_look(subject, volumes, refusal);
    if (code == EXIT_DONE && as_json)
        print_json(json_pack("{s:b, s:O}", "ok", 1, "volumes", volumes));
    else if (code == EXIT_DONE)
        top_print(volumes, view);
    json_decref(volumes);
    json_decref(refusal);
    return code;
}

/* A key, or 0: none came in time, or this is to end. */
static char wait_for_key(void)
{
    struct pollfd keys = {.fd = STDIN_FILENO, .events = POLLIN};
    char key = 0;
    if (ended || poll(&keys, 1, REFRESH_MS) <= 0)
        return 0;
    if (read(STDIN_FILENO, &key, 1) <= 0)
        ended = 1;
    return key;
}

static void take_key(char key, struct top_view *view)
{
    if (key == 'q')
        ended = 1;
    for (enum top_sort sort = 0; sort < SORT_COUNT; sort++)
        if (key == top_sorts[sort][0])
            view->sort = sort;
}

static void measure(struct top_view *view)
{
    struct winsize size;
    bool known = ioctl(STDOUT_FILENO, TIOCGWINSZ, &size) == 0 && size.ws_row && size.ws_col;
    view->rows = known ? size.ws_row - 2u : 22;
    view->columns = known ? size.ws_col : 80;
}

static int top_stay(const struct subject *subject, struct top_view *view)
{
    int code = EXIT_DONE;
    while (!ended && code == EXIT_DONE) {
        json_t *refusal;
        unsigned wait;
        json_t *volumes = top_look(subject, &refusal, &wait);
        measure(view);
        code = finish_look(subject, volumes, refusal);
        if (code == EXIT_DONE) {
            fputs("\033[H\033[J", stdout);
            top_print(volumes, view);
            printf("\nby %s; o t r w l: by operations, time, read, written, longest; q ends",
                   top_sorts[view->sort]);
            fflush(stdout);
        }
        json_decref(volumes);
        json_decref(refusal);
        if (code == EXIT_DONE)
            take_key(wait_for_key(), view);
    }
    return code;
}

/* Keys come at once and are not shown; the terminal is as before afterwards, whatever ends this. */
static int top_terminal(const struct subject *subject, struct top_view *view)
{
    struct termios before, now;
    struct sigaction action = {.sa_handler = on_signal};
    sigaction(SIGINT, &action, NULL);
    sigaction(SIGTERM, &action, NULL);
    sigaction(SIGHUP, &action, NULL);
    bool keys = tcgetattr(STDIN_FILENO, &before) == 0;
    if (keys) {
        now = before;
        now.c_lflag &= ~(tcflag_t)(ICANON | ECHO);
        tcsetattr(STDIN_FILENO, TCSANOW, &now);
    }
    int code = top_stay(subject, view);
    if (keys)
        tcsetattr(STDIN_FILENO, TCSANOW, &before);
    putchar('\n');
    return code;
}

static bool parse_sort(const struct arguments *arguments, enum top_sort *sort)
{
    const char *word = option_value(arguments, "--sort");
    for (enum top_sort i = 0; i < SORT_COUNT; i++)
        if (!word || strcmp(word, top_sorts[i]) == 0) {
            *sort = i;
            return true;
        }
    complain_unknown("order '", word, top_sorts,
                     "the sort keys are operations, time, read, written and longest");
    return false;
}

int command_top(const struct arguments *arguments)
{
    struct subject subject;
    struct top_view view = {0};
    bool as_json = option_given(arguments, "--json");
    if (!parse_sort(arguments, &view.sort))
        return EXIT_USAGE;
    int code = subject_find(arguments, &subject);
    if (code != EXIT_DONE)
        return code;
    if (as_json || !on_terminal() || !isatty(STDIN_FILENO))
        code = top_once(&subject, &view, as_json);
    else
        code = top_terminal(&subject, &view);
    subject_free(&subject);
    return code;
}

/* --- metrics --- */

static void add_metrics(void *ctx, struct client *client)
{
    json_t *answer = client_ask(client, "metrics", MACHINE_MS);
    const char *text = json_get_string(answer, "text");
    if (text)
        figures_read(ctx, text, strlen(text));
    json_decref(answer);
}

int command_metrics(const struct arguments *arguments)
{
    struct subject subject;
    struct figures figures = {0};
    struct text text = {0};
    int code = subject_find(arguments, &subject);
    if (code != EXIT_DONE)
        return code;
    if (subject_each(&subject, add_metrics, &figures) == 0)
        code = nothing_runs(&subject);
    figures_print(&figures, &text);
    if (fputs(text_string(&text), stdout) < 0 || fflush(stdout) != 0 || ferror(stdout))
        code = complain("the metrics could not be written: %s", strerror(errno));
    text_free(&text);
    figures_free(&figures);
    subject_free(&subject);
    return code;
}

/* --- log --- */

struct wish {
    const char *level, *slow;
    json_t *answer; /* the last */
    int code;
};

static void ask_log(void *ctx, struct client *client)
{
    struct wish *wish = ctx;
    json_t *request = json_pack("{s:s}", "request", "log");
    if (wish->level)
        json_object_set_new(request, "level", json_string(wish->level));
    if (wish->slow)
        json_object_set_new(request, "slow", json_string(wish->slow));
    json_decref(wish->answer);
    wish->answer = client_send(client, request) ? client_read(client, ANSWER_MS) : NULL;
    if (!answer_ok(wish->answer))
        wish->code = complain_answer(wish->answer);
}

bool log_options_sound(const struct arguments *arguments)
{
    struct store_error error = {""};
    if (logging_set(option_value(arguments, "--log"), option_value(arguments, "--slow"), &error) ==
        OK)
        return true;
    complain("%s", error.text);
    return false;
}

bool log_options_apply(const struct arguments *arguments, const char *home)
{
    struct wish wish = {.level = option_value(arguments, "--log"),
                        .slow = option_value(arguments, "--slow")};
    struct client client;
    if (!wish.level && !wish.slow)
        return true;
    if (!client_open(&client, home))
        return false;
    ask_log(&wish, &client);
    client_close(&client);
    json_decref(wish.answer);
    return wish.code == EXIT_DONE;
}

int command_log(const struct arguments *arguments)
{
    struct subject subject;
    if (!log_options_sound(arguments))
        return EXIT_USAGE;
    struct wish wish = {.level = option_value(arguments, "--log"),
                        .slow = option_value(arguments, "--slow")};
    int code = subject_find(arguments, &subject);
    if (code != EXIT_DONE)
        return code;
    unsigned count = subject_each(&subject, ask_log, &wish);
    code = count ? wish.code : nothing_runs(&subject);
    if (code == EXIT_DONE)
        printf("%u %s: level %s; slow operations: %s\n", count,
               count == 1 ? "process" : "processes", json_get_string(wish.answer, "level"),
               json_get_string(wish.answer, "slow"));
    json_decref(wish.answer);
    subject_free(&subject);
    return code;
}
