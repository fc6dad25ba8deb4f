/* SPDX-License-Identifier: MIT
 *
 * request.c: see request.h.
 */
#include "core/replica/request.h"

#include <string.h>

#include "core/base/assert.h"
#include "core/chunk/share.h"
#include "core/replica/budget.h"

static void clear(struct request *request, size_t from)
{
    memset((uint8_t *)request + from, 0, offsetof(struct request, done) - from);
}

void request_begin(struct request *request)
{
    INVARIANT(request->stage == 0);
    if (!request->ready)
        ws_init(&request->ws);
    request->ready = true;
    clear(request, 0);
    request->budget = BUDGET_OF_REQUEST;
}

void request_again(struct request *request)
{
    request_end(request);
    clear(request, offsetof(struct request, err));
}

void request_end(struct request *request)
{
    INVARIANT(request->stage == 0);
    if (request->ready)
        ws_reset(&request->ws);
}

void request_free(struct request *request)
{
    INVARIANT(request->stage == 0 && request->layer_count == 0);
    if (request->ready)
        ws_free(&request->ws);
    request->ready = false;
}

void request_abandon(struct request *request)
{
    request->stage = request->layer_count = 0;
    chunk_share_free(request->share);
    request->share = NULL;
    request_free(request);
}

bool request_overran(const struct request *request)
{
    return request->err == ERR_LIMIT && budget_is_spent(request->budget, &request->ws);
}

void request_push(struct request *request, void *owner, void (*done)(struct request *request))
{
    INVARIANT(request->layer_count < REQUEST_LAYERS);
    request->layers[request->layer_count++] = (struct request_layer){owner, request->done};
    request->done = done;
}

void *request_pop(struct request *request)
{
    INVARIANT(request->layer_count > 0);
    const struct request_layer *layer = &request->layers[--request->layer_count];
    request->done = layer->done;
    return layer->owner;
}

void *request_owner(const struct request *request)
{
    INVARIANT(request->layer_count > 0);
    return request->layers[request->layer_count - 1].owner;
}
