/* SPDX-License-Identifier: MIT
 *
 * schema.h: declares a report once. Its struct and its schema come from that declaration, and the
 * schema drives the one writer and the one reader (node/report_json.h). A member's name is its key.
 *
 *     #define STALLS_REPORT(F) F(COUNT, count) F(COUNT, ms)
 *     DECLARE_REPORT(stalls_report, STALLS_REPORT);
 *
 *     kind           in C            unknown is        and is written as
 *     FLAG           struct truth     !known            nothing
 *     MARK           bool            (absent is false, in every release)
 *     COUNT          struct count    !known            nothing
 *     ESTIMATE       struct count    !known            -1
 *     OFFSET         struct offset   !known            nothing
 *     SECONDS        struct seconds  !known            nothing
 *     NODE           uint32_t        0                 nothing
 *     TEXT           const char *    NULL              nothing
 *     NAME           const char *    ""                ""
 *     WORD           {is, text}      is == 0           nothing
 *     SPACE          struct held_space    !known            nothing
 *     PART           a report        !known            nothing; PART_OR_NULL: null
 *     ROWS, NODES,   {count, at}     !known            nothing
 *     TEXTS
 *
 * Invariants
 *   RS1  A zeroed report knows nothing. A member that is missing, or has another type, is unknown.
 *   RS2  The value of an unknown member is zero, and so are the members of an unknown part.
 *   RS3  A word of a later release keeps its text, and its `is` is 0.
 */
#ifndef PACTFS_CELL_REPORT_SCHEMA_H
#define PACTFS_CELL_REPORT_SCHEMA_H

#include <stdarg.h>
#include <stdbool.h>

#include "core/base/arena.h"
#include "core/cell/health_space.h"

struct truth {
    bool known, yes;
};

struct count {
    bool known;
    unsigned long long n;
};

struct offset {
    bool known;
    long long n;
};

struct seconds {
    bool known;
    double s;
};

struct held_space {
    bool known;
    struct space_use use;
};

/* NOLINTBEGIN(bugprone-macro-parentheses): the argument is a type */
#define ROWS_OF(type) \
    struct {          \
        bool known;   \
        size_t count; \
        type *at;     \
    }
/* NOLINTEND(bugprone-macro-parentheses) */
typedef ROWS_OF(void) any_rows;
typedef ROWS_OF(uint32_t) node_rows;
typedef ROWS_OF(const char *) text_rows;

static inline struct truth flag_of(bool yes)
{
    return (struct truth){true, yes};
}

static inline bool is_no(struct truth flag)
{
    return flag.known && !flag.yes;
}

static inline struct count count_of(uint64_t n)
{
    return (struct count){true, n};
}

static inline struct count count_if(bool known, uint64_t n)
{
    return (struct count){known, known ? n : 0};
}

static inline struct offset offset_of(int64_t n)
{
    return (struct offset){true, n};
}

static inline const char *or_empty(const char *text)
{
    return text ? text : "";
}

/* NOLINTBEGIN(bugprone-macro-parentheses) */

#define EACH_ROW(item, rows) \
    for (__typeof__(*(rows).at) *item = (rows).at; item && item < (rows).at + (rows).count; item++)
/* Appends a zeroed row, and returns it. Earlier rows may move. */
#define ADD_ROW(arena, rows) \
    ((__typeof__((rows).at))rows_add(arena, (any_rows *)&(rows), sizeof(__typeof__(*(rows).at)[1])))

/* `WORDS(W)` is a list of W(CONSTANT, "word"). The constants begin at 1. */
#define DECLARE_WORDS(name, WORDS)    enum name { name##_unknown, WORDS(WORD_CONSTANT) }
#define WORD_CONSTANT(constant, word) constant,

#define DECLARE_REPORT(name, MEMBERS) \
    struct name {                     \
        bool known;                   \
        MEMBERS(REPORT_MEMBER)        \
    };                                \
    const struct report_schema *name##_schema(void)

#define REPORT_MEMBER(kind, ...)           MEMBER_IN_C_##kind(__VA_ARGS__);
#define MEMBER_IN_C_FLAG(name)             struct truth name
#define MEMBER_IN_C_MARK(name)             bool name
#define MEMBER_IN_C_COUNT(name)            struct count name
#define MEMBER_IN_C_ESTIMATE(name)         struct count name
#define MEMBER_IN_C_OFFSET(name)           struct offset name
#define MEMBER_IN_C_SECONDS(name)          struct seconds name
#define MEMBER_IN_C_NODE(name)             uint32_t name
#define MEMBER_IN_C_TEXT(name)             const char *name
#define MEMBER_IN_C_NAME(name)             const char *name
#define MEMBER_IN_C_SPACE(name)            struct held_space name
#define MEMBER_IN_C_NODES(name)            node_rows name
#define MEMBER_IN_C_NODES_AS(name, key)    node_rows name
#define MEMBER_IN_C_TEXTS(name)            text_rows name
#define MEMBER_IN_C_ROWS(name, of)         ROWS_OF(struct of) name
#define MEMBER_IN_C_PART(name, of)         struct of name
#define MEMBER_IN_C_PART_OR_NULL(name, of) struct of name
#define MEMBER_IN_C_WORD(name, of) \
    struct {                       \
        enum of is;                \
        const char *text;          \
    } name

/* NOLINTEND(bugprone-macro-parentheses) */

enum member_kind {
    HOLDS_FLAG,
    HOLDS_MARK,
    HOLDS_COUNT,
    HOLDS_ESTIMATE,
    HOLDS_OFFSET,
    HOLDS_SECONDS,
    HOLDS_NODE,
    HOLDS_TEXT,
    HOLDS_NAME,
    HOLDS_WORD,
    HOLDS_SPACE,
    HOLDS_NODES,
    HOLDS_TEXTS,
    HOLDS_ROWS,
    HOLDS_PART,
    HOLDS_PART_OR_NULL,
};

struct any_word {
    unsigned is;
    const char *text;
};

struct report_member {
    const char *key;
    size_t offset;
    enum member_kind kind;
    const struct report_schema *(*of)(void); /* of rows and parts */
    const char *const *words;                /* by constant; "" is first, and NULL last */
};

struct report_schema {
    size_t size, count;
    const struct report_member *members;
};

void *rows_add(struct arena *arena, any_rows *rows, size_t size);
bool nodes_have(node_rows nodes, uint32_t node);
node_rows nodes_of_array(struct arena *arena, const uint32_t *nodes, uint32_t count);
/* A text that lives as long as the arena. */
__attribute__((format(printf, 2, 3))) const char *report_text(struct arena *arena,
                                                              const char *format, ...);
__attribute__((format(printf, 2, 0))) const char *
report_vtext(struct arena *arena, const char *format, va_list arguments);
/* Fills in what a report that was made in C leaves out: "" for a name, and the other half of a
 * word. The reader does that itself. */
void report_complete(const struct report_schema *schema, void *report);
void word_complete(const char *const *words, struct any_word *word);

#endif
