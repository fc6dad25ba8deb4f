/* SPDX-License-Identifier: MIT
 *
 * etcd_proxy.c: CONNECT requests, which any local user can send.
 */
#include <stdlib.h>

#include "core/base/assert.h"
#include "fuzz.h"
#include "io/etcd/proxy.h"

#define CREDENTIALS "ZXRjZDp4"

static const char sample[] =
    "CONNECT 192.0.2.1:4702 HTTP/1.1\r\nProxy-Authorization: Basic " CREDENTIALS "\r\n\r\n";

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    char target[RECORD_ADDR_MAX];
    char *request = allocated(strndup(size ? (const char *)data : "", size));
    if (etcd_proxy_parse(request, CREDENTIALS, target))
        INVARIANT(strstr(request, CREDENTIALS) && strstr(request, target) && strchr(target, ':'));
    else
        INVARIANT(strcmp(request, sample) != 0);
    free(request);
    return 0;
}

size_t fuzz_seed(unsigned number, uint8_t *out)
{
    memcpy(out, sample, sizeof sample);
    return number == 0 ? sizeof sample - 1 : 0;
}
