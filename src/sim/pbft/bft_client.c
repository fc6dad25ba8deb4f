/* SPDX-License-Identifier: MIT
 *
 * bft_client.c: clients of replicas that may lie. Each asks all replicas, again and again, until
 * enough of them have answered alike.
 */
#include <stdlib.h>
#include <string.h>

#include "core/base/assert.h"
#include "sim/pbft/bft.h"
#include "sim/signer.h"

#define READ_TRIES 3u /* then a read is put in order */

/* --- asking --- */

static void say(struct bft_client *client)
{
    struct bft *bft = client->bft;
    struct message m = {.kind = (enum message_kind)BYZANTINE_ASK,
                        .serial = client->question,
                        .count = client->how,
                        .payload = client->letter};
    struct env_iov piece = {(void *)(uintptr_t)client->letter.data, client->letter.len};
    memcpy(m.volume, bft->identity.uuid, sizeof m.volume);
    for (uint32_t i = 0; i < bft->node_count; i++) {
        arena_reset(&client->arena);
        m.whole = client->whole || (client->question + i) % bft->node_count == 0;
        wire_send(client->net, bft->nodes[i].number, &m, &piece, 1, &client->arena);
    }
    client->env->ops->timer_start(client->env, &client->again, bft->retry_ns);
}

static uint64_t clock_us(const struct bft_client *client)
{
    return client->env->ops->wall_ns(client->env) / 1000;
}

static void ask(struct bft_client *client, enum ask_how how)
{
    uint64_t clock = clock_us(client) + (uint64_t)client->clock_us;
    client->serial = clock > client->serial ? clock : client->serial + 1;
    struct message m = {.kind = MESSAGE_REQUEST,
                        .session = letter_session(client->signer->key),
                        .serial = client->serial,
                        .op = client->request->op};
    memcpy(m.volume, client->bft->identity.uuid, sizeof m.volume);
    arena_reset(&client->letters);
    client->letter = letter_write(client->signer, &client->pass, &m, &client->letters);
    client->question++;
    client->how = how;
    client->whole = false;
    client->tries = 0;
    belief_forget(&client->belief);
    say(client);
}

static void again(struct env_timer *timer)
{
    struct bft_client *client = OWNER(timer, struct bft_client, again);
    client->whole = true;
    if (client->how == ASK_NOW && ++client->tries >= READ_TRIES)
        ask(client, ASK_ORDERED);
    else
        say(client);
}

static void begin(struct bft_client *client, struct request *request)
{
    client->request = request;
    client->busy = true;
    request->op.new_ino = 0;
    request->op.now = 0;
    fs_forget_atime(&request->op);
    ask(client, fs_only_reads(&request->op) ? ASK_NOW : ASK_ORDERED);
}

/* --- being answered --- */

static void take(struct bft_client *client)
{
    struct request *request = client->request;
    struct message reply;
    arena_reset(&client->answers);
    struct bytes contents = client->belief.contents;
    contents.data = arena_copy(&client->answers, contents.data, contents.len);
    enum err err = wire_decode(contents, &client->answers, &reply);
    if (err || reply.kind != MESSAGE_REPLY || reply.serial != client->serial) {
        run_broken(bft_run(client->bft), "error", "a client believes what is no answer");
        return;
    }
    if (reply.err == ERR_UNSURE && reply.result.offset) { /* LT4 of letter.h */
        client->clock_us = (int64_t)(reply.result.offset - clock_us(client));
        client->serial = reply.result.offset;
        ask(client, client->how);
        return;
    }
    client->env->ops->timer_stop(client->env, &client->again);
    client->busy = false;
    request->err = reply.err;
    request->result = reply.result;
    if (request->into && reply.payload.len <= request->op.length && reply.payload.len)
        memcpy(request->into, reply.payload.data, reply.payload.len);
    client->over(client);
}

static void deliver(void *ctx, uint32_t from, struct bytes bytes)
{
    struct bft_client *client = ctx;
    struct message m;
    (void)from; /* the signature says who it is */
    arena_reset(&client->arena);
    if (wire_decode(bytes, &client->arena, &m) != OK || !client->busy ||
        (uint32_t)m.kind != BYZANTINE_ANSWER || m.serial != client->question)
        return;
    struct letter_name letter = {letter_session(client->signer->key), client->serial, 0};
    switch (belief_take(&client->belief, client->signer, &client->bft->charter, &letter, &m)) {
    case BELIEF_HELD:
        take(client);
        break;
    case BELIEF_LACKS:
        if (!client->whole) {
            client->whole = true;
            say(client);
        }
        break;
    case BELIEF_SPLIT:
        if (client->how == ASK_NOW)
            ask(client, ASK_ORDERED);
        break;
    case BELIEF_OPEN:
        break;
    }
}

