/* SPDX-License-Identifier: MIT
 *
 * run.c: a rule is carried out, from node to node of its tree. What has failed goes on doing
 * nothing: each function that changes something looks first.
 */
#include "core/base/assert.h"
#include "core/rule/subset/private.h"

enum flow { FLOW_ON, FLOW_BROKEN, FLOW_RETURNED };

static struct value evaluate(struct run *r, const struct node *n);
static struct list evaluate_many(struct run *r, const struct node *n);
static enum flow run_block(struct run *r, const struct node *block);

#define VARIABLE_UNITS 64u
STATIC_ASSERT(sizeof(struct variable) <= VARIABLE_UNITS && sizeof(struct closure) <= VARIABLE_UNITS,
              "what is counted is enough");

/* --- variables --- */

static void declare(struct run *r, struct bytes name, struct value value)
{
    struct variable *new = run_take(r, VARIABLE_UNITS);
    if (!new)
        return;
    *new = (struct variable){name, value, r->locals};
    r->locals = new;
}

/* As if it had been read through from the innermost one on. */
static struct variable *find_in(struct run *r, struct variable *from, struct bytes name)
{
    uint32_t passed = 0;
    while (from && (from->name.len != name.len || memcmp(from->name.data, name.data, name.len))) {
        from = from->outer;
        passed++;
    }
    return run_spend(r, passed / 16) ? from : NULL;
}

static struct variable *find(struct run *r, struct bytes name)
{
    struct variable *local = find_in(r, r->locals, name);
    return local ? local : find_in(r, r->globals, name);
}

static void assign_name(struct run *r, struct bytes name, struct value value)
{
    struct variable *there = find(r, name), *locals = r->locals;
    if (r->failed)
        return;
    if (there) {
        there->value = value;
        return;
    }
    r->locals = r->globals;
    declare(r, name, value);
    r->globals = r->locals;
    r->locals = locals;
}

/* --- calls --- */

static struct list call(struct run *r, struct value called, const struct list *given)
{
    if (called.type == V_BUILTIN && !r->failed)
        return called.builtin(r, given);
    if (called.type != V_FUNCTION)
        run_fail(r, "a %s is no function that could be called", type_name(called));
    if (r->failed)
        return (struct list){0};
    struct variable *locals = r->locals;
    const struct node *function = called.closure->function;
    uint32_t at = 0;
    r->locals = called.closure->locals;
    for (const struct node *name = function->a; name; name = name->next)
        declare(r, name->name, run_given(given, at++));
    r->answer = (struct list){0};
    run_block(r, function->b);
    r->locals = locals;
    struct list answer = r->answer;
    r->answer = (struct list){0};
    return answer;
}

static bool gives_many(const struct node *n)
{
    return n->type == X_CALL || n->type == X_METHOD || n->type == X_MORE;
}

/* The last one gives all that it has; the others one value each. */
static struct list evaluate_list(struct run *r, const struct node *first)
{
    struct list rest = {0};
    uint32_t count = 0, at = 0;
    for (const struct node *n = first; n; n = n->next)
        count++;
    if (count == 1 && gives_many(first))
        return evaluate_many(r, first);
    struct list list = run_list(r, count);
    for (const struct node *n = first; n && list.count; n = n->next)
        if (!n->next && gives_many(n))
            rest = evaluate_many(r, n);
        else
            list.items[at++] = evaluate(r, n);
    if (at == count || !list.count)
        return list;
    struct list all = run_list(r, at + rest.count);
    if (all.count) {
        memcpy(all.items, list.items, at * sizeof *all.items);
        if (rest.count)
            memcpy(all.items + at, rest.items, rest.count * sizeof *all.items);
    }
    return all;
}

static struct value index_of(struct run *r, struct value of, struct value key)
{
    if (of.type == V_STRING)
        return table_get(r->strings, key);
    if (of.type == V_TABLE)
        return table_get(of.table, key);
    run_fail(r, "a %s has no fields", type_name(of));
    return (struct value){0};
}

