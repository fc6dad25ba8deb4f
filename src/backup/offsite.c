/* SPDX-License-Identifier: MIT
 *
 * offsite.c: see offsite.h.
 */
#include "backup/offsite.h"

#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "backup/progress.h"
#include "core/base/assert.h"
#include "core/base/hex.h"
#include "core/base/roughly.h"
#include "core/base/text.h"
#include "io/s3/client.h"
#include "io/uv/env_uv.h"

#define PULSE_MS        25u
#define QUIET_MS        2000u /* a failure that passes so soon is not worth a message */
#define REMIND_MS       300000u
#define ERRORS_IF_FULL  6u /* answers with status 500 to one object */
#define SCRIPTS         "unpack"
#define AHEAD_FIRST     (UINT64_C(16) << 10) /* a listing needs only the metadata at the start */
#define AHEAD_LEAST     (UINT64_C(128) << 10)
#define AHEAD_FULL      (UINT64_C(8) << 20)
#define AHEAD_INCREMENT (UINT64_C(2) << 20) /* a restore has up to 128 of them open */

STATIC_ASSERT(STORED_KEY_MAX - STORED_FOLDER <= BUCKET_KEY_MAX, "a call takes every key");

struct offsite {
    struct offsite_address address;
    uv_loop_t loop;
    uv_timer_t timer;
    struct env *env;
    struct s3 *s3;
    void (*pulse)(void *ctx);
    void *ctx;
    struct store_error failure;
    enum offsite_fault fault;
    struct text scripts; /* the keys that the last listing had, each with a NUL */
    bool said_hidden;
};

struct exchange {
    struct bucket_call call;
    struct text *bytes, *next; /* get these parts of the answer; may be NULL */
    enum err err;
    struct store_error why;
    bool only_hidden;
    enum offsite_fault fault; /* of the last attempt */
    uint64_t next_message_ms;
    const struct stored *backup; /* these two name the object of a put; NULL: its key is fixed */
    struct stored_object *object;
    const struct offsite_relief *relief;
    uint32_t internal_errors;
};

static enum offsite_fault fault_of(const struct s3_answer *answer)
{
    if (s3_answer_is_full(answer))
        return OFFSITE_FULL;
    if (s3_answer_is(answer, "InvalidObjectState"))
        return OFFSITE_ARCHIVED;
    return answer->status / 100 == 4 && !s3_answer_may_pass(answer) ? OFFSITE_REFUSED
                                                                    : OFFSITE_OUTAGE;
}

static void on_setback(void *ctx, struct bucket_call *call, const struct s3_setback *setback)
{
    const struct offsite *o = ctx;
    struct exchange *x = OWNER(call, struct exchange, call);
    char key[STORED_KEY_MAX], left[48];
    x->fault = fault_of(setback->answer);
    if (x->object) { /* OB5: the attempt may have arrived, or may yet */
        x->object->attempt++;
        snprintf(call->key, sizeof call->key, "%.79s",
                 stored_key(x->backup, x->object, key) + STORED_FOLDER);
    }
    if (x->relief && setback->answer->status == 500 && ++x->internal_errors == ERRORS_IF_FULL)
        x->relief->make_room(x->relief->ctx);
    const uint64_t waited_ms = setback->failing_ms + 1000 * setback->answer->retry_after_s;
    if (!setback->is_repeated || waited_ms < QUIET_MS + x->next_message_ms ||
        setback->failing_ms >= setback->patience_ms)
        return;
    x->next_message_ms = waited_ms + REMIND_MS;
    backup_progress(NULL);
    fprintf(stderr, "waiting: %s: %s; trying again for up to %s\n", o->address.store.endpoint,
            setback->why, time_roughly(setback->patience_ms - setback->failing_ms, left));
}

static void on_timer(uv_timer_t *timer)
{
    const struct offsite *o = timer->data;
    if (o->pulse)
        o->pulse(o->ctx);
}

