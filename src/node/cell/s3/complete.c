/* SPDX-License-Identifier: MIT
 *
 * complete.c: checks a store's new place before it is used; see ST2 of s3.h.
 *
 * It lists the new place first, so an object that is stored meanwhile counts as missing. Then each
 * primary names the objects that it needs. A volume without one, such as a deleted volume, needs
 * all that the old place has.
 */
#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "io/json.h"
#include "node/cell/calls.h"
#include "node/cell/chunks/report.h"
#include "node/cell/s3/private.h"
#include "node/cell/volumes/chunks.h"

struct comparing {
    struct s3_comparison asked;
    struct bucket_call call;
    json_t *present;    /* the keys of the new place, as members */
    uint8_t volume[16]; /* that is being compared; they follow in the order of UUIDs */
    char name[RECORD_NAME_MAX];
    uint32_t primary;
    uint64_t missing; /* of that volume */
    char example[BUCKET_KEY_MAX];
};

static void finish(struct comparing *c, enum err err)
{
    INVARIANT(!c->call.impl);
    c->asked.done(c->asked.ctx, err);
    json_decref(c->present);
    free(c);
}

static void need(struct comparing *c, const char *key)
{
    struct chunk_name name;
    if (key && bucket_key_parse(c->volume, key, &name) && name.chunk != BUCKET_MARKER &&
        !json_object_get(c->present, key) && !c->missing++)
        bucket_key(c->volume, name, c->example);
}

static void next_volume(struct comparing *c);

static void list_old(struct comparing *c, const char *token)
{
    struct buckets *buckets = cell_s3_buckets(c->asked.cell);
    bucket_prefix(c->volume, c->call.key);
    c->call.token = token;
    if (c->asked.cell->stopping)
        finish(c, ERR_AGAIN);
    else
        buckets->begin(buckets, &c->call);
}

static void old_listed(struct bucket_call *call, enum err err, const struct bucket_answer *answer)
{
    struct comparing *c = OWNER(call, struct comparing, call);
    struct bytes keys = answer->bytes;
    if (err != OK) {
        finish(c, err_say(c->asked.error, err,
                          "Neither a primary nor the old bucket names the objects of '%s': %s. "
                          "Nothing was changed. --force switches without this check.",
                          c->name, answer->why));
        return;
    }
    for (const char *key; (key = bucket_next_key(&keys));)
        need(c, key);
    if (answer->next)
        list_old(c, answer->next);
    else
        next_volume(c);
}

static void ask_primary(struct comparing *c, const char *from);

static void primary_answered(void *ctx, enum err err, json_t *answer)
{
    struct comparing *c = ctx;
    if (err != OK || !json_get_true(answer, "ok") || c->asked.cell->stopping) {
        c->missing = 0;
        list_old(c, NULL);
        return;
    }
    const json_t *keys = json_object_get(answer, "keys");
    for (size_t i = 0; i < json_array_size(keys); i++)
        need(c, json_string_value(json_array_get(keys, i)));
    if (json_get_string(answer, "next"))
        ask_primary(c, json_get_string(answer, "next"));
    else
        next_volume(c);
}

static void ask_primary(struct comparing *c, const char *from)
{
    char uuid[33];
    record_uuid_print(c->volume, uuid);
    json_t *json = json_pack("{s:s, s:s, s:s, s:s*}", "request", "objects-needed", "volume", uuid,
                             "store", c->asked.name, "from", from);
    call_node(c->asked.cell, c->primary,
              &(struct call_options){
                  .json = json, .timeout_ms = CELL_ANSWER_MS, .done = primary_answered, .ctx = c});
}

static void next_volume(struct comparing *c)
{
    const struct cell_volume *next = NULL;
    if (c->missing) {
        finish(c, err_say(c->asked.error, ERR_NOENT,
                          "The bucket %.80s lacks %" PRIu64
                          " of the objects of '%s', such as %s. Nothing was changed. Copy the "
                          "objects again; --force makes their files unreadable.",
                          c->asked.store->bucket, c->missing, c->name, c->example));
        return;
    }
    for (const struct cell_volume *v = c->asked.cell->catalog->volumes; v; v = v->next) {
        const uint8_t *uuid = v->record.identity.uuid;
        if (cell_has_chunks(v) && memcmp(uuid, c->volume, 16) > 0 &&
            (!next || memcmp(uuid, next->record.identity.uuid, 16) < 0))
            next = v;
    }
    if (!next) {
        finish(c, OK);
        return;
    }
    memcpy(c->volume, next->record.identity.uuid, sizeof c->volume);
    memcpy(c->name, next->record.name, sizeof c->name);
    c->primary = next->view.primary;
    if (next->record.deleted || !next->view.number || c->asked.cell->stopping)
        list_old(c, NULL);
    else
        ask_primary(c, NULL);
}

static void new_listed(struct bucket_call *call, enum err err, const struct bucket_answer *answer)
{
    struct comparing *c = OWNER(call, struct comparing, call);
    struct bytes keys = answer->bytes;
    if (err != OK) {
        finish(c, err_say(c->asked.error, err,
                          "%.120s does not list its objects: %s. Nothing was changed.",
                          c->asked.store->endpoint, answer->why));
        return;
    }
    for (const char *key; (key = bucket_next_key(&keys));)
        json_object_set_new(c->present, key, json_true());
    call->token = answer->next;
    if (c->asked.cell->stopping || !c->asked.cell->catalog->known) {
        finish(c, ERR_REGISTRY);
    } else if (answer->next) {
        s3_begin(c->asked.cell->s3->client, call, c->asked.store);
    } else {
        call->done = old_listed;
        next_volume(c);
    }
}

void s3_check_complete(const struct s3_comparison *comparison)
{
    struct comparing *c = zalloc(sizeof *c);
    INVARIANT(cold_store_sound(comparison->name));
    c->asked = *comparison;
    c->present = json_object();
    c->call = (struct bucket_call){.op = BUCKET_LIST, .done = new_listed};
    memcpy(c->call.store, comparison->name, strlen(comparison->name));
    s3_begin(comparison->cell->s3->client, &c->call, comparison->store);
}

void request_objects_needed(struct ask *ask)
{
    const char *from = json_get_string(ask->json, "from");
    struct chunk_objects page = {.store = json_get_string(ask->json, "store"),
                                 .from = from ? strtoull(from, NULL, 16) : 0};
    const struct cell_volume *volume = ask_volume(ask);
    if (!volume)
        return;
    struct chunk_keeper *keeper = chunks_keeper_of(volume);
    if (!keeper || !chunk_keeper_objects(keeper, &page)) {
        ask_fail(ask, ERR_BUSY, "This node is not the primary of '%s'.", volume->record.name);
        return;
    }
    ask_finish(ask, json_pack("{s:b, s:o, s:o*}", "ok", 1, "keys",
                              s3_keys_json(volume->record.identity.uuid, page.names, page.count),
                              "next", page.from ? json_sprintf("%" PRIx64, page.from) : NULL));
}
