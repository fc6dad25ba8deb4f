/* SPDX-License-Identifier: MIT
 *
 * private.h: what the parts of the codec share. Each wire_pack_X fills a protobuf message that
 * points into what it was given and into the arena; each wire_unpack_X takes one that protobuf-c
 * has unpacked, checks every limit, and answers false when one is broken.
 */
#ifndef PACTFS_WIRE_PRIVATE_H
#define PACTFS_WIRE_PRIVATE_H

#include <wire.pb-c.h>

#include "core/base/assert.h"
#include "core/wire/message.h"

#ifndef WIRE_VERSION
#define WIRE_VERSION WIRE_CURRENT /* what this build speaks; message.h's do not depend on it */
#endif
#if WIRE_VERSION > WIRE_CURRENT
#define WIRE_NEWEST 100u /* a field that the product does not know: WIRE_VERSION, in each head */
#endif

#define WIRE_MAGIC UINT32_C(0x57534650) /* "PFSW" */

/* Names of an operation may be too long for the file service: it is the one to say so. */
#define WIRE_NAME_MAX 4096u

/* What protobuf-c may take from the arena for one head, beyond the head's own length: some more
 * than the largest listing needs. */
#define WIRE_MEMORY (4u << 20)

struct wire_space {
    uint64_t total, left;
    uint32_t state;
    uint64_t limits;
    bool has_quotas;
};

/* The fields of pactfs.wire.Message. They mean nothing by themselves: see kind.c. */
struct wire_head {
    enum message_kind kind;
    uint8_t volume[16];
    enum err err;
    uint64_t number, session, serial, life;
    uint32_t slot, count, overflow, contents, pages;
    bool whole, end, durable, parted, caches, forgot, fenced, has_versions, watched;
    struct omitted_pages omitted;
    struct view view;
    struct stamp stamp, before, last, after, reached, stops_with;
    struct object_key from, to;
    union {
        struct fs_result result;
        struct fs_op op;
    };
    struct message_lease lease;
    struct message_behind behind;
    struct message_numbers numbers; /* in Behind */
    struct message_visit visit;
    struct message_resume resume;
    struct message_written written;
    struct wire_space space;
    const uint64_t *inos;
    const struct lock *locks;
    const struct message_leaf *leaves;
    const struct message_name *names;
    uint32_t ino_count, lock_count, leaf_count, name_count;
    struct bytes head, text, body, payload, scopes;
    bool all_references;
    struct bytes references, near_trees;
    uint64_t near_trees_hash;
    struct message_seen position;
    struct fs_cred user;
    uint64_t pause_ns, pull, lost_offset, kept_from, sent_ms, user_digest, wall_ns;
    bool sample, offers, pulls_far;
};

struct wire_place {
    const char *name;
    size_t offset, size;
};

enum field_type {
    FIELD_OTHER,
    FIELD_FLAG,
    FIELD_U32,
    FIELD_U64,
    FIELD_STAMP,
    FIELD_KEY,
    FIELD_VIEW,
    FIELD_BYTES,
    FIELD_LEASE
};

/* A member of struct message, and the field of struct wire_head that carries it. */
struct wire_field {
    enum field_type type;
    struct wire_place member, head;
};

struct wire_kind {
    const char *name;
    const struct wire_field *fields;
    uint32_t field_count;
    enum wire_feature feature;
    enum message_sender sender;
    bool control;
};
/* NULL: this build does not know it. */
const struct wire_kind *wire_kind_of(uint32_t kind);

void wire_head_of(const struct message *m, struct wire_head *head);
/* Into a message that is zero but for its kind and version. */
void wire_message_of(const struct wire_head *head, struct message *m);

static inline ProtobufCBinaryData wire_binary(struct bytes bytes)
{
    return (ProtobufCBinaryData){bytes.len, (uint8_t *)(uintptr_t)bytes.data};
}

/* Never a null pointer: what is behind may compare and search it. */
static inline struct bytes wire_bytes(ProtobufCBinaryData binary)
{
    return (struct bytes){binary.len ? binary.data : (const uint8_t *)"", binary.len};
}

/* By name; the empty name is OK, one that is not known IO. */
enum err wire_err(const char *name);
const char *wire_err_name(enum err err);  /* one that every version knows */
const char *wire_err_exact(enum err err); /* "" where that is the same */

void wire_pack_attr(const struct fs_attr *attr, Pactfs__Wire__Attr *out);
void wire_unpack_attr(const Pactfs__Wire__Attr *attr, struct fs_attr *out); /* NULL: zeros */
bool wire_attr_is_zero(const struct fs_attr *attr);

void wire_pack_op(const struct fs_op *op, struct arena *arena, Pactfs__Wire__Op *out);
bool wire_unpack_op(const Pactfs__Wire__Op *op, struct bytes payload, struct fs_op *out);

void wire_pack_result(const struct fs_result *result, struct arena *arena,
                      Pactfs__Wire__Result *out);
bool wire_unpack_result(const Pactfs__Wire__Result *result, struct arena *arena,
                        struct fs_result *out);

void wire_pack_lock(const struct lock *lock, Pactfs__Wire__Lock *out);
bool wire_unpack_lock(const Pactfs__Wire__Lock *lock, struct lock *out); /* NULL: zeros */

/* leaves, names and locks */
void wire_pack_lists(const struct wire_head *message, struct arena *arena,
                     Pactfs__Wire__Message *out);
bool wire_unpack_lists(const Pactfs__Wire__Message *head, struct arena *arena,
                       struct wire_head *out);

/* What all kinds may say of leases, and, with `supply`, objects and ranges. NULL: nothing is said.
 */
Pactfs__Wire__Lease *wire_pack_lease(const struct message_lease *lease, bool supply,
                                     struct arena *arena);
bool wire_unpack_lease(const Pactfs__Wire__Lease *lease, bool supply, struct arena *arena,
                       struct message_lease *out);

Pactfs__Wire__Behind *wire_pack_behind(const struct wire_head *head, struct arena *arena);
void wire_unpack_behind(const Pactfs__Wire__Behind *behind, struct wire_head *out);

Pactfs__Wire__Resume *wire_pack_resume(const struct message_resume *resume, struct arena *arena);
bool wire_unpack_resume(const Pactfs__Wire__Resume *resume, struct message_resume *out);

Pactfs__Wire__Written *wire_pack_written(const struct message_written *written,
                                         struct arena *arena);
bool wire_unpack_written(const Pactfs__Wire__Written *written, struct message_written *out);

/* visit.c. NULL: there is nothing to say, or was. */
Pactfs__Wire__Visit *wire_pack_visit(const struct message_visit *visit, struct arena *arena);
bool wire_unpack_visit(const Pactfs__Wire__Visit *visit, struct message_visit *out);
Pactfs__Wire__Handle *wire_pack_handle(const struct fs_handle *handle, struct arena *arena);
bool wire_unpack_handle(const Pactfs__Wire__Handle *handle, struct fs_handle *out);

/* An allocator over the arena that gives at most `left` bytes, then none: a head cannot make its
 * reader take more memory than it is long, by much. */
struct wire_budget {
    struct arena *arena;
    size_t left;
};
ProtobufCAllocator wire_allocator(struct wire_budget *budget);

#endif
