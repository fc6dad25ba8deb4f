/* SPDX-License-Identifier: MIT
 *
 * value.c: values, operators on them, and what a rule may use.
 */
#include <stdarg.h>
#include <stdio.h>

#include "core/base/assert.h"
#include "core/rule/subset/private.h"

/* RU2, RU4: these are a part of what a rule means. */
#define STEPS_MOST  100000u
#define UNITS_MOST  (8u << 20)
#define DEPTH_MOST  400u
#define VALUE_UNITS 32u
STATIC_ASSERT(sizeof(struct value) <= VALUE_UNITS, "what is counted is enough");

#define SCAN_SHORT 128u /* bytes */

/* --- limits and failures --- */

void run_fail(struct run *r, const char *format, ...)
{
    va_list args;
    if (r->failed)
        return;
    r->failed = r->out->failed = true;
    r->out->fault.line = r->line;
    va_start(args, format);
    vsnprintf(r->out->fault.text, sizeof r->out->fault.text, format, args);
    va_end(args);
}

bool run_spend(struct run *r, uint64_t steps)
{
    r->steps += steps;
    if (r->steps > STEPS_MOST)
        run_fail(r, "the rule takes too long: more than %u steps", STEPS_MOST);
    return !r->failed;
}

/* Each level takes some of the machine's stack. */
bool run_deeper(struct run *r)
{
    if (++r->depth > DEPTH_MOST)
        run_fail(r, "the rule calls itself too deeply");
    return !r->failed;
}

void *run_take(struct run *r, uint64_t units)
{
    r->units += units;
    if (r->units > UNITS_MOST)
        run_fail(r, "the rule takes too much memory: more than %u MiB", UNITS_MOST >> 20);
    return r->failed ? NULL : arena_alloc(r->arena, units);
}

void run_scan(struct run *r, struct bytes text, text_scan *scan, void *out, size_t size)
{
    struct scanned {
        struct bytes text;
        text_scan *scan;
        uint8_t result[32];
    } key = {text, scan, {0}}, *known = NULL;
    const struct hash_shape shape = {offsetof(struct scanned, result), sizeof key};
    bool fresh = true;
    INVARIANT(size <= sizeof key.result);
    if (text.len > SCAN_SHORT)
        known = hash_add(&r->scans, shape, &key, &fresh);
    if (fresh)
        scan(text, out);
    if (known)
        memcpy(fresh ? known->result : out, fresh ? out : known->result, size);
}

/* --- values --- */

const char *type_name(struct value value)
{
    static const char *const names[] = {"nil",   "boolean",  "number",  "string",
                                        "table", "function", "function"};
    return names[value.type];
}

struct value run_text(struct run *r, struct bytes text)
{
    uint8_t *copy = run_take(r, VALUE_UNITS + text.len);
    if (!copy || !run_spend(r, text.len / 64))
        return (struct value){0};
    if (text.len)
        memcpy(copy, text.data, text.len);
    return (struct value){.type = V_STRING, .text = {copy, text.len}};
}

struct list run_list(struct run *r, uint32_t count)
{
    struct list list = {run_take(r, VALUE_UNITS * ((uint64_t)count + 1)), count};
    if (!list.items)
        return (struct list){0};
    memset(list.items, 0, (count + 1) * sizeof *list.items);
    return list;
}

struct list run_one(struct run *r, struct value value)
{
    struct list list = run_list(r, 1);
    if (list.count)
        list.items[0] = value;
    return list;
}

struct value run_given(const struct list *given, uint32_t at)
{
    return at < given->count ? given->items[at] : (struct value){0};
}

struct bytes run_text_of(struct run *r, struct value value, const char *what)
{
    char digits[24];
    if (value.type == V_STRING)
        return value.text;
    if (value.type != V_INTEGER) {
        run_fail(r, "%s takes a text or a number, and no %s", what, type_name(value));
        return (struct bytes){NULL, 0};
    }
    snprintf(digits, sizeof digits, "%lld", (long long)value.integer);
    value = run_text(r, bytes_from(digits));
    return value.type == V_STRING ? value.text : (struct bytes){NULL, 0};
}

