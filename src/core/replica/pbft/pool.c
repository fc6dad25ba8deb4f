/* SPDX-License-Identifier: MIT
 *
 * pool.c: what clients ask for. Changes wait here until they are in a batch that was decided; reads
 * are answered at once from what this replica has, and the client compares.
 *
 * Law
 *   BP1  What is here was verified. It stays until it was carried out, or its client has gone on.
 *   BP2  Of each slot of a client the newest request counts. So what others send again, which have
 *        seen it, fills no pool.
 *   BP3  Reads are for clients as well. A machine shows one letter that holds, and then goes on by
 *        the number of the session, which nobody knows but that client and the replicas.
 *   BP4  What waits for long is passed on to the leader: it may never have come there, be it that
 *        its client is cut off, or wanted to see replicas quarrel.
 *   BP5  An authenticator suffices to support a letter. The signature is verified before the letter
 *        is proposed or passed on, and before the leader is blamed for its absence. So a client
 *        whose signature only some would accept cannot cause a view change.
 *   BP6  A client gets no read lease while one of its changes waits here. This replica lags, and
 *        that change would have to wait for the lease. A bundle would not.
 *   BP7  Only its client keeps a letter here. One that only replicas have sent is proposed, but not
 *        passed on again, and the leader is not blamed for its absence. The volume keeps no trace
 *        of a read or a late letter, so replicas could otherwise hand it around for ever.
 *   BP8  A letter stays for longer than its client waits before it asks again. Otherwise a new
 *        leader could lack it, and it would never grow old enough to show that a leader omits it.
 */
#include "core/fs/mount_point.h"
#include "core/fs/quota.h"
#include "core/replica/pbft/private.h"

#define PATIENCE   24u                 /* times timing.retry */
#define PASSED_ON  4u                  /* requests at a time */
#define FS_SPECIAL (UINT64_C(1) << 61) /* inodes from here on are lists of something */

STATIC_ASSERT(PATIENCE > 1u << LETTER_DOUBLINGS, "BP8");

/* --- answers --- */

/* Of a client that has shown its pass; NULL: that was too long ago. */
static const uint8_t *key_of(const struct byzantine *b, uint64_t session)
{
    for (uint32_t i = 0; i < PASSES; i++)
        if (letter_session(b->passes[i].key) == session)
            return b->passes[i].key;
    return NULL;
}

void answer(struct byzantine *b, const struct saying *saying)
{
    struct message reply = statement_new(b, MESSAGE_REPLY);
    struct message m = statement_new(b, MESSAGE_PBFT_ANSWER);
    const struct message *asked = saying->asked;
    struct testimony t = {.node = b->options.net->self,
                          .letter = {asked->session, asked->serial, asked->slot},
                          .place = b->head.height,
                          .leased = saying->leased};
    uint8_t body[TESTIMONY_BYTES] = {0};
    if (!saying->to || !lessor_may_answer(&b->lessor, now_ns(b)))
        return;
    arena_reset(&b->arena);
    reply.session = asked->session;
    reply.slot = asked->slot;
    reply.serial = asked->serial;
    reply.err = saying->err;
    if (saying->result)
        reply.reply.result = *saying->result;
    if (saying->use && saying->err == OK)
        reply.reply.lease = saying->use->supply;
    if (saying->use) {
        reply.reply.inos = saying->use->held;
        reply.reply.ino_count = saying->use->held_count;
    }
    struct bytes head = wire_encode(&reply, &b->arena);
    contents_digest(b->options.signer, head, saying->data, t.digest);
    m.serial = saying->question;
    m.pbft_answer.space = room_of_size(b);
    m.body = testimony_give(b->options.signer, b->volume, key_of(b, asked->session), &t, body);
    struct env_iov pieces[2] = {{(void *)(uintptr_t)head.data, head.len},
                                {(void *)(uintptr_t)saying->data.data, saying->data.len}};
    wire_send(b->options.net, saying->to, &m, pieces,
              !saying->whole     ? 0
              : saying->data.len ? 2
                                 : 1,
              &b->arena);
}

/* --- letters --- */

static bool knows_pass(const struct byzantine *b, const struct pass *pass)
{
    static const struct pass unused;
    for (uint32_t i = 0; i < PASSES && memcmp(&unused, pass, sizeof *pass) != 0; i++)
        if (memcmp(&b->passes[i], pass, sizeof *pass) == 0)
            return true;
    return false;
}

static bool pass_good(struct byzantine *b, const struct pass *pass)
{
    if (knows_pass(b, pass))
        return true;
    if (!pass_holds(b->options.signer, &b->charter, b->volume, pass))
        return false;
    b->passes[b->next_pass++ % PASSES] = *pass;
    return true;
}

