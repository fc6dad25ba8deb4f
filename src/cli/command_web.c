/* SPDX-License-Identifier: MIT
 *
 * command_web.c: pactfs web: starts the dashboard of this home unless it runs, and prints a link.
 */
#include <fcntl.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/file.h>
#include <sys/prctl.h>
#include <unistd.h>

#include "admin/cell_client.h"
#include "admin/dry_run.h"
#include "admin/hint.h"
#include "admin/own_cells.h"
#include "admin/wait.h"
#include "cli/cli.h"
#include "dashboard/web.h"
#include "io/json.h"

#define START_MS 10000
#define LOOK_MS  20
#define END_MS   10000u /* it may first wait for open pages (DOORS_WATCH_S) */

/* Options that only matter when it starts, with the value as another process understands it. */
struct start {
    char certificate[HOME_PATH_MAX], token[HOME_PATH_MAX];
    struct web_options options;
};

static int resolve_file(const struct arguments *arguments, const char *name,
                        char out[HOME_PATH_MAX], const char **path)
{
    struct store_error error = {""};
    const char *word = option_value(arguments, name);
    *path = word ? out : NULL;
    if (word && resolve_path(word, out, &error) != OK)
        return complain("%s", error.text);
    return EXIT_DONE;
}

static int read_options(const struct arguments *arguments, const struct cell_home *home,
                        struct start *start)
{
    const char *ready = option_value(arguments, "--ready-fd");
    start->options = (struct web_options){.home = home->path,
                                          .listen = option_value(arguments, "--listen"),
                                          .lasting = option_given(arguments, "--foreground"),
                                          .ready_fd = -1};
    if (ready && (start->options.ready_fd = ready_descriptor(ready)) < 0)
        return complain("--ready-fd is not an open descriptor; it is for internal use");
    int code =
        resolve_file(arguments, "--certificate", start->certificate, &start->options.certificate);
    return code == EXIT_DONE
               ? resolve_file(arguments, "--token", start->token, &start->options.token)
               : code;
}

static int start_in_background(const struct web_options *options)
{
    const char *words[12] = {"web", "--home", options->home};
    const struct {
        const char *name, *value;
    } more[] = {{"--listen", options->listen},
                {"--certificate", options->certificate},
                {"--token", options->token}};
    unsigned count = 3;
    for (size_t i = 0; i < sizeof more / sizeof *more; i++)
        if (more[i].value) {
            words[count++] = more[i].name;
            words[count++] = more[i].value;
        }
    json_t *answer = start_background(words, START_MS);
    int code = answer_ok(answer) ? EXIT_DONE
               : answer          ? complain_answer(answer)
                                 : complain("the dashboard's process exited during start-up");
    json_decref(answer);
    return code;
}

static json_t *ask(const char *home, const char *request)
{
    struct client client;
    if (!client_open_named(&client, home, WEB_CONTROL))
        return NULL;
    json_t *answer = client_ask(&client, request, ANSWER_MS);
    client_close(&client);
    return answer ? answer
                  : json_refusal(ERR_UNREACHABLE, "the dashboard's process does not answer.");
}

/* From afar, a browser reaches this machine's loopback through ssh. */
static void print_way(const char *address)
{
    char words[300], server[64];
    const char *connection = getenv("SSH_CONNECTION"), *port = strrchr(address, ':');
    if (!connection || !port || strncmp(address, "127.", 4) != 0)
        return;
    snprintf(words, sizeof words, "%s", connection);
    char *at = words;
    for (unsigned i = 0; i < 2; i++) { /* CLIENT PORT SERVER PORT */
        at += strcspn(at, " ");
        at += strspn(at, " ");
    }
    snprintf(server, sizeof server, "%.*s", (int)strcspn(at, " "), at);
    if (server[0])
        printf(
            "If your browser is on another machine, first run this there, and leave it running:\n"
            "  ssh -N -L %s:%s %s\n",
            port + 1, address, shell_word(server));
}

