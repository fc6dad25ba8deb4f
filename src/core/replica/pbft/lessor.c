/* SPDX-License-Identifier: MIT
 *
 * lessor.c: see lessor.h.
 */
#include "core/replica/pbft/lessor.h"

#include "core/base/assert.h"
#include "core/base/mutants_byzantine.h"

void lessor_restarted(struct lessor *lessor, uint64_t now_ns)
{
    INVARIANT(lessor->all_end_ns == 0);
    if (!MUTANT(read_leases_forgotten))
        lessor->all_end_ns = lessor->executes_from_ns = now_ns + READ_LEASE_NS;
}

void lessor_transfer_begins(struct lessor *lessor)
{
    INVARIANT(lessor->answers_from_ns <= lessor->all_end_ns);
    if (!MUTANT(transfer_passes_leases))
        lessor->answers_from_ns = lessor->all_end_ns;
}

bool lessor_may_answer(const struct lessor *lessor, uint64_t now_ns)
{
    return now_ns >= lessor->answers_from_ns;
}

uint64_t lessor_promise(struct lessor *lessor, uint64_t now_ns)
{
    return lessor->all_end_ns = now_ns + READ_LEASE_NS;
}

bool lessor_has_no_earlier_promises(const struct lessor *lessor, uint64_t now_ns)
{
    return now_ns >= lessor->executes_from_ns;
}

/* False: another inode's lease has the place. */
static bool grant(struct lessor *lessor, uint64_t ino, const struct message *request,
                  uint64_t now_ns)
{
    struct read_lease *lease = &lessor->leases[ino % LESSOR_INODES];
    INVARIANT(request->session != 0);
    if (lease->until_ns <= now_ns)
        *lease = (struct read_lease){.ino = ino, .session = request->session};
    if (lease->ino != ino)
        return false;
    if (lease->session != request->session)
        lease->session = 0;
    if (lease->serial < request->serial)
        lease->serial = request->serial;
    lessor->all_end_ns = lease->until_ns = now_ns + READ_LEASE_NS;
    return true;
}

bool lessor_grant(struct lessor *lessor, const struct message *request,
                  const struct fs_result *result, uint64_t now_ns)
{
    const struct fs_op *op = &request->request.op;
    INVARIANT(lessor->all_end_ns <= now_ns + READ_LEASE_NS);
    if (!request->request.caches || !read_lease_covers(op) || now_ns < lessor->grants_from_ns)
        return false;
    return grant(lessor, op->ino, request, now_ns) &&
           (!result->attr.ino || grant(lessor, result->attr.ino, request, now_ns));
}

/* QL2 */
static bool is_returned(const struct read_lease *lease, const struct message *request,
                        const struct fs_result *result)
{
    uint64_t inos[READ_LEASE_RETURNED];
    INVARIANT(!request || request->session != 0);
    if (!request || request->session != lease->session)
        return false;
    if (request->serial <= lease->serial && !MUTANT(old_change_passes_lease))
        return false;
    read_lease_returned(&request->request.op, result, inos);
    for (uint32_t i = 0; i < READ_LEASE_RETURNED; i++)
        if (inos[i] == lease->ino)
            return true;
    return false;
}

bool lessor_may_write(struct lessor *lessor, const struct write_set *writes,
                      const struct message *request, const struct fs_result *result,
                      uint64_t now_ns)
{
    if (!lessor_has_no_earlier_promises(lessor, now_ns))
        return false;
    for (size_t i = 0; i < writes->count && !MUTANT(read_leases_ignored); i++) {
        struct object_key key = writes->items[i].key;
        const struct read_lease *lease = &lessor->leases[key.ino % LESSOR_INODES];
        bool is_read = key.kind == OBJECT_INODE || key.kind == OBJECT_DIRENT;
        if (!is_read || lease->ino != key.ino || lease->until_ns <= now_ns ||
            is_returned(lease, request, result))
            continue;
        INVARIANT(lease->until_ns <= lessor->all_end_ns); /* QG3 relies on it */
        lessor->grants_from_ns = now_ns + LESSOR_REST_NS;
        return false;
    }
    return true;
}
