/* SPDX-License-Identifier: MIT
 *
 * grpc.c: see grpc.h. A message follows a prefix: a byte that says whether it is compressed, and
 * its length in four bytes, big-endian. The status is in the trailers, or in the headers of an
 * answer without a message.
 */
#include "csi/grpc.h"

#include <arpa/inet.h>
#include <nghttp2/nghttp2.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/queue.h>

#include "core/base/assert.h"
#include "core/base/text.h"

#define PREFIX          5u
#define PATH_BYTES      128u
#define HEADER_OVERHEAD 32u   /* RFC 9113, 6.5.2 */
#define SENTENCE_MAX    1500u /* bytes; clients limit the size of headers, too */
#define CONTENT_TYPE    "application/grpc"

struct stream {
    LIST_ENTRY(stream) link;
    int32_t id;
    enum { RECEIVING, DELIVERED, ANSWERED } state;
    char path[PATH_BYTES];
    bool is_post, is_grpc;
    bool too_large;
    size_t header_bytes;
    struct text body; /* the request, and later the answer */
    size_t sent;
};

struct grpc {
    nghttp2_session *session;
    LIST_HEAD(, stream) streams;
    grpc_called *called;
    void *ctx;
    bool broken;
};

static struct stream *stream_of(struct grpc *grpc, int32_t id)
{
    return nghttp2_session_get_stream_user_data(grpc->session, id);
}

static void stream_free(struct stream *stream)
{
    text_free(&stream->body);
    free(stream);
}

/* --- answers --- */

static nghttp2_nv header(const char *name, const char *value)
{
    return (nghttp2_nv){.name = (uint8_t *)(uintptr_t)name,
                        .value = (uint8_t *)(uintptr_t)value,
                        .namelen = strlen(name),
                        .valuelen = strlen(value)};
}

static ssize_t read_answer(nghttp2_session *session, int32_t id, uint8_t *buf, size_t room,
                           uint32_t *flags, nghttp2_data_source *source,
                           void *ctx) /* lint: parameters-ok: nghttp2 calls it */
{
    struct stream *stream = source->ptr;
    const size_t left = stream->body.len - stream->sent, length = left < room ? left : room;
    const nghttp2_nv trailer = header("grpc-status", "0");
    (void)ctx;
    INVARIANT(stream->state == ANSWERED);
    memcpy(buf, stream->body.data + stream->sent, length);
    stream->sent += length;
    if (length < left)
        return (ssize_t)length;
    *flags |= NGHTTP2_DATA_FLAG_EOF | NGHTTP2_DATA_FLAG_NO_END_STREAM;
    if (nghttp2_submit_trailer(session, id, &trailer, 1) != 0)
        return NGHTTP2_ERR_CALLBACK_FAILURE;
    return (ssize_t)length;
}

static int submit_message(struct grpc *grpc, struct stream *stream, struct bytes message)
{
    const nghttp2_nv headers[] = {header(":status", "200"), header("content-type", CONTENT_TYPE)};
    const nghttp2_data_provider provider = {.source.ptr = stream, .read_callback = read_answer};
    const uint32_t length = htonl((uint32_t)message.len);
    text_add_bytes(&stream->body, "", 1);
    text_add_bytes(&stream->body, &length, sizeof length);
    if (message.len)
        text_add_bytes(&stream->body, message.data, message.len);
    return nghttp2_submit_response(grpc->session, stream->id, headers, 2, &provider);
}

static int submit_error(struct grpc *grpc, int32_t id, enum grpc_status status, struct bytes why)
{
    struct text encoded = {0};
    char number[12];
    snprintf(number, sizeof number, "%d", (int)status);
    for (size_t i = 0; i < why.len && i < SENTENCE_MAX; i++) {
        const uint8_t c = why.data[i];
        const bool at_edge = i == 0 || i + 1 == why.len || i + 1 == SENTENCE_MAX;
        if (c < ' ' || c > '~' || c == '%' || (c == ' ' && at_edge))
            text_add(&encoded, "%%%02X", c);
        else
            text_add_bytes(&encoded, &c, 1);
    }
    const nghttp2_nv headers[] = {header(":status", "200"), header("content-type", CONTENT_TYPE),
                                  header("grpc-status", number),
                                  header("grpc-message", text_string(&encoded))};
    const int result = nghttp2_submit_response(grpc->session, id, headers, 4, NULL);
    text_free(&encoded);
    return result;
}

