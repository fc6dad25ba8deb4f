/* SPDX-License-Identifier: MIT
 *
 * lex.c: the words and signs of a rule's text.
 */
#include <stdarg.h>
#include <stdio.h>

#include "core/rule/subset/private.h"

#define NAME_MOST 64u

static const char *const texts[TOKENS] = {[T_NOTHING] = "the end of the rule",
                                          [T_NAME] = "a name",
                                          [T_INTEGER] = "a number",
                                          [T_STRING] = "a text",
#define X(name, text) [T_##name] = text,
                                          RULE_TOKENS(X)
#undef X
};

const char *token_text(enum token_type type)
{
    return texts[type];
}

void lex_fail(struct lexer *l, uint32_t line, const char *format, ...)
{
    va_list args;
    if (l->failed)
        return;
    l->failed = true;
    l->fault->line = line;
    va_start(args, format);
    vsnprintf(l->fault->text, sizeof l->fault->text, format, args);
    va_end(args);
}

/* --- characters --- */

static bool is_digit(int c)
{
    return c >= '0' && c <= '9';
}

static bool is_letter(int c)
{
    return (c >= 'a' && c <= 'z') || (c >= 'A' && c <= 'Z') || c == '_';
}

static bool is_blank(int c)
{
    return c == ' ' || (c >= '\t' && c <= '\r');
}

/* 16: it is none. */
static unsigned digit_of(int c)
{
    if (is_digit(c))
        return (unsigned)(c - '0');
    c |= 0x20;
    return c >= 'a' && c <= 'f' ? (unsigned)(c - 'a') + 10 : 16;
}

static int peek(const struct lexer *l, size_t ahead)
{
    return (size_t)(l->end - l->at) > ahead ? l->at[ahead] : -1;
}

/* --- numbers --- */

static size_t count_digits(struct bytes text, size_t from)
{
    size_t at = from;
    while (at < text.len && is_digit(text.data[at]))
        at++;
    return at - from;
}

/* Hexadecimal ones wrap around. */
static bool read_hex(struct bytes digits, int64_t *out, bool *fraction)
{
    uint64_t value = 0;
    for (size_t i = 0; i < digits.len; i++) {
        unsigned digit = digit_of(digits.data[i]);
        *fraction |= digits.data[i] == '.' || (digits.data[i] | 0x20) == 'p';
        if (digit == 16)
            return false;
        value = value * 16 + digit;
    }
    *out = (int64_t)value;
    return digits.len > 0;
}

/* Has it the form of a number with a point or an exponent? Or of one that is too large. */
static bool is_fraction(struct bytes text)
{
    size_t digits = count_digits(text, 0), at = digits;
    if (at < text.len && text.data[at] == '.') {
        size_t more = count_digits(text, at + 1);
        at += 1 + more;
        digits += more;
    }
    if (digits && at < text.len && (text.data[at] | 0x20) == 'e') {
        at++;
        at += at < text.len && (text.data[at] == '+' || text.data[at] == '-');
        size_t more = count_digits(text, at);
        at += more;
        digits = more;
    }
    return digits && at == text.len;
}

bool read_integer(struct bytes text, int64_t *out, bool *fraction)
{
    uint64_t value = 0;
    *fraction = false;
    while (text.len && is_blank(text.data[0])) {
        text.data++;
        text.len--;
    }
    while (text.len && is_blank(text.data[text.len - 1]))
        text.len--;
    bool negative = text.len && text.data[0] == '-';
    if (negative || (text.len && text.data[0] == '+')) {
        text.data++;
        text.len--;
    }
    if (text.len > 2 && text.data[0] == '0' && (text.data[1] | 0x20) == 'x') {
        bool whole = read_hex((struct bytes){text.data + 2, text.len - 2}, out, fraction);
        if (negative)
            *out = (int64_t)(0 - (uint64_t)*out);
        return whole;
    }
    if (!text.len || count_digits(text, 0) < text.len) {
        *fraction = is_fraction(text);
        return false;
    }
    for (size_t i = 0; i < text.len; i++) {
        unsigned digit = digit_of(text.data[i]);
        if (value > ((uint64_t)INT64_MAX + negative - digit) / 10) {
            *fraction = true;
            return false;
        }
        value = value * 10 + digit;
    }
    *out = (int64_t)(negative ? 0 - value : value);
    return true;
}

static void lex_number(struct lexer *l, struct token *token)
{
    const uint8_t *start = l->at;
    bool fraction;
    while (is_letter(peek(l, 0)) || is_digit(peek(l, 0)) || peek(l, 0) == '.')
        l->at++;
    token->type = T_INTEGER;
    token->text = (struct bytes){start, (size_t)(l->at - start)};
    if (!read_integer(token->text, &token->integer, &fraction))
        lex_fail(l, token->line, "'%.*s' is no whole number below 2^63, and rules have no others",
                 (int)(token->text.len < 40 ? token->text.len : 40), (const char *)start);
}

/* --- texts --- */

