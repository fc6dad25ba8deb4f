/* SPDX-License-Identifier: MIT
 *
 * previous.c: see previous.h.
 */
#include "core/replica/offline/previous.h"

#include <pactfs.pb-c.h>

#include "core/base/assert.h"
#include "core/fs/dir.h"
#include "core/replica/offline/fetcher.h"
#include "core/store/elsewhere.h"

#define PAUSE_NS UINT64_C(500000000)   /* PV2 */
#define BUSY_NS  UINT64_C(10000000000) /* PV2 */
#define SWEEP_NS UINT64_C(30000000000) /* between two deletions, each of which sweeps the index */

/* As fs/snapshots.c names it. */
static struct object_key key_of(const struct previous *p)
{
    const struct fs_volume volume = {.salt = store_identity(p->store)->salt};
    return snapshot_key(name_hash(&volume, bytes_from(PREVIOUS_NAME)));
}

static bool exists(const struct previous *p)
{
    struct object_version version;
    return store_get(p->store, key_of(p), STAMP_MAX, &version) == OK && version.present;
}

/* The old versions must not keep the new ones out. */
static bool lacks_space(const struct previous *p)
{
    struct env_space left;
    store_left(p->store, &left);
    return left.available < FETCHER_SPARE;
}

static void take(struct previous *p, uint64_t now)
{
    const struct stamp last = store_last_stamp(p->store);
    uint8_t value[sizeof PREVIOUS_NAME + 16];
    Pactfs__Snapshot m = PACTFS__SNAPSHOT__INIT;
    m.name = (ProtobufCBinaryData){sizeof PREVIOUS_NAME - 1, (uint8_t *)(uintptr_t)PREVIOUS_NAME};
    INVARIANT(pactfs__snapshot__get_packed_size(&m) <= sizeof value);
    (void)store_take_own_snapshot(p->store, key_of(p),
                                  (struct bytes){value, pactfs__snapshot__pack(&m, value)});
    INVARIANT(stamp_compare(last, store_last_stamp(p->store)) == 0); /* PV3 */
    p->taken_ns = now;
}

static void drop(struct previous *p, uint64_t now)
{
    (void)store_drop_own_snapshot(p->store, key_of(p));
    p->swept_ns = now;
}

void previous_keep(struct previous *p, bool is_filled)
{
    const uint64_t now = p->env->ops->mono_ns(p->env);
    const bool is_due = now - p->record_ns >= PAUSE_NS || now - p->taken_ns >= BUSY_NS;
    p->record_ns = now;
    if (!exists(p)) {
        p->swept_ns = now;
    } else if (!is_filled || !is_due) { /* PV1, PV2 */
        return;
    } else if (now - p->swept_ns >= SWEEP_NS) {
        drop(p, now);
    }
    if (!lacks_space(p))
        take(p, now);
}

void previous_note_level(struct previous *p)
{
    p->level_ns = p->env->ops->mono_ns(p->env);
}

/* A disconnection that cuts a burst short may leave a file half written, although it is filled. */
void previous_tick(struct previous *p, bool is_filled, bool is_connected)
{
    const uint64_t quiet_ns = p->level_ns > p->record_ns ? p->level_ns - p->record_ns : 0;
    const bool is_needless = is_filled && quiet_ns >= (is_connected ? SWEEP_NS : PAUSE_NS);
    if (exists(p) && (is_needless || lacks_space(p)))
        drop(p, p->env->ops->mono_ns(p->env));
}