bool grpc_awaits(struct grpc *grpc, int32_t stream)
{
    const struct stream *found = stream_of(grpc, stream);
    return found && found->state == DELIVERED;
}

void grpc_answer(struct grpc *grpc, int32_t stream, enum grpc_status status, struct bytes body)
{
    if (!grpc_awaits(grpc, stream))
        return;
    struct stream *found = stream_of(grpc, stream);
    INVARIANT(found->body.len == 0);
    found->state = ANSWERED; /* GR3 */
    if (status == GRPC_OK)
        grpc->broken |= submit_message(grpc, found, body) != 0;
    else
        grpc->broken |= submit_error(grpc, stream, status, body) != 0;
}

/* --- requests --- */

static int on_begin(nghttp2_session *session, const nghttp2_frame *frame, void *ctx)
{
    struct grpc *grpc = ctx;
    if (frame->hd.type != NGHTTP2_HEADERS || frame->headers.cat != NGHTTP2_HCAT_REQUEST)
        return 0;
    struct stream *stream = zalloc(sizeof *stream);
    stream->id = frame->hd.stream_id;
    LIST_INSERT_HEAD(&grpc->streams, stream, link);
    nghttp2_session_set_stream_user_data(session, stream->id, stream);
    return 0;
}

static bool begins_with(const nghttp2_vec *text, const char *start)
{
    return text->len >= strlen(start) && memcmp(text->base, start, strlen(start)) == 0;
}

static bool equals(const nghttp2_vec *text, const char *other)
{
    return text->len == strlen(other) && begins_with(text, other);
}

static int on_header(nghttp2_session *session, const nghttp2_frame *frame, nghttp2_rcbuf *name_buf,
                     nghttp2_rcbuf *value_buf, uint8_t flags,
                     void *ctx) /* lint: parameters-ok: nghttp2 calls it */
{
    struct stream *stream = stream_of(ctx, frame->hd.stream_id);
    const nghttp2_vec name = nghttp2_rcbuf_get_buf(name_buf),
                      value = nghttp2_rcbuf_get_buf(value_buf);
    (void)session;
    (void)flags;
    if (!stream || stream->state != RECEIVING)
        return 0;
    stream->header_bytes += name.len + value.len + HEADER_OVERHEAD;
    if (equals(&name, ":method"))
        stream->is_post = equals(&value, "POST");
    else if (equals(&name, "content-type"))
        stream->is_grpc = begins_with(&value, CONTENT_TYPE);
    else if (equals(&name, ":path"))
        snprintf(stream->path, sizeof stream->path, "%.*s", (int)value.len, value.base);
    return 0;
}

static int on_data(nghttp2_session *session, uint8_t flags, int32_t id, const uint8_t *data,
                   size_t len, void *ctx) /* lint: parameters-ok: nghttp2 calls it */
{
    struct stream *stream = stream_of(ctx, id);
    (void)session;
    (void)flags;
    if (!stream || stream->state != RECEIVING)
        return 0;
    stream->too_large |= stream->body.len + len > PREFIX + GRPC_MESSAGE_MAX; /* GR2 */
    if (!stream->too_large)
        text_add_bytes(&stream->body, data, len);
    return 0;
}

struct verdict {
    enum grpc_status status;
    const char *why;
};

static struct verdict judge(const struct stream *stream)
{
    uint32_t length = 0;
    if (stream->body.len >= PREFIX)
        memcpy(&length, stream->body.data + 1, sizeof length);
    if (stream->header_bytes > GRPC_HEADERS_MAX)
        return (struct verdict){GRPC_RESOURCE_EXHAUSTED, "the headers are larger than 8 KiB"};
    if (!stream->is_post || !stream->is_grpc)
        return (struct verdict){GRPC_INTERNAL, "this socket serves only gRPC"};
    if (stream->too_large || ntohl(length) > GRPC_MESSAGE_MAX)
        return (struct verdict){GRPC_RESOURCE_EXHAUSTED, "the request is larger than 64 KiB"};
    if (stream->body.len != PREFIX + ntohl(length))
        return (struct verdict){GRPC_INTERNAL, "the request is not exactly one message"};
    if (stream->body.data[0])
        return (struct verdict){GRPC_UNIMPLEMENTED, "compressed requests are not supported"};
    return (struct verdict){GRPC_OK, NULL};
}

