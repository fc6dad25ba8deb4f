/* SPDX-License-Identifier: MIT
 *
 * tool.c: a cell from its own functions, without the command; and peers that do what they must not.
 *
 *   tool init HOME LISTEN NAME          tool join HOME CODE LISTEN|- NAME
 *   tool call HOME CERTIFICATE ADDRESS JSON
 *   tool strange CA_CERTIFICATE ADDRESS JSON        without a certificate
 *   tool certify HOME NAME SECONDS AUTHORITY_HOME
 *       another certificate for HOME/tls/NAME.key, like the old one, that is good for so long
 *   tool renew HOME NAME ADDRESS
 *       asks for another certificate for HOME/tls/NAME.key, and does not say whose machine it is
 *       on; prints the answer
 *   tool records HOME COUNT CONTRACT
 *       while the node is off: writes the records of volumes v0000, v0001, ... into its registry,
 *       whose copies are on nodes that are not there
 *   tool send HOME CERTIFICATE [N@]ADDRESS VOLUME WHAT [UID]
 *       sends one thing to node N (default: 1) at ADDRESS, and prints what
 *       comes of it: the kind of the answer and its error, "lost", or "nothing"
 */
#include <jansson.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <time.h>
#include <uv.h>

#include "core/base/assert.h"
#include "core/registry/records.h"
#include "core/wire/message.h"
#include "io/registry/embedded.h"
#include "io/tls/transport.h"
#include "node/cell/cell.h"
#include "node/cell/machines/setup.h"

#define SILENCE_MS 700

static int outcome(enum err err, const struct store_error *error)
{
    if (err == OK)
        return 0;
    printf("%s: %s\n", err_name(err), error->text);
    return 1;
}

static int init(char **words)
{
    struct store_error error = {""};
    struct setup_made made;
    struct setup_init options = {
        .home = words[0], .listen = words[1], .name = strcmp(words[2], "-") == 0 ? NULL : words[2]};
    return outcome(setup_init(&options, &made, &error), &error);
}

static int join(char **words)
{
    struct store_error error = {""};
    struct setup_made made;
    struct setup_join options = {.home = words[0],
                                 .code = words[1],
                                 .listen = strcmp(words[2], "-") == 0 ? NULL : words[2],
                                 .name = strcmp(words[3], "-") == 0 ? NULL : words[3],
                                 .timeout_ms = 30000};
    return outcome(setup_join(&options, &made, &error), &error);
}

static int call(char **words)
{
    struct store_error error = {""};
    char tls[4096], *answer = NULL;
    const char *addresses[] = {words[2], NULL};
    snprintf(tls, sizeof tls, "%s/tls", words[0]);
    struct transport_call question = {.dir = tls,
                                      .name = words[1],
                                      .addresses = addresses,
                                      .text = words[3],
                                      .timeout_ms = 10000};
    enum err err = transport_call(&question, &answer, &error);
    if (answer)
        printf("%s\n", answer);
    free(answer);
    return outcome(err, &error);
}

static int strange(char **words)
{
    struct store_error error = {""};
    uint8_t fingerprint[32];
    char *answer = NULL;
    const char *addresses[] = {words[1], NULL};
    enum err err = authority_fingerprint(words[0], fingerprint, &error);
    struct transport_call question = {
        .fingerprint = fingerprint, .addresses = addresses, .text = words[2], .timeout_ms = 10000};
    if (err == OK)
        err = transport_call(&question, &answer, &error);
    if (answer)
        printf("%s\n", answer);
    free(answer);
    return outcome(err, &error);
}

/* --- one message --- */

struct sender {
    uv_loop_t loop;
    uv_timer_t silence;
    struct transport *transport;
    struct net *net;
    struct arena arena;
    uint8_t volume[16];
    const char *what;
    uint32_t node, uid;
    uint64_t session, number, ino;
    unsigned replies;
};

