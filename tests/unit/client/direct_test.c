/* SPDX-License-Identifier: MIT
 *
 * direct_test.c: the client's part in direct I/O. The test plays the primary and the chunk servers,
 * and decides which of their answers come, and in what order.
 */
#include <string.h>

#include "../mutants.h"
#include "core/chunk/packet.h"
#include "core/chunk/reference.h"
#include "core/client/remote_private.h"
#include "managers.h"

#define PAGES     4u /* of each read and write */
#define BYTES     ((size_t)PAGES * PAGE_BYTES)
#define INO       7u
#define PRIMARY   1u
#define FAILOVER  (2 * SECOND)
#define HELD_MOST 16u

static const struct chunk_copy copies[] = {{.id = 1, .node = 3}, {.id = 1, .node = 2}};
static const uint8_t volume[16];

/* A message that waits for the test's answer. */
struct held {
    uint32_t node;
    struct message message;
    struct chunk_packet packet;
    struct chunk_references references;
};

static struct script {
    struct managers *all;
    struct arena arena, out; /* lasts for the test; of the message that is sent */
    struct held calls[HELD_MOST], requests[HELD_MOST]; /* to chunk servers; to the primary */
    uint32_t call_count, request_count, loans, reports, searches;
    const struct chunk_copy *lent; /* two */
    bool silent;                   /* the primary */
    struct ask asks[3];
    uint8_t data[BYTES], got[BYTES];
} script, *const s = &script;

static void send_packet(const struct held *to, uint32_t kind, enum err err,
                        const struct chunk_packet *packet)
{
    struct message answer = {
        .kind = (enum message_kind)kind, .serial = to->message.serial, .err = err};
    assert_int_equal(
        chunk_packet_send(s->all->nodes[to->node].net, AGENT, &answer, packet, &s->out), OK);
}

static void lend(const struct held *to)
{
    send_packet(to, MESSAGE_CHUNK_LENT, OK,
                &(struct chunk_packet){.op = CHUNK_LEND,
                                       .name.chunk = ++s->loans,
                                       .capacity = 16 * PAGES,
                                       .chain = s->lent,
                                       .chain_count = 2});
}

/* Only numbers are kept: the message's memory is not the test's. */
static bool takes(struct manager *node, const struct message *message)
{
    uint32_t kind = message->kind;
    struct held held = {.node = node->number, .message = *message};
    assert_true(s->call_count < HELD_MOST && s->request_count < HELD_MOST);
    s->searches += kind == MESSAGE_WHERE;
    if (s->silent && node->number == PRIMARY)
        return true;
    if (kind == MESSAGE_REQUEST) {
        if (message->body.len)
            assert_int_equal(chunk_references_decode(message->body, &s->arena, &held.references),
                             OK);
        s->requests[s->request_count++] = held;
        return true;
    }
    if (kind != MESSAGE_CHUNK_REQUEST && kind != MESSAGE_CHUNK_LOAN)
        return false;
    assert_int_equal(chunk_packet_decode(message->body, message->payload, &s->arena, &held.packet),
                     OK);
    if (kind == MESSAGE_CHUNK_REQUEST)
        s->calls[s->call_count++] = held;
    else if (held.packet.op == CHUNK_LEND)
        lend(&held);
    s->reports += held.packet.op == CHUNK_REPORT;
    return true;
}

static int set_up(void **state)
{
    (void)state;
    *s = (struct script){.all = managers_new(1, 3), .lent = copies};
    arena_init(&s->arena);
    arena_init(&s->out);
    for (size_t i = 0; i < BYTES; i++)
        s->data[i] = (uint8_t)(1 + i % 251);
    s->all->takes = takes;
    s->all->direct_bytes = 2 * PAGE_BYTES;
    managers_view(s->all, 1, PRIMARY);
    managers_agent(s->all, (struct remote_options){.direct = true});
    return begin(s->all, SECOND) != OK;
}

static int tear_down(void **state)
{
    (void)state;
    remote_give_up(s->all->remote);
    for (size_t i = 0; i < sizeof s->asks / sizeof *s->asks; i++)
        if (s->asks[i].request.done)
            ask_end(&s->asks[i]);
    managers_free(s->all);
    arena_free(&s->arena);
    arena_free(&s->out);
    return 0;
}

/* --- the steps of a script; each lets the messages arrive --- */

static void settle(void)
{
    sim_advance(s->all->sim, 20 * MS);
}

static void write_at(uint32_t number)
{
    ask_op(s->all, &s->asks[number],
           &(struct fs_op){.code = FS_WRITE,
                           .cred.checked = true,
                           .ino = INO,
                           .offset = FS_IO_MAX + number * BYTES,
                           .value = {s->data, BYTES}});
    settle();
}

static void write_pieces(uint32_t count)
{
    static const uint8_t large[8 * BYTES];
    ask_op(s->all, &s->asks[0],
           &(struct fs_op){.code = FS_WRITE,
                           .cred.checked = true,
                           .ino = INO,
                           .offset = FS_IO_MAX,
                           .value = {large, count * BYTES}});
    settle();
}

