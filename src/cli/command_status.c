/* SPDX-License-Identifier: MIT
 *
 * command_status.c: status and explain, of a running volume and of one at rest. People also name
 * the directory where they see a volume.
 */
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "admin/hint.h"
#include "admin/mounts.h"
#include "cli/cell_status.h"
#include "cli/cli.h"
#include "io/fuse/mount.h"
#include "io/json.h"
#include "io/json_name.h"
#include "node/explained.h"
#include "node/volume_health.h"

static const char *bytes(const json_t *object, const char *name, char *buf)
{
    return print_bytes(answer_number(object, name), buf, 32);
}

static void print_time(uint64_t s)
{
    if (s >= 86400)
        printf("%llu d %llu h", (unsigned long long)(s / 86400),
               (unsigned long long)(s % 86400 / 3600));
    else if (s >= 3600)
        printf("%llu h %llu min", (unsigned long long)(s / 3600),
               (unsigned long long)(s % 3600 / 60));
    else
        printf("%llu min %llu s", (unsigned long long)(s / 60), (unsigned long long)(s % 60));
}

static void print_status(const json_t *status)
{
    char a[32], b[32], c[32];
    const json_t *store = json_object_get(status, "store");
    const char *mount = json_get_string(status, "mount");
    const char *home = answer_text(status, "home");
    printf("volume    %s (preset %s)\n", json_get_string(status, "uuid"),
           json_get_string(status, "preset"));
    printf("home      %s\n", home);
    if (mount)
        printf("mounted   %s\n", mount);
    else
        printf("mounted   no; mount it with: pactfs mount DIR %s\n", shell_word(home));
    printf("running   process %llu, for ", answer_number(status, "pid"));
    print_time(answer_number(status, "up_seconds"));
    printf(", %s resident (of the index at most %s)\n", bytes(status, "resident_bytes", a),
           bytes(status, "cache_bytes", b));
    printf("data      %s in a log of %s; index %s\n", bytes(store, "live_bytes", a),
           bytes(store, "log_bytes", b), bytes(store, "index_bytes", c));
    printf("disk      %s free of %s\n", bytes(store, "disk_available", a),
           bytes(store, "disk_total", b));
    if (json_get_true(store, "failed"))
        printf("state     STOPPED after a disk error: nothing more is written; see the log\n");
    else if (json_get_true(store, "full"))
        printf("state     FULL: only deleting is possible\n");
    else if (replica_damage(store))
        printf("state     DAMAGED: some files may be unreadable\n");
    else
        printf("state     healthy\n");
    if (answer_number(store, "problems"))
        printf("damage    %llu places, listed by: pactfs scrub %s\n",
               answer_number(store, "problems"), shell_word(home));
}

static int status_at_rest(const struct arguments *arguments, const char *home, enum home_kind kind)
{
    bool volume = kind == HOME_VOLUME;
    if (option_given(arguments, "--json"))
        print_json(json_pack("{s:b, s:b, s:o, s:b}", "ok", 1, "running", 0, "home", json_name(home),
                             "volume", volume));
    else if (volume)
        printf("the volume in %s is not running. Start it with: pactfs up %s\n", home,
               shell_word(home));
    else
        printf("there is no volume in %s. Make and start one with: pactfs up %s\n", home,
               shell_word(home));
    return EXIT_STOPPED;
}

/* --- what is mounted there --- */

struct seen {
    struct cell_home *cell; /* NULL: the volume is that of `home`, on this machine alone */
    char home[HOME_PATH_MAX];
    struct mount_entry mount; /* of a cell's */
};

/* Before all processes are asked what they have mounted. */
static bool is_cell_home(const char *path)
{
    struct cell_home *cell = mount_is_point(path) ? NULL : cell_home_at(path);
    bool is = cell != NULL;
    free(cell);
    return is;
}

/* Is `word` a directory in a mounted volume? */
static bool is_seen(const struct arguments *arguments, const char *word, struct seen *seen)
{
    char dir[HOME_PATH_MAX], path[HOME_PATH_MAX];
    struct store_error error;
    seen->cell = NULL;
    if (!word || is_volume_home(word) || resolve_path(word, path, &error) != OK ||
        is_cell_home(path))
        return false;
    snprintf(dir, sizeof dir, "%s", path);
    if (mounts_above(arguments, dir, seen->home, &seen->mount))
        return (seen->cell = cell_home_at(seen->home)) != NULL;
    return mounts_local_above(path, dir) && mounts_volume_at(dir, seen->home);
}

/* --- status --- */

