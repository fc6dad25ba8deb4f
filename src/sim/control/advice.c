/* SPDX-License-Identifier: MIT
 *
 * advice.c: with the option `advice`, one more administrator reads the diagnosis, and runs whatever
 * it advises: the next step, its alternative, a hint, or the command of a wait.
 *
 * Promise
 *   advice   An advised command is accepted in the state in which it was advised. Unless the advice
 *            says what it loses, it deletes no data, and lowers no volume's number of replicas.
 */
#include <stdio.h>

#include "core/base/text.h"
#include "sim/control/control.h"

#define BROKEN(admin, ...) run_broken((admin)->world->system.run, "advice", __VA_ARGS__)

/* --- the command line --- */

struct command_line {
    const char *words[4]; /* without options */
    uint32_t count;
    const char *on, *witness;
    bool cancel, release, yes;
};

static struct command_line parse(text_rows argv)
{
    struct command_line line = {.words = {"", "", "", ""}};
    for (size_t i = 0; i < argv.count; i++) {
        const char *word = argv.at[i];
        line.cancel |= strcmp(word, "--cancel") == 0;
        line.yes |= strcmp(word, "--yes") == 0;
        line.release |= strcmp(word, "--release") == 0;
        if (strcmp(word, "--on") == 0)
            line.on = argv.at[++i];
        else if (strcmp(word, "--home") == 0)
            i++;
        else if (key_begins(word, "witness="))
            line.witness = word + strlen("witness=");
        else if (word[0] != '-' && strcmp(word, "pactfs") != 0 && line.count < 4)
            line.words[line.count++] = word;
    }
    return line;
}

static bool is(const struct command_line *line, const char *noun, const char *verb)
{
    return strcmp(line->words[0], noun) == 0 && (!verb || strcmp(line->words[1], verb) == 0);
}

/* These change nothing in the registry, or need a machine that this world does not offer. */
static bool is_simulated(const struct command_line *line)
{
    return !is(line, "volume", "show") && !is(line, "up", NULL) && !is(line, "invite", NULL) &&
           !is(line, "join", NULL) && !is(line, "clean", NULL) && !is(line, "down", NULL);
}

/* COMMAND_KINDS: it is no known command. */
static enum command_kind kind_of(const struct command_line *line)
{
    if (is(line, "leave", NULL))
        return line->cancel ? COMMAND_CANCEL_LEAVE : COMMAND_LEAVE;
    return is(line, "volume", "set")                       ? COMMAND_SET
           : is(line, "volume", "purge")                   ? COMMAND_PURGE
           : is(line, "volume", "move") && line->cancel    ? COMMAND_RELOCATE
           : is(line, "volume", "rescue") && line->release ? COMMAND_RELEASE
                                                           : COMMAND_KINDS;
}

/* A name that the cell lacks becomes node 0, which the command refuses. */
static void read_pins(const struct catalog *catalog, const char *names, struct placement_on *on)
{
    char name[RECORD_NAME_MAX];
    for (const char *at = names; *at && on->count < GROUP_MAX; at += *at == ',') {
        const int length = (int)strcspn(at, ",");
        (void)snprintf(name, sizeof name, "%.*s", length, at);
        const struct cell_node *node = catalog_node_named(catalog, name);
        on->nodes[on->count++] = node ? node->record.number : 0;
        at += length;
    }
}

static void read_setting(struct admin *admin, const struct command_line *line,
                         const struct cell_volume *volume, struct cell_command *command)
{
    struct contract contract = volume->contract;
    if (line->witness)
        (void)snprintf(contract.witness, sizeof contract.witness, "%s", line->witness);
    contract_print(&contract, admin->contract, sizeof admin->contract);
    command->contract = admin->contract;
    command->replaces_on = line->on != NULL;
    if (line->on && strcmp(line->on, "any") != 0)
        read_pins(&admin->at->plane->catalog, line->on, &command->on);
}

static bool run_line(struct admin *admin, const struct command_line *line)
{
    const struct catalog *catalog = &admin->at->plane->catalog;
    const enum command_kind kind = kind_of(line);
    const bool names_node = is(line, "leave", NULL);
    const char *name = line->words[names_node ? 1 : 2];
    const struct cell_node *node = names_node ? catalog_node_named(catalog, name) : NULL;
    const struct cell_volume *volume = names_node ? NULL : catalog_volume_named(catalog, name);
    if (kind == COMMAND_KINDS || (!node && !volume)) {
        BROKEN(admin, "`%s` is advised, which is no command for this cell", admin->advised.words);
        return false;
    }
    if (volume && trusts_nobody(volume))
        return false; /* that is for its owner: owners.c */
    struct cell_command *command = admin_command(admin, kind, volume, name);
    command->node = node ? node->record.number : 0;
    command->move.cancelled = line->cancel;
    command->accepts_loss = line->yes;
    if (kind == COMMAND_SET)
        read_setting(admin, line, volume, command);
    edit_begin(&command->edit);
    return true;
}

