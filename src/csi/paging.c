/* SPDX-License-Identifier: MIT
 *
 * paging.c: see paging.h.
 */
#include "csi/paging.h"

#include <string.h>

#include "core/base/assert.h"

#define TOKEN "after:"

bool paging_admit(struct rpc *call)
{
    const Csi__List *request = call->request;
    if (request->most < 0)
        return rpc_fail(call, GRPC_INVALID_ARGUMENT, "max_entries is negative");
    return !request->token[0] || strncmp(request->token, TOKEN, strlen(TOKEN)) == 0 ||
           rpc_fail(call, GRPC_ABORTED, "the starting_token is not valid; list from the beginning");
}

struct page paging_begin(struct rpc *call)
{
    const Csi__List *request = call->request;
    const size_t most = (size_t)request->most;
    INVARIANT(request->most >= 0);
    return (struct page){.after = request->token[0] ? request->token + strlen(TOKEN) : "",
                         .most = most && most < PAGE_ROWS_MAX ? most : PAGE_ROWS_MAX,
                         .next = rpc_text(call, "%s", "")};
}

bool paging_takes(struct rpc *call, struct page *page, const char *key)
{
    if (strcmp(key, page->after) <= 0)
        return false;
    if (page->count == page->most) {
        page->next = rpc_text(call, TOKEN "%s", page->after);
        return false;
    }
    page->after = key;
    page->count++;
    return true;
}
