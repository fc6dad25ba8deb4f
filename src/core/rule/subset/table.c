/* SPDX-License-Identifier: MIT
 *
 * table.c: tables: their fields lie in the order of the keys, numbers before texts. So what goes
 * through one does so alike everywhere (RU1).
 */
#include "core/base/assert.h"
#include "core/rule/subset/private.h"

#define FIELD_UNITS 48u
#define KEY_MOST    255u /* bytes: they are compared again and again */

struct field {
    struct value key, value;
};

struct table {
    struct field *fields;
    uint32_t count, room;
};
STATIC_ASSERT(sizeof(struct field) <= FIELD_UNITS && sizeof(struct table) <= FIELD_UNITS,
              "what is counted is enough");

static int compare(struct value a, struct value b)
{
    if (a.type != b.type)
        return a.type < b.type ? -1 : 1;
    if (a.type == V_INTEGER)
        return (a.integer > b.integer) - (a.integer < b.integer);
    return rule_text_order(a.text, b.text);
}

/* The first that is not before the key; or `count`. */
static uint32_t place_of(const struct table *table, struct value key)
{
    uint32_t low = 0, high = table->count;
    while (low < high) {
        uint32_t middle = (low + high) / 2;
        if (compare(table->fields[middle].key, key) < 0)
            low = middle + 1;
        else
            high = middle;
    }
    return low;
}

static bool is_key(struct value key)
{
    return key.type == V_INTEGER || (key.type == V_STRING && key.text.len <= KEY_MOST);
}

static bool is_at(const struct table *table, uint32_t at, struct value key)
{
    return at < table->count && compare(table->fields[at].key, key) == 0;
}

struct table *table_new(struct run *r)
{
    struct table *table = run_take(r, FIELD_UNITS);
    if (table)
        *table = (struct table){0};
    return table;
}

struct value table_get(const struct table *table, struct value key)
{
    uint32_t at = is_key(key) ? place_of(table, key) : 0;
    return is_key(key) && is_at(table, at, key) ? table->fields[at].value : (struct value){0};
}

static bool make_room(struct run *r, struct table *table)
{
    if (table->count < table->room)
        return true;
    uint32_t room = table->room ? 2 * table->room : 4;
    struct field *fields = run_take(r, (uint64_t)room * FIELD_UNITS);
    if (!fields)
        return false;
    if (table->count)
        memcpy(fields, table->fields, table->count * sizeof *fields);
    table->fields = fields;
    table->room = room;
    return true;
}

void table_set(struct run *r, struct table *table, struct value key, struct value value)
{
    if (!is_key(key)) {
        run_fail(r, "the keys of a table are numbers, and texts of up to %u bytes", KEY_MOST);
        return;
    }
    uint32_t at = place_of(table, key), behind = table->count - at;
    struct field *field = &table->fields[at];
    if (is_at(table, at, key) && value.type != V_NIL) {
        field->value = value;
    } else if (!run_spend(r, behind / 16)) {
        return;
    } else if (is_at(table, at, key)) {
        memmove(field, field + 1, (behind - 1) * sizeof *field);
        table->count--;
    } else if (value.type != V_NIL && make_room(r, table)) {
        field = &table->fields[at];
        memmove(field + 1, field, behind * sizeof *field);
        *field = (struct field){key, value};
        table->count++;
    }
}

/* Keys are in order, and each is there once: so far as they follow one another, the n-th is n. */
int64_t table_length(const struct table *table)
{
    uint32_t first = place_of(table, value_integer(1)), low = 0, high = table->count - first;
    while (low < high) {
        uint32_t middle = (low + high) / 2;
        struct value key = table->fields[first + middle].key;
        if (key.type == V_INTEGER && key.integer == (int64_t)middle + 1)
            low = middle + 1;
        else
            high = middle;
    }
    return low;
}

bool table_next(const struct table *table, struct value *key, struct value *value)
{
    uint32_t at = key->type == V_NIL ? 0 : place_of(table, *key);
    at += key->type != V_NIL && is_at(table, at, *key);
    if (at >= table->count)
        return false;
    *key = table->fields[at].key;
    *value = table->fields[at].value;
    return true;
}