/* What it belongs to is the first that it is given. */
static struct list call_method(struct run *r, const struct node *n)
{
    struct value of = evaluate(r, n->a);
    struct value name = {.type = V_STRING, .text = n->name};
    struct value called = index_of(r, of, name);
    struct list given = evaluate_list(r, n->b), all = run_list(r, given.count + 1);
    if (!all.count)
        return all;
    all.items[0] = of;
    if (given.count)
        memcpy(all.items + 1, given.items, given.count * sizeof *all.items);
    r->line = n->line;
    return call(r, called, &all);
}

static struct list evaluate_many(struct run *r, const struct node *n)
{
    if (n->type == X_MORE) {
        struct list words = run_list(r, r->call->count);
        for (uint32_t i = 0; i < words.count; i++)
            words.items[i] = (struct value){.type = V_STRING, .text = r->call->words[i]};
        return words;
    }
    if (!run_spend(r, 1) || !run_deeper(r))
        return (struct list){0};
    struct list answer;
    if (n->type == X_METHOD) {
        answer = call_method(r, n);
    } else {
        struct value called = evaluate(r, n->a);
        struct list given = evaluate_list(r, n->b);
        r->line = n->line;
        if (called.type == V_NIL && n->a->type == X_NAME)
            run_fail(r, "there is no function '%.*s'", (int)n->a->name.len,
                     (const char *)n->a->name.data);
        answer = call(r, called, &given);
    }
    r->depth--;
    return answer;
}

/* --- what has a value --- */

static struct value two_sides(struct run *r, const struct node *n)
{
    struct value a = evaluate(r, n->a);
    if (n->type == X_AND || n->type == X_OR)
        return is_true(a) == (n->type == X_AND) ? evaluate(r, n->b) : a;
    struct value b = evaluate(r, n->b);
    if (r->failed)
        return (struct value){0};
    r->line = n->line;
    return operate(r, n->type, a, b);
}

static struct value one_side(struct run *r, const struct node *n)
{
    struct value a = evaluate(r, n->a);
    r->line = n->line;
    return n->type == X_NOT ? value_truth(!is_true(a)) : operate_alone(r, n->type, a);
}

static struct value make_table(struct run *r, const struct node *n)
{
    struct value made = {.type = V_TABLE, .table = table_new(r)};
    int64_t number = 1;
    for (const struct node *item = n->a; item && !r->failed; item = item->next) {
        if (item->a) {
            struct value key = evaluate(r, item->a);
            table_set(r, made.table, key, evaluate(r, item->b));
            continue;
        }
        struct list values = item->next || !gives_many(item->b) ? run_one(r, evaluate(r, item->b))
                                                                : evaluate_many(r, item->b);
        for (uint32_t i = 0; i < values.count && !r->failed; i++)
            table_set(r, made.table, value_integer(number++), values.items[i]);
    }
    return r->failed ? (struct value){0} : made;
}

static struct value make_closure(struct run *r, const struct node *n)
{
    struct closure *closure = run_take(r, VARIABLE_UNITS);
    if (!closure)
        return (struct value){0};
    *closure = (struct closure){n, r->locals};
    return (struct value){.type = V_FUNCTION, .closure = closure};
}

static struct value value_of(struct run *r, const struct node *n)
{
    const struct variable *variable;
    struct value of;
    struct list many;
    switch (n->type) {
    case X_NIL:
        return (struct value){0};
    case X_TRUE:
    case X_FALSE:
        return value_truth(n->type == X_TRUE);
    case X_INTEGER:
        return value_integer(n->integer);
    case X_STRING:
        return (struct value){.type = V_STRING, .text = n->name};
    case X_NAME:
        variable = find(r, n->name);
        return variable ? variable->value : (struct value){0};
    case X_INDEX:
        of = evaluate(r, n->a);
        return index_of(r, of, evaluate(r, n->b));
    case X_CALL:
    case X_METHOD:
    case X_MORE:
        many = evaluate_many(r, n);
        return run_given(&many, 0);
    case X_FUNCTION:
        return make_closure(r, n);
    case X_TABLE:
        return make_table(r, n);
    case X_ALONE:
        return evaluate(r, n->a);
    case X_NOT:
    case X_NEGATE:
    case X_LENGTH:
        return one_side(r, n);
    default:
        return two_sides(r, n);
    }
}

