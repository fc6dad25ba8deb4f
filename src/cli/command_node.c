/* SPDX-License-Identifier: MIT
 *
 * command_node.c: down, mount, umount, sync, checkpoint, clean: one request to a running node each,
 * the last five of a home with one volume; clean also of a cell's.
 */
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/statvfs.h>
#include <unistd.h>

#include "admin/hint.h"
#include "admin/leaving.h"
#include "admin/mounts.h"
#include "admin/next_command.h"
#include "admin/resolve.h"
#include "admin/unit.h"
#include "cli/cell_status.h"
#include "cli/cli.h"
#include "cli/down_check.h"
#include "cli/txn/attributes.h"
#include "cli/unmount_preview.h"
#include "core/jobs/fields.h"
#include "io/fuse/mount.h"
#include "io/fuse/mounted.h"
#include "io/fuse/volume_attribute.h"
#include "io/json.h"
#include "node/local/node.h"

#define STOP_MS  (NODE_STOP_MS + 10000)
#define LEAVE_MS (MOUNT_CLOSE_MS + 10000)
#define WORK_MS  (60 * 60 * 1000) /* cleaning a large store takes its time */

/* The home named by `word`, which must be one; and the node that runs there, if any. */
static int find_node(const char *word, char home[HOME_PATH_MAX], struct client *client)
{
    struct store_error error = {""};
    enum home_kind kind;
    if (resolve_home(word, home, &error) != OK || home_inspect(home, &kind, &error) != OK)
        return complain("%s", error.text);
    if (kind == HOME_MISSING)
        return complain(
            "there is no PactFS home at %s. To find the home of a mounted volume: pactfs where DIR",
            home);
    return client_open(client, home) ? EXIT_DONE : EXIT_STOPPED;
}

/* The same, where nothing can be done without a node. */
static int find_running(const char *word, char home[HOME_PATH_MAX], struct client *client)
{
    int code = find_node(word, home, client);
    if (code == EXIT_STOPPED)
        complain("nothing is running for %s. Start it with: %s", home, home_start_command(home));
    return code;
}

/* A node that was killed leaves its mount behind. */
static void clear_after_death(const char *home)
{
    struct home_state state;
    home_load_state(home, &state);
    home_wait_for_end(&state);
    if (state.mount[0] && mount_clear_stale(state.mount) != OK)
        complain("%s is still mounted by a process that has died; unmount it with: umount -l %s",
                 state.mount, shell_word(state.mount));
}

/* Closes `client`. `stops`: the process would end too. */
static int preview(const struct arguments *arguments, const char *home, struct client *client,
                   bool stops)
{
    json_t *status = client_ask(client, "status", ANSWER_MS);
    const char *dir = json_get_string(status, "mount");
    int code = answer_ok(status) ? EXIT_DONE : complain_answer(status);
    client_close(client);
    if (dir)
        code = unmount_preview(arguments, dir);
    else if (code == EXIT_DONE && !stops)
        code = complain("the volume is not mounted.");
    json_decref(status);
    return code == EXIT_DONE && stops ? dry_run_report(arguments, NULL, "stop %s", home) : code;
}

int command_down(const struct arguments *arguments)
{
    char home[HOME_PATH_MAX];
    struct client client;
    struct home_state state;
    int code = find_node(arguments->words[0], home, &client);
    if (code == EXIT_STOPPED && dry_run(arguments))
        return dry_run_report(arguments, NULL, "stop nothing: %s does not run", home);
    if (code == EXIT_STOPPED) {
        if (unit_stop(home) != EXIT_DONE)
            return EXIT_FAILED;
        clear_after_death(home);
        printf("nothing was running for %s\n", home);
        return EXIT_DONE;
    }
    if (code != EXIT_DONE)
        return code;
    code = down_check(arguments, home);
    if (code != EXIT_DONE) {
        client_close(&client);
        return code;
    }
    if (dry_run(arguments))
        return preview(arguments, home, &client, true);
    home_load_state(home, &state);
    json_t *answer =
        client_ask_to_end(&client, "stop", option_given(arguments, "--force"), STOP_MS);
    if (answer_ok(answer)) {
        home_wait_for_end(&state); /* it still has its log open */
        /* The request can be refused, which a signal from systemd cannot; so it comes first. */
        code = unit_stop(home);
        printf("stopped: %s\n", home);
        if (json_get_true(answer, "lost"))
            code = complain("writing back timed out: the last writes may be lost");
    } else {
        code = complain_answer(answer);
    }
    json_decref(answer);
    client_close(&client);
    return code;
}

