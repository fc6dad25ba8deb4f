/* SPDX-License-Identifier: MIT
 *
 * way_dns.c: the cell's nodes by SRV records of its name. DNS is a hierarchy that every
 * organisation has, and the way that works between sites.
 */
#include <stdio.h>

#include "io/dns/dns.h"
#include "node/discovery/search.h"

static void found(void *ctx, const char *address, uint32_t ttl_s)
{
    way_found(ctx, address, ttl_s);
}

void way_dns(const struct way_question *question, struct way_answers *answers)
{
    char name[RECORD_NAME_MAX + sizeof SRV_SERVICE + 1];
    struct store_error error = {""};
    snprintf(name, sizeof name, SRV_SERVICE ".%s", question->cell);
    dns_find(&(struct dns_question){.name = name,
                                    .partial = !srv_domain(question->cell),
                                    .within_ms = WAY_MS,
                                    .stop = question->stop,
                                    .found = found,
                                    .ctx = answers},
             &error);
    way_asked(answers, name, error.text);
}