/* --- choosing --- */

struct choice {
    struct admin *admin;
    uint32_t seen;
    text_rows argv;
    const char *text, *loses;
};

static void offer(struct choice *choice, text_rows argv, const char *text, const char *loses)
{
    const struct command_line line = parse(argv);
    if (argv.count && is_simulated(&line) &&
        chance_below(&choice->admin->chance, ++choice->seen) == 0)
        *choice = (struct choice){choice->admin, choice->seen, argv, text, loses};
}

static void offer_step(struct choice *choice, const struct step *step)
{
    for (; step; step = step->otherwise)
        EACH_ROW (command, step->commands)
            offer(choice, command->argv, step->text, step->loses);
}

static struct choice choose(struct admin *admin, struct arena *arena)
{
    const struct diagnosis diagnosis = findings_diagnose(admin->at, arena);
    const struct sim_findings waits = findings_of_waits(admin->world, &diagnosis, arena);
    struct choice choice = {.admin = admin};
    offer_step(&choice, diagnosis.next);
    EACH_ROW (finding, diagnosis.findings)
        EACH_ROW (hint, (*finding)->hints)
            offer_step(&choice, *hint);
    EACH_ROW (finding, waits)
        offer(&choice, finding->wait.command, finding->wait.text, finding->wait.loses);
    return choice;
}

/* Facts from catalogs of different ages describe no state. */
static bool is_one_state(const struct machine *observer)
{
    const struct world *world = observer->world;
    for (const struct machine *m = world->machines; m < world->machines + world->machine_count; m++)
        if (m->plane && (!catalog_is_own(&m->plane->catalog) ||
                         m->plane->catalog.revision != observer->plane->catalog.revision))
            return false;
    return true;
}

static bool follow(struct admin *admin, const struct choice *choice)
{
    const struct command_line line = parse(choice->argv);
    struct text words = {0};
    for (size_t i = 0; i < choice->argv.count; i++)
        text_add(&words, "%s%s", i ? " " : "", choice->argv.at[i]);
    admin->advised = (struct advised){.admits_loss = choice->loses != NULL,
                                      .revision = admin->at->plane->catalog.revision};
    (void)snprintf(admin->advised.words, sizeof admin->advised.words, "%s", text_string(&words));
    text_free(&words);
    run_say(admin->world->system.run, "adviser", "`%s`: %s", admin->advised.words, choice->text);
    return run_line(admin, &line);
}

bool advice_follow(struct admin *admin)
{
    struct arena arena;
    if (!is_one_state(admin->at))
        return false;
    arena_init(&arena);
    const struct choice choice = choose(admin, &arena);
    const bool follows = choice.seen && follow(admin, &choice);
    arena_free(&arena);
    return follows;
}

/* --- judging --- */

/* Only a refusal has a sentence. One that rests on a later state proves nothing. */
void advice_judge_outcome(const struct admin *admin, const struct cell_command *command,
                          enum err err)
{
    if (err != OK && command->why.text[0] && command->edit.made_at == admin->advised.revision)
        BROKEN(admin, "`%s` is advised, and refused: %s", admin->advised.words, command->why.text);
}

struct holdings advice_holdings(const struct world *world)
{
    struct holdings all = {0};
    for (const struct volume_state *v = world->volumes; v < world->volumes + world->volume_count;
         v++) {
        const bool is_live = v->exists && !v->record.deleted;
        const uint32_t wanted = v->contract.replicas;
        all.stored += v->exists;
        all.live += is_live;
        all.held += is_live && v->record.chunks_held;
        all.replicas += !is_live ? 0 : v->on.count && v->on.count < wanted ? v->on.count : wanted;
    }
    return all;
}

void advice_judge_commit(const struct admin *admin, struct holdings before)
{
    const struct holdings after = advice_holdings(admin->world);
    if (admin->advised.admits_loss)
        return;
    if (after.stored < before.stored || after.live < before.live || after.held < before.held)
        BROKEN(admin, "`%s` deletes data, and its advice does not say so", admin->advised.words);
    else if (after.replicas < before.replicas)
        BROKEN(admin, "`%s` lowers a tolerance, and its advice does not say so",
               admin->advised.words);
}
