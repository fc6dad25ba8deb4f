/* SPDX-License-Identifier: MIT
 *
 * advice.c: with the option `advice`, one more administrator reads the findings, and runs whatever
 * they advise. It takes the words as the command line would.
 *
 * Promise
 *   advice   An advised command is accepted in the state in which it was advised. Unless the advice
 *            says what it loses, it deletes no data, and lowers no volume's number of replicas.
 */
#include <stdio.h>

#include "core/base/text.h"
#include "sim/control/control.h"

#define BROKEN(admin, ...) run_broken((admin)->world->system.run, "advice", __VA_ARGS__)

static const struct form {
    const char *pattern;
    enum command_kind kind;
} forms[] = {
    {"leave NODE", COMMAND_LEAVE},
    {"leave NODE --cancel", COMMAND_CANCEL_LEAVE},
    {"volume move VOLUME --cancel", COMMAND_RELOCATE},
    {"volume set VOLUME --on any", COMMAND_SET},
    {"volume purge VOLUME", COMMAND_PURGE},
    {"volume rescue VOLUME --release", COMMAND_RELEASE},
};

/* The word that stands for the pattern's capitals; NULL: the words have another form. */
static const char *match(const char *pattern, text_rows words)
{
    const char *name = NULL, *at = pattern;
    for (size_t i = 0; i < words.count; i++) {
        const size_t length = strcspn(at, " ");
        if (*at >= 'A' && *at <= 'Z')
            name = words.at[i];
        else if (strlen(words.at[i]) != length || strncmp(at, words.at[i], length) != 0)
            return NULL;
        at += length + (at[length] == ' ');
    }
    return *at ? NULL : name;
}

static void run_form(struct admin *admin, enum command_kind kind, const char *name)
{
    const struct catalog *catalog = &admin->at->plane->catalog;
    const bool names_node = kind >= COMMAND_LEAVE;
    const struct cell_node *node = names_node ? catalog_node_named(catalog, name) : NULL;
    const struct cell_volume *volume = names_node ? NULL : catalog_volume_named(catalog, name);
    if (!node && !volume) {
        BROKEN(admin, "`%s` is advised, but there is no '%s'", admin->advised.words, name);
        admin->at = NULL;
        return;
    }
    struct cell_command *command = admin_command(admin, kind, volume, name);
    command->node = node ? node->record.number : 0;
    command->move.cancelled = true;
    command->replaces_on = kind == COMMAND_SET;
    if (kind == COMMAND_SET) {
        (void)snprintf(admin->contract, sizeof admin->contract, "%s", volume->text);
        command->contract = admin->contract;
    }
    edit_begin(&command->edit);
}

static void run_words(struct admin *admin, const struct sim_finding *finding)
{
    const text_rows words = finding->wait.command;
    struct text line = {0};
    for (size_t i = 0; i < words.count; i++)
        text_add(&line, "%s%s", i ? " " : "", words.at[i]);
    admin->at = finding->machine;
    admin->advised = (struct advised){.admits_loss = finding->wait.loses != NULL,
                                      .revision = admin->at->plane->catalog.revision};
    (void)snprintf(admin->advised.words, sizeof admin->advised.words, "%s", text_string(&line));
    text_free(&line);
    run_say(admin->world->system.run, "adviser", "%s: pactfs %s", finding->wait.text,
            admin->advised.words);
    for (const struct form *form = forms; form < forms + sizeof forms / sizeof *forms; form++)
        if (match(form->pattern, words)) {
            run_form(admin, form->kind, match(form->pattern, words));
            return;
        }
    BROKEN(admin, "`%s` is advised, which is no known command", admin->advised.words);
    admin->at = NULL;
}

bool advice_follow(struct admin *admin)
{
    const struct sim_finding *chosen = NULL;
    struct arena arena;
    uint32_t seen = 0;
    arena_init(&arena);
    const struct sim_findings findings = findings_take(admin->world, &arena);
    for (size_t i = 0; i < findings.count; i++)
        if (findings.at[i].wait.command.count && chance_below(&admin->chance, ++seen) == 0)
            chosen = &findings.at[i];
    if (chosen)
        run_words(admin, chosen);
    arena_free(&arena);
    return admin->at != NULL;
}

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
