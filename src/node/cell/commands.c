/* SPDX-License-Identifier: MIT
 *
 * commands.c: see commands.h.
 */
#include "node/cell/commands.h"

#include <stdio.h>

#include "io/json.h"
#include "node/cell/cell_private.h"

void ask_fail_command(struct ask *ask, const struct cell_command *command, enum err code)
{
    if (command->why.text[0] && code != ERR_STALE)
        ask_fail(ask, code, "%s", command->why.text);
    else
        ask_fail_registry(ask, code);
}

void ask_identify(struct ask *ask)
{
    const struct identity *who =
        ask->control ? NULL : transport_who(ask->cell->transport, ask->peer);
    if (ask->control)
        snprintf(ask->caller, sizeof ask->caller, "user %u on %s", control_uid(ask->control),
                 ask->cell->file.self);
    else if (who && who->role)
        snprintf(ask->caller, sizeof ask->caller, "%s %s (certificate %llu)",
                 cell_role_name(who->role), who->name, (unsigned long long)who->serial);
    else
        snprintf(ask->caller, sizeof ask->caller, "a machine without a certificate");
}

static void *as_command(struct edit *edit, struct ask *ask)
{
    if (!ask->caller[0])
        ask_identify(ask);
    edit_as_command(edit, ask->caller, json_get_string(ask->json, "volume"));
    return edit;
}

void *ask_edit(size_t size, struct ask *ask, enum err (*make)(struct edit *edit),
               void (*done)(struct edit *edit, enum err err))
{
    return as_command(edit_new(size, &ask->cell->plane, make, done), ask);
}

void *ask_command(size_t size, struct ask *ask, enum command_kind kind,
                  void (*done)(struct edit *edit, enum err err))
{
    struct cell_command *command = command_new(size, &ask->cell->plane, kind, done);
    command->edit.dry_run = ask->dry_run;
    /* The commands of releases before 0.6 have no way to confirm a loss, and do not say. */
    command->accepts_loss = !json_is_false(json_object_get(ask->json, "accept_loss"));
    return as_command(&command->edit, ask);
}
