/* SPDX-License-Identifier: MIT
 *
 * print.c: messages as text, for logs and transcripts: the kind, then what is not zero.
 */
#include <inttypes.h>
#include <string.h>

#include "core/base/line.h"
#include "core/wire/private.h"

static void say_stamp(struct line *p, const char *name, struct stamp stamp)
{
    char text[64];
    if (stamp_compare(stamp, STAMP_ZERO) != 0)
        line_add(p, " %s %s", name, stamp_print(stamp, text, sizeof text));
}

static void say_key(struct line *p, const char *name, const struct object_key *key)
{
    char text[64];
    if (key->kind || key->ino || key->sub)
        line_add(p, " %s %s", name, object_key_print(key, text, sizeof text));
}

static void say_number(struct line *p, const char *name, uint64_t number)
{
    if (number)
        line_add(p, " %s %" PRIu64, name, number);
}

static void say_field(struct line *p, const struct wire_field *field, const void *value)
{
    const char *dot = strchr(field->member.name, '.'), *name = dot ? dot + 1 : field->member.name;
    char text[256];
    if (field->type == FIELD_FLAG && *(const bool *)value)
        line_add(p, " %s", name);
    else if (field->type == FIELD_U32)
        say_number(p, name, *(const uint32_t *)value);
    else if (field->type == FIELD_U64)
        say_number(p, name, *(const uint64_t *)value);
    else if (field->type == FIELD_BYTES)
        say_number(p, name, ((const struct bytes *)value)->len);
    else if (field->type == FIELD_STAMP)
        say_stamp(p, name, *(const struct stamp *)value);
    else if (field->type == FIELD_KEY)
        say_key(p, name, value);
    else if (field->type == FIELD_VIEW && ((const struct view *)value)->number)
        line_add(p, " %s", view_print(value, text, sizeof text));
    if (field->type == FIELD_LEASE) {
        const struct message_lease *lease = value;
        say_number(p, "epoch", lease->epoch);
        say_number(p, "lease_ns", lease->left_ns);
        say_number(p, "supplied", lease->object_count);
    }
}

const char *message_print(const struct message *message, char *buf, size_t size)
{
    const struct wire_kind *kind = wire_kind_of(message->kind);
    struct line p = {buf, size, 0};
    char text[1400];
    if (size)
        buf[0] = 0;
    line_add(&p, "%s", message_kind_name(message->kind));
    if (!kind)
        line_add(&p, " (%u)", (unsigned)message->kind);
    say_number(&p, "in", message->number);
    if (message->err != OK)
        line_add(&p, " %s", err_name(message->err));
    for (uint32_t i = 0; kind && i < kind->field_count; i++)
        say_field(&p, &kind->fields[i], (const uint8_t *)message + kind->fields[i].member.offset);
    if (message->kind == MESSAGE_REQUEST)
        line_add(&p, " {%s}", fs_op_print(&message->request.op, text, sizeof text));
    if (message->kind == MESSAGE_REPLY) {
        say_number(&p, "ino", message->reply.result.attr.ino);
        say_number(&p, "length", message->reply.result.length);
        say_number(&p, "entries", message->reply.result.entry_count);
    }
    return buf;
}
