/* SPDX-License-Identifier: MIT
 *
 * define.c: adding, changing and removing a store. Each is some calls to the store, and then one
 * change of the registry. See ST2 and ST3 of s3.h.
 */
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "io/json.h"
#include "node/cell/s3/private.h"

#define MARKER      "marker"
#define MARKER_TEXT "PactFS keeps chunks in this folder. Do not change, expire or archive them.\n"
#define POLL_NS     (2 * CELL_MS)
#define VISIBLE_NS  (1000 * CELL_MS) /* for a change to come back through the watch */

enum step {
    PUT_MARKER,
    GET_MARKER,
    LIST_MARKER,
    DELETE_NOTHING,
    LIST_ALL,
    DELETE_MARKER,
    COMPARE,
    COMMIT
};

static const struct {
    enum bucket_op op;
    const char *key, *verb;
} steps[] = {[PUT_MARKER] = {BUCKET_PUT, MARKER, "store an object"},
             [GET_MARKER] = {BUCKET_GET, MARKER, "return its marker object"},
             [LIST_MARKER] = {BUCKET_LIST, MARKER, "list its objects"},
             [DELETE_NOTHING] = {BUCKET_DELETE, "probe", "delete an object"},
             [LIST_ALL] = {BUCKET_LIST, "", "list its objects"},
             [DELETE_MARKER] = {BUCKET_DELETE, MARKER, "delete an object"}};

struct defining {
    struct edit edit; /* first */
    struct ask *ask;
    const enum step *step; /* the next */
    bool removes;
    struct s3_store store;
    struct bucket_call call; /* has the store's name */
    uint64_t revision;       /* that the change replaces */
    struct store_error error;
    struct env_timer timer;
    uint64_t until_ns;
};

/* --- the registry --- */

static enum err check_unnamed(struct defining *d)
{
    for (const struct cell_volume *v = d->edit.cell->volumes; v; v = v->next)
        if (s3_is_named(v, d->call.store))
            return err_say(&d->error, ERR_BUSY, "The volume '%s' has cold = s3(%s). %s",
                           v->record.name, d->call.store,
                           v->record.deleted
                               ? "It can be restored for a day after its deletion; wait for that."
                               : "Give it another value, and wait until its chunks have moved.");
    return OK;
}

static enum err make(struct edit *edit)
{
    struct defining *d = (struct defining *)edit;
    char key[REGISTRY_KEY_MAX + 1];
    INVARIANT(*d->step == COMMIT); /* ST2, ST3: the store has passed every step */
    if (s3_entry(edit->cell, d->call.store)->revision != d->revision)
        return err_say(&d->error, ERR_CONFLICT, "Somebody else has changed the store meanwhile.");
    snprintf(key, sizeof key, STORE_KEYS "%s", d->call.store);
    edit_expect(edit, key, d->revision);
    if (d->removes) {
        edit_delete(edit, key);
        return check_unnamed(d); /* ST3 */
    }
    json_t *json = s3_store_json(&d->store, true);
    char *text = allocated(json_dumps(json, JSON_COMPACT));
    edit_put_text(edit, key, text);
    free(text);
    json_decref(json);
    return OK;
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
    ask_finish(d->ask,
               json_pack("{s:b, s:s, s:s, s:s, s:s}", "ok", 1, "name", d->call.store, "endpoint",
                         d->store.endpoint, "bucket", d->store.bucket, "folder", d->store.folder));
    free(d);
}

/* The user's next command may name the store. */
static void answer_when_visible(struct env_timer *timer)
{
    struct defining *d = OWNER(timer, struct defining, timer);
    struct cell *cell = d->edit.cell;
    if (cell_now(cell) < d->until_ns && s3_entry(cell, d->call.store)->revision == d->revision) {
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
    return d->ask->dry_run &&
           (*d->step == PUT_MARKER || *d->step == DELETE_NOTHING || *d->step == DELETE_MARKER);
}

static void go_on(struct defining *d)
{
    if (d->edit.cell->stopping)
        return; /* the question ends with the process */
    while (is_skipped(d))
        d->step++;
    if (*d->step == COMPARE) {
        s3_check_complete(&(struct s3_comparison){d->edit.cell, d->call.store, &d->store, &d->error,
                                                  step_ended, d});
        return;
    }
    if (*d->step == COMMIT) {
        if (d->ask->dry_run)
            succeed(d);
        else
            edit_begin(&d->edit);
        return;
    }
    INVARIANT(*d->step != DELETE_MARKER || (d->removes && d->step[-1] == LIST_ALL)); /* ST3 */
    d->call.op = steps[*d->step].op;
    d->call.body = bytes_from(MARKER_TEXT);
    d->call.offset = 1; /* so that a server without ranges is found out */
    d->call.length = (uint32_t)d->call.body.len - 1;
    snprintf(d->call.key, sizeof d->call.key, "%s", steps[*d->step].key);
    s3_begin(d->edit.cell->s3->client, &d->call, &d->store);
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
                               d->removes ? " --force removes the store without looking." : "");
}

static void answered(struct bucket_call *call, enum err err, const struct bucket_answer *answer)
{
    struct defining *d = OWNER(call, struct defining, call);
    step_ended(d, judge(d, err, answer));
}

/* --- the requests --- */

static enum err take_store(struct defining *d, const char *name, bool is_new)
{
    struct cell *cell = d->edit.cell;
    if (!cold_store_sound(name))
        return err_say(&d->error, ERR_USAGE,
                       "The name of a store has up to %u small letters, digits, '-' and '_', and "
                       "begins with a letter or digit.",
                       COLD_STORE_MAX - 1);
    snprintf(d->call.store, sizeof d->call.store, "%s", name);
    d->revision = s3_entry(cell, name)->revision;
    enum err err = cell_s3_check(cell, name, &d->error);
    if (is_new && err == OK)
        return err_say(&d->error, ERR_EXIST, "The store '%s' exists. Change it with: pactfs s3 set",
                       name);
    if (err != (is_new ? ERR_NOENT : OK))
        return err;
    d->error.text[0] = '\0';
    (void)s3_find(cell, name, &d->store); /* a new one is left empty */
    err = d->removes ? check_unnamed(d) : s3_store_take(d->ask->json, &d->store, &d->error);
    s3_set_folder(cell, name, &d->store);
    return err;
}

static void define(struct ask *ask, const enum step *plan, bool is_new, bool removes)
{
    const char *name = ask_text(ask, "name", RECORD_NAME_MAX);
    if (!name)
        return;
    struct defining *d = edit_new_awaited(sizeof *d, ask->cell, make, committed);
    d->ask = ask;
    d->step = plan;
    d->removes = removes;
    d->call.done = answered;
    enum err err = take_store(d, name, is_new);
    if (err == OK)
        go_on(d);
    else
        refuse(d, err);
}

void request_s3_add(struct ask *ask)
{
    static const enum step plan[] = {PUT_MARKER, GET_MARKER, LIST_MARKER, DELETE_NOTHING, COMMIT};
    define(ask, plan, true, false);
}

void request_s3_set(struct ask *ask)
{
    static const enum step plan[] = {GET_MARKER,     PUT_MARKER, LIST_MARKER,
                                     DELETE_NOTHING, COMPARE,    COMMIT};
    define(ask, plan, false, false);
}

void request_s3_remove(struct ask *ask)
{
    static const enum step plan[] = {LIST_ALL, DELETE_MARKER, COMMIT}, forced[] = {COMMIT};
    define(ask, json_get_true(ask->json, "force") ? forced : plan, false, true);
}