struct offsite *offsite_open(const struct offsite_address *address, void (*pulse)(void *ctx),
                             void *ctx)
{
    struct offsite *o = zalloc(sizeof *o);
    struct s3_limits limits = s3_limits_of_command();
    limits.send_rate = address->send_rate;
    INVARIANT(!address->store.encrypted); /* the backup's own key does that */
    *o = (struct offsite){.address = *address, .pulse = pulse, .ctx = ctx, .timer.data = o};
    (void)signal(SIGPIPE, SIG_IGN);
    INVARIANT(uv_loop_init(&o->loop) == 0 && env_uv_new(&o->loop, &o->env) == OK);
    INVARIANT(uv_timer_init(&o->loop, &o->timer) == 0);
    INVARIANT(uv_timer_start(&o->timer, on_timer, PULSE_MS, PULSE_MS) == 0);
    o->s3 = s3_open(&(struct s3_options){
        .loop = &o->loop, .env = o->env, .limits = limits, .setback = on_setback, .ctx = o});
    return o;
}

struct offsite *offsite_open_again(const struct offsite *offsite)
{
    return offsite_open(&offsite->address, offsite->pulse, offsite->ctx);
}

static void closed(void *ctx)
{
    ((struct offsite *)ctx)->s3 = NULL;
}

void offsite_close(struct offsite *offsite)
{
    if (!offsite)
        return;
    s3_close(offsite->s3, closed, offsite);
    while (offsite->s3)
        uv_run(&offsite->loop, UV_RUN_ONCE);
    env_uv_free(offsite->env);
    uv_close((uv_handle_t *)&offsite->timer, NULL);
    uv_run(&offsite->loop, UV_RUN_DEFAULT);
    INVARIANT(uv_loop_close(&offsite->loop) == 0);
    text_free(&offsite->scripts);
    free(offsite);
}

const char *offsite_failure(const struct offsite *offsite)
{
    return offsite_fault(offsite) == OFFSITE_SOUND ? NULL : offsite->failure.text;
}

enum offsite_fault offsite_fault(const struct offsite *offsite)
{
    return offsite ? offsite->fault : OFFSITE_SOUND;
}

void offsite_forgive(struct offsite *offsite)
{
    offsite->fault = OFFSITE_SOUND;
}

char *offsite_url(const struct offsite *offsite, const struct stored *backup,
                  char out[OFFSITE_URL_MAX])
{
    const struct offsite_address *address = &offsite->address;
    char name[STORED_KEY_MAX] = "";
    if (backup)
        stored_name(backup, name);
    else if (address->of_one_volume)
        hex_print(address->volume, sizeof address->volume, name);
    snprintf(out, OFFSITE_URL_MAX, "s3://%s/%s%s", address->store.bucket, address->store.folder,
             name);
    return out;
}

/* --- one call --- */

static void answered(struct bucket_call *call, enum err err, const struct bucket_answer *answer)
{
    struct exchange *x = OWNER(call, struct exchange, call);
    x->err = err_say(&x->why, err, "%s", answer->why);
    x->only_hidden = answer->only_hidden;
    if (x->bytes && answer->bytes.len)
        text_add_bytes(x->bytes, answer->bytes.data, answer->bytes.len);
    if (x->next)
        text_clear(x->next);
    if (x->next && answer->next)
        text_add(x->next, "%s", answer->next);
}

