/* SPDX-License-Identifier: MIT
 *
 * order.c: lines of the control socket. What is refused has a sentence; what is understood is
 * whole.
 */
#include "node/local/order.h"

#include <string.h>

#include "core/base/assert.h"
#include "fuzz.h"
#include "io/control/refusal.h"

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    struct order request;
    json_t *refusal = order_parse((const char *)data, size, &request);

    if (refusal) {
        INVARIANT(refusal_code(refusal) == ERR_USAGE || refusal_code(refusal) == ERR_DECODE);
        INVARIANT(json_string_length(json_object_get(refusal, "error")) > 0);
        json_decref(refusal);
        return 0;
    }
    INVARIANT((unsigned)request.name < ORDER_COUNT);
    INVARIANT((request.dir != NULL) == (request.name == ORDER_MOUNT));
    INVARIANT(!request.dir || request.dir[0] == '/');
    INVARIANT((request.message != NULL) == (request.name == ORDER_READ));
    order_free(&request);
    return 0;
}

size_t fuzz_seed(unsigned number, uint8_t *out)
{
    static const char *const lines[] = {
        "{\"request\":\"status\"}",
        "{\"request\":\"stop\"}",
        "{\"request\":\"read\",\"message\":\"UEZTVwIA\"}",
        "{\"request\":\"mount\",\"dir\":\"/mnt/\\u00e9\"}",
        "{\"request\":\"mount\",\"dir\":7,\"more\":[1,2.5e3,null,true,{\"a\":[]}]}",
        "{\"dir\":\"mnt\",\"request\":\"mount\"}",
        "[{}]",
    };

    if (number >= sizeof lines / sizeof lines[0])
        return 0;
    memcpy(out, lines[number], strlen(lines[number]));
    return strlen(lines[number]);
}
