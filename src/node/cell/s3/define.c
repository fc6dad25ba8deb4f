/* SPDX-License-Identifier: MIT
 *
 * define.c: adding, changing and removing a store. Each is some calls to the store, and then one
 * change of the registry. See ST2, ST3 and ST7 of s3.h.
 */
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "core/membership/away.h"
#include "io/control/schema.h"
#include "io/json.h"
#include "node/cell/commands.h"
#include "node/cell/s3/private.h"

#define MARKER      "marker"
#define PROBE       "probe"
#define MARKER_TEXT "PactFS keeps chunks in this folder. Do not change, expire or archive them.\n"
#define POLL_NS     (2 * CELL_MS)
#define VISIBLE_NS  (1000 * CELL_MS) /* for a change to come back through the watch */

enum step {
    PUT_MARKER,
    GET_MARKER,
    LIST_MARKER,
    PUT_PROBE,
    DELETE_PROBE,
    LIST_ALL,
    DELETE_MARKER,
    CHOOSE_KEY,
    COMPARE,
    COMMIT
};

static const struct {
    enum bucket_op op;
    const char *key, *verb;
} steps[] = {[PUT_MARKER] = {BUCKET_PUT, MARKER, "store an object"},
             [GET_MARKER] = {BUCKET_GET, MARKER, "return its marker object"},
             [LIST_MARKER] = {BUCKET_LIST, MARKER, "list its objects"},
             [PUT_PROBE] = {BUCKET_PUT, PROBE, "store an object"},
             [DELETE_PROBE] = {BUCKET_DELETE, PROBE, "delete an object"},
             [LIST_ALL] = {BUCKET_LIST, "", "list its objects"},
             [DELETE_MARKER] = {BUCKET_DELETE, MARKER, "delete an object"}};

struct defining {
    struct edit edit; /* first */
    struct ask *ask;
    const enum step *step; /* the next */
    bool is_new, removes;
    struct s3_store store;
    enum s3_key_source key_source;
    bool has_objects;         /* before this change */
    struct store_error hides; /* why the bucket keeps the versions of deleted objects */
    struct bucket_call call;  /* has the store's name */
    uint64_t revision;        /* that the change replaces */
    struct store_error error;
    struct env_timer timer;
    uint64_t until_ns;
};

/* --- the registry --- */

static enum err make(struct edit *edit)
{
    struct defining *d = (struct defining *)edit;
    INVARIANT(*d->step == COMMIT); /* ST2, ST3: the store has passed every step */
    char *text = d->removes ? NULL : s3_store_encode(&d->store);
    enum err err = s3_define(edit, d->call.store, d->revision, text, &d->error);
    free(text);
    if (!d->removes && d->store.encrypted)
        s3_keep_key(edit, d->call.store, &d->store);
    return err;
}

static void refuse(struct defining *d, enum err err)
{
    if (d->error.text[0])
        ask_fail(d->ask, err, "%s", d->error.text);
    else
        ask_fail_registry(d->ask, err);
    free(d);
}

static void succeed(struct defining *d)
{
    const struct s3_store *s = &d->store;
    ask_finish(d->ask,
               json_pack("{s:b, s:s, s:s, s:s, s:s, s:b, s:s, s:s*}", "ok", 1, "name",
                         d->call.store, "endpoint", s->endpoint, "bucket", s->bucket, "folder",
                         s->folder, "encrypted", s->encrypted, "keys_file", s->keys_file,
                         "hides_deleted", d->hides.text[0] ? d->hides.text : NULL));
    free(d);
}

/* The user's next command may name the store. */
static void answer_when_visible(struct env_timer *timer)
{
    struct defining *d = OWNER(timer, struct defining, timer);
    struct cell *cell = d->edit.cell;
    if (cell_now(cell) < d->until_ns &&
        s3_entry(cell->catalog, d->call.store)->revision == d->revision) {
        cell->env->ops->timer_start(cell->env, timer, POLL_NS);
        return;
    }
    cell->env->ops->timer_stop(cell->env, timer);
    journal("S3 store %s: %s", d->call.store, d->removes ? "removed" : "defined");
    succeed(d);
}