static enum err run(struct offsite *o, struct exchange *x, const char *key)
{
    struct s3_store store = o->address.store;
    char url[OFFSITE_URL_MAX];
    const size_t len = strlen(store.folder);
    const int folder = x->call.op == BUCKET_LIST ? 0 : (int)STORED_FOLDER;
    if (offsite_failure(o)) /* OF2 */
        return err_say(&x->why, ERR_FAILED, "%s", o->failure.text);
    INVARIANT(len + STORED_FOLDER < sizeof store.folder);
    snprintf(store.folder + len, sizeof store.folder - len, "%.*s", folder, key);
    snprintf(x->call.key, sizeof x->call.key, "%.79s", key + folder);
    x->call.done = answered;
    x->fault = OFFSITE_OUTAGE;
    uv_update_time(&o->loop);
    s3_begin(o->s3, &x->call, &store);
    while (x->call.impl)
        uv_run(&o->loop, UV_RUN_ONCE);
    if (x->err == OK)
        return OK;
    if (x->call.op == BUCKET_GET && (x->err == ERR_NOENT || x->err == ERR_CORRUPT))
        return ERR_CORRUPT; /* OF1 */
    if (x->call.op == BUCKET_DELETE)
        return ERR_FAILED;
    o->fault = x->fault;
    return err_say(&o->failure, ERR_FAILED, "%.150s at %.80s cannot be %s: %s.",
                   offsite_url(o, NULL, url), store.endpoint,
                   x->call.op == BUCKET_PUT ? "written" : "read", x->why.text);
}

static void take_key(struct offsite *offsite, struct stored_list *list, const char *key)
{
    if (!stored_list_add(list, key) && strlen(key) > STORED_FOLDER &&
        strncmp(key + STORED_FOLDER, SCRIPTS, strlen(SCRIPTS)) == 0)
        text_add_bytes(&offsite->scripts, key, strlen(key) + 1);
}

enum err offsite_list(struct offsite *offsite, struct stored_list *list)
{
    char prefix[STORED_KEY_MAX] = "";
    struct text page = {0}, next = {0};
    enum err err;
    if (offsite->address.of_one_volume)
        bucket_prefix(offsite->address.volume, prefix);
    stored_list_free(list);
    text_clear(&offsite->scripts);
    do {
        struct exchange x = {
            .call = {.op = BUCKET_LIST, .token = next.data}, .bytes = &page, .next = &next};
        text_clear(&page);
        err = run(offsite, &x, prefix);
        struct bytes keys = {(const uint8_t *)page.data, page.len};
        for (const char *key; (key = bucket_next_key(&keys));)
            if (strncmp(key, prefix, strlen(prefix)) == 0)
                take_key(offsite, list, key);
    } while (err == OK && next.len);
    text_free(&page);
    text_free(&next);
    return err;
}

enum err offsite_put(struct offsite *offsite, const struct stored *backup,
                     struct stored_object *object, struct bytes body,
                     const struct offsite_relief *relief)
{
    char key[STORED_KEY_MAX];
    struct exchange x = {.call = {.op = BUCKET_PUT, .body = body},
                         .backup = backup,
                         .object = object,
                         .relief = relief};
    return run(offsite, &x, stored_key(backup, object, key));
}

enum err offsite_put_script(struct offsite *offsite, const char *name, struct bytes text)
{
    char key[STORED_KEY_MAX];
    struct bytes listed = {(const uint8_t *)offsite->scripts.data, offsite->scripts.len};
    INVARIANT(offsite->address.of_one_volume && strncmp(name, SCRIPTS, strlen(SCRIPTS)) == 0);
    bucket_prefix(offsite->address.volume, key);
    snprintf(key + STORED_FOLDER, sizeof key - STORED_FOLDER, "%s", name);
    for (const char *there; (there = bucket_next_key(&listed));)
        if (strcmp(there, key) == 0)
            return OK;
    return run(offsite, &(struct exchange){.call = {.op = BUCKET_PUT, .body = text}}, key);
}

