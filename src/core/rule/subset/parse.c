/* SPDX-License-Identifier: MIT
 *
 * parse.c: a rule's text becomes a tree, by the grammar of the Lua 5.4 manual, section 9. What has
 * failed reads on as if the text had ended, so that nothing else looks for failures.
 */
#include "core/rule/subset/private.h"

#define NESTED_MOST 100u

struct parser {
    struct lexer lexer;
    struct token token; /* the next */
    uint32_t nested, loops, functions;
};

static struct node *block(struct parser *p);
static struct node *expression(struct parser *p, uint32_t limit);

/* --- tokens --- */

static void next(struct parser *p)
{
    p->token = lex_next(&p->lexer);
}

static void fail(struct parser *p, const char *text)
{
    lex_fail(&p->lexer, p->token.line, "%s", text);
    p->token.type = T_NOTHING;
}

static void misfit(struct parser *p)
{
    lex_fail(&p->lexer, p->token.line, "'%s' does not fit here", token_text(p->token.type));
    p->token.type = T_NOTHING;
}

static bool accept(struct parser *p, enum token_type type)
{
    bool is = p->token.type == type;
    if (is)
        next(p);
    return is;
}

static void expect(struct parser *p, enum token_type type)
{
    if (accept(p, type))
        return;
    lex_fail(&p->lexer, p->token.line, "here should be '%s', and not '%s'", token_text(type),
             token_text(p->token.type));
    p->token.type = T_NOTHING;
}

static bool nest(struct parser *p)
{
    if (++p->nested > NESTED_MOST)
        fail(p, "this is nested too deeply");
    return !p->lexer.failed;
}

/* --- the tree --- */

static struct node *node(struct parser *p, enum node_type type, struct node *a, struct node *b)
{
    struct node *new = ARENA_NEW(p->lexer.arena, struct node);
    new->type = type;
    new->line = p->token.line;
    new->a = a;
    new->b = b;
    return new;
}

/* The token, as a node. */
static struct node *leaf(struct parser *p, enum node_type type)
{
    struct node *new = node(p, type, NULL, NULL);
    new->name = p->token.text;
    new->integer = p->token.integer;
    next(p);
    return new;
}

static struct node *name(struct parser *p)
{
    if (p->token.type != T_NAME)
        fail(p, "here should be a name");
    return leaf(p, X_NAME);
}

static struct node *names(struct parser *p)
{
    struct node *first = name(p), *last = first;
    while (accept(p, T_COMMA))
        last = last->next = name(p);
    return first;
}

static struct node *expressions(struct parser *p)
{
    struct node *first = expression(p, 0), *last = first;
    while (accept(p, T_COMMA))
        last = last->next = expression(p, 0);
    return first;
}

/* --- what has a value --- */

static bool names_item(const struct parser *p)
{
    struct rule_fault fault;
    struct lexer ahead = p->lexer;
    ahead.fault = &fault;
    return p->token.type == T_NAME && lex_next(&ahead).type == T_ASSIGN;
}

static struct node *item(struct parser *p)
{
    struct node *new = node(p, X_ITEM, NULL, NULL);
    if (accept(p, T_OPEN_INDEX)) {
        new->a = expression(p, 0);
        expect(p, T_CLOSE_INDEX);
        expect(p, T_ASSIGN);
    } else if (names_item(p)) {
        new->a = leaf(p, X_STRING);
        next(p);
    }
    new->b = expression(p, 0);
    return new;
}

static struct node *table(struct parser *p)
{
    struct node *new = node(p, X_TABLE, NULL, NULL), **last = &new->a;
    expect(p, T_OPEN_TABLE);
    while (p->token.type != T_CLOSE_TABLE && !p->lexer.failed) {
        *last = item(p);
        last = &(*last)->next;
        if (!accept(p, T_COMMA) && !accept(p, T_SEMICOLON))
            break;
    }
    expect(p, T_CLOSE_TABLE);
    return new;
}

static struct node *function(struct parser *p)
{
    uint32_t loops = p->loops;
    struct node *new = node(p, X_FUNCTION, NULL, NULL);
    p->loops = 0;
    p->functions++;
    expect(p, T_OPEN);
    if (p->token.type != T_CLOSE)
        new->a = names(p);
    expect(p, T_CLOSE);
    new->b = block(p);
    expect(p, T_END);
    p->functions--;
    p->loops = loops;
    return new;
}

/* Of a call. */
static struct node *arguments(struct parser *p)
{
    struct node *list = NULL;
    if (p->token.type == T_STRING)
        return leaf(p, X_STRING);
    if (p->token.type == T_OPEN_TABLE)
        return table(p);
    expect(p, T_OPEN);
    if (p->token.type != T_CLOSE)
        list = expressions(p);
    expect(p, T_CLOSE);
    return list;
}

static struct node *method(struct parser *p, struct node *of)
{
    struct node *called = name(p), *new = node(p, X_METHOD, of, arguments(p));
    new->name = called->name;
    return new;
}

