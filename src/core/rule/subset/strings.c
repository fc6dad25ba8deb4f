/* SPDX-License-Identifier: MIT
 *
 * strings.c: functions on texts, as in section 6.4 of the Lua manual, but for patterns.
 */
#include <stdio.h>

#include "core/rule/subset/private.h"

#define SPECIALS "^$*+?.([%-" /* of patterns */

/* --- what they are given --- */

static struct bytes text_at(struct run *r, const struct list *given, uint32_t at)
{
    return run_text_of(r, run_given(given, at), "a function on texts");
}

static int64_t number_at(struct run *r, const struct list *given, uint32_t at, int64_t otherwise)
{
    struct value value = run_given(given, at);
    if (value.type == V_INTEGER)
        return value.integer;
    if (value.type != V_NIL)
        run_fail(r, "here should be a number, and not a %s", type_name(value));
    return otherwise;
}

/* From the end, where it is negative. */
static int64_t place_in(struct bytes text, int64_t place)
{
    int64_t len = (int64_t)text.len;
    return place >= 0 ? place : place < -len ? 0 : len + place + 1;
}

/* --- the functions --- */

static struct list text_len(struct run *r, const struct list *given)
{
    return run_one(r, value_integer((int64_t)text_at(r, given, 0).len));
}

static struct list text_sub(struct run *r, const struct list *given)
{
    struct bytes text = text_at(r, given, 0);
    int64_t from = place_in(text, number_at(r, given, 1, 1));
    int64_t to = place_in(text, number_at(r, given, 2, -1));
    from = from < 1 ? 1 : from;
    to = to > (int64_t)text.len ? (int64_t)text.len : to;
    if (from > to)
        return run_one(r, run_text(r, (struct bytes){text.data, 0}));
    return run_one(r, run_text(r, (struct bytes){text.data + from - 1, (size_t)(to - from + 1)}));
}

/* With letters from `first` on as others, 32 away. */
static struct list change_case(struct run *r, const struct list *given, uint8_t first)
{
    struct bytes text = text_at(r, given, 0);
    uint8_t *copy = run_take(r, 32 + text.len);
    if (!copy || !run_spend(r, text.len / 16))
        return (struct list){0};
    for (size_t i = 0; i < text.len; i++)
        copy[i] = text.data[i] ^ (text.data[i] >= first && text.data[i] < first + 26 ? 32 : 0);
    return run_one(r, (struct value){.type = V_STRING, .text = {copy, text.len}});
}

static struct list text_upper(struct run *r, const struct list *given)
{
    return change_case(r, given, 'a');
}

static struct list text_lower(struct run *r, const struct list *given)
{
    return change_case(r, given, 'A');
}

static struct list text_rep(struct run *r, const struct list *given)
{
    struct bytes text = text_at(r, given, 0), between = {0};
    int64_t times = number_at(r, given, 1, 0);
    if (given->count > 2)
        between = text_at(r, given, 2);
    uint64_t one = text.len + between.len;
    if (times <= 0 || !one)
        return run_one(r, run_text(r, (struct bytes){text.data, 0}));
    if ((uint64_t)times > UINT32_MAX / one) {
        run_fail(r, "the text would be too long");
        return (struct list){0};
    }
    uint8_t *all = run_take(r, 32 + (uint64_t)times * one), *at = all;
    if (!all || !run_spend(r, (uint64_t)times * (1 + one / 64)))
        return (struct list){0};
    for (int64_t i = 0; i < times; i++) {
        bytes_copy(&at, text);
        if (i < times - 1)
            bytes_copy(&at, between);
    }
    return run_one(r, (struct value){.type = V_STRING, .text = {all, (size_t)(at - all)}});
}

static void scan_specials(struct bytes text, void *out)
{
    bool *found = out;
    *found = false;
    for (size_t i = 0; i < text.len && !*found; i++)
        *found = text.data[i] && strchr(SPECIALS, text.data[i]);
}

static bool has_special(struct run *r, struct bytes text)
{
    bool found;
    run_scan(r, text, scan_specials, &found, sizeof found);
    return found;
}

/* Where it begins and where it ends. */
static struct list text_find(struct run *r, const struct list *given)
{
    struct bytes text = text_at(r, given, 0), wanted = text_at(r, given, 1);
    int64_t from = place_in(text, number_at(r, given, 2, 1));
    from = from < 1 ? 1 : from;
    if (!is_true(run_given(given, 3)) && has_special(r, wanted))
        run_fail(r, "rules have no patterns; to look for the text as it is: find(text, wanted, 1, "
                    "true)");
    struct list found = run_one(r, (struct value){0}), end = run_one(r, (struct value){0});
    if (from > (int64_t)text.len + 1 || !found.count || !end.count || !run_spend(r, text.len / 16))
        return found;
    const uint8_t *start = text.data + from - 1;
    const uint8_t *at =
        wanted.len ? memmem(start, text.len - (size_t)from + 1, wanted.data, wanted.len) : start;
    if (!at)
        return found;
    int64_t place = at - text.data + 1;
    struct list both = {run_take(r, 64), 2};
    if (!both.items)
        return (struct list){0};
    both.items[0] = value_integer(place);
    both.items[1] = value_integer(place + (int64_t)wanted.len - 1);
    return both;
}

