/* SPDX-License-Identifier: MIT
 *
 * rewrite.c: copies a Lua source, and adds calls wherever liblua would work without a charge or
 * without determinism. It follows the grammar in section 9 of the manual. liblua has compiled the
 * source before, so there is no syntax error to handle, and the nesting is bounded.
 *
 *   statement           step(TOKENS); statement
 *   while c, until c    while step(TOKENS) or c
 *   function(a)         function(a) enter(TOKENS);
 *   for i = a, b do     for i = use(a), use(b) do step(1);
 *   for k in f do       for k in iterator(f) do step(1);
 *   a .. b              use(a) .. use(b)
 *   a < b, a ^ b        compare(LT, a, b), power(a, b)
 *   ...                 values(...)
 *   {a, k = v, f()}     table({a, "k", v}, "pk", f())
 */
#include "core/rule/sandbox/rewrite.h"

#include <stdio.h>

#include "core/base/utf8.h"
#include "core/rule/sandbox/private.h"

#define CALL(name) " " REWRITE_PREFIX #name "("

struct rewriter {
    struct bytes source;
    struct lexeme token; /* the next; the blanks before it are in `out` already */
    struct text *out;
    size_t after;    /* in `out`: the end of the last token */
    uint32_t tokens; /* that were read */
    uint32_t weight; /* steps of the statement, without those that charge themselves */
    struct rule_fault *fault;
    bool refused;
};

static void block(struct rewriter *r);
static bool expression(struct rewriter *r, uint32_t limit);

/* --- reading and writing --- */

static bool spells(const struct rewriter *r, struct lexeme token, const char *text)
{
    size_t len = token.to - token.from;
    return len && len == strlen(text) && memcmp(r->source.data + token.from, text, len) == 0;
}

static bool is(const struct rewriter *r, const char *text)
{
    return spells(r, r->token, text);
}

static void refuse(struct rewriter *r, size_t at, const char *text)
{
    if (r->refused)
        return;
    r->refused = true;
    r->fault->line = 1;
    for (size_t i = 0; i < at; i++)
        r->fault->line += r->source.data[i] == '\n';
    snprintf(r->fault->text, sizeof r->fault->text, "%s", text);
}

static void check_token(struct rewriter *r)
{
    const uint8_t *data = r->source.data;
    size_t at = r->token.from, to = r->token.to, prefix = strlen(REWRITE_PREFIX);
    if (to - at >= prefix && memcmp(data + at, REWRITE_PREFIX, prefix) == 0)
        refuse(r, at, "names that begin with " REWRITE_PREFIX " are reserved");
    for (size_t len; r->token.kind == LEXEME_STRING && at < to; at += len ? len : 1)
        if (!(len = utf8_decode(data + at, to - at, NULL)))
            refuse(r, at, "this string is not UTF-8: save the rule as UTF-8, or write \\xNN");
}

static void read_token(struct rewriter *r)
{
    size_t from = r->token.to;
    r->after = r->out->len;
    r->token = lexeme_at(r->source, from);
    if (r->token.from > from)
        text_add_bytes(r->out, r->source.data + from, r->token.from - from);
    check_token(r);
}

/* Writes `text` in place of the token. */
static void replace(struct rewriter *r, const char *text)
{
    text_add_bytes(r->out, text, strlen(text));
    r->tokens++;
    r->weight += 1 + (uint32_t)((r->token.to - r->token.from) / BYTES_PER_STEP);
    read_token(r);
}

static void copy(struct rewriter *r)
{
    text_add_bytes(r->out, r->source.data + r->token.from, r->token.to - r->token.from);
    replace(r, "");
}

static bool accept(struct rewriter *r, const char *text)
{
    bool found = is(r, text);
    if (found)
        copy(r);
    return found;
}

/* `at` is not behind the last token. Callers further out hold earlier offsets, which stay valid. */
static void insert(struct rewriter *r, size_t at, const char *text)
{
    size_t len = strlen(text), behind = r->out->len - at;
    text_add_bytes(r->out, text, len);
    memmove(r->out->data + at + len, r->out->data + at, behind);
    memcpy(r->out->data + at, text, len); /* NOLINT(bugprone-not-null-terminated-result) */
    r->after += len;
}

static void insert_number(struct rewriter *r, size_t at, const char *call, uint32_t number,
                          const char *rest)
{
    char text[64];
    snprintf(text, sizeof text, "%s%u%s", call, number, rest);
    insert(r, at, text);
}

/* Makes all from `start` on the last arguments of a call. */
static void wrap(struct rewriter *r, size_t start, const char *call)
{
    insert(r, start, call);
    insert(r, r->after, ")");
}

