/* SPDX-License-Identifier: MIT
 *
 * command.c: pactfs demo [WORD [N]]: what is asked for, what it means, and what is said of it.
 */
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "admin/dry_run.h"
#include "admin/hint.h"
#include "admin/own_cells.h"
#include "cli/cli.h"
#include "cli/commands/contract_option.h"
#include "cli/demo/demo.h"
#include "cli/demo/sight.h"
#include "cli/volume.h"
#include "core/contract/traits.h"
#include "dashboard/web.h"
#include "io/json.h"

#define LIFE_MS     5000
#define LATE_MAX_MS 60000u

static int find_place(const struct arguments *arguments, struct demo *demo)
{
    struct store_error error = {""};
    const char *dir = option_value(arguments, "--dir");
    char path[HOME_PATH_MAX];
    if (dir)
        snprintf(path, sizeof path, "%s", dir);
    else if (!demo_default_dir(path))
        return complain("HOME is not set; name a place for the demo with --dir");
    if (resolve_path(path, demo->dir, &error) != OK)
        return complain("%s", error.text);
    if (dir)
        hint_demo(demo->dir);
    return EXIT_DONE;
}

/* --- what is to be shown --- */

/* With its own replica, or with the copy that its mount has hoarded. */
static bool works_when_cut_off(const struct contract *contract)
{
    return contract_is_lazy(contract) || contract->apart;
}

/* Can so many nodes and mounts show the contract? */
static int check_size(const struct demo *demo, const struct contract *contract)
{
    if (demo->alone && (demo->node_count > 1 || demo->mount_count > 1))
        return complain("this contract has one replica, on one machine that mounts it once; leave "
                        "--nodes and --mounts out");
    if (demo->node_count < contract->least)
        return complain("writes would wait for ever: the contract needs %u replicas (min-replicas "
                        "= %u), and --nodes %u is too few",
                        contract->least, contract->least, demo->node_count);
    return EXIT_DONE;
}

/* As many nodes as the contract has copies, and three, so that the registry survives one. */
static int take_wish(const struct arguments *arguments, struct demo *demo,
                     struct contract *contract)
{
    static const struct option_range node_range = {"--nodes", 1, DEMO_NODES_MAX},
                                     mount_range = {"--mounts", 1, DEMO_MOUNTS_MAX};
    uint64_t nodes = DEMO_NODES, mounts = 1;
    int code = contract_option(arguments, contract);
    if (code != EXIT_DONE)
        return code;
    demo->alone = !contract_traits(contract)->replicated;
    if (demo->alone)
        nodes = 1;
    else if (contract->replicas > nodes)
        nodes = contract->replicas < DEMO_NODES_MAX ? contract->replicas : DEMO_NODES_MAX;
    if (works_when_cut_off(contract)) /* what one machine does alone, another does not see */
        mounts = 2;
    if (!option_number(arguments, &node_range, &nodes) ||
        !option_number(arguments, &mount_range, &mounts))
        return EXIT_USAGE;
    demo->node_count = (unsigned)nodes;
    demo->mount_count = (unsigned)mounts;
    return check_size(demo, contract);
}

/* ./demo, ./demo2, ... */
static int name_mounts(const char *first, struct demo *demo)
{
    struct store_error error = {""};
    char path[HOME_PATH_MAX];
    if (resolve_path(first, path, &error) != OK)
        return complain("%s", error.text);
    for (unsigned i = 0; i < demo->mount_count; i++) {
        demo->mounts[i] = (struct demo_mount){.made = false};
        snprintf(demo->mounts[i].dir, sizeof demo->mounts[i].dir, i ? "%s%u" : "%s", path, i + 1);
    }
    return EXIT_DONE;
}

/* --- what to do with it --- */

static void print_promise(void *ctx, enum explain_topic topic, const char *sentence)
{
    (void)ctx;
    if (topic != EXPLAIN_DURABLE)
        print_wrapped("  ", sentence);
}

struct advice {
    const char *program;
    const char *at; /* the command, as it was called */
    char file[HOME_PATH_MAX + 24];
    const struct demo *demo;
    const struct sight *sight;
    struct contract contract;
};

