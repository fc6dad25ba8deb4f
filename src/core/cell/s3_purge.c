/* SPDX-License-Identifier: MIT
 *
 * s3_purge.c: the leader deletes the objects of purged volumes; see s3_stores.h.
 */
#include <stdio.h>
#include <stdlib.h>

#include "core/base/assert.h"
#include "core/base/mark.h"
#include "core/base/text.h"
#include "core/cell/controllers.h"
#include "core/cell/s3_stores.h"
#include "core/chunk/cold/bucket.h"
#include "core/membership/cell_time.h"

#define AGAIN_NS  (60000 * CELL_MS)
#define MARKER_NS (CELL_TIME_HOUR * 24 * 7) /* as long as a quarantine */

/* Goes through each purged volume in each store. */
struct s3_purge {
    struct plane *plane;
    char note[REGISTRY_KEY_MAX + 1], store[REGISTRY_KEY_MAX + 1]; /* keys of the registry */
    uint64_t revision, deleted;                                   /* of the note, and its value */
    uint8_t uuid[16];
    bool runs, failed, stopped;
    uint64_t next_ns;
    struct bucket_call call;
    struct registry_read read;
    struct text keys, token; /* of the last page */
    struct bytes left;       /* of `keys`, once the note is confirmed */
};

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

/* --- the note --- */

static enum err forget_note(struct edit *edit)
{
    const struct s3_purge *p = edit->plane->s3_purge;
    INVARIANT(p->runs && !p->failed && !p->store[0]); /* OP2 */
    if (edit_read(edit, p->note)->revision == p->revision)
        edit_delete(edit, p->note);
    return OK;
}

static void note_forgotten(struct edit *edit, enum err err)
{
    (void)err; /* a note that stays is followed again */
    edit->plane->s3_purge->runs = false;
    free(edit);
}

/* --- the objects --- */

static void answered(struct bucket_call *call, enum err err, const struct bucket_answer *answer);

static void call_store(struct s3_purge *p, enum bucket_op op, const char *key)
{
    struct buckets *buckets = p->plane->ops->buckets(p->plane);
    INVARIANT(p->runs && !p->call.impl && key[0]); /* an empty prefix would list every volume */
    p->call = (struct bucket_call){.op = op, .token = text_string(&p->token), .done = answered};
    snprintf(p->call.store, sizeof p->call.store, "%.*s", (int)COLD_STORE_MAX - 1,
             p->store + strlen(STORE_KEYS));
    snprintf(p->call.key, sizeof p->call.key, "%s", key);
    buckets->begin(buckets, &p->call);
}

static void next_page(struct s3_purge *p)
{
    char prefix[BUCKET_KEY_MAX];
    bucket_prefix(p->uuid, prefix);
    call_store(p, BUCKET_LIST, prefix);
}

static void next_store(struct s3_purge *p)
{
    text_clear(&p->token);
    if (record_uuid(p->note + strlen(PURGE_KEYS), p->uuid) &&
        next_key(&p->plane->catalog, STORE_KEYS, p->store)) {
        next_page(p);
    } else if (p->failed) {
        p->runs = false;
        p->next_ns = plane_now(p->plane) + AGAIN_NS;
    } else {
        edit_begin(edit_new(sizeof(struct edit), p->plane, forget_note, note_forgotten));
    }
}

/* OP4 */
static bool is_used_elsewhere(const struct s3_purge *p, struct chunk_name name)
{
    if (name.chunk != BUCKET_MARKER || MUTANT(s3_purge_ignores_marker))
        return false;
    uint64_t used = stamp_wall_ns((struct stamp){.time = name.copy});
    return p->deleted > PURGE_REQUESTED && used > p->deleted + CELL_TIME_TOLERANCE &&
           used + MARKER_NS > (uint64_t)p->plane->ops->earliest(p->plane);
}

static void leave_store(struct s3_purge *p, const char *why)
{
    plane_log(p->plane, PLANE_ERROR, "the objects of a deleted volume stay in s3(%s) for now: %s",
              p->call.store, why);
    p->failed = true;
    next_store(p);
}

static void next_object(struct s3_purge *p)
{
    struct chunk_name name;
    for (const char *key; (key = bucket_next_key(&p->left));)
        if (bucket_key_parse(p->uuid, key, &name)) {
            if (is_used_elsewhere(p, name))
                leave_store(p, "another state of the cell has used it since");
            else
                call_store(p, BUCKET_DELETE, key);
            return;
        }
    if (p->token.len)
        next_page(p);
    else
        next_store(p);
}

/* OP3 */
static void note_read(struct registry_read *read)
{
    struct s3_purge *p = read->ctx;
    bool stands = read->err == OK && read->count == 1 && read->items[0].revision == p->revision;
    INVARIANT(p->runs && p->call.op == BUCKET_LIST);
    if (p->stopped || !(stands || MUTANT(s3_purge_unconfirmed))) {
        p->runs = false;
        return;
    }
    p->left = (struct bytes){(const uint8_t *)p->keys.data, p->keys.len};
    next_object(p);
}

static void take_page(struct s3_purge *p, const struct bucket_answer *answer)
{
    text_clear(&p->keys);
    text_clear(&p->token);
    if (answer->bytes.len)
        text_add_bytes(&p->keys, answer->bytes.data, answer->bytes.len);
    text_add(&p->token, "%s", answer->next ? answer->next : "");
    p->read = (struct registry_read){.key = p->note, .done = note_read, .ctx = p};
    p->plane->registry->ops->read(p->plane->registry, &p->read);
}

static void answered(struct bucket_call *call, enum err err, const struct bucket_answer *answer)
{
    struct s3_purge *p = OWNER(call, struct s3_purge, call);
    INVARIANT(p->runs && !p->stopped); /* BK1 */
    if (err != OK)
        leave_store(p, answer->why);
    else if (call->op == BUCKET_LIST)
        take_page(p, answer);
    else
        next_object(p);
}

void s3_purge_tick(struct plane *plane)
{
    INVARIANT(plane->catalog.known); /* PL1 */
    if (!plane->s3_purge)
        plane->s3_purge = zalloc(sizeof *plane->s3_purge);
    struct s3_purge *p = plane->s3_purge;
    if (p->runs || plane_now(plane) < p->next_ns ||
        !next_key(&plane->catalog, PURGE_KEYS, p->note) || plane->ops->has_disk_ahead(plane))
        return;
    const struct key_entry *note = catalog_key(&plane->catalog, p->note);
    p->plane = plane;
    p->revision = note->revision;
    p->deleted = strtoull((const char *)note->value.data, NULL, 10);
    p->runs = true;
    p->failed = false;
    p->store[0] = '\0';
    next_store(p);
}

void s3_purge_stop(struct plane *plane)
{
    if (!plane->s3_purge || !plane->s3_purge->runs)
        return;
    plane->s3_purge->stopped = true;
    bucket_cancel(plane->ops->buckets(plane), &plane->s3_purge->call);
}

void s3_purge_free(struct plane *plane)
{
    struct s3_purge *p = plane->s3_purge;
    if (!p)
        return;
    INVARIANT(!p->call.impl && !plane->edits);
    text_free(&p->keys);
    text_free(&p->token);
    free(p);
    plane->s3_purge = NULL;
}
