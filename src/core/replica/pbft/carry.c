/* SPDX-License-Identifier: MIT
 *
 * carry.c: the batch that was decided is carried out, item by item, in the five phases that every
 * scheme has (execute.h): but what others take from clock and chance is the batch's here.
 *
 * Law
 *   BE1  Each record has the head with it. After a crash a replica goes on with the item behind the
 *        last that took effect, and comes to the same.
 *   BE2  Stamps follow from the batch's time and the stamp before; numbers of inodes from how many
 *        items there were before.
 *   BE3  `chain` covers all that was ever written. A leader says what it has; so a replica that has
 *        something else finds out with the next batch.
 *   BE4  With each answer that comes into the volume, some go that no client can ask for any more:
 *        of the next behind it, in the order of their keys and round and round, those that are too
 *        old. So there are never many more than clients that were there lately have.
 */
#include "core/base/stamp.h"
#include "core/replica/budget.h"
#include "core/replica/lineage.h"
#include "core/replica/pbft/private.h"
#include "core/store/write_set.h"

#define HEAD_BYTES (8u + 4u + 8u + 8u + 4u + SIGN_DIGEST)
#define AGAIN_NS   UINT64_C(20000000)
#define TIDY_MOST  64u /* inodes without a name that go behind one batch */
#define DROPPED    4u  /* answers that are looked at with each that comes */

/* --- the head --- */

static struct bytes head_encode(const struct head *head, uint8_t into[HEAD_BYTES])
{
    struct cursor c = cursor_over(into, HEAD_BYTES);
    put_u64(&c, head->height);
    put_u32(&c, head->done);
    put_u64(&c, head->number);
    put_u64(&c, (uint64_t)head->time);
    put_u32(&c, head->proposer);
    put_bytes(&c, head->chain, SIGN_DIGEST);
    INVARIANT(!c.bad && cursor_left(&c) == 0);
    return (struct bytes){into, HEAD_BYTES};
}

enum err head_load(struct byzantine *b)
{
    struct object_version version;
    enum err err = store_get(b->store, HEAD_KEY, STAMP_MAX, &version);
    if (err || !version.present)
        return err ? err : ERR_NOENT;
    if (version.value.len != HEAD_BYTES)
        return ERR_CORRUPT;
    struct cursor c = cursor_over(version.value.data, version.value.len);
    b->head.height = get_u64(&c);
    b->head.done = get_u32(&c);
    b->head.number = get_u64(&c);
    b->head.time = (int64_t)get_u64(&c);
    b->head.proposer = get_u32(&c);
    memcpy(b->head.chain, get_bytes(&c, SIGN_DIGEST), SIGN_DIGEST);
    return b->head.proposer < b->charter.count ? OK : ERR_CORRUPT;
}

/* BE2 */
static struct stamp next_stamp(const struct byzantine *b, int64_t time)
{
    struct stamp last = store_last_stamp(b->store);
    uint64_t at = stamp_time((uint64_t)time);
    return (struct stamp){.time = at > last.time ? at : last.time + 1};
}

static void put_head(struct workspace *ws, const struct head *head)
{
    uint8_t bytes[HEAD_BYTES] = {0};
    ws_put(ws, HEAD_KEY, head_encode(head, bytes));
}

static enum err found_record(struct request *request)
{
    struct byzantine *b = request->ctx;
    put_head(&request->ws, &b->head);
    return OK;
}

enum err head_found(struct byzantine *b)
{
    struct request request = {0};
    b->head = (struct head){.time = b->charter.created};
    memcpy(b->head.chain, b->volume, sizeof b->volume);
    request_begin(&request);
    request.op.code = FS_FORMAT;
    request.op.ino = request.op.new_ino = FS_ROOT_INO;
    request.op.mode = 0755;
    request.op.now = b->charter.created;
    request.op.cred = (struct fs_cred){b->charter.uid, b->charter.gid, .checked = true};
    request.commit_at = next_stamp(b, b->charter.created);
    request.record = found_record;
    request.ctx = b;
    replica_stop_waiting(b->replica, 0, ERR_NOSPC); /* there is nothing that could be cleaned */
    bool finished = replica_execute(b->replica, &request);
    INVARIANT(finished); /* an empty volume has nothing to wait for */
    enum err err = request.err;
    request_free(&request);
    return err;
}