/* What all replicas judge alike. */
enum err letter_open(struct byzantine *b, struct bytes bytes, struct arena *arena,
                     struct message *asked)
{
    struct letter letter;
    enum err err = letter_read(bytes, &letter);
    err = err ? err : wire_decode(letter.request, arena, asked);
    if (!err && (asked->kind != MESSAGE_REQUEST || memcmp(asked->volume, b->volume, 16) != 0 ||
                 asked->session != letter_session(letter.pass.key) || asked->slot >= LETTER_SLOTS ||
                 !asked->serial))
        err = ERR_DECODE;
    if (!err)
        asked->request.holds_locks = asked->visit.noted != 0; /* as letter_write has put it */
    return err;
}

size_t letter_weight(struct byzantine *b, struct bytes bytes)
{
    struct message asked;
    size_t weight = bytes.len;
    arena_reset(&b->arena);
    if (letter_open(b, bytes, &b->arena, &asked) == OK && asked.request.op.code == FS_COPY)
        weight += asked.request.op.length < FS_COPY_MAX ? asked.request.op.length : FS_COPY_MAX;
    return weight;
}

static struct item *same_bytes(const struct byzantine *b, struct bytes bytes)
{
    for (struct item *item = b->pool; item; item = item->next)
        if (item->len == bytes.len && memcmp(item->bytes, bytes.data, bytes.len) == 0)
            return item;
    return NULL;
}

bool letter_signed(struct byzantine *b, struct bytes bytes)
{
    struct letter letter;
    return same_bytes(b, bytes) || /* BP1 */
           (letter_read(bytes, &letter) == OK && pass_good(b, &letter.pass) &&
            letter_holds(b->options.signer, b->volume, &letter));
}

/* LT6 */
static bool is_authenticated(struct byzantine *b, const struct message *ask)
{
    struct letter letter;
    INVARIANT(ask->kind == MESSAGE_PBFT_ASK);
    return ask->body.len && letter_read(ask->payload, &letter) == OK &&
           pass_good(b, &letter.pass) &&
           letter_is_authentic(b->options.signer, b->volume, &letter, ask->body);
}

/* --- the pool --- */

static void take_out(struct byzantine *b, struct item **link)
{
    struct item *item = *link;
    *link = item->next;
    if (b->pool_end == &item->next)
        b->pool_end = link;
    b->pool_count--;
    b->pool_bytes -= item->len;
    free(item);
}

static struct item *put_in(struct byzantine *b, enum item_kind kind, struct bytes bytes)
{
    if (b->pool_count >= POOL_ITEMS || b->pool_bytes + bytes.len > POOL_BYTES)
        return NULL; /* it comes again */
    struct item *item = allocated(malloc(sizeof *item + bytes.len));
    *item = (struct item){.kind = kind, .len = bytes.len};
    item->since = item->heard = wait_begin(b);
    memcpy(item->bytes, bytes.data, bytes.len);
    *b->pool_end = item;
    b->pool_end = &item->next;
    b->pool_count++;
    b->pool_bytes += bytes.len;
    return item;
}

struct item *pool_find(struct byzantine *b, const struct message *asked)
{
    for (struct item *item = b->pool; item; item = item->next)
        if (item->kind == ITEM_LETTER && item->session == asked->session &&
            item->slot == asked->slot && item->serial == asked->serial)
            return item;
    return NULL;
}

static bool is_done(struct byzantine *b, const struct item *item)
{
    struct message asked = {.session = item->session, .slot = item->slot};
    struct object_version version;
    if (item->kind == ITEM_PROOF)
        return store_get(b->store, (struct object_key){OBJECT_ORPHAN, LIAR_INO, item->slot},
                         STAMP_MAX, &version) != OK ||
               version.present;
    uint64_t serial = 0;
    kept_serial(b, &asked, &serial);
    return serial >= item->serial;
}

void pool_drop_done(struct byzantine *b)
{
    for (struct item **link = &b->pool; *link;) {
        if (is_done(b, *link))
            take_out(b, link);
        else
            link = &(*link)->next;
    }
}

void pool_verify(struct byzantine *b)
{
    for (struct item **link = &b->pool; *link && !MUTANT(leader_trusts_mac);) {
        struct item *item = *link;
        struct letter letter;
        INVARIANT(item->kind == ITEM_LETTER || !item->only_authenticated);
        if (item->only_authenticated &&
            (letter_read((struct bytes){item->bytes, item->len}, &letter) != OK ||
             !letter_holds(b->options.signer, b->volume, &letter))) {
            take_out(b, link);
            continue;
        }
        item->only_authenticated = false;
        link = &item->next;
    }
}