static struct node *primary(struct parser *p)
{
    if (p->token.type == T_NAME)
        return leaf(p, X_NAME);
    if (!accept(p, T_OPEN)) {
        misfit(p);
        return node(p, X_NIL, NULL, NULL);
    }
    struct node *inner = expression(p, 0);
    expect(p, T_CLOSE);
    return node(p, X_ALONE, inner, NULL);
}

static struct node *suffixed(struct parser *p)
{
    struct node *left = primary(p);
    for (;;) {
        switch (p->token.type) {
        case T_DOT:
            next(p);
            left = node(p, X_INDEX, left, name(p));
            left->b->type = X_STRING;
            break;
        case T_OPEN_INDEX:
            next(p);
            left = node(p, X_INDEX, left, expression(p, 0));
            expect(p, T_CLOSE_INDEX);
            break;
        case T_COLON:
            next(p);
            left = method(p, left);
            break;
        case T_OPEN:
        case T_STRING:
        case T_OPEN_TABLE:
            left = node(p, X_CALL, left, NULL);
            left->b = arguments(p);
            break;
        default:
            return left;
        }
    }
}

static struct node *simple(struct parser *p)
{
    switch (p->token.type) {
    case T_INTEGER:
        return leaf(p, X_INTEGER);
    case T_STRING:
        return leaf(p, X_STRING);
    case T_NIL:
        return leaf(p, X_NIL);
    case T_TRUE:
        return leaf(p, X_TRUE);
    case T_FALSE:
        return leaf(p, X_FALSE);
    case T_MORE:
        if (p->functions)
            fail(p, "'...' are the words of the rule, and no function of it has others");
        return leaf(p, X_MORE);
    case T_OPEN_TABLE:
        return table(p);
    case T_FUNCTION:
        next(p);
        return function(p);
    default:
        return suffixed(p);
    }
}

/* How strongly binaries bind, to the left and to the right. */
#define UNARY 12u
static const struct binary {
    enum token_type token;
    enum node_type type;
    uint32_t left, right;
} binaries[] = {
    {T_OR, X_OR, 1, 1},           {T_AND, X_AND, 2, 2},          {T_EQUAL, X_EQUAL, 3, 3},
    {T_UNEQUAL, X_UNEQUAL, 3, 3}, {T_LESS, X_LESS, 3, 3},        {T_GREATER, X_GREATER, 3, 3},
    {T_ATMOST, X_ATMOST, 3, 3},   {T_ATLEAST, X_ATLEAST, 3, 3},  {T_CONCAT, X_CONCAT, 9, 8},
    {T_PLUS, X_ADD, 10, 10},      {T_MINUS, X_SUBTRACT, 10, 10}, {T_TIMES, X_MULTIPLY, 11, 11},
    {T_DIVIDE, X_DIVIDE, 11, 11}, {T_MODULO, X_MODULO, 11, 11},
};

static const struct binary *binary_at(const struct parser *p)
{
    for (size_t i = 0; i < sizeof binaries / sizeof *binaries; i++)
        if (binaries[i].token == p->token.type)
            return &binaries[i];
    return NULL;
}

static struct node *unary(struct parser *p)
{
    enum token_type type = p->token.type;
    if (type != T_NOT && type != T_MINUS && type != T_LENGTH)
        return simple(p);
    struct node *new = leaf(p, type == T_NOT ? X_NOT : type == T_MINUS ? X_NEGATE : X_LENGTH);
    new->a = expression(p, UNARY);
    return new;
}

static struct node *expression(struct parser *p, uint32_t limit)
{
    const struct binary *binary;
    if (!nest(p))
        return node(p, X_NIL, NULL, NULL);
    struct node *left = unary(p);
    while ((binary = binary_at(p)) && binary->left > limit) {
        struct node *new = leaf(p, binary->type);
        new->a = left;
        new->b = expression(p, binary->right);
        left = new;
    }
    p->nested--;
    return left;
}

/* --- what is done --- */

static struct node *loop_body(struct parser *p)
{
    expect(p, T_DO);
    p->loops++;
    struct node *body = block(p);
    p->loops--;
    expect(p, T_END);
    return body;
}

static struct node *if_statement(struct parser *p)
{
    struct node *new = leaf(p, S_IF); /* or elseif */
    new->a = expression(p, 0);
    expect(p, T_THEN);
    new->b = block(p);
    if (p->token.type == T_ELSEIF && nest(p)) {
        new->c = if_statement(p);
        p->nested--;
        return new;
    }
    if (accept(p, T_ELSE))
        new->c = block(p);
    expect(p, T_END);
    return new;
}

/* Of loops over tables there are those that go through all of one. */
static struct node *each_statement(struct parser *p, struct node *first)
{
    struct node *new = node(p, S_PAIRS, first, NULL);
    if (accept(p, T_COMMA))
        first->next = names(p);
    expect(p, T_IN);
    struct bytes over = p->token.text;
    bool numbers = over.len == 6 && memcmp(over.data, "ipairs", 6) == 0;
    if (p->token.type != T_NAME || !(numbers || (over.len == 5 && !memcmp(over.data, "pairs", 5))))
        fail(p, "here should be 'pairs(TABLE)' or 'ipairs(TABLE)'");
    next(p);
    new->type = numbers ? S_IPAIRS : S_PAIRS;
    new->b = arguments(p);
    if (!new->b || new->b->next)
        fail(p, "it goes through one table");
    new->c = loop_body(p);
    return new;
}