/* --- answers that are in the volume: BA4 --- */

static struct object_key answer_key(const struct message *asked)
{
    return (struct object_key){OBJECT_ORPHAN, ANSWER_INO, asked->session << 8 | asked->slot};
}

enum err kept_answer(struct byzantine *b, const struct message *asked, struct arena *arena,
                     struct kept_reply *out)
{
    struct object_version version;
    *out = (struct kept_reply){0};
    enum err err = store_get(b->store, answer_key(asked), STAMP_MAX, &version);
    if (err || !version.present)
        return err ? err : ERR_NOENT;
    struct bytes copy = {arena_copy(arena, version.value.data, version.value.len),
                         version.value.len};
    return wire_kept_reply(copy, arena, &out->serial, &out->err, &out->result);
}

void kept_serial(struct byzantine *b, const struct message *asked, uint64_t *serial)
{
    struct kept_reply kept;
    struct arena arena;
    arena_init(&arena);
    *serial = kept_answer(b, asked, &arena, &kept) == OK ? kept.serial : 0;
    arena_free(&arena);
}

/* --- execution --- */

static void go_on(struct byzantine *b);

static void item_again(struct env_timer *timer)
{
    struct byzantine *b = OWNER(timer, struct byzantine, carrying.again);
    go_on(b);
}

/* BA5: the machine lacks something. The same item again, from what is in the store. */
static void stand_still(struct byzantine *b, enum err err)
{
    struct carrying *c = &b->carrying;
    if (err == ERR_FAILED || err == ERR_IO || err == ERR_INDEX) {
        give_up(b, err);
        return;
    }
    if (err == ERR_CORRUPT) {
        copy_begin(b, "data is unreadable on this replica");
        return;
    }
    head_load(b);
    locks_forget(b);
    c->again.fire = item_again;
    b->env->ops->timer_start(b->env, &c->again, AGAIN_NS);
}

/* The head as it is behind this item: the last one ends the batch, unless it tidies. */
static void advance(struct byzantine *b, bool ends)
{
    struct carrying *c = &b->carrying;
    struct head *next = &c->next;
    next->done = c->at + 1;
    if (!ends)
        return;
    next->height = c->batch.height;
    next->done = 0;
    next->number += c->batch.count;
    next->time = c->batch.time;
    next->proposer = c->batch.proposer;
}

static bool is_last(const struct carrying *c)
{
    return c->at + 1 == c->batch.count && !c->batch.tidies;
}

/* BE3 */
static void link_chain(struct byzantine *b, struct workspace *ws)
{
    struct write_set writes = ws_write_set(ws);
    struct carrying *c = &b->carrying;
    struct bytes *pieces = ARENA_ARRAY(&c->arena, struct bytes, 2 * writes.count + 1);
    uint32_t count = 0;
    pieces[count++] = (struct bytes){c->next.chain, SIGN_DIGEST};
    for (size_t i = 0; i < writes.count; i++) {
        const struct write *write = &writes.items[i];
        uint8_t *head = arena_alloc(&c->arena, 32);
        struct cursor out = cursor_over(head, 32);
        put_u8(&out, (uint8_t)write->action);
        put_u8(&out, write->key.kind);
        put_u64(&out, write->key.ino);
        put_u64(&out, write->key.sub);
        put_u32(&out, write->first_page);
        put_u32(&out, write->pages);
        pieces[count++] = (struct bytes){head, 32 - cursor_left(&out)};
        pieces[count++] = write->value;
    }
    uint8_t chain[SIGN_DIGEST];
    b->options.signer->ops->digest(b->options.signer, pieces, count, chain);
    memcpy(c->next.chain, chain, SIGN_DIGEST);
}

/* The next answers behind those of the client that is being answered, of anybody. */
struct old_answers {
    uint64_t session; /* of that client: its own stay */
    uint64_t before;  /* they were given to letters that are older */
    struct arena *arena;
    struct object_key keys[DROPPED];
    uint32_t count, seen;
};