static int print_link(const struct arguments *arguments, json_t *answer)
{
    if (option_given(arguments, "--json") || !answer_ok(answer))
        return print_answer(answer);
    printf("%s\n", answer_text(answer, "url"));
    printf("This link opens the dashboard once, within %llu minutes; the session then lasts 12 "
           "hours.\n",
           answer_number(answer, "seconds") / 60);
    if (answer_text(answer, "fingerprint")[0])
        printf("The certificate is self-signed, so the browser warns. Continue if it shows this "
               "SHA-256:\n"
               "  %s\n",
               answer_text(answer, "fingerprint"));
    print_way(answer_text(answer, "address"));
    json_decref(answer);
    return EXIT_DONE;
}

json_t *web_revoke(const char *home)
{
    char path[HOME_PATH_MAX + 16];
    json_t *answer = ask(home, "revoke");
    snprintf(path, sizeof path, "%s/" WEB_LOCK, home);
    int lock = json_get_true(answer, "ends") ? open(path, O_RDONLY | O_CLOEXEC) : -1;
    struct wait wait = {.interval_ms = LOOK_MS, .deadline_ms = END_MS};
    while (lock >= 0 && wait_next(&wait))
        if (flock(lock, LOCK_EX | LOCK_NB) == 0)
            break;
    if (lock >= 0)
        close(lock);
    return answer;
}

static int end_all(const struct arguments *arguments, const struct cell_home *home)
{
    struct client client;
    if (dry_run(arguments) && client_open_named(&client, home->path, WEB_CONTROL)) {
        client_close(&client);
        return dry_run_report(arguments, NULL, "end all links and sessions of the dashboard");
    }
    json_t *answer = dry_run(arguments) ? NULL : web_revoke(home->path);
    if (!answer) {
        complain("no dashboard runs for %s", home->path);
        return EXIT_STOPPED;
    }
    if (option_given(arguments, "--json") || !answer_ok(answer))
        return print_answer(answer);
    puts("all links and sessions have ended");
    json_decref(answer);
    return EXIT_DONE;
}

static int show(const struct arguments *arguments, const struct web_options *options)
{
    json_t *answer = ask(options->home, "link");
    if (answer && (options->listen || options->certificate || options->token)) {
        json_decref(answer);
        return complain("the dashboard is already running; to start it with other options, stop it "
                        "first: pactfs web --revoke");
    }
    if (!answer) {
        int code = start_in_background(options);
        if (code != EXIT_DONE)
            return code;
        answer = ask(options->home, "link");
    }
    return answer ? print_link(arguments, answer)
                  : complain("the dashboard exited right after its start");
}

int command_web(const struct arguments *arguments)
{
    if (dry_run(arguments) && !option_given(arguments, "--revoke"))
        return dry_run_unsupported("web");
    struct start *start = calloc(1, sizeof *start);
    struct cell_home *home = cell_home_find(arguments, NULL);
    int code = home && start ? read_options(arguments, home, start) : EXIT_FAILED;
    if (code != EXIT_DONE)
        ; /* and it was said why */
    else if (is_restricted_home(home->path))
        code = complain("the dashboard shows all volumes, and this machine is restricted to its "
                        "grants; run it on a node");
    else if (home->file.role == ROLE_GUEST)
        code =
            complain("the dashboard is for members of the cell '%s', and this machine is a guest",
                     home->file.name);
    else if (option_given(arguments, "--revoke"))
        code = end_all(arguments, home);
    else if (option_given(arguments, "--foreground") || start->options.ready_fd >= 0) {
        char demo[HOME_PATH_MAX];
        if (demo_of_home(home->path, demo))
            hint_demo(demo);
        prctl(PR_SET_NAME, "pactfs");
        code = web_serve(&start->options);
    } else {
        code = show(arguments, &start->options);
    }
    free(home);
    free(start);
    return code;
}
