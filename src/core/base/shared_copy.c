/* SPDX-License-Identifier: MIT */
#include "core/base/shared_copy.h"

#include <stdlib.h>

#include "core/base/assert.h"

static void release(struct shared *shared)
{
    free(shared);
}

struct shared *shared_new(size_t len, uint8_t **data)
{
    struct shared *shared = allocated(malloc(sizeof *shared + len));
    *shared = (struct shared){.refs = 1, .release = release};
    *data = (uint8_t *)(shared + 1);
    return shared;
}

struct shared *shared_copy(struct bytes *bytes)
{
    uint8_t *at;
    struct shared *shared = shared_new(bytes->len, &at);
    *bytes = bytes_copy(&at, *bytes);
    return shared;
}

struct shared *shared_keep(struct shared *owner, struct bytes *bytes)
{
    return owner ? shared_ref(owner) : shared_copy(bytes);
}
