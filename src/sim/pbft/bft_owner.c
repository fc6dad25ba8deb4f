/* SPDX-License-Identifier: MIT
 *
 * bft_owner.c: with the option `owner`, the volume's owner works beside the clients. It rotates its
 * key again and again, while a thief keeps a session with the first one, and the registry shows the
 * last node only the first record. It also reads pinned states, as backups do.
 *
 * Invariants
 *   revocation  In the end no correct replica answers the thief.
 *   backup      A pinned state gives the same listing each time, or is gone.
 */
#include <stdlib.h>
#include <string.h>

#include "core/base/assert.h"
#include "core/client/moment.h"
#include "sim/pbft/bft.h"
#include "sim/signer.h"

#define MS        UINT64_C(1000000)
#define ROTATIONS 3u
#define ROTATE_NS (4000 * MS)
#define READ_NS   (150 * MS)
#define READS     8u /* of one pinned state */
#define SETTLE_NS (10000 * MS)
#define OWNER_KEY 1000u /* and up: numbers of the keys after rotations */

struct bft_owner {
    struct bft *bft;
    struct bft_client thief, reader;
    struct env_timer rotation, turn;
    struct charter charter;
    uint8_t record[CHARTER_AMENDED_BYTES];
    struct bytes newest;
    bool ending;

    struct moment moment;
    struct request request;
    uint64_t pins, listing;
    uint32_t reads; /* of this state */
    uint32_t compared;
};

static void start_timer(struct bft_owner *owner, struct env_timer *timer, uint64_t ns)
{
    struct env *env = bft_env(owner->bft);
    if (!owner->ending)
        env->ops->timer_start(env, timer, ns);
}

/* --- keys --- */

static struct signer *key_after(const struct bft *bft, uint32_t rotations)
{
    return sim_signer_new(bft->world, rotations ? OWNER_KEY + rotations : 0);
}

static bool is_deceived(const struct bft_node *node)
{
    return node->number - BFT_FIRST == node->bft->node_count - 1;
}

struct bytes bft_charter_for(const struct bft_node *node)
{
    const struct bft *bft = node->bft;
    return bft->owner && !is_deceived(node) ? bft->owner->newest : bft->record_bytes;
}

static void rotate(struct env_timer *timer)
{
    struct bft_owner *owner = OWNER(timer, struct bft_owner, rotation);
    struct bft *bft = owner->bft;
    struct charter *charter = &owner->charter;
    struct signer *old = key_after(bft, charter->epoch), *next = key_after(bft, ++charter->epoch);
    const bool rotated = charter_rotate(charter, old, bft->identity.uuid, next->key);
    INVARIANT(rotated);
    owner->newest = charter_amend(next, bft->record_bytes, charter, owner->record);
    run_say(bft_run(bft), "owner", "rotates its key");
    for (uint32_t i = 0; i < bft->node_count; i++)
        if (!is_deceived(&bft->nodes[i]))
            bft_node_end(&bft->nodes[i]); /* as a node does for each amendment */
    for (uint32_t i = 0; i < bft->client_count; i++)
        stack_amend(&bft->clients[i].stack, charter, next);
    stack_amend(&owner->reader.stack, charter, next);
    free(old);
    free(next);
    if (charter->epoch < ROTATIONS)
        start_timer(owner, timer, ROTATE_NS);
}

/* --- backups --- */

static void moment_answered(void *ctx, enum err err)
{
    struct bft_owner *owner = ctx;
    if (err != OK)
        owner->reads = READS;
    start_timer(owner, &owner->turn, READ_NS);
}

static uint64_t digest_of(const struct fs_result *result)
{
    uint64_t digest = result->entry_count;
    for (uint32_t i = 0; i < result->entry_count; i++) {
        const struct fs_attr *attr = &result->entries[i].attr;
        digest = digest * 1000003 + attr->ino + attr->size + (uint64_t)attr->ctime;
    }
    return digest;
}