static void send_message(struct sender *sender, struct message *message)
{
    memcpy(message->volume, sender->volume, sizeof message->volume);
    arena_reset(&sender->arena);
    enum err err = wire_send(sender->net, sender->node, message, NULL, 0, &sender->arena);
    if (err != OK)
        printf("not sent: %s\n", err_name(err));
}

static void request(struct sender *sender)
{
    struct message message = {.kind = MESSAGE_REQUEST,
                              .session = sender->session,
                              .number = sender->number,
                              .slot = 0,
                              .serial = 1};
    message.request.op = (struct fs_op){.code = FS_MKDIR, .ino = FS_ROOT_INO, .mode = 0755};
    message.request.op.name = (struct bytes){(const uint8_t *)"once", 4};
    message.request.op.cred = (struct fs_cred){
        .uid = sender->uid, .gid = sender->uid, .checked = strcmp(sender->what, "checked") == 0};
    send_message(sender, &message);
}

static void send_raw(struct sender *sender)
{
    char rubbish[64];
    memset(rubbish, 'x', sizeof rubbish);
    struct env_iov piece = {rubbish, sizeof rubbish};
    sender->net->ops->send(sender->net, sender->node, &piece, 1);
}

/* A call as release 0.5 sends it. */
static void send_old_call(struct sender *sender)
{
    const struct message call = {
        .kind = MESSAGE_CALL, .serial = 1, .call.text = bytes_from("{\"request\":\"nodes\"}")};
    const struct bytes sent = wire_encode(&call, &sender->arena);
    uint8_t *bytes = arena_copy(&sender->arena, sent.data, sent.len);
    bytes[4] = WIRE_OLDEST - 1;
    sender->net->ops->send(sender->net, sender->node, &(struct env_iov){bytes, sent.len}, 1);
}

static void begin(struct sender *sender)
{
    static const struct {
        const char *what;
        enum message_kind kind;
    } kinds[] = {{"heartbeat", MESSAGE_HEARTBEAT},
                 {"record", MESSAGE_RECORD},
                 {"ack", MESSAGE_ACK},
                 {"flush", MESSAGE_FLUSH},
                 {"join", MESSAGE_JOIN},
                 {"fetch", MESSAGE_FETCH},
                 {"take_over", MESSAGE_TAKE_OVER},
                 {"resign", MESSAGE_RESIGN},
                 {"answer", MESSAGE_ANSWER},
                 {"where", MESSAGE_WHERE},
                 {"chunk", MESSAGE_CHUNK_REQUEST},
                 {"loan", MESSAGE_CHUNK_LOAN}};
    for (size_t i = 0; i < sizeof kinds / sizeof *kinds; i++)
        if (strcmp(sender->what, kinds[i].what) == 0) {
            struct message message = {.kind = kinds[i].kind, .serial = 1};
            const struct view view = {.number = 1000, .primary = 1, .count = 1, .members = {1}};
            if (message.kind == MESSAGE_HEARTBEAT)
                message.heartbeat = (struct message_heartbeat){.view = view, .sent_ns = 1};
            if (message.kind == MESSAGE_TAKE_OVER)
                message.take_over.view = view;
            send_message(sender, &message);
            return;
        }
    if (strcmp(sender->what, "old") == 0) {
        send_old_call(sender);
        return;
    }
    if (strcmp(sender->what, "rubbish") == 0) {
        send_raw(sender);
        return;
    }
    struct message message = {.kind = MESSAGE_OPEN, .serial = uv_hrtime()}; /* a new session */
    send_message(sender, &message);
}

static void finish(struct sender *sender)
{
    fflush(stdout);
    (void)sender;
    _Exit(0);
}

static void silent(uv_timer_t *timer)
{
    printf("nothing\n");
    finish(timer->data);
}

/* `replay`: the same request once more; both answers have to be the same. */
static void replied(struct sender *sender, const struct message *message)
{
    sender->replies++;
    if (strcmp(sender->what, "replay") != 0 || message->err != OK) {
        printf("reply %s\n", message->err == OK ? "OK" : err_name(message->err));
        finish(sender);
    }
    if (sender->replies == 1) {
        sender->ino = message->reply.result.attr.ino;
        request(sender);
        return;
    }
    printf("%s\n", message->reply.result.attr.ino == sender->ino ? "the same" : "another");
    finish(sender);
}