static bool look_how_old(void *ctx, const struct object_key *key,
                         const struct object_version *version)
{
    struct old_answers *old = ctx;
    struct kept_reply kept;
    bool read =
        wire_kept_reply(version->value, old->arena, &kept.serial, &kept.err, &kept.result) == OK;
    if (read && kept.serial < old->before && key->sub >> 8 != old->session)
        old->keys[old->count++] = *key;
    return ++old->seen < DROPPED;
}

/* BE4 */
static void drop_old_answers(struct byzantine *b, struct workspace *ws)
{
    struct carrying *c = &b->carrying;
    uint64_t now = (uint64_t)c->batch.time / 1000, first = c->asked.session << 8;
    struct old_answers old = {.session = c->asked.session,
                              .before = now > LETTER_KNOWN ? now - LETTER_KNOWN : 0,
                              .arena = &c->arena};
    if (MUTANT(answers_for_ever))
        return;
    enum err err = store_scan(b->store, OBJECT_ORPHAN, ANSWER_INO, first + 256, UINT64_MAX,
                              STAMP_MAX, look_how_old, &old);
    if (!err && old.seen < DROPPED && first)
        store_scan(b->store, OBJECT_ORPHAN, ANSWER_INO, 0, first - 1, STAMP_MAX, look_how_old,
                   &old);
    for (uint32_t i = 0; i < old.count; i++)
        ws_delete(ws, old.keys[i]);
}

static void put_answer(struct byzantine *b, struct workspace *ws, enum err err,
                       const struct fs_result *result)
{
    struct carrying *c = &b->carrying;
    ws_put(ws, answer_key(&c->asked), wire_keep_reply(c->asked.serial, err, result, &c->arena));
    drop_old_answers(b, ws);
}

/* What each record of a batch has: BE1. */
static enum err put_progress(struct byzantine *b, struct workspace *ws)
{
    put_head(ws, &b->carrying.next);
    return timelines_record(b, ws);
}

static enum err commit_progress(struct byzantine *b, struct workspace *ws)
{
    uint64_t lsn;
    enum err err = put_progress(b, ws);
    struct write_set writes = ws_write_set(ws);
    return err ? err
               : store_commit(b->store, &writes, next_stamp(b, b->carrying.batch.time), true, &lsn);
}

/* Before each commit of the item. */
static enum err record(struct request *request)
{
    struct byzantine *b = OWNER(request, struct byzantine, carrying.request);
    struct carrying *c = &b->carrying;
    const enum lease_verb verb = c->tidying ? LEASE_NONE : lease_verb_of(&c->asked);
    struct write_set writes = ws_write_set(&request->ws);
    if (verb == LEASE_BUNDLE) /* WS3 of write_leases.h */
        writes.count = 0;
    if (!lessor_may_write(&b->lessor, &writes, c->tidying ? NULL : &c->asked, &request->result,
                          now_ns(b)))
        return ERR_AGAIN;
    enum err err = verb == LEASE_TAKE ? write_leases_take(b, request) : OK;
    if (err)
        return err;
    link_chain(b, &request->ws);
    if (c->tidying) {
        if (!request->result.again)
            c->next.done = c->batch.count + ++c->tidied;
    } else if (!request->result.again) {
        put_answer(b, &request->ws, OK, &request->result);
        advance(b, is_last(c));
    }
    return put_progress(b, &request->ws);
}

/* What the operation has not written itself: an answer that failed or changed nothing, a lock, the
 * end of a batch. `answer`: to the item; NULL: it is not kept. */
static enum err commit_alone(struct byzantine *b, enum err *answer)
{
    struct carrying *c = &b->carrying;
    struct workspace ws;
    ws_init(&ws);
    if (answer && !*answer && c->asked.request.op.code == FS_LOCK) {
        *answer = locks_change(b, &c->asked, &ws);
        link_chain(b, &ws);
    }
    if (answer)
        put_answer(b, &ws, *answer, &c->request.result);
    enum err failed = commit_progress(b, &ws);
    ws_free(&ws);
    return failed;
}

static void tell_client(struct byzantine *b, const struct saying *what)
{
    struct saying saying = *what;
    struct item *item = pool_find(b, saying.asked);
    if (!item)
        return;
    for (uint32_t i = 0; i < ASKERS; i++) {
        saying.to = item->askers[i].from;
        saying.question = item->askers[i].question;
        saying.whole = item->askers[i].whole;
        answer(b, &saying);
    }
    pool_done(b, item);
}

