/* SPDX-License-Identifier: MIT */
#include "core/base/shared_copy.h"

#include <stdlib.h>

#include "core/base/assert.h"

static void release(struct shared *shared)
{
    free(shared);
}

struct shared *shared_copy(struct bytes *bytes)
{
    struct shared *shared = allocated(malloc(sizeof *shared + bytes->len));
    *shared = (struct shared){1, release};
    if (bytes->len)
        memcpy(shared + 1, bytes->data, bytes->len);
    bytes->data = (const uint8_t *)(shared + 1);
    return shared;
}