static void deliver(void *ctx, uint32_t from, struct bytes bytes)
{
    struct sender *sender = ctx;
    struct message message;
    struct arena arena;
    (void)from;
    arena_init(&arena);
    if (wire_decode(bytes, &arena, &message) != OK) {
        printf("not a message\n");
        finish(sender);
    }
    if (message.kind == MESSAGE_OPENED && message.err == OK) {
        sender->session = message.session;
        sender->number = message.number;
        request(sender);
    } else if (message.kind == MESSAGE_REPLY) {
        replied(sender, &message);
    } else if (message.kind == MESSAGE_ANSWER) {
        printf("%.*s\n", (int)message.call.text.len, (const char *)message.call.text.data);
        finish(sender);
    } else {
        printf("%s\n", message_kind_name(message.kind));
        finish(sender);
    }
    arena_free(&arena);
}

static void lost(void *ctx, uint32_t peer)
{
    (void)peer;
    printf("lost\n");
    finish(ctx);
}

static int send_one(char **words, int count)
{
    struct store_error error = {""};
    struct sender *sender = calloc(1, sizeof *sender);
    char tls[4096];
    INVARIANT(sender && uv_loop_init(&sender->loop) == 0);
    snprintf(tls, sizeof tls, "%s/tls", words[0]);
    arena_init(&sender->arena);
    sender->what = words[4];
    sender->uid = count > 5 ? (uint32_t)strtoul(words[5], NULL, 10) : 0;
    if (!record_uuid(words[3], sender->volume))
        return 2;
    struct transport_options options = {
        .loop = &sender->loop, .dir = tls, .name = words[1], .lost = lost, .ctx = sender};
    if (transport_open(&options, &sender->transport, &error) != OK)
        return outcome(ERR_IO, &error);
    sender->net = transport_net(sender->transport);
    sender->net->ops->listen(sender->net, deliver, sender);
    const char *at = strchr(words[2], '@');
    sender->node = at ? (uint32_t)strtoul(words[2], NULL, 10) : 1;
    transport_place(sender->transport, sender->node, at ? at + 1 : words[2]);
    sender->silence.data = sender;
    uv_timer_init(&sender->loop, &sender->silence);
    uv_timer_start(&sender->silence, silent, SILENCE_MS, 0);
    begin(sender);
    return uv_run(&sender->loop, UV_RUN_DEFAULT);
}

static int certify(char **words)
{
    struct store_error error = {""};
    struct identity identity;
    char tls[4096], authority[4096], path[4200], *request = NULL, *certificate = NULL;
    snprintf(tls, sizeof tls, "%s/tls", words[0]);
    snprintf(authority, sizeof authority, "%s/tls", words[3]);
    snprintf(path, sizeof path, "%s/%s.crt", tls, words[1]);
    enum err err = identity_load(path, &identity, &error);
    identity.serial = 0;
    identity.not_after = (int64_t)time(NULL) + strtol(words[2], NULL, 10);
    if (err == OK)
        err = identity_request(tls, words[1], &request, &error);
    if (err == OK)
        err = authority_sign(authority, request, &identity, &certificate, &error);
    if (err == OK)
        err = identity_keep(tls, words[1], certificate, &error);
    free(request);
    free(certificate);
    return outcome(err, &error);
}

static int renew(char **words)
{
    struct store_error error = {""};
    char tls[4096], path[4200], old[16384] = "", *request = NULL, *answer = NULL;
    const char *addresses[] = {words[2], NULL};
    snprintf(tls, sizeof tls, "%s/tls", words[0]);
    snprintf(path, sizeof path, "%s/%s.crt", tls, words[1]);
    FILE *file = fopen(path, "re");
    INVARIANT(file && fread(old, 1, sizeof old - 1, file) > 0 && fclose(file) == 0);
    enum err err = identity_request(tls, words[1], &request, &error);
    json_t *json =
        json_pack("{s:s, s:s, s:s}", "request", "renew", "pem", request, "certificate", old);
    char *text = json_dumps(json, 0);
    const struct transport_call question = {
        .dir = tls, .name = words[1], .addresses = addresses, .text = text, .timeout_ms = 10000};
    if (err == OK)
        err = transport_call(&question, &answer, &error);
    if (err == OK)
        puts(answer);
    free(answer);
    free(text);
    json_decref(json);
    free(request);
    return outcome(err, &error);
}

