/* SPDX-License-Identifier: MIT
 *
 * cold.c: see cold.h.
 */
#include "core/contract/cold.h"

#include <stdio.h>
#include <string.h>

#include "core/base/assert.h"
#include "core/contract/duration.h"

bool cold_store_sound(const char *name)
{
    size_t len = strspn(name, "abcdefghijklmnopqrstuvwxyz0123456789-_");
    return len > 0 && len < COLD_STORE_MAX && !name[len] && name[0] != '-' && name[0] != '_';
}

static const char *skip_blanks(const char *text)
{
    return text + strspn(text, " \t");
}

/* What follows `word` and its blanks; NULL: the text is NULL, or does not begin so. */
static const char *behind(const char *text, const char *word)
{
    if (!text || strncmp(skip_blanks(text), word, strlen(word)) != 0)
        return NULL;
    return skip_blanks(skip_blanks(text) + strlen(word));
}

static bool closes(const char *text)
{
    const char *rest = behind(text, ")");
    return rest && !*rest;
}

static bool code_sound(uint64_t data, uint64_t parity)
{
    return data >= 2 && parity >= 1 && parity <= COLD_PARITY_MAX &&
           data <= COLD_FRAGMENTS_MAX - parity;
}

static const char *parse_code(const char *text, struct cold_policy *out)
{
    uint64_t data = 0, parity = 0;
    const char *second = text ? behind(number_parse(text, &data), "+") : NULL;
    if (!second || !closes(number_parse(second, &parity)))
        return "it does not give the numbers of data and parity fragments";
    if (!code_sound(data, parity))
        return "a code has 2 or more data fragments and 1 to 4 parity fragments, 16 at most in all";
    out->kind = COLD_RS;
    out->data = (uint32_t)data;
    out->parity = (uint32_t)parity;
    return NULL;
}

static const char *parse_store(const char *text, struct cold_policy *out)
{
    size_t len = text ? strcspn(text, " \t)") : 0;
    if (!len || !closes(text + len))
        return "it does not name a store in parentheses";
    snprintf(out->store, sizeof out->store, "%.*s", (int)len, text);
    out->kind = COLD_S3;
    return len < sizeof out->store && cold_store_sound(out->store)
               ? NULL
               : "the name of a store has up to 31 letters, digits, '-' and '_'";
}

const char *cold_parse(const char *text, struct cold_policy *out, const char **nearest)
{
    *out = (struct cold_policy){.after_ns = out->after_ns};
    *nearest = behind(text, "s3") ? "s3(archive)" : "rs(4+2)";
    if (behind(text, "rs"))
        return parse_code(behind(behind(text, "rs"), "("), out);
    if (behind(text, "s3"))
        return parse_store(behind(behind(text, "s3"), "("), out);
    return strcmp(text, "none") == 0
               ? NULL
               : "old chunks stay replicated (none), are erasure coded, or move to S3 (s3(NAME))";
}

const char *cold_print(const struct cold_policy *policy, char out[COLD_TEXT_MAX])
{
    INVARIANT(policy->kind != COLD_RS || code_sound(policy->data, policy->parity));
    if (policy->kind == COLD_RS)
        snprintf(out, COLD_TEXT_MAX, "rs(%u+%u)", policy->data, policy->parity);
    else if (policy->kind == COLD_S3)
        snprintf(out, COLD_TEXT_MAX, "s3(%s)", policy->store);
    else
        snprintf(out, COLD_TEXT_MAX, "none");
    return out;
}

bool cold_equal(const struct cold_policy *a, const struct cold_policy *b)
{
    return a->kind == b->kind && a->data == b->data && a->parity == b->parity &&
           strcmp(a->store, b->store) == 0 && a->after_ns == b->after_ns;
}
