/* SPDX-License-Identifier: MIT
 *
 * amendment.c: see amendment.h.
 */
#include "core/cell/amendment.h"

#include "core/base/assert.h"
#include "core/base/mark.h"
#include "core/cell/hosting.h"
#include "core/cell/places.h"

STATIC_ASSERT(CHARTER_AMENDED_BYTES <= RECORD_CHARTER_MAX,
              "a record holds an amended first record");

enum err charter_plan(struct cell_command *command, uint32_t replicas, struct charter *charter)
{
    struct view sorted = {.count = 0};
    INVARIANT(command->kind == COMMAND_CREATE && !command->charter.len);
    enum err err = command_plan_volume(command);
    uint32_t count = command->record.replica_count;
    if (err != OK)
        return err;
    if (count < replicas)
        return err_say(&command->why, ERR_NO_VIEW,
                       "With Byzantine fault tolerance, all %u replicas must exist from the "
                       "beginning, and %u %s. Add nodes: pactfs invite",
                       replicas, count,
                       count == 1 ? "node runs and has free space"
                                  : "nodes run and have free space");
    for (uint32_t i = 0; i < command->record.replica_count; i++)
        view_add(&sorted, command->record.replicas[i]);
    charter->uid = command->root_uid;
    charter->gid = command->root_gid;
    charter->salt = command->identity.salt;
    charter->created = command->identity.created;
    command->selector = NULL; /* labels choose the first replicas, and move none */
    command->on.count = charter->count = sorted.count;
    for (uint32_t i = 0; i < sorted.count; i++)
        command->on.nodes[i] = charter->members[i].node = sorted.members[i];
    INVARIANT(charter->count == count); /* no node was chosen twice */
    return OK;
}

enum err charter_admits(const struct record_volume *record, uint32_t node, struct signer *signer,
                        struct store_error *why)
{
    struct charter charter;
    uint8_t uuid[16];
    if (charter_decode(record->charter, &charter) != OK)
        return err_say(why, ERR_DECODE, "The volume's list of replicas and keys is missing.");
    charter_uuid(signer, record->charter, uuid);
    uint32_t self = charter_find(&charter, node);
    if (memcmp(uuid, record->identity.uuid, sizeof uuid) != 0 ||
        charter.salt != record->identity.salt || charter.created != record->identity.created)
        return err_say(
            why, ERR_DECODE,
            "The registry names other original replicas or keys than the volume was created with.");
    if (!charter_authentic(signer, record->charter))
        return err_say(why, ERR_DECODE,
                       "The registry names replicas that the volume's owner has not signed for.");
    if (self == CHARTER_NOBODY || memcmp(charter.members[self].key, signer->key, SIGN_KEY) != 0)
        return err_say(why, ERR_CERTIFICATE,
                       "This node's key (tls/replica.key) has changed since the volume was "
                       "created, so the other replicas do not trust it.");
    return OK;
}

/* --- before the owner signs --- */

enum err amendment_applies(const struct cell_volume *volume, struct store_error *why)
{
    if (trusts_nobody(volume) && !volume->record.deleted)
        return OK;
    return err_say(why, ERR_NOTSUP, "'%s' is deleted, or has no 'replicate = byzantine'.",
                   volume->record.name);
}

static bool stays(const struct catalog *catalog, uint32_t number)
{
    const struct cell_node *node = catalog_node(catalog, number);
    return node && !node->record.leaving;
}

enum err amendment_plan(struct amendment_plan *plan, const struct catalog *catalog,
                        const struct cell_volume *volume, const struct placement_on *on)
{
    const struct record_volume *record = &volume->record;
    uint32_t going = 0;
    INVARIANT(trusts_nobody(volume) && !plan->comes && on->count <= GROUP_MAX);
    for (uint32_t i = 0; i < record->replica_count; i++)
        if (!placement_allows(on, record->replicas[i])) {
            plan->goes = record->replicas[i];
            going++;
        }
    for (uint32_t i = 0; i < on->count; i++)
        if (stays(catalog, on->nodes[i]) && !volume_names(volume, on->nodes[i]))
            plan->comes = on->nodes[i];
    if (plan->comes && going == 1 && on->count == record->replica_count) /* AM1 */
        return OK;
    return err_say(&plan->why, ERR_CONTRACT,
                   "The volume '%s' always has %u replicas, which are replaced one at a time. Name "
                   "the %u nodes that keep theirs, and one that has none and is not leaving.",
                   record->name, record->replica_count, record->replica_count - 1);
}

