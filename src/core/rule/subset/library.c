/* SPDX-License-Identifier: MIT
 *
 * library.c: what a rule may call beside functions on texts: a few of Lua's own, and those that use
 * files.
 */
#include <stdlib.h>

#include "core/rule/subset/private.h"

#define FILE_STEPS 500u /* an access to a file takes as long as so many */

static struct value text_value(struct bytes text)
{
    return (struct value){.type = V_STRING, .text = text};
}

/* --- Lua's own --- */

static struct list lua_type(struct run *r, const struct list *given)
{
    if (!given->count)
        run_fail(r, "'type' takes a value");
    return run_one(r, text_value(bytes_from(type_name(run_given(given, 0)))));
}

static struct list lua_tostring(struct run *r, const struct list *given)
{
    struct value value = run_given(given, 0);
    if (!given->count)
        run_fail(r, "'tostring' takes a value");
    if (value.type == V_NIL)
        return run_one(r, text_value(bytes_from("nil")));
    if (value.type == V_BOOLEAN)
        return run_one(r, text_value(bytes_from(value.truth ? "true" : "false")));
    return run_one(r, text_value(run_text_of(r, value, "'tostring'")));
}

struct numeral {
    int64_t integer;
    bool whole, fraction;
};

static void scan_numeral(struct bytes text, void *out)
{
    struct numeral *numeral = out;
    numeral->whole = read_integer(text, &numeral->integer, &numeral->fraction);
}

static struct list lua_tonumber(struct run *r, const struct list *given)
{
    struct value value = run_given(given, 0);
    struct numeral numeral = {0};
    if (given->count != 1)
        run_fail(r, "'tonumber' takes one value");
    if (value.type == V_INTEGER)
        return run_one(r, value);
    if (value.type == V_STRING)
        run_scan(r, value.text, scan_numeral, &numeral, sizeof numeral);
    if (numeral.whole)
        return run_one(r, value_integer(numeral.integer));
    if (numeral.fraction)
        run_fail(r, "rules have whole numbers below 2^63, and no others");
    return run_one(r, (struct value){0});
}

static struct list refuse(struct run *r, struct value why)
{
    struct bytes text = run_text_of(r, why, "'error'");
    r->line = 0;
    run_fail(r, "%.*s", (int)(text.len < 190 ? text.len : 190), (const char *)text.data);
    return (struct list){0};
}

static struct list lua_error(struct run *r, const struct list *given)
{
    return refuse(r, run_given(given, 0));
}

static struct list lua_assert(struct run *r, const struct list *given)
{
    if (is_true(run_given(given, 0)))
        return *given;
    return refuse(r,
                  given->count > 1 ? given->items[1] : text_value(bytes_from("assertion failed!")));
}

/* --- tables --- */

static struct table *table_at(struct run *r, const struct list *given)
{
    struct value value = run_given(given, 0);
    if (value.type != V_TABLE)
        run_fail(r, "here should be a table, and not a %s", type_name(value));
    return r->failed ? NULL : value.table;
}

/* What is there from `from` on moves one up or down. */
static void shift(struct run *r, struct table *table, int64_t from, int64_t length, bool up)
{
    for (int64_t i = 0; i <= length - from && run_spend(r, 1); i++) {
        int64_t at = up ? length - i : from + i;
        table_set(r, table, value_integer(up ? at + 1 : at - 1),
                  table_get(table, value_integer(at)));
    }
}

static struct list table_insert(struct run *r, const struct list *given)
{
    struct table *table = table_at(r, given);
    int64_t length = table ? table_length(table) : 0;
    struct value place = given->count > 2 ? given->items[1] : value_integer(length + 1);
    if (given->count < 2 || given->count > 3 || place.type != V_INTEGER || place.integer < 1 ||
        place.integer > length + 1)
        run_fail(r, "'table.insert' takes a table, perhaps a place in it, and a value");
    if (r->failed)
        return (struct list){0};
    shift(r, table, place.integer, length, true);
    if (!r->failed)
        table_set(r, table, place, given->items[given->count - 1]);
    return (struct list){0};
}