/* What to hurt, so that something is to be seen, and what is seen then. */
static void advise_on_nodes(const struct advice *advice)
{
    const struct demo *demo = advice->demo;
    const char *at = advice->at, *file = shell_word(advice->file);
    struct text why = {0};
    unsigned count = demo->node_count, node = 0;
    while (node + 1 < count && strcmp(sight_part(advice->sight, node), "primary") != 0)
        node++;
    if (count < DEMO_NODES)
        node = count - 1; /* the first one has the registry */
    bool primary = strcmp(sight_part(advice->sight, node), "primary") == 0;
    const struct traits *traits = contract_traits(&advice->contract);
    const char *which = primary ? traits->leader : "a machine";
    if (sight_goes_on(demo, advice->sight, node, true, &why))
        printf("         %s kill %u     # %s loses power, and then:\n"
               "         echo still here > %s; cat %s\n"
               "         %s status     # %sthe failed replica\n"
               "         %s heal       # it comes back, and catches up\n",
               at, node + 1, which, file, file, at, primary ? "the new primary, and " : "", at);
    else
        printf("         %s kill %u     # %s loses power, and changes wait\n"
               "         %s heal       # it comes back, and they continue\n",
               at, node + 1, which, at);
    if (traits->byzantine)
        printf("         %s corrupt %u  # a Byzantine fault; reads stay correct\n", at, node + 1);
    if (count >= DEMO_NODES)
        printf("         %s cut %u; %s stop %u; %s heal\n", at, (node + 1) % count + 1, at,
               (node + 2) % count + 1, at);
    text_free(&why);
}

static void advise_alone(const struct advice *advice)
{
    printf("         echo synced > %s; sync %s\n"
           "         %s kill 1     # the machine loses power\n"
           "         %s heal       # it comes back, with all that was synced\n",
           shell_word(advice->file), shell_word(advice->file), advice->at, advice->at);
}

/* Two machines that do not know of each other. */
static void advise_to_part(const struct advice *advice)
{
    const char *at = advice->at, *file = shell_word(advice->file);
    char other[HOME_PATH_MAX + 24];
    snprintf(other, sizeof other, "%s/file", advice->demo->mounts[1].dir);
    printf("         %s cut 2     # partitions the second mount's machine, which keeps working:\n"
           "         echo there > %s; echo here > %s\n"
           "         %s heal      # both sides exchange their changes\n"
           "         %s conflicts --home %s " DEMO_VOLUME "\n"
           "         %s kill 3    # a machine loses power; heal brings it back\n",
           at, shell_word(other), file, at, shell_word(advice->program),
           shell_word(advice->demo->nodes[0].home), at);
}

static void print_next(const struct arguments *arguments, const struct demo *demo)
{
    struct sight sight = sight_look(demo);
    struct contract contract;
    struct store_error error;
    struct explain_state state = home_explain_state();
    struct text at = {0};
    struct advice advice = {.program = arguments->program, .demo = demo, .sight = &sight};
    snprintf(advice.file, sizeof advice.file, "%s/file", demo->mounts[0].dir);
    text_add(&at, "%s demo", shell_word(arguments->program));
    if (option_given(arguments, "--dir"))
        text_add(&at, " --dir %s", shell_word(demo->dir));
    advice.at = text_string(&at);
    putchar('\n');
    bool known = demo->alone ? home_contract(demo->nodes[0].home, &contract, &error) == OK
                             : volume_contract(sight.volume, &contract);
    if (known) {
        explain_brief(&contract, &state, print_promise, NULL);
        advice.contract = contract;
    }
    printf("\n  try:   cp -a SOMETHING %s/\n", shell_word(demo->mounts[0].dir));
    for (unsigned i = 1; i < demo->mount_count; i++)
        printf("         ls %s     # as another machine sees it\n",
               shell_word(demo->mounts[i].dir));
    if (demo->alone)
        advise_alone(&advice);
    else if (demo->mount_count > 1 && known && works_when_cut_off(&contract))
        advise_to_part(&advice);
    else
        advise_on_nodes(&advice);
    if (!demo->alone)
        printf("         %s web --home %s     # the dashboard\n", shell_word(arguments->program),
               shell_word(demo->nodes[0].home));
    printf("         %s explain %s%s%s\n"
           "  end:   %s down\n",
           shell_word(arguments->program), demo->alone ? "" : "--home ",
           shell_word(demo->nodes[0].home), demo->alone ? "" : " " DEMO_VOLUME, advice.at);
    text_free(&at);
    sight_free(&sight);
}

/* --- the words --- */