/* --- operators --- */

/* Rounded down; what does not fit wraps around, as in Lua. */
static struct value divide(struct run *r, int64_t a, int64_t b, bool rest)
{
    if (b == 0) {
        run_fail(r, "a division by 0");
        return (struct value){0};
    }
    if (b == -1)
        return value_integer(rest ? 0 : (int64_t)(0 - (uint64_t)a));
    int64_t quotient = a / b, left = a % b;
    bool down = left && (left ^ b) < 0;
    return value_integer(rest ? left + (down ? b : 0) : quotient - down);
}

static struct value calculate(struct run *r, enum node_type type, struct value a, struct value b)
{
    if (a.type != V_INTEGER || b.type != V_INTEGER) {
        run_fail(r, "nothing can be calculated with a %s", type_name(a.type == V_INTEGER ? b : a));
        return (struct value){0};
    }
    uint64_t x = (uint64_t)a.integer, y = (uint64_t)b.integer;
    switch (type) {
    case X_ADD:
        return value_integer((int64_t)(x + y));
    case X_SUBTRACT:
        return value_integer((int64_t)(x - y));
    case X_MULTIPLY:
        return value_integer((int64_t)(x * y));
    default:
        return divide(r, a.integer, b.integer, type == X_MODULO);
    }
}

static int compare_texts(struct run *r, struct value a, struct value b)
{
    size_t both = a.text.len < b.text.len ? a.text.len : b.text.len;
    return run_spend(r, both / 64) ? rule_text_order(a.text, b.text) : 0;
}

static bool is_equal(struct run *r, struct value a, struct value b)
{
    if (a.type != b.type)
        return false;
    switch (a.type) {
    case V_NIL:
        return true;
    case V_BOOLEAN:
        return a.truth == b.truth;
    case V_INTEGER:
        return a.integer == b.integer;
    case V_STRING:
        return a.text.len == b.text.len && compare_texts(r, a, b) == 0;
    case V_TABLE:
        return a.table == b.table;
    case V_FUNCTION:
        return a.closure == b.closure;
    default:
        return a.builtin == b.builtin;
    }
}

static struct value compare(struct run *r, enum node_type type, struct value a, struct value b)
{
    int order = 0;
    if (a.type == V_INTEGER && b.type == V_INTEGER)
        order = (a.integer > b.integer) - (a.integer < b.integer);
    else if (a.type == V_STRING && b.type == V_STRING)
        order = compare_texts(r, a, b);
    else
        run_fail(r, "a %s and a %s have no order", type_name(a), type_name(b));
    return value_truth(type == X_LESS      ? order < 0
                       : type == X_GREATER ? order > 0
                       : type == X_ATMOST  ? order <= 0
                                           : order >= 0);
}

static struct value concatenate(struct run *r, struct value a, struct value b)
{
    struct bytes first = run_text_of(r, a, "'..'"), second = run_text_of(r, b, "'..'");
    uint8_t *both = run_take(r, VALUE_UNITS + first.len + second.len), *at = both;
    if (!both || !run_spend(r, (first.len + second.len) / 64))
        return (struct value){0};
    bytes_copy(&at, first);
    bytes_copy(&at, second);
    return (struct value){.type = V_STRING, .text = {both, first.len + second.len}};
}

struct value operate(struct run *r, enum node_type type, struct value a, struct value b)
{
    if (type == X_CONCAT)
        return concatenate(r, a, b);
    if (type == X_EQUAL || type == X_UNEQUAL)
        return value_truth(is_equal(r, a, b) == (type == X_EQUAL));
    return type < X_CONCAT ? compare(r, type, a, b) : calculate(r, type, a, b);
}

struct value operate_alone(struct run *r, enum node_type type, struct value a)
{
    if (type == X_NEGATE)
        return calculate(r, X_SUBTRACT, value_integer(0), a);
    if (a.type == V_STRING)
        return value_integer((int64_t)a.text.len);
    if (a.type == V_TABLE)
        return value_integer(table_length(a.table));
    run_fail(r, "a %s has no length", type_name(a));
    return (struct value){0};
}
