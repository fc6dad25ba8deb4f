/* SPDX-License-Identifier: MIT
 *
 * command_status.c: status and explain, of a running volume and of one at rest; explain also of a
 * contract that no volume has yet.
 */
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#include "admin/hint.h"
#include "admin/mounts.h"
#include "admin/next_command.h"
#include "admin/own_cells.h"
#include "admin/resolve.h"
#include "cli/cell_status.h"
#include "cli/cli.h"
#include "cli/volume.h"
#include "core/contract/keys.h"
#include "core/contract/pages.h"
#include "core/contract/traits.h"
#include "io/json.h"
#include "io/json_name.h"
#include "io/whole_file.h"
#include "node/client/connection.h"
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
    char a[32], b[32], c[32], held[256];
    const json_t *store = json_object_get(status, "store");
    const char *mount = json_get_string(status, "mount");
    const char *home = answer_text(status, "home");
    printf("volume    %s (preset %s)\n", json_get_string(status, "uuid"),
           json_get_string(status, "preset"));
    printf("home      %s\n", home);
    if (mount)
        printf("mounted   %s\n", mount);
    else if (answer_number(status, "backup_pid"))
        printf("mounted   no; it runs only for a backup (process %llu), and stops with it\n",
               answer_number(status, "backup_pid"));
    else
        printf("mounted   no; mount it with: %s\n",
               mount_local_again(&(struct arguments){0}, "DIR", home, status));
    printf("running   process %llu, for ", answer_number(status, "pid"));
    print_time(answer_number(status, "up_seconds"));
    printf(", %s resident (of the index at most %s)\n", bytes(status, "resident_bytes", a),
           bytes(status, "cache_bytes", b));
    printf("data      %s in a log of %s; index %s\n", bytes(store, "live_bytes", a),
           bytes(store, "log_bytes", b), bytes(store, "index_bytes", c));
    LOCAL_ARENA(arena);
    const struct store_report *report = REPORT_OF(store_report, store, &arena);
    printf("disk      %s free of %s%s\n", bytes(store, "disk_available", a),
           bytes(store, "disk_total", b), space_words(&report->disk_use, held));
    if (report->failed.yes)
        printf("state     STOPPED after a disk error: nothing more is written; see the log\n");
    else if (report->full.yes)
        printf("state     FULL: only deleting is possible\n");
    else if (store_is_damaged(report))
        printf("state     DAMAGED: some files may be unreadable\n");
    else
        printf("state     healthy\n");
    if (answer_number(store, "problems"))
        printf("damage    %llu places, listed by: pactfs scrub %s\n",
               answer_number(store, "problems"), shell_word(home));
}

static int status_at_rest(const struct arguments *arguments, const char *home)
{
    if (option_given(arguments, "--json"))
        print_json(json_pack("{s:b, s:b, s:o, s:b}", "ok", 1, "running", 0, "home", json_name(home),
                             "volume", 1));
    else
        printf("the volume in %s is not running. Start it with: %s\n", home,
               home_start_command(home));
    return EXIT_STOPPED;
}

/* Scripts ask this of a home that is yet to be made, so the exit code is that of a stopped one. */
static int status_of_nothing(const struct arguments *arguments, const struct store_error *why)
{
    char home[HOME_PATH_MAX];
    struct store_error error;
    const char *word =
        arguments->words[0] ? arguments->words[0] : option_value(arguments, "--home");
    if (resolve_home(word, home, &error) != OK)
        return complain("%s", error.text);
    if (option_given(arguments, "--json"))
        print_json(json_pack("{s:b, s:b, s:o, s:b, s:o}", "ok", 1, "running", 0, "home",
                             json_name(home), "volume", 0, "error", json_name(why->text)));
    else if (word)
        complain("%s", why->text);
    else if (!demo_mention())
        printf("there is no volume in %s. Create one with: pactfs up %s\n", home, shell_word(home));
    return EXIT_STOPPED;
}