static struct value evaluate(struct run *r, const struct node *n)
{
    struct value value = {0};
    if (!run_spend(r, 1))
        return value;
    if (run_deeper(r))
        value = value_of(r, n);
    r->depth--;
    return r->failed ? (struct value){0} : value;
}

/* --- what is done --- */

static void run_local(struct run *r, const struct node *s)
{
    struct list values = s->b ? evaluate_list(r, s->b) : (struct list){0};
    uint32_t at = 0;
    for (const struct node *name = s->a; name; name = name->next)
        declare(r, name->name, run_given(&values, at++));
}

/* All is read before anything is written. */
static void run_assign(struct run *r, const struct node *s)
{
    uint32_t count = 0, at = 0;
    for (const struct node *n = s->a; n; n = n->next)
        count++;
    struct list places = run_list(r, 2 * count);
    for (const struct node *n = s->a; n && places.count; n = n->next, at++)
        if (n->type == X_INDEX) {
            places.items[2 * at] = evaluate(r, n->a);
            places.items[2 * at + 1] = evaluate(r, n->b);
        }
    struct list values = evaluate_list(r, s->b);
    r->line = s->line;
    at = 0;
    for (const struct node *n = s->a; n && !r->failed; n = n->next, at++) {
        struct value table = places.items[2 * at], value = run_given(&values, at);
        if (n->type == X_NAME)
            assign_name(r, n->name, value);
        else if (table.type == V_TABLE)
            table_set(r, table.table, places.items[2 * at + 1], value);
        else
            run_fail(r, "a %s has no fields", type_name(table));
    }
}

static enum flow run_while(struct run *r, const struct node *s)
{
    enum flow flow = FLOW_ON;
    while (flow == FLOW_ON && is_true(evaluate(r, s->a)) && !r->failed)
        flow = run_block(r, s->b);
    return flow == FLOW_BROKEN ? FLOW_ON : flow;
}

static enum flow run_statements(struct run *r, const struct node *first);

/* What ends it sees the variables of its block. */
static enum flow run_repeat(struct run *r, const struct node *s)
{
    enum flow flow = FLOW_ON;
    for (bool over = false; flow == FLOW_ON && !over && !r->failed;) {
        struct variable *locals = r->locals;
        flow = run_statements(r, s->a);
        over = flow == FLOW_ON && is_true(evaluate(r, s->b));
        r->locals = locals;
    }
    return flow == FLOW_BROKEN ? FLOW_ON : flow;
}

static enum flow run_for(struct run *r, const struct node *s)
{
    struct variable *locals = r->locals;
    const struct node *last = s->a->next; /* one value, whatever a call gives */
    struct value from = evaluate(r, s->a), to = evaluate(r, last);
    struct value step = last->next ? evaluate(r, last->next) : value_integer(1);
    enum flow flow = FLOW_ON;
    if (from.type != V_INTEGER || to.type != V_INTEGER || step.type != V_INTEGER || !step.integer)
        run_fail(r, "a loop goes from one number to another, in steps other than 0");
    bool up = step.integer > 0;
    while (flow == FLOW_ON && !r->failed &&
           (up ? from.integer <= to.integer : from.integer >= to.integer)) {
        declare(r, s->name, from);
        flow = run_block(r, s->b);
        r->locals = locals;
        uint64_t left = up ? (uint64_t)to.integer - (uint64_t)from.integer
                           : (uint64_t)from.integer - (uint64_t)to.integer;
        if (left < (up ? (uint64_t)step.integer : 0 - (uint64_t)step.integer))
            break; /* the next one would be behind the end, or none */
        from.integer += step.integer;
    }
    return flow == FLOW_BROKEN ? FLOW_ON : flow;
}