static int on_frame(nghttp2_session *session, const nghttp2_frame *frame, void *ctx)
{
    struct grpc *grpc = ctx;
    (void)session;
    if ((frame->hd.type != NGHTTP2_DATA && frame->hd.type != NGHTTP2_HEADERS) ||
        !(frame->hd.flags & NGHTTP2_FLAG_END_STREAM))
        return 0;
    struct stream *stream = stream_of(grpc, frame->hd.stream_id);
    if (!stream || stream->state != RECEIVING)
        return 0;
    const struct verdict verdict = judge(stream);
    struct text request = stream->body;
    stream->body = (struct text){0};
    stream->state = DELIVERED; /* GR1 */
    if (verdict.status == GRPC_OK)
        grpc->called(grpc->ctx, stream->id, stream->path,
                     (struct bytes){(const uint8_t *)request.data + PREFIX, request.len - PREFIX});
    else
        grpc_answer(grpc, stream->id, verdict.status, bytes_from(verdict.why));
    text_free(&request);
    return 0;
}

static int on_close(nghttp2_session *session, int32_t id, uint32_t error, void *ctx)
{
    struct stream *stream = stream_of(ctx, id);
    (void)error;
    if (!stream)
        return 0;
    nghttp2_session_set_stream_user_data(session, id, NULL);
    LIST_REMOVE(stream, link);
    stream_free(stream);
    return 0;
}

/* --- the connection --- */

struct grpc *grpc_new(grpc_called *called, void *ctx)
{
    static const nghttp2_settings_entry settings[] = {
        {NGHTTP2_SETTINGS_MAX_CONCURRENT_STREAMS, GRPC_STREAMS_MAX},
        {NGHTTP2_SETTINGS_MAX_HEADER_LIST_SIZE, GRPC_HEADERS_MAX}};
    struct grpc *grpc = zalloc(sizeof *grpc);
    nghttp2_session_callbacks *callbacks;
    nghttp2_option *option;
    grpc->called = called;
    grpc->ctx = ctx;
    INVARIANT(nghttp2_session_callbacks_new(&callbacks) == 0 && nghttp2_option_new(&option) == 0);
    nghttp2_session_callbacks_set_on_begin_headers_callback(callbacks, on_begin);
    nghttp2_session_callbacks_set_on_header_callback2(callbacks, on_header);
    nghttp2_session_callbacks_set_on_data_chunk_recv_callback(callbacks, on_data);
    nghttp2_session_callbacks_set_on_frame_recv_callback(callbacks, on_frame);
    nghttp2_session_callbacks_set_on_stream_close_callback(callbacks, on_close);
    /* kubelet sends the socket's path as :authority, which HTTP does not allow. */
    nghttp2_option_set_no_http_messaging(option, 1);
    nghttp2_option_set_no_closed_streams(option, 1);
    INVARIANT(nghttp2_session_server_new2(&grpc->session, callbacks, grpc, option) == 0);
    INVARIANT(nghttp2_submit_settings(grpc->session, NGHTTP2_FLAG_NONE, settings, 2) == 0);
    nghttp2_option_del(option);
    nghttp2_session_callbacks_del(callbacks);
    return grpc;
}

void grpc_free(struct grpc *grpc)
{
    nghttp2_session_del(grpc->session);
    for (struct stream *stream = LIST_FIRST(&grpc->streams), *next; stream; stream = next) {
        next = LIST_NEXT(stream, link);
        stream_free(stream);
    }
    free(grpc);
}

bool grpc_receive(struct grpc *grpc, struct bytes input)
{
    if (!grpc->broken && nghttp2_session_mem_recv(grpc->session, input.data, input.len) < 0)
        grpc->broken = true;
    return !grpc->broken;
}

struct bytes grpc_output(struct grpc *grpc)
{
    const uint8_t *data = NULL;
    const ssize_t length = grpc->broken ? 0 : nghttp2_session_mem_send(grpc->session, &data);
    grpc->broken |= length < 0;
    return (struct bytes){data, length > 0 ? (size_t)length : 0};
}

bool grpc_is_over(struct grpc *grpc)
{
    return grpc->broken || (!nghttp2_session_want_read(grpc->session) &&
                            !nghttp2_session_want_write(grpc->session));
}
