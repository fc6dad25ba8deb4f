/* SPDX-License-Identifier: MIT
 *
 * encode.c: messages into bytes, and onto the net.
 *
 * The prefix, little endian: magic 4, version 2, kind 2, length of the head 4.
 */
#include <string.h>

#include "core/base/packed.h"
#include "core/wire/private.h"

#define HEAD_FIELDS_MAX 72u

/* The parts of a head that are there once at most; on the stack while it is packed. */
struct packing {
    Pactfs__Wire__Message head;
    Pactfs__Wire__Op op;
    Pactfs__Wire__Result result;
    Pactfs__Wire__Space space;
    Pactfs__Wire__Stamp stamps[6];
    Pactfs__Wire__Key keys[2];
    Pactfs__Wire__View view;
    Pactfs__Wire__User user;
#if WIRE_VERSION > WIRE_CURRENT
    ProtobufCMessageUnknownField newest;
    uint8_t newest_value;
#endif
};

static Pactfs__Wire__Stamp *pack_stamp(struct stamp stamp, Pactfs__Wire__Stamp *out)
{
    if (stamp.time == 0 && stamp.node == 0)
        return NULL;
    pactfs__wire__stamp__init(out);
    out->time = stamp.time;
    out->node = stamp.node;
    return out;
}

static Pactfs__Wire__User *pack_user(const struct fs_cred *user, Pactfs__Wire__User *out)
{
    if (!user->bound)
        return NULL;
    pactfs__wire__user__init(out);
    out->uid = user->uid;
    out->gid = user->gid;
    out->n_groups = user->group_count;
    out->groups = (uint32_t *)(uintptr_t)user->groups;
    return out;
}

static Pactfs__Wire__Key *pack_key(const struct object_key *key, Pactfs__Wire__Key *out)
{
    if (key->kind == 0 && key->ino == 0 && key->sub == 0)
        return NULL;
    pactfs__wire__key__init(out);
    out->kind = key->kind;
    out->ino = key->ino;
    out->sub = key->sub;
    return out;
}

static Pactfs__Wire__View *pack_view(const struct view *view, Pactfs__Wire__View *out)
{
    if (view->number == 0)
        return NULL;
    INVARIANT(view_sound(view));
    pactfs__wire__view__init(out);
    out->number = view->number;
    out->primary = view->primary;
    out->n_members = view->count;
    out->members = (uint32_t *)(uintptr_t)view->members;
    out->lapse = view->lapse;
    return out;
}

static Pactfs__Wire__Space *pack_space(const struct wire_space *space, Pactfs__Wire__Space *out)
{
    if (!space->total && !space->left && !space->state && !space->limits && !space->has_quotas)
        return NULL;
    pactfs__wire__space__init(out);
    out->total = space->total;
    out->left = space->left;
    out->state = space->state;
    out->limits = space->limits;
    out->has_quotas = space->has_quotas;
    return out;
}

static void pack_common(const struct wire_head *message, struct packing *p)
{
    static const uint8_t none[sizeof message->volume];
    Pactfs__Wire__Message *head = &p->head;
    if (memcmp(message->volume, none, sizeof none) != 0)
        head->volume = wire_binary((struct bytes){message->volume, sizeof message->volume});
    head->number = message->number;
    head->session = message->session;
    head->serial = message->serial;
    head->slot = message->slot;
    head->count = message->count;
    head->whole = message->whole;
    head->end = message->end;
    head->caches = message->caches;
    head->life = message->life;
    head->forgot = message->forgot;
    head->durable = message->durable;
    head->parted = message->parted;
    head->all_references = message->all_references;
    head->near_trees_hash = message->near_trees_hash;
    head->err = message->err ? (char *)(uintptr_t)wire_err_name(message->err) : NULL;
    head->exact = message->err ? (char *)(uintptr_t)wire_err_exact(message->err) : NULL;
    head->stamp = pack_stamp(message->stamp, &p->stamps[0]);
    head->before = pack_stamp(message->before, &p->stamps[1]);
    head->last = pack_stamp(message->last, &p->stamps[2]);
    head->after = pack_stamp(message->after, &p->stamps[3]);
    head->reached = pack_stamp(message->reached, &p->stamps[4]);
    head->stops_with = pack_stamp(message->stops_with, &p->stamps[5]);
    head->watched = message->watched;
    head->fenced = message->fenced;
    head->overflow = message->overflow;
    head->contents = message->contents;
    head->pause_ns = message->pause_ns;
    head->pull = message->pull;
    head->lost_offset = message->lost_offset;
    head->kept_from = message->kept_from;
    head->sent_ms = message->sent_ms;
    head->user_digest = message->user_digest;
    head->wall_ns = message->wall_ns;
    head->sample = message->sample;
    head->offers = message->offers;
    head->pulls_far = message->pulls_far;
    head->pages = message->pages;
    head->has_versions = message->has_versions;
    head->omitted = wire_binary(message->omitted.map);
    head->omitted_bytes = message->omitted.bytes;
    head->payload_hash = message->omitted.hash;
    head->from = pack_key(&message->from, &p->keys[0]);
    head->to = pack_key(&message->to, &p->keys[1]);
    head->view = pack_view(&message->view, &p->view);
    head->space = pack_space(&message->space, &p->space);
}

