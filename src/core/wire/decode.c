/* SPDX-License-Identifier: MIT
 *
 * decode.c: bytes into messages. The bytes may come from anybody: nothing here is an assertion.
 */
#include <stdio.h>
#include <string.h>

#include "core/wire/private.h"
#include "core/wire/scopes.h"

/* --- memory --- */

static void *budget_alloc(void *ctx, size_t size)
{
    struct wire_budget *budget = ctx;
    if (size > budget->left)
        return NULL;
    budget->left -= size;
    return arena_alloc(budget->arena, size);
}

static void budget_free(void *ctx, void *pointer)
{
    (void)ctx;
    (void)pointer; /* goes with the arena */
}

ProtobufCAllocator wire_allocator(struct wire_budget *budget)
{
    return (ProtobufCAllocator){
        .alloc = budget_alloc, .free = budget_free, .allocator_data = budget};
}

/* --- plain fields --- */

static struct stamp unpack_stamp(const Pactfs__Wire__Stamp *stamp)
{
    return stamp ? (struct stamp){stamp->time, stamp->node} : STAMP_ZERO;
}

static bool unpack_key(const Pactfs__Wire__Key *key, struct object_key *out)
{
    if (!key)
        return true;
    *out = (struct object_key){(uint8_t)key->kind, key->ino, key->sub};
    return key->kind <= UINT8_MAX;
}

static bool unpack_view(const Pactfs__Wire__View *view, struct view *out)
{
    if (!view)
        return true;
    if (view->n_members > GROUP_MAX)
        return false;
    out->number = view->number;
    out->primary = view->primary;
    out->count = (uint32_t)view->n_members;
    out->lapse = view->lapse;
    if (view->n_members)
        memcpy(out->members, view->members, sizeof *out->members * view->n_members);
    return view_sound(out);
}

static bool unpack_volume(ProtobufCBinaryData volume, uint8_t out[16])
{
    if (volume.len == 0)
        return true;
    if (volume.len != 16)
        return false;
    memcpy(out, volume.data, 16);
    return true;
}

static struct wire_space unpack_space(const Pactfs__Wire__Space *space)
{
    return space ? (struct wire_space){space->total, space->left, space->state, space->limits,
                                       space->has_quotas != 0}
                 : (struct wire_space){0};
}

static bool unpack_common(const Pactfs__Wire__Message *head, struct wire_head *out)
{
    out->number = head->number;
    out->session =
        head->resume && head->resume->inquires ? head->resume->inquired_session : head->session;
    out->serial = head->serial;
    out->slot = head->slot;
    out->count = head->count;
    out->whole = head->whole != 0;
    out->end = head->end != 0;
    out->caches = head->caches != 0;
    out->life = head->life;
    out->forgot = head->forgot != 0;
    out->durable = head->durable != 0;
    out->parted = head->parted != 0;
    out->all_references = head->all_references != 0;
    out->near_trees_hash = head->near_trees_hash;
    out->err = wire_err(head->exact);
    if (out->err == OK || out->err == ERR_IO)
        out->err = wire_err(head->err);
    out->space = unpack_space(head->space);
    out->stamp = unpack_stamp(head->stamp);
    out->before = unpack_stamp(head->before);
    out->last = unpack_stamp(head->last);
    out->after = unpack_stamp(head->after);
    out->reached = unpack_stamp(head->reached);
    out->stops_with = unpack_stamp(head->stops_with);
    out->watched = head->watched != 0;
    out->fenced = head->fenced != 0;
    out->overflow = head->overflow;
    out->contents = head->contents;
    out->pause_ns = head->pause_ns;
    out->pull = head->pull;
    out->lost_offset = head->lost_offset;
    out->kept_from = head->kept_from;
    out->sent_ms = head->sent_ms;
    out->user_digest = head->user_digest;
    out->wall_ns = head->wall_ns;
    out->sample = head->sample;
    out->offers = head->offers;
    out->pulls_far = head->pulls_far;
    out->pages = head->pages;
    out->has_versions = head->has_versions != 0;
    out->omitted =
        (struct omitted_pages){wire_bytes(head->omitted), head->omitted_bytes, head->payload_hash};
    return unpack_volume(head->volume, out->volume) && unpack_key(head->from, &out->from) &&
           unpack_key(head->to, &out->to) && unpack_view(head->view, &out->view);
}

/* --- parts; the payload is set already --- */

/* The bytes of a read are as many as the result says. */
static bool unpack_reply(const Pactfs__Wire__Message *head, struct arena *arena,
                         struct wire_head *out)
{
    return wire_unpack_result(head->result, arena, &out->result) && out->payload.len <= FS_IO_MAX &&
           (out->payload.len == 0 || out->payload.len == out->result.length);
}

