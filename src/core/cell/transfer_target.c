/* SPDX-License-Identifier: MIT
 *
 * transfer_target.c: whether the cell admits a volume, where, and when its import is over.
 */
#include "core/base/assert.h"
#include "core/base/mark.h"
#include "core/cell/admit.h"
#include "core/cell/contact.h"
#include "core/cell/paths.h"
#include "core/cell/transfer.h"

/* --- MN6 --- */

/* What only a volume that has been here before has to pass. */
static enum err check_history(const struct catalog *catalog, const struct record_volume *offered,
                              struct store_error *why)
{
    const uint8_t *uuid = offered->identity.uuid;
    const struct cell_volume *same = catalog_volume(catalog, uuid);
    const struct transfer t = transfer_of(catalog, uuid);
    char key[REGISTRY_KEY_MAX + 1];
    if (transfer_arrives(&t))
        return err_say(why, ERR_BUSY,
                       "An earlier move of '%s' has not ended. Try again shortly, or see there: "
                       "pactfs volume show %s",
                       offered->name, offered->name);
    if (same && same->revision && !view_is_away(&same->view))
        return err_say(why, ERR_EXIST,
                       "This volume exists there too, as '%s', after a rescue. Delete and purge "
                       "it there first.",
                       same->record.name);
    if (catalog_key(catalog, record_key_uuid(key, "s3/purge", uuid))->revision &&
        !MUTANT(admitted_during_purge))
        return err_say(why, ERR_BUSY,
                       "The volume's earlier S3 objects are still being deleted. Try again later.");
    return OK;
}

/* The nodes of its last stay, which need only the differences; none unless all of them run. */
static struct placement_on former_nodes(const struct catalog *catalog,
                                        const struct transfer_offer *offer)
{
    const struct cell_volume *same = catalog_volume(catalog, offer->volume.identity.uuid);
    struct placement_on on = {.count = 0};
    for (uint32_t i = 0; same && same->revision && i < same->record.replica_count; i++) {
        const struct cell_node *node = catalog_node(catalog, same->record.replicas[i]);
        if (node && !node->record.leaving && catalog_alive(catalog, node->record.number) &&
            on.count < offer->contract.replicas)
            on.nodes[on.count++] = node->record.number;
    }
    return on.count == offer->contract.replicas ? on : (struct placement_on){.count = 0};
}

/* A move never lowers the number of replicas. */
static enum err check_offer(struct transfer_command *command, struct placement_on *replicas)
{
    struct plane *plane = command->edit.plane;
    const struct transfer_offer *offer = &command->offer;
    const bool standby = command->record.purpose == MIGRATION_STANDBY;
    const struct placement_on on =
        standby ? former_nodes(&plane->catalog, offer) : (struct placement_on){.count = 0};
    const struct applicant applicant = {.name = offer->volume.name,
                                        .uuid = offer->volume.identity.uuid,
                                        .contract = &offer->contract,
                                        .on = &on,
                                        .bytes = offer->bytes,
                                        .needs_all_replicas = true};
    INVARIANT(command->kind == TRANSFER_ADMIT && !migration_refuses(&offer->contract));
    enum err err = check_history(&plane->catalog, &offer->volume, &command->why);
    if (err == OK)
        err = admit_volume(plane, &applicant, replicas, &command->why);
    if (err != OK || offer->contract.mount == MOUNT_EXPLICIT)
        return err;
    return paths_may_take(
        &plane->catalog, paths_stored(&plane->catalog, applicant.uuid, applicant.name),
        &(struct path_taker){applicant.uuid, applicant.name, &offer->contract}, &command->why);
}

enum err transfer_plan(struct transfer_command *command)
{
    struct placement_on replicas = {.count = 0};
    struct view sorted = {.count = 0};
    enum err err = check_offer(command, &replicas);
    if (err != OK)
        return err;
    for (uint32_t i = 0; i < replicas.count; i++)
        view_add(&sorted, replicas.nodes[i]);
    INVARIANT(sorted.count == command->offer.contract.replicas);
    command->record.count = sorted.count;
    memcpy(command->record.replicas, sorted.members, sizeof command->record.replicas);
    return OK;
}

/* The source has recorded the planned nodes, so no others can take their place. */
static enum err check_planned(struct transfer_command *command, const struct record_volume *volume)
{
    const struct plane *plane = command->edit.plane;
    for (uint32_t i = 0; i < volume->replica_count; i++) {
        const struct cell_node *node = catalog_node(&plane->catalog, volume->replicas[i]);
        if (!node || node->record.leaving)
            return err_say(
                &command->why, ERR_CONFLICT,
                "Node %u was to get a replica, but it is leaving or has left. Try again.",
                volume->replicas[i]);
    }
    return places_have_slots(plane, volume, &command->why);
}

enum err transfer_check_return(const struct transfer *t, const uint8_t secret[16],
                               struct store_error *why)
{
    unsigned differs = 0; /* in constant time */
    for (size_t i = 0; i < sizeof t->out.return_secret; i++)
        differs |= (unsigned)(secret[i] ^ t->out.return_secret[i]);
    if (differs || t->out.purpose != MIGRATION_STANDBY || out_state(&t->out) == OUT_CANCELLED)
        return err_say(why, ERR_PERM,
                       "The old cell no longer expects the volume. Run pactfs invite --volume "
                       "there, and pactfs standby create with that code.");
    if (out_state(&t->out) != OUT_LEFT)
        return err_say(why, ERR_AGAIN,
                       "The old cell has not heard of the promotion yet. Try again shortly.");
    return OK;
}

