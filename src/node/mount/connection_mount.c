/* SPDX-License-Identifier: MIT
 *
 * connection_mount.c: see connection_mount.h. The connection can be part of any struct, so this
 * file must not know struct mounting.
 */
#include "node/mount/connection_mount.h"

#include <unistd.h>

#include "core/client/journal/restart.h"
#include "core/contract/lock_gap.h"
#include "core/contract/programs.h"
#include "core/contract/traits.h"

void connection_mount_space(void *ctx, struct env_space *out)
{
    const struct connection *connection = ctx;
    if (!connection->stack.remote || !remote_space(connection->stack.remote, out))
        *out = connection->space;
}

static bool has_quotas(void *ctx)
{
    const struct connection *connection = ctx;
    return connection->stack.remote && remote_has_quotas(connection->stack.remote);
}

static void give_up(void *ctx)
{
    connection_give_up(ctx);
}

static void replied(void *ctx, uint64_t token)
{
    const struct connection *connection = ctx;
    if (connection->stack.remote)
        remote_replied(connection->stack.remote, token);
}

static void keep(void *ctx, const struct fs_op *write)
{
    const struct connection *connection = ctx;
    if (!connection->stack.remote || !remote_keep(connection->stack.remote, write, 0))
        connection_say(connection, "a page that a program had changed in a mapping is lost: it "
                                   "cannot be kept in the home");
}

static bool stalled(void *ctx)
{
    return connection_stalled(ctx);
}

static const char *lock_gap(void *ctx)
{
    return contract_lock_gap(&((const struct connection *)ctx)->contract);
}

static bool merges(void *ctx)
{
    const struct contract *contract = &((const struct connection *)ctx)->contract;
    return contract->apart || contract_is_lazy(contract);
}

static bool is_multi_site(void *ctx)
{
    return contract_is_lazy(&((const struct connection *)ctx)->contract);
}

static enum mount_rights rights(void *ctx)
{
    const struct connection *connection = ctx;
    if (connection->squashed)
        return RIGHTS_SQUASHED;
    return connection->limited ? RIGHTS_LIMITED : RIGHTS_FULL;
}

struct mount_options connection_mount_options(struct connection *connection)
{
    return (struct mount_options){.fsname = connection->volume,
                                  .guards_programs =
                                      contract_guards_programs(&connection->contract),
                                  .share = connection->contract.share,
                                  .spin_us = UINT32_MAX,
                                  .allow_other = geteuid() == 0,
                                  .untrusted = connection->guest,
                                  .space = connection_mount_space,
                                  .has_quotas = has_quotas,
                                  .stalled = stalled,
                                  .give_up = give_up,
                                  .merges = merges,
                                  .is_multi_site = is_multi_site,
                                  .rights = connection->restricted ? rights : NULL,
                                  .keep = keep,
                                  .replied = replied,
                                  .lock_gap = lock_gap,
                                  .ctx = connection};
}
