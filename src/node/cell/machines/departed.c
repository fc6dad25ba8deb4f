/* SPDX-License-Identifier: MIT
 *
 * departed.c: a node that was taken out of its cell while it was off, and is switched on again; or
 * that did not hear of it, because it asked its own member of the registry only.
 *
 * Nobody speaks to it any more, and etcd does not let it in; it would wait for ever. But whichever
 * node it asks proves who it is, and refuses its certificate as revoked: that is certain.
 */
#include "node/cell/machines/departed.h"

#include <stdio.h>
#include <unistd.h>

#include "io/whole_file.h"
#include "node/cell/calls.h"
#include "node/cell/cell_private.h"
#include "node/cell/machines/leave.h"
#include "node/cell/maintenance.h"
#include "node/cell/registry/manager.h"

#define NOTE      "revoked" /* in the folder of the certificates */
#define ASK_TICKS 4u
#define ASK_MS    3000u

static bool revoked_here(const struct cell *cell)
{
    char path[HOME_PATH_MAX + 32];
    struct identity own;
    struct store_error error = {""};
    snprintf(path, sizeof path, "%s/node.crt", cell->tls);
    return identity_load(path, &own, &error) == OK && serial_revoked(cell, own.serial);
}

static void answered(void *ctx, enum err err, json_t *answer)
{
    (void)ctx, (void)err, (void)answer; /* it is the connection that tells */
}

static void ask_somebody(struct cell *cell, uint64_t turn)
{
    uint32_t at = (uint32_t)(turn % cell->catalog->node_count);
    uint32_t number = cell->catalog->nodes[at].record.number;
    if (number != cell->file.node)
        call_node(cell, number,
                  &(struct call_options){.json = json_pack("{s:s}", "request", "nodes"),
                                         .timeout_ms = ASK_MS,
                                         .done = answered});
}

/* That it was told so once: the next start says it at once. */
static void note_path(const struct cell *cell, char path[HOME_PATH_MAX + 32])
{
    snprintf(path, HOME_PATH_MAX + 32, "%s/" NOTE, cell->tls);
}

static void say(const struct cell *cell, struct store_error *error)
{
    snprintf(error->text, sizeof error->text,
             "this node is no longer in the cell '%s': it was removed ('pactfs leave'), or its "
             "certificate was revoked. To use this machine there again, join with a new home: "
             "'pactfs invite', on a node of the cell, prints the command.",
             cell->file.name);
}

enum err departed_begin(const struct cell *cell, struct store_error *error)
{
    char path[HOME_PATH_MAX + 32];
    note_path(cell, path);
    if (access(path, F_OK) != 0)
        return OK;
    say(cell, error);
    return ERR_CERTIFICATE;
}

bool departed_home(const char *home)
{
    char path[HOME_PATH_MAX + 32];
    snprintf(path, sizeof path, "%s/tls/" NOTE, home);
    return access(path, F_OK) == 0;
}

static void depart(struct cell *cell)
{
    char path[HOME_PATH_MAX + 32];
    struct store_error error = {""}, unwritten = {""};
    say(cell, &error);
    journal_error("%s", error.text);
    note_path(cell, path);
    if (whole_file_write(path, bytes_from(error.text), 0600, &unwritten) != OK)
        journal_error("%s", unwritten.text);
    cell->exit_code = 1;
    leave_over(cell);
    cell_stop(cell);
}

void departed_tick(struct cell *cell, uint64_t ticks)
{
    bool answers = !registry_trouble(cell)[0];
    bool known = registration_is_confirmed(cell->catalog, answers);
    if (registration_has_ended(cell->catalog, answers, transport_revoked(cell->transport),
                               !known && revoked_here(cell)))
        depart(cell);
    else if (!known && cell->catalog->node_count > 1 &&
             (ticks < cell->catalog->node_count || ticks % ASK_TICKS == 0))
        ask_somebody(cell, ticks < cell->catalog->node_count ? ticks : ticks / ASK_TICKS);
}