/* --- format --- */

struct form {
    bool left, zeros;
    size_t width;
    char type;
    size_t len; /* of its text, without the % */
};

static void scan_form(struct bytes format, void *out)
{
    struct form form = {.type = 0};
    size_t *at = &form.len;
    for (; *at < format.len && (format.data[*at] == '-' || format.data[*at] == '0'); ++*at) {
        form.left |= format.data[*at] == '-';
        form.zeros |= format.data[*at] == '0';
    }
    for (; *at < format.len && format.data[*at] >= '0' && format.data[*at] <= '9'; ++*at)
        form.width = form.width * 10 + format.data[*at] - '0';
    if (*at < format.len)
        form.type = (char)format.data[(*at)++];
    *(struct form *)out = form;
}

/* Behind a %; moves *at behind it. */
static struct form read_form(struct run *r, struct bytes format, size_t *at)
{
    struct form form;
    run_scan(r, (struct bytes){format.data + *at, format.len - *at}, scan_form, &form, sizeof form);
    *at += form.len;
    bool plain = !form.left && !form.zeros && !form.width;
    if (form.width > 99 ||
        (form.type != 'd' && (form.type != 's' || form.zeros) && (form.type != '%' || !plain)))
        run_fail(r, "rules format numbers with %%d or %%03d, and texts with %%s or %%-20s");
    return form;
}

static struct bytes one_formed(struct run *r, const struct form *form, struct value value)
{
    char digits[128];
    if (form->type == 's')
        return run_text_of(r, value, "%s");
    if (value.type != V_INTEGER) {
        run_fail(r, "%%d takes a number, and no %s", type_name(value));
        return (struct bytes){0};
    }
    int len =
        form->zeros && !form->left
            ? snprintf(digits, sizeof digits, "%0*lld", (int)form->width, (long long)value.integer)
            : snprintf(digits, sizeof digits, "%lld", (long long)value.integer);
    struct value copy = run_text(r, (struct bytes){(const uint8_t *)digits, (size_t)len});
    return copy.type == V_STRING ? copy.text : (struct bytes){0};
}

static struct value add_padded(struct run *r, struct value before, const struct form *form,
                               struct bytes text)
{
    size_t blanks = form->width > text.len ? form->width - text.len : 0;
    uint8_t *all = run_take(r, 32 + before.text.len + blanks + text.len), *at = all;
    if (!all || !run_spend(r, (before.text.len + text.len) / 64))
        return (struct value){.type = V_STRING};
    bytes_copy(&at, before.text);
    if (form->left)
        bytes_copy(&at, text);
    memset(at, ' ', blanks);
    at += blanks;
    if (!form->left)
        bytes_copy(&at, text);
    return (struct value){.type = V_STRING, .text = {all, (size_t)(at - all)}};
}

static struct list text_format(struct run *r, const struct list *given)
{
    struct bytes format = text_at(r, given, 0);
    struct value all = run_text(r, (struct bytes){format.data, 0});
    uint32_t next = 1;
    for (size_t at = 0; at < format.len && !r->failed;) {
        const uint8_t *start = format.data + at, *sign = memchr(start, '%', format.len - at);
        struct bytes plain = {start, sign ? (size_t)(sign - start) : format.len - at};
        at += plain.len;
        all = add_padded(r, all, &(struct form){.type = 's'}, plain);
        if (!sign)
            break;
        at++;
        struct form form = read_form(r, format, &at);
        if (form.type != '%' && next >= given->count)
            run_fail(r, "there is nothing for one of the %% in the format");
        struct bytes one = form.type == '%' ? bytes_from("%")
                           : r->failed      ? (struct bytes){0}
                                            : one_formed(r, &form, run_given(given, next++));
        all = add_padded(r, all, &form, one);
    }
    return run_one(r, all);
}

void strings_fill(struct run *r, struct table *table)
{
    static const struct library functions[] = {
        {"len", text_len}, {"sub", text_sub},   {"upper", text_upper},  {"lower", text_lower},
        {"rep", text_rep}, {"find", text_find}, {"format", text_format}};
    for (size_t i = 0; i < sizeof functions / sizeof *functions; i++)
        table_set(r, table, (struct value){.type = V_STRING, .text = bytes_from(functions[i].name)},
                  (struct value){.type = V_BUILTIN, .builtin = functions[i].function});
}
