/* SPDX-License-Identifier: MIT
 *
 * private.h: what the files of the interpreter of release 0.2 share. Its results must not change,
 * nor the steps and units that it counts (RU4).
 *
 *   lex.c      words and signs
 *   parse.c    a tree of them
 *   run.c      carrying it out
 *   value.c    values, operators, limits
 *   table.c    tables
 *   strings.c  functions on texts
 *   library.c  other functions, and files
 */
#ifndef PACTFS_RULE_PRIVATE_H
#define PACTFS_RULE_PRIVATE_H

#include "core/base/hash_table.h"
#include "core/rule/rule.h"

/* --- lex.c --- */

/* Each with its text, the longest signs first. */
/* clang-format off */
#define RULE_TOKENS(X)                                                                   \
    X(AND, "and") X(BREAK, "break") X(DO, "do") X(ELSE, "else") X(ELSEIF, "elseif")      \
    X(END, "end") X(FALSE, "false") X(FOR, "for") X(FUNCTION, "function") X(GOTO, "goto") \
    X(IF, "if") X(IN, "in") X(LOCAL, "local") X(NIL, "nil") X(NOT, "not") X(OR, "or")    \
    X(REPEAT, "repeat") X(RETURN, "return") X(THEN, "then") X(TRUE, "true")              \
    X(UNTIL, "until") X(WHILE, "while")                                                  \
    X(MORE, "...") X(CONCAT, "..") X(EQUAL, "==") X(UNEQUAL, "~=") X(ATMOST, "<=")       \
    X(ATLEAST, ">=") X(DIVIDE, "//") X(LESS, "<") X(GREATER, ">") X(ASSIGN, "=")         \
    X(PLUS, "+") X(MINUS, "-") X(TIMES, "*") X(MODULO, "%") X(LENGTH, "#")               \
    X(OPEN, "(") X(CLOSE, ")") X(OPEN_TABLE, "{") X(CLOSE_TABLE, "}")                    \
    X(OPEN_INDEX, "[") X(CLOSE_INDEX, "]")                                               \
    X(SEMICOLON, ";") X(COLON, ":") X(COMMA, ",") X(DOT, ".")
/* clang-format on */

enum token_type {
    T_NOTHING, /* the end of the text */
    T_NAME,
    T_INTEGER,
    T_STRING,
#define X(name, text) T_##name,
    RULE_TOKENS(X)
#undef X
        TOKENS
};

struct token {
    enum token_type type;
    uint32_t line;
    struct bytes text; /* as it stands there; of a STRING, what it means */
    int64_t integer;
};

struct lexer {
    const uint8_t *at, *end;
    uint32_t line;
    struct arena *arena;
    struct rule_fault *fault;
    bool failed;
};

/* NOTHING, also when it has failed. */
struct token lex_next(struct lexer *l);
__attribute__((format(printf, 3, 4))) void lex_fail(struct lexer *l, uint32_t line,
                                                    const char *format, ...);
const char *token_text(enum token_type type);
/* A whole number, as Lua reads it. *fraction: it is a number, but none of those. */
bool read_integer(struct bytes text, int64_t *out, bool *fraction);

/* --- parse.c --- */

enum node_type {
    /* what has a value */
    X_NIL,
    X_TRUE,
    X_FALSE,
    X_INTEGER,
    X_STRING,
    X_MORE,     /* the rule's words */
    X_NAME,     /* name */
    X_INDEX,    /* a[b] */
    X_CALL,     /* a(list b) */
    X_METHOD,   /* a:name(list b) */
    X_FUNCTION, /* names a, block b */
    X_TABLE,    /* list a of ITEM */
    X_ITEM,     /* a (NULL: the next number) = b */
    X_ALONE,    /* (a): one value */
    X_NOT,
    X_NEGATE,
    X_LENGTH,
    X_AND, /* and the others with two sides, a and b */
    X_OR,
    X_EQUAL,
    X_UNEQUAL,
    X_LESS,
    X_GREATER,
    X_ATMOST,
    X_ATLEAST,
    X_CONCAT,
    X_ADD,
    X_SUBTRACT,
    X_MULTIPLY,
    X_DIVIDE,
    X_MODULO,
    /* what is done */
    S_LOCAL,          /* names a = list b */
    S_LOCAL_FUNCTION, /* name = a */
    S_ASSIGN,         /* list a = list b */
    S_DO,             /* the call a */
    S_BLOCK,          /* block a */
    S_WHILE,          /* a: block b */
    S_REPEAT,         /* block a, until b */
    S_IF,             /* a: block b, else block c */
    S_FOR,            /* name = list a: block b */
    S_PAIRS,          /* names a, table b: block c */
    S_IPAIRS,
    S_RETURN, /* list a */
    S_BREAK,
};

