/* SPDX-License-Identifier: MIT
 *
 * distant.c: see distant.h.
 */
#include "distant.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdlib.h>
#include <string.h>

#include <cmocka.h>

#include "core/client/options.h"
#include "core/contract/pages.h"

#define FIRST_CLIENT 60u
#define CALL_NS      UINT64_C(20000) /* of a call through the kernel */
#define POLL_NS      UINT64_C(100000)

struct letter {
    struct env_timer timer;
    struct letter *next, **link;
    uint32_t from, to;
    size_t len;
    uint8_t bytes[];
};

struct distant distant;
static struct letter *letters;

uint32_t distant_below(uint32_t bound)
{
    distant.random = distant.random * UINT64_C(6364136223846793005) + 1;
    return (uint32_t)(distant.random >> 33) % bound;
}

uint64_t distant_now(void)
{
    return sim_now(distant.primary.sim);
}

void distant_pass(uint64_t ns)
{
    sim_advance(distant.primary.sim, ns);
}

/* --- the network --- */

static void discard(struct letter *letter)
{
    distant.primary.env->ops->timer_stop(distant.primary.env, &letter->timer);
    *letter->link = letter->next;
    if (letter->next)
        letter->next->link = letter->link;
    free(letter);
}

static bool is_stalled(const struct message *message)
{
    return distant.stalled && message->kind == MESSAGE_REQUEST &&
           message->request.op.ino == distant.stalled && !fs_only_reads(&message->request.op);
}

static void arrive(struct env_timer *timer)
{
    struct letter *letter = OWNER(timer, struct letter, timer);
    struct message message;
    arena_reset(&distant.primary.arena);
    assert_int_equal(
        wire_decode((struct bytes){letter->bytes, letter->len}, &distant.primary.arena, &message),
        OK);
    if (letter->to == SELF) {
        if (!is_stalled(&message))
            rm_deliver(distant.primary.manager, letter->from, &message);
    } else if (letter->to >= FIRST_CLIENT) {
        struct client *client = &distant.clients[letter->to - FIRST_CLIENT];
        if (message.kind == MESSAGE_REPLY && message.reply.lease.prefetch)
            client->prefetched += message.reply.lease.prefetch->object_count;
        if (message.kind == MESSAGE_RENEWED)
            message.terms.direct_least = distant.direct_least;
        remote_deliver(client->remote, SELF, &message);
    }
    discard(letter);
}

static enum err post(struct net *net, uint32_t to, const struct env_iov *pieces, int count)
{
    const uint32_t copies = distant.unreliable && !distant_below(50) ? 2 * distant_below(2) : 1;
    const size_t len = pieces[0].len + (count > 1 ? pieces[1].len : 0);
    assert_in_range(count, 1, 2);
    for (uint32_t copy = 0; copy < copies; copy++) {
        const uint64_t late = distant.unreliable && !distant_below(5) ? distant_below(30) * MS : 0;
        struct letter *letter = malloc(sizeof *letter + len);
        *letter = (struct letter){{.fire = arrive}, letters, &letters, net->self, to, len};
        uint8_t *at = letter->bytes;
        for (int i = 0; i < count; i++)
            bytes_copy(&at, (struct bytes){pieces[i].data, pieces[i].len});
        if (letters)
            letters->link = &letter->next;
        letters = letter;
        distant.primary.env->ops->timer_start(distant.primary.env, &letter->timer,
                                              distant.round_trip_ns / 2 + late);
    }
    return OK;
}

static const struct net_ops net_ops = {.send = post};

/* --- clients --- */

static void recalled(void *ctx, const uint64_t *inos, uint32_t count, uint64_t token)
{
    struct client *client = ctx;
    (void)inos;
    client->recalled += count;
    remote_forgotten(client->remote, token);
}

static void done(struct request *request)
{
    OWNER(request, struct client, request)->busy = false;
}

void client_start(struct client *client, struct fs_op op)
{
    static uint8_t data[FS_IO_MAX];
    struct executor *executor = remote_executor(client->remote);
    struct request *request = &client->request;
    request_end(request);
    request_begin(request);
    request->op = op;
    request->op.cred.checked = true;
    request->into = data;
    request->done = done;
    client->busy = !(op.code ? executor->ops->execute : executor->ops->sync)(executor, request);
    client->waits += client->busy;
}

const struct request *client_call(struct client *client, struct fs_op op)
{
    const uint64_t deadline = distant_now() + 10 * FAILOVER;
    distant_pass(CALL_NS);
    client_start(client, op);
    while (client->busy) {
        assert_true(distant_now() < deadline);
        distant_pass(POLL_NS);
    }
    return &client->request;
}

static void open_client(uint32_t index)
{
    static const uint32_t nodes[] = {SELF};
    struct client *client = &distant.clients[index];
    struct remote_options base = {.env = distant.primary.env,
                                  .net = &client->net,
                                  .nodes = nodes,
                                  .node_count = 1,
                                  .recalled = recalled,
                                  .ctx = client};
    client->net = (struct net){&net_ops, FIRST_CLIENT + index};
    memcpy(base.volume, distant.primary.identity.uuid, sizeof base.volume);
    const struct volume_options options =
        volume_options(&distant.primary.contract, CLIENT_FILES, &base);
    assert_int_equal(remote_new(&options.client, &client->remote), OK);
    request_begin(&client->request);
    assert_int_equal(
        client_call(client, (struct fs_op){.code = FS_GETATTR, .ino = FS_ROOT_INO})->err, OK);
}

void distant_begin(enum contract_preset preset, uint64_t round_trip_ns)
{
    static const char *const words[] = {NULL};
    struct contract contract;
    struct contract_fault fault;
    memset(&distant, 0, sizeof distant);
    assert_int_equal(contract_compose_new(preset, bytes_from(""), words, &contract, &fault), OK);
    manager_new_with(&distant.primary, &contract);
    distant.primary.net.ops = &net_ops;
    distant.round_trip_ns = round_trip_ns;
    for (uint32_t i = 0; i < CLIENTS; i++)
        open_client(i);
}

int distant_end(void **state)
{
    (void)state;
    rm_check(distant.primary.manager);
    for (uint32_t i = 0; i < CLIENTS; i++) {
        remote_check(distant.clients[i].remote);
        remote_abandon(distant.clients[i].remote);
        request_abandon(&distant.clients[i].request);
    }
    for (struct letter *letter = letters, *next; letter; letter = next) {
        next = letter->next;
        discard(letter);
    }
    manager_free(&distant.primary);
    return 0;
}
