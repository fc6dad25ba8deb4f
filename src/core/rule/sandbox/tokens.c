/* SPDX-License-Identifier: MIT
 *
 * tokens.c: finds the tokens of a valid Lua source (Lua 5.4 manual, section 3.1).
 */
#include "core/rule/sandbox/rewrite.h"

static int peek(struct bytes source, size_t at)
{
    return at < source.len ? source.data[at] : -1;
}

static bool is_digit(int c)
{
    return c >= '0' && c <= '9';
}

static bool in_word(int c)
{
    return is_digit(c) || (c >= 'a' && c <= 'z') || (c >= 'A' && c <= 'Z') || c == '_';
}

/* The length of a long bracket such as [==[ that begins here, or 0. */
static size_t long_bracket(struct bytes source, size_t at, int bracket)
{
    size_t len = 1;
    if (peek(source, at) != bracket)
        return 0;
    while (peek(source, at + len) == '=')
        len++;
    return peek(source, at + len) == bracket ? len + 1 : 0;
}

static size_t end_of_long(struct bytes source, size_t at)
{
    size_t len = long_bracket(source, at, '[');
    for (at += len; at < source.len; at++)
        if (long_bracket(source, at, ']') == len)
            return at + len;
    return source.len;
}

static size_t end_of_comment(struct bytes source, size_t at)
{
    if (long_bracket(source, at, '['))
        return end_of_long(source, at);
    while (at < source.len && source.data[at] != '\n' && source.data[at] != '\r')
        at++;
    return at;
}

static size_t end_of_quoted(struct bytes source, size_t at)
{
    uint8_t quote = source.data[at++];
    while (at < source.len && source.data[at] != quote)
        at += source.data[at] == '\\' ? 2 : 1;
    return at < source.len ? at + 1 : source.len;
}

static size_t end_of_number(struct bytes source, size_t at)
{
    int exponent = source.data[at] == '0' && (peek(source, at + 1) | 0x20) == 'x' ? 'p' : 'e';
    for (at++;; at++) {
        int c = peek(source, at);
        bool sign = (c == '+' || c == '-') && (source.data[at - 1] | 0x20) == exponent;
        if (!in_word(c) && c != '.' && !sign)
            return at;
    }
}

static size_t end_of_sign(struct bytes source, size_t at)
{
    static const char *const longer[] = {
        "...", "..", "==", "~=", "<=", ">=", "<<", ">>", "//", "::"};
    for (size_t i = 0; i < sizeof longer / sizeof *longer; i++) {
        size_t len = strlen(longer[i]);
        if (len <= source.len - at && memcmp(source.data + at, longer[i], len) == 0)
            return at + len;
    }
    return at + 1;
}

struct lexeme lexeme_at(struct bytes source, size_t at)
{
    int c;
    while ((c = peek(source, at)) == ' ' || (c >= '\t' && c <= '\r') ||
           (c == '-' && peek(source, at + 1) == '-'))
        at = c == '-' ? end_of_comment(source, at + 2) : at + 1;
    if (c < 0)
        return (struct lexeme){LEXEME_END, at, at};
    if (is_digit(c) || (c == '.' && is_digit(peek(source, at + 1))))
        return (struct lexeme){LEXEME_NUMBER, at, end_of_number(source, at)};
    if (c == '"' || c == '\'')
        return (struct lexeme){LEXEME_STRING, at, end_of_quoted(source, at)};
    if (long_bracket(source, at, '['))
        return (struct lexeme){LEXEME_STRING, at, end_of_long(source, at)};
    if (!in_word(c))
        return (struct lexeme){LEXEME_SIGN, at, end_of_sign(source, at)};
    size_t to = at;
    while (in_word(peek(source, to)))
        to++;
    return (struct lexeme){LEXEME_WORD, at, to};
}