static void answer_call(uint32_t number, enum err err, struct bytes frames)
{
    assert_true(number < s->call_count);
    const struct held *call = &s->calls[number];
    send_packet(call, MESSAGE_CHUNK_ANSWER, err,
                &(struct chunk_packet){.op = call->packet.op, .pages = PAGES, .payload = frames});
    settle();
}

static void answer_append(uint32_t number, enum err err)
{
    answer_call(number, err, (struct bytes){NULL, 0});
}

/* A read gets `body`, or else all its bytes. */
static void reply(uint32_t number, struct bytes body)
{
    assert_true(number < s->request_count);
    const struct message *to = &s->requests[number].message;
    struct env_iov payload = {s->data, BYTES};
    struct message answer = {.kind = MESSAGE_REPLY,
                             .number = 1,
                             .session = to->session,
                             .slot = to->slot,
                             .serial = to->serial,
                             .body = body,
                             .reply.result.length = body.len ? 0 : BYTES};
    int pieces = to->request.op.code == FS_READ && !body.len;
    assert_int_equal(
        wire_send(s->all->nodes[PRIMARY].net, AGENT, &answer, &payload, pieces, &s->out), OK);
    settle();
}

static void finish(uint32_t request, const struct ask *asked)
{
    reply(request, (struct bytes){NULL, 0});
    assert_int_equal(asked->done, 1);
    assert_int_equal(asked->request.err, OK);
}

static void write_first(void)
{
    write_at(0);
    assert_int_equal(s->request_count, 0);
    answer_append(0, OK);
    assert_int_equal(s->requests[0].references.count, 1);
    assert_int_equal(s->requests[0].message.payload.len, 0);
    finish(0, &s->asks[0]);
}

/* The reply references both copies, and the one that is asked first is missing. */
static void read_without_first_copy(void)
{
    const struct chunk_reference reference = {0, BYTES, 1, 0, 2, copies};
    s->asks[0].request.into = s->got;
    ask_op(s->all, &s->asks[0],
           &(struct fs_op){.code = FS_READ, .cred.checked = true, .ino = INO, .length = BYTES});
    settle();
    reply(0,
          chunk_references_encode(&(struct chunk_references){BYTES, 0, 1, &reference}, &s->arena));
    answer_call(0, ERR_NOENT, (struct bytes){NULL, 0});
    assert_int_equal(s->asks[0].done, 0);
    assert_int_equal(s->call_count, 2);
    assert_int_not_equal(s->calls[0].node, s->calls[1].node);
}

static struct bytes frames_of(uint64_t chunk)
{
    uint8_t *frames = arena_alloc(&s->arena, (size_t)PAGES * CHUNK_FRAME);
    memcpy(frames, s->data, BYTES);
    chunk_frames_make(&(struct chunk_place){volume, chunk, 0}, frames, PAGES);
    return (struct bytes){frames, (size_t)PAGES * CHUNK_FRAME};
}

/* --- tests --- */

/* DI1 */
static void a_reference_waits_for_the_pages_before_it(void **state)
{
    (void)state;
    write_first();
    write_at(1);
    write_at(2);
    answer_append(2, OK);
    assert_int_equal(s->request_count, 1);
    answer_append(1, OK);
    assert_int_equal(s->request_count, 3);
    for (uint32_t i = 1; i < 3; i++) {
        const struct held *request = &s->requests[i];
        assert_int_equal(request->references.count, 1);
        assert_int_equal(request->references.items[0].offset,
                         request->message.request.op.offset - FS_IO_MAX);
    }
}

/* DI1 */
static void a_large_write_goes_in_pieces_and_waits_for_all(void **state)
{
    (void)state;
    write_pieces(3);
    assert_int_equal(s->call_count, 1);
    answer_append(0, OK);
    assert_int_equal(s->call_count, 3);
    for (uint32_t i = 0; i < 3; i++) {
        assert_int_equal(s->calls[i].node, 2);
        assert_int_equal(s->calls[i].packet.page, i * PAGES);
    }
    answer_append(2, OK);
    assert_int_equal(s->request_count, 0);
    answer_append(1, OK);
    assert_int_equal(s->requests[0].references.items[0].length, 3 * BYTES);
    finish(0, &s->asks[0]);
}

static void busy_chunk_servers_do_not_hide_a_silent_primary(void **state)
{
    (void)state;
    write_pieces(8);
    s->silent = true;
    s->searches = 0;
    for (uint32_t i = 0; i < 7; i++) {
        answer_append(i, OK);
        sim_advance(s->all->sim, FAILOVER / 12);
    }
    assert_int_not_equal(s->searches, 0);
}

/* Its first part is in the log, so a direct write would give it a second chunk. */
static void a_small_file_goes_to_the_log(void **state)
{
    (void)state;
    ask_op(s->all, &s->asks[0],
           &(struct fs_op){.code = FS_WRITE,
                           .cred.checked = true,
                           .ino = INO,
                           .offset = 6 * BYTES,
                           .value = {s->data, BYTES}});
    settle();
    assert_int_equal(s->loans, 0);
    finish(0, &s->asks[0]);
}

