/* SPDX-License-Identifier: MIT
 *
 * notifying.c: see notifying.h.
 */
#include "node/mount/notifying.h"

#include "core/client/session/closes.h"
#include "core/contract/traits.h"
#include "io/os/mountinfo.h"
#include "node/mount/mounting_private.h"

static bool has_flag(const struct mounting *mounting, const char *flag)
{
    return mounting->options->flags && mount_option(mounting->options->flags, flag);
}

bool notifying_is_asked(const struct mounting *mounting)
{
    return has_flag(mounting, MOUNT_NOTIFY);
}

static void closed(void *ctx, uint64_t ino)
{
    const struct connection *connection = ctx;
    remote_closed(connection->stack.remote, ino);
}

enum err notifying_prepare(struct mounting *mounting, struct mount_options *options)
{
    struct connection *connection = &mounting->connection;
    if (options->shared && !options->read_only)
        options->closed = closed;
    if (!notifying_is_asked(mounting))
        return OK;
    if (connection->guest)
        return err_say(&connection->error, ERR_NOTSUP,
                       "a guest of the cell gets no events. Join the cell, or leave notify out.");
    if (options->read_only || has_flag(mounting, "ro"))
        return err_say(&connection->error, ERR_NOTSUP,
                       "Linux raises no events on a read-only file system. Leave notify out; or "
                       "mount the current state writable, and give programs a read-only bind "
                       "mount of it.");
    options->feed = connection->stack.remote;
    return contract_offers(&connection->contract, FEATURE_WATCH, connection->volume,
                           &connection->error);
}

void notifying_begin(struct mounting *mounting)
{
    if (mounting->options->inherited)
        remote_closed(mounting->connection.stack.remote, 0);
    mount_notify(mounting->mount);
}

enum err notifying_state(struct mounting *mounting)
{
    struct connection *connection = &mounting->connection;
    const enum err err = mount_notify_state(mounting->mount);
    if (err == OK || mounting->options->inherited || copy_host_alone(mounting))
        return OK;
    if (err == ERR_AGAIN)
        return err;
    return err_say(&connection->error, err, "'%s' cannot raise inotify events: %s.",
                   connection->volume, mount_notify_problem(mounting->mount));
}