static void committed(struct edit *edit, enum err err)
{
    struct defining *d = (struct defining *)edit;
    if (err != OK) {
        refuse(d, err);
        return;
    }
    d->until_ns = cell_now(edit->cell) + VISIBLE_NS;
    d->timer.fire = answer_when_visible;
    answer_when_visible(&d->timer);
}

/* --- the store --- */

static void go_on(struct defining *d);

static void step_ended(void *ctx, enum err err)
{
    struct defining *d = ctx;
    d->step++;
    if (err == OK || d->edit.cell->stopping)
        go_on(d);
    else
        refuse(d, err);
}

static bool moves(const struct defining *d)
{
    struct s3_store old;
    return s3_find(d->edit.cell, d->call.store, &old) != OK ||
           strcmp(old.endpoint, d->store.endpoint) != 0 ||
           strcmp(old.bucket, d->store.bucket) != 0 || strcmp(old.folder, d->store.folder) != 0;
}

static bool is_skipped(const struct defining *d)
{
    if (*d->step == COMPARE)
        return json_get_true(d->ask->json, "force") || !moves(d);
    if (*d->step == CHOOSE_KEY)
        return !d->is_new && !d->store.encrypted;
    return d->ask->dry_run && (*d->step == PUT_MARKER || *d->step == PUT_PROBE ||
                               *d->step == DELETE_PROBE || *d->step == DELETE_MARKER);
}

static void call_store(struct defining *d)
{
    struct s3_store unencrypted = d->store;
    INVARIANT(*d->step != DELETE_MARKER || (d->removes && d->step[-1] == LIST_ALL)); /* ST3 */
    unencrypted.encrypted = false;
    d->call.op = steps[*d->step].op;
    d->call.body = bytes_from(MARKER_TEXT);
    d->call.offset = 1; /* so that a server without ranges is found out */
    d->call.length = (uint32_t)d->call.body.len - 1;
    snprintf(d->call.key, sizeof d->call.key, "%s", steps[*d->step].key);
    s3_begin(d->edit.cell->s3->client, &d->call, &unencrypted);
}

static void go_on(struct defining *d)
{
    if (d->edit.cell->stopping)
        return; /* the question ends with the process */
    while (is_skipped(d))
        d->step++;
    if (*d->step == CHOOSE_KEY)
        s3_choose_key(&(struct s3_key_choice){d->edit.cell, d->call.store, &d->store, d->key_source,
                                              d->is_new, &d->has_objects, &d->error, step_ended,
                                              d});
    else if (*d->step == COMPARE)
        s3_check_complete(&(struct s3_comparison){d->edit.cell, d->call.store, &d->store, &d->error,
                                                  step_ended, d});
    else if (*d->step != COMMIT)
        call_store(d);
    else if (d->ask->dry_run)
        succeed(d);
    else
        edit_begin(&d->edit);
}

static bool is_exactly(struct bytes bytes, const char *text, size_t len)
{
    return bytes.len == len && memcmp(bytes.data, text, len) == 0;
}

static enum err judge(struct defining *d, enum err err, const struct bucket_answer *answer)
{
    const char *why = answer->why;
    bool only_marker = is_exactly(answer->bytes, MARKER, sizeof MARKER);
    if (err == OK && *d->step == LIST_ALL && (answer->next || (answer->bytes.len && !only_marker)))
        return err_say(&d->error, ERR_BUSY,
                       "The store still has chunks in %.80s/%.300s. Wait until they have moved, or "
                       "are deleted; --force makes them unreadable.",
                       d->store.bucket, d->store.folder);
    if (err == OK &&
        ((*d->step == LIST_MARKER && !only_marker) ||
         (*d->step == GET_MARKER && !is_exactly(answer->bytes, &MARKER_TEXT[1], d->call.length))))
        why = err_text(err = ERR_CORRUPT);
    if (err == ERR_NOENT)
        why = "the marker is not there, so the chunks would not be found either";
    return err == OK ? OK
                     : err_say(&d->error, err, "%.120s does not %s: %s. Nothing was changed.%s",
                               d->store.endpoint, steps[*d->step].verb, why,
                               d->removes ? " --force removes the store without this check." : "");
}

static void answered(struct bucket_call *call, enum err err, const struct bucket_answer *answer)
{
    struct defining *d = OWNER(call, struct defining, call);
    if (err == OK && answer->only_hidden)
        err_say(&d->hides, ERR_ACCES, "%s", answer->why);
    step_ended(d, judge(d, err, answer));
}