static struct list table_remove(struct run *r, const struct list *given)
{
    struct table *table = table_at(r, given);
    int64_t length = table ? table_length(table) : 0;
    struct value place = given->count > 1 ? given->items[1] : value_integer(length);
    if (place.type != V_INTEGER ||
        (given->count > 1 && (place.integer < 1 || place.integer > length)))
        run_fail(r, "'table.remove' takes a table, and perhaps a place in it");
    if (r->failed)
        return (struct list){0};
    struct value gone = table_get(table, place); /* of an empty one, that at 0 */
    shift(r, table, place.integer + 1, length, false);
    if (!r->failed)
        table_set(r, table, value_integer(length), (struct value){0});
    return run_one(r, gone);
}

static struct list table_concat(struct run *r, const struct list *given)
{
    struct table *table = table_at(r, given);
    struct bytes between =
        given->count > 1 ? run_text_of(r, given->items[1], "'table.concat'") : (struct bytes){0};
    int64_t length = table ? table_length(table) : 0;
    uint64_t room = 0;
    if (given->count > 2)
        run_fail(r, "'table.concat' takes a table, and perhaps what stands between");
    for (int64_t i = 1; i <= length && run_spend(r, 1); i++)
        room +=
            between.len + run_text_of(r, table_get(table, value_integer(i)), "'table.concat'").len;
    uint8_t *all = run_take(r, 32 + room), *at = all;
    if (!all || !run_spend(r, room / 64))
        return (struct list){0};
    for (int64_t i = 1; i <= length && !r->failed; i++) {
        if (i > 1)
            bytes_copy(&at, between);
        bytes_copy(&at, run_text_of(r, table_get(table, value_integer(i)), "'table.concat'"));
    }
    return run_one(r, text_value((struct bytes){all, (size_t)(at - all)}));
}

static int by_value(const void *a, const void *b)
{
    const struct value *x = a, *y = b;
    return x->type == V_INTEGER ? (x->integer > y->integer) - (x->integer < y->integer)
                                : rule_text_order(x->text, y->text);
}

/* Equal ones are the same, so it does not matter how it is done. */
static struct list table_sort(struct run *r, const struct list *given)
{
    struct table *table = table_at(r, given);
    int64_t length = table ? table_length(table) : 0;
    struct value *values = run_take(r, 32 * (uint64_t)(length + 1));
    if (given->count != 1)
        run_fail(r, "'table.sort' takes a table, and no order of its own");
    uint64_t bytes = 0;
    for (int64_t i = 0; i < length && values && run_spend(r, 20); i++) {
        values[i] = table_get(table, value_integer(i + 1));
        bytes += values[i].type == V_STRING ? values[i].text.len : 0;
        if (values[i].type != values[0].type ||
            (values[i].type != V_INTEGER && values[i].type != V_STRING))
            run_fail(r, "'table.sort' takes numbers alone, or texts alone");
    }
    if (r->failed || !length || !run_spend(r, bytes / 4))
        return (struct list){0};
    qsort(values, (size_t)length, sizeof *values, by_value);
    for (int64_t i = 0; i < length; i++)
        table_set(r, table, value_integer(i + 1), values[i]);
    return (struct list){0};
}

/* --- files --- */

/* False: the rule ends. */
static bool worked(struct run *r, enum err err, struct bytes name)
{
    if (err == OK || r->failed)
        return !r->failed;
    if (err < ERR_NOENT || err > ERR_TXTBSY)
        r->err = err;
    run_fail(r, "%.*s: %s", (int)(name.len < 100 ? name.len : 100), (const char *)name.data,
             err_text(err));
    return false;
}

static struct bytes file_name(struct run *r, const struct list *given)
{
    struct bytes name = run_text_of(r, run_given(given, 0), "the name of a file");
    if (!r->failed && !rule_is_name(name))
        run_fail(r, "a file is named by a name in the directory, without '/'");
    run_spend(r, FILE_STEPS);
    return name;
}

static void know(struct run *r, struct bytes name)
{
    table_set(r, r->known, run_text(r, name), value_truth(true));
}

static bool knows(const struct run *r, struct bytes name)
{
    return is_true(table_get(r->known, text_value(name)));
}

