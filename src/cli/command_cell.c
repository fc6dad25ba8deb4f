/* SPDX-License-Identifier: MIT
 *
 * command_cell.c: making a cell and letting machines in: init, invite, join, nodes, leave,
 * certificates.
 */
#include <ctype.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>
#include <uv.h>

#include "admin/cell_client.h"
#include "admin/confirm.h"
#include "admin/dry_run.h"
#include "admin/hint.h"
#include "admin/mounts.h"
#include "admin/next_command.h"
#include "admin/own_grants.h"
#include "admin/progress.h"
#include "admin/unit.h"
#include "admin/wait.h"
#include "admin/waits.h"
#include "cli/access/access.h"
#include "cli/cli.h"
#include "cli/costs.h"
#include "cli/ids.h"
#include "cli/labels.h"
#include "cli/volume_migrate.h"
#include "core/base/assert.h"
#include "core/base/settings.h"
#include "core/cell/members.h"
#include "core/discovery/srv.h"
#include "core/registry/invitation.h"
#include "io/json.h"
#include "io/json_name.h"
#include "node/cell/machines/discovery.h"
#include "node/cell/machines/renewal.h"
#include "node/cell/machines/setup.h"
#include "node/discovery/homes.h"
#include "node/mount/time_text.h"

#define START_MS      60000
#define PROGRESS_MS   120000u /* that join waits for each step */
#define ABSENT_MS     10000u  /* and for another node that does not run */
#define KNOWN_STEP_MS 50
#define REASON_ROUNDS 20u /* of those steps, between two questions for the reason */
#define JOIN_MS       10000u
#define MINUTES       30u    /* that an invitation is good for */
#define MINUTES_MOST  10080u /* a week */
#define INVITED_MOST  16u    /* by init */
#define REUSABLE_DAYS 30u
#define GUESTS_DAYS   365u /* likewise, a code for guests */
#define GUESTS_MOST   7300u
#define DAY_MINUTES   1440u

/* --- starting a node --- */

int cell_start(const char *home, bool quiet)
{
    return cell_start_with(home, NULL, quiet);
}

int cell_start_with(const char *home, const char *option, bool quiet)
{
    json_t *answer = unit_or_background(home, (const char *const[]){option, NULL}, START_MS);
    int code = EXIT_DONE;
    if (!answer)
        code = complain("the node exited during start-up; see %s/log", home);
    else if (!answer_ok(answer))
        code = complain_answer(answer);
    if (code != EXIT_DONE && !quiet)
        printf("The home is complete. Fix the cause, then start its node with: pactfs up %s\n",
               shell_word(home));
    else if (!quiet)
        printf("The node is running: process %llu, listening on %s.\n",
               answer_number(answer, "pid"), answer_text(answer, "address"));
    json_decref(answer);
    return code;
}

/* One name leads to one cell on a machine (homes.h). */
static void warn_of_name(const char *home)
{
    char first[HOME_PATH_MAX], uuid[33];
    struct store_error error;
    struct cell_home *made = cell_home_at(home);
    struct cell_home *other =
        made && homes_find(made->file.name, NULL, first, &error) == OK ? cell_home_at(first) : NULL;
    if (other && memcmp(other->file.uuid, made->file.uuid, sizeof made->file.uuid) != 0) {
        record_uuid_print(made->file.uuid, uuid);
        complain("this machine has already joined another cell called '%s', with the home %s. In "
                 "commands, name the new one as %s",
                 made->file.name, first, uuid);
    }
    free(other);
    free(made);
}

/* The home that is to be made. */
static int new_home(const struct arguments *arguments, const char *word, char home[HOME_PATH_MAX],
                    bool joins)
{
    struct store_error error = {""};
    const char *given = word ? word : option_value(arguments, "--home");
    enum err err = check_home_links(given, &error);
    if (err == OK)
        err = resolve_new_home(given, home, &error);
    if (err != OK)
        return complain_error(&error, err);
    if (option_given(arguments, "--service") && unit_check(home) != EXIT_DONE)
        return EXIT_FAILED;
    if (!given && make_default_parents(home) != EXIT_DONE)
        return EXIT_FAILED;
    hint_home(home, !joins);
    return EXIT_DONE;
}

/* Consumes `codes`, which may be NULL. */
static int made_json(const char *home, const struct setup_made *made, json_t *codes)
{
    print_json(json_pack("{s:b, s:b, s:o, s:s, s:s, s:I, s:s, s:s, s:o*}", "ok", 1, "existed",
                         made->existed, "home", json_name(home), "cell", made->cell, "role",
                         cell_role_name(made->role), "node", (json_int_t)made->node, "name",
                         made->name, "address", made->listen, "invitations", codes));
    return EXIT_DONE;
}