static bool next_of(struct run *r, const struct node *s, struct value *key, struct value *value,
                    const struct table *table)
{
    if (r->failed || s->type == S_PAIRS)
        return !r->failed && table_next(table, key, value);
    *key = value_integer(key->type == V_NIL ? 1 : key->integer + 1);
    *value = table_get(table, *key);
    return value->type != V_NIL;
}

static enum flow run_each(struct run *r, const struct node *s)
{
    struct variable *locals = r->locals;
    struct value over = evaluate(r, s->b), key = {0}, value;
    enum flow flow = FLOW_ON;
    if (over.type != V_TABLE)
        run_fail(r, "a %s is no table to go through", type_name(over));
    while (flow == FLOW_ON && next_of(r, s, &key, &value, over.table)) {
        declare(r, s->a->name, key);
        for (const struct node *name = s->a->next; name; name = name->next)
            declare(r, name->name, name == s->a->next ? value : (struct value){0});
        flow = run_block(r, s->c);
        r->locals = locals;
    }
    return flow == FLOW_BROKEN ? FLOW_ON : flow;
}

static enum flow run_statement(struct run *r, const struct node *s)
{
    switch (s->type) {
    case S_LOCAL:
        run_local(r, s);
        return FLOW_ON;
    case S_LOCAL_FUNCTION: /* it sees itself */
        declare(r, s->name, (struct value){0});
        if (!r->failed)
            r->locals->value = evaluate(r, s->a);
        return FLOW_ON;
    case S_ASSIGN:
        run_assign(r, s);
        return FLOW_ON;
    case S_DO:
        evaluate_many(r, s->a);
        return FLOW_ON;
    case S_BLOCK:
        return run_block(r, s->a);
    case S_WHILE:
        return run_while(r, s);
    case S_REPEAT:
        return run_repeat(r, s);
    case S_IF:
        return run_block(r, is_true(evaluate(r, s->a)) ? s->b : s->c);
    case S_FOR:
        return run_for(r, s);
    case S_PAIRS:
    case S_IPAIRS:
        return run_each(r, s);
    case S_RETURN:
        r->answer = s->a ? evaluate_list(r, s->a) : (struct list){0};
        return FLOW_RETURNED;
    default:
        return FLOW_BROKEN;
    }
}

static enum flow run_statements(struct run *r, const struct node *first)
{
    enum flow flow = FLOW_ON;
    run_deeper(r);
    for (const struct node *s = first; s && flow == FLOW_ON; s = s->next) {
        r->line = s->line;
        if (run_spend(r, 1))
            flow = run_statement(r, s);
        if (r->failed)
            flow = FLOW_RETURNED;
    }
    r->depth--;
    return flow;
}

static enum flow run_block(struct run *r, const struct node *block)
{
    struct variable *locals = r->locals;
    enum flow flow = run_statements(r, block);
    r->locals = locals;
    return flow;
}

/* --- all of it --- */

static struct bytes answer_of(struct run *r)
{
    struct value value = run_given(&r->answer, 0);
    struct bytes text = value.type == V_NIL ? (struct bytes){(const uint8_t *)"", 0}
                                            : run_text_of(r, value, "the answer of a rule");
    if (text.len > RULE_ANSWER_MAX)
        run_fail(r, "the answer has more than %u bytes", RULE_ANSWER_MAX);
    return text;
}

enum err rule_run(const struct rule *rule, const struct rule_call *call, struct arena *arena,
                  struct rule_outcome *out)
{
    struct run r = {.call = call, .arena = arena, .out = out};
    *out = (struct rule_outcome){.failed = false};
    library_fill(&r);
    run_block(&r, rule->block);
    if (!r.failed)
        out->answer = answer_of(&r);
    hash_free(&r.scans);
    return r.err;
}