enum err offsite_delete(struct offsite *offsite, const struct stored *backup, enum stored_kind kind,
                        struct store_error *error)
{
    char key[STORED_KEY_MAX], url[OFFSITE_URL_MAX];
    for (uint32_t i = backup->object_count; i-- > 0;) { /* OF3: commits are the last kinds */
        struct exchange x = {.call.op = BUCKET_DELETE};
        if (kind != STORED_KINDS && kind != backup->objects[i].kind)
            continue;
        if (run(offsite, &x, stored_key(backup, &backup->objects[i], key)) != OK)
            return err_say(error, ERR_FAILED, "%.200s cannot be deleted: %s.",
                           offsite_url(offsite, backup, url), x.why.text);
        if (x.only_hidden && !offsite->said_hidden)
            fprintf(stderr,
                    "pactfs: warning: deleted backups stay as hidden versions, so let a lifecycle "
                    "rule expire noncurrent versions: %s\n",
                    x.why.text);
        offsite->said_hidden |= x.only_hidden;
    }
    return OK;
}

/* --- reading a backup --- */

struct download {
    struct archive_input input;
    struct offsite *offsite;
    const struct stored *backup;
    const struct stored_object *checkpoint; /* is read in place of the parts; or NULL */
    struct text window;
    uint64_t window_at, ahead;
};

static uint64_t smaller(uint64_t a, uint64_t b)
{
    return a < b ? a : b;
}

/* Reads further ahead for as long as the reads are sequential. */
static enum err move_window(struct download *d, uint64_t offset)
{
    char key[STORED_KEY_MAX];
    struct stored_object object;
    if (d->checkpoint)
        object = *d->checkpoint;
    else if (!stored_part_at(d->backup, offset, &object))
        return ERR_CORRUPT; /* OF1 */
    const uint64_t start = d->checkpoint ? 0 : object.offset;
    const uint64_t end = smaller(start + object.length, d->input.size);
    const bool sequential = d->window.len && offset == d->window_at + d->window.len;
    d->ahead = sequential ? smaller(4 * d->ahead, d->backup->base ? AHEAD_INCREMENT : AHEAD_FULL)
               : offset >= AHEAD_FIRST ? AHEAD_LEAST
                                       : AHEAD_FIRST;
    d->window_at = offset;
    text_clear(&d->window);
    struct exchange x = {.call = {.op = BUCKET_GET,
                                  .offset = (uint32_t)(offset - start),
                                  .length = (uint32_t)smaller(d->ahead, end - offset)},
                         .bytes = &d->window};
    return run(d->offsite, &x, stored_key(d->backup, &object, key));
}

static enum err download_read(struct archive_input *input, uint64_t offset, uint8_t *into,
                              size_t *len)
{
    struct download *d = OWNER(input, struct download, input);
    INVARIANT(offset < input->size);
    bool has = offset >= d->window_at && offset - d->window_at < d->window.len;
    enum err err = has ? OK : move_window(d, offset);
    if (err != OK)
        return err;
    *len = (size_t)smaller(*len, d->window_at + d->window.len - offset);
    memcpy(into, d->window.data + (offset - d->window_at), *len);
    return OK;
}

static void download_close(struct archive_input *input)
{
    struct download *d = OWNER(input, struct download, input);
    text_free(&d->window);
    free(d);
}

static struct download *download_new(struct offsite *offsite, const struct stored *backup,
                                     uint64_t size)
{
    struct download *d = zalloc(sizeof *d);
    *d = (struct download){
        .input = {size, download_read, download_close}, .offsite = offsite, .backup = backup};
    return d;
}

enum err offsite_read(struct offsite *offsite, const struct stored *backup, uint64_t size,
                      struct seal_secret *secret, struct archive **out)
{
    return archive_open_input(&download_new(offsite, backup, size)->input, secret, out);
}

enum err offsite_read_checkpoint(struct offsite *offsite, const struct stored *backup,
                                 uint64_t size, struct seal_secret *secret, struct archive **out)
{
    const struct stored_object *checkpoint = stored_last(backup, STORED_CHECKPOINT, size);
    if (!checkpoint || checkpoint->offset != size)
        return ERR_CORRUPT;
    struct download *d = download_new(offsite, backup, checkpoint->length);
    d->checkpoint = checkpoint;
    return archive_open_input(&d->input, secret, out);
}
