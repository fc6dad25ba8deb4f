/* SPDX-License-Identifier: MIT
 *
 * serve.c: the process behind the dashboard.
 *
 *     /enter/LINK                    a session, for a link that nobody has used
 *     /  /dashboard.css  .js         the page
 *     /session                       whether the session is open, or why it has ended
 *     /state  /history  /volume/UUID what it shows, as JSON
 *     /usage/UUID                    a volume's clients and locks, likewise
 *     /metrics  /metrics/NODE        figures for Prometheus, which finds the nodes by /targets
 *
 * Law
 *   WB1  Whoever has neither a session nor the token gets the empty page, and nothing of the cell.
 *   WB2  Nobody changes anything through it.
 *   WB3  It ends when nobody can come any more: the last link and the last session are over, and
 *        there is no token; or when its home has gone. Open pages first learn of a revocation.
 *   WB4  A session is never a cookie, which browsers send to every port of a host. The page keeps
 *        it in the storage of its origin, and sends it as a bearer token.
 */
#include <errno.h>
#include <fcntl.h>
#include <pthread.h>
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/file.h>
#include <sys/random.h>
#include <sys/stat.h>
#include <time.h>
#include <unistd.h>
#include <uv.h>

#include "admin/hint.h"
#include "core/base/assert.h"
#include "core/registry/records.h"
#include "dashboard/asker.h"
#include "dashboard/doors.h"
#include "dashboard/page.h"
#include "dashboard/web.h"
#include "io/control/control.h"
#include "io/control/schema.h"
#include "io/json.h"
#include "io/json_name.h"
#include "io/os/clock.h"
#include "io/whole_file.h"
#include "node/service.h"

#define TICK_MS   1000u
#define GRACE_MS  500u
#define TOKEN_MIN 20u /* letters */
#define HTML      "text/html; charset=utf-8"

struct web {
    struct web_options options;
    uv_loop_t loop;
    uv_signal_t term, interrupt;
    uv_timer_t timer;
    struct control *control;
    struct httpd_server *http;
    struct asker *asker;
    char *token;
    json_t *commands; /* that the page offers by itself */
    int lock_fd;
    bool revoked, ending; /* `revoked`: so it ends soon */
    pthread_mutex_t lock;
    struct doors doors;
};

static uint64_t now_s(void)
{
    return clock_ns(CLOCK_BOOTTIME) / 1000000000;
}

static void make_secret(char out[SECRET_TEXT])
{
    uint8_t bytes[SECRET_BYTES];
    INVARIANT(getrandom(bytes, sizeof bytes, 0) == sizeof bytes);
    secret_print(bytes, out);
}

/* --- browsers --- */

static void answer_text_page(struct httpd_request *request, unsigned status, const char *body)
{
    struct httpd_answer answer = {
        .status = status, .type = HTML, .body = body, .len = strlen(body)};
    httpd_answer(request, &answer);
}

#define HEAD                                                                 \
    "<!doctype html><html lang=en><meta charset=utf-8><title>PactFS</title>" \
    "<meta name=viewport content='width=device-width'>"                      \
    "<meta name=color-scheme content='light dark'>"

static const char no_link[] =
    HEAD "<h1>This page needs a link</h1><p>The cell's administrators get one with the command "
         "<code>pactfs web</code>. It works once, within 10 minutes.";
static const char no_page[] =
    HEAD "<h1>There is no such page</h1><p><a href='/'>To the dashboard</a>";
#define WELCOME                                                                          \
    HEAD "<script src=/enter.js data-session=%s></script><noscript>The dashboard needs " \
         "JavaScript."

static void refuse(struct httpd_request *request)
{
    answer_text_page(request, 401, no_link);
}

/* WB4 */
static void enter(struct web *web, struct httpd_request *request, const char *link)
{
    char session[SECRET_TEXT], welcome[sizeof WELCOME + SECRET_TEXT];
    bool good = false;
    if (!httpd_is_glance(request)) {
        make_secret(session);
        pthread_mutex_lock(&web->lock);
        good = doors_enter(&web->doors, now_s(), link, session);
        pthread_mutex_unlock(&web->lock);
    }
    if (!good) {
        refuse(request);
        return;
    }
    snprintf(welcome, sizeof welcome, WELCOME, session);
    answer_text_page(request, 200, welcome);
    explicit_bzero(session, sizeof session);
    explicit_bzero(welcome, sizeof welcome);
}