void pool_done(struct byzantine *b, const struct item *done)
{
    for (struct item **link = &b->pool; *link; link = &(*link)->next)
        if (*link == done) {
            take_out(b, link);
            return;
        }
}

void pool_add_proof(struct byzantine *b, const struct vote *a, const struct vote *other)
{
    uint8_t bytes[PROOF_BYTES] = {0};
    struct cursor c = cursor_over(bytes, sizeof bytes);
    if (MUTANT(liar_untold))
        return;
    for (const struct item *item = b->pool; item; item = item->next)
        if (item->kind == ITEM_PROOF && item->slot == a->member)
            return;
    vote_put(&c, a);
    vote_put(&c, other);
    struct item *item = put_in(b, ITEM_PROOF, (struct bytes){bytes, sizeof bytes});
    if (!item)
        return;
    item->slot = a->member;
    if (is_done(b, item)) {
        pool_done(b, item);
        return;
    }
    struct message m = statement_new(b, MESSAGE_PBFT_ASK);
    m.pbft_ask.how = ASK_PROOF;
    say_all(b, &m, (struct bytes){bytes, sizeof bytes});
    b->look_more = true;
}

static void hear_proof(struct byzantine *b, struct bytes bytes)
{
    struct cursor c = cursor_over(bytes.data, bytes.len);
    struct vote what, other;
    if (proof_names(&b->voters, bytes, &what) == CHARTER_NOBODY)
        return;
    vote_get(&c, &what);
    vote_get(&c, &other);
    pool_add_proof(b, &what, &other);
    agree_look(b);
}

/* --- reads, at once --- */

struct reading {
    struct request request; /* comes first */
    struct byzantine *b;
    struct reading *next, **link;
    struct arena arena;
    struct message asked;
    struct saying saying;
    struct lease_use use;
};

static void read_over(struct reading *reading)
{
    struct byzantine *b = reading->b;
    struct request *request = &reading->request;
    enum err err = request->err;
    bool own = err == ERR_IO || err == ERR_CORRUPT || err == ERR_FAILED || err == ERR_NOMEM;
    reading->saying.asked = &reading->asked;
    own |= reading->use.overdue; /* its client then asks in order, which can break the lease */
    reading->saying.use = &reading->use;
    reading->saying.err = err;
    reading->saying.result = &request->result;
    if (!err && request->into)
        reading->saying.data = (struct bytes){request->into, request->result.length};
    if (!err && reading->asked.request.op.code == FS_LOCK) {
        own = locks_ready(b) != OK;
        if (!own)
            locks_test(b, &reading->asked, (int64_t)b->env->ops->wall_ns(b->env), &request->result);
    }
    if (!own && !b->copying) /* BA5 */
        answer(b, &reading->saying);
    request_end(request);
    *reading->link = reading->next;
    if (reading->next)
        reading->next->link = reading->link;
    reading->next = b->free_readings;
    b->free_readings = reading;
    b->reading_count--;
    look_for_end(b);
}

static void read_done(struct request *request)
{
    read_over((struct reading *)(void *)request);
}

static struct reading *reading_new(struct byzantine *b)
{
    struct reading *reading = b->free_readings;
    if (reading) {
        b->free_readings = reading->next;
    } else {
        reading = zalloc(sizeof *reading);
        arena_init(&reading->arena);
    }
    reading->b = b;
    reading->next = b->readings;
    reading->link = &b->readings;
    if (reading->next)
        reading->next->link = &reading->next;
    b->readings = reading;
    b->reading_count++;
    arena_reset(&reading->arena);
    return reading;
}

/* What a request of a client may do here; the others are refused in the same way everywhere. */
enum err may_ask(const struct fs_op *op)
{
    switch (op->code) {
    case FS_FORMAT:
    case FS_RECLAIM:
    case FS_INHERIT:
        return ERR_PERM;
    case FS_BEGIN:
    case FS_COMMIT:
    case FS_ROLLBACK:
    case FS_PREPARE:
    case FS_DECIDE:
        return ERR_NOTSUP;
    default:
        break;
    }
    bool limits = op->code == FS_SETXATTR &&
                  (quota_is_attribute(op->name) || mount_point_is_attribute(op->name));
    bool apart = op->code == FS_WRITE && (op->flags & FS_WRITE_CHANGES);
    return op->txn || op->ino >= FS_SPECIAL || limits || apart ? ERR_NOTSUP : OK;
}

