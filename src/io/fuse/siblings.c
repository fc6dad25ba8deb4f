/* SPDX-License-Identifier: MIT
 *
 * siblings.c: see siblings.h.
 */
#include "core/client/refs.h"
#include "io/fuse/private.h"

void siblings_listed(const struct call *call, uint32_t count)
{
    const struct request *request = &call->request;
    struct read_order *order = &call->mount->read_order;
    if (!(request->op.flags & FS_READDIR_PLUS))
        return;
    if (request->op.offset == 0)
        read_order_relist(order, request->op.ino);
    for (uint32_t i = 0; i < count; i++)
        read_order_listed(order, request->op.ino, &request->result.entries[i]);
}

static bool has_pages(const struct mount *mount, uint64_t ino)
{
    const struct ref_note *note = agent_note(mount->agent, ino);
    return note && note->paged;
}

void siblings_read(struct mount *mount, uint64_t ino, uint64_t end)
{
    struct read_plan plan;
    read_order_plan(&mount->read_order, ino, end, &plan);
    uint64_t left = plan.count ? ahead_window_bytes(mount->ahead, plan.readers) : 0;
    for (uint32_t i = 0; i < plan.count && left; i++) {
        const struct planned_file *file = &plan.files[i];
        if (file->ino == ino)
            left = ahead_prefetch(mount->ahead, file, end, left);
        else if (!has_pages(mount, file->ino))
            left = ahead_prefetch(mount->ahead, file, 0, left);
    }
}

void siblings_opened(struct mount *mount, uint64_t ino)
{
    read_order_opened(&mount->read_order, ino);
    siblings_read(mount, ino, 0);
}