static enum err use_invitation(struct transfer_command *command)
{
    struct edit *edit = &command->edit;
    if (command->return_secret) {
        const struct transfer t = transfer_of(&edit->plane->catalog, command->record.other.subject);
        return transfer_check_return(&t, command->return_secret, &command->why);
    }
    const struct key_entry *entry = edit_read(edit, command->invitation);
    struct record_invite invite;
    if (!entry->revision || record_decode_invite(entry->value, &invite) != OK || invite.used)
        return err_say(
            &command->why, ERR_PERM,
            "The code was used or withdrawn meanwhile. Get another: pactfs invite --volume");
    invite.used = true;
    edit_put(edit, command->invitation, record_encode_invite(&invite, &edit->arena));
    return OK;
}

/* CM1. A volume that has not been retired since it left has its former name still. */
static void take_name(struct edit *edit, const struct record_volume *volume)
{
    const struct cell_volume *old = edit_read_volume(edit, volume->identity.uuid);
    char key[REGISTRY_KEY_MAX + 1], digits[33];
    INVARIANT(!old || view_is_away(&old->view));
    if (old && !old->record.deleted) {
        if (strcmp(old->record.name, volume->name) == 0)
            return;
        edit_delete(edit, record_key_text(key, "name", old->record.name));
    }
    record_uuid_print(volume->identity.uuid, digits);
    edit_expect(edit, record_key_text(key, "name", volume->name), 0);
    edit_put_text(edit, key, digits);
}

static struct record_volume record_here(const struct transfer_command *command)
{
    struct record_volume volume = command->offer.volume;
    INVARIANT(memcmp(volume.identity.uuid, command->record.other.subject, 16) == 0);
    volume.made_by = command->edit.plane->catalog.self;
    volume.deleted = 0;
    volume.move = (struct replica_move){0};
    volume.replica_count = command->record.count;
    memcpy(volume.replicas, command->record.replicas, sizeof volume.replicas);
    return volume;
}

enum err transfer_apply_admit(struct transfer_command *command)
{
    struct edit *edit = &command->edit;
    const struct record_volume volume = record_here(command);
    const uint8_t *uuid = volume.identity.uuid;
    const struct transfer t = transfer_read(edit, uuid);
    const struct view away = migration_awaiting(&t.out);
    char key[REGISTRY_KEY_MAX + 1];
    INVARIANT(view_is_away(&away) && command->record.state == MIGRATION_COPYING); /* MG2 */
    edit_read(edit, record_key_uuid(key, "s3/purge", uuid));
    enum err err = use_invitation(command);
    if (err == OK)
        err = check_offer(command, &(struct placement_on){.count = 0});
    if (err == OK && !MUTANT(admitted_as_planned))
        err = check_planned(command, &volume);
    if (err != OK)
        return err;
    edit_put_volume(edit, &volume);
    edit_put(edit, record_key_uuid(key, "view", uuid), record_encode_view(&away, &edit->arena));
    edit_delete(edit, record_key_uuid(key, "purged", uuid)); /* it may have been here before */
    take_name(edit, &volume);
    edit_put_text(edit, record_key_uuid(key, MIGRATION_LINK, uuid), command->credentials);
    transfer_put(edit, MIGRATION_IN, &command->record);
    partner_keep(edit, &command->record, SIDE_TARGET);
    return OK;
}

/* --- the settings of a standby's source --- */

enum err transfer_apply_adopt(struct transfer_command *command)
{
    struct edit *edit = &command->edit;
    const uint8_t *uuid = command->record.other.subject;
    const struct cell_volume *volume = edit_read_volume(edit, uuid);
    const struct transfer t = transfer_read(edit, uuid);
    char key[REGISTRY_KEY_MAX + 1];
    INVARIANT(!standby_refuses(&command->offer.contract));
    if (!volume || !migration_stands_by(&t.in) || t.in.serial != command->record.serial)
        return err_say(&command->why, ERR_CONFLICT, "The volume is no standby any more.");
    if (volume->revision != command->revision)
        return err_say(&command->why, ERR_CONFLICT, "Newer settings may have been adopted.");
    struct record_volume record = volume->record;
    record.contract = command->offer.volume.contract;
    edit_put_volume(edit, &record);
    edit_put_text(edit, record_key_uuid(key, MIGRATION_LINK, uuid), command->credentials);
    record_key_uuid(key, "label/volume", uuid);
    if (command->labels[0])
        edit_put_text(edit, key, command->labels);
    else
        edit_delete(edit, key);
    return OK;
}

/* --- chunks --- */

struct import_space import_space(const struct contract *contract, uint64_t all, uint64_t cold)
{
    const struct cold_policy *policy = &contract->cold;
    if (policy->kind == COLD_NONE || cold > all)
        cold = 0;
    uint64_t fragment = policy->kind == COLD_RS ? cold / policy->data : 0;
    return (struct import_space){.needed = (all - cold) * contract->replicas +
                                           fragment * (policy->data + policy->parity),
                                 .share = all - cold + fragment};
}

bool import_space_add(struct import_space *space, uint64_t available)
{
    space->found += available < space->share ? available : space->share;
    return space->found >= space->needed;
}

/* OG4. A volume moves on only with all its chunks. */
enum import_stage import_stage(const struct transfer *t, const struct cell_volume *volume,
                               const struct chunk_overview *chunks)
{
    bool moved_on = transfer_forwards(t) && !transfer_arrives(t);
    if (moved_on || (volume && volume->sound && volume->contract.data == DATA_LOG))
        return IMPORT_NONE;
    if (!chunks->counted)
        return IMPORT_UNCOUNTED;
    return chunks->current && !chunks->counts.origin_bytes ? IMPORT_NONE : IMPORT_COUNTED;
}