static void tell_overrun(struct byzantine *b)
{
    const struct item *item = pool_find(b, &b->carrying.asked);
    char machine[RM_MACHINE_NAME] = "";
    if (item && b->options.machine)
        b->options.machine(b->options.ctx, item->askers[0].from, machine);
    tell_node(b, BUDGET_REFUSAL, fs_code_name(b->carrying.request.op.code),
              machine[0] ? machine : "unknown");
}

static bool is_own_trouble(enum err err)
{
    switch (err) {
    case ERR_NOSPC:
        return !MUTANT(own_full_disk_answered);
    case ERR_NOMEM:
    case ERR_LIMIT:
    case ERR_AGAIN:
    case ERR_IO:
    case ERR_CORRUPT:
    case ERR_INDEX:
    case ERR_FAILED:
        return true;
    default:
        return false;
    }
}

/* Write leases are in the item's way. False: it has to be executed again. The record is outside the
 * chain, because a restart compares that with the batch's until the first item is done. */
static bool contest(struct byzantine *b)
{
    struct workspace ws;
    ws_init(&ws);
    const enum lease_step step = write_leases_contest(b, &b->carrying.use, &ws);
    enum err err = step == LEASES_WAIT ? ERR_AGAIN : OK;
    if (step == LEASES_NOTICE || step == LEASES_BREAK)
        err = commit_progress(b, &ws);
    ws_free(&ws);
    if (err == OK && step != LEASES_BREAK)
        return true;
    request_end(&b->carrying.request);
    stand_still(b, err ? err : ERR_AGAIN);
    return false;
}

/* The item is over, but for what of it is not in the volume yet. False: it has to be again. */
static bool conclude(struct byzantine *b, bool reads)
{
    struct carrying *c = &b->carrying;
    struct request *request = &c->request;
    enum err err = request->err, failed = c->asked.request.op.code == FS_LOCK ? locks_ready(b) : OK;
    const bool blocked = err == ERR_AGAIN && c->use.blockers;
    if (!failed && blocked && !contest(b))
        return false;
    if (failed || (is_own_trouble(err) && !c->denied && !blocked && !request_overran(request))) {
        request_end(request);
        stand_still(b, failed ? failed : err);
        return false;
    }
    bool committed = stamp_compare(request->stamp, STAMP_ZERO) != 0 && err == OK;
    bool last = is_last(c), unkept = MUTANT(failure_unkept) && err != OK;
    if (!committed) {
        advance(b, last);
        if (!reads || last)
            failed = commit_alone(b, !reads && !unkept ? &err : NULL);
    }
    if (failed) {
        request_end(request);
        stand_still(b, failed);
        return false;
    }
    struct saying saying = {
        .asked = &c->asked, .err = err, .result = &request->result, .use = &c->use};
    if (!err && request->into)
        saying.data = (struct bytes){request->into, request->result.length};
    if (!err && reads && c->asked.request.op.code == FS_LOCK)
        locks_test(b, &c->asked, c->batch.time, &request->result);
    b->head = c->next;
    if (request_overran(request))
        tell_overrun(b);
    tell_client(b, &saying);
    locks_tell(b);
    request_end(request);
    c->at++;
    return true;
}

static void executed(struct request *request)
{
    struct byzantine *b = OWNER(request, struct byzantine, carrying.request);
    if (conclude(b, letter_only_reads(&b->carrying.asked.request.op)))
        go_on(b);
}

/* An item without an effect: it cannot be read, or was carried out before. */
static bool skip(struct byzantine *b)
{
    struct carrying *c = &b->carrying;
    bool last = is_last(c);
    advance(b, last);
    enum err err = last ? commit_alone(b, NULL) : OK;
    if (err) {
        stand_still(b, err);
        return false;
    }
    b->head = c->next;
    c->at++;
    return true;
}

/* LT4 of letter.h: what the client asked for has not happened, and never will; it is told what time
 * it is. Nothing is kept of that. */
static bool come_late(struct byzantine *b)
{
    struct carrying *c = &b->carrying;
    uint64_t now = (uint64_t)c->batch.time / 1000;
    c->request.err = ERR_UNSURE;
    c->request.result.last_serial = letter_is_forgotten(c->asked.serial, now) ? 0 : now;
    return conclude(b, true);
}