static bool unpack_inos(const Pactfs__Wire__Message *head, struct wire_head *out)
{
    out->inos = head->n_inos ? head->inos : NULL;
    out->ino_count = (uint32_t)head->n_inos;
    return head->n_inos <= WIRE_ENTRIES_MAX;
}

static bool unpack_user(const Pactfs__Wire__User *user, struct fs_cred *out)
{
    if (!user)
        return true;
    *out = (struct fs_cred){.uid = user->uid,
                            .gid = user->gid,
                            .groups = user->n_groups ? user->groups : NULL,
                            .group_count = (uint32_t)user->n_groups,
                            .bound = true};
    return user->n_groups <= WIRE_GROUPS_MAX;
}

static bool unpack_parts(const Pactfs__Wire__Message *head, struct arena *arena,
                         struct wire_head *out)
{
    wire_unpack_behind(head->behind, out);
    out->head = wire_bytes(head->head);
    out->text = wire_bytes(head->text);
    out->body = wire_bytes(head->body);
    out->references = wire_bytes(head->references);
    out->near_trees = wire_bytes(head->near_trees);
    out->scopes = wire_bytes(head->scopes);
    out->position = (struct message_seen){head->timeline, head->seen_offset, head->stable_offset,
                                          wire_bytes(head->ancestry)};
    if ((out->kind == MESSAGE_REQUEST || out->kind == MESSAGE_WATCH) &&
        (!head->op || !wire_unpack_op(head->op, out->payload, &out->op)))
        return false;
    if (out->kind == MESSAGE_WATCH && out->op.code != FS_READDIR)
        return false;
    if (out->kind == MESSAGE_REPLY && !unpack_reply(head, arena, out))
        return false;
    return wire_unpack_visit(head->visit, &out->visit) && unpack_user(head->user, &out->user) &&
           wire_unpack_resume(head->resume, &out->resume) &&
           wire_unpack_written(head->written, &out->written) &&
           wire_unpack_lease(head->lease, out->kind == MESSAGE_REPLY, arena, &out->lease) &&
           unpack_inos(head, out) && wire_unpack_lists(head, arena, out) &&
           out->text.len <= WIRE_TEXT_MAX;
}

/* --- the whole --- */

enum err wire_decode(struct bytes bytes, struct arena *arena, struct message *out)
{
    struct cursor c = cursor_over(bytes.data, bytes.len);
    uint32_t magic = get_u32(&c), version = get_u16(&c), kind = get_u16(&c), len = get_u32(&c);
    memset(out, 0, sizeof *out);
    if (c.bad || magic != WIRE_MAGIC || bytes.len > NET_MESSAGE_MAX || len > cursor_left(&c))
        return ERR_DECODE;
    out->version = version;
    out->kind = (enum message_kind)kind;
    if (!version || !wire_kind_of(kind))
        return ERR_NOTSUP;
    struct wire_budget budget = {arena, len + WIRE_MEMORY};
    ProtobufCAllocator allocator = wire_allocator(&budget);
    const uint8_t *packed = get_bytes(&c, len);
    const Pactfs__Wire__Message *head = pactfs__wire__message__unpack(&allocator, len, packed);
    if (!head)
        return ERR_DECODE;
    struct wire_head fields = {.kind = out->kind, .payload = {packed + len, cursor_left(&c)}};
    if (!unpack_common(head, &fields) || !unpack_parts(head, arena, &fields))
        return ERR_DECODE;
    wire_message_of(&fields, out);
    bool stray_payload = out->payload.len != fields.payload.len;
    if (!scopes_valid(out->scopes))
        return ERR_DECODE;
    return stray_payload || out->body.len > WIRE_BODY_MAX ? ERR_DECODE : OK;
}

struct bytes wire_refusal(uint32_t version, const char *who, struct arena *arena)
{
    struct store_error why;
    const size_t room = sizeof why.text + 64;
    char *text = arena_alloc(arena, room);
    const enum err err = wire_admit(version, who, &why);
    INVARIANT(err != OK);
    snprintf(text, room, "{\"ok\":false,\"code\":\"%s\",\"error\":\"%s\"}", err_name(err),
             why.text);
    return bytes_from(text);
}

enum err wire_receive(struct bytes bytes, struct arena *arena, struct message *out)
{
    const enum err err = wire_decode(bytes, arena, out);
    if (err != OK || out->version >= WIRE_OLDEST)
        return err;
    if (out->kind != MESSAGE_ANSWER)
        return ERR_NOTSUP;
    out->call.text = wire_refusal(out->version, "A node", arena);
    return OK;
}
