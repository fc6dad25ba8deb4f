/* SPDX-License-Identifier: MIT
 *
 * discard.c: see discard.h.
 */
#include "core/replica/repair/discard.h"

#include "core/base/mutants_strong.h"
#include "core/replica/ancestry.h"
#include "core/replica/group.h"

#define STEP_OBJECTS   65536u /* that are looked at: some milliseconds */
#define STEP_DELETIONS 256u

struct step {
    uint64_t fork, last;
    struct object_key doomed[STEP_DELETIONS];
    uint32_t count;
};

void discard_begin(struct discard *discard, struct store *store, struct stamp at,
                   struct bytes ancestry)
{
    struct ancestry own, donor;
    ancestry_of_store(store, &own);
    (void)ancestry_decode(ancestry, &donor);
    const struct timeline_position here = {&own, store_last_stamp(store).time};
    const struct timeline_position there = {&donor, at.time};
    *discard = (struct discard){0};
    if (timeline_compare(here, there) == TIMELINE_FORKED && !MUTANT(transfer_trusts_stamps))
        *discard = (struct discard){.active = true, .fork = timeline_fork(here, there)};
}

/* An object that is later than the last record has come from a transfer that was interrupted. */
static bool is_after_fork(const struct step *step, const struct object_version *version)
{
    return version->stamp.time > step->fork && version->stamp.time <= step->last;
}

static bool note_object(void *ctx, const struct object_key *key,
                        const struct object_version *version)
{
    static const struct object_key group_object = GROUP_OBJECT;
    struct step *step = ctx;
    if (is_after_fork(step, version) && !object_is_ancestry(key) && /* FK1 */
        !object_key_equal(key, &group_object))                      /* FK2 */
        step->doomed[step->count++] = *key;
    return step->count < STEP_DELETIONS - 1; /* one place is the ancestry's */
}

enum err discard_step(struct discard *discard, struct store *store)
{
    struct step step = {.fork = discard->fork, .last = store_last_stamp(store).time};
    struct store_walk walk = {.from = discard->next,
                              .at = STAMP_MAX,
                              .most = STEP_OBJECTS,
                              .past = true,
                              .versions = store_keeps_versions(store)};
    struct object_version ancestry;
    enum err err = store_walk(store, &walk, note_object, &step);
    if (err == OK)
        err = store_get(store, ancestry_object(), STAMP_MAX, &ancestry);
    if (err == OK && !walk.more && ancestry.present && is_after_fork(&step, &ancestry))
        step.doomed[step.count++] = ancestry_object(); /* FK1 */
    if (err == OK && step.count)
        err = store_adopt_absent(store, step.doomed, step.count);
    if (err == OK)
        *discard = (struct discard){.active = walk.more, .fork = step.fork, .next = walk.next};
    return err;
}
