/* SPDX-License-Identifier: MIT
 *
 * command_up.c: `up` starts a node in the background and waits until it is usable; `serve` is that
 * node.
 *
 * What up makes (a mount point, the home) is gone again when the start fails.
 */
#include <fcntl.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/prctl.h>
#include <unistd.h>

#include "admin/cell_client.h"
#include "admin/confirm.h"
#include "admin/dry_run.h"
#include "admin/hint.h"
#include "admin/leaving.h"
#include "admin/mounts.h"
#include "admin/next_command.h"
#include "admin/own_cells.h"
#include "admin/unit.h"
#include "admin/wait.h"
#include "cli/cli.h"
#include "cli/top/top.h"
#include "io/fuse/mount.h"
#include "io/json.h"
#include "io/json_name.h"
#include "node/cell/cell.h"
#include "node/cell/machines/clones.h"
#include "node/cell/machines/setup.h"
#include "node/cell/registry/rescue.h"
#include "node/local/node.h"
#include "node/service.h"

#define READY_MS (10 * 60 * 1000) /* a store that was badly damaged may rebuild its index */
#define DYING_MS 5000

struct up {
    const struct arguments *arguments;
    char home[HOME_PATH_MAX], mount[HOME_PATH_MAX];
    bool made_mount;
};

static int check_places(const struct up *up)
{
    char volume[HOME_PATH_MAX + 16];
    snprintf(volume, sizeof volume, "%s/volume", up->home);
    if (path_inside(up->home, up->mount))
        return complain("the home %s lies inside the mount point %s and would be hidden by it; "
                        "name another mount point with --mount DIR",
                        up->home, up->mount);
    if (path_inside(up->mount, volume))
        return complain("the mount point %s lies inside the store of the volume; name another "
                        "with --mount DIR",
                        up->mount);
    return EXIT_DONE;
}

static void add_line(void *ctx, enum explain_topic topic, const char *sentence)
{
    (void)topic;
    json_array_append_new(ctx, json_string(sentence));
}

static json_t *promise(const char *home)
{
    struct contract contract;
    struct store_error error;
    struct explain_state state = home_explain_state();
    json_t *lines = json_array();
    if (home_contract(home, &contract, &error) == OK)
        explain_brief(&contract, &state, add_line, lines);
    return lines;
}

static void print_next(const struct up *up)
{
    const char *program = shell_word(up->arguments->program), *home = shell_word(up->home);
    printf("\n  try:   cp -a SOMETHING %s/\n", shell_word(up->mount));
    printf("         %s status %s\n", program, home);
    printf("         %s explain %s   # the guarantees in full\n", program, home);
    printf("         %s scrub %s     # verify every byte\n", program, home);
    printf("  stop:  %s down %s\n", program, home);
}

static void print_up(const struct up *up, const char *what, long pid)
{
    json_t *lines = promise(up->home);
    size_t i;
    json_t *line;
    if (option_given(up->arguments, "--json")) {
        print_json(json_pack("{s:b, s:s, s:o, s:o, s:I, s:o}", "ok", 1, "state", what, "home",
                             json_name(up->home), "mount", json_name(up->mount), "pid",
                             (json_int_t)pid, "promise", lines));
        return;
    }
    printf("PactFS is %s: %s (home %s, process %ld)\n", what, up->mount, up->home, pid);
    json_array_foreach(lines, i, line)
    {
        print_wrapped("  ", json_string_value(line));
    }
    json_decref(lines);
    print_next(up);
}

