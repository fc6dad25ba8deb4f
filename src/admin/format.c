/* SPDX-License-Identifier: MIT
 *
 * format.c: see format.h.
 */
#include "admin/format.h"

#include <errno.h>
#include <link.h>
#include <stdbool.h>
#include <stdint.h>
#include <stdlib.h>
#include <string.h>

#include "core/base/assert.h"
#include "core/metrics/shown.h"

#define PLACEHOLDER "\001"

struct message {
    struct text words; /* with a PLACEHOLDER for each piece of data */
    struct text data;  /* the pieces, escaped, each ended by NUL */
    va_list arguments;
    int error; /* for %m */
};

struct conversion {
    char flags[8];
    int width;     /* negative: aligned to the left */
    int precision; /* negative: none */
    char size;     /* 0, or one of h l z j t L; H: hh; q: ll */
    char kind;
};

/* The first object is the program itself. */
static int find_literal(struct dl_phdr_info *object, size_t size, void *ctx)
{
    uintptr_t address = *(const uintptr_t *)ctx;
    (void)size;
    for (unsigned i = 0; i < object->dlpi_phnum; i++) {
        const ElfW(Phdr) *segment = &object->dlpi_phdr[i];
        if (segment->p_type == PT_LOAD && !(segment->p_flags & PF_W) &&
            address - (object->dlpi_addr + segment->p_vaddr) < segment->p_memsz)
            return 1;
    }
    return -1;
}

/* What lies in the program's read-only segments was written by its authors. */
static bool is_literal(const char *text)
{
    uintptr_t address = (uintptr_t)text;
    return dl_iterate_phdr(find_literal, &address) == 1;
}

/* The analyser does not follow a va_list into a struct. */
/* NOLINTBEGIN(clang-analyzer-valist.Uninitialized) */
static int read_number(const char **at, struct message *m)
{
    int number = 0;
    if (**at == '*') {
        ++*at;
        return va_arg(m->arguments, int);
    }
    for (; **at >= '0' && **at <= '9'; ++*at)
        number = 10 * number + (**at - '0');
    return number;
}

/* `at` is behind the '%'; returns the end of the conversion. */
static const char *read_conversion(const char *at, struct message *m, struct conversion *c)
{
    size_t flags = strspn(at, "-+ #0'");
    INVARIANT(flags < sizeof c->flags);
    *c = (struct conversion){.precision = -1};
    memcpy(c->flags, at, flags);
    at += flags;
    c->width = read_number(&at, m);
    if (c->width > 0 && strchr(c->flags, '-'))
        c->width = -c->width;
    if (*at == '.') {
        at++;
        c->precision = read_number(&at, m);
    }
    if (*at && strchr("hlzjtL", *at))
        c->size = *at++;
    if (c->size && *at == c->size)
        c->size = *at++ == 'h' ? 'H' : 'q';
    INVARIANT(*at != 0);
    c->kind = *at;
    return at + 1;
}

static void add_string(struct message *m, const struct conversion *c, const char *text)
{
    size_t len = c->precision < 0 ? strlen(text) : strnlen(text, (size_t)c->precision);
    struct text escaped = {0};
    if (is_literal(text)) {
        text_add(&m->words, "%*.*s", c->width, (int)len, text);
        return;
    }
    text_add_shown(&escaped, (struct bytes){(const uint8_t *)text, len});
    text_add(&m->data, "%*s%c", c->width, text_string(&escaped), 0);
    text_add(&m->words, PLACEHOLDER);
    text_free(&escaped);
}

/* The bits of an integer argument, extended by its sign if it has one. */
static uintmax_t take_integer(struct message *m, char size, bool is_signed)
{
    if (size == 'q' || size == 'j')
        return va_arg(m->arguments, unsigned long long);
    if (size == 'l' || size == 'z' || size == 't') {
        unsigned long value = va_arg(m->arguments, unsigned long);
        return is_signed ? (uintmax_t)(long)value : value;
    }
    unsigned value = va_arg(m->arguments, unsigned);
    if (size == 'H')
        return is_signed ? (uintmax_t)(signed char)value : (unsigned char)value;
    if (size == 'h')
        return is_signed ? (uintmax_t)(short)value : (unsigned short)value;
    return is_signed ? (uintmax_t)(int)value : value;
}

static void add_number(struct message *m, const struct conversion *c)
{
    bool integer = strchr("diouxX", c->kind) != NULL, is_signed = strchr("di", c->kind) != NULL;
    struct text spec = {0};
    INVARIANT(integer || (strchr("aAeEfFgG", c->kind) && c->size != 'L'));
    text_add(&spec, "%%%s*.*%s%c", c->flags, integer ? "j" : "", c->kind);
    if (integer)
        text_add(&m->words, spec.data, c->width, c->precision, take_integer(m, c->size, is_signed));
    else
        text_add(&m->words, spec.data, c->width, c->precision, va_arg(m->arguments, double));
    text_free(&spec);
}

static void convert(struct message *m, const struct conversion *c)
{
    if (c->kind == '%') {
        text_add(&m->words, "%%");
    } else if (c->kind == 's') {
        const char *text = va_arg(m->arguments, const char *);
        add_string(m, c, text ? text : "(null)");
    } else if (c->kind == 'c') {
        const char letter[] = {(char)va_arg(m->arguments, int), 0};
        add_string(m, c, letter[0] == '\n' ? "\n" : letter);
    } else if (c->kind == 'm') {
        add_string(m, c, strerror(m->error));
    } else if (c->kind == 'p') {
        text_add(&m->words, "%*p", c->width, va_arg(m->arguments, void *));
    } else {
        add_number(m, c);
    }
}

/* NOLINTEND(clang-analyzer-valist.Uninitialized) */

static void insert_data(const struct message *m, const char *words, struct text *out)
{
    for (size_t next = 0;;) {
        size_t len = strcspn(words, PLACEHOLDER);
        text_add_bytes(out, words, len);
        if (!words[len])
            return;
        INVARIANT(next < m->data.len);
        text_add(out, "%s", m->data.data + next);
        next += strlen(m->data.data + next) + 1;
        words += len + 1;
    }
}

void format_escaped(struct text *out, format_edit *edit, const char *format, va_list arguments)
{
    struct message m = {.error = errno};
    struct text edited = {0};
    struct conversion conversion;
    va_copy(m.arguments, arguments);
    while (*format) {
        size_t len = strcspn(format, "%");
        text_add_bytes(&m.words, format, len);
        format += len;
        if (*format) {
            format = read_conversion(format + 1, &m, &conversion);
            convert(&m, &conversion);
        }
    }
    va_end(m.arguments);
    if (edit)
        edit(text_string(&m.words), &edited);
    insert_data(&m, text_string(edit ? &edited : &m.words), out);
    text_free(&edited);
    text_free(&m.words);
    text_free(&m.data);
    errno = m.error;
}
