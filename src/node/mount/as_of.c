/* SPDX-License-Identifier: MIT
 *
 * as_of.c: see as_of.h.
 */
#include "node/mount/as_of.h"

#include <stdio.h>
#include <stdlib.h>

#include "core/base/assert.h"
#include "core/contract/traits.h"
#include "node/mount/mounting_private.h"
#include "node/mount/time_text.h"

struct as_of {
    struct moment moment, first; /* first: only to know since when there is something */
};

struct executor *as_of_executor(struct as_of *as_of)
{
    return &as_of->moment.executor;
}

/* --- beginning --- */

/* The earliest state is known, or none. */
static void explained(void *ctx, enum err err)
{
    struct mounting *mounting = ctx;
    const struct as_of *as_of = mounting->as_of;
    char then[TIME_TEXT_MAX], since[TIME_TEXT_MAX], *text = mounting->connection.error.text;
    size_t size = sizeof mounting->connection.error.text;
    time_print(mounting->options->at_ns, then);
    if (mounting->stopping)
        return;
    if (mounting->options->at_name && contract_is_lazy(&mounting->connection.contract))
        snprintf(text, size,
                 "the replica of '%s' that answers has not received the snapshot '%s'. Try again "
                 "when the replicas have synchronised.",
                 mounting->connection.volume, mounting->options->at_name);
    else if (mounting->options->at_name)
        snprintf(text, size,
                 "the primary of '%s' does not have all of the snapshot '%s'. Make another replica "
                 "the primary: pactfs volume move %s NODE",
                 mounting->connection.volume, mounting->options->at_name,
                 mounting->connection.volume);
    else if (mounting->connection.contract.versions == VERSIONS_NONE)
        snprintf(text, size,
                 "the volume '%s' keeps no earlier versions (versions = none). Turn them on with: "
                 "pactfs volume set %s 'versions=write(7d)'",
                 mounting->connection.volume, mounting->connection.volume);
    else if (err == OK)
        snprintf(text, size, "the volume '%s' has no versions from %s; the earliest are from %s.",
                 mounting->connection.volume, then,
                 time_print(moment_wall_ns(&as_of->first), since));
    else
        snprintf(text, size, "the volume '%s' has no versions from %s.",
                 mounting->connection.volume, then);
    mounting_fail(mounting);
}

static void lost(void *ctx, enum err err)
{
    (void)ctx;
    (void)err;
    journal("the new primary has no versions from this mount's time: programs get errors from now "
            "on; unmount it");
}

static void begun(void *ctx, enum err err)
{
    struct mounting *mounting = ctx;
    struct as_of *as_of = mounting->as_of;
    if (mounting->stopping)
        return;
    if (err == ERR_SNAPSHOT_GONE) {
        moment_begin(&as_of->first, 0, explained, mounting);
        return;
    }
    if (err != OK) {
        snprintf(mounting->connection.error.text, sizeof mounting->connection.error.text,
                 "the earlier state of the volume '%s' cannot be read: %s.",
                 mounting->connection.volume, err_text(err));
        mounting_fail(mounting);
        return;
    }
    mounting_mount(mounting, NULL);
}

void as_of_begin(struct mounting *mounting)
{
    struct as_of *as_of = zalloc(sizeof *as_of);
    struct env *env = mounting->connection.env;
    struct executor *remote = remote_executor(mounting->connection.stack.remote);
    mounting->as_of = as_of;
    moment_init(&as_of->moment, remote, env->ops->random(env) | 1);
    moment_init(&as_of->first, remote, env->ops->random(env) | 1);
    as_of->moment.gone = lost;
    uint64_t at_ns = mounting->options->at_ns, state = mounting->options->at_state;
    if (contract_offers(&mounting->connection.contract,
                        state ? FEATURE_SNAPSHOTS : FEATURE_VERSIONS, mounting->connection.volume,
                        &mounting->connection.error) != OK) {
        mounting_fail(mounting);
        return;
    }
    if (state)
        moment_begin_snapshot(&as_of->moment, state, begun, mounting);
    else
        moment_begin_state(&as_of->moment, stamp_time(at_ns), begun, mounting);
}

/* --- the end --- */

void as_of_stop(struct mounting *mounting)
{
    const struct as_of *as_of = mounting->as_of;
    if (as_of && (as_of->moment.asking || as_of->first.asking))
        remote_give_up(mounting->connection.stack.remote);
}

void as_of_free(struct as_of *as_of)
{
    if (!as_of)
        return;
    moment_free(&as_of->moment);
    moment_free(&as_of->first);
    free(as_of);
}
