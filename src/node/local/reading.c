/* SPDX-License-Identifier: MIT
 *
 * reading.c: see reading.h.
 */
#include "node/local/reading.h"

#include <openssl/evp.h>
#include <stdlib.h>
#include <string.h>

#include "core/fs/snapshots.h"
#include "core/replica/ancestry.h"
#include "core/replica/changes.h"
#include "core/store/snapshots.h"
#include "core/wire/message.h"
#include "io/json.h"
#include "node/local/node_private.h"

#define UNUSED_NS UINT64_C(60000000000)

struct reading {
    struct reading *next;
    uint64_t txn, used_ns;
    struct stamp at;
    struct store_pin pin;
};

/* One request on its way. */
struct asked {
    struct request request; /* first: it is cast back */
    struct node *node;
    struct control_peer *peer;
    struct arena arena; /* of the message, and of the answer */
    struct message message;
};

static uint64_t now_of(const struct node *node)
{
    return node->env->ops->mono_ns(node->env);
}

/* --- states --- */

static struct reading **find(struct node *node, uint64_t txn)
{
    struct reading **at = &node->readings.first;
    while (*at && (*at)->txn != txn)
        at = &(*at)->next;
    return at;
}

static void end(struct node *node, struct reading **at)
{
    struct reading *reading = *at;
    *at = reading->next;
    node->readings.count--;
    store_unpin(node->store, &reading->pin);
    free(reading);
}

void readings_tick(struct node *node)
{
    struct reading **at = &node->readings.first;
    while (*at)
        if (!node->readings.under_way && now_of(node) - (*at)->used_ns > UNUSED_NS)
            end(node, at);
        else
            at = &(*at)->next;
}

void readings_end(struct node *node, void (*ended)(struct node *node))
{
    node->readings.ended = ended;
    if (node->readings.under_way)
        return;
    while (node->readings.first)
        end(node, &node->readings.first);
    ended(node);
}

static enum err begin(struct node *node, struct request *request)
{
    struct reading *reading = *find(node, request->op.txn);
    if (!(request->op.flags & FS_BEGIN_AT) || !request->op.txn)
        return ERR_NOSYS;
    if (!reading && node->readings.count == READINGS_MAX)
        return ERR_LIMIT;
    if (!reading) {
        struct stamp at = store_last_stamp(node->store);
        if (request->op.state_time && request->op.state_time < at.time &&
            !(store_snapshot_at(node->store, request->op.state_time, &at) &&
              store_readable(node->store, at)))
            return ERR_SNAPSHOT_GONE;
        reading = zalloc(sizeof *reading);
        *reading = (struct reading){.txn = request->op.txn, .next = node->readings.first};
        reading->at = at;
        store_pin(node->store, at, &reading->pin);
        node->readings.first = reading;
        node->readings.count++;
    }
    reading->used_ns = now_of(node);
    struct ancestry ancestry;
    ancestry_of_store(node->store, &ancestry);
    changes_name_state(request, (struct timeline_position){&ancestry, reading->at.time});
    return OK;
}

/* --- answers --- */

/* Line by line as control.h wants it: the text is made here, because it may be long. */
static void send_reply(const struct asked *asked, struct bytes head, struct bytes data)
{
    static const char start[] = READING_REPLY, stop[] = "\"}";
    size_t len = head.len + data.len;
    uint8_t *whole = allocated(malloc(len + 1));
    char *line = allocated(malloc(sizeof start + sizeof stop + len / 3 * 4 + 8));
    memcpy(whole, head.data, head.len);
    if (data.len)
        memcpy(whole + head.len, data.data, data.len);
    memcpy(line, start, sizeof start);
    int text = EVP_EncodeBlock((unsigned char *)line + sizeof start - 1, whole, (int)len);
    memcpy(line + sizeof start - 1 + text, stop, sizeof stop);
    control_finish(asked->peer, line);
    free(line);
    free(whole);
}

static void answer(struct request *request)
{
    struct asked *asked = (struct asked *)(void *)request;
    struct node *node = asked->node;
    struct message reply = {
        .kind = MESSAGE_REPLY, .serial = asked->message.serial, .err = request->err};
    struct bytes data = {NULL, 0};
    changes_split_blocks(node->store, request);
    if (request->err == OK) {
        reply.reply.result = request->result;
        reply.reply.result.pieces = NULL;
        reply.reply.result.piece_count = 0;
    }
    if (request->err == OK && request->into)
        data = (struct bytes){request->into, request->result.length};
    send_reply(asked, wire_encode(&reply, &asked->arena), data);
    free(request->into);
    request_end(request);
    request_free(request);
    arena_free(&asked->arena);
    free(asked);
    if (--node->readings.under_way == 0 && node->readings.ended)
        readings_end(node, node->readings.ended);
}

/* True: it is answered; err and result say how. */
static bool carry_out(struct node *node, struct request *request)
{
    const struct fs_op *op = &request->op;
    struct reading **reading = find(node, op->txn);
    if (!op->txn && op->code == FS_GETXATTR) /* quotas, which no earlier state has */
        return replica_execute(node->replica, request);
    if (!op->txn && op->code == FS_READDIR && op->ino == FS_SNAPSHOTS_INO)
        return replica_execute(node->replica, request);
    request->err = op->code == FS_BEGIN ? begin(node, request) : OK;
    if (op->code == FS_BEGIN)
        return true;
    if (!*reading) {
        request->err = ERR_SNAPSHOT_GONE;
        return true;
    }
    if (op->code == FS_ROLLBACK) {
        end(node, reading);
        return true;
    }
    if (!fs_only_reads(op) || op->code == FS_LOCK) {
        request->err = ERR_READ_ONLY;
        return true;
    }
    (*reading)->used_ns = now_of(node);
    request->at = (*reading)->at;
    if (op->code == FS_SEEK && op->flags == FS_SEEK_CHANGES) {
        request->err = changes_list(node->store, request->at, request);
        return true;
    }
    if (op->code == FS_READ)
        request->into = allocated(malloc(op->length + 1));
    return replica_execute(node->replica, request);
}

static bool decode(struct asked *asked, const char *text)
{
    size_t len = strlen(text);
    uint8_t *bytes = arena_alloc(&asked->arena, len + 1);
    int got = EVP_DecodeBlock(bytes, (const unsigned char *)text, (int)len);
    if (got <= 0)
        return false;
    while (len && text[--len] == '=')
        got--; /* it counts what fills the last three bytes */
    struct bytes message = {bytes, got > 0 ? (size_t)got : 0};
    return wire_decode(message, &asked->arena, &asked->message) == OK &&
           asked->message.kind == MESSAGE_REQUEST;
}

void reading_request(struct node *node, struct control_peer *peer, const struct order *order)
{
    struct asked *asked = zalloc(sizeof *asked);
    asked->node = node;
    asked->peer = peer;
    arena_init(&asked->arena);
    if (!decode(asked, order->message)) {
        control_finish_json(peer, json_refusal(ERR_DECODE, "\"message\" is no request."));
        arena_free(&asked->arena);
        free(asked);
        return;
    }
    struct request *request = &asked->request;
    request_begin(request);
    request->done = answer;
    request->op = asked->message.request.op;
    fs_forget_atime(&request->op);
    if (request->op.code != FS_SEEK && request->op.length > FS_IO_MAX) /* see changes.h */
        request->op.length = FS_IO_MAX;
    node->readings.under_way++;
    if (carry_out(node, request))
        answer(request);
}