json_t *ask_mount(const struct arguments *arguments, struct client *client, const char *dir)
{
    char flags[MOUNT_FLAGS_MAX];
    mount_flags_given(arguments, flags);
    json_t *question =
        json_pack("{s:s, s:s, s:b, s:s}", "request", "mount", "dir", dir, "allow_other",
                  option_given(arguments, "--allow-other"), "flags", flags);
    return client_send(client, question) ? client_read(client, ANSWER_MS) : NULL;
}

static bool has_ino32(const char *mount)
{
    struct fields state = {0};
    txn_attribute_read(mount, STATE_ATTRIBUTE, &state);
    const bool has = fields_number(&state, "narrow") != 0;
    fields_free(&state);
    return has;
}

bool lacks_mount_flags(const struct arguments *arguments, const char *mount)
{
    if (option_given(arguments, "--ino32") && !has_ino32(mount))
        return true;
    struct statvfs st;
    unsigned long wanted = (option_given(arguments, "--nosuid") ? ST_NOSUID : 0) |
                           (option_given(arguments, "--nodev") ? ST_NODEV : 0) |
                           (option_given(arguments, "--noexec") ? ST_NOEXEC : 0);
    return wanted && (statvfs(mount, &st) != 0 || (st.f_flag & wanted) != wanted);
}

static bool is_mounted_as_asked(const struct arguments *arguments, struct client *client,
                                const char *dir)
{
    json_auto_t *status = client_ask(client, "status", ANSWER_MS);
    struct mounted mounted;
    return strcmp(answer_text(status, "mount"), dir) == 0 && !leaving_unmounts(status) &&
           mounted_look(dir, &mounted) &&
           mounted.read_only == option_given(arguments, "--read-only") &&
           (!option_given(arguments, "--allow-other") || json_get_true(status, "allow_other")) &&
           !option_given(arguments, "--syncfs") && !option_given(arguments, "--notify") &&
           !lacks_mount_flags(arguments, dir);
}

int mount_local(const struct arguments *arguments)
{
    char home[HOME_PATH_MAX], dir[HOME_PATH_MAX];
    struct store_error error = {""};
    struct client client;
    bool made = false;
    if (resolve_home(arguments->words[1], home, &error) == OK)
        leaving_await(home);
    int code = find_running(arguments->words[1], home, &client);
    if (code != EXIT_DONE)
        return code;
    if (resolve_path(arguments->words[0], dir, &error) != OK)
        code = complain("%s", error.text);
    else if (path_inside(home, dir))
        code = complain("the home %s lies inside %s and would be hidden by it", home, dir);
    else
        code = make_mount_point(dir, &made);
    if (code == EXIT_DONE && is_mounted_as_asked(arguments, &client, dir)) {
        printf("mounted at %s already\n", dir);
    } else if (code == EXIT_DONE) {
        json_t *answer = ask_mount(arguments, &client, dir);
        if (answer_ok(answer))
            printf("mounted at %s\n", dir);
        else
            code = complain_answer(answer);
        json_decref(answer);
    }
    if (code != EXIT_DONE && made)
        rmdir(dir);
    client_close(&client);
    return code;
}

const char *mount_local_again(const struct arguments *arguments, const char *dir, const char *home,
                              const json_t *status)
{
    /* For `up`, --cache is the index's. */
    struct next_command next = {
        .command = "mount", .words = {dir, home}, .without = {"--home", "--cache"}};
    if (json_get_true(status, "allow_other") && geteuid() != 0)
        next_command_add(&next, "--allow-other", NULL);
    mount_flags_suggest(&next, answer_text(status, "mount_flags"));
    return next_command_text(arguments, &next);
}

