/* SPDX-License-Identifier: MIT
 *
 * volume_rescue.c: see volume_rescue.h.
 */
#include "core/cell/volume_rescue.h"

#include "core/base/assert.h"
#include "core/base/mark.h"
#include "core/cell/presence.h"
#include "core/cell/transfer.h"
#include "core/membership/unseen.h"
#include "core/replica/group.h"

enum err volume_rescue_applies(const struct cell_volume *volume, uint64_t seen,
                               struct store_error *why)
{
    const char *name = volume->record.name;
    struct store_error cause;
    if (volume->record.deleted)
        return err_say(why, ERR_NO_VOLUME,
                       "The volume '%s' was deleted. Restore it with: pactfs volume restore %s",
                       name, name);
    if (trusts_nobody(volume))
        return err_say(
            why, ERR_NOTSUP,
            "No single replica of '%s' is trusted, so none can continue alone. Start the nodes "
            "that are down; to replace one that is lost: pactfs volume set %s --on NODE,NODE...",
            name, name);
    if (volume->sound && contract_is_lazy(&volume->contract))
        return err_say(
            why, ERR_NOTSUP,
            "Each replica of '%s' works on its own, so there is nothing to rescue: mount the "
            "volume where one of them is reachable; see: pactfs volume show %s",
            name, name);
    if (volume->sound && contract_offers(&volume->contract, FEATURE_RESCUE, name, &cause) != OK)
        return err_say(why, ERR_NOTSUP, "%s.", cause.text);
    if (!volume->view.number)
        return err_say(why, ERR_NO_VIEW, "'%s' was never served, so there is nothing to rescue.",
                       name);
    if (seen != volume->view.number) /* VR2 */
        return err_say(why, ERR_CONFLICT, "The state of '%s' has changed meanwhile; try again.",
                       name);
    return OK;
}

static bool outranks(const struct copy_row *row, const struct copy_row *other)
{
    INVARIANT(copy_is_complete(row) && copy_is_complete(other)); /* else `last` means nothing */
    if (stamp_equal(row->last, other->last))
        return row->state == COPY_WHOLE && other->state != COPY_WHOLE;
    return stamp_less(other->last, row->last) != MUTANT(rescue_takes_oldest);
}

static const struct copy_row *newest(const struct survey *survey, const struct cell_volume *volume)
{
    const struct copy_row *best = NULL;
    for (const struct copy_row *row = survey->rows; row < survey->rows + survey->count; row++)
        if (copy_is_complete(row) && volume_names(volume, row->node) &&
            (!best || outranks(row, best)))
            best = row;
    return best;
}

/* VR1 */
static enum err judge_member(struct volume_rescue *rescue, const struct copy_row *row,
                             const struct cell_volume *volume)
{
    const char *name = survey_name(rescue->survey, row->node);
    if (row->serves)
        return err_say(&rescue->why, ERR_INVAL, "'%s' needs no rescue: node %u (%s) serves it.",
                       rescue->name, row->node, name);
    if (row->state == COPY_WHOLE && !places_vote(volume) && !survey_awaits_member(rescue->survey) &&
        !MUTANT(rescue_needless))
        return err_say(&rescue->why, ERR_INVAL,
                       "'%s' needs no rescue: node %u (%s) has all changes, and takes over "
                       "automatically. See: pactfs volume show %s",
                       rescue->name, row->node, name, rescue->name);
    if (row->state == COPY_OPENS &&
        volume_names(volume, row->node)) /* others are never opened again */
        return err_say(&rescue->why, ERR_BUSY,
                       "Node %u (%s) is opening its replica of '%s', which may have all changes. "
                       "Try again when it is open.",
                       row->node, name, rescue->name);
    return OK;
}

static enum err judge_wished(struct volume_rescue *rescue, const struct cell_volume *volume)
{
    const struct copy_row *row = survey_row(rescue->survey, rescue->wished);
    const char *name = survey_name(rescue->survey, rescue->wished);
    if (!row || !volume_names(volume, row->node))
        return err_say(&rescue->why, ERR_INVAL, "Node %u (%s) has no replica of '%s'.",
                       rescue->wished, name, rescue->name);
    if (row->state == COPY_AWAY)
        return err_say(&rescue->why, ERR_UNREACHABLE, "Node %u (%s) is unreachable.", row->node,
                       name);
    if (!copy_is_complete(row))
        return err_say(&rescue->why, ERR_INVAL, "Node %u (%s) has no complete replica of '%s'.",
                       row->node, name, rescue->name);
    rescue->chosen = row;
    return OK;
}

