/* SPDX-License-Identifier: MIT
 *
 * stack.c: see stack.h.
 */
#include "core/client/stack.h"

#include <string.h>

#include "core/base/assert.h"
#include "core/client/cache/leases.h"
#include "core/client/cache/peek.h"
#include "core/client/journal/restart.h"
#include "core/client/routing/jury.h"

static void *owner_of(const struct client_stack *stack)
{
    return stack->options.volume.client.ctx;
}

static void hear(void *ctx, uint32_t from, const struct message *message)
{
    struct client_stack *stack = ctx;
    if (stack->options.heard)
        stack->options.heard(owner_of(stack), from, message);
    if (stack->follower && !stack->hoard_stopped)
        follower_deliver(stack->follower, from, message); /* ST1 */
    remote_deliver(stack->remote, from, message);
}

void stack_deliver(struct client_stack *stack, uint32_t from, const struct message *message)
{
    INVARIANT(stack->remote != NULL);
    if (stack->jury)
        jury_deliver(stack->jury, from, message);
    else
        hear(stack, from, message);
}

void stack_lost(struct client_stack *stack, uint32_t node)
{
    if (stack->remote && !stack->jury) /* which asks all replicas in any case */
        remote_lost(stack->remote, node);
}

static uint32_t holds(void *ctx, uint64_t *inos, uint32_t count)
{
    const struct client_stack *stack = ctx;
    return stack->options.volume.client.holds(owner_of(stack), inos, count);
}

static bool held_name(void *ctx, const struct fs_op *lookup, uint64_t *ino)
{
    const struct client_stack *stack = ctx;
    return remote_cached_name(stack->remote, lookup, ino);
}

static bool held_attr(void *ctx, uint64_t ino, struct fs_attr *attr)
{
    const struct client_stack *stack = ctx;
    return remote_cached_attr(stack->remote, ino, attr);
}

static void record(void *ctx, struct bytes note)
{
    const struct client_stack *stack = ctx;
    remote_set_jury_note(stack->remote, note);
}

/* The session takes the jury for the one primary that there is. */
static struct net *open_jury(struct client_stack *stack, const struct stack_options *options)
{
    const struct remote_options *client = &options->volume.client;
    struct pass pass;
    INVARIANT(options->signer && options->owner && options->charter);
    pass_sign(options->owner, client->volume, options->signer->key, &pass);
    struct jury_options jury = {.env = client->env,
                                .net = client->net,
                                .signer = options->signer,
                                .pass = &pass,
                                .charter = options->charter,
                                .timing = client->timing,
                                .patience_ns = client->patience_ns,
                                .heard = hear,
                                .holds = client->holds ? holds : NULL,
                                .held_name = held_name,
                                .held_attr = held_attr,
                                .record = client->journal ? record : NULL,
                                .ctx = stack};
    memcpy(jury.volume, client->volume, sizeof jury.volume);
    stack->jury = jury_new(&jury);
    return jury_net(stack->jury);
}

void stack_open(struct client_stack *stack, const struct stack_options *options)
{
    struct remote_options client = options->volume.client;
    *stack = (struct client_stack){.options = *options};
    if (options->volume.jury) {
        client.net = open_jury(stack, options);
        client.only_session = letter_session(options->signer->key);
    }
    enum err err = remote_new(&client, &stack->remote);
    INVARIANT(err == OK);
    remote_use_memory(stack->remote, options->memory);
    if (stack->jury)
        jury_resume(stack->jury, remote_jury_note(stack->remote));
}

void stack_amend(struct client_stack *stack, const struct charter *charter, struct signer *key)
{
    struct pass pass;
    INVARIANT(stack->jury != NULL);
    if (key)
        pass_sign(key, stack->options.volume.client.volume, stack->options.signer->key, &pass);
    jury_amend(stack->jury, charter, key ? &pass : NULL);
}

