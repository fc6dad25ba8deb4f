/* SPDX-License-Identifier: MIT
 *
 * unit.c: see unit.h.
 */
#include "admin/unit.h"

#include <errno.h>
#include <fcntl.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#include "admin/hint.h"
#include "core/base/assert.h"
#include "io/json.h"
#include "io/os/process.h"
#include "io/whole_file.h"

#define OPTIONS_DIR      "/run/pactfs-start" /* a file for each unit: words, each ended by a NUL */
#define OPTIONS_PATH_MAX (sizeof OPTIONS_DIR + UNIT_NAME_MAX)
#define SERVE_WORDS      24u

#define SYSTEMCTL(...) ((const char *const[]){"systemctl", __VA_ARGS__, NULL})

/* --- names --- */

/* As `systemd-escape --path`, for a resolved path. */
static bool name_of(const char *prefix, const char *path, const char *suffix,
                    char out[UNIT_NAME_MAX])
{
    static const char plain[] = "abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ0123456789:_.";
    struct text name = {0};
    INVARIANT(path[0] == '/');
    text_add(&name, "%s%s", prefix, path[1] ? "" : "-");
    for (const char *at = path + 1; *at; at++)
        if (*at == '/')
            text_add(&name, "-");
        else if (strchr(plain, *at) && !(*at == '.' && at == path + 1))
            text_add(&name, "%c", *at);
        else
            text_add(&name, "\\x%02x", (unsigned char)*at);
    bool fits =
        snprintf(out, UNIT_NAME_MAX, "%s%s", text_string(&name), suffix) < (int)UNIT_NAME_MAX;
    text_free(&name);
    return fits;
}

bool unit_of_home(const char *home, char name[UNIT_NAME_MAX])
{
    return name_of("pactfs@", home, ".service", name);
}

/* --- systemctl --- */

static bool succeeds(const char *const *words, int errors)
{
    return process_run(words, (struct streams){PROCESS_NULL, PROCESS_NULL, errors}) == 0;
}

bool unit_manager_runs(void)
{
    return geteuid() == 0 && access("/run/systemd/system", F_OK) == 0;
}

bool unit_is_enabled(const char *home)
{
    char unit[UNIT_NAME_MAX];
    return unit_manager_runs() && unit_of_home(home, unit) &&
           succeeds(SYSTEMCTL("is-enabled", unit), PROCESS_NULL);
}

int unit_check(const char *home)
{
    char unit[UNIT_NAME_MAX];
    struct store_error error;
    if (!unit_manager_runs())
        return complain("--service needs root, and a machine that runs systemd. With another "
                        "service manager, use --no-start and let it run pactfs serve");
    if (!unit_of_home(home, unit))
        return complain("the path %s is too long for the name of a systemd unit; choose a shorter "
                        "home",
                        home);
    if (home_secure(home, HOME_TRUSTS_NOBODY, &error) != OK)
        return complain("%s", error.text);
    if (!succeeds(SYSTEMCTL("cat", unit), PROCESS_NULL))
        return complain("the unit pactfs@.service is not installed; install PactFS from its "
                        "bundle, or with make install");
    return EXIT_DONE;
}

int unit_enable(const char *home)
{
    char unit[UNIT_NAME_MAX];
    INVARIANT(unit_of_home(home, unit));
    if (!succeeds(SYSTEMCTL("enable", "--quiet", unit), PROCESS_KEEP))
        return complain("the home is complete, but its unit is not enabled. Fix the cause, then "
                        "run: systemctl enable --now %s",
                        shell_word(unit));
    return EXIT_DONE;
}

int unit_stop(const char *home)
{
    char unit[UNIT_NAME_MAX];
    if (!unit_is_enabled(home) || !unit_of_home(home, unit) ||
        succeeds(SYSTEMCTL("stop", unit), PROCESS_KEEP))
        return EXIT_DONE;
    return complain("systemd has not stopped the unit; see: systemctl status %s", shell_word(unit));
}

