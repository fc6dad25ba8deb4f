/* SPDX-License-Identifier: MIT
 *
 * quota.c: the records of limits and uses, as bytes and as text.
 */
#include "core/fs/quota.h"

#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>

#include "core/contract/duration.h"

#define VERSION 1u

struct quota_account quota_account_of(const struct object_key *key, bool *use)
{
    *use = key->sub & 1;
    return (struct quota_account){(enum quota_type)(key->sub >> 58),
                                  key->sub >> 1 & (QUOTA_IDS - 1)};
}

/* --- bytes: a version, a flag, numbers --- */

#define NUMBERS 3u

static struct bytes encode(bool flag, const uint64_t numbers[NUMBERS], uint8_t *out)
{
    struct cursor c = cursor_over(out, QUOTA_BYTES);
    put_u8(&c, VERSION);
    put_u8(&c, flag);
    for (uint32_t i = 0; i < NUMBERS; i++)
        put_u64(&c, numbers[i]);
    INVARIANT(!c.bad);
    return (struct bytes){out, QUOTA_BYTES - cursor_left(&c)};
}

static bool decode(struct bytes value, bool *flag, uint64_t numbers[NUMBERS])
{
    struct cursor c = cursor_over(value.data, value.len);
    uint8_t version = get_u8(&c);
    *flag = get_u8(&c) != 0;
    for (uint32_t i = 0; i < NUMBERS; i++)
        numbers[i] = get_u64(&c);
    return !c.bad && version == VERSION && cursor_left(&c) == 0;
}

struct bytes quota_limit_encode(const struct quota_limit *limit, uint8_t *out)
{
    return encode(limit->ending, (uint64_t[NUMBERS]){limit->bytes, limit->files, limit->above},
                  out);
}

bool quota_limit_decode(struct bytes value, struct quota_limit *out)
{
    uint64_t numbers[NUMBERS];
    bool flag, good = decode(value, &flag, numbers);
    *out = (struct quota_limit){numbers[0], numbers[1], numbers[2], flag};
    return good;
}

struct bytes quota_use_encode(const struct quota_use *use, uint8_t *out)
{
    return encode(false, (uint64_t[NUMBERS]){use->pages, use->files, use->retained}, out);
}

bool quota_use_decode(struct bytes value, struct quota_use *out)
{
    uint64_t numbers[NUMBERS];
    bool flag, good = decode(value, &flag, numbers);
    *out = (struct quota_use){numbers[0], numbers[1], numbers[2]};
    return good;
}

struct bytes quota_head_encode(const struct quota_head *head, uint8_t *out)
{
    return encode(head->ending, (uint64_t[NUMBERS]){head->counted, head->last}, out);
}

bool quota_head_decode(struct bytes value, struct quota_head *out)
{
    uint64_t numbers[NUMBERS];
    bool flag, good = decode(value, &flag, numbers);
    *out = (struct quota_head){numbers[0], numbers[1], flag};
    return good;
}

struct bytes quota_mark_encode(uint64_t from, uint8_t *out)
{
    return encode(false, (uint64_t[NUMBERS]){from}, out);
}

bool quota_mark_decode(struct bytes value, uint64_t *from)
{
    uint64_t numbers[NUMBERS];
    bool flag, good = decode(value, &flag, numbers);
    *from = numbers[0];
    return good;
}

/* --- text: a word and its number, and pairs KEY=NUMBER --- */

const char *quota_type_name(enum quota_type type)
{
    INVARIANT(type >= QUOTA_USER && type <= QUOTA_DIRECTORY);
    return type == QUOTA_USER ? "user" : type == QUOTA_GROUP ? "group" : "directory";
}

const char *quota_attribute_of(struct quota_account account, char out[QUOTA_NAME_MAX])
{
    const char *type = quota_type_name(account.type);
    if (account.type == QUOTA_DIRECTORY)
        snprintf(out, QUOTA_NAME_MAX, QUOTA_ATTRIBUTE);
    else if (quota_is_default(account))
        snprintf(out, QUOTA_NAME_MAX, QUOTA_ATTRIBUTE ".%s.default", type);
    else
        snprintf(out, QUOTA_NAME_MAX, QUOTA_ATTRIBUTE ".%s.%" PRIu64, type, account.id);
    return out;
}

/* A key that is left out has its usual value. That keeps a line short enough for release 0.6. */
static void add_pair(char out[QUOTA_TEXT_MAX], const char *key, uint64_t value, uint64_t usual)
{
    const size_t len = strlen(out), room = QUOTA_TEXT_MAX - len;
    if (value != usual)
        INVARIANT((size_t)snprintf(out + len, room, " %s=%" PRIu64, key, value) < room);
}

static void add_terms(char out[QUOTA_TEXT_MAX], const struct quota_terms *terms)
{
    const bool soft = terms->soft_bytes || terms->soft_files;
    add_pair(out, "soft_bytes", terms->soft_bytes, 0);
    add_pair(out, "soft_files", terms->soft_files, 0);
    add_pair(out, "grace_ms", soft ? terms->grace_ms : QUOTA_GRACE_MS, QUOTA_GRACE_MS);
    add_pair(out, "history_bytes", terms->history_bytes, QUOTA_UNSET);
}

const char *quota_print_wish(const struct quota_wish *wish, char out[QUOTA_TEXT_MAX])
{
    const char *prefix = quota_has_terms(&wish->terms) ? "hard_" : "";
    snprintf(out, QUOTA_TEXT_MAX, "%sbytes=%" PRIu64 " %sfiles=%" PRIu64, prefix, wish->bytes,
             prefix, wish->files);
    add_terms(out, &wish->terms);
    return out;
}

