/* SPDX-License-Identifier: MIT
 *
 * encryption.c: finds, keeps and exports the encryption keys of stores; see ST5 and ST6 of s3.h.
 *
 * The objects themselves tell their key's fingerprint. The marker does not, so an `add` that has
 * failed, or has lost a race, binds the folder to no key.
 */
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "core/base/hex.h"
#include "io/json.h"
#include "node/cell/s3/private.h"

#define SAMPLES 4u /* an object may be damaged, or be deleted meanwhile */

/* --- the registry --- */

/* With the fingerprint "": what all of the store's entries begin with. */
static const char *entry_name(const char *store, const char *fingerprint,
                              char out[REGISTRY_KEY_MAX + 1])
{
    snprintf(out, REGISTRY_KEY_MAX + 1, KEPT_KEYS "%.*s/%s", (int)COLD_STORE_MAX, store,
             fingerprint);
    return out;
}

/* The store's key with this fingerprint; with "", the one that it has had last. */
static bool find_kept(struct cell *cell, const char *store, const char *fingerprint,
                      uint8_t key[S3_KEY_BYTES])
{
    const struct key_entry *last = NULL;
    char name[REGISTRY_KEY_MAX + 1];
    struct key_range range = catalog_keys(cell->catalog, entry_name(store, fingerprint, name));
    for (uint32_t i = 0; i < range.count; i++) {
        const struct key_entry *entry = &range.entries[i];
        if (!last || entry->revision > last->revision)
            last = entry;
    }
    return last && s3_key_parse(last->value, key);
}

void s3_keep_key(struct edit *edit, const char *name, const struct s3_store *store)
{
    char entry[REGISTRY_KEY_MAX + 1], fingerprint[S3_FINGERPRINT_TEXT], key[S3_KEY_TEXT];
    INVARIANT(store->encrypted);
    s3_key_fingerprint(store->encryption_key, fingerprint);
    edit_put_text(edit, entry_name(name, fingerprint, entry),
                  hex_print(store->encryption_key, S3_KEY_BYTES, key));
}

void request_s3_key(struct ask *ask)
{
    char key[S3_KEY_TEXT], fingerprint[S3_FINGERPRINT_TEXT];
    struct store_error why = {""};
    struct s3_store store;
    const char *name = ask_text(ask, "name", COLD_STORE_MAX);
    if (!name)
        return;
    if (s3_find(ask->cell, name, &store) == OK && !store.encrypted) {
        ask_fail(ask, ERR_INVAL, "The store '%s' is not encrypted.", name);
        return;
    }
    enum err err = cell_s3_check(ask->cell, name, &why);
    if (err != OK && (err != ERR_NOENT || !find_kept(ask->cell, name, "", store.encryption_key))) {
        ask_fail(ask, err, "%s", why.text);
        return;
    }
    ask_finish(ask, json_pack("{s:b, s:s, s:s}", "ok", 1, "key",
                              hex_print(store.encryption_key, S3_KEY_BYTES, key), "fingerprint",
                              s3_key_fingerprint(store.encryption_key, fingerprint)));
}

/* --- choosing --- */

struct survey {
    struct s3_key_choice asked;
    struct bucket_call call;
    struct s3_store place; /* has the folder that is looked at, and decrypts nothing */
    bool other;            /* that is the folder of the opposite kind */
    char samples[SAMPLES][BUCKET_KEY_MAX];
    uint32_t count, tried;
    char fingerprint[S3_FINGERPRINT_TEXT]; /* of the objects; "": not known */
};

static void finish(struct survey *s, enum err err)
{
    INVARIANT(!s->call.impl);
    s->asked.done(s->asked.ctx, err);
    free(s);
}

static enum err choose(const struct survey *s)
{
    const struct s3_key_choice *c = &s->asked;
    uint8_t *key = c->store->encryption_key;
    char own[S3_FINGERPRINT_TEXT];
    if (!c->store->encrypted)
        return OK;
    if (c->source != S3_KEY_NONE &&
        (!s->fingerprint[0] || strcmp(s3_key_fingerprint(key, own), s->fingerprint) == 0))
        return OK;
    if (c->source != S3_KEY_FIXED && find_kept(c->cell, c->name, s->fingerprint, key))
        return OK;
    if (c->source == S3_KEY_NONE && !*c->has_objects) {
        s3_key_new(key);
        return OK;
    }
    return err_say(
        c->error, ERR_ACCES,
        "The objects in %.80s/%.160s are encrypted with %s (fingerprint %s). Nothing was "
        "changed. Give the key that you have saved for them: --encryption-key FILE%s",
        c->store->bucket, c->store->folder,
        c->source == S3_KEY_FIXED ? "another key" : "a key that the registry lacks",
        s->fingerprint[0] ? s->fingerprint : "unreadable", c->is_new ? "" : " --force");
}