/* A node runs there: mounted as wanted, or it can be. */
static int join_running(struct up *up, struct client *client)
{
    json_t *status = client_ask(client, "status", ANSWER_MS);
    const char *mount = json_get_string(status, "mount");
    long pid = (long)json_get_integer(status, "pid");
    char flags[MOUNT_FLAGS_MAX];
    int code = EXIT_DONE;
    mount_flags_given(up->arguments, flags);
    if (!answer_ok(status)) {
        code = complain_answer(status);
    } else if (mount && leaving_unmounts(status)) {
        code = complain("%s was unmounted, but programs still use it, or it is still writing back. "
                        "End those programs, or run: pactfs down --force %s",
                        mount, shell_word(up->home));
    } else if (mount && option_value(up->arguments, "--mount") && strcmp(mount, up->mount) != 0) {
        code = complain("the volume in %s is mounted at %s already, and a volume has one mount in "
                        "this version. To see it at %s too: mount --bind%s%s %s %s",
                        up->home, mount, up->mount, flags[0] ? " -o " : "", flags,
                        shell_word(mount), shell_word(up->mount));
    } else if (mount && option_given(up->arguments, "--allow-other") &&
               json_is_false(json_object_get(status, "allow_other"))) {
        code = complain("the volume is mounted at %s already, for one user only. To open it to "
                        "others: pactfs umount %s, then %s",
                        mount, shell_word(up->home),
                        mount_local_again(up->arguments, mount, up->home, status));
    } else if (mount && lacks_mount_flags(up->arguments, mount)) {
        code = complain("the volume is mounted at %s already, without these flags. Unmount it "
                        "first: pactfs umount %s",
                        mount, shell_word(up->home));
    } else if (mount) {
        snprintf(up->mount, sizeof up->mount, "%s", mount);
        print_up(up, "running already", pid);
    } else {
        code = check_places(up);
        if (code == EXIT_DONE)
            code = make_mount_point(up->mount, &up->made_mount);
        json_t *answer = code == EXIT_DONE ? ask_mount(up->arguments, client, up->mount) : NULL;
        if (code == EXIT_DONE && answer_ok(answer))
            print_up(up, "mounted again", pid);
        else if (code == EXIT_DONE)
            code = complain_answer(answer);
        json_decref(answer);
    }
    json_decref(status);
    return code;
}

/* Starts the node; its one line, or NULL when it died without. */
static json_t *start_node(const struct up *up)
{
    const char *words[16] = {"--mount", up->mount};
    static const char *const passed_on[] = {"--allow-other", "--rebuild-index", "--nosuid",
                                            "--nodev",       "--noexec",        "--ino32"};
    const char *cache = option_value(up->arguments, "--cache");
    unsigned count = 2;
    for (size_t i = 0; i < sizeof passed_on / sizeof *passed_on; i++)
        if (option_given(up->arguments, passed_on[i]))
            words[count++] = passed_on[i];
    if (cache) {
        words[count++] = "--cache";
        words[count++] = cache;
    }
    return unit_or_background(up->home, words, READY_MS);
}

static bool may_rebuild_index(const struct arguments *arguments)
{
    return !option_given(arguments, "--rebuild-index") ||
           confirmed(
               arguments,
               "rebuilding the index skips the damaged records that no other replica has, so the "
               "changes in them are lost. To copy the files out first, see: pactfs salvage --help");
}

static int start_new(struct up *up)
{
    struct home_state state;
    home_load_state(up->home, &state);
    if (!option_given(up->arguments, "--mount") && state.last[0] && unit_is_enabled(up->home))
        memcpy(up->mount, state.last, sizeof up->mount); /* as at boot */
    int code = check_places(up);
    if (code != EXIT_DONE)
        return code;
    if (!may_rebuild_index(up->arguments))
        return EXIT_FAILED;
    home_wait_for_end(&state);
    if (state.mount[0])
        mount_clear_stale(state.mount);
    code = make_mount_point(up->mount, &up->made_mount);
    if (code != EXIT_DONE)
        return code;
    json_t *answer = start_node(up);
    if (answer_ok(answer)) {
        print_up(up, json_get_true(answer, "made") ? "up, with a new volume" : "up",
                 (long)json_get_integer(answer, "pid"));
    } else {
        code = answer ? complain_answer(answer)
                      : complain("the background process exited during start-up; see %s/log",
                                 up->home);
    }
    json_decref(answer);
    return code;
}

static int rescue_registry(const struct up *up)
{
    static const char *const sources[] = {
        [RESCUE_FROM_MEMBER] = "this node's member",
        [RESCUE_FROM_COPY] = "this node's copy of it",
        [RESCUE_FROM_CELL_FILE] = "the nodes' replicas, without labels, users and S3 stores"};
    struct store_error error = {""};
    enum rescue_source source = RESCUE_FROM_MEMBER;
    enum err err = registry_rescue(up->home, dry_run(up->arguments), &source, &error);
    if (err != OK)
        return complain_error(&error, err);
    if (dry_run(up->arguments))
        return dry_run_report(up->arguments, NULL,
                              "rebuild the registry from %s, unless it is intact. Its changes "
                              "that no surviving node has seen would be lost",
                              sources[source]);
    if (!option_given(up->arguments, "--json"))
        printf("the registry is rebuilt from %s; start all other surviving nodes now\n",
               sources[source]);
    return EXIT_DONE;
}