/* --- transactions of the history --- */

static void operate(struct bft_client *client);

static void deed_over(struct bft_client *client)
{
    struct deed *deed = &client->deed;
    struct run *run = bft_run(client->bft);
    enum err err = deed->request.err;
    enum outcome outcome = OUTCOME_DONE;
    if (err == OK && deed_cut_short(deed)) {
        request_end(&deed->request);
        deed_drop_payload(deed);
        operate(client);
        return;
    }
    if (err == OK) {
        deed_answer(deed);
    } else if (is_answer(err) && deed_is_tree(deed)) {
        deed_act(deed)->fault = (uint8_t)err;
    } else if (err == ERR_NOSPC && run->result->fired[FAULT_DISK_FULL]) {
        outcome = OUTCOME_FAILED;
    } else {
        char line[512];
        run_broken(run, "error", "this was answered with %s: %s", err_name(err),
                   txn_print(run->history, deed->txn, line, sizeof line));
        outcome = OUTCOME_UNKNOWN;
    }
    request_end(&deed->request);
    deed_drop_payload(deed);
    run_ended(run, deed->txn, outcome);
}

static void operate(struct bft_client *client)
{
    struct deed *deed = &client->deed;
    request_begin(&deed->request);
    deed->request.op.cred = (struct fs_cred){.checked = true};
    deed_operation(deed);
    client->over = deed_over;
    begin(client, &deed->request);
}

void bft_submit(struct system *system, uint32_t number, uint32_t txn, bool durable)
{
    struct bft *bft = (struct bft *)(void *)system;
    struct bft_client *client = &bft->clients[number];
    (void)durable; /* all that is answered is */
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
    for (uint32_t i = 0; i < bft->client_count; i++) {
        struct bft_client *client = &bft->clients[i];
        if (!client->busy)
            continue;
        client->env->ops->timer_stop(client->env, &client->again);
        client->busy = false;
        request_end(client->request);
        deed_drop_payload(&client->deed);
        if (client->over == deed_over)
            run_ended(system->run, client->deed.txn, OUTCOME_UNKNOWN);
    }
}

/* --- requests of the system's own --- */

static void own_over(struct bft_client *client)
{
    *(bool *)client->request->ctx = true;
}

enum err bft_do(void *ctx, struct request *request)
{
    struct bft *bft = ctx;
    struct run *run = bft_run(bft);
    struct bft_client *client = &bft->clients[0];
    bool over = false;
    uint64_t end = sim_now(run->sim) + run->scenario->heal_ns;
    request->ctx = &over;
    client->over = own_over;
    begin(client, request);
    while (!over && !run->result->broken && sim_now(run->sim) < end && sim_step(run->sim))
        for (uint32_t i = 0; i < bft->node_count; i++)
            bft_node_stepped(&bft->nodes[i]);
    if (over)
        return request->err;
    client->env->ops->timer_stop(client->env, &client->again);
    client->busy = false;
    return ERR_TIMEOUT;
}

/* --- making and ending --- */

void bft_client_begin(struct bft *bft, uint32_t index)
{
    struct bft_client *client = &bft->clients[index];
    struct signer *administrator = sim_signer_new(bft->world, 0);
    client->bft = bft;
    client->number = BFT_FIRST + bft->node_count + index;
    client->env = sim_env_add(bft_run(bft)->sim, NULL);
    client->net = sim_net(client->env, client->number);
    client->signer = sim_signer_new(bft->world, client->number);
    client->again.fire = again;
    client->deed.acts = &bft->acts;
    pass_sign(administrator, bft->identity.uuid, client->signer->key, &client->pass);
    free(administrator);
    arena_init(&client->letters);
    arena_init(&client->answers);
    arena_init(&client->arena);
    client->net->ops->listen(client->net, deliver, client);
}

void bft_client_end(struct bft_client *client)
{
    if (!client->env)
        return;
    sim_stop(client->env);
    belief_forget(&client->belief);
    deed_free(&client->deed);
    arena_free(&client->letters);
    arena_free(&client->answers);
    arena_free(&client->arena);
    free(client->signer);
}
