/* SPDX-License-Identifier: MIT
 *
 * offsite.c: see offsite.h.
 */
#include "backup/offsite.h"

#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "core/base/assert.h"
#include "core/base/hex.h"
#include "core/base/text.h"
#include "io/s3/client.h"
#include "io/uv/env_uv.h"

#define PULSE_MS        25u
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
    bool said_hidden;
};

struct exchange {
    struct bucket_call call;
    struct text *bytes, *next; /* get these parts of the answer; may be NULL */
    enum err err;
    struct store_error why;
    bool only_hidden;
};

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
    struct s3_limits limits = s3_limits_default();
    limits.attempts = 9; /* a node would call again later, but a backup has to start over */
    limits.stall_s = 30;
    limits.patience_ms = 120000;
    INVARIANT(!address->store.encrypted); /* the backup's own key does that */
    *o = (struct offsite){.address = *address, .pulse = pulse, .ctx = ctx, .timer.data = o};
    (void)signal(SIGPIPE, SIG_IGN);
    INVARIANT(uv_loop_init(&o->loop) == 0 && env_uv_new(&o->loop, &o->env) == OK);
    INVARIANT(uv_timer_init(&o->loop, &o->timer) == 0);
    INVARIANT(uv_timer_start(&o->timer, on_timer, PULSE_MS, PULSE_MS) == 0);
    o->s3 = s3_open(&(struct s3_options){.loop = &o->loop, .env = o->env, .limits = limits});
    return o;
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
    free(offsite);
}

const char *offsite_failure(const struct offsite *offsite)
{
    return offsite && offsite->failure.text[0] ? offsite->failure.text : NULL;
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
    uv_update_time(&o->loop);
    s3_begin(o->s3, &x->call, &store);
    while (x->call.impl)
        uv_run(&o->loop, UV_RUN_ONCE);
    if (x->err == OK)
        return OK;
    if (x->call.op == BUCKET_GET && (x->err == ERR_NOENT || x->err == ERR_CORRUPT))
        return ERR_CORRUPT; /* OF1 */
    return err_say(x->call.op == BUCKET_DELETE ? NULL : &o->failure, ERR_FAILED,
                   "%.150s at %.80s cannot be %s: %s.", offsite_url(o, NULL, url), store.endpoint,
                   x->call.op == BUCKET_PUT ? "written" : "read", x->why.text);
}

enum err offsite_list(struct offsite *offsite, struct stored_list *list)
{
    char prefix[STORED_KEY_MAX] = "";
    struct text page = {0}, next = {0};
    enum err err;
    if (offsite->address.of_one_volume)
        bucket_prefix(offsite->address.volume, prefix);
    stored_list_free(list);
    do {
        struct exchange x = {
            .call = {.op = BUCKET_LIST, .token = next.data}, .bytes = &page, .next = &next};
        text_clear(&page);
        err = run(offsite, &x, prefix);
        struct bytes keys = {(const uint8_t *)page.data, page.len};
        for (const char *key; (key = bucket_next_key(&keys));)
            if (strncmp(key, prefix, strlen(prefix)) == 0)
                stored_list_add(list, key);
    } while (err == OK && next.len);
    text_free(&page);
    text_free(&next);
    return err;
}

enum err offsite_put(struct offsite *offsite, const char *key, struct bytes body)
{
    return run(offsite, &(struct exchange){.call = {.op = BUCKET_PUT, .body = body}}, key);
}

enum err offsite_delete(struct offsite *offsite, const struct stored *backup,
                        struct store_error *error)
{
    char key[STORED_KEY_MAX], url[OFFSITE_URL_MAX];
    struct exchange x = {.call.op = BUCKET_DELETE};
    enum err err = backup->size ? run(offsite, &x, stored_commit_key(backup, key)) : OK; /* OF3 */
    for (uint32_t part = backup->part_end; err == OK && part-- > 0;)
        err = run(offsite, &x, stored_part_key(backup, part, key));
    if (err != OK)
        return err_say(error, err, "%.200s cannot be deleted: %s.",
                       offsite_url(offsite, backup, url), x.why.text);
    if (x.only_hidden && !offsite->said_hidden)
        fprintf(stderr,
                "pactfs: warning: deleted backups stay as hidden versions, so let a lifecycle rule "
                "expire noncurrent versions: %s\n",
                x.why.text);
    offsite->said_hidden |= x.only_hidden;
    return OK;
}

/* --- reading a backup --- */

struct download {
    struct archive_input input;
    struct offsite *offsite;
    struct stored backup;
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
    const uint32_t part = stored_part_at(offset);
    const uint64_t end = smaller(stored_part_start(part + 1), d->backup.size);
    const bool sequential = d->window.len && offset == d->window_at + d->window.len;
    d->ahead = sequential ? smaller(4 * d->ahead, d->backup.base ? AHEAD_INCREMENT : AHEAD_FULL)
                          : AHEAD_LEAST;
    d->window_at = offset;
    text_clear(&d->window);
    struct exchange x = {.call = {.op = BUCKET_GET,
                                  .offset = (uint32_t)(offset - stored_part_start(part)),
                                  .length = (uint32_t)smaller(d->ahead, end - offset)},
                         .bytes = &d->window};
    return run(d->offsite, &x, stored_part_key(&d->backup, part, key));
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

enum err offsite_read(struct offsite *offsite, const struct stored *backup,
                      struct seal_secret *secret, struct archive **out)
{
    struct download *d = zalloc(sizeof *d);
    *d = (struct download){.input = {backup->size, download_read, download_close},
                           .offsite = offsite,
                           .backup = *backup};
    return archive_open_input(&d->input, secret, out);
}
