/* SPDX-License-Identifier: MIT
 *
 * purge.c: deleted volumes are removed for good, on request, when they expire, or when a disk
 * needs their space.
 *
 * Invariants
 *   PU1  Only a deleted volume is purged. It leaves purged/UUID, which lets its data be erased.
 *   PU2  A volume expires only by a clock that errs early, and not in a node's first seconds.
 *   PU3  Only an expendable volume (purge.h) is purged for space, and only by a node with a nearly
 *        full disk that holds some of it. The space of one purge is awaited before the next.
 *   PU4  A volume that is restored is no longer expendable.
 */
#include "core/cell/purge.h"

#include <stdio.h>
#include <stdlib.h>

#include "core/cell/command_private.h"
#include "core/cell/controllers.h"
#include "core/cell/health_space.h"
#include "core/membership/away.h"

/* A registry that was rescued meanwhile tells the returning members of the old one within seconds.
 * Their expired volumes may have been restored there. */
#define RESCUE_NOTICE_NS (15000 * CELL_MS)
#define ERASE_NS         (3000 * CELL_MS) /* for a purge to show in the free space */
/* Purging for space begins when a disk is scarce or too full for a new replica. It goes on until
 * this much is free, so that a fast writer does not meet the limit again at once. */
#define RELIEF_PART  10u
#define RELIEF_LEAST (4 * ASSIGNMENT_ROOM_EXTRA)

struct expiry {
    struct edit edit;
    uint8_t uuid[16];
};

static void purge(struct edit *edit, const struct cell_volume *volume, bool requested)
{
    char key[REGISTRY_KEY_MAX + 1], note[24];
    const uint8_t *uuid = volume->record.identity.uuid;
    INVARIANT(volume->record.deleted && edit->condition_count > 0); /* PU1 */
    edit_delete(edit, record_key_uuid(key, "volume", uuid));
    edit_put_text(edit, record_key_uuid(key, "purged", uuid), "1");
    if (!view_is_away(&volume->view)) /* else transactions in doubt may still ask for it */
        edit_delete(edit, record_key_uuid(key, "view", uuid));
    edit_delete(edit, record_key_uuid(key, "on", uuid));
    edit_delete(edit, record_key_uuid(key, "chosen", uuid));
    if (catalog_key(&edit->plane->catalog, record_key_uuid(key, "path", uuid))->revision &&
        !view_is_away(&volume->view)) /* VP3 of paths.h */
        edit_delete(edit, key);
    if (catalog_key(&edit->plane->catalog, record_key_uuid(key, "backup", uuid))->revision)
        edit_delete(edit, key);
    (void)snprintf(note, sizeof note, "%lld",
                   requested ? PURGE_REQUESTED : (long long)volume->record.deleted);
    if (volume->sound && volume->contract.data == DATA_CHUNKS)
        edit_put_text(edit, record_key_uuid(key, "s3/purge", uuid), note);
}

enum err apply_purge(struct cell_command *command, const struct cell_volume *volume)
{
    if (!volume->record.deleted)
        return err_say(&command->why, ERR_INVAL,
                       "The volume '%s' is not deleted, so it cannot be purged.",
                       volume->record.name);
    purge(&command->edit, volume, true);
    return OK;
}

/* PU2 */
static bool has_expired(const struct plane *plane, const struct cell_volume *volume)
{
    return volume->revision && volume->record.deleted &&
           plane->ops->earliest(plane) - volume->record.deleted >
               INT64_C(1000000000) * CELL_DELETED_S;
}

static enum err expiry_make(struct edit *edit)
{
    const struct cell_volume *volume = edit_read_volume(edit, ((struct expiry *)edit)->uuid);
    if (volume && has_expired(edit->plane, volume))
        purge(edit, volume, false);
    return OK;
}

static void expiry_done(struct edit *edit, enum err err)
{
    (void)err; /* the next tick looks again */
    INVARIANT(edit->plane->purging);
    edit->plane->purging = false;
    free(edit);
}

static void begin(struct plane *plane, const struct cell_volume *volume,
                  enum err (*make)(struct edit *edit),
                  void (*done)(struct edit *edit, enum err err))
{
    struct expiry *expiry = edit_new(sizeof *expiry, plane, make, done);
    INVARIANT(!plane->purging);
    memcpy(expiry->uuid, volume->record.identity.uuid, sizeof expiry->uuid);
    plane->purging = true;
    edit_begin(&expiry->edit);
}

