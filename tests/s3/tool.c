/* SPDX-License-Identifier: MIT
 *
 * tool.c: one call of the S3 client, with short pauses and pages of two keys, for client_test.py.
 *
 *     s3_tool STORE STALL_S put|get|delete|list KEY [OFFSET LENGTH]
 *
 * STORE is JSON. The body comes from standard input. Data and keys go to standard output, and the
 * error's name and sentence to standard error.
 */
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "core/base/assert.h"
#include "core/base/text.h"
#include "io/s3/client.h"
#include "io/uv/env_uv.h"

static struct s3 *s3;
static struct s3_store store;
static uv_loop_t loop;
static enum err result;

static enum err find(void *ctx, const char *name, struct s3_store *out)
{
    (void)ctx;
    *out = store;
    return strcmp(name, "test") == 0 ? OK : ERR_NOENT;
}

static void closed(void *ctx)
{
    uv_stop(ctx);
}

static void done(struct bucket_call *call, enum err err, const struct bucket_answer *answer)
{
    result = err;
    if (err != OK)
        fprintf(stderr, "%s: %s\n", err_name(err), answer->why);
    else if (answer->only_hidden)
        printf("hidden: %s\n", answer->why);
    else if (answer->bytes.len && (call->op == BUCKET_GET || call->op == BUCKET_LIST))
        fwrite(answer->bytes.data, 1, answer->bytes.len, stdout);
    call->token = answer->next;
    if (answer->next)
        s3_buckets(s3)->begin(s3_buckets(s3), call);
    else
        s3_close(s3, closed, &loop);
}

int main(int argc, char **argv)
{
    static const char *const ops[] = {"put", "get", "delete", "list"};
    static struct text body;
    static struct s3_options options = {.loop = &loop, .find = find};
    struct bucket_call call = {.store = "test", .done = done};
    char piece[65536];
    INVARIANT(argc == 5 || argc == 7);
    INVARIANT(s3_store_decode(bytes_from(argv[1]), &store));
    snprintf(store.folder, sizeof store.folder, "in/");
    while (call.op < BUCKET_LIST && strcmp(ops[call.op], argv[3]) != 0)
        call.op++;
    for (size_t got; call.op == BUCKET_PUT && (got = fread(piece, 1, sizeof piece, stdin));)
        text_add_bytes(&body, piece, got);
    call.body = (struct bytes){(const uint8_t *)body.data, body.len};
    snprintf(call.key, sizeof call.key, "%s", argv[4]);
    call.offset = argc == 7 ? (uint32_t)strtoul(argv[5], NULL, 10) : 0;
    call.length = argc == 7 ? (uint32_t)strtoul(argv[6], NULL, 10) : 0;
    signal(SIGPIPE, SIG_IGN);
    INVARIANT(uv_loop_init(&loop) == 0 && env_uv_new(&loop, &options.env) == OK);
    options.limits = (struct s3_limits){.attempts = 4,
                                        .pause_ms = 2,
                                        .stall_s = (uint32_t)strtoul(argv[2], NULL, 10),
                                        .page_keys = 2};
    s3 = s3_open(&options);
    s3_buckets(s3)->begin(s3_buckets(s3), &call);
    uv_run(&loop, UV_RUN_DEFAULT);
    return result != OK;
}