/* The node of a new home, as --service and --no-start say. */
static int start_new_node(const struct arguments *arguments, const char *home)
{
    const bool json = option_given(arguments, "--json"), runs = node_runs(home);
    if (runs && option_given(arguments, "--service") && !unit_is_enabled(home))
        return complain("the node is running already, but not as a service. Stop it with pactfs "
                        "down %s, and repeat this command",
                        shell_word(home));
    if (runs)
        return EXIT_DONE;
    if (option_given(arguments, "--service")) {
        if (unit_enable(home) != EXIT_DONE)
            return EXIT_FAILED;
        if (!json)
            printf("Its systemd unit is enabled, and starts it at every boot.\n");
    }
    return option_given(arguments, "--no-start") ? EXIT_DONE : cell_start(home, json);
}

/* `uid` -1: any. */
static json_t *invite_request(enum node_role role, uint64_t minutes, json_int_t uid)
{
    return json_pack("{s:s, s:s, s:I, s:I}", "request", "invite", "role", cell_role_name(role),
                     "minutes", (json_int_t)minutes, "uid", uid);
}

/* The codes, for the caller to free; NULL after saying why not. */
static json_t *invite_nodes(const struct arguments *arguments, const char *path, uint64_t count)
{
    struct cell_home *home =
        await_registry(path) == EXIT_DONE ? cell_home_find(arguments, path) : NULL;
    json_t *codes = home ? json_array() : NULL;
    while (codes && json_array_size(codes) < count) {
        json_t *answer = cell_ask(home, invite_request(ROLE_NODE, MINUTES, -1), CELL_ASK_MS);
        if (answer_ok(answer)) {
            json_array_append(codes, json_object_get(answer, "code"));
        } else {
            complain_answer(answer);
            json_decref(codes);
            codes = NULL;
        }
        json_decref(answer);
    }
    free(home);
    if (!codes)
        complain("the cell is created, but no invitation. Try again with: pactfs invite");
    return codes;
}

static int init_with_invitations(const struct arguments *arguments, const char *home,
                                 const struct setup_made *made, uint64_t count)
{
    json_t *codes = invite_nodes(arguments, home, count);
    if (!codes)
        return EXIT_FAILED;
    if (option_given(arguments, "--json"))
        return made_json(home, made, codes);
    printf("\nWithin %u minutes, run one of these on each other machine, with its own ADDRESS:\n\n",
           MINUTES);
    for (size_t i = 0; i < json_array_size(codes); i++)
        printf("  pactfs join %s%s --listen ADDRESS\n", json_string_value(json_array_get(codes, i)),
               option_given(arguments, "--service") ? " --service" : "");
    json_decref(codes);
    return EXIT_DONE;
}

int command_init(const struct arguments *arguments)
{
    char home[HOME_PATH_MAX];
    struct store_error error = {""};
    struct setup_made made;
    bool json = option_given(arguments, "--json");
    const char *listen = option_value(arguments, "--listen");
    if (!listen) {
        complain("give the address at which other machines reach this one, as in: %s",
                 NEXT_COMMAND(arguments, .options = {{"--listen", "10.0.0.1:4700"}}));
        return EXIT_USAGE;
    }
    uint64_t invited = 0;
    if (!option_number(arguments, &(struct option_range){"--invite", 1, INVITED_MOST}, &invited))
        return EXIT_USAGE;
    if (invited && option_given(arguments, "--no-start")) {
        complain("only a running node can invite; leave one of --invite and --no-start out");
        return EXIT_USAGE;
    }
    int code = labels_check_rack(arguments, true);
    if (code == EXIT_DONE)
        code = new_home(arguments, arguments->words[0], home, false);
    if (code != EXIT_DONE)
        return code;
    struct setup_init init = {.home = home,
                              .listen = listen,
                              .name = option_value(arguments, "--name"),
                              .cell = option_value(arguments, "--cell"),
                              .etcd = option_value(arguments, "--etcd"),
                              .etcd_tls = option_value(arguments, "--etcd-tls")};
    if (init.etcd_tls && !init.etcd) {
        complain("--etcd-tls needs --etcd URL");
        return EXIT_USAGE;
    }
    const bool existed = cell_file_there(home);
    enum err err = (existed ? setup_init_matches : setup_init)(&init, &made, &error);
    made.existed = existed;
    if (err != OK)
        return complain_error(&error, err);
    if (!json)
        printf("%s '%s'. This machine is node %u, '%s'; its home is %s.\n",
               existed ? "There is already the cell" : "Created the cell", made.cell, made.node,
               made.name, home);
    if (!json)
        warn_of_name(home);
    code = start_new_node(arguments, home);
    if (code == EXIT_DONE)
        code = (existed ? labels_compare_rack : labels_set_rack)(arguments, home);
    if (code != EXIT_DONE)
        return code;
    if (invited)
        return init_with_invitations(arguments, home, &made, invited);
    if (json)
        return made_json(home, &made, NULL);
    say_hint("\n"
             "  add a machine:    pactfs invite          # then, there: pactfs join CODE --listen "
             "ADDR:PORT\n"
             "  create a volume:  pactfs volume create NAME replicas=1   # add replicas when there "
             "are more nodes\n"
             "  check the cell:   pactfs status, pactfs node list\n");
    return EXIT_DONE;
}