static void pack_parts(const struct wire_head *message, struct packing *p, struct arena *arena)
{
    Pactfs__Wire__Message *head = &p->head;
    INVARIANT(message->ino_count <= WIRE_ENTRIES_MAX && message->body.len <= WIRE_BODY_MAX);
    head->behind = wire_pack_behind(message, arena);
    head->resume = wire_pack_resume(&message->resume, arena);
    if (message->resume.inquires) { /* JB1 of client/journal/reboot.c */
        head->resume->inquired_session = message->session;
        head->session = 0;
    }
    head->written = wire_pack_written(&message->written, arena);
    head->visit = wire_pack_visit(&message->visit, arena);
    head->lease = wire_pack_lease(&message->lease, message->kind == MESSAGE_REPLY, arena);
    if (message->kind == MESSAGE_REQUEST || message->kind == MESSAGE_WATCH) {
        wire_pack_op(&message->op, arena, &p->op);
        head->op = &p->op;
    } else if (message->kind == MESSAGE_REPLY) {
        wire_pack_result(&message->result, arena, &p->result);
        head->result = &p->result;
    }
    head->n_inos = message->ino_count;
    head->inos = (uint64_t *)(uintptr_t)message->inos;
    wire_pack_lists(message, arena, head);
    head->head = wire_binary(message->head);
    head->text = wire_binary(message->text);
    head->body = wire_binary(message->body);
    head->references = wire_binary(message->references);
    head->near_trees = wire_binary(message->near_trees);
    head->scopes = wire_binary(message->scopes);
    head->user = pack_user(&message->user, &p->user);
    head->timeline = message->position.timeline;
    head->seen_offset = message->position.offset;
    head->stable_offset = message->position.stable;
    head->ancestry = wire_binary(message->position.ancestry);
}

#if WIRE_VERSION > WIRE_CURRENT
/* A field that the product does not have, so that a test can see it ignored. */
static void pack_newest(struct packing *p)
{
    p->newest_value = (uint8_t)WIRE_VERSION;
    p->newest = (ProtobufCMessageUnknownField){.tag = WIRE_NEWEST,
                                               .wire_type = PROTOBUF_C_WIRE_TYPE_VARINT,
                                               .len = 1,
                                               .data = &p->newest_value};
    p->head.base.n_unknown_fields = 1;
    p->head.base.unknown_fields = &p->newest;
}
#endif

/* A descriptor of the head with only the fields that are set. protobuf-c inspects every field of a
 * descriptor, and a message sets about a tenth of them. The bytes are the same, because
 * proto3 omits the others. */
struct narrowed {
    ProtobufCMessageDescriptor descriptor;
    ProtobufCFieldDescriptor fields[HEAD_FIELDS_MAX];
};

/* A number, a length and a pointer are all zero bytes if the field is unset. */
static bool may_be_set(const ProtobufCMessage *message, const ProtobufCFieldDescriptor *field)
{
    static const uint8_t zeros[sizeof(uint64_t)];
    const uint8_t *base = (const uint8_t *)message;
    if (field->label == PROTOBUF_C_LABEL_REPEATED)
        return memcmp(base + field->quantifier_offset, zeros, sizeof(size_t)) != 0;
    if (field->type == PROTOBUF_C_TYPE_BOOL || field->type == PROTOBUF_C_TYPE_UINT32)
        return memcmp(base + field->offset, zeros, sizeof(uint32_t)) != 0;
    return memcmp(base + field->offset, zeros, sizeof(uint64_t)) != 0;
}

static void narrow(Pactfs__Wire__Message *head, struct narrowed *out)
{
    const ProtobufCMessageDescriptor *full = head->base.descriptor;
    unsigned count = 0;
    INVARIANT(full->n_fields <= HEAD_FIELDS_MAX);
    for (unsigned i = 0; i < full->n_fields; i++)
        if (may_be_set(&head->base, &full->fields[i]))
            out->fields[count++] = full->fields[i];
    out->descriptor = *full;
    out->descriptor.fields = out->fields;
    out->descriptor.n_fields = count;
    head->base.descriptor = &out->descriptor;
}

struct bytes wire_encode(const struct message *message, struct arena *arena)
{
    struct packing p;
    struct narrowed narrowed;
    struct wire_head head;
    wire_head_of(message, &head);
    pactfs__wire__message__init(&p.head);
    pack_common(&head, &p);
    pack_parts(&head, &p, arena);
#if WIRE_VERSION > WIRE_CURRENT
    pack_newest(&p);
#endif
    narrow(&p.head, &narrowed);
    size_t len;
    uint8_t *out = packed_in_arena(&p.head.base, WIRE_PREFIX, arena, &len);
    INVARIANT(len < UINT32_MAX - WIRE_PREFIX);
    struct cursor c = cursor_over(out, WIRE_PREFIX);
    put_u32(&c, WIRE_MAGIC);
    put_u16(&c, (uint16_t)WIRE_VERSION);
    put_u16(&c, (uint16_t)message->kind);
    put_u32(&c, (uint32_t)len);
    INVARIANT(!c.bad && cursor_left(&c) == 0);
    return (struct bytes){out, WIRE_PREFIX + len};
}

enum err wire_send(struct net *net, uint32_t to, const struct message *message,
                   const struct env_iov *payload, int count,
                   struct arena *arena) /* lint: parameters-ok as net_ops.send, and what it is */
{
    struct bytes head = wire_encode(message, arena);
    struct env_iov *pieces = arena_alloc(arena, sizeof *pieces * ((size_t)count + 1));
    pieces[0] = (struct env_iov){(void *)(uintptr_t)head.data, head.len};
    if (count > 0)
        memcpy(&pieces[1], payload, sizeof *pieces * (size_t)count);
    return net->ops->send(net, to, pieces, count + 1);
}

enum err wire_send_shared(struct net *net, uint32_t to, const struct message *message,
                          struct arena *arena)
{
    const struct bytes head = wire_encode(message, arena), payload = message->payload;
    const struct env_iov pieces[] = {{(void *)(uintptr_t)head.data, head.len},
                                     {(void *)(uintptr_t)payload.data, payload.len}};
    return payload.len ? net_send_shared(net, to, pieces, 2, message->owner)
                       : net->ops->send(net, to, pieces, 1);
}