/* Resumes the node if it is frozen, and starts it if it is gone. */
static int revive(struct demo *demo, unsigned node, bool quiet)
{
    const struct demo_process *process = &demo->nodes[node].process;
    const enum demo_life life = demo_life(process);
    if (life == DEMO_RUNS)
        return EXIT_DONE;
    const bool resumes = life == DEMO_STOPPED && demo_signal(process, SIGCONT);
    const int code = resumes ? demo_wake(demo, node) : demo_start_node(demo, node);
    if (code == EXIT_DONE && !quiet)
        printf("node %u %s\n", node + 1, resumes ? "resumes" : "runs again");
    return code;
}

static int heal(struct demo *demo)
{
    const struct demo_cable good = {.deaf = false};
    int code = EXIT_DONE;
    for (unsigned i = 0; i < demo->node_count && code == EXIT_DONE; i++) {
        struct demo_node *node = &demo->nodes[i];
        code = revive(demo, i, false);
        if (code == EXIT_DONE && (node->cable.deaf || node->cable.mute || node->cable.late_ms)) {
            code = demo_rewire(demo, i, &good);
            if (code == EXIT_DONE)
                printf("node %u is connected again\n", i + 1);
        }
        if (code == EXIT_DONE && node->lies) {
            code = demo_corrupt(demo, i, false);
            if (code == EXIT_DONE)
                printf("node %u is no longer Byzantine\n", i + 1);
        }
    }
    if (code == EXIT_DONE)
        code = demo_gather(demo); /* what is asked next finds them */
    return code;
}

static int make(const struct arguments *arguments, struct demo *demo,
                const struct contract *contract)
{
    int code = demo_make_dir(demo);
    if (code == EXIT_DONE && !demo_lock(demo))
        code = EXIT_FAILED;
    if (code != EXIT_DONE)
        return code;
    code = demo_make(demo, contract);
    if (code != EXIT_DONE) {
        demo_stop(demo);
        if (!option_given(arguments, "--keep"))
            demo_remove(demo);
    }
    return code;
}

/* One that is there; `mount` is where it is to be mounted, or NULL. */
static int go_on(const struct arguments *arguments, struct demo *demo, const char *mount)
{
    static const char *const of_new[] = {"--contract", "--nodes", "--mounts"};
    int code = EXIT_DONE;
    for (size_t i = 0; i < sizeof of_new / sizeof *of_new; i++)
        if (option_given(arguments, of_new[i]))
            return complain("there is a demo in %s already, and %s is for a new one; end the old "
                            "one first: pactfs demo down",
                            demo->dir, of_new[i]);
    printf("there is a demo in %s already; it is healed and mounted\n", demo->dir);
    if (mount && !demo->alone)
        code = name_mounts(mount, demo);
    if (code == EXIT_DONE)
        code = heal(demo);
    return code == EXIT_DONE ? demo_mount(demo) : code;
}

static int up(const struct arguments *arguments, struct demo *demo, bool there)
{
    const char *mount = option_value(arguments, "--mount");
    int code;
    if (there && demo->whole && access(demo->nodes[0].home, F_OK) == 0) {
        code = go_on(arguments, demo, mount);
    } else {
        struct contract contract;
        if (there) { /* somebody was interrupted */
            demo_stop(demo);
            demo_remove(demo);
        }
        code = take_wish(arguments, demo, &contract);
        if (code == EXIT_DONE)
            code = name_mounts(mount ? mount : DEMO_VOLUME, demo);
        if (code == EXIT_DONE)
            code = make(arguments, demo, &contract);
    }
    if (code == EXIT_DONE)
        print_next(arguments, demo);
    return code;
}

static const char *life_of(const struct demo_node *node)
{
    enum demo_life life = demo_life(&node->process);
    if (life == DEMO_GONE)
        return "killed";
    if (life == DEMO_STOPPED)
        return "stopped";
    if (node->cable.deaf && node->cable.mute)
        return "cut off";
    if (node->cable.deaf || node->cable.mute)
        return node->cable.deaf ? "deaf" : "mute";
    if (node->lies)
        return "lies";
    return node->cable.late_ms ? "slow" : "running";
}

