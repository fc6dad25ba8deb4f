/* SPDX-License-Identifier: MIT
 *
 * bft_client.c: clients of replicas that may lie: production's client behind its jury, one request
 * at a time.
 */
#include <stdlib.h>
#include <string.h>

#include "core/base/assert.h"
#include "sim/pbft/bft.h"
#include "sim/signer.h"

#define BEGIN_NS UINT64_C(600000000000)

/* --- transactions of the history --- */

static void operate(struct bft_client *client);

static enum outcome outcome_of_error(struct bft_client *client, enum err err)
{
    struct run *run = bft_run(client->bft);
    char line[512];
    if (err == ERR_NOSPC &&
        (run->result->fired[FAULT_DISK_FULL] || client->bft->options.size_bytes))
        return OUTCOME_FAILED;
    if (!client->bft->gave_up)
        run_broken(run, "error", "this was answered with %s: %s", err_name(err),
                   txn_print(run->history, client->deed.txn, line, sizeof line));
    return OUTCOME_UNKNOWN;
}

static void deed_over(struct request *request)
{
    struct bft_client *client = request->ctx;
    struct deed *deed = &client->deed;
    enum err err = request->err;
    enum outcome outcome = OUTCOME_DONE;
    bool more = err == OK && deed_cut_short(deed);
    if (err == OK && !more)
        deed_answer(deed);
    else if (is_answer(err) && deed_is_tree(deed))
        deed_act(deed)->fault = (uint8_t)err;
    else if (err != OK)
        outcome = outcome_of_error(client, err);
    request_end(request);
    deed_drop_payload(deed);
    if (more)
        operate(client);
    else
        run_ended(bft_run(client->bft), deed->txn, outcome);
}

static void operate(struct bft_client *client)
{
    struct executor *executor =
        share_executor(client->share, remote_executor(client->stack.remote));
    struct request *request = &client->deed.request;
    request_begin(request);
    request->op.cred = (struct fs_cred){.checked = true};
    request->done = deed_over;
    request->ctx = client;
    deed_operation(&client->deed);
    if (executor->ops->execute(executor, request))
        deed_over(request);
}

void bft_submit(struct system *system, uint32_t number, uint32_t txn, bool durable)
{
    struct bft *bft = (struct bft *)(void *)system;
    struct bft_client *client = &bft->clients[number];
    (void)durable; /* no client dies, so all that is answered will be */
    deed_begin(&client->deed, txn);
    if (deed_act(&client->deed)->code == ACT_SYNC)
        run_ended(system->run, txn, OUTCOME_DONE);
    else
        operate(client);
}

void bft_give_up(struct system *system)
{
    struct bft *bft = (struct bft *)(void *)system;
    bft->gave_up = true;
    for (uint32_t i = 0; i < bft->client_count; i++)
        remote_give_up(bft->clients[i].stack.remote);
}

/* --- requests of the system's own --- */

static void own_over(struct request *request)
{
    *(bool *)request->ctx = true;
}

enum err bft_do(void *ctx, struct request *request)
{
    struct bft *bft = ctx;
    struct run *run = bft_run(bft);
    struct executor *executor = remote_executor(bft->clients[0].stack.remote);
    bool over = false;
    uint64_t end = sim_now(run->sim) + run->scenario->heal_ns;
    request->ctx = &over;
    request->done = own_over;
    if (executor->ops->execute(executor, request))
        return request->err;
    while (!over && !run->result->broken && sim_now(run->sim) < end && sim_step(run->sim))
        for (uint32_t i = 0; i < bft->node_count; i++)
            bft_node_stepped(&bft->nodes[i]);
    if (over)
        return request->err;
    remote_give_up(bft->clients[0].stack.remote);
    return ERR_TIMEOUT;
}

/* --- making and ending --- */

static void deliver(void *ctx, uint32_t from, struct bytes bytes)
{
    struct bft_client *client = ctx;
    struct message message;
    arena_reset(&client->arena);
    client->correct_answers += from - BFT_FIRST >= client->bft->liars;
    if (wire_decode(bytes, &client->arena, &message) == OK)
        stack_deliver(&client->stack, from, &message);
}

/* No file stays open. */
static uint32_t holds_none(void *ctx, uint64_t *inos, uint32_t count)
{
    (void)ctx;
    (void)inos;
    (void)count;
    return 0;
}

static void on_begun(void *ctx, enum err err)
{
    const struct bft_client *client = ctx;
    if (err && !client->bft->gave_up)
        run_broken(bft_run(client->bft), "start", "a client gets no session: %s", err_name(err));
}

void bft_client_begin(struct bft *bft, struct bft_client *client, uint32_t index)
{
    struct remote_options options = bft->options.client;
    uint32_t nodes[GROUP_MAX];
    client->bft = bft;
    client->number = BFT_FIRST + bft->node_count + index;
    client->env = sim_env_add(bft_run(bft)->sim, NULL);
    client->net = sim_net(client->env, client->number);
    client->signer = sim_signer_new(bft->world, client->number);
    client->deed.acts = &bft->acts;
    arena_init(&client->arena);
    for (uint32_t i = 0; i < bft->node_count; i++)
        nodes[i] = BFT_FIRST + i;
    options.env = client->env;
    options.net = client->net;
    options.holds = holds_none;
    options.nodes = nodes;
    options.node_count = bft->node_count;
    memcpy(options.volume, bft->identity.uuid, sizeof options.volume);
    struct stack_options all = {.volume = bft->options,
                                .signer = client->signer,
                                .owner = sim_signer_new(bft->world, 0),
                                .charter = &bft->charter};
    all.volume.client = options;
    stack_open(&client->stack, &all);
    free(all.owner);
    client->share = share_new(bft_run(bft), &client->stack);
    client->net->ops->listen(client->net, deliver, client);
    remote_begin(client->stack.remote, BEGIN_NS, on_begun, client);
}

void bft_client_end(struct bft_client *client)
{
    if (!client->env)
        return;
    sim_stop(client->env);
    share_free(client->share);
    stack_abandon(&client->stack);
    deed_free(&client->deed);
    arena_free(&client->arena);
    free(client->signer);
}