void take_operation(struct request *request, const struct message *asked, struct arena *arena)
{
    struct fs_op *op = &request->op;
    *op = asked->request.op;
    op->handle = (struct fs_handle){0};
    op->life = 0;
    fs_forget_atime(op);
    if (op->code != FS_READ)
        return;
    if (op->length > FS_IO_MAX)
        op->length = FS_IO_MAX;
    request->into = arena_alloc(arena, op->length);
}

static bool is_reader(const struct byzantine *b, uint32_t from, uint64_t session)
{
    for (uint32_t i = 0; i < PASSES; i++)
        if (b->readers[i].from == from && b->readers[i].session == session)
            return true;
    return false;
}

static void note_reader(struct byzantine *b, uint32_t from, uint64_t session)
{
    if (!is_reader(b, from, session))
        b->readers[b->next_reader++ % PASSES] = (struct reader){from, session};
}

/* A session outlives its client's process, and the next one has another address. */
void tell_readers(struct byzantine *b, uint64_t session, const struct message *m)
{
    for (uint32_t i = 0; i < PASSES; i++) {
        if (b->readers[i].session != session)
            continue;
        arena_reset(&b->arena);
        wire_send(b->options.net, b->readers[i].from, m, NULL, 0, &b->arena);
    }
}

/* BP3 */
static bool may_read(struct byzantine *b, uint32_t from, const struct message *asked,
                     const struct message *ask)
{
    if (is_reader(b, from, asked->session))
        return true;
    if (!is_authenticated(b, ask) && !letter_signed(b, ask->payload))
        return false;
    note_reader(b, from, asked->session);
    return true;
}

/* Of a read that did not have to wait, and so shows the present state. */
static bool grants_lease(struct byzantine *b, const struct reading *reading)
{
    const struct request *request = &reading->request;
    if (request->err != OK && request->err != ERR_NOENT)
        return false;
    if (lease_verb_of(&reading->asked) == LEASE_CONFIRM)
        return write_leases_promise(b, &reading->use);
    for (const struct item *item = b->pool; item; item = item->next)
        if (item->kind == ITEM_LETTER && item->session == reading->asked.session &&
            !item->is_bundle) /* BP6 */
            return false;
    return lessor_grant(&b->lessor, &reading->asked, &request->result, now_ns(b));
}

static void read_now(struct byzantine *b, uint32_t from, const struct message *m)
{
    if (b->reading_count >= READS_MOST || m->payload.len > READ_BYTES)
        return;
    struct reading *reading = reading_new(b);
    uint8_t *copy = arena_copy(&reading->arena, m->payload.data, m->payload.len);
    enum err err =
        letter_open(b, (struct bytes){copy, m->payload.len}, &reading->arena, &reading->asked);
    request_begin(&reading->request);
    reading->use = (struct lease_use){.asked = &reading->asked};
    reading->request.ctx = &reading->use;
    reading->saying =
        (struct saying){.to = from, .question = m->serial, .whole = m->pbft_ask.whole};
    if (err || !letter_only_reads(&reading->asked.request.op) ||
        !may_read(b, from, &reading->asked, m)) {
        reading->saying.to = 0;
        reading->request.err = ERR_DECODE;
        read_over(reading);
        return;
    }
    take_operation(&reading->request, &reading->asked, &reading->arena);
    reading->request.op.now = b->head.time;
    reading->request.done = read_done;
    if (pinned_takes(&reading->request.op)) {
        if (pinned_execute(b, reading->asked.session, &reading->request))
            read_over(reading);
        return;
    }
    if (letter_lists_orphans(&reading->request.op)) {
        orphans_list(b, &reading->request, &reading->arena);
        read_over(reading);
        return;
    }
    reading->request.err = may_ask(&reading->asked.request.op);
    if (!reading->request.err && !replica_execute(b->replica, &reading->request))
        return;
    reading->saying.leased = grants_lease(b, reading);
    read_over(reading);
}

void reads_abandon(struct byzantine *b)
{
    struct reading *lists[2] = {b->readings, b->free_readings};
    for (uint32_t i = 0; i < 2; i++)
        for (struct reading *reading = lists[i], *next; reading; reading = next) {
            next = reading->next;
            request_abandon(&reading->request);
            arena_free(&reading->arena);
            free(reading);
        }
}

/* --- changes, in their turn --- */

/* It was carried out before, or another one has been since. */
static bool answer_again(struct byzantine *b, uint32_t from, const struct message *m,
                         const struct message *asked, struct arena *arena)
{
    struct saying saying = {.to = m->serial ? from : 0,
                            .question = m->serial,
                            .whole = m->pbft_ask.whole,
                            .asked = asked};
    struct kept_reply kept;
    if (kept_answer(b, asked, arena, &kept) != OK || kept.serial < asked->serial)
        return false;
    if (kept.serial > asked->serial) {
        kept.err = ERR_UNSURE;
        kept.result = (struct fs_result){.last_serial = kept.serial};
    }
    b->repeated++;
    saying.err = kept.err;
    saying.result = &kept.result;
    answer(b, &saying);
    return true;
}