int umount_local(const struct arguments *arguments, const char *word)
{
    char home[HOME_PATH_MAX];
    struct client client;
    struct home_state state;
    int code = find_running(word, home, &client);
    if (code != EXIT_DONE)
        return code;
    if (dry_run(arguments))
        return preview(arguments, home, &client, false);
    home_load_state(home, &state);
    json_auto_t *status = client_ask(&client, "status", ANSWER_MS);
    json_t *answer =
        client_ask_to_end(&client, "umount", option_given(arguments, "--force"), LEAVE_MS);
    if (!answer_ok(answer))
        code = complain_answer(answer);
    else if (json_get_true(answer, "lost"))
        code = complain("unmounted, but writing back timed out: the last writes may be lost");
    else if (json_get_true(answer, "was_busy"))
        printf("unmounted; programs that still use it get errors\n");
    else if (json_get_true(answer, "stops"))
        printf("unmounted; its process exits, because mount(8) had started it\n");
    else
        printf("unmounted; the volume stays up. Mount it again with: %s\n",
               mount_local_again(arguments, state.mount, home, status));
    if (json_get_true(answer, "stops"))
        home_wait_for_end(&state);
    json_decref(answer);
    client_close(&client);
    return code;
}

static int clean_cell(const struct arguments *arguments, const struct volume_ref *volume)
{
    char freed[32];
    size_t i;
    json_t *row;
    int code = EXIT_DONE;
    struct cell_work work = {.timeout_ms = CELL_WORK_MS};
    json_t *answer = cell_ask_work(volume->cell,
                                   cell_request("clean", "volume", volume_key(&volume->id)), &work);
    const bool as_json = option_given(arguments, "--json");
    if (!answer_ok(answer))
        return print_answer(answer);
    if (as_json)
        print_json(json_incref(answer));
    json_array_foreach(json_object_get(answer, "nodes"), i, row)
    {
        const char *trouble = answer_text(row, "trouble");
        unsigned long long node = answer_number(row, "node");
        if (trouble[0])
            code = complain("node %llu: %s", node, hint_sentence(trouble));
        else if (!as_json)
            printf("node %llu: %s freed\n", node,
                   print_bytes(answer_number(row, "freed"), freed, sizeof freed));
    }
    json_decref(answer);
    return code;
}

/* Of a cell's volume there is less to ask for. */
static int store_of_cell(const struct arguments *arguments, const struct volume_ref *volume)
{
    if (strcmp(arguments->command, "clean") == 0)
        return clean_cell(arguments, volume);
    if (strcmp(arguments->command, "sync") == 0)
        return complain("pactfs sync is for local volumes. On a cell's volume, use fsync or `sync "
                        "FILE`; plain `sync` does not flush PactFS");
    return complain(
        "checkpoint is for local volumes: the nodes of a cell write their indexes automatically");
}

int command_store(const struct arguments *arguments)
{
    char home[HOME_PATH_MAX];
    struct client client;
    struct volume_ref ref;
    /* sync and checkpoint need no name to say that a cell has no use for them */
    const unsigned more = strcmp(arguments->command, "clean") == 0 ? 0 : RESOLVE_CELL_HOME;
    int code = volume_resolve(arguments, arguments->words[0], RESOLVE_LOCAL | more, &ref);
    if (code != EXIT_DONE)
        return code;
    if (ref.cell) {
        code = store_of_cell(arguments, &ref);
        volume_ref_free(&ref);
        return code;
    }
    code = find_running(ref.home, home, &client);
    if (code != EXIT_DONE)
        return code;
    json_t *answer = client_ask(&client, arguments->command, WORK_MS);
    if (!answer_ok(answer))
        code = complain_answer(answer);
    json_decref(answer);
    client_close(&client);
    return code;
}