void stack_close(struct client_stack *stack)
{
    INVARIANT(!stack->offline && !stack->editions); /* ST2 */
    remote_free(stack->remote);
    jury_free(stack->jury);
    *stack = (struct client_stack){0};
}

void stack_abandon(struct client_stack *stack)
{
    INVARIANT(!stack->editions); /* ST2 */
    if (stack->offline) {
        apart_abandon(stack->offline);
        follower_abandon(stack->follower);
    }
    remote_abandon(stack->remote);
    jury_free(stack->jury);
    *stack = (struct client_stack){0};
}

/* --- the file layers --- */

struct executor *stack_attach_files(struct client_stack *stack, const struct file_layers *layers)
{
    const struct volume_options *volume = &stack->options.volume;
    struct editions_options editions = volume->editions;
    INVARIANT(stack->remote && !stack->editions); /* ST2 */
    struct executor *top = layers->base ? layers->base : remote_executor(stack->remote);
    if (layers->open_cache)
        top = layers->open_cache(owner_of(stack), top, &editions.observer);
    if (layers->base || !volume->close_to_open) /* ST3 */
        return top;
    editions.env = volume->client.env;
    editions.inner = top;
    editions.machine = layers->machine;
    editions.store = layers->store;
    stack->editions = editions_new(&editions);
    return editions_executor(stack->editions);
}

void stack_detach_files(struct client_stack *stack)
{
    editions_free(stack->editions);
    stack->editions = NULL;
}

/* --- the hoard --- */

static struct bytes sent(void *ctx, uint64_t session, uint32_t slot, uint64_t serial)
{
    const struct client_stack *stack = ctx;
    return remote_sent(stack->remote, session, slot, serial);
}

static void say(void *ctx, const char *line)
{
    const struct client_stack *stack = ctx;
    stack->hoard.say(owner_of(stack), line);
}

static void failed(void *ctx, enum err err)
{
    const struct client_stack *stack = ctx;
    stack->hoard.failed(owner_of(stack), err);
}

void stack_attach_hoard(struct client_stack *stack, const struct hoard_options *options)
{
    const struct remote_options *client = &stack->options.volume.client;
    /* So long a failover may take, and the machine with the new primary be busy. */
    const uint64_t patience_ns = 2 * options->contract->failover_ns;
    INVARIANT(stack->remote && !stack->offline); /* ST2 */
    stack->hoard = *options;
    stack->follower =
        follower_new(&(struct follower_options){.env = client->env,
                                                .net = options->net,
                                                .store = options->store,
                                                .part = options->part,
                                                .timing = contract_timing(options->contract),
                                                .sent = sent,
                                                .say = say,
                                                .failed = failed,
                                                .ctx = stack});
    stack->offline = apart_new(&(struct apart_options){.env = client->env,
                                                       .remote = stack->remote,
                                                       .follower = stack->follower,
                                                       .store = options->store,
                                                       .name = options->name,
                                                       .patience_ns = patience_ns,
                                                       .turned = options->turned,
                                                       .failed = options->failed,
                                                       .ctx = client->ctx});
}

void stack_tick(struct client_stack *stack)
{
    struct remote_status status;
    INVARIANT(stack->follower && !stack->hoard_stopped);
    remote_status(stack->remote, &status);
    if (status.view.number)
        follower_view(stack->follower, &status.view);
    follower_rest(stack->follower, status.pause_ns);
}

bool stack_stop_hoard(struct client_stack *stack)
{
    INVARIANT(stack->offline != NULL);
    if (!stack->hoard_stopped) {
        apart_stop(stack->offline);
        follower_hold(stack->follower, true);
        stack->hoard_stopped = true;
    }
    return !apart_busy(stack->offline) && !follower_busy(stack->follower);
}

void stack_detach_hoard(struct client_stack *stack)
{
    INVARIANT(stack->hoard_stopped);
    apart_free(stack->offline);
    follower_free(stack->follower);
    stack->offline = NULL;
    stack->follower = NULL;
    stack->hoard_stopped = false;
}