static struct list file_read(struct run *r, const struct list *given)
{
    struct bytes name = file_name(r, given), text = {0};
    if (r->failed || !worked(r, r->call->files->read(r->call->files, name, &text), name))
        return (struct list){0};
    know(r, name);
    return run_one(r, text.data ? run_text(r, text) : (struct value){0});
}

static struct list file_write(struct run *r, const struct list *given)
{
    struct bytes name = file_name(r, given);
    struct bytes text = run_text_of(r, run_given(given, 1), "'write'");
    if (text.len > RULE_FILE_MAX)
        run_fail(r, "a file of a rule has at most %u bytes", RULE_FILE_MAX);
    if (r->failed)
        return (struct list){0};
    enum err err = r->call->files->write(r->call->files, name, text, knows(r, name));
    if (err == ERR_EXIST)
        run_fail(r, "%.*s is there, and the rule has not read it before it writes it",
                 (int)(name.len < 100 ? name.len : 100), (const char *)name.data);
    else if (err == ERR_LIMIT)
        run_fail(r, "a rule makes at most %u files", RULE_MAKES_MAX);
    else if (worked(r, err, name))
        know(r, name);
    return (struct list){0};
}

static struct list file_remove(struct run *r, const struct list *given)
{
    struct bytes name = file_name(r, given);
    if (!r->failed && !knows(r, name))
        run_fail(r, "the rule has not read %.*s before it removes it",
                 (int)(name.len < 100 ? name.len : 100), (const char *)name.data);
    if (!r->failed)
        worked(r, r->call->files->remove(r->call->files, name), name);
    return (struct list){0};
}

static int by_text(const void *a, const void *b)
{
    return rule_text_order(*(const struct bytes *)a, *(const struct bytes *)b);
}

static struct list file_names(struct run *r, const struct list *given)
{
    struct bytes *names = NULL;
    uint32_t count = 0;
    (void)given;
    if (!run_spend(r, FILE_STEPS))
        return (struct list){0};
    enum err err = r->call->files->names(r->call->files, &names, &count);
    if (err == ERR_LIMIT)
        run_fail(r, "rules list directories with at most %u names", RULE_NAMES_MAX);
    struct table *table = worked(r, err, bytes_from("names()")) ? table_new(r) : NULL;
    if (!table || !run_spend(r, 10 * (uint64_t)count))
        return (struct list){0};
    if (count)
        qsort(names, count, sizeof *names, by_text);
    for (uint32_t i = 0; i < count && !r->failed; i++)
        table_set(r, table, value_integer((int64_t)i + 1), run_text(r, names[i]));
    return run_one(r, (struct value){.type = V_TABLE, .table = table});
}

/* --- all of them --- */

static void declare(struct run *r, const char *name, struct value value)
{
    struct variable *new = run_take(r, 64);
    *new = (struct variable){bytes_from(name), value, r->globals};
    r->globals = new;
}

void library_fill(struct run *r)
{
    static const struct library functions[] = {
        {"type", lua_type},    {"tostring", lua_tostring}, {"tonumber", lua_tonumber},
        {"error", lua_error},  {"assert", lua_assert},     {"read", file_read},
        {"write", file_write}, {"remove", file_remove},    {"names", file_names}};
    static const struct library tables[] = {{"insert", table_insert},
                                            {"remove", table_remove},
                                            {"concat", table_concat},
                                            {"sort", table_sort}};
    struct value table = {.type = V_TABLE, .table = table_new(r)};
    struct value strings = {.type = V_TABLE, .table = table_new(r)};
    for (size_t i = 0; i < sizeof tables / sizeof *tables; i++)
        table_set(r, table.table, text_value(bytes_from(tables[i].name)),
                  (struct value){.type = V_BUILTIN, .builtin = tables[i].function});
    strings_fill(r, strings.table);
    r->strings = strings.table;
    r->known = table_new(r);
    declare(r, "table", table);
    declare(r, "string", strings);
    for (size_t i = 0; i < sizeof functions / sizeof *functions; i++)
        declare(r, functions[i].name,
                (struct value){.type = V_BUILTIN, .builtin = functions[i].function});
}