bool unit_mount_waits_forever(const char *dir)
{
    char unit[UNIT_NAME_MAX], said[32] = "";
    int ends[2];
    if (!name_of("", dir, ".mount", unit) || pipe2(ends, O_CLOEXEC) != 0)
        return false;
    process_run(SYSTEMCTL("show", "--value", "--property=TimeoutUSec", "--", unit),
                (struct streams){PROCESS_NULL, ends[1], PROCESS_NULL});
    close(ends[1]);
    bool forever = read(ends[0], said, sizeof said - 1) > 0 && strcmp(said, "infinity\n") == 0;
    close(ends[0]);
    return forever;
}

/* --- starting --- */

static void options_path(const char *unit, char out[OPTIONS_PATH_MAX])
{
    snprintf(out, OPTIONS_PATH_MAX, OPTIONS_DIR "/%s", unit);
}

static enum err leave_options(const char *path, const char *const *options,
                              struct store_error *error)
{
    struct text words = {0};
    for (; *options; options++)
        text_add_bytes(&words, *options, strlen(*options) + 1);
    mkdir(OPTIONS_DIR, 0700);
    enum err err =
        whole_file_write(path, (struct bytes){(const uint8_t *)words.data, words.len}, 0600, error);
    text_free(&words);
    return err;
}

bool unit_take_options(const char *home)
{
    char unit[UNIT_NAME_MAX], path[OPTIONS_PATH_MAX];
    const char *words[SERVE_WORDS] = {"pactfs", "serve", "--last-mount"};
    unsigned count = 3;
    size_t length;
    if (!unit_manager_runs() || !unit_of_home(home, unit))
        return true;
    options_path(unit, path);
    char *options = whole_file_read(path, &length);
    if (!options)
        return true;
    for (size_t at = 0; at < length && count < SERVE_WORDS - 3; at += strlen(options + at) + 1)
        words[count++] = options + at;
    words[count++] = "--";
    words[count] = home;
    if (unlink(path) == 0)
        execv("/proc/self/exe", (char *const *)(uintptr_t)words);
    complain("cannot start with the options in %s: %s", path, strerror(errno));
    free(options);
    return false;
}

static json_t *failed_start(const char *unit)
{
    struct text sentence = {0};
    text_add(&sentence,
             "the unit did not start, and systemd keeps trying. For the cause: journalctl -u %s",
             shell_word(unit));
    json_t *answer = json_refusal(ERR_IO, text_string(&sentence));
    text_free(&sentence);
    return answer;
}

/* The status of the process that has just started, in the form of its first line. */
static json_t *ask_started(const char *home)
{
    struct client client;
    if (!client_open(&client, home))
        return NULL;
    json_t *status = client_ask(&client, "status", ANSWER_MS);
    json_t *address = json_object_get(json_object_get(status, "node"), "address");
    if (address)
        json_object_set(status, "address", address);
    client_close(&client);
    return status;
}

static json_t *start_unit(const char *home, const char *const *options)
{
    char unit[UNIT_NAME_MAX], path[OPTIONS_PATH_MAX];
    struct store_error error = {""};
    INVARIANT(unit_of_home(home, unit));
    options_path(unit, path);
    enum err err = options[0] ? leave_options(path, options, &error) : OK;
    if (err != OK)
        return json_refusal(err, error.text);
    /* A process that is starting already would not see the options. */
    bool started = succeeds(SYSTEMCTL(options[0] ? "restart" : "start", unit), PROCESS_NULL);
    unlink(path);
    json_t *answer = started ? ask_started(home) : NULL;
    return answer ? answer : failed_start(unit);
}

json_t *unit_or_background(const char *home, const char *const *options, int timeout_ms)
{
    const char *words[SERVE_WORDS] = {"serve"};
    unsigned count = 1;
    if (unit_is_enabled(home))
        return start_unit(home, options);
    for (; *options; options++) {
        INVARIANT(count < SERVE_WORDS - 3);
        words[count++] = *options;
    }
    words[count++] = "--";
    words[count] = home;
    return start_background(words, timeout_ms);
}
