/* SPDX-License-Identifier: MIT
 *
 * parameters.c: see parameters.h.
 */
#include "csi/parameters.h"

#include <stdlib.h>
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

bool parameters_metadata(struct rpc *call, const Csi__CreateVolume *request, const char *key,
                         const char **out)
{
    *out = "";
    for (size_t i = 0; i < request->n_parameters; i++) {
        const Csi__Pair *one = request->parameters[i];
        if (parameter_is_ignored(one) && strcmp(one->key + strlen(IGNORED), key) == 0)
            *out = one->value;
    }
    return (strlen(*out) <= LABEL_VALUE_MAX && is_plain_text(*out)) ||
           rpc_fail(call, GRPC_INVALID_ARGUMENT,
                    "the parameter " IGNORED "%s is not a name of up to %u bytes", key,
                    LABEL_VALUE_MAX);
}

/* --- the root directory --- */

static const struct root_key {
    const char *key, *digits, *expected;
    uint32_t bit, most;
} root_keys[] = {
    {"uid", "0123456789", "a user's number, such as \"1000\"", FS_SET_UID, UINT32_MAX - 1},
    {"gid", "0123456789", "a group's number, such as \"1000\"", FS_SET_GID, UINT32_MAX - 1},
    {"mode", "01234567", "an octal mode, such as \"2770\"", FS_SET_MODE, 07777},
};

/* NULL: the parameter is not about the root. */
static const struct root_key *root_key_of(const Csi__Pair *parameter)
{
    for (size_t i = 0; i < sizeof root_keys / sizeof *root_keys; i++)
        if (strcmp(parameter->key, root_keys[i].key) == 0)
            return &root_keys[i];
    return NULL;
}

bool parameters_root(struct rpc *call, Csi__Pair *const *parameters, size_t count,
                     struct fs_op *out)
{
    *out = (struct fs_op){.code = FS_SETATTR, .ino = FS_ROOT_INO};
    for (size_t i = 0; i < count; i++) {
        const struct root_key *key = root_key_of(parameters[i]);
        const char *text = parameters[i]->value;
        if (!key)
            continue;
        const uint64_t number = strtoull(text, NULL, (int)strlen(key->digits));
        if (!text[0] || text[strspn(text, key->digits)] || number > key->most)
            return rpc_fail(call, GRPC_INVALID_ARGUMENT,
                            "the StorageClass's parameter '%s' must be %s, and not '%.80s'",
                            key->key, key->expected, text);
        uint32_t *field = key->bit == FS_SET_UID   ? &out->attr.uid
                          : key->bit == FS_SET_GID ? &out->attr.gid
                                                   : &out->attr.mode;
        *field = (uint32_t)number;
        out->set |= key->bit;
    }
    return true;
}

/* --- the contract --- */

static bool names_preset(const char *word)
{
    return strncasecmp(word + strspn(word, " \t"), "preset", strlen("preset")) == 0;
}

static bool is_purge(const Csi__Pair *parameter)
{
    return strcmp(parameter->key, "purge") == 0;
}

bool parameters_expendable(struct rpc *call, Csi__Pair *const *parameters, size_t count, bool *out)
{
    *out = false;
    for (size_t i = 0; i < count; i++) {
        if (is_purge(parameters[i]) && strcmp(parameters[i]->value, "when-full") != 0)
            return rpc_fail(
                call, GRPC_INVALID_ARGUMENT,
                "the StorageClass's parameter 'purge' must be when-full, and not '%.80s'",
                parameters[i]->value);
        *out |= is_purge(parameters[i]);
    }
    return true;
}

/* The parameters have no order, and a contract's preset comes first. */
static bool collect(struct rpc *call, Csi__Pair *const *parameters, size_t count,
                    const char **words)
{
    size_t used = 0;
    for (size_t i = 0; i < count; i++) {
        const Csi__Pair *one = parameters[i];
        if (parameter_is_ignored(one) || root_key_of(one) || is_purge(one))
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

/* --- the size --- */

/* Of which a size near `bytes` is a multiple. */
static uint64_t unit_for(uint64_t bytes)
{
    uint64_t unit = MIB;
    while (bytes / unit >= NUMBER_MOST)
        unit *= 1024;
    return unit;
}

uint64_t capacity_requested(uint64_t size, uint64_t remembered)
{
    const uint64_t least = size <= SIZE_LEAST ? size != 0 : size - unit_for(size) + 1;
    return remembered >= least && remembered <= size ? remembered : least;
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
    const uint64_t unit = unit_for(wanted);
    *bytes = (wanted + (range->least ? unit - 1 : 0)) / unit * unit;
    if (*bytes < SIZE_LEAST)
        *bytes = SIZE_LEAST;
    INVARIANT(*bytes % MIB == 0);
    return (*bytes <= SIZE_MOST && capacity_allows(range, *bytes)) ||
           rpc_fail(call, GRPC_OUT_OF_RANGE,
                    "a volume's size is a whole number of MiB from 64 MiB to 1 EiB, and none is "
                    "in the requested range");
}