/* --- expressions --- */

static void expressions(struct rewriter *r)
{
    do
        expression(r, 0);
    while (accept(r, ","));
}

static char field(struct rewriter *r)
{
    if (is(r, "[")) {
        replace(r, "");
        expression(r, 0);
        replace(r, "");
    } else if (r->token.kind == LEXEME_WORD && spells(r, lexeme_at(r->source, r->token.to), "=")) {
        text_add_bytes(r->out, "'", 1);
        copy(r);
        insert(r, r->after, "'");
    } else {
        expression(r, 0);
        return SHAPE_POSITIONAL;
    }
    replace(r, ",");
    expression(r, 0);
    return SHAPE_KEYED;
}

/* A last positional field may have any number of values, so it follows the shape. */
static void constructor(struct rewriter *r)
{
    struct text shape = {0}, middle = {0};
    size_t last = 0;
    replace(r, CALL(table) "{");
    while (!is(r, "}") && r->token.kind != LEXEME_END) {
        if (shape.len)
            insert(r, r->after, ",");
        last = r->out->len;
        char kind = field(r);
        text_add_bytes(&shape, &kind, 1);
        if (!is(r, "}"))
            replace(r, "");
    }
    bool open = shape.len && shape.data[shape.len - 1] == SHAPE_POSITIONAL;
    text_add(&middle, "},'%.*s'%s", (int)shape.len - open, text_string(&shape), open ? "," : "");
    insert(r, open ? last : r->after, middle.data);
    replace(r, ")");
    text_free(&shape);
    text_free(&middle);
}

/* From its parameters on. Making the closure costs by its size, which bounds its upvalues. */
static void function_body(struct rewriter *r)
{
    uint32_t outer = r->weight, first = r->tokens;
    r->weight = 0;
    while (r->token.kind != LEXEME_END && !accept(r, ")"))
        copy(r);
    insert_number(r, r->after, CALL(enter), r->weight, ");");
    block(r);
    copy(r);
    r->weight = outer + 2 + (r->tokens - first) / 2;
}

static void suffixed(struct rewriter *r)
{
    if (accept(r, "("))
        expression(r, 0);
    copy(r);
    for (;;) {
        size_t start = r->out->len;
        if (accept(r, ".") || accept(r, ":") || r->token.kind == LEXEME_STRING) {
            copy(r);
        } else if (accept(r, "[") || accept(r, "(")) {
            if (!is(r, ")"))
                expressions(r);
            copy(r);
        } else if (is(r, "{")) {
            constructor(r);
            wrap(r, start, "(");
        } else {
            return;
        }
    }
}

static void simple(struct rewriter *r)
{
    if (is(r, "..."))
        replace(r, CALL(values) "...)");
    else if (is(r, "{"))
        constructor(r);
    else if (accept(r, "function"))
        function_body(r);
    else if (r->token.kind == LEXEME_NUMBER || r->token.kind == LEXEME_STRING || is(r, "nil") ||
             is(r, "true") || is(r, "false"))
        copy(r);
    else
        suffixed(r);
}

/* Precedence, as in section 3.4.8. */
enum { COMPARISON = 3, CONCATENATION = 8, UNARY = 11, POWER = 12 };
static const struct binary {
    const char *text;
    uint32_t precedence;
    enum comparison comparison;
} binaries[] = {
    {"or", 1, 0},
    {"and", 2, 0},
    {"==", COMPARISON, COMPARE_EQ},
    {"~=", COMPARISON, COMPARE_NE},
    {"<", COMPARISON, COMPARE_LT},
    {"<=", COMPARISON, COMPARE_LE},
    {">", COMPARISON, COMPARE_GT},
    {">=", COMPARISON, COMPARE_GE},
    {"|", 4, 0},
    {"~", 5, 0},
    {"&", 6, 0},
    {"<<", 7, 0},
    {">>", 7, 0},
    {"..", CONCATENATION, 0},
    {"+", 9, 0},
    {"-", 9, 0},
    {"*", 10, 0},
    {"/", 10, 0},
    {"//", 10, 0},
    {"%", 10, 0},
    {"^", POWER, 0},
};

static const struct binary *binary_at(const struct rewriter *r)
{
    for (size_t i = 0; i < sizeof binaries / sizeof *binaries; i++)
        if (is(r, binaries[i].text))
            return &binaries[i];
    return NULL;
}