static int status_of_local(const struct arguments *arguments, const char *home)
{
    struct client client;
    if (!client_open(&client, home))
        return status_at_rest(arguments, home);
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

/* A mount is listed by the home that it was made from, wherever its volume is now. */
static int status_of_cell(const struct arguments *arguments, const struct volume_ref *ref)
{
    struct cell_home *home = cell_home_find(arguments, ref->by_path ? ref->home : ref->cell->path);
    int code = home ? cell_status(arguments, home) : EXIT_FAILED;
    free(home);
    return code;
}

int command_status(const struct arguments *arguments)
{
    const unsigned flags = RESOLVE_PATH_FIRST | RESOLVE_LOCAL | RESOLVE_CELL_HOME | RESOLVE_OFFLINE;
    struct volume_ref ref;
    struct store_error why;
    enum err err = volume_find(arguments, arguments->words[0], flags, &ref, &why);
    if (err != OK)
        return volume_is_absent(err) ? status_of_nothing(arguments, &why)
                                     : complain_error(&why, err);
    int code = ref.cell ? status_of_cell(arguments, &ref) : status_of_local(arguments, ref.home);
    volume_ref_free(&ref);
    return code;
}

/* --- explain --- */

/* Before it is made, a local volume may have a contract, to be read first. */
static bool is_planned_home(const char *word, char home[HOME_PATH_MAX])
{
    char path[HOME_PATH_MAX + 16];
    struct store_error error;
    enum home_kind kind;
    if (resolve_home(word, home, &error) != OK || home_inspect(home, &kind, &error) != OK)
        return false;
    snprintf(path, sizeof path, "%s/contract", home);
    return kind == HOME_EMPTY && access(path, F_OK) == 0;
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

static json_t *explain_home(const char *home)
{
    struct contract contract;
    struct store_error error = {""};
    struct explain_state state = home_explain_state();
    struct client client;
    if (client_open(&client, home)) {
        json_t *answer = client_ask(&client, "explain", ANSWER_MS);
        client_close(&client);
        return answer;
    }
    enum err err = home_contract(home, &contract, &error);
    return err == OK ? explained(&contract, &state, false) : json_refusal(err, error.text);
}

/* Consumes `answer`. */
static int print_explained(const struct arguments *arguments, json_t *answer)
{
    if (!answer_ok(answer) || option_given(arguments, "--json"))
        return print_answer(answer);
    print_topics(answer);
    json_decref(answer);
    return EXIT_DONE;
}

/* `source`: a preset or a file, as for volume create. */
static int explain_contract(const struct arguments *arguments, const char *source)
{
    struct contract contract;
    struct explain_state state = home_explain_state();
    int code = volume_wished(source, (const char *const[]){NULL}, &contract);
    if (code != EXIT_DONE)
        return code;
    if (contract_traits(&contract)->replicated)
        state = (struct explain_state){.patience_ms = connection_patience_ns(&contract) / 1000000};
    return print_explained(arguments, explained(&contract, &state, false));
}

static bool holds_contract(const char *path, const struct stat *st)
{
    struct contract contract;
    struct contract_fault fault;
    size_t len = 0;
    const bool fits = S_ISREG(st->st_mode) && st->st_size <= (off_t)CONTRACT_TEXT_MAX;
    char *data = fits ? whole_file_read(path, &len) : NULL;
    const struct bytes text = {(const uint8_t *)data, len};
    const bool holds = data && !contract_text_empty(text) &&
                       contract_compose_new(PRESET_STRONG, text, (const char *const[]){NULL},
                                            &contract, &fault) == OK;
    free(data);
    return holds;
}

/* The volume is explained, but the word names a file too. */
static void note_file(const struct arguments *arguments, const char *word, const struct stat *st,
                      const struct volume_ref *ref)
{
    if (holds_contract(word, st))
        fprintf(stderr, "pactfs: this explains the %s. To explain the file as a contract: %s\n",
                ref->by_path ? "mounted volume" : "volume of that name",
                NEXT_COMMAND(arguments, .words = {NO_WORD}, .options = {{"--contract", word}}));
}

int command_explain(const struct arguments *arguments)
{
    const char *word = arguments->words[0], *source = option_value(arguments, "--contract");
    char home[HOME_PATH_MAX];
    struct volume_ref ref;
    struct store_error why;
    struct stat st;
    if (source && word) {
        complain("name a volume or --contract, not both");
        return EXIT_USAGE;
    }
    if (source)
        return explain_contract(arguments, source);
    enum err err = volume_find(arguments, word, RESOLVE_LOCAL, &ref, &why);
    const bool at_point = err == OK && ref.by_path && strcmp(ref.path, ref.origin.point) == 0;
    const bool is_file = word && !at_point && stat(word, &st) == 0 && !S_ISDIR(st.st_mode);
    if (err != OK && is_file)
        return explain_contract(arguments, word);
    if (volume_is_absent(err) &&
        is_planned_home(word ? word : option_value(arguments, "--home"), home))
        return print_explained(arguments, explain_home(home));
    if (err != OK)
        return complain_error(&why, err);
    if (is_file)
        note_file(arguments, word, &st, &ref);
    json_t *answer =
        ref.cell ? cell_explain(ref.cell, volume_key(&ref.id)) : explain_home(ref.home);
    volume_ref_free(&ref);
    return print_explained(arguments, answer);
}
