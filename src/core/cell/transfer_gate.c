/* SPDX-License-Identifier: MIT
 *
 * transfer_gate.c: which requests may touch a volume that has left, is arriving, or moves.
 */
#include "core/base/assert.h"
#include "core/cell/log_return.h"
#include "core/cell/transfer.h"

static bool is_overdue(const struct plane *plane, const struct migration *record)
{
    return plane_wall(plane) - record->changed > (int64_t)MIGRATION_STALLED_NS;
}

/* Not while the other cell is known to be there: both would serve. A target that imports has
 * acknowledged writes, so its silence alone is not enough. A standby stops its source (SB5). */
static bool may_rescue(const struct plane *plane, const struct transfer *t,
                       const struct cell_volume *volume, const struct transfer_request *request)
{
    if (standby_role(t) == STANDBY_TARGET)
        return request->forced;
    if (transfer_lends(t, volume) || standby_role(t) == STANDBY_FORMER) /* SB6 */
        return request->target_silent && request->forced;
    if (transfer_arrives(t))
        return request->source_silent && is_overdue(plane, &t->in);
    return transfer_forwards(t) && t->out.state != MIGRATION_DONE && is_overdue(plane, &t->out);
}

/* MN3 */
static bool is_retired(const struct transfer *t, const struct cell_volume *volume)
{
    const bool left = transfer_forwards(t) && t->out.state == MIGRATION_DONE;
    const bool dropped = t->in.purpose == MIGRATION_STANDBY && t->in.state == MIGRATION_CANCELLED;
    return volume && volume->record.deleted && (left || dropped) && !transfer_arrives(t);
}

enum err transfer_has_standby(const struct transfer *t, struct store_error *why)
{
    INVARIANT(migration_stands_by(&t->out));
    return err_say(why, ERR_BUSY,
                   "The volume '%s' has a standby in the cell '%s'. Delete that first: pactfs "
                   "standby delete %s",
                   t->out.name, t->out.other.name, t->out.name);
}

enum transfer_verdict transfer_bars(const struct transfer *t, const struct cell_volume *volume,
                                    enum transfer_intent intent)
{
    if (intent == INTENT_PURGE && is_retired(t, volume))
        return TRANSFER_PASSES;
    if (intent == INTENT_GRANT && transfer_arrives(t)) /* restricted mounts need it to follow */
        return TRANSFER_PASSES;
    if (transfer_forwards(t) || transfer_arrives(t) || (volume && view_is_away(&volume->view)))
        return TRANSFER_ELSEWHERE;
    const bool removes = intent == INTENT_DELETE || intent == INTENT_EXPORT;
    if (migration_stands_by(&t->out))
        return volume && removes ? TRANSFER_HAS_STANDBY : TRANSFER_PASSES;
    bool changes = removes || intent == INTENT_SET || intent == INTENT_MOVE;
    return volume && changes && transfer_departs(t) ? TRANSFER_DEPARTING : TRANSFER_PASSES;
}

static bool sets_unsafe_contract(const struct cell_volume *volume,
                                 const struct transfer_request *request)
{
    struct contract after;
    struct contract_fault fault;
    return request->intent == INTENT_SET && request->contract &&
           contract_parse(bytes_from(request->contract), &after, &fault) == OK &&
           ((after.data != DATA_CHUNKS && !cell_returns(volume)) || migration_refuses(&after));
}

/* A deleted volume would never release the source. The primary knows best how the import stands. */
static enum transfer_verdict during_import(const struct catalog *catalog,
                                           const struct cell_volume *volume,
                                           const struct transfer_request *request)
{
    bool deletes = request->intent == INTENT_DELETE;
    INVARIANT(cell_has_chunks(volume) && !view_is_away(&volume->view));
    if (volume->record.deleted || (!deletes && !sets_unsafe_contract(volume, request)))
        return TRANSFER_PASSES;
    if (volume->view.primary != catalog->self && catalog_alive(catalog, volume->view.primary))
        return TRANSFER_ASK_PRIMARY;
    if (deletes ? request->linked && !request->source_silent : request->importing)
        return TRANSFER_IMPORTING;
    return deletes && !request->forced ? TRANSFER_NEEDS_FORCE : TRANSFER_PASSES;
}

enum transfer_verdict transfer_gate(const struct plane *plane, const struct transfer *t,
                                    const struct cell_volume *volume,
                                    const struct transfer_request *request)
{
    INVARIANT(request->linked || !request->source_silent);
    if (request->intent == INTENT_RESCUE && may_rescue(plane, t, volume, request))
        return TRANSFER_PASSES;
    if (request->intent == INTENT_RESCUE && transfer_arrives(t) && !request->linked && volume)
        return TRANSFER_ASK_REPLICA;
    if (request->intent == INTENT_RESCUE && standby_role(t) == STANDBY_FORMER && request->forced &&
        volume)
        return TRANSFER_PROMOTED_ANSWERS;
    enum transfer_verdict verdict = transfer_bars(t, volume, request->intent);
    return verdict == TRANSFER_PASSES && volume && transfer_imports(t, volume)
               ? during_import(&plane->catalog, volume, request)
               : verdict;
}