/* The left operand begins at `start`, and the operator is the next token. */
static void operation(struct rewriter *r, const struct binary *binary, size_t start)
{
    if (binary->precedence == CONCATENATION) {
        wrap(r, start, CALL(use));
        copy(r);
        size_t right = r->out->len;
        if (!expression(r, CONCATENATION - 1))
            wrap(r, right, CALL(use));
    } else if (binary->precedence == COMPARISON) {
        replace(r, ",");
        expression(r, COMPARISON);
        insert_number(r, start, "", binary->comparison, ",");
        wrap(r, start, CALL(compare));
    } else if (binary->precedence == POWER) {
        replace(r, ",");
        expression(r, POWER - 1);
        wrap(r, start, CALL(power));
    } else {
        copy(r);
        expression(r, binary->precedence);
    }
}

/* As far as its operators bind more tightly than `limit`. True: it is a concatenation. */
static bool expression(struct rewriter *r, uint32_t limit)
{
    size_t start = r->out->len;
    bool concatenation = false;
    if (accept(r, "not") || accept(r, "-") || accept(r, "#") || accept(r, "~"))
        expression(r, UNARY);
    else
        simple(r);
    for (const struct binary *binary; (binary = binary_at(r)) && binary->precedence > limit;) {
        operation(r, binary, start);
        concatenation = binary->precedence == CONCATENATION;
    }
    return concatenation;
}

/* --- statements --- */

/* One that is not evaluated exactly once with its statement. */
static void condition(struct rewriter *r)
{
    uint32_t outer = r->weight;
    size_t start = r->out->len;
    r->weight = 0;
    expression(r, 0);
    insert_number(r, start, CALL(step), r->weight, ") or ");
    r->weight = outer;
}

static void if_statement(struct rewriter *r)
{
    expression(r, 0);
    copy(r);
    block(r);
    while (is(r, "elseif")) {
        uint32_t outer = r->weight;
        copy(r);
        condition(r);
        copy(r);
        block(r);
        r->weight = outer;
    }
    if (accept(r, "else"))
        block(r);
    copy(r);
}

static void for_statement(struct rewriter *r)
{
    uint32_t names = 0;
    do {
        copy(r);
        names++;
    } while (accept(r, ","));
    bool numeric = is(r, "=");
    copy(r);
    do {
        size_t start = r->out->len;
        if (numeric)
            expression(r, 0);
        else
            expressions(r);
        wrap(r, start, numeric ? CALL(use) : CALL(iterator));
    } while (accept(r, ","));
    copy(r);
    insert_number(r, r->after, CALL(step), names, ");");
    block(r);
    copy(r);
}

static void local_statement(struct rewriter *r)
{
    if (accept(r, "function")) {
        function_body(r);
        return;
    }
    do {
        copy(r);
        if (accept(r, "<")) {
            copy(r);
            copy(r);
        }
    } while (accept(r, ","));
    if (accept(r, "="))
        expressions(r);
}

static bool ends_block(const struct rewriter *r)
{
    return r->token.kind == LEXEME_END || is(r, "end") || is(r, "else") || is(r, "elseif") ||
           is(r, "until");
}

static void statement(struct rewriter *r)
{
    if (accept(r, "if")) {
        if_statement(r);
    } else if (is(r, "while") || is(r, "do")) {
        if (accept(r, "while"))
            condition(r);
        copy(r);
        block(r);
        copy(r);
    } else if (accept(r, "for")) {
        for_statement(r);
    } else if (accept(r, "repeat")) {
        block(r);
        copy(r);
        condition(r);
    } else if (accept(r, "function")) {
        function_body(r);
    } else if (accept(r, "local")) {
        local_statement(r);
    } else if (accept(r, "return")) {
        if (!ends_block(r) && !is(r, ";"))
            expressions(r);
    } else if (accept(r, "goto")) {
        copy(r);
    } else if (!accept(r, "break")) {
        do
            suffixed(r);
        while (accept(r, ","));
        if (accept(r, "="))
            expressions(r);
    }
}

/* Labels get no step: one at the end of a block must stay there, for `goto continue`. */
static void block(struct rewriter *r)
{
    uint32_t outer = r->weight;
    while (!ends_block(r)) {
        size_t start = r->out->len;
        r->weight = 0;
        if (accept(r, "::")) {
            copy(r);
            copy(r);
        } else if (!accept(r, ";")) {
            statement(r);
            insert_number(r, start, CALL(step), r->weight, ");");
        }
    }
    r->weight = outer;
}

bool rewrite_source(struct bytes source, struct text *out, struct rule_fault *fault)
{
    struct rewriter r = {.source = source, .out = out, .fault = fault};
#define X(name) REWRITE_PREFIX #name ","
    text_add(out, "local " REWRITE_OPERATORS(X) REWRITE_PREFIX " = ... return function(...) ");
#undef X
    read_token(&r);
    block(&r);
    text_add(out, "\nend");
    return !r.refused;
}