/* --- join --- */

/* "-": the code is on standard input, so that it does not show in lists of processes. Codes come by
 * mail and in files of all kinds. */
char *read_invitation(const char *word)
{
    char code[4 * INVITATION_TEXT_MAX];
    struct text plain = {0};
    bool in = strcmp(word, "-") == 0;
    size_t len = in ? fread(code, 1, sizeof code, stdin) : strlen(word);
    settings_plain((struct bytes){(const uint8_t *)(in ? code : word), len}, &plain);
    return plain.data;
}

static const char *const role_words[] = {[ROLE_CLIENT] = "a client",
                                         [ROLE_ADMINISTRATOR] = "an administrator",
                                         [ROLE_GUEST] = "a guest"};

static int check_code(const struct arguments *arguments, const char *code)
{
    struct invitation_fault fault = {""};
    struct invitation invitation;
    const char *listen = option_value(arguments, "--listen");
    if (volume_is_code(code))
        return complain("this code is for moving a volume, not for joining a cell: pactfs volume "
                        "move NAME --to CODE");
    if (invitation_parse(bytes_from(code), &invitation, &fault) != OK)
        return complain("%s", fault.text);
    if (invitation.role == ROLE_NODE && !listen) {
        complain(
            "the invitation is for a node: give the address at which other machines reach "
            "this one, as in: %s",
            NEXT_COMMAND(arguments, .words = {"CODE"}, .options = {{"--listen", "10.0.0.2:4700"}}));
        return EXIT_USAGE;
    }
    if (invitation.role != ROLE_NODE && listen) {
        complain("the invitation is for %s, which does not listen: leave --listen out",
                 role_words[invitation.role]);
        return EXIT_USAGE;
    }
    if (invitation.role != ROLE_NODE && option_given(arguments, "--service")) {
        complain("the invitation is for %s, which runs no node: leave --service out",
                 role_words[invitation.role]);
        return EXIT_USAGE;
    }
    return labels_check_rack(arguments, invitation.role == ROLE_NODE);
}

/* How far a new node and the registry are, by that node's answer to `nodes`. */
struct joining_state {
    bool known; /* the registry knows that the node runs: from then on it gets replicas */
    unsigned nodes, running, members;
    unsigned unfit;     /* running nodes whose etcd is missing or too old */
    char obstacle[320]; /* the last of them, and why */
};

static struct joining_state joining_state(const struct cell_home *home)
{
    json_t *answer = cell_ask(home, cell_request("nodes", NULL, NULL), CELL_ASK_MS), *node;
    struct joining_state state = {.known = false};
    size_t i;
    json_array_foreach(json_object_get(answer, "nodes"), i, node)
    {
        bool alive = json_get_true(node, "alive");
        state.known |= alive && answer_number(node, "number") == home->file.node;
        if (json_get_true(node, "leaving"))
            continue;
        state.nodes++;
        state.running += alive;
        state.members += json_get_true(node, "registry");
        for (enum member_fault f = MEMBER_FAULT_NO_ETCD; alive && f <= MEMBER_FAULT_OLD_ETCD; f++)
            if (strcmp(answer_text(node, "member_fault"), member_fault_name(f)) == 0) {
                state.unfit++;
                snprintf(state.obstacle, sizeof state.obstacle, "%.64s: %s",
                         answer_text(node, "name"), member_fault_text(f));
            }
    }
    json_decref(answer);
    return state;
}

/* With the third node etcd grows from one member to three. While it has two, it needs both. */
static bool registry_grows(const struct cell_home *home, const struct joining_state *state)
{
    bool third = state->nodes == REGISTRY_MEMBERS || home->file.node == REGISTRY_MEMBERS;
    return home->file.registry == CELL_REGISTRY_ETCD && third && state->members < REGISTRY_MEMBERS;
}

/* Prints what the registry's growth waits for, unless that is `last`. */
static void show_reason(const struct cell_home *home, struct store_error *last)
{
    struct store_error now;
    if (!waits_ask(home, "members", &now))
        return;
    now.text[0] = (char)toupper((unsigned char)now.text[0]);
    if (strcmp(now.text, last->text) != 0)
        complain("waiting. %s", now.text);
    *last = now;
}