struct node {
    enum node_type type;
    uint32_t line;
    struct node *next; /* in a list or block */
    struct node *a, *b, *c;
    struct bytes name; /* STRING: it */
    int64_t integer;
};

struct rule {
    const struct node *block;
};

/* --- value.c --- */

enum value_type { V_NIL, V_BOOLEAN, V_INTEGER, V_STRING, V_TABLE, V_FUNCTION, V_BUILTIN };

struct run;
struct list;
typedef struct list builtin(struct run *r, const struct list *given);

struct value {
    enum value_type type;
    union {
        bool truth;
        int64_t integer;
        struct bytes text;
        struct table *table;
        const struct closure *closure;
        builtin *builtin;
    };
};

struct list {
    struct value *items;
    uint32_t count;
};

struct variable {
    struct bytes name;
    struct value value;
    struct variable *outer;
};

struct closure {
    const struct node *function;
    struct variable *locals; /* that it sees */
};

struct run {
    const struct rule_call *call;
    struct arena *arena;
    struct rule_outcome *out;
    struct variable *locals, *globals;
    struct table *strings;   /* functions on texts */
    struct table *known;     /* names of files that it has read or written */
    struct list answer;      /* of the function that returns */
    struct hash_table scans; /* of run_scan */
    uint64_t steps, units;
    uint32_t depth, line;
    bool failed; /* nothing else is done */
    enum err err;
};

__attribute__((format(printf, 2, 3))) void run_fail(struct run *r, const char *format, ...);
/* RU2. False: it has failed. */
bool run_spend(struct run *r, uint64_t steps);
/* Behind it r->depth is one less again. */
bool run_deeper(struct run *r);
/* Memory; NULL: it has failed. */
void *run_take(struct run *r, uint64_t units);
/* For work on a text that counts no steps: `scan` fills the `size` bytes at `out`, and on a long
 * text it runs only once. Texts never change, so the limit on memory bounds that work. */
typedef void text_scan(struct bytes text, void *out);
void run_scan(struct run *r, struct bytes text, text_scan *scan, void *out, size_t size);
struct value run_text(struct run *r, struct bytes text); /* a copy */
struct list run_list(struct run *r, uint32_t count);     /* of nil; without items: it has failed */
struct list run_one(struct run *r, struct value value);
/* The value there, or nil. */
struct value run_given(const struct list *given, uint32_t at);
/* Numbers are texts, too. Fails where it is neither; `what` is done with it. */
struct bytes run_text_of(struct run *r, struct value value, const char *what);
const char *type_name(struct value value);

/* With two sides, but for AND and OR; NEGATE and LENGTH. */
struct value operate(struct run *r, enum node_type type, struct value a, struct value b);
struct value operate_alone(struct run *r, enum node_type type, struct value a);

static inline struct value value_integer(int64_t integer)
{
    return (struct value){.type = V_INTEGER, .integer = integer};
}
static inline struct value value_truth(bool truth)
{
    return (struct value){.type = V_BOOLEAN, .truth = truth};
}
static inline bool is_true(struct value value)
{
    return value.type != V_NIL && (value.type != V_BOOLEAN || value.truth);
}

/* --- table.c: keys are numbers and texts, in their order --- */

struct table *table_new(struct run *r);
struct value table_get(const struct table *table, struct value key);
void table_set(struct run *r, struct table *table, struct value key, struct value value);
int64_t table_length(const struct table *table);
/* The first behind that key (NIL: of all). False: there is none. */
bool table_next(const struct table *table, struct value *key, struct value *value);

/* --- strings.c, library.c --- */

struct library {
    const char *name;
    builtin *function;
};
void strings_fill(struct run *r, struct table *table);
void library_fill(struct run *r);

#endif