/* VR1 */
static enum err judge_need(struct volume_rescue *rescue, const struct cell_volume *volume)
{
    const struct survey *survey = rescue->survey;
    struct store_error cause;
    if (places_vote(volume) && survey_stranded(survey, volume, &cause))
        return OK;
    for (const struct copy_row *row = survey->rows; row < survey->rows + survey->count; row++) {
        const bool may_be_newest = view_has(&survey->view, row->node) ||
                                   (view_is_away(&survey->view) && row->state == COPY_OPENS);
        enum err err = may_be_newest ? judge_member(rescue, row, volume) : OK;
        if (err != OK)
            return err;
    }
    return places_vote(volume)
               ? err_say(&rescue->why, ERR_INVAL,
                         "'%s' needs no rescue: enough of its replicas are reachable, "
                         "and one of them has all changes. See: pactfs volume show %s",
                         rescue->name, rescue->name)
               : OK;
}

enum err volume_rescue_choose(struct volume_rescue *rescue)
{
    const struct survey *survey = rescue->survey;
    const struct cell_volume *volume = catalog_volume(&survey->plane->catalog, survey->uuid);
    INVARIANT(survey->view.number && !rescue->chosen);
    if (!volume)
        return err_say(&rescue->why, ERR_NO_VOLUME, "The volume is gone.");
    memcpy(rescue->name, volume->record.name, sizeof rescue->name);
    enum err err = judge_need(rescue, volume);
    rescue->chosen = newest(survey, volume);
    if (err == OK && rescue->wished)
        err = judge_wished(rescue, volume);
    if (err != OK)
        return err;
    if (!rescue->chosen)
        return err_say(&rescue->why, ERR_NO_VIEW,
                       "No complete replica of '%s' is reachable. Start the nodes that have one.",
                       rescue->name);
    rescue->unfences = copy_waits(rescue->chosen->state) && rescue->chosen->state != COPY_DOUBTS;
    return OK;
}

enum err volume_rescue_make(struct edit *edit)
{
    struct volume_rescue *rescue = (struct volume_rescue *)edit;
    const struct survey *survey = rescue->survey;
    const struct cell_volume *volume = edit_read_volume(edit, survey->uuid);
    const uint32_t node = rescue->chosen->node;
    char key[REGISTRY_KEY_MAX + 1];
    INVARIANT(copy_is_complete(rescue->chosen) && !rescue->chosen->witness); /* VR3 */
    INVARIANT(!rescue->wished || rescue->wished == node);
    rescue->why.text[0] = '\0';
    if (!volume || volume->record.deleted || !volume_names(volume, node) ||
        transfer_of(&edit->plane->catalog, survey->uuid).in_revision != survey->arrival_revision ||
        (volume->view_revision != survey->view_revision && !MUTANT(rescue_ignores_view)))
        return err_say(&rescue->why, ERR_CONFLICT,
                       "The state of '%s' has changed meanwhile; try again.", rescue->name);
    const uint64_t known = survey->view.number;
    const uint64_t number = 1 + (places_vote(volume) ? view_beyond_unseen(known) : known); /* VR5 */
    rescue->next = (struct view){
        .number = number, .lapse = number, .primary = node, .count = 1, .members = {node}};
    transfer_rescue(edit, volume, &rescue->next, rescue->chosen->last);
    INVARIANT(rescue->next.lapse == rescue->next.number); /* clients learn of the loss by it */
    if (cell_has_chunks(volume)) { /* the lost members may refer to chunks that this one does not */
        struct record_volume record = volume->record;
        record.chunks_held = true;
        edit_put_volume(edit, &record);
    }
    edit_expect(edit, record_key_uuid(key, "view", survey->uuid), volume->view_revision); /* VR2 */
    edit_put(edit, key, record_encode_view(&rescue->next, &edit->arena));
    return OK;
}
