/* SPDX-License-Identifier: MIT
 *
 * pages.c: see pages.h.
 */
#include "core/contract/pages.h"

#include <stdio.h>

#include "core/base/assert.h"
#include "core/contract/rules.h"
#include "core/contract/traits.h"

size_t contract_print_portable(const struct contract *contract, char *buf, size_t size)
{
    struct contract plain = *contract;
    const bool writes_back =
        contract_traits(contract)->byzantine && contract->cache == CACHE_WRITE_BACK;
    plain.page_cache = false;
    if (writes_back)
        plain.cache = CACHE_INVALIDATE;
    const size_t used = contract_print(&plain, buf, size);
    if (!contract->page_cache && !writes_back)
        return used;
    INVARIANT(size - used > sizeof WRITE_BACK_LINE && !(contract->page_cache && writes_back));
    return used + (size_t)snprintf(buf + used, size - used, "%s\n",
                                   writes_back ? WRITE_BACK_LINE : PAGES_LINE);
}

/* All programs of a machine share its pages, so they must all see the newest version of a file. */
const char *contract_pages_obstacle(const struct contract *c)
{
    const struct scheme *scheme = scheme_of(c);
    if (!scheme->column[KEY_PAGES].legal)
        return scheme->column[KEY_PAGES].reason;
    if (contract_has_tokens(c))
        return "a client sees its own changes before the replicas have ordered them";
    if (c->access == ACCESS_REMOTE && !contract_reads_alone(c) && !contract_traits(c)->independent)
        return "clients have no leases (access = remote)";
    if (c->cache == CACHE_EXPIRE)
        return "cache = expire uses the page cache by itself";
    if (c->share == SHARE_IMMUTABLE)
        return "finished files of share = immutable are always cached";
    if (c->share != SHARE_UNIX || c->apart)
        return "an open file can keep an older version, unless share = unix and offline = no";
    return NULL;
}
