/* SPDX-License-Identifier: MIT
 *
 * upload.c: ranges of a draft become writes in a transaction. They do not overlap, so several are
 * in flight, in any order.
 */
#include <stdlib.h>

#include "core/base/assert.h"
#include "core/fs/version.h"
#include "io/cache/private.h"

#define PARTS_MOST 32u
#define BYTES_MOST (UINT64_C(4) * PIECE_SIZE)

struct part {
    struct upload *upload;
    struct env_job job;
    struct request request;
    uint64_t offset;
    size_t length;
    enum err err;
    uint8_t data[];
};

static void start_parts(struct upload *upload);

static void end_part(struct part *part, enum err err)
{
    struct upload *upload = part->upload;
    upload->parts--;
    upload->bytes -= part->length;
    upload->err = upload->err != OK ? upload->err : err;
    request_free(&part->request);
    free(part);
    start_parts(upload);
    if (upload->parts == 0)
        upload->done(upload, upload->err);
}

static void written(struct request *request)
{
    struct part *part = OWNER(request, struct part, request);
    cache_answered(part->upload->cache);
    if (request->err == OK && !fs_version_precedes(&request->result.attr, &part->upload->attr))
        part->upload->attr = request->result.attr;
    bool cut_short = request->err == OK && request->result.length != part->length;
    end_part(part, cut_short ? ERR_IO : request->err);
}

static void load(struct env_job *job)
{
    struct part *part = OWNER(job, struct part, job);
    part->err = draft_overlay(part->upload->draft, part->offset,
                              (struct env_iov){part->data, part->length});
}

static void loaded(struct env_job *job)
{
    struct part *part = OWNER(job, struct part, job);
    struct upload *upload = part->upload;
    struct fs_op op = upload->op;
    cache_job_done(upload->cache);
    if (part->err != OK) {
        end_part(part, ERR_IO);
        return;
    }
    op.offset = part->offset;
    op.length = part->length;
    op.value = (struct bytes){part->data, part->length};
    cache_ask(upload->cache, &part->request, &op, NULL, written);
}

static void start_parts(struct upload *upload)
{
    const struct ranges *ranges = upload->ranges;
    while (upload->err == OK && upload->parts < PARTS_MOST && upload->bytes < BYTES_MOST) {
        uint32_t i = ranges_find(ranges, upload->at);
        if (i == ranges->count)
            return;
        uint64_t from = ranges->all[i].from > upload->at ? ranges->all[i].from : upload->at;
        uint64_t boundary = (from / PIECE_SIZE + 1) * PIECE_SIZE;
        upload->at = ranges->all[i].to < boundary ? ranges->all[i].to : boundary;
        struct part *part = allocated(malloc(sizeof *part + (upload->at - from)));
        *part = (struct part){.upload = upload, .offset = from, .length = upload->at - from};
        upload->parts++;
        upload->bytes += part->length;
        cache_submit(upload->cache, &part->job, load, loaded);
    }
}

void upload_start(struct upload *upload)
{
    start_parts(upload);
    INVARIANT(upload->parts > 0);
}
