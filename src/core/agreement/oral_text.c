/* SPDX-License-Identifier: MIT
 *
 * oral_text.c: what members say, as text; see oral.h.
 */
#include <stdio.h>

#include "core/agreement/oral.h"
#include "core/base/hex.h"

#define HEX_MAX 16u /* digits of a value */

struct writing {
    char *buf;
    size_t size, len;
};

static void write_one(struct writing *w, const struct oral_said *said)
{
    char word[ORAL_ROUNDS + HEX_MAX + 3];
    size_t len = 0;
    if (w->len)
        word[len++] = ' ';
    for (uint32_t i = 0; i < said->path.length; i++)
        word[len++] = (char)('0' + said->path.by[i]);
    len +=
        (size_t)snprintf(word + len, sizeof word - len, "=%llx", (unsigned long long)said->value);
    if (w->len + len >= w->size)
        return;
    memcpy(w->buf + w->len, word, len + 1);
    w->len += len;
}

size_t oral_print(const struct oral_said *said, uint32_t count, char *buf, size_t size)
{
    struct writing w = {.buf = buf, .size = size};
    buf[0] = '\0';
    for (uint32_t i = 0; i < count; i++)
        write_one(&w, &said[i]);
    return w.len;
}

/* All that came by ways that begin with this one. */
static void write_behind(struct writing *w, const struct oral *o, const struct oral_path *path)
{
    struct oral_said said = {.path = *path, .value = o->own};
    if (path->length)
        said.value = oral_heard(o, path);
    if (said.value != ORAL_NOTHING)
        write_one(w, &said);
    for (uint32_t i = 0; i < o->count && path->length < oral_rounds(o->count); i++) {
        struct oral_path next = *path;
        bool in = i == o->self;
        for (uint32_t j = 0; j < path->length; j++)
            in = in || path->by[j] == i;
        next.by[next.length++] = (uint8_t)i;
        if (!in)
            write_behind(w, o, &next);
    }
}

size_t oral_print_all(const struct oral *o, char *buf, size_t size)
{
    struct writing w = {.buf = buf, .size = size};
    struct oral_path none = {0};
    buf[0] = '\0';
    write_behind(&w, o, &none);
    return w.len;
}

/* --- reading --- */

/* One word, up to a blank or the end. */
static bool read_one(struct cursor *c, uint32_t count, struct oral_said *said)
{
    uint32_t digits = 0;
    *said = (struct oral_said){0};
    while (cursor_left(c) && *c->at != '=') {
        uint32_t by = (uint32_t)get_u8(c) - '0';
        if (by >= count || said->path.length == ORAL_ROUNDS)
            return false;
        said->path.by[said->path.length++] = (uint8_t)by;
    }
    get_u8(c); /* "=" */
    while (cursor_left(c) && *c->at != ' ') {
        int digit = hex_digit(get_u8(c));
        if (digit < 0 || ++digits > HEX_MAX)
            return false;
        said->value = said->value << 4 | (uint64_t)digit;
    }
    return !c->bad && digits > 0;
}

bool oral_read(struct bytes text, uint32_t count,
               void (*each)(void *ctx, const struct oral_said *said), void *ctx)
{
    struct cursor c = cursor_over(text.data, text.len);
    bool more = cursor_left(&c) > 0;
    while (more) {
        struct oral_said said;
        if (!read_one(&c, count, &said))
            return false;
        each(ctx, &said);
        more = cursor_left(&c) > 0;
        if (more)
            get_u8(&c); /* the blank */
    }
    return true;
}

struct taking {
    struct oral *o;
    bool sound;
};

static void take(void *ctx, const struct oral_said *said)
{
    struct taking *taking = ctx;
    struct oral *o = taking->o;
    uint32_t length = said->path.length;
    if (length == 0)
        o->own = said->value;
    else
        taking->sound = oral_hear(o, said->path.by[length - 1], said) && taking->sound;
}

bool oral_read_all(struct bytes text, uint32_t count, uint32_t self, struct oral *out)
{
    struct taking taking = {.o = out, .sound = true};
    oral_begin(out, count, self, ORAL_NOTHING);
    bool sound = oral_read(text, count, take, &taking) && taking.sound;
    out->round = 0;
    return sound;
}