static json_t *nodes_json(const struct demo *demo, const struct sight *sight)
{
    json_t *nodes = json_array();
    for (unsigned i = 0; i < demo->node_count; i++)
        json_array_append_new(nodes,
                              json_pack("{s:i, s:s, s:s, s:s, s:I, s:s, s:b}", "number", (int)i + 1,
                                        "name", demo_name(i), "address", demo->nodes[i].address,
                                        "state", life_of(&demo->nodes[i]), "pid",
                                        (json_int_t)demo->nodes[i].process.pid, "part",
                                        demo->alone ? "alone" : sight_part(sight, i), "registry",
                                        sight_in_registry(sight, i)));
    return nodes;
}

static void print_nodes(const json_t *nodes)
{
    static const char *const heads[] = {"NODE",   "NAME",     "ADDRESS", "STATE",
                                        "VOLUME", "REGISTRY", "PROCESS"};
    struct table table = {.columns = 7};
    size_t i;
    json_t *node;
    json_array_foreach(nodes, i, node)
    {
        table_cell(&table, "%zu", i + 1);
        table_cell(&table, "%s", answer_text(node, "name"));
        table_cell(&table, "%s", answer_text(node, "address"));
        table_cell(&table, "%s", answer_text(node, "state"));
        table_cell(&table, "%s", answer_text(node, "part"));
        table_cell(&table, "%s", json_get_true(node, "registry") ? "member" : "");
        table_cell(&table, "%llu", answer_number(node, "pid"));
    }
    table_print(&table, heads);
}

static void print_mounts(const struct demo *demo)
{
    putchar('\n');
    for (unsigned i = 0; i < demo->mount_count; i++)
        say_hint("mounted   %s, by '%s'%s\n", demo->mounts[i].dir, demo_name(i % demo->node_count),
                 demo_life(demo->alone ? &demo->nodes[0].process : &demo->mounts[i].agent) ==
                         DEMO_GONE
                     ? ": its process has DIED; pactfs demo mounts again"
                     : "");
}

static int status(const struct arguments *arguments, struct demo *demo)
{
    struct sight sight = sight_look(demo);
    json_t *nodes = nodes_json(demo, &sight);
    if (option_given(arguments, "--json")) {
        json_t *mounts = json_array();
        for (unsigned i = 0; i < demo->mount_count; i++)
            json_array_append_new(mounts, json_string(demo->mounts[i].dir));
        print_json(json_pack("{s:b, s:s, s:s, s:o, s:o, s:O*}", "ok", 1, "dir", demo->dir, "mount",
                             demo->mounts[0].dir, "mounts", mounts, "nodes", nodes, "volume",
                             sight.volume));
        sight_free(&sight);
        return EXIT_DONE;
    }
    print_nodes(nodes);
    print_mounts(demo);
    if (answer_ok(sight.volume))
        volume_print(sight.volume);
    else if (sight.volume)
        printf("volume    not known: %s\n", answer_text(sight.volume, "error"));
    else if (demo->alone)
        say_hint("volume    one replica, on node 1; pactfs status %s\n",
                 shell_word(demo->nodes[0].home));
    else
        say_hint("volume    no node can be asked; pactfs demo heal\n");
    json_decref(nodes);
    sight_free(&sight);
    return EXIT_DONE;
}

static const struct {
    const char *verb;
    int number;
    enum demo_life then;
    const char *says;
} blows[] = {
    {"kill", SIGKILL, DEMO_GONE, "is killed; pactfs demo heal starts it again"},
    {"stop", SIGSTOP, DEMO_STOPPED, "is frozen; pactfs demo cont, or heal, resumes it"},
    {"cont", SIGCONT, DEMO_RUNS, "resumes"},
};

/* Says it when that is more than may be lost. */
static void foretell(const struct demo *demo, const char *verb, unsigned node)
{
    struct text why = {0};
    bool killed = strcmp(verb, "kill") == 0;
    if (demo->alone && killed)
        say_hint("there is no other replica: programs get errors until pactfs demo heal, and what "
                 "was not synced is lost\n");
    else if (strcmp(verb, "cont") != 0) {
        struct sight sight = sight_look(demo);
        if (!sight_goes_on(demo, &sight, node, killed, &why))
            say_hint("that is more than the volume tolerates: %s. Blocked calls wait until pactfs "
                     "demo heal\n",
                     text_string(&why));
        sight_free(&sight);
    }
    text_free(&why);
}

/* Then a node is cut off together with the mounts on its machine. */
static bool copies_go_on(const struct demo *demo)
{
    struct sight sight = sight_look(demo);
    struct contract contract;
    bool alone = volume_contract(sight.volume, &contract) && works_when_cut_off(&contract);
    sight_free(&sight);
    return alone;
}

