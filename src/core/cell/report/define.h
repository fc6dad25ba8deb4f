/* SPDX-License-Identifier: MIT
 *
 * define.h: makes the schema of a declared report (schema.h). Words are defined before their users.
 */
#ifndef PACTFS_CELL_REPORT_DEFINE_H
#define PACTFS_CELL_REPORT_DEFINE_H

#include "core/cell/report/schema.h"

#define DEFINE_WORDS(name, WORDS) \
    static const char *const name##_words[] = {"", WORDS(WORD_TEXT) NULL};
#define WORD_TEXT(constant, word) word,

#define DEFINE_REPORT(name, MEMBERS)                                                            \
    const struct report_schema *name##_schema(void)                                             \
    {                                                                                           \
        typedef struct name self;                                                               \
        static const struct report_member members[] = {MEMBERS(SCHEMA_MEMBER)};                 \
        static const struct report_schema schema = {sizeof(self),                               \
                                                    sizeof members / sizeof *members, members}; \
        return &schema;                                                                         \
    }

#define SCHEMA_MEMBER(kind, ...) {SCHEMA_##kind(__VA_ARGS__)},

#define SCHEMA_AT(name, k) .key = #name, .offset = offsetof(self, name), .kind = HOLDS_##k

#define SCHEMA_FLAG(name)     SCHEMA_AT(name, FLAG)
#define SCHEMA_MARK(name)     SCHEMA_AT(name, MARK)
#define SCHEMA_COUNT(name)    SCHEMA_AT(name, COUNT)
#define SCHEMA_ESTIMATE(name) SCHEMA_AT(name, ESTIMATE)
#define SCHEMA_OFFSET(name)   SCHEMA_AT(name, OFFSET)
#define SCHEMA_SECONDS(name)  SCHEMA_AT(name, SECONDS)
#define SCHEMA_NODE(name)     SCHEMA_AT(name, NODE)
#define SCHEMA_TEXT(name)     SCHEMA_AT(name, TEXT)
#define SCHEMA_NAME(name)     SCHEMA_AT(name, NAME)
#define SCHEMA_SPACE(name)    SCHEMA_AT(name, SPACE)
#define SCHEMA_NODES(name)    SCHEMA_AT(name, NODES)
#define SCHEMA_TEXTS(name)    SCHEMA_AT(name, TEXTS)

#define SCHEMA_NODES_AS(name, k) .key = (k), .offset = offsetof(self, name), .kind = HOLDS_NODES

#define SCHEMA_WORD(name, type)         SCHEMA_AT(name, WORD), .words = type##_words
#define SCHEMA_ROWS(name, type)         SCHEMA_AT(name, ROWS), .of = type##_schema
#define SCHEMA_PART(name, type)         SCHEMA_AT(name, PART), .of = type##_schema
#define SCHEMA_PART_OR_NULL(name, type) SCHEMA_AT(name, PART_OR_NULL), .of = type##_schema

#endif
