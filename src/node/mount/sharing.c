/* SPDX-License-Identifier: MIT
 *
 * sharing.c: see sharing.h.
 */
#include "node/mount/sharing.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/utsname.h>
#include <unistd.h>

#include "core/base/assert.h"
#include "core/client/transaction/editions.h"
#include "node/mount/mounting_private.h"

/* A program that is inside a deleted snapshot can read cached parts of it for so long. */
#define SNAPSHOT_KEEP_NS UINT64_C(10000000000)

/* Before 6.6 files are read through pages that all who have them open share (io/fuse/shared.c). */
static bool kernel_can(void)
{
    struct utsname name;
    char *at;
    if (uname(&name) != 0)
        return false;
    unsigned long major = strtoul(name.release, &at, 10);
    return major > 6 || (major == 6 && *at == '.' && strtoul(at + 1, NULL, 10) >= 6);
}

static void name_machine(struct mounting *mounting)
{
    gethostname(mounting->machine, sizeof mounting->machine - 1);
    if (!mounting->machine[0])
        snprintf(mounting->machine, sizeof mounting->machine, "localhost");
}

const char *sharing_closer(const struct mounting *mounting)
{
    bool closes = mounting->connection.contract.versions == VERSIONS_CLOSE;
    return closes && !mounting->transacting && !mounting->as_of &&
                   !mounting->connection.stack.editions
               ? mounting->machine
               : NULL;
}

void sharing_follow(struct mounting *mounting)
{
    const bool caches = mounting->connection.contract.page_cache;
    /* A transaction's mount, one of an earlier state, and a guest's have no leases. */
    if (!mounting->transacting && !mounting->as_of && !mounting->connection.guest)
        mount_cache_pages(mounting->mount, caches);
    mounting->snapshots.keep_ns = caches ? SNAPSHOT_KEEP_NS : 0;
    if (mounting->connection.stack.editions)
        editions_number(mounting->connection.stack.editions,
                        mounting->connection.contract.versions == VERSIONS_CLOSE);
    else
        mount_number_closes(mounting->mount, sharing_closer(mounting));
}

bool sharing_needs_editions(const struct mounting *mounting)
{
    return !mounting->transacting && !mounting->as_of &&
           mounting->connection.stack.options.volume.close_to_open;
}

bool sharing_begin(struct mounting *mounting)
{
    struct connection *connection = &mounting->connection;
    const struct contract *contract = &connection->contract;
    name_machine(mounting);
    if (sharing_needs_editions(mounting) && !kernel_can()) {
        snprintf(connection->error.text, sizeof connection->error.text,
                 "'%s' has close-to-open semantics (share = %s), for which this machine needs "
                 "Linux 6.6 or newer.",
                 connection->volume, contract_share_name(contract->share));
        return false;
    }
    return true;
}

struct asked_back {
    struct mounting *mounting;
    uint32_t count;
    uint64_t inos[];
};

static void held(void *ctx, uint64_t token)
{
    struct asked_back *back = ctx;
    mounting_recalled(back->mounting, back->inos, back->count, token);
    free(back);
}

void sharing_recalled(struct mounting *mounting, const uint64_t *inos, uint32_t count,
                      uint64_t token)
{
    struct asked_back *back = allocated(malloc(sizeof *back + sizeof *inos * count));
    *back = (struct asked_back){.mounting = mounting, .count = count};
    memcpy(back->inos, inos, sizeof *inos * count);
    editions_recalled(mounting->connection.stack.editions,
                      &(struct editions_asked){
                          .inos = inos, .count = count, .token = token, .done = held, .ctx = back});
}

void sharing_end(struct mounting *mounting, void (*next)(void *mounting))
{
    if (mounting->connection.stack.editions)
        editions_drain(mounting->connection.stack.editions, next, mounting);
    else
        next(mounting);
}