static void listed(struct request *request)
{
    struct bft_owner *owner = request->ctx;
    const enum err err = request->err;
    const uint64_t listing = err == OK ? digest_of(&request->result) : owner->listing;
    request_end(request);
    if (err != OK && err != ERR_SNAPSHOT_GONE)
        run_broken(bft_run(owner->bft), "backup", "a listing fails with %s", err_name(err));
    if (owner->reads++ && listing != owner->listing)
        run_broken(bft_run(owner->bft), "backup", "a pinned state has changed");
    owner->compared += err == OK && owner->reads > 1;
    owner->listing = listing;
    moment_answered(owner, err);
}

static void list(struct bft_owner *owner)
{
    struct executor *executor = &owner->moment.executor;
    struct request *request = &owner->request;
    request_begin(request);
    request->op = (struct fs_op){.code = FS_SEEK,
                                 .flags = FS_SEEK_CHANGES,
                                 .changes.kind = OBJECT_INODE,
                                 .cred.checked = true};
    request->done = listed;
    request->ctx = owner;
    if (executor->ops->execute(executor, request))
        listed(request);
}

/* It never releases a state, so the replicas also have to make space for new ones. */
static void take_turn(struct env_timer *timer)
{
    struct bft_owner *owner = OWNER(timer, struct bft_owner, turn);
    if (owner->pins && owner->reads < READS) {
        list(owner);
        return;
    }
    moment_free(&owner->moment);
    moment_init(&owner->moment, remote_executor(owner->reader.stack.remote), ++owner->pins);
    owner->reads = 0;
    moment_begin_state(&owner->moment, UINT64_MAX, moment_answered, owner);
}

/* --- beginning and ending --- */

void bft_owner_begin(struct bft *bft)
{
    struct bft_owner *owner = bft->owner = zalloc(sizeof *owner);
    owner->bft = bft;
    owner->charter = bft->charter;
    owner->newest = bft->record_bytes;
    owner->rotation.fire = rotate;
    owner->turn.fire = take_turn;
    bft_client_begin(bft, &owner->thief, bft->client_count);
    bft_client_begin(bft, &owner->reader, bft->client_count + 1);
    start_timer(owner, &owner->rotation, ROTATE_NS);
    start_timer(owner, &owner->turn, READ_NS);
}

static void let_pass(struct bft *bft, uint64_t ns)
{
    struct run *run = bft_run(bft);
    const uint64_t end = sim_now(run->sim) + ns;
    while (sim_now(run->sim) < end && !run->result->broken && sim_step(run->sim))
        for (uint32_t i = 0; i < bft->node_count; i++)
            bft_node_stepped(&bft->nodes[i]);
}

void bft_owner_stop(struct bft *bft)
{
    if (bft->owner)
        bft->owner->ending = true;
}

/* The thief's client asks by itself, to renew its session. */
void bft_owner_inspect(struct bft *bft)
{
    struct bft_owner *owner = bft->owner;
    let_pass(bft, SETTLE_NS);
    const uint64_t answers = owner->thief.correct_answers;
    let_pass(bft, SETTLE_NS);
    run_say(bft_run(bft), "owner", "has rotated %u times, and compared %u listings",
            owner->charter.epoch, owner->compared);
    if (owner->charter.epoch && owner->thief.correct_answers != answers)
        run_broken(bft_run(bft), "revocation", "a correct replica answers a revoked key");
}

void bft_owner_end(struct bft *bft)
{
    struct bft_owner *owner = bft->owner;
    struct env *env = bft_env(bft);
    if (!owner)
        return;
    env->ops->timer_stop(env, &owner->rotation);
    env->ops->timer_stop(env, &owner->turn);
    bft_client_end(&owner->thief);
    bft_client_end(&owner->reader);
    request_abandon(&owner->request);
    request_abandon(&owner->moment.request);
    free(owner);
}