enum err amendment_check_members(struct amendment_plan *plan, const struct survey *survey)
{
    INVARIANT(survey_row(survey, plan->goes) != NULL);
    for (const struct copy_row *row = survey->rows; row < survey->rows + survey->count; row++) {
        const char *name = survey_name(survey, row->node);
        if (row->node == plan->goes || MUTANT(amendment_beside_fault))
            continue;
        if (row->state != COPY_WHOLE) /* AM1 */
            return err_say(
                &plan->why, ERR_NO_VIEW,
                "The replica on %s is %s. All that stay have to be up to date before one is "
                "replaced.",
                name, row->state == COPY_AWAY ? "unreachable" : "not complete yet");
    }
    return OK;
}

enum err amendment_check_successor(struct amendment_plan *plan, const struct catalog *catalog,
                                   bool has_replica)
{
    const char *name = catalog_node_name(catalog, plan->comes);
    INVARIANT(plan->comes && plan->comes != plan->goes);
    if (!has_replica) /* AM2 */
        return OK;
    return err_say(
        &plan->why, ERR_BUSY,
        "Node %s still has an earlier replica of this volume, which it removes within %u "
        "minutes. Try again then.",
        name, CELL_LEFT_S / 60);
}

/* --- afterwards --- */

enum err amendment_verify(struct amendment *amendment, const struct cell_volume *volume,
                          struct signer *signer)
{
    const struct bytes bytes = {amendment->bytes, amendment->len};
    INVARIANT(bytes.len <= sizeof amendment->bytes);
    if (signer && charter_decode(bytes, &amendment->charter) == OK &&
        charter_authentic(signer, bytes)) {
        charter_uuid(signer, bytes, amendment->uuid);
        if (memcmp(amendment->uuid, volume->record.identity.uuid, sizeof amendment->uuid) == 0)
            return OK;
    }
    return err_say(&amendment->why, ERR_PERM, "The amendment is not signed by the owner of '%s'.",
                   volume->record.name);
}

/* AM2: the plan's checks are as old as the signature. */
static enum err check_place(struct amendment *amendment, struct record_volume record, uint32_t node)
{
    const struct plane *plane = amendment->edit.plane;
    if (!stays(&plane->catalog, node))
        return err_say(&amendment->why, ERR_INVAL,
                       "Node %u is leaving the cell, or has left. Name another.", node);
    record.replica_count = 1;
    record.replicas[0] = node;
    return places_have_slots(plane, &record, &amendment->why);
}

static enum err check_keys(struct amendment *amendment, const struct charter *before)
{
    const struct charter *next = &amendment->charter;
    INVARIANT(next->epoch > before->epoch);
    if (!charter_succeeds(next, before)) /* AM3 */
        return err_say(&amendment->why, ERR_PERM,
                       "The amendment is signed with a revoked key. Make it in the owner's home.");
    return OK;
}

enum err amendment_make(struct edit *edit)
{
    struct amendment *amendment = (struct amendment *)edit;
    const struct cell_volume *volume = edit_read_volume(edit, amendment->uuid);
    struct placement_on on = {.count = amendment->charter.count};
    struct charter before;
    char key[REGISTRY_KEY_MAX + 1];
    INVARIANT(charter_sound(&amendment->charter)); /* it has been verified */
    amendment->why.text[0] = '\0';
    if (!volume || charter_decode(volume->record.charter, &before) != OK ||
        before.epoch >= amendment->charter.epoch) /* AM3 */
        return ERR_CONFLICT;
    enum err refused = check_keys(amendment, &before);
    if (refused != OK)
        return refused;
    struct record_volume record = volume->record;
    record.charter = (struct bytes){amendment->bytes, amendment->len};
    record.replica_count = on.count;
    for (uint32_t i = 0; i < on.count; i++) {
        record.replicas[i] = on.nodes[i] = amendment->charter.members[i].node;
        enum err err =
            volume_names(volume, on.nodes[i]) ? OK : check_place(amendment, record, on.nodes[i]);
        if (err != OK)
            return err;
    }
    edit_put_volume(edit, &record);
    edit_put(edit, record_key_uuid(key, "on", amendment->uuid), volume_on_print(&on, &edit->arena));
    return OK;
}