static enum operation_state has_registry(void *ctx, const json_t *answer)
{
    (void)ctx;
    return json_get_true(answer, "current") ? OPERATION_ENDED : OPERATION_SILENT;
}

int await_registry(const char *path)
{
    struct cell_home *home = cell_home_at(path);
    if (!home)
        return complain("the node is running, but %s cannot be read any more", path);
    const struct operation start = {.request = cell_request("nodes", NULL, NULL),
                                    .judge = has_registry,
                                    .begun = true,
                                    .quiet = true};
    json_t *answer = cell_await(home, &start);
    int code = answer_ok(answer) ? EXIT_DONE : complain_answer(answer);
    json_decref(answer);
    free(home);
    return code;
}

/* A process that was killed still accepts connections until its last thread has ended. */
bool node_runs(const char *home)
{
    struct client client;
    if (!client_open(&client, home))
        return false;
    json_decref(client_ask(&client, "status", DYING_MS));
    client_close(&client);
    if (!client_open(&client, home))
        return false;
    client_close(&client);
    return true;
}

/* The home was given as cell:NAME, which means this machine's part of the cell. */
static bool names_cell(const struct up *up)
{
    const char *word = up->arguments->words[0];
    return word && strncmp(word, HOME_OF_CELL, strlen(HOME_OF_CELL)) == 0 &&
           access(word, F_OK) != 0;
}

static bool share_host(const char *a, const char *b)
{
    const char *port = strrchr(a, ':');
    return port && strncmp(a, b, (size_t)(port - a) + 1) == 0;
}

/* Another node at the address of this home's node that is not running; or NULL. */
static const struct cell_place *stopped_neighbour(const struct cell_home *home)
{
    json_auto_t *request = cell_request("nodes", NULL, NULL);
    const struct cell_place *nodes = home->file.nodes, *end = nodes + home->file.node_count;
    const char *own = home->file.listen;
    for (const struct cell_place *node = nodes; node < end; node++)
        own = node->number == home->file.node ? node->address : own;
    for (const struct cell_place *node = nodes; node < end; node++) {
        bool stopped = false;
        if (node->number != home->file.node && share_host(own, node->address))
            json_decref(
                cell_ask_node(home, (struct node_question){node, request, DYING_MS}, &stopped));
        if (stopped)
            return node;
    }
    return NULL;
}

/* cell:NAME leads to one home, even if the machine has several nodes of that cell. */
static int report_running(const struct up *up)
{
    struct cell_home *home = names_cell(up) ? cell_home_at(up->home) : NULL;
    const struct cell_place *stopped = home ? stopped_neighbour(home) : NULL;
    int code = EXIT_DONE;
    if (stopped)
        code = complain("%s is already running, but %s on the same machine is not. Only one of "
                        "their homes is known as %s, so name the other: %s",
                        home->file.self, stopped->name, up->arguments->words[0],
                        NEXT_COMMAND(up->arguments, .words = {"HOME"}, .without = {"--home"}));
    else
        printf("the node is already running\n");
    free(home);
    return code;
}