static bool has_just_started(const struct plane *plane)
{
    return plane->catalog.node_count > 1 && plane_now(plane) - plane->started_ns < RESCUE_NOTICE_NS;
}

void purge_tick(struct plane *plane)
{
    INVARIANT(plane->catalog.known); /* PL1 */
    if (has_just_started(plane))
        return;
    for (const struct cell_volume *v = plane->catalog.volumes; v && !plane->purging; v = v->next)
        if (has_expired(plane, v))
            begin(plane, v, expiry_make, expiry_done);
}

/* --- PU3, PU4: for space --- */

static const char *labels_key(char key[REGISTRY_KEY_MAX + 1], const struct cell_volume *volume)
{
    return record_key_uuid(key, "label/volume", volume->record.identity.uuid);
}

/* What a move to another cell has left is not: it may still be needed there. */
static bool is_expendable(const struct catalog *catalog, const struct cell_volume *volume)
{
    char key[REGISTRY_KEY_MAX + 1];
    return volume->revision && volume->record.deleted && !view_is_away(&volume->view) &&
           selector_matches(PURGE_LABEL, catalog_labels(catalog, labels_key(key, volume)));
}

bool purge_precedes(const struct catalog *catalog, const struct cell_volume *a,
                    const struct cell_volume *b)
{
    INVARIANT(a->record.deleted && b->record.deleted);
    if (is_expendable(catalog, a) != is_expendable(catalog, b))
        return is_expendable(catalog, a);
    return a->record.deleted < b->record.deleted;
}

void purge_unmark(struct edit *edit, const struct cell_volume *volume)
{
    char key[REGISTRY_KEY_MAX + 1];
    struct store_error unused;
    struct text labels = {0};
    const char *before = catalog_labels(&edit->plane->catalog, labels_key(key, volume));
    if (!selector_matches(PURGE_LABEL_KEY, before))
        return;
    edit_read(edit, key);
    text_add(&labels, "%s", before);
    const enum err err = labels_change(&labels, PURGE_LABEL_KEY "-", &unused);
    INVARIANT(err == OK);
    if (labels.len)
        edit_put_text(edit, key, text_string(&labels));
    else
        edit_delete(edit, key);
    text_free(&labels);
}

static bool is_in_the_way(struct plane *plane, const struct cell_volume *volume)
{
    if (!is_expendable(&plane->catalog, volume))
        return false;
    const struct env_space disk = plane->ops->fullest_disk(plane, volume);
    if (!disk.total)
        return false;
    if (plane->relief.under_way)
        return disk.available < disk.total / RELIEF_PART || disk.available < RELIEF_LEAST;
    return space_is_scarce(disk.total, disk.available) || disk.available < ASSIGNMENT_ROOM_EXTRA;
}

static enum err relief_make(struct edit *edit)
{
    char key[REGISTRY_KEY_MAX + 1];
    const struct cell_volume *volume = edit_read_volume(edit, ((struct expiry *)edit)->uuid);
    if (!volume || !is_in_the_way(edit->plane, volume))
        return ERR_STALE;
    edit_read(edit, labels_key(key, volume));
    purge(edit, volume, false);
    return OK;
}

static void relief_done(struct edit *edit, enum err err)
{
    char uuid[33];
    record_uuid_print(((struct expiry *)edit)->uuid, uuid);
    if (err == OK)
        plane_log(
            edit->plane, PLANE_INFO,
            "the deleted volume %s is purged early, because a disk of this node is nearly full",
            uuid);
    edit->plane->relief.purged_ns = plane_now(edit->plane);
    expiry_done(edit, err);
}

/* Another node's purge counts, too: it frees space here. */
static bool awaits_space(struct plane *plane)
{
    const size_t purges = catalog_keys(&plane->catalog, "purged/").count;
    if (purges != plane->relief.purges)
        plane->relief.purged_ns = plane_now(plane);
    plane->relief.purges = purges;
    return plane->purging || plane_now(plane) - plane->relief.purged_ns < ERASE_NS;
}

void purge_relieve(struct plane *plane)
{
    const struct cell_volume *first = NULL;
    INVARIANT(plane->catalog.known); /* PL1 */
    if (awaits_space(plane) || has_just_started(plane))
        return;
    for (const struct cell_volume *v = plane->catalog.volumes; v; v = v->next)
        if (is_in_the_way(plane, v) && (!first || purge_precedes(&plane->catalog, v, first)))
            first = v;
    plane->relief.under_way = first != NULL;
    if (first)
        begin(plane, first, relief_make, relief_done);
}
