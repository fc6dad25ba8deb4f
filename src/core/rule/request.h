/* SPDX-License-Identifier: MIT
 *
 * request.h: a rule as somebody asks for it: FS_SETXATTR on the directory that it is about, with
 * the name RULE_ATTRIBUTE, which is in no name space of attributes. So volumes that have no rules
 * answer NOTSUP.
 *
 * The answer's `value` is what the rule has returned; or why nothing has happened: then `offset` is
 * 1, and `length` the line.
 */
#ifndef PACTFS_RULE_REQUEST_H
#define PACTFS_RULE_REQUEST_H

#include "core/rule/rule.h"

#define RULE_ATTRIBUTE   "pactfs.rule"
#define RULE_WORDS_BYTES 4096u

struct rule_request {
    struct bytes text;
    struct bytes told; /* in an update: what the rule had returned when it was asked for */
    struct bytes words[RULE_WORDS_MAX];
    uint32_t count;
};

/* Bytes in the arena. */
struct bytes rule_pack(const struct rule_request *request, struct arena *arena);
/* DECODE: it is none. It points into the bytes. */
enum err rule_unpack(struct bytes bytes, struct rule_request *out);
/* OK: *out says what became of it. */
enum err rule_execute(const struct rule_request *request, struct rule_files *files,
                      struct arena *arena, struct rule_outcome *out);

#endif
