/* SPDX-License-Identifier: MIT
 *
 * purge.c: the cell's leader deletes the objects of volumes that are deleted for good. The note in
 * the registry stays until every store has been listed to its end and all deletions have succeeded.
 * It has the time of the deletion if the volume has expired, and PURGE_REQUESTED otherwise.
 */
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "core/membership/cell_time.h"
#include "node/cell/chunks/disks.h"
#include "node/cell/machines/clock.h"
#include "node/cell/s3/private.h"
#include "node/quarantine.h"

#define AGAIN_NS (60000 * CELL_MS)

/* Moves `key` to the next one with this prefix; "" is before the first. False: there is none. */
static bool next_key(const struct catalog *catalog, const char *prefix,
                     char key[REGISTRY_KEY_MAX + 1])
{
    struct key_range range = catalog_keys(catalog, prefix);
    for (uint32_t i = 0; i < range.count; i++) {
        const char *found = range.entries[i].key;
        if (strcmp(found, key) > 0) {
            snprintf(key, REGISTRY_KEY_MAX + 1, "%s", found);
            return true;
        }
    }
    key[0] = '\0';
    return false;
}

bool cell_s3_purges(struct cell *cell, struct edit *edit, const uint8_t volume[16])
{
    char key[REGISTRY_KEY_MAX + 1];
    record_key_uuid(key, "s3/purge", volume);
    if (edit)
        edit_expect(edit, key, 0);
    return catalog_key(cell->catalog, key)->revision != 0;
}

/* --- the note --- */

static enum err forget_note(struct edit *edit)
{
    INVARIANT(edit->cell->s3->purger.runs && !edit->cell->s3->purger.failed);
    edit_delete(edit, edit->cell->s3->purger.volume);
    return OK;
}

static void note_forgotten(struct edit *edit, enum err err)
{
    (void)err; /* a note that stays is followed again */
    edit->cell->s3->purger.runs = false;
    free(edit);
}

/* --- the objects --- */

static void answered(struct bucket_call *call, enum err err, const struct bucket_answer *answer);

static void call(struct cell_s3 *s3, enum bucket_op op, const char *key)
{
    struct purger *p = &s3->purger;
    struct buckets *buckets = s3_buckets(s3->client);
    INVARIANT(p->runs && !p->call.impl && key[0]); /* an empty prefix would list every volume */
    p->call = (struct bucket_call){.op = op, .token = text_string(&p->token), .done = answered};
    snprintf(p->call.store, sizeof p->call.store, "%.*s", (int)COLD_STORE_MAX - 1,
             p->store + strlen(STORE_KEYS));
    snprintf(p->call.key, sizeof p->call.key, "%s", key);
    buckets->begin(buckets, &p->call);
}

static bool volume_uuid(const struct purger *p, uint8_t uuid[16])
{
    return record_uuid(p->volume + strlen(PURGE_KEYS), uuid);
}

static void next_store(struct cell_s3 *s3)
{
    struct purger *p = &s3->purger;
    char prefix[BUCKET_KEY_MAX];
    uint8_t uuid[16];
    text_clear(&p->token);
    if (volume_uuid(p, uuid) && next_key(s3->cell->catalog, STORE_KEYS, p->store)) {
        bucket_prefix(uuid, prefix);
        call(s3, BUCKET_LIST, prefix);
    } else if (p->failed) {
        p->runs = false;
        p->next_ns = cell_now(s3->cell) + AGAIN_NS;
    } else {
        edit_begin(edit_new(sizeof(struct edit), &s3->cell->plane, forget_note, note_forgotten));
    }
}

/* A marker from after the deletion: this registry is an old one, and another has restored the
 * volume. The objects stay until the marker is a week old. */
static bool is_used_elsewhere(struct cell_s3 *s3, struct chunk_name name)
{
    const struct key_entry *entry = catalog_key(s3->cell->catalog, s3->purger.volume);
    if (name.chunk != BUCKET_MARKER)
        return false;
    uint64_t deleted = strtoull((const char *)entry->value.data, NULL, 10),
             used = stamp_wall_ns((struct stamp){.time = name.copy});
    return deleted > PURGE_REQUESTED && used > deleted + CELL_TIME_TOLERANCE &&
           used + QUARANTINE_S * CELL_TIME_SECOND > (uint64_t)cell_clock_earliest(s3->cell);
}

static void leave_store(struct cell_s3 *s3, const char *why)
{
    journal_error("the objects of a deleted volume stay in s3(%s) for now: %s",
                  s3->purger.call.store, why);
    s3->purger.failed = true;
    next_store(s3);
}

static void next_object(struct cell_s3 *s3)
{
    struct purger *p = &s3->purger;
    char prefix[BUCKET_KEY_MAX];
    struct chunk_name name;
    uint8_t uuid[16];
    bool sound = volume_uuid(p, uuid);
    INVARIANT(sound);
    for (const char *key; (key = bucket_next_key(&p->left));)
        if (bucket_key_parse(uuid, key, &name)) {
            if (is_used_elsewhere(s3, name))
                leave_store(s3, "another state of the cell has used it since");
            else
                call(s3, BUCKET_DELETE, key);
            return;
        }
    bucket_prefix(uuid, prefix);
    if (p->token.len)
        call(s3, BUCKET_LIST, prefix);
    else
        next_store(s3);
}

static void answered(struct bucket_call *call, enum err err, const struct bucket_answer *answer)
{
    struct cell_s3 *s3 = OWNER(call, struct cell_s3, purger.call);
    struct purger *p = &s3->purger;
    if (err != OK) {
        leave_store(s3, answer->why);
        return;
    }
    if (call->op == BUCKET_LIST) {
        text_clear(&p->keys);
        text_clear(&p->token);
        if (answer->bytes.len)
            text_add_bytes(&p->keys, answer->bytes.data, answer->bytes.len);
        text_add(&p->token, "%s", answer->next ? answer->next : "");
        p->left = (struct bytes){(const uint8_t *)p->keys.data, p->keys.len};
    }
    next_object(s3);
}

void cell_s3_tick(struct cell *cell)
{
    struct cell_s3 *s3 = cell_s3_of(cell);
    struct purger *p = &s3->purger;
    s3_release_tick(s3);
    if (p->runs || disks_are_ahead(cell) || !cell->catalog->known || !leads_cell(cell) ||
        cell_now(cell) < p->next_ns || !next_key(s3->cell->catalog, PURGE_KEYS, p->volume))
        return;
    p->runs = true;
    p->failed = false;
    next_store(s3);
}
