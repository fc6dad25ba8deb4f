/* SPDX-License-Identifier: MIT
 *
 * time_slices.c: distant clients share a directory without waiting for recalls.
 *
 * Linux precedes each CREATE with about four reads of the directory, which a mount cannot tell from
 * stat(2). They must show other clients' changes, so without a lease each is a round trip. Instead,
 * the first of them brings a *time slice*: an exclusive lease with all names, which is recalled in
 * the same reply. The client writes back what its programs do, and returns the lease unasked as
 * soon as they pause (client/cache/slices.c). So the next client usually needs no recall.
 *
 * Invariants
 *   SL1  A slice is an exclusive lease whose recall is under way: write_back.c applies unchanged.
 *   SL2  A change that was answered in a slice is made before the slice is returned. So its reply
 *        need not revoke the directory.
 *   SL3  No slice overtakes a parked call that wants the directory. This replaces H5 of
 *        client_leases.c. A call that has to wait twice pauses the slices.
 *   SL4  A session gets a slice only if its changes since the last one pay for sending the names,
 *        and for the queue of writers. Any other reader pauses the slices for a few round trips.
 *   SL5  Clients nearer than DISTANT_NS get none: their reads are cheaper than a handover.
 */
#include "core/replica/clients/time_slices.h"

#include "core/replica/clients/extras.h"
#include "core/replica/clients/private.h"

#define DISTANT_NS       UINT64_C(800000)
#define SWITCHES_LEAST   2u
#define NAMES_MAX        3072u
#define NAMES_PER_CHANGE 1024u
#define SHORT_QUEUE      3u /* writers */
#define PAUSE_TRIPS      2u

bool time_slices_is_shared(const struct clients *c, uint64_t ino)
{
    const struct shared_directory *dir = &c->leases.shared[ino % SHARED_DIRECTORIES];
    return dir->ino == ino && dir->switches >= SWITCHES_LEAST &&
           now_ns(c) - dir->switched_ns < c->timing.failover;
}

static struct shared_directory *find_shared(struct clients *c, uint64_t ino)
{
    return time_slices_is_shared(c, ino) ? &c->leases.shared[ino % SHARED_DIRECTORIES] : NULL;
}

/* The session's record, or else the one that has been idle longest. */
static struct shared_writer *place_of(struct shared_directory *dir, uint64_t session)
{
    struct shared_writer *oldest = dir->writers;
    for (struct shared_writer *writer = oldest; writer < dir->writers + SHARED_WRITERS; writer++) {
        if (writer->session == session)
            return writer;
        if (writer->changed_ns < oldest->changed_ns)
            oldest = writer;
    }
    return oldest;
}

/* --- recognising a shared directory --- */

static void note_writer(const struct call *call, uint64_t ino)
{
    struct clients *c = call->clients;
    struct shared_directory *dir = &c->leases.shared[ino % SHARED_DIRECTORIES];
    const uint64_t now = now_ns(c);
    if (dir->ino != ino && time_slices_is_shared(c, dir->ino))
        return;
    if (dir->ino != ino)
        *dir = (struct shared_directory){.ino = ino, .last_writer = call->session};
    if (dir->last_writer != call->session) {
        dir->switches = now - dir->switched_ns < c->timing.failover ? dir->switches + 1 : 1;
        dir->switched_ns = now;
        dir->last_writer = call->session;
    }
    struct shared_writer *writer = place_of(dir, call->session);
    const uint32_t changes = writer->session == call->session ? writer->changes : 0;
    *writer = (struct shared_writer){call->session, now, changes + 1};
    dir->round_trip_ns =
        call->round_trip_ns < c->timing.heartbeat ? call->round_trip_ns : c->timing.heartbeat;
}

void time_slices_note_change(const struct call *call)
{
    const struct fs_op *op = &call->request.op;
    if (!call->able || call->round_trip_ns < DISTANT_NS) /* SL5 */
        return;
    if (op->code == FS_MKNOD || op->code == FS_MKDIR || op->code == FS_SYMLINK ||
        op->code == FS_UNLINK || op->code == FS_RMDIR || op->code == FS_RENAME)
        note_writer(call, op->ino);
    if (op->code == FS_LINK || (op->code == FS_RENAME && op->ino2 != op->ino))
        note_writer(call, op->ino2);
}

/* --- fairness --- */

static void pause_for(const struct clients *c, struct shared_directory *dir, uint64_t ns)
{
    if (dir->paused_until < now_ns(c) + ns)
        dir->paused_until = now_ns(c) + ns;
}

/* SL3. A call that needs two directories might never find both free. */
void time_slices_note_wait(const struct call *call, uint64_t ino)
{
    struct clients *c = call->clients;
    struct shared_directory *dir = find_shared(c, ino);
    if (dir && call->lease_waits)
        pause_for(c, dir, c->timing.heartbeat);
}

/* SL3. Calls that came later than the one at hand are in `resuming`. */
static bool is_awaited(const struct clients *c, uint64_t ino)
{
    for (const struct call *call = c->parked.first; call; call = call->wait_next)
        for (uint32_t i = 0; i < call->want_count; i++)
            if (call->wants[i]->ino == ino)
                return true;
    return false;
}

/* SL4 */
static bool pays(const struct clients *c, const struct shared_directory *dir, uint32_t changes,
                 uint64_t names)
{
    uint32_t busy = 0;
    for (uint32_t i = 0; i < SHARED_WRITERS; i++)
        busy +=
            dir->writers[i].session && now_ns(c) - dir->writers[i].changed_ns < c->timing.heartbeat;
    return names < NAMES_MAX &&
           changes > names / NAMES_PER_CHANGE + (busy > SHORT_QUEUE ? busy : 0);
}

/* --- granting --- */

static bool grant_slice(struct call *call, struct session *session, uint64_t ino)
{
    struct extras extras = {.call = call, .session = session};
    struct buckets names;
    if (extras_conflict(&extras, ino, true) || !extras_prepare_exclusive(&extras))
        return false;
    struct grant *grant = extras_add_inode(&extras, ino, true);
    if (!grant)
        return false;
    if (extras_read_names(call, (struct tree_position){ino, 0}, NAMES_MAX, &names))
        (void)extras_add_names(&extras, &names); /* without them the slice passes unused */
    grant_used(grant);
    grant->sliced = true;
    extras_attach(&extras)->recall = client_leases_ask_in_reply(call->clients, grant);
    INVARIANT(grant->exclusive && grant->number && extras.exclusive_count == 1); /* SL1 */
    return true;
}

bool time_slice_supply(struct call *call, struct session *session)
{
    struct clients *c = call->clients;
    const struct request *request = &call->request;
    struct shared_directory *dir = find_shared(c, request->op.ino);
    struct inode inode;
    if (!dir && request->op.code == FS_LOOKUP && request->err == OK)
        dir = find_shared(c, request->result.attr.ino);
    if (!dir || call->change || !extras_read_directory(call, dir->ino, &inode))
        return false;
    struct shared_writer *writer = place_of(dir, session->id);
    if (writer->session != session->id || !pays(c, dir, writer->changes, inode.entries))
        pause_for(c, dir, PAUSE_TRIPS * dir->round_trip_ns); /* SL4 */
    else if (now_ns(c) >= dir->paused_until && !is_awaited(c, dir->ino) &&
             grant_slice(call, session, dir->ino))
        writer->changes = 0;
    return true;
}