/* The node of a cell home; what it has is mounted by `pactfs mount`. */
static int up_cell(const struct up *up)
{
    struct store_error error = {""};
    const char *listen = option_value(up->arguments, "--listen");
    bool rebuilds = option_given(up->arguments, "--rebuild-index");
    char flags[MOUNT_FLAGS_MAX];
    mount_flags_given(up->arguments, flags);
    if (option_value(up->arguments, "--mount") || flags[0])
        return complain("the home %s belongs to a cell: start its node without --mount and mount "
                        "flags, and mount a volume with pactfs mount VOLUME DIR",
                        up->home);
    const bool rescues = option_given(up->arguments, "--rescue-registry");
    char demo[HOME_PATH_MAX];
    if (names_cell(up) && !listen && !rebuilds && !rescues && demo_of_home(up->home, demo))
        return demo_up(up->arguments, demo);
    if (node_runs(up->home)) {
        if (listen || rebuilds || rescues)
            return complain("the node is running; stop it first: pactfs down %s",
                            shell_word(up->home));
        return report_running(up);
    }
    if (!may_rebuild_index(up->arguments) ||
        (rescues &&
         !confirmed(up->arguments,
                    "rebuilding the registry from this node loses its changes that no surviving "
                    "node has seen. Do so only if most of its members are permanently lost")))
        return EXIT_FAILED;
    /* A unit that cannot start keeps trying, and would open the home while it is changed. */
    if ((listen || rescues) && !dry_run(up->arguments) && unit_stop(up->home) != EXIT_DONE)
        return EXIT_FAILED;
    if (!dry_run(up->arguments))
        clone_forget(up->home);
    if (listen && !dry_run(up->arguments) && setup_readdress(up->home, listen, &error) != OK)
        return complain("%s", error.text);
    int code = rescues ? rescue_registry(up) : EXIT_DONE;
    if (code != EXIT_DONE || dry_run(up->arguments))
        return code;
    code = cell_start_with(up->home, rebuilds ? "--rebuild-index" : NULL,
                           option_given(up->arguments, "--json"));
    return code == EXIT_DONE && rescues ? await_registry(up->home) : code;
}

/* --mount asks for a local volume, so a joined cell's home does not stand in for the default. */
static enum err choose_home(const struct arguments *arguments, char home[HOME_PATH_MAX],
                            struct store_error *error)
{
    const enum err err = check_home_links(arguments->words[0], error);
    if (err != OK)
        return err;
    return option_given(arguments, "--mount") ? resolve_new_home(arguments->words[0], home, error)
                                              : resolve_home(arguments->words[0], home, error);
}

/* On a machine of several cells, a bare `up` means one of their nodes. A new volume in the default
 * home would also receive all later commands that name no home. */
static int check_new_volume_is_meant(const struct arguments *arguments)
{
    struct joined_cell *cells;
    const char *named = arguments->words[0] ? arguments->words[0] : getenv("PACTFS_HOME");
    if ((named && *named) || option_given(arguments, "--mount"))
        return EXIT_DONE;
    int code = EXIT_DONE;
    const uint32_t count = own_cells_list(&cells);
    for (uint32_t i = 0; i < count && code == EXIT_DONE; i++)
        if (cells[i].role == ROLE_NODE)
            code = complain("this machine has joined several cells. To create a local volume, add "
                            "--mount DIR. To start a node, name its home, as in: %s",
                            NEXT_COMMAND(arguments, .words = {cells[i].home}));
    free(cells);
    return code;
}

static int start_up(struct up *up)
{
    const struct arguments *arguments = up->arguments;
    struct store_error error = {""};
    struct contract contract;
    struct client client;
    enum home_kind kind;
    const char *mount = option_value(arguments, "--mount");
    uint64_t cache;
    if (!parse_cache(option_value(arguments, "--cache"), &cache))
        return EXIT_USAGE;
    if (dry_run(arguments) && !option_given(arguments, "--rescue-registry"))
        return dry_run_unsupported("up");
    if (choose_home(arguments, up->home, &error) != OK ||
        resolve_path(mount ? mount : "mnt", up->mount, &error) != OK ||
        home_inspect(up->home, &kind, &error) != OK ||
        home_contract(up->home, &contract, &error) != OK)
        return complain("%s", error.text);
    if (kind == HOME_CELL)
        return up_cell(up);
    if (kind == HOME_MISSING && check_new_volume_is_meant(arguments) != EXIT_DONE)
        return EXIT_FAILED;
    if (option_given(arguments, "--rescue-registry"))
        return complain("--rescue-registry is for the home of a node of a cell, and %s is not one",
                        up->home);
    if (option_given(arguments, "--listen"))
        return complain("--listen is for a node of a cell, and %s is not the home of one",
                        up->home);
    if (!arguments->words[0] && make_default_parents(up->home) != EXIT_DONE)
        return EXIT_FAILED;
    leaving_await(up->home);
    if (!client_open(&client, up->home))
        return start_new(up);
    if (option_value(arguments, "--cache"))
        complain("the volume is already running; --cache applies from its next start");
    int code = option_given(arguments, "--rebuild-index")
                   ? complain("the volume in %s is running, and its index can be rebuilt only at "
                              "the start; stop it first: pactfs down %s",
                              up->home, shell_word(up->home))
                   : join_running(up, &client);
    client_close(&client);
    return code;
}