/* `cut` and `slow`: what is wrong with the cable, in place of what was. */
static int spoil(struct demo *demo, unsigned node, const struct demo_cable *cable)
{
    struct demo_cable bad = *cable;
    if (demo->alone)
        return complain("node 1 is the only node, so it has no network to others");
    bad.nodes_only = copies_go_on(demo);
    if (!cable->late_ms)
        demo_await_hoard(demo, node);
    int code = demo_rewire(demo, node, &bad);
    if (code != EXIT_DONE)
        return code;
    if (cable->late_ms)
        printf("node %u answers %u ms late", node + 1, cable->late_ms);
    else if (cable->deaf && cable->mute)
        printf("node %u is partitioned from all others%s", node + 1,
               bad.nodes_only ? " but its own machine, which keeps working" : "");
    else
        printf("node %u %s", node + 1,
               cable->deaf ? "receives nothing, but can send" : "can send nothing, but receives");
    say_hint("; pactfs demo heal connects it as before\n");
    return code;
}

/* `slow N MS`, and which ways `cut` means. False after saying what is wrong. */
static bool take_cable(const struct arguments *arguments, struct demo_cable *cable)
{
    const char *ms = arguments->words[1];
    bool deaf = option_given(arguments, "--deaf"), mute = option_given(arguments, "--mute");
    char *end = NULL;
    *cable = (struct demo_cable){.deaf = deaf || !mute, .mute = mute || !deaf};
    if (!ms)
        return true;
    unsigned long late = ms[0] >= '0' && ms[0] <= '9' ? strtoul(ms, &end, 10) : 0;
    if (!end || *end || late < 1 || late > LATE_MAX_MS) {
        complain("give the delay in milliseconds, 1 to %u, as in: pactfs demo slow 2 300",
                 LATE_MAX_MS);
        return false;
    }
    *cable = (struct demo_cable){.late_ms = (unsigned)late};
    return true;
}

static int corrupt(struct demo *demo, unsigned node)
{
    if (demo->alone)
        return complain("node 1 is the only node: no other replica could detect its fault");
    int code = demo_corrupt(demo, node, true);
    if (code == EXIT_DONE)
        say_hint("node %u is Byzantine from now on, until pactfs demo heal; to detect it: pactfs "
                 "agree " DEMO_VOLUME " --home %s\n",
                 node + 1, shell_word(demo->nodes[node ? 0 : 1].home));
    return code;
}

static int hurt(const struct arguments *arguments, struct demo *demo, const char *verb,
                unsigned node)
{
    struct demo_process *process = &demo->nodes[node].process;
    struct demo_cable cable;
    if (!take_cable(arguments, &cable))
        return EXIT_USAGE;
    if (demo_life(process) == DEMO_GONE)
        return complain("node %u does not run; pactfs demo heal starts it", node + 1);
    if (strcmp(verb, "corrupt") == 0)
        return corrupt(demo, node);
    if (!cable.late_ms)
        foretell(demo, verb, node);
    if (strcmp(verb, "cut") == 0 || cable.late_ms)
        return spoil(demo, node, &cable);
    for (size_t i = 0; i < sizeof blows / sizeof *blows; i++) {
        if (strcmp(blows[i].verb, verb) != 0)
            continue;
        if (!demo_signal(process, blows[i].number) || !demo_wait(process, blows[i].then, LIFE_MS))
            return complain("node %u refuses the request", node + 1);
        say_hint("node %u %s\n", node + 1, blows[i].says);
        if (blows[i].then == DEMO_RUNS)
            return demo_wake(demo, node);
    }
    return EXIT_DONE;
}

static int down(const struct arguments *arguments, struct demo *demo)
{
    if (dry_run(arguments))
        return dry_run_report(arguments, NULL, "stop the demo, and %s its data in %s",
                              option_given(arguments, "--keep") ? "keep" : "delete", demo->dir);
    for (unsigned i = 0; i < demo->node_count; i++)
        json_decref(web_revoke(demo->nodes[i].home));
    demo_stop(demo);
    if (option_given(arguments, "--keep")) {
        say_hint("stopped; its data is in %s; pactfs demo starts it again\n", demo->dir);
        return EXIT_DONE;
    }
    demo_remove(demo);
    printf("the demo is gone, with its data\n");
    return EXIT_DONE;
}