static bool may_look(struct web *web, struct httpd_request *request)
{
    const char *shown = doors_bearer(httpd_header(request, "Authorization"));
    if (web->token && secret_is(web->token, shown))
        return true;
    pthread_mutex_lock(&web->lock);
    bool known = doors_know(&web->doors, now_s(), shown);
    pthread_mutex_unlock(&web->lock);
    return known;
}

static void tell_session(struct web *web, struct httpd_request *request)
{
    static const char *const words[] = {[SESSION_OPEN] = "open",
                                        [SESSION_EXPIRED] = "expired",
                                        [SESSION_REVOKED] = "revoked",
                                        [SESSION_FOREIGN] = "foreign"};
    const char *session = doors_bearer(httpd_header(request, "Authorization"));
    pthread_mutex_lock(&web->lock);
    const enum session_state state = web->token && secret_is(web->token, session)
                                         ? SESSION_OPEN
                                         : doors_watch(&web->doors, now_s(), session);
    pthread_mutex_unlock(&web->lock);
    json_auto_t *json = json_pack("{s:s, s:O*}", "state", words[state], "commands",
                                  state == SESSION_OPEN ? web->commands : NULL); /* WB1 */
    char *text = allocated(json_dumps(json, JSON_COMPACT));
    httpd_answer(request,
                 &(struct httpd_answer){
                     .status = 200, .type = "application/json", .body = text, .len = strlen(text)});
    free(text);
}

static bool answer_page(struct httpd_request *request, const char *path)
{
    for (const struct page_file *file = page_files; file->path; file++)
        if (strcmp(file->path, path) == 0) {
            struct httpd_answer answer = {
                .status = 200, .type = file->type, .body = file->data, .len = file->len};
            httpd_answer(request, &answer);
            return true;
        }
    return false;
}

static bool is_uuid(const char *text)
{
    return strspn(text, "0123456789abcdef") == 32 && text[32] == 0;
}

/* Where Prometheus asks for figures: where it asks for this. */
static void take_targets(struct web *web, struct httpd_request *request)
{
    char where[HTTP_ADDRESS_MAX + 32];
    const char *host = httpd_header(request, "Host");
    snprintf(where, sizeof where, "%s %s", httpd_scheme(web->http),
             host ? host : httpd_address(web->http));
    asker_take(web->asker, request, ABOUT_TARGETS, where);
}

/* In the server's thread. */
static void on_request(void *ctx, struct httpd_request *request)
{
    static const char door[] = "/enter/", volume[] = "/volume/", figures[] = "/metrics/";
    static const char usage[] = "/usage/";
    struct web *web = ctx;
    const char *path = httpd_path(request);
    if (answer_page(request, path))
        return;
    if (strncmp(path, door, sizeof door - 1) == 0)
        enter(web, request, path + sizeof door - 1);
    else if (strcmp(path, "/session") == 0)
        tell_session(web, request);
    else if (!may_look(web, request)) /* WB1 */
        refuse(request);
    else if (strcmp(path, "/state") == 0)
        asker_take(web->asker, request, ABOUT_STATE, "");
    else if (strcmp(path, "/inventory") == 0)
        asker_take(web->asker, request, ABOUT_INVENTORY, "");
    else if (strcmp(path, "/history") == 0)
        asker_take(web->asker, request, ABOUT_HISTORY, "");
    else if (strncmp(path, volume, sizeof volume - 1) == 0 && is_uuid(path + sizeof volume - 1))
        asker_take(web->asker, request, ABOUT_VOLUME, path + sizeof volume - 1);
    else if (strncmp(path, usage, sizeof usage - 1) == 0 && is_uuid(path + sizeof usage - 1))
        asker_take(web->asker, request, ABOUT_USAGE, path + sizeof usage - 1);
    else if (strcmp(path, "/metrics") == 0)
        asker_take(web->asker, request, ABOUT_FIGURES, "");
    else if (strncmp(path, figures, sizeof figures - 1) == 0 &&
             record_name_sound(path + sizeof figures - 1))
        asker_take(web->asker, request, ABOUT_FIGURES, path + sizeof figures - 1);
    else if (strcmp(path, "/targets") == 0)
        take_targets(web, request);
    else
        answer_text_page(request, 404, no_page);
}

/* --- the end --- */

static void ended(void *ctx)
{
    struct web *web = ctx;
    uv_stop(&web->loop);
}

static void end(struct web *web)
{
    if (web->ending)
        return;
    web->ending = true;
    control_stop_listening(web->control);
    control_close(web->control, GRACE_MS, ended, web);
}

