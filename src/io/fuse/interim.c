/* SPDX-License-Identifier: MIT
 *
 * interim.c: see interim.h.
 *
 * Invariants
 *   IM1  A request is read into a slot of the ledger, as resume.c requires (RS1, RS2).
 *   IM2  The ledger is recovered before the first reply, which would pass for the dead process's.
 *   IM3  A *fresh* request, which no process has begun, is cancelled as in the backlog. Any other
 *        is answered by the rules of interrupts.c, IN2 and IN3.
 *   IM4  A request that may have taken a lock, or that releases something, is *owed* after its
 *        reply: mount_resume still executes it.
 *   IM5  The root shows its last attributes and free space, as in any outage: umount(8) asks first.
 */
#include "io/fuse/interim.h"

#include <errno.h>
#include <poll.h>
#include <stdlib.h>
#include <unistd.h>

#include "core/base/assert.h"
#include "core/base/grow.h"
#include "io/fuse/private.h"

#define REQUESTS_MOST 16384u /* mount_resume maps each, and a process has 65,530 mappings */

struct waiting {
    uint64_t unique;
    uint64_t interrupted_ns; /* 0: it was not */
    uint32_t slot, opcode, who;
    bool fresh, owed;
};
static const struct hash_shape shape = {sizeof(uint64_t), sizeof(struct waiting)};

struct interim {
    int device;
    struct ledger *ledger;
    struct hash_table requests;
    uint32_t *slots, slot_count, slot_room; /* without a request */
};

static struct waiting *find(const struct interim *interim, uint64_t unique)
{
    return interim ? hash_find(&interim->requests, shape, &unique) : NULL;
}

static void add(struct interim *interim, const struct fuse_in_header *in, uint32_t slot, bool fresh)
{
    struct waiting *waiting = hash_add(&interim->requests, shape, &in->unique, NULL);
    *waiting = (struct waiting){
        .unique = in->unique, .slot = slot, .opcode = in->opcode, .who = in->pid, .fresh = fresh};
}

static void vacate(struct interim *interim, uint32_t slot)
{
    interim->slots = grow(interim->slots, interim->slot_count, &interim->slot_room, sizeof slot);
    interim->slots[interim->slot_count++] = slot;
}

struct interim *interim_new(int device, struct ledger *ledger)
{
    struct interim *interim = zalloc(sizeof *interim);
    *interim = (struct interim){.device = device, .ledger = ledger};
    for (uint32_t slot = 0; slot < ledger_facts(ledger)->buffers; slot++) {
        uint8_t *data = buffer_map_slot(ledger, slot);
        const struct fuse_in_header *in = (const void *)data;
        if (resume_is_unanswered(device, in) && !find(interim, in->unique)) {
            add(interim, in, slot, false);
            resume_repeat_interrupt(device, in->unique);
        }
        buffer_unmap_slot(data, BUFFER_SIZE);
    }
    const uint64_t doubt = ledger_in_doubt(ledger);
    ledger_recover(ledger, doubt && !find(interim, doubt)); /* IM2 */
    return interim;
}

/* --- reading --- */

static void note_interrupt(struct interim *interim, const struct fuse_in_header *in)
{
    struct waiting *waiting = find(interim, ((const struct fuse_interrupt_in *)(in + 1))->unique);
    if (waiting && !waiting->interrupted_ns)
        waiting->interrupted_ns = uv_hrtime();
}

/* IM1. False: the kernel has nothing. */
static bool read_one(struct interim *interim, uint8_t **data, uint32_t *slot)
{
    if (!*data) {
        *slot = interim->slot_count ? interim->slots[--interim->slot_count]
                                    : ledger_facts(interim->ledger)->buffers++;
        *data = buffer_map_slot(interim->ledger, *slot);
        buffer_populate(*data);
    }
    const struct fuse_in_header *in = (const void *)*data;
    const ssize_t got = read(interim->device, *data, BUFFER_SIZE);
    if (got < (ssize_t)sizeof *in)
        return false;
    if (in->opcode == FUSE_INTERRUPT) {
        note_interrupt(interim, in);
        return true;
    }
    if (wire_show_root(interim->device, in, ledger_facts(interim->ledger))) /* IM5 */
        return true;
    add(interim, in, *slot, true);
    buffer_unmap_slot(*data, (size_t)got);
    *data = NULL;
    return true;
}

static void read_all(struct interim *interim)
{
    struct pollfd device = {.fd = interim->device, .events = POLLIN};
    uint8_t *data = NULL;
    uint32_t slot = 0;
    if (poll(&device, 1, 0) <= 0)
        return;
    while (interim->requests.count < REQUESTS_MOST && read_one(interim, &data, &slot))
        ;
    if (!data)
        return;
    buffer_unmap_slot(data, 0);
    vacate(interim, slot);
}

/* --- answering --- */

/* IM4 */
static bool must_run(const struct waiting *waiting)
{
    switch (waiting->opcode) {
    case FUSE_FLUSH:
    case FUSE_RELEASE:
    case FUSE_RELEASEDIR:
        return true;
    case FUSE_SETLK:
    case FUSE_SETLKW:
        return !waiting->fresh;
    default:
        return false;
    }
}

/* IM3. The errno of its reply, or 0 if it waits. A killed program's FLUSH gets no interrupt. */
static int verdict(const struct waiting *waiting)
{
    if (waiting->owed || (!waiting->interrupted_ns && waiting->opcode != FUSE_FLUSH))
        return 0;
    if (waiting->fresh && !must_run(waiting))
        return interrupt_unbegun(waiting->opcode, waiting->who, waiting->interrupted_ns);
    return interrupt_verdict(waiting->who, waiting->interrupted_ns);
}

static void answer(struct interim *interim, struct waiting *waiting, int number)
{
    const uint64_t unique = waiting->unique;
    const struct fuse_out_header out = {.len = sizeof out, .error = -number, .unique = unique};
    INVARIANT(!waiting->owed && !ledger_in_doubt(interim->ledger)); /* IM2 */
    if (write(interim->device, &out, sizeof out) < 0 && errno != ENOENT)
        return;
    waiting->owed = must_run(waiting);
    if (waiting->owed)
        return;
    vacate(interim, waiting->slot);
    hash_remove(&interim->requests, shape, &unique);
}

void interim_serve(struct interim *interim)
{
    read_all(interim);
    for (uint32_t i = interim->requests.count; i-- > 0;) {
        struct waiting *waiting = (struct waiting *)interim->requests.entries + i;
        const int number = verdict(waiting);
        if (number)
            answer(interim, waiting, number);
    }
}

/* --- for mount_resume --- */

bool interim_is_fresh(const struct interim *interim, uint64_t unique)
{
    const struct waiting *waiting = find(interim, unique);
    return waiting && waiting->fresh;
}

bool interim_is_owed(const struct interim *interim, uint64_t unique)
{
    const struct waiting *waiting = find(interim, unique);
    return waiting && waiting->owed;
}

void interim_free(struct interim *interim)
{
    if (!interim)
        return;
    hash_free(&interim->requests);
    free(interim->slots);
    free(interim);
}