/* Until the cell knows the new node, and the registry has grown; PROGRESS_MS for each step. */
static int wait_until_joined(const struct cell_home *home)
{
    struct joining_state state = {0};
    uint64_t all_ran = uv_hrtime();
    unsigned best = 0;
    struct wait wait = {.interval_ms = KNOWN_STEP_MS, .silence_ms = PROGRESS_MS};
    struct store_error reason = {
        "Check registry/etcd.log in the nodes' homes, and see: pactfs node list"};
    while (wait_next(&wait)) {
        state = joining_state(home);
        uint64_t now = uv_hrtime();
        if (state.known && !registry_grows(home, &state))
            return EXIT_DONE;
        if (state.known && state.unfit && state.nodes - state.unfit < REGISTRY_MEMBERS)
            return complain("the node has joined and is running, but the registry cannot grow to "
                            "three members, so no node may fail yet. Node %s",
                            state.obstacle);
        if (state.known + state.running + state.members > best) {
            best = state.known + state.running + state.members;
            wait_heard(&wait);
        }
        if (wait.rounds % REASON_ROUNDS == 0)
            show_reason(home, &reason);
        if (!state.known || state.running >= REGISTRY_MEMBERS)
            all_ran = now;
        if ((now - all_ran) / 1000000 > ABSENT_MS) {
            complain("only %u of the nodes run, and the registry needs three to tolerate a "
                     "failure; see: pactfs node list",
                     state.running);
            return EXIT_DONE;
        }
    }
    if (!state.known)
        return complain("the node has joined and is running, but cannot reach the cell's registry. "
                        "It keeps trying; see: pactfs status");
    return complain(
        "the node has joined and is running, but only %u of the registry's three members vote, so "
        "no node may fail yet. %s",
        state.members, reason.text);
}

static int wait_for_node(const struct arguments *arguments, const char *path)
{
    struct cell_home *home = cell_home_find(arguments, path);
    int code = home ? wait_until_joined(home) : EXIT_FAILED;
    free(home);
    return code;
}

static void say_join_waits(const char *why)
{
    fprintf(stderr, "pactfs: the cell is slow; retrying for up to %u s. (%s)\n", PROGRESS_MS / 1000,
            why);
}

/* Any answer tells a client how to enter the cell's ring, which it may need before the next. */
static void learn_ring(const char *path)
{
    struct cell_home *home = cell_home_at(path);
    if (home)
        json_decref(cell_ask(home, cell_request("nodes", NULL, NULL), CELL_ASK_MS));
    free(home);
}

static int joined(const struct arguments *arguments, const char *home,
                  const struct setup_made *made)
{
    bool json = option_given(arguments, "--json");
    int code = EXIT_DONE;
    if (!json && made->node)
        printf("This machine is node %u, '%s', of the cell '%s'; its home is %s.\n", made->node,
               made->name, made->cell, home);
    else if (!json)
        printf("This machine is %s of the cell '%s'; its home is %s.\n",
               made->role == ROLE_ADMINISTRATOR ? "an administrator's" : role_words[made->role],
               made->cell, home);
    if (!json)
        warn_of_name(home);
    if (made->warning[0])
        complain("%s", made->warning);
    if (!made->node && made->role != ROLE_GUEST)
        learn_ring(home);
    if (made->node)
        code = start_new_node(arguments, home);
    if (code == EXIT_DONE && made->node && !option_given(arguments, "--no-start"))
        code = wait_for_node(arguments, home);
    if (code == EXIT_DONE)
        code = (made->existed ? labels_compare_rack : labels_set_rack)(arguments, home);
    if (code != EXIT_DONE)
        return code;
    if (json)
        return made_json(home, made, NULL);
    if (made->role == ROLE_GUEST)
        say_hint("\n  list volumes:   pactfs volume list");
    if (is_restricted_home(home))
        say_hint("\n  see its grants: pactfs grant list");
    say_hint("\n  mount a volume: pactfs mount VOLUME DIR\n");
    if (made->role == ROLE_NODE || made->role == ROLE_ADMINISTRATOR)
        say_hint("  check the cell: pactfs node list, pactfs volume list\n");
    return EXIT_DONE;
}

/* Is it the home of a machine that is no node, and whose certificate the cell refuses, or that the
 * cell has deleted? */
static bool is_excluded(const char *path)
{
    struct cell_home *home = cell_home_at(path);
    bool excluded = false;
    if (home && home->file.role != ROLE_NODE) {
        json_t *status = cell_ask(home, cell_request("status", NULL, NULL), CELL_ASK_MS);
        json_t *own =
            answer_ok(status) && home->file.role == ROLE_CLIENT ? own_grants(path, NULL) : NULL;
        excluded = strcmp(answer_text(status, "code"), err_name(ERR_CERTIFICATE)) == 0 ||
                   json_get_true(own, "machine_deleted");
        json_decref(own);
        json_decref(status);
    }
    free(home);
    return excluded;
}