static void on_signal(uv_signal_t *handle, int number)
{
    (void)number;
    end(handle->data);
}

/* Somebody may have made another home in its place. */
static bool is_homeless(const struct web *web)
{
    char path[HOME_PATH_MAX + 16];
    struct stat ours, there;
    snprintf(path, sizeof path, "%s/" WEB_LOCK, web->options.home);
    return fstat(web->lock_fd, &ours) == 0 &&
           (stat(path, &there) != 0 || there.st_ino != ours.st_ino || there.st_dev != ours.st_dev);
}

/* WB3 */
static bool is_over(struct web *web)
{
    pthread_mutex_lock(&web->lock);
    const bool awaited = doors_awaited(&web->doors, now_s());
    const bool owes_news = doors_owe_news(&web->doors, now_s());
    pthread_mutex_unlock(&web->lock);
    if (web->revoked)
        return !owes_news;
    return is_homeless(web) || (!awaited && !web->token && !web->options.lasting);
}

static void tick(uv_timer_t *timer)
{
    struct web *web = timer->data;
    httpd_tick(web->http);
    if (is_over(web))
        end(web);
}

/* --- the command --- */

static json_t *new_link(struct web *web)
{
    char link[SECRET_TEXT];
    make_secret(link);
    pthread_mutex_lock(&web->lock);
    doors_add_link(&web->doors, now_s(), link);
    pthread_mutex_unlock(&web->lock);
    json_t *url =
        json_sprintf("%s://%s/enter/%s", httpd_scheme(web->http), httpd_address(web->http), link);
    return json_pack("{s:b, s:s, s:o, s:i, s:s}", "ok", 1, "address", httpd_address(web->http),
                     "url", url, "seconds", (int)DOORS_LINK_S, "fingerprint",
                     httpd_fingerprint(web->http));
}

static void revoke_all(struct web *web, struct control_peer *peer)
{
    pthread_mutex_lock(&web->lock);
    doors_close(&web->doors, now_s());
    pthread_mutex_unlock(&web->lock);
    control_finish_json(peer, json_pack("{s:b, s:b}", "ok", 1, "ends", !web->options.lasting));
    if (web->options.lasting)
        return;
    web->revoked = true;
    control_stop_listening(web->control); /* a new link would end with the process */
    if (is_over(web))
        end(web);
}

static void on_control(void *ctx, struct control_peer *peer, char *line, size_t len)
{
    static const struct request_spec specs[] = {{"link", REQUEST_REPEATABLE, NO_PARAMETERS},
                                                {"revoke", REQUEST_REPEATABLE, NO_PARAMETERS}};
    struct web *web = ctx;
    json_t *question = json_loadb(line, len, 0, NULL);
    json_t *refusal = schema_check(SCHEMA_OF(specs), question);
    if (refusal) {
        control_finish_json(peer, refusal);
    } else if (strcmp(json_get_string(question, "request"), "link") == 0) {
        control_finish_json(peer, new_link(web));
    } else {
        revoke_all(web, peer);
    }
    json_decref(question);
}

/* --- the start --- */

static enum err read_token(struct web *web, struct store_error *error)
{
    const char *path = web->options.token;
    if (!path)
        return OK;
    web->token = whole_file_read(path, NULL);
    if (!web->token)
        return err_say(error, ERR_IO, "Cannot read the token in %.300s: %s.", path,
                       strerror(errno));
    web->token[strcspn(web->token, "\r\n")] = 0;
    return strlen(web->token) >= TOKEN_MIN ? OK
                                           : err_say(error, ERR_USAGE,
                                                     "The token in %.300s is too short to be safe; "
                                                     "create one with: openssl rand -hex 20",
                                                     path);
}

static enum err listen_for_browsers(struct web *web, struct store_error *error)
{
    char own[HOME_PATH_MAX + 32];
    snprintf(own, sizeof own, "%s/tls/web.pem", web->options.home);
    struct httpd_options options = {.listen =
                                        web->options.listen ? web->options.listen : WEB_LISTEN,
                                    .certificate = web->options.certificate,
                                    .own = own,
                                    .request = on_request,
                                    .ctx = web};
    enum err err = httpd_open(&options, &web->http, error);
    if (err != ERR_BUSY || web->options.listen)
        return err;
    if (web->options.token || web->options.lasting) /* programs look for a service at its port */
        return err_say(error, err,
                       "Another program listens at " WEB_LISTEN
                       ". Stop it, or name another address with --listen ADDRESS:PORT.");
    options.listen = "127.0.0.1:0";
    return httpd_open(&options, &web->http, error);
}

