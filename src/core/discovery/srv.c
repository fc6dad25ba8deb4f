/* SPDX-License-Identifier: MIT
 *
 * srv.c: see srv.h.
 */
#include "core/discovery/srv.h"

#include <stdlib.h>
#include <string.h>

#include "core/base/chance.h"

#define TTL 300u /* seconds: machines that look for a cell anew are few, and want news */

/* --- the order --- */

static void swap(struct srv *a, struct srv *b)
{
    struct srv kept = *a;
    *a = *b;
    *b = kept;
}

/* One of `count` records of the same priority, by weight. A weight of 0 has a small chance, too. */
static uint32_t draw(const struct srv *records, uint32_t count, struct chance *chance)
{
    uint32_t sum = 0;
    for (uint32_t i = 0; i < count; i++)
        sum += records[i].weight * 16u + 1;
    uint32_t drawn = chance_below(chance, sum), i = 0;
    for (; drawn >= records[i].weight * 16u + 1; i++)
        drawn -= records[i].weight * 16u + 1;
    return i;
}

static int by_priority(const void *a, const void *b)
{
    const struct srv *one = a, *other = b;
    return (one->priority > other->priority) - (one->priority < other->priority);
}

void srv_order(struct srv *records, uint32_t count, uint64_t seed)
{
    struct chance chance;
    chance_seed(&chance, seed);
    if (count)
        qsort(records, count, sizeof *records, by_priority);
    for (uint32_t at = 0; at < count; at++) {
        uint32_t same = 1;
        while (at + same < count && records[at + same].priority == records[at].priority)
            same++;
        swap(&records[at], &records[at + draw(&records[at], same, &chance)]);
    }
}

/* --- the records --- */

bool srv_domain(const char *cell)
{
    uint8_t uuid[16];
    const char *dot = strchr(cell, '.');
    return dot && dot[1] && !record_uuid(cell, uuid);
}

/* The type of the record for such a host; NULL: it is a name already. */
static const char *address_type(const char *host, size_t len)
{
    if (memchr(host, ':', len))
        return "AAAA";
    for (size_t i = 0; i < len; i++)
        if (host[i] != '.' && (host[i] < '0' || host[i] > '9'))
            return NULL;
    return "A";
}

struct printing {
    const char *cell, *end; /* end: "." when the name is whole */
    enum srv_form form;
    struct text *out;
};

static void print_node(const struct printing *to, const struct srv_node *node)
{
    const char *colon = strrchr(node->address, ':'), *host = node->address;
    const char *add = to->form == SRV_UPDATE ? "update add " : "";
    const char *in = to->form == SRV_UPDATE ? "" : "IN ";
    if (!colon)
        return;
    size_t len = (size_t)(colon - host);
    if (len > 2 && host[0] == '[') {
        host++;
        len -= 2;
    }
    const char *type = address_type(host, len);
    if (type && to->form == SRV_UPDATE)
        text_add(to->out, "update delete pactfs-%u.%s. %s\n", node->number, to->cell, type);
    if (type)
        text_add(to->out, "%spactfs-%u.%s%s %u %s%s %.*s\n", add, node->number, to->cell, to->end,
                 TTL, in, type, (int)len, host);
    text_add(to->out, "%s" SRV_SERVICE ".%s%s %u %sSRV 0 10 %s ", add, to->cell, to->end, TTL, in,
             colon + 1);
    if (type)
        text_add(to->out, "pactfs-%u.%s%s\n", node->number, to->cell, to->end);
    else
        text_add(to->out, "%.*s%s\n", (int)len, host, host[len - 1] == '.' ? "" : ".");
}

void srv_print(const char *cell, const struct srv_node *nodes, uint32_t count, enum srv_form form,
               struct text *out)
{
    struct printing to = {cell, srv_domain(cell) ? "." : "", form, out};
    if (form == SRV_UPDATE)
        text_add(out, "update delete " SRV_SERVICE ".%s. SRV\n", cell);
    for (uint32_t i = 0; i < count; i++)
        print_node(&to, &nodes[i]);
    if (form == SRV_UPDATE)
        text_add(out, "send\n");
}