/* A mount learns only at its start whether it is restricted. */
static void refuse_mount(void *ctx, const struct mount_entry *entry)
{
    int *code = ctx;
    if (entry->runs)
        *code = complain("a mount still uses the old certificate; first run: pactfs umount %s",
                         shell_word(entry->dir));
}

int command_join(const struct arguments *arguments)
{
    char home[HOME_PATH_MAX];
    struct store_error error = {""};
    struct setup_made made;
    char *invitation = read_invitation(arguments->words[0]);
    INVARIANT(invitation != NULL);
    int code = check_code(arguments, invitation);
    if (code == EXIT_DONE)
        code = new_home(arguments, arguments->words[1], home, true);
    const bool again = code == EXIT_DONE && is_excluded(home);
    if (again)
        mounts_each(home, refuse_mount, &code);
    if (code == EXIT_DONE) {
        struct setup_join join = {.home = home,
                                  .code = invitation,
                                  .listen = option_value(arguments, "--listen"),
                                  .name = option_value(arguments, "--name"),
                                  .timeout_ms = JOIN_MS,
                                  .patience_ms = PROGRESS_MS,
                                  .waits = say_join_waits};
        const bool existed = !again && cell_file_there(home);
        enum err err = (again     ? setup_rejoin
                        : existed ? setup_join_matches
                                  : setup_join)(&join, &made, &error);
        made.existed = existed;
        code = err == OK ? joined(arguments, home, &made) : complain_error(&error, err);
    }
    free(invitation);
    return code;
}

/* --- invite --- */

static void print_invitation(const json_t *answer, enum node_role role)
{
    char until[TIME_TEXT_MAX];
    const bool reusable = json_get_true(answer, "reusable");
    time_print_seconds(answer_number(answer, "expires"), until);
    printf("%s\n", answer_text(answer, "code"));
    if (!isatty(STDOUT_FILENO))
        return; /* for scripts: the code and nothing else */
    printf("\n"
           "Valid for %s, until %s. On the other machine:\n"
           "\n"
           "  pactfs join CODE%s\n",
           reusable ? "any number of machines" : "one machine", until,
           role == ROLE_NODE ? " --listen ADDR:PORT" : "");
    if (reusable)
        say_hint("\nKeep it secret. To revoke it: pactfs invitation delete %s\n",
                 answer_text(answer, "id"));
}

static void print_guests_code(const json_t *answer)
{
    char day[32];
    printf("%s\n", answer_text(answer, "code"));
    if (!isatty(STDOUT_FILENO))
        return;
    printf("\n"
           "Valid for any number of machines, until %s; it may be published. On each of them:\n"
           "\n"
           "  pactfs join CODE\n"
           "\n"
           "Guests can read only the volumes that you open to them:\n"
           "\n",
           certificate_day((int64_t)answer_number(answer, "expires"), day));
    say_hint("  pactfs volume set NAME guests=read\n"
             "\n"
             "To revoke the access of all of them:\n"
             "\n"
             "  pactfs certificate revoke %s\n",
             answer_text(answer, "serial"));
}

/* One of the three, or a node. False after saying that it cannot be several. */
static bool invited_role(const struct arguments *arguments, enum node_role *role)
{
    static const struct {
        const char *option;
        enum node_role role;
    } roles[] = {{"--client", ROLE_CLIENT},
                 {"--administrator", ROLE_ADMINISTRATOR},
                 {"--guest", ROLE_GUEST},
                 {"--volume", ROLE_CLIENT}};
    const char *first = NULL;
    *role = ROLE_NODE;
    for (size_t i = 0; i < sizeof roles / sizeof *roles; i++) {
        if (!option_given(arguments, roles[i].option))
            continue;
        if (first) {
            complain("a machine has one role: leave one of %s and %s out", first, roles[i].option);
            return false;
        }
        first = roles[i].option;
        *role = roles[i].role;
    }
    return true;
}

/* What only some invitations have. */
static bool check_invitation(const struct arguments *arguments, enum node_role role)
{
    if (option_given(arguments, "--uid") &&
        (role != ROLE_CLIENT || option_given(arguments, "--volume")))
        complain("--uid sets the user that a client acts as; add --client");
    else if (option_given(arguments, "--reusable") && option_given(arguments, "--volume"))
        complain("a code of --volume admits one volume; leave --reusable out");
    else if (option_given(arguments, "--name") && role != ROLE_GUEST &&
             !option_given(arguments, "--reusable"))
        complain(
            "--name is for the code of guests, or a reusable one, to find it in a list; a machine "
            "gets its name from pactfs join");
    else if (option_given(arguments, "--days") && option_given(arguments, "--minutes"))
        complain("leave one of --days and --minutes out");
    else
        return true;
    return false;
}