/* The lock is held as long as the process lives. */
static enum err listen_for_commands(struct web *web, struct store_error *error)
{
    struct control_events events = {.request = on_control, .ctx = web, .name = WEB_CONTROL};
    int home = open(web->options.home, O_RDONLY | O_DIRECTORY | O_CLOEXEC);
    int lock =
        home < 0 ? -1 : openat(home, WEB_LOCK, O_RDWR | O_CREAT | O_NOFOLLOW | O_CLOEXEC, 0600);
    if (lock < 0)
        return err_say(error, ERR_IO, "Cannot write in %.300s: %s.", web->options.home,
                       strerror(errno));
    web->lock_fd = lock;
    if (flock(lock, LOCK_EX | LOCK_NB) != 0)
        return err_say(error, ERR_LOCKED, "The dashboard of %.300s is already running.",
                       web->options.home);
    enum err err = control_open(&web->loop, home, &events, &web->control);
    return err == OK ? OK
                     : err_say(error, err, "Cannot create a socket in %.300s: %s.",
                               web->options.home, err_text(err));
}

/* `options`, unless it is NULL, are repeated. */
static json_t *command_of(const char *words, const struct web_options *options)
{
    struct text line = {0};
    hint_complete(words, &line);
    if (options && options->listen)
        text_add(&line, " --listen %s", shell_word(options->listen));
    if (options && options->certificate)
        text_add(&line, " --certificate %s", shell_word(options->certificate));
    if (options && options->token)
        text_add(&line, " --token %s", shell_word(options->token));
    json_t *command = json_name(text_string(&line));
    text_free(&line);
    return command;
}

static json_t *up_command(const char *home)
{
    struct text line = {0};
    text_add(&line, "pactfs up %s", shell_word(home));
    json_t *command = json_name(text_string(&line));
    text_free(&line);
    return command;
}

/* A service manager starts a lasting process itself. */
static json_t *commands_of(const struct web_options *options)
{
    return json_pack("{s:o, s:o, s:o, s:o, s:o}", "up", up_command(options->home), "link",
                     command_of("pactfs web", NULL), "start",
                     command_of("pactfs web", options->lasting ? NULL : options), "doctor",
                     command_of("pactfs doctor", NULL), "create",
                     command_of("pactfs volume create NAME", NULL));
}

static enum err start(struct web *web, struct store_error *error)
{
    INVARIANT(uv_loop_init(&web->loop) == 0);
    INVARIANT(uv_signal_init(&web->loop, &web->term) == 0);
    INVARIANT(uv_signal_init(&web->loop, &web->interrupt) == 0);
    INVARIANT(uv_timer_init(&web->loop, &web->timer) == 0);
    web->term.data = web->interrupt.data = web->timer.data = web;
    signal(SIGPIPE, SIG_IGN);
    signal(SIGHUP, SIG_IGN);
    enum err err = read_token(web, error);
    if (err == OK)
        err = listen_for_commands(web, error); /* the lock first: who is second changes nothing */
    if (err == OK)
        web->asker = asker_new(web->options.home);
    return err == OK ? listen_for_browsers(web, error) : err;
}

int web_serve(const struct web_options *options)
{
    struct web *web = zalloc(sizeof *web);
    struct store_error error = {""};
    char link[SECRET_TEXT];
    web->options = *options;
    web->commands = commands_of(options);
    pthread_mutex_init(&web->lock, NULL);
    enum err err = start(web, &error);
    if (err != OK) {
        if (web->control)
            control_stop_listening(web->control);
        service_failed(options->ready_fd, err, error.text);
        return EXIT_FAILED;
    }
    make_secret(link); /* nobody knows it: time for who started this to ask for one */
    doors_add_link(&web->doors, now_s(), link);
    INVARIANT(uv_signal_start(&web->term, on_signal, SIGTERM) == 0);
    INVARIANT(uv_signal_start(&web->interrupt, on_signal, SIGINT) == 0);
    INVARIANT(uv_timer_start(&web->timer, tick, TICK_MS, TICK_MS) == 0);
    service_answer(options->ready_fd,
                   json_pack("{s:b, s:I, s:s}", "ok", 1, "pid", (json_int_t)getpid(), "address",
                             httpd_address(web->http)));
    service_ready();
    uv_run(&web->loop, UV_RUN_DEFAULT);
    /* Questions may be under way, and their threads end with the process. */
    _exit(EXIT_DONE);
}