/* Frees `home`. */
static int status_of_cell(const struct arguments *arguments, struct cell_home *home)
{
    int code = home ? cell_status(arguments, home) : EXIT_FAILED;
    free(home);
    return code;
}

int command_status(const struct arguments *arguments)
{
    char home[HOME_PATH_MAX];
    const char *word =
        arguments->words[0] ? arguments->words[0] : option_value(arguments, "--home");
    struct store_error error = {""};
    struct client client;
    enum home_kind kind;
    struct seen seen;
    if (is_seen(arguments, arguments->words[0], &seen)) {
        if (seen.cell)
            return status_of_cell(arguments, seen.cell);
        word = seen.home;
    }
    if (resolve_home(word, home, &error) != OK || home_inspect(home, &kind, &error) != OK)
        return complain("%s", error.text);
    if (kind == HOME_CELL)
        return status_of_cell(arguments, cell_home_find(arguments, word));
    if (!client_open(&client, home))
        return status_at_rest(arguments, home, kind);
    json_t *status = client_ask(&client, "status", ANSWER_MS);
    client_close(&client);
    int code = EXIT_DONE;
    if (!answer_ok(status))
        code = complain_answer(status);
    else if (option_given(arguments, "--json"))
        print_json(json_incref(status));
    else
        print_status(status);
    json_decref(status);
    return code;
}

/* --- explain --- */

/* Before it is made a volume may have one, to be read first. */
static bool has_contract(const char *home)
{
    char path[HOME_PATH_MAX + 16];
    snprintf(path, sizeof path, "%s/contract", home);
    return access(path, F_OK) == 0;
}

static int explain_at_rest(const char *home, enum home_kind kind, json_t **out)
{
    struct contract contract;
    struct store_error error = {""};
    struct explain_state state = home_explain_state();
    if (kind == HOME_MISSING || (kind == HOME_EMPTY && !has_contract(home)))
        return complain("there is no PactFS home at %s. Start one with: pactfs up %s", home,
                        shell_word(home));
    if (kind == HOME_CELL)
        return complain("%s is the home of a machine in a cell, whose volumes have a contract "
                        "each. Say which: pactfs explain --home %s VOLUME",
                        home, shell_word(home));
    if (home_contract(home, &contract, &error) != OK)
        return complain("%s", error.text);
    *out = explained(&contract, &state, false);
    return EXIT_DONE;
}

static void print_topics(const json_t *answer)
{
    size_t i, j;
    json_t *summary = json_object_get(answer, "summary"), *line, *topic, *sentence;
    json_array_foreach(summary, i, line)
    {
        printf("%-12s %s\n", answer_text(line, "label"), answer_text(line, "text"));
    }
    json_array_foreach(json_object_get(answer, "topics"), i, topic)
    {
        if (i || summary)
            putchar('\n');
        print_heading(json_get_string(topic, "heading"));
        json_array_foreach(json_object_get(topic, "sentences"), j, sentence)
        {
            print_wrapped("  ", json_string_value(sentence));
        }
    }
}

/* Of the one volume of a home. */
static int explain_home(const char *word, json_t **answer)
{
    char home[HOME_PATH_MAX];
    struct store_error error = {""};
    struct client client;
    enum home_kind kind;
    if (resolve_home(word, home, &error) != OK || home_inspect(home, &kind, &error) != OK)
        return complain("%s", error.text);
    if (!client_open(&client, home))
        return explain_at_rest(home, kind, answer);
    *answer = client_ask(&client, "explain", ANSWER_MS);
    client_close(&client);
    return EXIT_DONE;
}

int command_explain(const struct arguments *arguments)
{
    const char *word = arguments->words[0];
    json_t *answer = NULL;
    int code = EXIT_DONE;
    struct seen seen;
    bool wrong;
    struct cell_home *cell = cell_meant(arguments, &wrong);
    if (wrong)
        return EXIT_FAILED;
    if (cell)
        answer = cell_explain(cell, word);
    else if (!is_seen(arguments, word, &seen))
        code = explain_home(word, &answer);
    else if ((cell = seen.cell))
        answer = cell_explain(cell, seen.mount.volume);
    else
        code = explain_home(seen.home, &answer);
    free(cell);
    if (code == EXIT_DONE && !answer_ok(answer))
        code = complain_answer(answer);
    else if (code == EXIT_DONE && option_given(arguments, "--json"))
        print_json(json_incref(answer));
    else if (code == EXIT_DONE)
        print_topics(answer);
    json_decref(answer);
    return code;
}