static bool is_timely(const struct carrying *c)
{
    return letter_is_timely(c->asked.serial, (uint64_t)c->batch.time / 1000) ||
           MUTANT(letter_for_ever);
}

/* All replicas must take the same steps, and refuse the same items. */
static void set_budget(struct request *request, const struct batch *batch)
{
    request->budget = batch->budgeted ? BUDGET_OF_AGREED : BUDGET_NONE;
    request->trim_max = batch->budgeted ? FS_TRIM_MAX : TRIM_UNBUDGETED;
}

static bool do_letter(struct byzantine *b, struct bytes bytes)
{
    struct carrying *c = &b->carrying;
    struct request *request = &c->request;
    uint64_t serial = 0;
    if (letter_open(b, bytes, &c->arena, &c->asked) != OK)
        return skip(b);
    bool reads = letter_only_reads(&c->asked.request.op);
    kept_serial(b, &c->asked, &serial);
    if (!reads && serial >= c->asked.serial)
        return skip(b);
    request_begin(request);
    c->use = (struct lease_use){.asked = &c->asked, .batch = &c->batch};
    request->ctx = &c->use;
    if (!reads && !is_timely(c))
        return come_late(b);
    take_operation(request, &c->asked, &c->arena);
    request->op.now = c->batch.time;
    if (MUTANT(own_time_taken))
        request->op.now = (int64_t)b->env->ops->wall_ns(b->env);
    request->op.new_ino =
        fs_takes_number(&request->op) ? b->head.number + c->at + FS_ROOT_INO + 1 : 0;
    request->commit_at = next_stamp(b, c->batch.time);
    set_budget(request, &c->batch);
    request->record = record;
    request->done = executed;
    c->denied = false;
    if (pinned_takes(&request->op))
        return pinned_execute(b, c->asked.session, request) && conclude(b, reads);
    if (letter_lists_orphans(&request->op)) {
        orphans_list(b, request, &c->arena);
        return conclude(b, reads);
    }
    request->err = may_ask(&c->asked.request.op);
    const bool of_lease = write_leases_prepare(request, &c->use);
    c->denied =
        !request->err && c->batch.full && !reads && !of_lease && !gives_space(&c->asked.request.op);
    if (c->denied)
        request->err = ERR_NOSPC; /* BR1 of room.c */
    if (request->err || letter_renews(&c->asked.request.op) || replica_execute(b->replica, request))
        return conclude(b, reads);
    return false;
}

bool proof_stands(const struct byzantine *b, const struct object_version *proof)
{
    struct vote what;
    return proof->present &&
           (!b->charter.epoch || proof_names(&b->voters, proof->value, &what) != CHARTER_NOBODY);
}

static bool do_proof(struct byzantine *b, struct bytes bytes)
{
    struct carrying *c = &b->carrying;
    struct object_version before;
    struct vote what;
    struct workspace ws;
    uint32_t member = proof_names(&b->voters, bytes, &what);
    struct object_key key = {OBJECT_ORPHAN, LIAR_INO, member};
    if (member == CHARTER_NOBODY || store_get(b->store, key, STAMP_MAX, &before) != OK ||
        proof_stands(b, &before))
        return skip(b);
    bool last = is_last(c);
    ws_init(&ws);
    ws_put(&ws, key, bytes);
    link_chain(b, &ws);
    advance(b, last);
    enum err err = commit_progress(b, &ws);
    ws_free(&ws);
    if (err) {
        stand_still(b, err);
        return false;
    }
    tell_node(b, "node %u is faulty: %s at %" PRIu64, b->charter.members[member].node,
              proof_text(&what), what.height);
    b->liars |= 1u << member;
    b->head = c->next;
    c->at++;
    return true;
}

void liars_load(struct byzantine *b)
{
    struct object_version proof;
    b->liars = 0;
    for (uint32_t i = 0; i < b->charter.count; i++)
        if (store_get(b->store, (struct object_key){OBJECT_ORPHAN, LIAR_INO, i}, STAMP_MAX,
                      &proof) == OK &&
            proof_stands(b, &proof))
            b->liars |= 1u << i;
}

/* --- inodes without a name --- */