/* For how long the code is good. */
static bool invited_minutes(const struct arguments *arguments, enum node_role role,
                            uint64_t *minutes)
{
    const bool reusable = option_given(arguments, "--reusable");
    uint64_t most = role == ROLE_GUEST || reusable ? GUESTS_MOST : MINUTES_MOST / DAY_MINUTES;
    uint64_t days = role == ROLE_GUEST ? GUESTS_DAYS : reusable ? REUSABLE_DAYS : 0;
    if (!option_number(arguments, &(struct option_range){"--days", 1, most}, &days))
        return false;
    *minutes = days ? days * DAY_MINUTES : MINUTES;
    return option_number(arguments, &(struct option_range){"--minutes", 1, most * DAY_MINUTES},
                         minutes);
}

int command_invite(const struct arguments *arguments)
{
    uint64_t minutes = MINUTES;
    uint32_t uid = 0;
    const char *user = option_value(arguments, "--uid");
    const char *name = option_value(arguments, "--name");
    enum node_role role;
    if (!invited_role(arguments, &role) || !check_invitation(arguments, role) ||
        !invited_minutes(arguments, role, &minutes) || (user && !id_parse(ID_USER, user, &uid)))
        return EXIT_USAGE;
    json_t *request = invite_request(role, minutes, user ? (json_int_t)uid : -1);
    bool valid = restrict_invitation(arguments, request);
    struct cell_home *home = valid ? cell_home_find(arguments, NULL) : NULL;
    if (!home) {
        json_decref(request);
        return valid ? EXIT_FAILED : EXIT_USAGE;
    }
    if (name)
        json_object_set_new(request, "name", json_string(name));
    if (option_given(arguments, "--volume"))
        json_object_set_new(request, "volume", json_true());
    const bool reusable = option_given(arguments, "--reusable") && role != ROLE_GUEST;
    if (reusable)
        json_object_set_new(request, "reusable", json_true());
    json_t *answer = cell_ask(home, request, CELL_ASK_MS);
    free(home);
    if (option_given(arguments, "--volume"))
        return volume_print_code(arguments, answer);
    if (option_given(arguments, "--json") || !answer_ok(answer))
        return print_answer(answer);
    if (json_get_string(answer, "warning"))
        complain("warning: %s", hint_sentence(answer_text(answer, "warning")));
    if (role == ROLE_GUEST)
        print_guests_code(answer);
    else
        print_invitation(answer, role);
    json_decref(answer);
    return EXIT_DONE;
}

/* --- nodes --- */

/* It has just joined, and has not recorded its version yet. */
static bool is_starting(const json_t *node)
{
    return json_get_true(node, "joining") && strcmp(answer_text(node, "version"), "unknown") == 0;
}

static void print_nodes(const json_t *answer)
{
    static const char *const heads[] = {"NODE",     "NAME", "ADDRESS", "STATE", "REGISTRY",
                                        "REPLICAS", "FREE", "VERSION", "LABELS"};
    bool labelled = labels_any(json_object_get(answer, "nodes"));
    struct table table = {.columns = labelled ? 9 : 8};
    struct text labels = {0};
    char a[32], b[32];
    size_t i;
    json_t *node;
    json_array_foreach(json_object_get(answer, "nodes"), i, node)
    {
        bool alive = json_get_true(node, "alive");
        table_cell(&table, "%llu", answer_number(node, "number"));
        table_cell(&table, "%s", answer_text(node, "name"));
        table_cell(&table, "%s", answer_text(node, "address"));
        table_cell(&table, "%s%s%s",
                   alive               ? "running"
                   : is_starting(node) ? "joining"
                                       : "away",
                   json_get_true(node, "read_only") ? ", disk REFUSES WRITES" : "",
                   json_get_true(node, "leaving") ? ", leaving" : "");
        table_cell(&table, "%s", json_get_true(node, "registry") ? "member" : "");
        table_cell(&table, "%llu", answer_number(node, "replicas"));
        if (answer_number(node, "disk_total"))
            table_cell(&table, "%s of %s",
                       print_bytes(answer_number(node, "disk_available"), a, sizeof a),
                       print_bytes(answer_number(node, "disk_total"), b, sizeof b));
        else
            table_cell(&table, "%s", "");
        table_cell(&table, "%s", answer_text(node, "version"));
        if (labelled)
            table_cell(&table, "%s", labels_text(node, &labels));
    }
    text_free(&labels);
    table_print(&table, heads);
}