/* BP2. False: a newer one is there. */
static bool replace(struct byzantine *b, const struct message *asked)
{
    for (struct item **link = &b->pool; *link; link = &(*link)->next)
        if ((*link)->kind == ITEM_LETTER && (*link)->session == asked->session &&
            (*link)->slot == asked->slot) {
            bool newer = (*link)->serial > asked->serial;
            if (!newer)
                take_out(b, link);
            return !newer;
        }
    return true;
}

static void note_asker(struct item *item, uint32_t from, const struct message *m)
{
    uint32_t at = 0;
    while (at < ASKERS - 1 && item->askers[at].from && item->askers[at].from != from)
        at++;
    item->askers[at] = (struct asker){from, m->serial, m->pbft_ask.whole};
}

/* Whoever wants something asks again and again. */
void pool_tire(struct byzantine *b)
{
    for (struct item **link = &b->pool; *link;) {
        bool tired = (*link)->kind == ITEM_LETTER &&
                     waited_ns(b, (*link)->heard) > PATIENCE * b->timing.retry;
        if (tired)
            take_out(b, link);
        else
            link = &(*link)->next;
    }
}

/* BP7 */
static bool is_only_forwarded(const struct item *item)
{
    return item->kind == ITEM_LETTER && !item->askers[0].from;
}

const struct item *pool_oldest_owed(const struct byzantine *b)
{
    const struct item *item = b->pool;
    while (item && is_only_forwarded(item))
        item = item->next;
    return item;
}

/* BP4 */
void pool_pass_on(struct byzantine *b)
{
    struct message m = statement_new(b, MESSAGE_PBFT_ASK);
    uint32_t leader = leader_of(b, b->round), left = PASSED_ON;
    m.pbft_ask.how = ASK_ORDERED;
    for (const struct item *item = b->pool; item && left && leader != b->self; item = item->next) {
        if (waited_ns(b, item->since) < b->timing.suspect / 4 || MUTANT(request_held_back))
            return; /* and so are those behind it */
        if (item->kind != ITEM_LETTER || is_only_forwarded(item) ||
            !may_repeat(b, leader, item->len))
            continue;
        say_to(b, leader, &m, (struct bytes){item->bytes, item->len});
        left--;
    }
}

/* NULL: the letter is not its client's or is outdated, or the pool is full. */
static struct item *admit(struct byzantine *b, uint32_t from, const struct message *m,
                          const struct message *asked)
{
    bool by_mac = leader_of(b, b->round) != b->self && is_authenticated(b, m); /* BP5 */
    if ((!by_mac && !letter_signed(b, m->payload)) || !replace(b, asked))
        return NULL;
    b->requests++;
    if (m->serial)
        note_reader(b, from, asked->session);
    struct item *item = put_in(b, ITEM_LETTER, m->payload);
    if (item)
        item->only_authenticated = by_mac;
    return item;
}

void pool_ask(struct byzantine *b, uint32_t from, const struct message *m)
{
    struct arena arena;
    struct message asked;
    if (b->copying || b->stopped || is_wiped(b))
        return;
    if (m->pbft_ask.how == ASK_PROOF) {
        hear_proof(b, m->payload);
        return;
    }
    b->called_ns = now_ns(b);
    if (m->pbft_ask.how == ASK_NOW) {
        read_now(b, from, m);
        return;
    }
    arena_init(&arena);
    enum err err = letter_open(b, m->payload, &arena, &asked);
    if (!err && !answer_again(b, from, m, &asked, &arena)) {
        struct item *item = pool_find(b, &asked);
        if (!item)
            item = admit(b, from, m, &asked);
        if (item) {
            item->session = asked.session;
            item->slot = asked.slot;
            item->serial = asked.serial;
            item->is_bundle = lease_verb_of(&asked) == LEASE_BUNDLE;
        }
        if (item && m->serial) { /* BP7 */
            item->heard = wait_begin(b);
            note_asker(item, from, m);
        }
    }
    arena_free(&arena);
    agree_look(b);
}

void pool_drop_all(struct byzantine *b)
{
    while (b->pool)
        take_out(b, &b->pool);
}

void pool_forget_clients(struct byzantine *b)
{
    pool_drop_all(b);
    memset(b->passes, 0, sizeof b->passes);
    memset(b->readers, 0, sizeof b->readers);
}
