/* SPDX-License-Identifier: MIT
 *
 * groups.c: a node's members of process groups: routing of packets, the registry's watch, and the
 * timer. The invariants are in groups.h.
 */
#include <stdio.h>
#include <stdlib.h>

#include "core/multicast/groups/private.h"

#define TICK_NS   (50 * GROUP_MS)
#define LINGER_NS (2000 * GROUP_MS) /* a member that has left serves its history so long */
#define NODE_BITS 16u               /* of an id */

/* --- identities --- */

/* Milliseconds and the node's number: unique in the cell, also after a restart. */
uint64_t groups_new_id(struct groups *groups)
{
    struct env *env = groups->options.env;
    uint64_t id = env->ops->wall_ns(env) / GROUP_MS << NODE_BITS | groups->options.node;
    groups->last_id = id > groups->last_id ? id : groups->last_id + (UINT64_C(1) << NODE_BITS);
    return groups->last_id;
}

/* The node's name; its further members in a group are "name#2" and so on. */
void groups_name(const struct groups *groups, uint32_t address, char out[GROUP_MEMBER_NAME_MAX])
{
    uint32_t node = group_address_node(address), index = group_address_index(address);
    const char *name = groups->options.node_name(groups->options.ctx, node);
    char suffix[8] = "";
    if (index)
        snprintf(suffix, sizeof suffix, "#%u", index + 1);
    if (name && record_name_sound(name))
        snprintf(out, GROUP_MEMBER_NAME_MAX, "%.63s%s", name, suffix);
    else
        snprintf(out, GROUP_MEMBER_NAME_MAX, "%u%s", node, suffix);
}

static bool is_in_use(const struct groups *groups, const char *name, uint32_t address)
{
    for (const struct group_member *m = groups->members; m; m = m->next)
        if (m->state != MEMBER_OUT && m->self.node == address && !strcmp(m->request.name, name))
            return true;
    return false;
}

/* --- packets --- */

void groups_send(struct groups *groups, const struct group_packet *packet)
{
    uint8_t head[GROUP_PACKET_HEAD_MAX];
    INVARIANT(!groups->stopped && group_address_node(packet->from.node) == groups->options.node);
    const struct env_iov pieces[2] = {
        {head, group_packet_encode(packet, head)},
        {packet->bytes.len ? (void *)packet->bytes.data : head, packet->bytes.len}};
    groups->options.send(groups->options.ctx, group_address_node(packet->to.node), pieces);
}

void groups_answer(struct groups *groups, const struct group_packet *question,
                   struct group_packet answer)
{
    answer.from = question->to;
    answer.to = question->from;
    groups_send(groups, &answer);
}

void groups_deliver(struct groups *groups, uint32_t from, struct bytes bytes)
{
    struct group_packet packet;
    struct group_member *member = groups->members;
    if (groups->stopped || !group_packet_decode(bytes, &packet) ||
        group_address_node(packet.from.node) != from ||
        group_address_node(packet.to.node) != groups->options.node)
        return;
    while (member && member->self.life != packet.to.life)
        member = member->next;
    if (packet.kind == PACKET_FETCH)
        catch_up_serve(groups, member, &packet);
    else if (member && packet.kind > PACKET_FETCH)
        catch_up_receive(member, &packet);
    else if (member && member->state != MEMBER_OUT)
        membership_receive(member, &packet);
    else if (packet.kind == PACKET_CAST || packet.kind == PACKET_PROBE)
        groups_answer(groups, &packet, (struct group_packet){.kind = PACKET_GONE});
}

void groups_turn(struct groups *groups)
{
    for (struct group_member *m = groups->members; m && !groups->stopped; m = m->next) {
        membership_turn(m);
        program_enforce_bounds(m);
    }
}

/* --- the registry --- */

static void record_changed(struct registry_watch *watch, const struct registry_item *item)
{
    const struct groups *groups = watch->ctx;
    for (struct group_member *m = groups->members; m; m = m->next)
        if (strcmp(m->known.key, item->key) == 0)
            membership_learn(m, item, item->revision);
}

/* A watch that was lost does not report the deletions that it has missed. */
static void caught_up(struct registry_watch *watch)
{
    const struct groups *groups = watch->ctx;
    for (struct group_member *m = groups->members; m; m = m->next)
        membership_read(m);
}

/* --- members come and go --- */

/* Frees the members that nobody has needed for `linger_ns`. */
static void collect(struct groups *groups, uint64_t linger_ns)
{
    struct group_member **link = &groups->members;
    while (*link) {
        struct group_member *m = *link;
        if (m->state != MEMBER_OUT || !m->released || member_now(m) - m->progress_ns < linger_ns) {
            link = &m->next;
            continue;
        }
        INVARIANT(m->ended && !m->cast && groups->count > 0);
        *link = m->next;
        groups->count--;
        program_free(m);
        free(m);
    }
}

static void tick(struct env_timer *timer)
{
    struct groups *groups = OWNER(timer, struct groups, timer);
    for (struct group_member *m = groups->members; m; m = m->next) {
        links_tick(m);
        membership_tick(m);
        catch_up_tick(m);
    }
    collect(groups, LINGER_NS);
    if (groups->members)
        groups->options.env->ops->timer_start(groups->options.env, timer, TICK_NS);
}

struct group_member *group_member_join(struct groups *groups, const struct group_request *request)
{
    const struct groups_options *options = &groups->options;
    uint32_t address = group_address(options->node, 0);
    INVARIANT(!groups->stopped && record_name_sound(request->name));
    if (groups->count == GROUPS_MEMBERS_MAX)
        collect(groups, 0);
    if (groups->count == GROUPS_MEMBERS_MAX)
        return NULL;
    while (is_in_use(groups, request->name, address))
        address++;
    INVARIANT(group_address_node(address) == options->node);
    if (!groups->members)
        options->env->ops->timer_start(options->env, &groups->timer, TICK_NS);
    if (!groups->watching)
        options->registry->ops->watch(options->registry, &groups->watch);
    groups->watching = true;

    struct group_member *m = zalloc(sizeof *m);
    m->groups = groups;
    m->request = *request;
    m->self = (struct cast_member){address, groups_new_id(groups)};
    m->progress_ns = member_now(m);
    snprintf(m->known.key, sizeof m->known.key, GROUP_KEY_PREFIX "%s", request->name);
    m->next = groups->members;
    groups->members = m;
    groups->count++;
    membership_read(m);
    return m;
}

/* --- the node starts and stops --- */

struct groups *groups_new(const struct groups_options *options)
{
    struct groups *groups = zalloc(sizeof *groups);
    INVARIANT(options->node > 0 && options->node <= RECORD_NODE_LAST);
    groups->options = *options;
    groups->timer.fire = tick;
    groups->watch = (struct registry_watch){.prefix = GROUP_KEY_PREFIX,
                                            .changed = record_changed,
                                            .caught_up = caught_up,
                                            .ctx = groups};
    return groups;
}

void groups_stop(struct groups *groups)
{
    const struct groups_options *options = &groups->options;
    if (groups->stopped)
        return;
    for (struct group_member *m = groups->members; m; m = m->next)
        membership_stop(m);
    if (groups->watching)
        options->registry->ops->unwatch(options->registry, &groups->watch);
    options->env->ops->timer_stop(options->env, &groups->timer);
    groups->stopped = true;
}

void groups_free(struct groups *groups)
{
    INVARIANT(groups->stopped);
    for (struct group_member *m = groups->members, *next; m; m = next) {
        next = m->next;
        program_free(m);
        free(m);
    }
    free(groups);
}