struct due {
    struct byzantine *b;
    uint64_t from, found;
    int64_t time;
};

static bool first_from(void *ctx, const struct object_key *key,
                       const struct object_version *version)
{
    struct due *due = ctx;
    (void)version;
    due->found = key->sub;
    return false;
}

/* The next from `from` on of which the last change was long ago; 0: there is none. */
static uint64_t next_due(struct byzantine *b, uint64_t from, int64_t time)
{
    struct due due = {.b = b, .from = from, .time = time};
    for (;;) {
        struct object_version inode;
        due.found = 0;
        if (store_scan(b->store, OBJECT_ORPHAN, 0, due.from, UINT64_MAX, STAMP_MAX, first_from,
                       &due) != OK ||
            !due.found)
            return 0;
        struct object_key key = {.kind = OBJECT_INODE, .ino = due.found};
        if (store_get(b->store, key, STAMP_MAX, &inode) == OK && inode.present &&
            (int64_t)stamp_wall_ns(inode.stamp) + ORPHAN_NS < time)
            return due.found;
        due.from = due.found + 1;
    }
}

uint64_t orphan_due(struct byzantine *b, int64_t time)
{
    return next_due(b, 0, time);
}

static bool list_orphan(void *ctx, const struct object_key *key,
                        const struct object_version *version)
{
    struct cursor *page = ctx;
    (void)version;
    put_u64(page, key->sub);
    return cursor_left(page) > 0;
}

void orphans_list(struct byzantine *b, struct request *request, struct arena *arena)
{
    const size_t room = ORPHANS_PAGE * sizeof(uint64_t);
    uint8_t *bytes = arena_alloc(arena, room);
    struct cursor page = cursor_over(bytes, room);
    request->err = store_scan(b->store, OBJECT_ORPHAN, 0, request->op.offset, UINT64_MAX, STAMP_MAX,
                              list_orphan, &page);
    request->result.value = (struct bytes){bytes, room - cursor_left(&page)};
}

/* One of them is gone, or cannot go. False: that has to be tried again. */
static bool one_tidied(struct byzantine *b)
{
    struct carrying *c = &b->carrying;
    enum err err = c->request.err;
    bool committed = stamp_compare(c->request.stamp, STAMP_ZERO) != 0;
    request_end(&c->request);
    if (is_own_trouble(err)) {
        uint32_t count = c->batch.count;
        c->orphan--;
        stand_still(b, err);
        c->tidied = b->head.done > count ? b->head.done - count : 0;
        return false;
    }
    if (committed)
        b->head = c->next;
    return true;
}

static void tidied(struct request *request)
{
    struct byzantine *b = OWNER(request, struct byzantine, carrying.request);
    if (one_tidied(b))
        go_on(b);
}

/* True: all is done that was due. */
static bool tidy(struct byzantine *b)
{
    struct carrying *c = &b->carrying;
    struct request *request = &c->request;
    c->tidying = true;
    while (c->tidied < TIDY_MOST && (c->orphan = next_due(b, c->orphan + 1, c->batch.time))) {
        arena_reset(&c->arena);
        request_begin(request);
        request->op.code = FS_RECLAIM;
        request->op.ino = c->orphan;
        request->op.cred.checked = true;
        request->op.now = c->batch.time;
        request->commit_at = next_stamp(b, c->batch.time);
        set_budget(request, &c->batch);
        request->record = record;
        request->done = tidied;
        if (!replica_execute(b->replica, request) || !one_tidied(b))
            return false;
    }
    return true;
}

/* --- from item to item --- */

/* Whoever says that it is farther is asked for the next; in turn, as not all may have it. */
static void want_next(struct byzantine *b)
{
    uint32_t count = b->charter.count;
    b->wanted_ns = 0;
    for (uint32_t i = 0; i < count; i++) {
        uint32_t member = (uint32_t)((b->head.height + i) % count);
        if (b->heard[member].height > b->head.height && member != b->self) {
            want_more(b, member);
            return;
        }
    }
}

static void finished(struct byzantine *b)
{
    struct carrying *c = &b->carrying;
    decided_add(b, c->batch.height, c->sheet, &c->commits);
    sheet_unref(c->sheet);
    c->sheet = NULL;
    b->tidies = b->nudged = false;
    pool_drop_done(b);
    agree_begin(b);
    give_look(b);
    heal_look(b);
    want_next(b);
    look_for_end(b);
    agree_look(b);
}