int command_up(const struct arguments *arguments)
{
    struct up up = {.arguments = arguments};
    if (!log_options_sound(arguments))
        return EXIT_USAGE;
    int code = start_up(&up);
    if (code != EXIT_DONE && up.made_mount)
        rmdir(up.mount);
    return code == EXIT_DONE && !log_options_apply(arguments, up.home) ? EXIT_FAILED : code;
}

int ready_descriptor(const char *text)
{
    char *end;
    long fd = strtol(text, &end, 10);
    return *end == 0 && fd > STDERR_FILENO && fd < 1024 && fcntl((int)fd, F_GETFD) >= 0 ? (int)fd
                                                                                        : -1;
}

static int serve_cell(const struct arguments *arguments, const struct node_options *options)
{
    struct cell_options cell = {.home = options->home,
                                .ready_fd = options->ready_fd,
                                .background = options->background,
                                .cache = options->cache,
                                .rebuild_index = options->rebuild_index};
    if (option_given(arguments, "--mount") || options->allow_other || options->flags[0])
        return complain("the home %s belongs to a cell: --mount, mount flags and --allow-other are "
                        "for local volumes",
                        options->home);
    return cell_run(&cell);
}

/* NULL: there is none yet. */
static const char *last_mount(const char *home, char mount[HOME_PATH_MAX])
{
    struct home_state state;
    home_load_state(home, &state);
    if (!state.last[0]) {
        complain("the volume in %s has not been mounted yet. Mount it once: pactfs mount DIR %s; "
                 "--last-mount then uses that place",
                 home, shell_word(home));
        return NULL;
    }
    memcpy(mount, state.last, HOME_PATH_MAX);
    return mount;
}

/* A failed start does not return to main, which would print the document. */
static void end_json(enum err code, const char *sentence)
{
    output_code(err_name(code));
    output_error(sentence);
    output_json_end(EXIT_FAILED);
}

int command_serve(const struct arguments *arguments)
{
    prctl(PR_SET_NAME, "pactfs"); /* as up starts it, the kernel would call it "exe" */
    struct store_error error = {""};
    char home[HOME_PATH_MAX], mount[HOME_PATH_MAX], flags[MOUNT_FLAGS_MAX];
    mount_flags_given(arguments, flags);
    const char *where = option_value(arguments, "--mount");
    const char *ready = option_value(arguments, "--ready-fd");
    struct node_options options = {.home = home,
                                   .flags = flags,
                                   .ready_fd = -1,
                                   .background = ready != NULL,
                                   .for_backup = option_given(arguments, "--for-backup"),
                                   .allow_other = option_given(arguments, "--allow-other"),
                                   .rebuild_index = option_given(arguments, "--rebuild-index")};
    if (!parse_cache(option_value(arguments, "--cache"), &options.cache) ||
        !log_options_sound(arguments))
        return EXIT_USAGE;
    if (ready && (options.ready_fd = ready_descriptor(ready)) < 0)
        return complain("--ready-fd is not an open descriptor; only pactfs up uses it");
    if (choose_home(arguments, home, &error) != OK ||
        (where && resolve_path(where, mount, &error) != OK))
        return complain("%s", error.text);
    /* pactfs up has asked before it starts this process, directly or through a unit. */
    if (!ready && !option_given(arguments, "--last-mount") && !may_rebuild_index(arguments))
        return EXIT_FAILED;
    if (option_given(arguments, "--last-mount") && !unit_take_options(home))
        return EXIT_FAILED;
    if (option_given(arguments, "--json"))
        service_report_failures(end_json);
    if (cell_file_there(home))
        return serve_cell(arguments, &options);
    bool made = false;
    if (!where && option_given(arguments, "--last-mount"))
        where = last_mount(home, mount);
    if (where) {
        options.mount = mount;
        int code = make_mount_point(mount, &made);
        if (code != EXIT_DONE)
            return code;
    }
    return node_run(&options);
}
