/* SPDX-License-Identifier: MIT
 *
 * rewrite.h: source-to-source instrumentation of Lua, and the tokens that it reads.
 */
#ifndef PACTFS_RULE_SANDBOX_REWRITE_H
#define PACTFS_RULE_SANDBOX_REWRITE_H

#include "core/base/text.h"
#include "core/rule/rule.h"

/* The functions that the rewritten source calls; operators.c has them. */
#define REWRITE_PREFIX "_rule_"
#define REWRITE_OPERATORS(X) \
    X(step) X(enter) X(use) X(values) X(compare) X(power) X(table) X(iterator)

enum comparison { COMPARE_EQ, COMPARE_NE, COMPARE_LT, COMPARE_LE, COMPARE_GT, COMPARE_GE };
/* The shape of a table constructor has one of these for each field. */
enum { SHAPE_POSITIONAL = 'p', SHAPE_KEYED = 'k' };

/* `source` is one that liblua compiles. Adds to `out` a chunk that takes the operators and returns
 * the rule as a function; every token stays on its line. False: `fault` says what is refused. */
bool rewrite_source(struct bytes source, struct text *out, struct rule_fault *fault);

/* --- tokens.c --- */

enum lexeme_kind { LEXEME_END, LEXEME_WORD, LEXEME_NUMBER, LEXEME_STRING, LEXEME_SIGN };

struct lexeme {
    enum lexeme_kind kind;
    size_t from, to; /* offsets in the source */
};

/* The first token at or after `at`, past blanks and comments. It does not check the source. */
struct lexeme lexeme_at(struct bytes source, size_t at);

#endif
