/* SPDX-License-Identifier: MIT
 *
 * capability.c: see capability.h.
 */
#include "csi/capability.h"

#include <string.h>

#include "core/base/assert.h"
#include "core/base/line.h"
#include "core/contract/size.h"
#include "io/cache/disk.h"

enum { MODE_FIRST = 1, MODE_ONE_READER = 2, MODE_MANY_READERS = 3, MODE_LAST = 7 };

enum { FLAG_RO, FLAG_NOEXEC, FLAG_SYNC, FLAG_DIRSYNC, FLAG_SYNCFS, FLAG_NOTIFY, FLAGS_PASSED };
/* The others hold in any case. */
static const char *const known[] = {"ro", "noexec",   "sync",   "dirsync", "syncfs", "notify",
                                    "rw", "defaults", "nosuid", "nodev",   "noatime"};
#define KNOWN (sizeof known / sizeof *known)

struct flags {
    bool given[KNOWN];
    bool has_cache;
    uint64_t cache_bytes;
};

static bool take_flag(struct rpc *call, const char *word, struct flags *flags)
{
    static const char cache[] = "cache=";
    for (size_t i = 0; i < KNOWN; i++)
        if (strcmp(word, known[i]) == 0) {
            flags->given[i] = true;
            return true;
        }
    if (strncmp(word, cache, strlen(cache)) != 0)
        return rpc_fail(call, GRPC_INVALID_ARGUMENT,
                        "PactFS has no mount option '%.80s'; it has ro, noexec, nosuid, nodev, "
                        "noatime, sync, dirsync, syncfs, notify and cache=SIZE",
                        word);
    const char *size = word + strlen(cache);
    flags->has_cache = true;
    flags->cache_bytes = 0;
    return strcmp(size, "0") == 0 ||
           (size_parse(size, &flags->cache_bytes) && flags->cache_bytes >= DISK_LIMIT_LEAST) ||
           rpc_fail(call, GRPC_INVALID_ARGUMENT,
                    "the mount option '%.80s' needs a size of at least 8M, such as 20G, or 0",
                    word);
}

static bool take_flags(struct rpc *call, const Csi__FileAccess *files, struct flags *flags)
{
    for (size_t i = 0; i < files->n_flags; i++) {
        char *rest = arena_copy(&call->arena, files->flags[i], strlen(files->flags[i]));
        for (const char *word; (word = strsep(&rest, ", "));)
            if (word[0] && !take_flag(call, word, flags))
                return false;
    }
    return true;
}

static bool check_kind(struct rpc *call, const Csi__Capability *given)
{
    if (given->block)
        return rpc_fail(call, GRPC_INVALID_ARGUMENT,
                        "PactFS has no block volumes; use volumeMode: Filesystem");
    if (!given->files || !given->mode)
        return rpc_needs(call, false, given->files ? "an access mode" : "an access type");
    if (given->mode->value < MODE_FIRST || given->mode->value > MODE_LAST)
        return rpc_fail(call, GRPC_INVALID_ARGUMENT, "the access mode %d is unknown",
                        (int)given->mode->value);
    const char *type = given->files->type;
    return !type[0] || strcmp(type, "pactfs") == 0 || strcmp(type, "fuse.pactfs") == 0 ||
           rpc_fail(call, GRPC_INVALID_ARGUMENT,
                    "a PactFS volume cannot have the file system type '%.80s'; leave fsType out",
                    type);
}

static bool is_for_readers(const Csi__Capability *given)
{
    return given->mode->value == MODE_ONE_READER || given->mode->value == MODE_MANY_READERS;
}

bool capability_read(struct rpc *call, const Csi__Capability *given, struct capability *out)
{
    struct flags flags = {.has_cache = false};
    struct line line = {.buf = out->flags, .size = sizeof out->flags};
    char size[SIZE_TEXT_MAX];
    *out = (struct capability){.flags = ""};
    if (!given)
        return rpc_needs(call, false, "volume_capability");
    if (!check_kind(call, given) || !take_flags(call, given->files, &flags))
        return false;
    out->noexec = flags.given[FLAG_NOEXEC];
    out->sync = flags.given[FLAG_SYNC];
    out->dirsync = flags.given[FLAG_DIRSYNC];
    out->read_only = flags.given[FLAG_RO];
    out->for_readers = is_for_readers(given);
    for (size_t i = 0; i < FLAGS_PASSED; i++)
        if (flags.given[i])
            line_add(&line, ",%s", known[i]);
    if (flags.has_cache)
        line_add(&line, ",cache=%s", flags.cache_bytes ? size_print(flags.cache_bytes, size) : "0");
    INVARIANT(strlen(out->flags) + 1 < sizeof out->flags);
    return true;
}

bool capabilities_check(struct rpc *call, Csi__Capability *const *given, size_t count)
{
    struct capability unused;
    for (size_t i = 0; i < count; i++)
        if (!capability_read(call, given[i], &unused))
            return false;
    return rpc_needs(call, count > 0, "volume_capabilities");
}

bool capabilities_are_mixed(Csi__Capability *const *given, size_t count)
{
    size_t readers = 0;
    for (size_t i = 0; i < count; i++)
        readers += is_for_readers(given[i]);
    return readers > 0 && readers < count;
}
