/* SPDX-License-Identifier: MIT
 *
 * hoard_read.c: see hoard_read.h. Each step returns true if the read has ended.
 */
#include "core/client/offline/hoard_read.h"

#include <stdlib.h>

#include "core/base/assert.h"
#include "core/client/offline/apart_open.h"
#include "core/client/offline/apart_private.h"
#include "core/fs/version.h"

struct hoard_read {
    struct apart_agent *agent;
    struct request *request;
    struct request lookup;
    uint64_t leased_until; /* on the monotonic clock */
};

static bool execute_as_usual(struct apart_agent *a, struct request *request)
{
    struct executor *executor = apart_executor(a);
    return executor->ops->execute(executor, request);
}

/* HR2 */
static bool hoard_is_current(const struct apart_agent *a, uint64_t ino)
{
    return a->state == APART_TOGETHER && !a->parting && !a->stopped && apart_copy_suffices(a) &&
           !follower_has_own(store_last_stamp(a->options.store)) &&
           !remote_owes_inode(a->options.remote, ino);
}

static void end(struct hoard_read *read)
{
    request_pop(read->request);
    request_free(&read->lookup);
    free(read);
}

/* HR3 */
static bool fall_back(struct hoard_read *read)
{
    struct apart_agent *a = read->agent;
    struct request *request = read->request;
    end(read);
    request_again(request);
    return execute_as_usual(a, request);
}

/* HR1 */
static bool check_version(struct hoard_read *read)
{
    struct request *request = read->request;
    const struct fs_attr *current = &read->lookup.result.attr, *found = &request->result.attr;
    if (request->err != OK || !hoard_is_current(read->agent, request->op.ino) ||
        found->ino != current->ino || fs_version_tag(found) != fs_version_tag(current) ||
        !fs_same_contents(found, current))
        return fall_back(read);
    uint64_t now = apart_now(read->agent);
    request->result.attr = *current;
    open_tell(read->agent, request);
    request->keep_ns = read->leased_until > now ? read->leased_until - now : 0;
    end(read);
    return true;
}

static void hoard_done(struct request *request)
{
    if (check_version(request_owner(request)))
        request->done(request);
}

static bool read_hoard(struct hoard_read *read)
{
    struct apart_agent *a = read->agent;
    if (read->lookup.err != OK || !hoard_is_current(a, read->request->op.ino))
        return fall_back(read);
    read->leased_until = apart_now(a) + read->lookup.keep_ns;
    return replica_execute(a->replica, read->request) && check_version(read);
}

static void lookup_done(struct request *lookup)
{
    struct hoard_read *read = OWNER(lookup, struct hoard_read, lookup);
    struct request *request = read->request;
    if (read_hoard(read))
        request->done(request);
}

bool hoard_execute(struct apart_agent *a, struct request *request)
{
    const struct fs_op *op = &request->op;
    if (op->code != FS_READ || op->txn || op->flags || !hoard_is_current(a, op->ino) ||
        open_is_old(a, request))
        return execute_as_usual(a, request);
    struct hoard_read *read = zalloc(sizeof *read);
    read->agent = a;
    read->request = request;
    request_push(request, read, hoard_done);
    request_begin(&read->lookup);
    read->lookup.op = (struct fs_op){.code = FS_GETATTR, .ino = op->ino, .cred = op->cred};
    read->lookup.done = lookup_done;
    return execute_as_usual(a, &read->lookup) && read_hoard(read);
}