/* [[...]] or [==[...]==]: how many signs =, or -1: it is none. */
static int long_level(const struct lexer *l)
{
    int level = 0;
    while (peek(l, 1 + (size_t)level) == '=')
        level++;
    return peek(l, 0) == '[' && peek(l, 1 + (size_t)level) == '[' ? level : -1;
}

static bool ends_long(const struct lexer *l, int level)
{
    int i = 0;
    while (i < level && peek(l, 1 + (size_t)i) == '=')
        i++;
    return peek(l, 0) == ']' && i == level && peek(l, 1 + (size_t)level) == ']';
}

static struct bytes read_long(struct lexer *l, int level)
{
    uint32_t line = l->line;
    l->at += level + 2;
    if (peek(l, 0) == '\n') {
        l->at++;
        l->line++;
    }
    const uint8_t *start = l->at;
    for (; l->at < l->end && *l->at != '\r' && !ends_long(l, level); l->at++)
        l->line += *l->at == '\n';
    struct bytes text = {start, (size_t)(l->at - start)};
    if (l->at < l->end && *l->at == '\r')
        lex_fail(l, l->line, "lines end with a line feed alone");
    else if (l->at == l->end)
        lex_fail(l, line, "what begins here with '[[' has no end");
    else
        l->at += level + 2;
    return text;
}

/* Behind a backslash. */
static int read_escape(struct lexer *l)
{
    static const char codes[] = "n\nt\tr\r\\\\'\'\"\"a\ab\bf\fv\v\n\n";
    int c = peek(l, 0), value = 0;
    if (is_digit(c)) {
        for (int i = 0; i < 3 && is_digit(peek(l, 0)); i++)
            value = value * 10 + (*l->at++ - '0');
        return value < 256 ? value : -1;
    }
    for (size_t i = 0; i < sizeof codes - 1; i += 2)
        if (codes[i] == c) {
            l->at++;
            l->line += c == '\n';
            return (uint8_t)codes[i + 1];
        }
    return -1;
}

static void lex_string(struct lexer *l, struct token *token)
{
    int quote = *l->at++;
    uint8_t *text = arena_alloc(l->arena, (size_t)(l->end - l->at) + 1), *at = text;
    while (peek(l, 0) != quote && !l->failed) {
        int c = peek(l, 0);
        if (c < 0 || c == '\n' || c == '\r') {
            lex_fail(l, token->line, "the text that begins here has no end");
            break;
        }
        l->at++;
        if (c == '\\')
            c = read_escape(l);
        if (c < 0)
            lex_fail(l, l->line, "rules do not know what stands behind this '\\'");
        *at++ = (uint8_t)c;
    }
    l->at += !l->failed;
    token->type = T_STRING;
    token->text = (struct bytes){text, (size_t)(at - text)};
}

/* --- all of it --- */

static void pass_over(struct lexer *l)
{
    for (;;) {
        if (is_blank(peek(l, 0))) {
            l->line += *l->at++ == '\n';
        } else if (peek(l, 0) == '-' && peek(l, 1) == '-') {
            l->at += 2;
            int level = long_level(l);
            if (level >= 0)
                read_long(l, level);
            while (level < 0 && l->at < l->end && *l->at != '\n')
                l->at++;
        } else {
            return;
        }
    }
}

static bool begins(const struct lexer *l, const char *text)
{
    size_t len = strlen(text);
    return (size_t)(l->end - l->at) >= len && memcmp(l->at, text, len) == 0;
}

static void lex_name(struct lexer *l, struct token *token)
{
    const uint8_t *start = l->at;
    while (is_letter(peek(l, 0)) || is_digit(peek(l, 0)))
        l->at++;
    token->type = T_NAME;
    token->text = (struct bytes){start, (size_t)(l->at - start)};
    if (token->text.len > NAME_MOST)
        lex_fail(l, l->line, "a name has at most %u bytes", NAME_MOST);
    for (enum token_type i = T_AND; i <= T_WHILE; i++)
        if (strlen(texts[i]) == token->text.len && !memcmp(texts[i], start, token->text.len))
            token->type = i;
}

static void lex_sign(struct lexer *l, struct token *token)
{
    for (enum token_type i = T_MORE; i < TOKENS; i++)
        if (begins(l, texts[i])) {
            token->type = i;
            l->at += strlen(texts[i]);
            return;
        }
    int c = *l->at;
    if (c > ' ' && c < 127)
        lex_fail(l, l->line, "rules have no '%c'", c);
    else
        lex_fail(l, l->line, "rules have no character %d outside of texts", c);
}

struct token lex_next(struct lexer *l)
{
    pass_over(l);
    struct token token = {.line = l->line};
    int c = peek(l, 0), level = long_level(l);
    if (c < 0 || l->failed)
        return token;
    if (is_letter(c)) {
        lex_name(l, &token);
    } else if (is_digit(c) || (c == '.' && is_digit(peek(l, 1)))) {
        lex_number(l, &token);
    } else if (c == '"' || c == '\'') {
        lex_string(l, &token);
    } else if (level >= 0) {
        token.type = T_STRING;
        token.text = read_long(l, level);
    } else {
        lex_sign(l, &token);
    }
    if (l->failed)
        token.type = T_NOTHING;
    return token;
}