/* --- records of volumes --- */

#define AT_ONCE (REGISTRY_CHANGES_MAX / 2) /* volumes of one change: each has two keys */

static void written(struct registry_change *change)
{
    INVARIANT(change->err == OK);
    uv_stop(change->ctx);
}

static void write_records(struct registry *registry, uv_loop_t *loop, unsigned first,
                          const char *contract)
{
    static char keys[2 * AT_ONCE][REGISTRY_KEY_MAX + 1], uuids[AT_ONCE][33];
    struct registry_write writes[2 * AT_ONCE];
    struct arena arena;
    arena_init(&arena);
    for (unsigned i = 0; i < AT_ONCE; i++) {
        unsigned number = first + i;
        struct record_volume record = {
            .replica_count = 2, .replicas = {8, 9}, .created = 1, .made_by = 1};
        record.identity.created = 1;
        memcpy(record.identity.uuid, &number, sizeof number);
        record.identity.uuid[15] = 1;
        record.contract = bytes_from(contract);
        snprintf(record.name, sizeof record.name, "v%04u", number);
        record_key_uuid(keys[2 * i], "volume", record.identity.uuid);
        record_key_text(keys[2 * i + 1], "name", record.name);
        record_uuid_print(record.identity.uuid, uuids[i]);
        writes[2 * i] = (struct registry_write){.key = keys[2 * i],
                                                .value = record_encode_volume(&record, &arena)};
        writes[2 * i + 1] =
            (struct registry_write){.key = keys[2 * i + 1], .value = bytes_from(uuids[i])};
    }
    struct registry_change change = {
        .writes = writes, .write_count = 2 * AT_ONCE, .done = written, .ctx = loop};
    registry->ops->change(registry, &change);
    uv_run(loop, UV_RUN_DEFAULT);
    arena_free(&arena);
}

static void closed(void *ctx)
{
    uv_stop(ctx);
}

static int records(char **words)
{
    struct store_error error = {""};
    struct registry *registry;
    char dir[4096];
    uv_loop_t loop;
    unsigned count = (unsigned)strtoul(words[1], NULL, 10);
    INVARIANT(uv_loop_init(&loop) == 0);
    snprintf(dir, sizeof dir, "%s/registry", words[0]);
    enum err err = registry_embedded_open(&loop, dir, &registry, &error);
    for (unsigned i = 0; err == OK && i < count; i += AT_ONCE)
        write_records(registry, &loop, i, words[2]);
    if (err == OK) {
        registry_embedded_close(registry, closed, &loop);
        uv_run(&loop, UV_RUN_DEFAULT);
    }
    return outcome(err, &error);
}

int main(int count, char **words)
{
    if (count == 5 && strcmp(words[1], "records") == 0)
        return records(words + 2);
    if (count == 5 && strcmp(words[1], "init") == 0)
        return init(words + 2);
    if (count == 6 && strcmp(words[1], "join") == 0)
        return join(words + 2);
    if (count == 6 && strcmp(words[1], "call") == 0)
        return call(words + 2);
    if (count == 5 && strcmp(words[1], "strange") == 0)
        return strange(words + 2);
    if (count == 6 && strcmp(words[1], "certify") == 0)
        return certify(words + 2);
    if (count == 5 && strcmp(words[1], "renew") == 0)
        return renew(words + 2);
    if (count >= 7 && strcmp(words[1], "send") == 0)
        return send_one(words + 2, count - 2);
    fprintf(stderr, "tool: not understood\n");
    return 2;
}
