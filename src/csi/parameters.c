/* SPDX-License-Identifier: MIT
 *
 * parameters.c: see parameters.h.
 */
#include "csi/parameters.h"

#include <string.h>

#include "core/base/assert.h"
#include "core/contract/pages.h"
#include "core/contract/size.h"
#include "core/contract/traits.h"

#define IGNORED     "csi.storage.k8s.io/"
#define MIB         (UINT64_C(1) << 20)
#define SIZE_LEAST  (64 * MIB)
#define NUMBER_MOST 999999999u /* a contract's size has nine digits and a unit */

bool parameters_check_name(struct rpc *call, size_t length)
{
    return rpc_needs(call, length > 0, "a name") &&
           (length <= CSI_NAME_MAX || rpc_fail(call, GRPC_INVALID_ARGUMENT,
                                               "the name is longer than %u bytes", CSI_NAME_MAX));
}

bool parameter_is_ignored(const Csi__Pair *parameter)
{
    return strncmp(parameter->key, IGNORED, strlen(IGNORED)) == 0;
}

static bool names_preset(const char *word)
{
    return strncasecmp(word + strspn(word, " \t"), "preset", strlen("preset")) == 0;
}

/* The parameters have no order, and a contract's preset comes first. */
static bool collect(struct rpc *call, Csi__Pair *const *parameters, size_t count,
                    const char **words)
{
    size_t used = 0;
    for (size_t i = 0; i < count; i++) {
        const Csi__Pair *one = parameters[i];
        if (parameter_is_ignored(one))
            continue;
        if (strchr(one->key, '=') || strlen(one->key) + strlen(one->value) > CONTRACT_PRINT_MAX)
            return rpc_fail(call, GRPC_INVALID_ARGUMENT,
                            "the parameter '%.80s' is too long, or its key contains '='", one->key);
        const char *word = rpc_text(call, "%s=%s", one->key, one->value);
        const size_t place = names_preset(word) ? 0 : used;
        words[used++] = words[place];
        words[place] = word;
    }
    return true;
}

bool parameters_contract(struct rpc *call, Csi__Pair *const *parameters, size_t count,
                         struct contract *out)
{
    const char **words = ARENA_ARRAY(&call->arena, const char *, count + 1);
    struct contract_fault fault;
    if (!collect(call, parameters, count, words))
        return false;
    if (contract_compose_new(PRESET_STRONG, (struct bytes){NULL, 0}, words, out, &fault) != OK)
        return rpc_fail(call, GRPC_INVALID_ARGUMENT, "the StorageClass's parameters: %s",
                        fault.text);
    if (out->size_bytes)
        return rpc_fail(call, GRPC_INVALID_ARGUMENT,
                        "the claim gives the size; remove the StorageClass's parameter 'size'");
    if (!contract_traits(out)->replicated)
        return rpc_fail(call, GRPC_INVALID_ARGUMENT,
                        "preset = local is for one machine without a cell; use preset = strong");
    return !contract_traits(out)->byzantine ||
           rpc_fail(call, GRPC_INVALID_ARGUMENT,
                    "only its owner's key can mount a Byzantine fault-tolerant volume, and the "
                    "driver does not distribute keys; choose another preset");
}

bool contracts_match(const struct contract *a, const struct contract *b)
{
    char texts[2][CONTRACT_PRINT_MAX];
    struct contract resized = *b;
    resized.size_bytes = a->size_bytes;
    contract_print(a, texts[0], sizeof texts[0]);
    contract_print(&resized, texts[1], sizeof texts[1]);
    return strcmp(texts[0], texts[1]) == 0;
}

bool capacity_allows(const Csi__Capacity *range, uint64_t bytes)
{
    if (!range || bytes == 0)
        return !range || range->most == 0;
    return bytes >= (uint64_t)range->least && (!range->most || bytes <= (uint64_t)range->most);
}

bool capacity_choose(struct rpc *call, const Csi__Capacity *range, uint64_t *bytes)
{
    *bytes = 0;
    if (!range || (!range->least && !range->most))
        return true;
    if (range->least < 0 || range->most < 0 || (range->most && range->most < range->least))
        return rpc_fail(call, GRPC_INVALID_ARGUMENT,
                        "the capacity is negative, or its limit is below the required size");
    const uint64_t wanted = (uint64_t)(range->least ? range->least : range->most);
    uint64_t unit = MIB;
    while (wanted / unit >= NUMBER_MOST)
        unit *= 1024;
    *bytes = (wanted + (range->least ? unit - 1 : 0)) / unit * unit;
    if (*bytes < SIZE_LEAST)
        *bytes = SIZE_LEAST;
    INVARIANT(*bytes % MIB == 0);
    return (*bytes <= SIZE_MOST && capacity_allows(range, *bytes)) ||
           rpc_fail(call, GRPC_OUT_OF_RANGE,
                    "a volume's size is a whole number of MiB from 64 MiB to 1 EiB, and none is "
                    "in the requested range");
}