/* The number, from 0, of the node that a word hurts; DEMO_NODES_MAX after saying that there is
 * none. */
static unsigned which_node(const char *number, const struct demo *demo, const char *verb)
{
    unsigned count = demo->node_count;
    if (strlen(number) == 1 && number[0] >= '1' && number[0] <= '0' + (int)count)
        return (unsigned)(number[0] - '1');
    const char *more = strcmp(verb, "slow") == 0 ? " 300" : "";
    if (count == 1)
        complain("there is one node: pactfs demo %s 1%s", verb, more);
    else
        complain("name a node, 1 to %u, as in: pactfs demo %s 2%s", count, verb, more);
    return DEMO_NODES_MAX;
}

/* --- the verbs --- */

static struct demo the_demo; /* too large for the stack */

/* False: its directory has no demo. */
static bool load_demo(void)
{
    const bool there = demo_load(&the_demo);
    for (unsigned i = 0; there && i < the_demo.node_count; i++)
        demo_find(&the_demo.nodes[i]);
    return there;
}

/* Sets *there if its directory has a demo. */
static int open_demo(const struct arguments *arguments, bool locks, bool *there)
{
    int code = find_place(arguments, &the_demo);
    if (code != EXIT_DONE)
        return code;
    if (locks && !demo_lock(&the_demo))
        return EXIT_FAILED;
    *there = load_demo();
    return EXIT_DONE;
}

static int open_existing(const struct arguments *arguments, bool locks)
{
    bool there = false;
    const int code = open_demo(arguments, locks, &there);
    if (code != EXIT_DONE || there)
        return code;
    complain("there is no demo in %s; start one with: pactfs demo", the_demo.dir);
    return EXIT_STOPPED;
}

static int inject(const struct arguments *arguments, const char *verb)
{
    const int code = open_existing(arguments, true);
    if (code != EXIT_DONE)
        return code;
    const unsigned node = which_node(arguments->words[0], &the_demo, verb);
    return node == DEMO_NODES_MAX ? EXIT_USAGE : hurt(arguments, &the_demo, verb, node);
}

int command_demo(const struct arguments *arguments)
{
    bool there = false;
    const int code = open_demo(arguments, true, &there);
    return code == EXIT_DONE ? up(arguments, &the_demo, there) : code;
}

int demo_up(const struct arguments *arguments, const char *dir)
{
    const bool quiet = option_given(arguments, "--json");
    bool all_ran = true;
    int code = EXIT_DONE;
    snprintf(the_demo.dir, sizeof the_demo.dir, "%s", dir);
    hint_demo(dir);
    if (!demo_lock(&the_demo))
        return EXIT_FAILED;
    if (!load_demo() || !the_demo.whole)
        return complain("the demo in %s is incomplete; start it again with: pactfs demo", dir);
    for (unsigned i = 0; i < the_demo.node_count && code == EXIT_DONE; i++) {
        all_ran &= demo_life(&the_demo.nodes[i].process) == DEMO_RUNS;
        code = revive(&the_demo, i, quiet);
    }
    if (all_ran && !quiet)
        printf("all nodes of the demo are already running\n");
    return code;
}

int command_demo_status(const struct arguments *arguments)
{
    const int code = open_existing(arguments, false);
    return code == EXIT_DONE ? status(arguments, &the_demo) : code;
}

int command_demo_heal(const struct arguments *arguments)
{
    const int code = open_existing(arguments, true);
    return code == EXIT_DONE ? heal(&the_demo) : code;
}

int command_demo_down(const struct arguments *arguments)
{
    const int code = open_existing(arguments, true);
    return code == EXIT_DONE ? down(arguments, &the_demo) : code;
}

int command_demo_kill(const struct arguments *arguments)
{
    return inject(arguments, "kill");
}

int command_demo_stop(const struct arguments *arguments)
{
    return inject(arguments, "stop");
}

int command_demo_cont(const struct arguments *arguments)
{
    return inject(arguments, "cont");
}

int command_demo_cut(const struct arguments *arguments)
{
    return inject(arguments, "cut");
}

int command_demo_slow(const struct arguments *arguments)
{
    return inject(arguments, "slow");
}

int command_demo_corrupt(const struct arguments *arguments)
{
    return inject(arguments, "corrupt");
}
