/* SPDX-License-Identifier: MIT
 *
 * upkeep.c: what the cell's leader does after a move; see migration.h.
 */
#include <stdlib.h>
#include <string.h>

#include "io/tls/signer.h"
#include "node/cell/machines/clock.h"
#include "node/cell/migration/private.h"
#include "node/cell/ring/ring.h"
#include "node/discovery/pointer.h"

#define SECOND_NS INT64_C(1000000000)

/* --- retiring --- */

struct retiring {
    struct edit edit; /* first */
    const struct move *move;
};

/* MN3: has it left for good, or will it not arrive? */
static bool is_over(const struct move *move, const struct cell_volume *volume)
{
    bool left = move_forwards(move) && move->out.state == MIGRATION_DONE;
    bool stays_away = move_in(move) && move->in.state == MIGRATION_CANCELLED &&
                      move->in_revision > move->out_revision;
    return volume && volume->revision && !volume->record.deleted && view_is_away(&volume->view) &&
           !move_arrives(move) && (left || stays_away);
}

static bool has_spent_credentials(const struct move *move)
{
    return move->credentials && move_in(move) && move->in.state > MIGRATION_DECIDED;
}

/* The volume counts as deleted, so its name is free and its replicas go in their time; those of a
 * cancelled arrival at once. */
static enum err retire_make(struct edit *edit)
{
    const struct move *move = ((const struct retiring *)edit)->move;
    const struct cell_volume *volume = volume_of(edit->cell, move->uuid);
    char key[REGISTRY_KEY_MAX + 1];
    move_expect(edit, MIGRATION_IN, move->uuid);
    move_expect(edit, MIGRATION_OUT, move->uuid);
    if (has_spent_credentials(move))
        edit_delete(edit, record_key_uuid(key, MIGRATION_LINK, move->uuid));
    if (!is_over(move, volume))
        return OK;
    struct record_volume record = volume->record;
    record.deleted = cell_clock_latest(edit->cell);
    if (move->in_revision > move->out_revision)
        record.deleted -= SECOND_NS * (int64_t)CELL_DELETED_S;
    edit_expect(edit, record_key_uuid(key, "view", move->uuid), volume->view_revision);
    edit_expect(edit, record_key_uuid(key, "volume", move->uuid), volume->revision);
    edit_put(edit, key, record_encode_volume(&record, &edit->arena));
    edit_delete(edit, record_key_text(key, "name", record.name));
    return OK;
}

static void retired(struct edit *edit, enum err err)
{
    INVARIANT(edit->cell->migration->editing);
    (void)err; /* the next tick looks again */
    edit->cell->migration->editing = false;
    free(edit);
}

static void retire(struct cell *cell, const struct move *move)
{
    if (cell->migration->editing ||
        !(has_spent_credentials(move) || is_over(move, volume_of(cell, move->uuid))))
        return;
    struct retiring *retiring = edit_new(sizeof *retiring, &cell->plane, retire_make, retired);
    retiring->move = move;
    cell->migration->editing = true;
    edit_begin(&retiring->edit);
}

/* --- the ring --- */

/* One record for the UUID, and one for the name. The name may be given again, so its record is
 * numbered by time, and points to this cell once it means another volume here. */
static bool publish_both(struct cell *cell, const struct move *move, bool reused)
{
    struct ring_location pointer = move->out.other;
    INVARIANT(move->out.state == MIGRATION_DONE); /* MG5: only to a cell that serves */
    struct signer *signer = allocated(signer_new());
    pointer.expires = move->out.changed / SECOND_NS + RING_LIFETIME_S;
    bool published = cell_ring_publish(cell, &pointer);
    if (reused)
        ring_record_location(cell_ring_self(cell), &pointer);
    pointer.expires = move->out.changed / SECOND_NS + RING_LIFETIME_S;
    pointer.number = (uint64_t)move->out.changed + reused;
    pointer_subject(signer, move->out.name, pointer.subject);
    signer_free(signer);
    return published && cell_ring_publish(cell, &pointer);
}

static void publish(struct cell *cell, struct move *move)
{
    uint64_t member = cell_ring_member(cell);
    if (!member || !move_out(move) || move->out.state != MIGRATION_DONE ||
        cell_clock_earliest(cell) - move->out.changed > RING_LIFETIME_S * SECOND_NS)
        return;
    const struct cell_volume *namesake = volume_named(cell, move->out.name);
    bool reused = namesake && !namesake->record.deleted && !view_is_away(&namesake->view);
    uint64_t state = 2 * move->out_revision + reused;
    if ((move->published_by == member && move->published == state) ||
        !publish_both(cell, move, reused))
        return;
    move->published_by = member;
    move->published = state;
}

void moves_upkeep(struct cell *cell)
{
    if (!cell->catalog->known)
        return;
    for (struct move *move = cell->migration->moves; move; move = move->next) {
        retire(cell, move);
        publish(cell, move);
    }
}
