/* SPDX-License-Identifier: MIT
 *
 * timelines.c: the ancestry of a Byzantine volume (core/base/timeline.h), which backups record. Its
 * history forks only if its replicas are restored from disk images together.
 *
 * Invariants
 *   BY1  A leader's new batch begins a timeline, unless the newest one began with a batch that the
 *        same process has made. So the first new batch after such a restore begins one.
 *   BY2  The batch's digest is the identifier, and its first record writes the ancestry. So all
 *        replicas have the same.
 */
#include "core/replica/pbft/private.h"
#include "core/wire/features.h"

enum err timelines_load(struct byzantine *b, struct ancestry *out)
{
    struct object_version version;
    *out = (struct ancestry){0};
    enum err err = store_get(b->store, ANCESTRY_KEY, STAMP_MAX, &version);
    if (err || !version.present)
        return err;
    return ancestry_decode(version.value, out) ? OK : ERR_CORRUPT;
}

uint64_t timelines_id(const struct sheet *sheet)
{
    struct cursor c = cursor_over(sheet->digest, SIGN_DIGEST);
    return get_u64(&c) | 1;
}

bool timelines_due(struct byzantine *b)
{
    struct ancestry ancestry;
    return timelines_load(b, &ancestry) != OK || !ancestry.count ||
           ancestry.timelines[0].id != b->own_timeline;
}

enum err timelines_record(struct byzantine *b, struct workspace *ws)
{
    struct carrying *c = &b->carrying;
    struct ancestry ancestry;
    INVARIANT(c->sheet != NULL);
    if (!c->batch.forks)
        return OK;
    const uint64_t id = timelines_id(c->sheet);
    enum err err = timelines_load(b, &ancestry);
    if (err || ancestry.timelines[0].id == id) /* BY2 */
        return err;
    ancestry_fork(&ancestry, store_last_stamp(b->store).time, id);
    ws_put(ws, ANCESTRY_KEY, ancestry_encode(&ancestry, arena_alloc(&c->arena, ANCESTRY_BYTES)));
    return OK;
}