static enum err refuse_other_kind(const struct survey *s)
{
    bool wish = s->asked.store->encrypted;
    return err_say(
        s->asked.error, ERR_EXIST,
        "The store has %s objects in %.80s/%.200s. Nothing was changed. To use them, add "
        "it %s --no-encryption; otherwise choose another name.",
        wish ? "unencrypted" : "encrypted", s->place.bucket, s->place.folder,
        wish ? "with" : "without");
}

/* --- looking at the bucket --- */

static void send_call(struct survey *s)
{
    if (s->asked.cell->stopping)
        finish(s, ERR_AGAIN);
    else
        s3_begin(s->asked.cell->s3->client, &s->call, &s->place);
}

static void fail(struct survey *s, enum err err, const char *verb, const char *why)
{
    finish(s, err_say(s->asked.error, err, "%.120s does not %s: %s. Nothing was changed.",
                      s->place.endpoint, verb, why));
}

static void sampled(struct bucket_call *call, enum err err, const struct bucket_answer *answer);

static void sample_next(struct survey *s)
{
    if (!s->asked.store->encrypted || s->fingerprint[0] || s->tried == s->count) {
        finish(s, choose(s));
        return;
    }
    s->call = (struct bucket_call){.op = BUCKET_GET, .length = S3_SEGMENT_LABEL, .done = sampled};
    memcpy(s->call.key, s->samples[s->tried++], sizeof s->call.key);
    send_call(s);
}

static void sampled(struct bucket_call *call, enum err err, const struct bucket_answer *answer)
{
    struct survey *s = OWNER(call, struct survey, call);
    if (err != OK && err != ERR_NOENT && err != ERR_CORRUPT) {
        fail(s, err, "return an object", answer->why);
        return;
    }
    (void)s3_label_fingerprint(answer->bytes, s->fingerprint);
    sample_next(s);
}

static bool is_of_a_volume(const char *key)
{
    char digits[33] = "";
    uint8_t volume[16];
    struct chunk_name name;
    memcpy(digits, key, strnlen(key, sizeof digits - 1));
    return strlen(key) < BUCKET_KEY_MAX && hex_read(digits, volume, sizeof volume) &&
           bucket_key_parse(volume, key, &name);
}

static void list_folder(struct survey *s, bool other);

static void listed(struct bucket_call *call, enum err err, const struct bucket_answer *answer)
{
    struct survey *s = OWNER(call, struct survey, call);
    struct bytes keys = answer->bytes;
    if (err != OK) {
        fail(s, err, "list its objects", answer->why);
        return;
    }
    for (const char *key; s->count < SAMPLES && (key = bucket_next_key(&keys));)
        if (is_of_a_volume(key))
            memcpy(s->samples[s->count++], key, strlen(key) + 1);
    *s->asked.has_objects = s->count > 0;
    call->token = answer->next;
    if (s->count && s->other)
        finish(s, refuse_other_kind(s));
    else if (s->count < SAMPLES && answer->next)
        send_call(s);
    else if (!s->count && !s->other && s->asked.is_new)
        list_folder(s, true);
    else
        sample_next(s);
}

static void list_folder(struct survey *s, bool other)
{
    s->other = other;
    s->place = *s->asked.store;
    s->place.encrypted = s->place.encrypted != other;
    s3_set_folder(s->asked.cell, s->asked.name, &s->place);
    s->place.encrypted = false;
    s->call = (struct bucket_call){.op = BUCKET_LIST, .done = listed};
    send_call(s);
}

void s3_choose_key(const struct s3_key_choice *choice)
{
    struct survey *s = zalloc(sizeof *s);
    INVARIANT(!choice->cell->stopping); /* so `done` runs later */
    s->asked = *choice;
    list_folder(s, false);
}