size_t quota_print(const struct quota_report *r, char out[QUOTA_TEXT_MAX])
{
    int len = snprintf(
        out, QUOTA_TEXT_MAX,
        "%s=%" PRIu64 " used_bytes=%" PRIu64 " used_files=%" PRIu64 " bytes=%" PRIu64
        " files=%" PRIu64 " left_bytes=%" PRIu64 " left_files=%" PRIu64 " counted=%" PRIu32,
        quota_type_name(r->account.type), r->account.id, r->used_bytes, r->used_files,
        r->limit_bytes, r->limit_files, r->left_bytes, r->left_files, r->counted);
    INVARIANT(len > 0 && (size_t)len < QUOTA_TEXT_MAX);
    add_terms(out, &r->terms);
    add_pair(out, "used_history", r->used_history, QUOTA_UNSET);
    add_pair(out, "used_metadata", r->used_metadata, QUOTA_UNSET);
    add_pair(out, "grace_left_ms", r->grace_left_ms, QUOTA_UNSET);
    add_pair(out, "inherited", r->inherited, 0);
    add_pair(out, "least_bytes", r->least_bytes, r->limit_bytes);
    add_pair(out, "least_files", r->least_files, r->limit_files);
    return strlen(out);
}

/* The number behind "KEY=" at the beginning of a word. */
static bool number_of(const char *text, const char *key, uint64_t *number)
{
    size_t len = strlen(key);
    for (const char *at = text; (at = strstr(at, key)); at += len) {
        char *end;
        if ((at != text && at[-1] != ' ') || at[len] != '=' || at[len + 1] < '0' ||
            at[len + 1] > '9')
            continue;
        *number = strtoull(at + len + 1, &end, 10);
        return *end == 0 || *end == ' ';
    }
    return false;
}

static void plain(struct bytes line, char text[QUOTA_TEXT_MAX])
{
    INVARIANT(line.len < QUOTA_TEXT_MAX);
    if (line.len)
        memcpy(text, line.data, line.len);
    text[line.len] = 0;
}

static uint64_t number_or(const char *text, const char *key, uint64_t usual)
{
    uint64_t number;
    return number_of(text, key, &number) ? number : usual;
}

static struct quota_terms read_terms(const char *text)
{
    return (struct quota_terms){.soft_bytes = number_or(text, "soft_bytes", 0),
                                .soft_files = number_or(text, "soft_files", 0),
                                .grace_ms = number_or(text, "grace_ms", QUOTA_GRACE_MS),
                                .history_bytes = number_or(text, "history_bytes", QUOTA_UNSET)};
}

bool quota_terms_sound(const struct quota_terms *terms)
{
    return terms->soft_bytes <= QUOTA_MOST && terms->soft_files <= QUOTA_MOST &&
           terms->grace_ms <= DURATION_MAX / DURATION_MS &&
           (terms->history_bytes <= QUOTA_MOST || terms->history_bytes == QUOTA_UNSET);
}

bool quota_read_wish(struct bytes value, struct quota_wish *out)
{
    char text[QUOTA_TEXT_MAX];
    if (value.len >= sizeof text)
        return false;
    plain(value, text);
    *out = (struct quota_wish){.terms = read_terms(text)};
    const struct quota_terms *terms = &out->terms;
    bool bytes =
        number_of(text, "bytes", &out->bytes) || number_of(text, "hard_bytes", &out->bytes);
    bool files =
        number_of(text, "files", &out->files) || number_of(text, "hard_files", &out->files);
    return (bytes || files || quota_has_terms(terms)) && out->bytes <= QUOTA_MOST &&
           out->files <= QUOTA_MOST && quota_terms_sound(terms) &&
           (out->bytes ? terms->soft_bytes <= out->bytes : terms->history_bytes == QUOTA_UNSET) &&
           (!out->files || terms->soft_files <= out->files);
}

bool quota_read(struct bytes line, struct quota_report *out)
{
    char text[QUOTA_TEXT_MAX];
    uint64_t counted = 0;
    if (line.len >= sizeof text)
        return false;
    plain(line, text);
    *out = (struct quota_report){.account = {.type = QUOTA_HEAD}};
    for (unsigned i = QUOTA_USER; i <= QUOTA_DIRECTORY && !out->account.type; i++)
        if (number_of(text, quota_type_name((enum quota_type)i), &out->account.id))
            out->account.type = (enum quota_type)i;
    bool good = out->account.type && number_of(text, "used_bytes", &out->used_bytes) &&
                number_of(text, "used_files", &out->used_files) &&
                number_of(text, "bytes", &out->limit_bytes) &&
                number_of(text, "files", &out->limit_files) &&
                number_of(text, "left_bytes", &out->left_bytes) &&
                number_of(text, "left_files", &out->left_files) &&
                number_of(text, "counted", &counted) && counted <= 100;
    out->counted = (uint32_t)counted;
    out->terms = read_terms(text);
    out->used_history = number_or(text, "used_history", QUOTA_UNSET);
    out->used_metadata = number_or(text, "used_metadata", QUOTA_UNSET);
    out->grace_left_ms = number_or(text, "grace_left_ms", QUOTA_UNSET);
    out->inherited = number_or(text, "inherited", 0);
    out->least_bytes = number_or(text, "least_bytes", out->limit_bytes);
    out->least_files = number_or(text, "least_files", out->limit_files);
    return good;
}