/* DI2, DI4 */
static void a_failed_append_ends_its_chunk(void **state)
{
    (void)state;
    write_first();
    write_at(1);
    answer_append(1, ERR_TIMEOUT);
    assert_int_equal(s->requests[1].references.count, 0);
    assert_int_equal(s->requests[1].message.payload.len, BYTES);
    finish(1, &s->asks[1]);
    sim_advance(s->all->sim, FAILOVER);
    write_at(2);
    assert_int_equal(s->call_count, 3);
    assert_int_not_equal(s->calls[2].packet.name.chunk, s->calls[1].packet.name.chunk);
}

/* DI3 */
static void a_missing_copy_gives_another(void **state)
{
    (void)state;
    read_without_first_copy();
    answer_call(1, OK, frames_of(1));
    assert_int_equal(s->asks[0].done, 1);
    assert_int_equal(s->asks[0].request.result.length, BYTES);
    assert_memory_equal(s->got, s->data, BYTES);
    assert_int_equal(s->reports, 1);
}

/* The second page of the chunk is dead, and the read has the others in another order. */
static void neighbours_share_a_request(void **state)
{
    const size_t page = PAGE_BYTES;
    const struct chunk_reference references[] = {{0, 2 * PAGE_BYTES, 1, 2 * PAGE_BYTES, 2, copies},
                                                 {2 * PAGE_BYTES, PAGE_BYTES, 1, 0, 2, copies}};
    (void)state;
    s->asks[0].request.into = s->got;
    ask_op(s->all, &s->asks[0],
           &(struct fs_op){.code = FS_READ, .cred.checked = true, .ino = INO, .length = BYTES});
    settle();
    reply(0, chunk_references_encode(&(struct chunk_references){3 * PAGE_BYTES, 0, 2, references},
                                     &s->arena));
    assert_int_equal(s->call_count, 1);
    answer_call(0, OK, frames_of(1));
    assert_int_equal(s->asks[0].done, 1);
    assert_memory_equal(s->got, s->data + 2 * page, 2 * page);
    assert_memory_equal(s->got + 2 * page, s->data, page);
}

/* DI3, DI4 */
static void without_a_good_copy_the_primary_reads(void **state)
{
    (void)state;
    read_without_first_copy();
    answer_call(1, OK, frames_of(2));
    assert_int_equal(s->reports, 2);
    assert_int_equal(s->requests[1].message.serial, s->requests[0].message.serial);
    assert_int_equal(s->requests[1].message.body.len, 0);
    finish(1, &s->asks[0]);
    assert_memory_equal(s->got, s->data, BYTES);
}

static void only_remote_copies_share_a_read(void **state)
{
    static uint8_t into[FS_IO_MAX];
    (void)state;
    s->all->remote->options.near = copies[1].node;
    for (uint32_t i = 0; i < 2; i++) {
        const struct chunk_reference reference = {0, FS_IO_MAX, 1, 1, 2 - i, copies};
        s->asks[i].request.into = into;
        ask_op(s->all, &s->asks[i],
               &(struct fs_op){
                   .code = FS_READ, .cred.checked = true, .ino = INO, .length = FS_IO_MAX});
        settle();
        reply(i, chunk_references_encode(&(struct chunk_references){FS_IO_MAX, 0, 1, &reference},
                                         &s->arena));
    }
    assert_int_equal(s->calls[0].node, copies[1].node);
    assert_int_equal(s->calls[0].packet.pages, CHUNK_IO_PAGES);
    assert_int_equal(s->call_count, 1 + 4);
}

static void the_primary_ends_the_chain(void **state)
{
    static const struct chunk_copy with_primary[] = {{.id = 1, .node = PRIMARY},
                                                     {.id = 1, .node = 3}};
    (void)state;
    s->lent = with_primary;
    write_at(0);
    assert_int_equal(s->calls[0].node, 3);
    assert_int_equal(s->calls[0].packet.chain[0].node, PRIMARY);
}

#define TEST(name) cmocka_unit_test_setup_teardown(name, set_up, tear_down)

int main(int argc, char **argv)
{
    const struct CMUnitTest tests[] = {
        TEST(a_reference_waits_for_the_pages_before_it),
        TEST(a_large_write_goes_in_pieces_and_waits_for_all),
        TEST(busy_chunk_servers_do_not_hide_a_silent_primary),
        TEST(the_primary_ends_the_chain),
        TEST(a_small_file_goes_to_the_log),
        TEST(a_failed_append_ends_its_chunk),
        TEST(a_missing_copy_gives_another),
        TEST(only_remote_copies_share_a_read),
        TEST(neighbours_share_a_request),
        TEST(without_a_good_copy_the_primary_reads),
    };
    return mutant_options(argc, argv) ? cmocka_run_group_tests(tests, NULL, NULL) : 2;
}