/* A batch without items, or one that tidies, ends by a record of its own. */
static bool end_batch(struct byzantine *b)
{
    struct carrying *c = &b->carrying;
    if (c->batch.tidies && !tidy(b))
        return false;
    advance(b, true);
    enum err err = commit_alone(b, NULL);
    if (err) {
        stand_still(b, err);
        return false;
    }
    b->head = c->next;
    return true;
}

static void go_on(struct byzantine *b)
{
    struct carrying *c = &b->carrying;
    bool more = true;
    while (more && b->head.height < c->batch.height) {
        c->next = b->head;
        if (c->at >= c->batch.count) {
            more = end_batch(b);
            continue;
        }
        arena_reset(&c->arena);
        const struct batch_item *item = &c->batch.items[c->at];
        more = item->kind == ITEM_LETTER ? do_letter(b, item->bytes) : do_proof(b, item->bytes);
    }
    if (more)
        finished(b);
}

static void begin_items(struct env_timer *timer)
{
    struct byzantine *b = OWNER(timer, struct byzantine, carrying.again);
    struct carrying *c = &b->carrying;
    enum err err = keep_last(b); /* BK3 of keep.c */
    if (err == ERR_AGAIN || err == ERR_NOSPC) {
        b->env->ops->timer_start(b->env, &c->again, AGAIN_NS);
        return;
    }
    if (err) {
        give_up(b, err);
        return;
    }
    go_on(b);
}

void carry_out(struct byzantine *b, struct sheet *sheet, const struct certificate *commits)
{
    struct carrying *c = &b->carrying;
    INVARIANT(!c->sheet);
    if (batch_read(sheet, &c->batch) != OK || c->batch.height != height_next(b)) {
        tell_node(b, "an invalid batch was decided"); /* more than f of the others lie */
        give_up(b, ERR_CORRUPT);
        return;
    }
    if (!b->head.done && memcmp(c->batch.chain, b->head.chain, SIGN_DIGEST) != 0) {
        b->options.guard->lineage->diverged = true;
        copy_begin(b, "the others have another volume");
        return;
    }
    c->sheet = sheet_ref(sheet);
    c->commits = *commits;
    c->at = b->head.done;
    c->tidied = c->at > c->batch.count ? c->at - c->batch.count : 0;
    c->tidying = false;
    c->orphan = 0;
    kept_set(&b->last, &(struct kept){.height = c->batch.height,
                                      .round = commits->votes[0].round,
                                      .proof = *commits,
                                      .sheet = sheet});
    c->again.fire = begin_items;
    begin_items(&c->again);
}

/* --- what others may lack yet --- */

static void past_drop(struct byzantine *b, struct past *past)
{
    if (past->sheet)
        b->past_bytes -= past->sheet->len;
    sheet_unref(past->sheet);
    *past = (struct past){0};
}

void decided_add(struct byzantine *b, uint64_t height, struct sheet *sheet,
                 const struct certificate *commits)
{
    struct past *past = &b->past[height % PAST_ITEMS];
    past_drop(b, past);
    *past = (struct past){height, sheet_ref(sheet), *commits};
    b->past_bytes += sheet->len;
    if (b->past_from + PAST_ITEMS <= height)
        b->past_from = height - PAST_ITEMS + 1;
    while (b->past_bytes > PAST_BYTES && b->past_from < height)
        past_drop(b, &b->past[b->past_from++ % PAST_ITEMS]);
}

const struct past *decided_find(const struct byzantine *b, uint64_t height)
{
    const struct past *past = &b->past[height % PAST_ITEMS];
    return past->sheet && past->height == height ? past : NULL;
}

void carry_free(struct byzantine *b, bool died)
{
    struct carrying *c = &b->carrying;
    b->env->ops->timer_stop(b->env, &c->again);
    if (died)
        request_abandon(&c->request);
    else
        request_free(&c->request);
    sheet_unref(c->sheet);
    arena_free(&c->arena);
    for (uint32_t i = 0; i < PAST_ITEMS; i++)
        past_drop(b, &b->past[i]);
}