/* --- the requests --- */

static enum err take_encryption(struct defining *d)
{
    const json_t *json = d->ask->json, *wish = json_object_get(json, "encrypt");
    const char *given = json_get_string(json, "encryption_key");
    const struct s3_store old = d->store;
    struct s3_store *s = &d->store;
    bool forced = json_get_true(json, "force");
    s->encrypted = wish ? json_is_true(wish) : old.encrypted;
    if (given && (!s->encrypted || !s3_key_parse(bytes_from(given), s->encryption_key)))
        return err_say(
            &d->error, ERR_USAGE,
            "An encryption key has 64 hexadecimal digits, and needs an encrypted store.");
    d->key_source = given            ? S3_KEY_FIXED
                    : !old.encrypted ? S3_KEY_NONE
                    : forced         ? S3_KEY_PREFERRED
                                     : S3_KEY_FIXED;
    if (d->is_new || forced ||
        (s->encrypted == old.encrypted &&
         memcmp(s->encryption_key, old.encryption_key, S3_KEY_BYTES) == 0))
        return OK;
    return err_say(&d->error, ERR_BUSY,
                   "That would change the store's encryption, and make its objects unreadable. Add "
                   "another store, and name it in the volumes' key cold. If this one was defined "
                   "by mistake, use --force.");
}

static enum err take_parts(struct defining *d)
{
    if (json_object_get(d->ask->json, "keys_file") && !d->ask->control) /* ST7 */
        return err_say(&d->error, ERR_ACCES,
                       "The nodes read keys with a session token from their own disks. Run the "
                       "command on a node.");
    enum err err = s3_store_take(d->ask->json, &d->store, &d->error);
    return err == OK ? take_encryption(d) : err;
}

static enum err take_store(struct defining *d, const char *name)
{
    struct cell *cell = d->edit.cell;
    if (!cold_store_sound(name))
        return err_say(&d->error, ERR_USAGE,
                       "The name of a store has up to %u small letters, digits, '-' and '_', and "
                       "begins with a letter or digit.",
                       COLD_STORE_MAX - 1);
    snprintf(d->call.store, sizeof d->call.store, "%s", name);
    d->revision = s3_entry(cell->catalog, name)->revision;
    enum err err = cell_s3_check(cell, name, &d->error);
    if (d->is_new && err == OK)
        return err_say(&d->error, ERR_EXIST, "The store '%s' exists. Change it with: pactfs s3 set",
                       name);
    if (err != (d->is_new ? ERR_NOENT : OK))
        return err;
    d->error.text[0] = '\0';
    (void)s3_find(cell, name, &d->store); /* a new one is left empty */
    err = d->removes ? s3_check_unused(cell->catalog, name, &d->error) : take_parts(d);
    s3_set_folder(cell, name, &d->store);
    return err;
}

static void define(struct ask *ask, const enum step *plan, bool is_new, bool removes)
{
    const char *name = ask_text(ask, "name", RECORD_NAME_MAX);
    if (!name)
        return;
    struct defining *d = ask_edit(sizeof *d, ask, make, committed);
    d->ask = ask;
    d->step = plan;
    d->is_new = is_new;
    d->removes = removes;
    d->call.done = answered;
    enum err err = take_store(d, name);
    if (err == OK)
        go_on(d);
    else
        refuse(d, err);
}

void request_s3_add(struct ask *ask)
{
    static const enum step plan[] = {CHOOSE_KEY, PUT_MARKER,   GET_MARKER, LIST_MARKER,
                                     PUT_PROBE,  DELETE_PROBE, COMMIT};
    define(ask, plan, true, false);
}

void request_s3_set(struct ask *ask)
{
    static const enum step plan[] = {GET_MARKER, CHOOSE_KEY,   PUT_MARKER, LIST_MARKER,
                                     PUT_PROBE,  DELETE_PROBE, COMPARE,    COMMIT};
    define(ask, plan, false, false);
}

void request_s3_remove(struct ask *ask)
{
    /* A change that failed may have left its probe. */
    static const enum step plan[] = {DELETE_PROBE, LIST_ALL, DELETE_MARKER, COMMIT};
    static const enum step forced[] = {COMMIT};
    define(ask, json_get_true(ask->json, "force") ? forced : plan, false, true);
}