/* While nodes are upgraded, or some were forgotten. */
static void print_versions(const json_t *answer)
{
    uint64_t least = UINT64_MAX, most = 0;
    size_t i;
    json_t *node;
    json_array_foreach(json_object_get(answer, "nodes"), i, node)
    {
        uint64_t version = answer_number(node, "wire_version");
        if (is_starting(node))
            continue;
        least = version < least ? version : least;
        most = version > most ? version : most;
    }
    if (most <= least)
        return;
    printf("Versions differ; the cell uses the older protocol until these nodes are upgraded:");
    json_array_foreach(json_object_get(answer, "nodes"), i, node)
    {
        if (answer_number(node, "wire_version") == least && !is_starting(node))
            printf(" %s", answer_text(node, "name"));
    }
    putchar('\n');
}

/* For the file of the zone that the cell's name belongs to. */
static int print_zone(const struct cell_home *home, const json_t *answer)
{
    struct srv_node nodes[CELL_NODES_MAX];
    struct text lines = {0};
    char cell[RECORD_NAME_MAX];
    uint32_t count = 0;
    size_t i;
    json_t *node;
    if (!cell_name_plain(home->file.name, cell))
        return complain("'%s' is not a valid DNS name", home->file.name);
    json_array_foreach(json_object_get(answer, "nodes"), i, node)
    {
        if (count < CELL_NODES_MAX && !json_get_true(node, "leaving"))
            nodes[count++] = (struct srv_node){(uint32_t)answer_number(node, "number"),
                                               answer_text(node, "address")};
    }
    srv_print(cell, nodes, count, SRV_ZONE, &lines);
    output_lines(stdout, text_string(&lines));
    text_free(&lines);
    return EXIT_DONE;
}

/* The node of this home asks there itself, when it runs; else what is found is written down. */
static int find_cell(struct cell_home *home, const char *word)
{
    char at[RECORD_ADDR_MAX];
    struct store_error error = {""};
    struct client client;
    enum err err = setup_address(word, at, &error);
    if (err != OK)
        return complain_error(&error, err);
    if (home->file.node && client_open(&client, home->path)) {
        client_close(&client);
        json_t *answer = cell_ask(home, cell_request("find", "address", at), CELL_ASK_MS);
        int code = answer_ok(answer) ? EXIT_DONE : complain_answer(answer);
        json_decref(answer);
        return code;
    }
    err = discover_cell(home->path, at, &home->file, &error);
    if (err == OK)
        err = cell_file_save(home->path, &home->file, &error);
    return err == OK ? EXIT_DONE : complain_error(&error, err);
}

static int list_nodes(const struct arguments *arguments, const struct text *selector)
{
    const char *at = arguments->words[0];
    struct cell_home *home = cell_home_find(arguments, NULL);
    if (!home || (at && find_cell(home, at) != EXIT_DONE)) {
        free(home);
        return EXIT_FAILED;
    }
    json_t *request = cell_request("nodes", selector->len ? "where" : NULL, selector->data);
    json_t *answer =
        labels_selected(home, cell_ask(home, request, CELL_ASK_MS), text_string(selector));
    if (option_given(arguments, "--zone") && answer_ok(answer)) {
        int code = print_zone(home, answer);
        free(home);
        json_decref(answer);
        return code;
    }
    free(home);
    if (option_given(arguments, "--json") || !answer_ok(answer))
        return print_answer(answer);
    print_nodes(answer);
    print_versions(answer);
    if (json_is_false(json_object_get(answer, "current")))
        printf("The registry is unreachable: this is the last known state.\n");
    json_decref(answer);
    return EXIT_DONE;
}

int command_node_list(const struct arguments *arguments)
{
    struct text selector = {0};
    if (!labels_where(arguments, &selector))
        return EXIT_USAGE;
    int code = list_nodes(arguments, &selector);
    text_free(&selector);
    return code;
}

/* --- leave --- */

void print_progress(void *ctx, const json_t *line)
{
    const json_t *progress = json_object_get(line, "progress");
    const char *text =
        json_is_string(progress) ? json_string_value(progress) : answer_text(progress, "text");
    (void)ctx;
    if (text[0]) {
        printf("%s\n", text);
        fflush(stdout);
    }
}

/* It shows the certificate that will be refused. */
static void warn_of_mount(void *ctx, const struct mount_entry *entry)
{
    (void)ctx;
    if (entry->runs)
        complain("the volume '%s' is mounted at %s: once this node has left, programs get errors "
                 "there. Unmount it first with: pactfs umount %s",
                 entry->volume, entry->dir, shell_word(entry->dir));
}

/* A node answers after a while, also if the other has not left yet. Consumes `request`. */
static json_t *ask_until_left(const struct cell_home *home, json_t *request, bool quiet)
{
    const struct operation leaving = {.request = request,
                                      .done_member = "left",
                                      .quiet = quiet,
                                      .timeout_ms = CELL_WORK_MS,
                                      .hint = "pactfs node list"};
    json_t *answer = cell_await(home, &leaving);
    if (refusal_code(answer) != ERR_NOENT)
        return answer;
    json_decref(answer); /* it has left between two requests */
    return json_pack("{s:b, s:b}", "ok", 1, "left", 1);
}

