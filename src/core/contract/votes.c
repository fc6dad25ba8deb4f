/* SPDX-License-Identifier: MIT
 *
 * votes.c: who has how many votes: `votes = alpha:2 beta:1`, `witness = gamma`.
 */
#include "core/contract/votes.h"
#include "core/contract/node_name.h"

#include <stdio.h>
#include <string.h>

static char small(char letter)
{
    return letter >= 'A' && letter <= 'Z' ? (char)(letter - 'A' + 'a') : letter;
}

bool contract_same_node(const char *a, const char *b)
{
    while (*a && small(*a) == small(*b)) {
        a++;
        b++;
    }
    return *a == *b;
}

#define BETWEEN " \t,"

static const struct contract_vote *named(const struct contract *c, const char *node)
{
    for (uint32_t i = 0; i < c->vote_count; i++)
        if (contract_same_node(c->votes[i].node, node))
            return &c->votes[i];
    return NULL;
}

uint32_t contract_votes_of(const struct contract *c, const char *node)
{
    const struct contract_vote *vote = named(c, node);
    return vote ? vote->votes : 1;
}

bool contract_mentions(const struct contract *c, const char *node)
{
    return named(c, node) || (c->witness[0] && contract_same_node(c->witness, node));
}

uint32_t contract_votes(const struct contract *c)
{
    uint32_t votes = c->replicas - c->vote_count;
    for (uint32_t i = 0; i < c->vote_count; i++)
        votes += c->votes[i].votes;
    return votes;
}

uint32_t votes_named(const struct contract *c)
{
    return c->vote_count + (c->witness[0] && !named(c, c->witness));
}

uint32_t votes_fewest(const struct contract *c, uint32_t need)
{
    uint32_t replicas = 0, got = 0;
    for (uint32_t each = CONTRACT_VOTES_MAX; each > 0; each--) {
        uint32_t count = each == 1 ? c->replicas - c->vote_count : 0;
        for (uint32_t i = 0; i < c->vote_count; i++)
            count += c->votes[i].votes == each;
        for (; count > 0 && got < need; count--, replicas++)
            got += each;
    }
    return replicas;
}

const char *votes_print(const struct contract *c, char *buf, size_t size)
{
    size_t used = 0;
    buf[0] = 0;
    for (uint32_t i = 0; i < c->vote_count; i++)
        used += (size_t)snprintf(buf + used, size - used, "%s%s:%u", i ? " " : "", c->votes[i].node,
                                 c->votes[i].votes);
    return buf;
}

/* --- reading --- */

/* A name as nodes may have it; not of digits only, which is a number. */
static bool is_node(const char *name, size_t len)
{
    static const char letters[] = "abcdefghijklmnopqrstuvwxyz0123456789-_.";
    return len > 0 && len < CONTRACT_NODE_MAX && strspn(name, letters) >= len && name[0] != '-' &&
           name[0] != '.' && strspn(name, "0123456789") < len;
}

/* "alpha:2" */
static enum err take_vote(struct reading *r, const char *word, size_t len)
{
    struct contract *c = &r->contract;
    if (c->vote_count == GROUP_MAX)
        return contract_refuse(r,
                               "'votes' names more than %u nodes, and a volume has no more "
                               "replicas; leave the others out",
                               GROUP_MAX);
    struct contract_vote *vote = &c->votes[c->vote_count];
    const char *colon = memchr(word, ':', len);
    size_t name = colon ? (size_t)(colon - word) : len;
    char number[16];
    snprintf(number, sizeof number, "%.*s", (int)(colon ? len - name - 1 : 0), word + name + 1);
    if (!is_node(word, name) || !reading_number(number, &vote->votes))
        return contract_refuse(
            r,
            "'%.*s' in 'votes' is not the name of a node and its number of votes; "
            "write, for example, votes = alpha:2 beta:1",
            (int)(len < 80 ? len : 80), word);
    if (vote->votes > CONTRACT_VOTES_MAX)
        return contract_refuse(
            r,
            "'%.*s' in 'votes' is not legal: a replica has at most %u votes; the "
            "nearest legal word is '%.*s:%u'",
            (int)len, word, CONTRACT_VOTES_MAX, (int)name, word, CONTRACT_VOTES_MAX);
    snprintf(vote->node, sizeof vote->node, "%.*s", (int)name, word);
    if (named(c, vote->node))
        return contract_refuse(r, "'votes' names %s twice; leave one of them out", vote->node);
    c->vote_count++;
    return OK;
}

enum err votes_take(struct reading *r, const char *value)
{
    enum err err = OK;
    r->contract.vote_count = 0;
    while (err == OK && *(value += strspn(value, BETWEEN))) {
        size_t len = strcspn(value, BETWEEN);
        err = take_vote(r, value, len);
        value += len;
    }
    return err;
}

enum err votes_take_witness(struct reading *r, const char *value)
{
    struct contract *c = &r->contract;
    c->witness[0] = 0;
    if (reading_number(value, &c->witnesses)) {
        if (c->witnesses <= GROUP_MAX - 2)
            return OK;
        return contract_refuse(
            r,
            "'witness = %s' is not legal: a volume has at most %u replicas, and "
            "two of them need the data; the nearest legal line is 'witness = %u'",
            value, GROUP_MAX, GROUP_MAX - 2);
    }
    bool none = strcmp(value, "none") == 0;
    if (none || strcmp(value, "any") == 0 || !is_node(value, strlen(value)))
        return contract_refuse(
            r,
            "'witness = %.80s' is not legal: it is neither the name of a node nor "
            "a number of replicas; the nearest legal line is 'witness = %u'",
            value, !none);
    snprintf(c->witness, sizeof c->witness, "%s", value);
    c->witnesses = 1;
    return OK;
}