static struct node *for_statement(struct parser *p)
{
    next(p);
    struct node *first = name(p);
    if (p->token.type != T_ASSIGN)
        return each_statement(p, first);
    struct node *new = leaf(p, S_FOR);
    new->name = first->name;
    new->a = expressions(p);
    if (!new->a->next || (new->a->next->next &&new->a->next->next->next))
        fail(p, "a loop takes the first number, the last one, and perhaps a step");
    new->b = loop_body(p);
    return new;
}

static struct node *repeat_statement(struct parser *p)
{
    struct node *new = leaf(p, S_REPEAT);
    p->loops++;
    new->a = block(p);
    p->loops--;
    expect(p, T_UNTIL);
    new->b = expression(p, 0);
    return new;
}

static struct node *local_statement(struct parser *p)
{
    next(p);
    if (accept(p, T_FUNCTION)) {
        struct node *new = name(p);
        new->type = S_LOCAL_FUNCTION;
        new->a = function(p);
        return new;
    }
    struct node *new = node(p, S_LOCAL, NULL, NULL);
    new->a = names(p);
    if (accept(p, T_ASSIGN))
        new->b = expressions(p);
    return new;
}

static struct node *function_statement(struct parser *p)
{
    next(p);
    struct node *new = node(p, S_ASSIGN, NULL, NULL);
    new->a = name(p);
    new->b = function(p);
    return new;
}

static struct node *other_statement(struct parser *p)
{
    struct node *new = node(p, S_DO, NULL, NULL), *last;
    new->a = last = suffixed(p);
    if (p->token.type != T_COMMA && p->token.type != T_ASSIGN) {
        if (last->type != X_CALL && last->type != X_METHOD)
            fail(p, "here should be a call, or '='");
        return new;
    }
    new->type = S_ASSIGN;
    for (;; last = last->next = suffixed(p)) {
        if (last->type != X_NAME && last->type != X_INDEX)
            fail(p, "nothing can be assigned to this");
        if (!accept(p, T_COMMA))
            break;
    }
    expect(p, T_ASSIGN);
    new->b = expressions(p);
    return new;
}

static struct node *while_statement(struct parser *p)
{
    struct node *new = leaf(p, S_WHILE);
    new->a = expression(p, 0);
    new->b = loop_body(p);
    return new;
}

static struct node *statement(struct parser *p)
{
    struct node *new;
    switch (p->token.type) {
    case T_IF:
        return if_statement(p);
    case T_WHILE:
        return while_statement(p);
    case T_DO:
        new = leaf(p, S_BLOCK);
        new->a = block(p);
        expect(p, T_END);
        return new;
    case T_FOR:
        return for_statement(p);
    case T_REPEAT:
        return repeat_statement(p);
    case T_LOCAL:
        return local_statement(p);
    case T_FUNCTION:
        return function_statement(p);
    case T_BREAK:
        if (!p->loops)
            fail(p, "'break' stands in no loop");
        return leaf(p, S_BREAK);
    default:
        return other_statement(p);
    }
}

static bool ends_block(const struct parser *p)
{
    switch (p->token.type) {
    case T_NOTHING:
    case T_END:
    case T_ELSE:
    case T_ELSEIF:
    case T_UNTIL:
        return true;
    default:
        return false;
    }
}

static struct node *return_statement(struct parser *p)
{
    struct node *new = leaf(p, S_RETURN);
    if (!ends_block(p) && p->token.type != T_SEMICOLON)
        new->a = expressions(p);
    accept(p, T_SEMICOLON);
    if (!ends_block(p))
        fail(p, "'return' is the last of its block");
    return new;
}

static struct node *block(struct parser *p)
{
    struct node *first = NULL, **last = &first;
    if (!nest(p))
        return NULL;
    while (!ends_block(p)) {
        if (accept(p, T_SEMICOLON))
            continue;
        *last = p->token.type == T_RETURN ? return_statement(p) : statement(p);
        last = &(*last)->next;
    }
    p->nested--;
    return first;
}

const struct rule *rule_parse(struct bytes text, struct arena *arena, struct rule_fault *fault)
{
    struct parser p = {.lexer = {text.data, text.data + text.len, 1, arena, fault, false}};
    struct rule *rule = ARENA_NEW(arena, struct rule);
    if (text.len > RULE_TEXT_MAX) {
        lex_fail(&p.lexer, 0, "the rule has more than %u bytes", RULE_TEXT_MAX);
        return NULL;
    }
    next(&p);
    rule->block = block(&p);
    if (p.token.type != T_NOTHING)
        misfit(&p);
    return p.lexer.failed ? NULL : rule;
}