static int try_leaving(const struct arguments *arguments, const struct cell_home *home,
                       uint32_t number)
{
    json_auto_t *answer = costs_of_leaving(home, number);
    if (answer_ok(answer) && !json_get_true(answer, "unreplaced"))
        json_object_set_new(answer, "waits", waits_foresee(home, number, 0));
    const int code = dry_run_report(
        arguments, json_incref(answer), "remove node %u from the cell, %s its %llu replicas",
        number, json_get_true(answer, "unreplaced") ? "without replacing" : "after moving",
        answer_number(answer, "replicas"));
    if (code == EXIT_DONE)
        costs_print(answer);
    return code;
}

/* A refusal of the dry run may be temporary, so the request gets its own, unless it would then act
 * without a confirmation that it needs. */
static bool may_remove(const struct arguments *arguments, const struct cell_home *home,
                       uint32_t number, json_t *foreseen)
{
    json_auto_t *nodes = cell_ask_patiently(home, cell_request("nodes", NULL, NULL), CELL_ASK_MS);
    const json_t *rows = json_object_get(nodes, "nodes");
    struct text loss = {0};
    for (size_t i = 0; i < json_array_size(rows); i++)
        if (answer_number(json_array_get(rows, i), "number") == number)
            costs_add_removal(&loss, json_array_get(rows, i));
    bool may = true;
    if (!answer_ok(nodes))
        may = print_answer(json_incref(nodes)) == EXIT_DONE;
    else if (answer_ok(foreseen))
        may = costs_confirmed(arguments, foreseen, text_string(&loss));
    else if (loss.len && !needs_no_question(arguments))
        may = print_answer(json_incref(foreseen)) == EXIT_DONE;
    text_free(&loss);
    return may;
}

static int remove_node(const struct arguments *arguments, const struct cell_home *home,
                       uint32_t number)
{
    json_auto_t *foreseen = costs_of_leaving(home, number);
    if (!may_remove(arguments, home, number, foreseen))
        return EXIT_FAILED;
    if (number == home->file.node)
        mounts_each(home->path, warn_of_mount, NULL);
    json_t *request = json_pack("{s:s, s:I}", "request", "leave", "node", (json_int_t)number);
    json_t *answer = ask_until_left(home, costs_limit(arguments, foreseen, request),
                                    option_given(arguments, "--json"));
    if (option_given(arguments, "--json") || !answer_ok(answer))
        return print_answer(answer);
    printf("node %u has left the cell: its replicas are %s, and its certificate is revoked\n",
           number,
           answer_number(answer, "replicas")    ? "replaced as soon as other nodes qualify"
           : json_get_string(foreseen, "loses") ? "replaced without its unsent changes"
                                                : "elsewhere");
    json_decref(answer);
    return EXIT_DONE;
}

static int cancel_leaving(const struct arguments *arguments, const struct cell_home *home,
                          uint32_t number)
{
    json_t *request =
        json_pack("{s:s, s:I}", "request", "leave-cancel", "node", (json_int_t)number);
    json_t *answer = cell_ask(home, dry_run_request(arguments, request), CELL_WORK_MS);
    if (dry_run(arguments))
        return dry_run_report(arguments, answer, "keep node %u in the cell", number);
    if (option_given(arguments, "--json") || !answer_ok(answer))
        return print_answer(answer);
    printf("node %u stays in the cell; replicas that have moved away do not move back at once\n",
           number);
    json_decref(answer);
    return EXIT_DONE;
}

static int leave(const struct arguments *arguments, const struct cell_home *home)
{
    const char *word = arguments->words[0];
    uint32_t number = home->file.node;
    if (word) {
        json_t *nodes = cell_ask(home, cell_request("nodes", NULL, NULL), CELL_ASK_MS);
        bool ok = answer_ok(nodes);
        number = ok ? cell_node_number(nodes, word) : 0;
        if (!ok)
            complain_answer(nodes);
        json_decref(nodes);
    } else if (!number) {
        complain("this machine is not a node; name the node to remove, as in: %s",
                 NEXT_COMMAND(arguments, .words = {"NODE"}));
    }
    if (!number)
        return EXIT_FAILED;
    if (option_given(arguments, "--cancel"))
        return cancel_leaving(arguments, home, number);
    return (dry_run(arguments) ? try_leaving : remove_node)(arguments, home, number);
}

int command_leave(const struct arguments *arguments)
{
    struct cell_home *home = cell_home_find(arguments, NULL);
    int code = home ? leave(arguments, home) : EXIT_FAILED;
    free(home);
    return code;
}
