/* SPDX-License-Identifier: MIT
 *
 * jury_test.c: what an agent is told by replicas of which one lies: here the test plays all four,
 * and the clock.
 */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <stdlib.h>
#include <string.h>

#include <cmocka.h>

#include "core/client/routing/jury.h"
#include "sim/signer.h"

#define MS       UINT64_C(1000000)
#define ASKS     64u
#define MEMBERS  4u
#define SESSION  UINT64_C(99)
#define INTO_MAX 64u

/* --- the world --- */

struct asked {
    uint32_t to, how;
    uint64_t serial; /* of the question */
    uint64_t letter; /* of the request in it */
    struct letter_name name;
    enum fs_code code;
    bool whole, holds; /* holds: it says that it has locks */
};

struct table {
    struct env env;
    struct net net;
    uint64_t now, due;
    struct env_timer *timer;
    struct signer *client, *owner, *replicas[MEMBERS];
    struct charter charter;
    uint8_t volume[16];
    struct jury *jury;
    struct asked asked[ASKS];
    uint32_t count;
    uint32_t told; /* messages that the agent has heard */
    struct message last;
    char data[INTO_MAX];
    uint8_t note[4096]; /* the journal */
    size_t note_len;
};
static struct table *here;

static uint64_t mono_ns(struct env *env)
{
    (void)env;
    return here->now;
}

static uint64_t random_number(struct env *env)
{
    (void)env;
    return 1000;
}

static void timer_start(struct env *env, struct env_timer *timer, uint64_t after_ns)
{
    (void)env;
    here->timer = timer;
    here->due = here->now + after_ns;
}

static void timer_stop(struct env *env, struct env_timer *timer)
{
    (void)env;
    (void)timer;
    here->timer = NULL;
}

static void pass_time(uint64_t ns)
{
    uint64_t until = here->now + ns;
    while (here->timer && here->due <= until) {
        struct env_timer *timer = here->timer;
        here->now = here->due > here->now ? here->due : here->now;
        here->timer = NULL;
        timer->fire(timer);
    }
    here->now = until;
}

/* A letter holds, and says what is asked. */
static enum err hear_ask(struct net *net, uint32_t to, const struct env_iov *pieces, int count)
{
    struct arena arena;
    struct message ask, request;
    struct letter letter;
    uint8_t bytes[4096], *at = bytes;
    (void)net;
    arena_init(&arena);
    for (int i = 0; i < count; i++)
        bytes_copy(&at, (struct bytes){pieces[i].data, pieces[i].len});
    assert_int_equal(wire_decode((struct bytes){bytes, (size_t)(at - bytes)}, &arena, &ask), OK);
    assert_int_equal(letter_read(ask.payload, &letter), OK);
    assert_true(letter_is_authentic(here->replicas[to - 1], here->volume, &letter, ask.body));
    assert_true(ask.pbft_ask.how == ASK_NOW ||
                letter_holds(here->replicas[0], here->volume, &letter));
    assert_true(pass_holds(here->replicas[0], &here->charter, here->volume, &letter.pass));
    assert_int_equal(wire_decode(letter.request, &arena, &request), OK);
    assert_true(here->count < ASKS);
    here->asked[here->count++] =
        (struct asked){.to = to,
                       .how = ask.pbft_ask.how,
                       .serial = ask.serial,
                       .letter = request.serial,
                       .name = {request.session, request.serial, request.slot},
                       .code = request.request.op.code,
                       .whole = ask.pbft_ask.whole,
                       .holds = request.visit.noted != 0};
    arena_free(&arena);
    return OK;
}

static void heard(void *ctx, uint32_t from, const struct message *message)
{
    (void)ctx;
    assert_int_equal(from, 1);
    here->told++;
    here->last = *message;
    assert_true(message->payload.len < INTO_MAX);
    if (message->payload.len)
        memcpy(here->data, message->payload.data, message->payload.len);
    here->data[message->payload.len] = '\0';
}

static void record(void *ctx, struct bytes note)
{
    (void)ctx;
    assert_true(note.len <= sizeof here->note);
    memcpy(here->note, note.data, note.len);
    here->note_len = note.len;
}

/* Also after a crash, with nothing but the key and the journal. */
static void start(struct table *t)
{
    struct pass pass;
    pass_sign(t->owner, t->volume, t->client->key, &pass);
    struct jury_options options = {.env = &t->env,
                                   .net = &t->net,
                                   .signer = t->client,
                                   .pass = &pass,
                                   .charter = &t->charter,
                                   .timing = timing_of(1000 * MS),
                                   .patience_ns = 60000 * MS,
                                   .heard = heard,
                                   .record = record};
    memcpy(options.volume, t->volume, sizeof t->volume);
    jury_free(t->jury);
    t->now += 10 * MS;
    t->count = t->told = 0;
    t->jury = jury_new(&options);
    jury_resume(t->jury, (struct bytes){t->note, t->note_len});
}

static struct table *table_new(void)
{
    static const struct env_ops env_ops = {.mono_ns = mono_ns,
                                           .wall_ns = mono_ns,
                                           .random = random_number,
                                           .timer_start = timer_start,
                                           .timer_stop = timer_stop};
    static const struct net_ops net_ops = {.send = hear_ask};
    struct table *t = here = calloc(1, sizeof *t);
    uint8_t bytes[CHARTER_BYTES];
    assert_non_null(t);
    t->env.ops = &env_ops;
    t->net.ops = &net_ops;
    t->now = 1000 * MS;
    t->client = sim_signer_new(1, 10);
    t->owner = sim_signer_new(1, 11);
    t->charter.count = MEMBERS;
    memcpy(t->charter.administrator, t->owner->key, SIGN_KEY);
    for (uint32_t i = 0; i < MEMBERS; i++) {
        t->replicas[i] = sim_signer_new(1, i + 1);
        t->charter.members[i].node = i + 1;
        memcpy(t->charter.members[i].key, t->replicas[i]->key, SIGN_KEY);
    }
    charter_uuid(t->client, charter_encode(&t->charter, bytes), t->volume);
    start(t);
    return t;
}

static void table_free(struct table *t)
{
    jury_free(t->jury);
    free(t->client);
    free(t->owner);
    for (uint32_t i = 0; i < MEMBERS; i++)
        free(t->replicas[i]);
    free(t);
}

/* --- what is said --- */

static void say(struct table *t, const struct message *message)
{
    struct arena arena;
    arena_init(&arena);
    struct net *net = jury_net(t->jury);
    assert_int_equal(wire_send(net, 1, message, NULL, 0, &arena), OK);
    arena_free(&arena);
}

static void ask(struct table *t, uint32_t slot, uint64_t serial, const struct fs_op *op)
{
    struct message request = {.kind = MESSAGE_REQUEST,
                              .session = SESSION,
                              .slot = slot,
                              .serial = serial,
                              .request.op = *op};
    memcpy(request.volume, t->volume, sizeof t->volume);
    say(t, &request);
}

/* Member `by` answers the last question: with a mode, and data if there are some. `signs` for the
 * digest of what it sends; else of something else. */
struct saying {
    enum err err;
    uint32_t mode;
    const char *data;
    bool whole, forged, leased;
    bool old;    /* it is of the first question, and said once more */
    uint64_t at; /* what time it is */
};

static void answer(struct table *t, uint32_t by, const struct saying *saying)
{
    struct arena arena;
    uint8_t contents[1024], *at = contents, body[TESTIMONY_BYTES];
    struct bytes data = bytes_from(saying->data ? saying->data : "");
    struct message reply = {.kind = MESSAGE_REPLY, .err = saying->err};
    struct testimony testimony = {
        .node = by + 1, .letter = t->asked[saying->old ? 0 : t->count - 1].name, .place = 7};
    arena_init(&arena);
    testimony.leased = saying->leased;
    reply.reply.result.attr.ino = saying->leased ? 5 : 0;
    reply.reply.result.attr.mode = saying->mode;
    reply.reply.result.length = data.len;
    reply.reply.result.offset = saying->at;
    bytes_copy(&at, wire_encode(&reply, &arena));
    bytes_copy(&at, data);
    struct bytes all = {contents, (size_t)(at - contents)};
    contents_digest(t->replicas[by], all, (struct bytes){NULL, 0}, testimony.digest);
    if (saying->forged)
        contents[all.len - 1] ^= 1;
    struct message answer = {.kind = MESSAGE_PBFT_ANSWER,
                             .serial = t->asked[t->count - 1].serial,
                             .body =
                                 testimony_give(t->replicas[by], t->volume,
                                                by % 2 ? t->client->key : NULL, &testimony, body)};
    if (saying->whole)
        answer.payload = all;
    memcpy(answer.volume, t->volume, sizeof t->volume);
    jury_deliver(t->jury, by + 1, &answer);
    arena_free(&arena);
}

static const struct saying right = {.mode = 0644, .whole = true},
                           wrong = {.mode = 0777, .whole = true};
static const struct fs_op change = {.code = FS_SETATTR, .ino = 5},
                          look = {.code = FS_GETATTR, .ino = 5};

/* --- J1 --- */

static void three_of_four_are_believed(void **state)
{
    (void)state;
    struct table *t = table_new();
    struct jury_status status;
    ask(t, 3, 17, &change);
    assert_int_equal(t->count, MEMBERS);
    assert_int_equal(t->asked[0].how, ASK_ORDERED);
    answer(t, 0, &wrong);
    answer(t, 0, &wrong); /* once more, it is no other */
    answer(t, 1, &right);
    answer(t, 2, &right);
    assert_int_equal(t->told, 0);
    answer(t, 3, &right);
    assert_int_equal(t->told, 1);
    assert_int_equal(t->last.kind, MESSAGE_REPLY);
    assert_int_equal(t->last.session, SESSION);
    assert_int_equal(t->last.slot, 3);
    assert_int_equal(t->last.serial, 17);
    assert_int_equal(t->last.reply.result.attr.mode, 0644);
    answer(t, 0, &wrong); /* too late */
    assert_int_equal(t->told, 1);
    jury_status(t->jury, &status);
    assert_int_equal(status.differed[0], 1);
    assert_int_equal(status.differed[1], 0);
    table_free(t);
}

static void answers_are_of_their_question(void **state)
{
    (void)state;
    struct table *t = table_new();
    const struct saying old = {.mode = 0600, .whole = true, .old = true};
    ask(t, 0, 1, &look);
    for (uint32_t i = 0; i < MEMBERS - 1; i++)
        answer(t, i, &old);
    assert_int_equal(t->told, 1);
    ask(t, 0, 2, &look);
    for (uint32_t i = 0; i < MEMBERS; i++)
        answer(t, i, &old);
    assert_int_equal(t->told, 1);
    for (uint32_t i = 0; i < MEMBERS - 1; i++)
        answer(t, i, &right);
    assert_int_equal(t->told, 2);
    assert_int_equal(t->last.reply.result.attr.mode, 0644);
    table_free(t);
}

/* --- J2 --- */

static void asked_again_as_it_was(void **state)
{
    (void)state;
    struct table *t = table_new();
    ask(t, 0, 1, &change);
    answer(t, 1, &right);
    ask(t, 0, 1, &change); /* the agent is impatient */
    assert_int_equal(t->count, MEMBERS);
    pass_time(2000 * MS);
    assert_true(t->count >= 2 * MEMBERS);
    for (uint32_t i = 0; i < t->count; i++)
        assert_int_equal(t->asked[i].letter, t->asked[0].letter);
    answer(t, 2, &right);
    answer(t, 3, &right);
    assert_int_equal(t->told, 1);
    ask(t, 0, 2, &change);
    assert_true(t->asked[t->count - 1].letter > t->asked[0].letter);
    table_free(t);
}

/* --- J3 --- */

static void reads_that_differ_are_ordered(void **state)
{
    (void)state;
    struct table *t = table_new();
    const struct saying old = {.mode = 0600, .whole = true};
    ask(t, 0, 1, &look);
    assert_int_equal(t->asked[0].how, ASK_NOW);
    answer(t, 0, &right);
    answer(t, 1, &old); /* has not carried out the last change */
    answer(t, 2, &wrong);
    assert_int_equal(t->told, 0);
    assert_int_equal(t->count, 2 * MEMBERS);
    assert_int_equal(t->asked[MEMBERS].how, ASK_ORDERED);
    for (uint32_t i = 1; i < MEMBERS; i++)
        answer(t, i, &right);
    assert_int_equal(t->told, 1);
    assert_int_equal(t->last.reply.result.attr.mode, 0644);
    table_free(t);
}

static void contents_fit_their_digest(void **state)
{
    (void)state;
    struct table *t = table_new();
    const struct fs_op read = {.code = FS_READ, .ino = 5, .length = 32};
    const struct saying brief = {.data = "what was read"};
    const struct saying whole = {.data = "what was read", .whole = true};
    const struct saying forged = {.data = "what was read", .whole = true, .forged = true};
    ask(t, 0, 1, &read);
    uint32_t asked_whole = 0;
    for (uint32_t i = 0; i < t->count; i++)
        asked_whole += t->asked[i].whole;
    assert_int_equal(asked_whole, 1);
    answer(t, 0, &forged); /* signs the right digest, and sends other bytes */
    answer(t, 1, &brief);
    assert_int_equal(t->count, MEMBERS);
    answer(t, 2, &brief);
    assert_int_equal(t->told, 0);
    assert_int_equal(t->count, 2 * MEMBERS); /* now all of them are asked for it */
    answer(t, 1, &whole);
    assert_int_equal(t->told, 1);
    assert_string_equal(t->data, "what was read");
    table_free(t);
}

/* --- what is its own business --- */

static void views_and_sessions(void **state)
{
    (void)state;
    struct table *t = table_new();
    const struct message where = {.kind = MESSAGE_WHERE},
                         open = {.kind = MESSAGE_OPEN, .serial = 5};
    say(t, &where);
    assert_int_equal(t->told, 0); /* not from inside the call */
    pass_time(0);
    assert_int_equal(t->last.kind, MESSAGE_MOVED);
    assert_true(view_sound(&t->last.moved.view));
    assert_int_equal(t->last.moved.view.count, MEMBERS);
    say(t, &open);
    pass_time(0);
    assert_int_equal(t->told, 1); /* only when they have answered something */
    assert_int_equal(t->count, MEMBERS);
    for (uint32_t i = 0; i < MEMBERS - 1; i++)
        answer(t, i, &right);
    assert_int_equal(t->last.kind, MESSAGE_OPENED);
    assert_int_equal(t->last.serial, 5);
    assert_true(t->last.session != 0);
    table_free(t);
}

static void ask_lock(struct table *t, uint32_t slot, uint64_t owner)
{
    struct fs_op op = {.code = FS_LOCK, .ino = 5, .flags = FS_LOCK_WAIT, .offset = owner};
    struct message request = {
        .kind = MESSAGE_REQUEST, .session = SESSION, .slot = slot, .serial = owner};
    op.lock = (struct lock){.ino = 5, .owner = owner, .last = LOCK_END, .type = LOCK_EXCLUSIVE};
    request.request.op = op;
    request.visit.fence = 1;
    memcpy(request.volume, t->volume, sizeof t->volume);
    say(t, &request);
    assert_int_equal(t->asked[t->count - 1].code, FS_LOCK);
    assert_int_equal(t->asked[t->count - 1].how, ASK_ORDERED);
}

static void agree(struct table *t, const struct saying *said)
{
    const uint32_t count = t->count;
    for (uint32_t i = 0; i < MEMBERS - 1; i++) {
        assert_int_equal(t->count, count);
        answer(t, i, said);
    }
}

static void lock_of(struct table *t, uint32_t slot, uint64_t owner, const struct saying *said)
{
    ask_lock(t, slot, owner);
    agree(t, said);
}

/* J5: one of the replicas may say what it likes. */
static void waits_end_when_two_say_so(void **state)
{
    (void)state;
    struct table *t = table_new();
    const struct saying queued = {.err = ERR_QUEUED, .whole = true};
    struct message granted = {.kind = MESSAGE_PBFT_ANSWER, .pbft_answer.granted = 2};
    lock_of(t, 1, 2, &queued);
    assert_int_equal(t->last.err, ERR_QUEUED);
    uint32_t before = t->told;
    jury_deliver(t->jury, 1, &granted);
    jury_deliver(t->jury, 1, &granted);
    assert_int_equal(t->told, before);
    jury_deliver(t->jury, 2, &granted);
    assert_int_equal(t->last.kind, MESSAGE_GRANTED);
    assert_int_equal(t->last.granted.wait, 2);
    table_free(t);
}

/* The agent asks whether its locks are renewed, and a replica answers the question in between. */
static void renew(struct table *t)
{
    const struct message renew = {.kind = MESSAGE_RENEW, .renew.sent_ns = 7, .visit.fence = 1};
    say(t, &renew);
    pass_time(0);
    for (uint32_t i = 0; i < MEMBERS - 1; i++)
        answer(t, i, &right);
    assert_int_equal(t->last.kind, MESSAGE_RENEWED);
    assert_int_equal(t->last.terms.sent_ns, 7);
    t->count = 0;
}

/* J4 */
static void locks_are_renewed_or_lost(void **state)
{
    (void)state;
    struct table *t = table_new();
    lock_of(t, 0, 1, &right);
    t->count = 0;
    renew(t);
    assert_int_equal(t->last.visit.fence, 1);
    here->now += 25000 * MS; /* the replicas have not heard of this client for so long */
    renew(t);
    assert_int_equal(t->last.visit.fence, 1);
    lock_of(t, 1, 2, &right);
    here->now += 32000 * MS;
    renew(t);
    assert_int_equal(t->last.visit.fence, 0);
    table_free(t);
}

/* Replicas that know of none tell a machine that has slept. */
static void who_holds_locks_says_so(void **state)
{
    (void)state;
    struct table *t = table_new();
    const struct message none = {.kind = MESSAGE_RENEW, .renew.sent_ns = 8};
    lock_of(t, 0, 1, &right);
    assert_false(t->asked[t->count - 1].holds);
    lock_of(t, 1, 2, &right);
    assert_true(t->asked[t->count - 1].holds);
    say(t, &none);
    lock_of(t, 2, 3, &right);
    assert_false(t->asked[t->count - 1].holds);
    table_free(t);
}

/* J2: the replicas say that it came too late, and what time it is. */
static void what_came_late_is_written_anew(void **state)
{
    (void)state;
    struct table *t = table_new();
    const struct saying late = {.err = ERR_UNSURE, .at = 500000000, .whole = true};
    ask(t, 0, 1, &change);
    for (uint32_t i = 0; i < MEMBERS - 1; i++)
        answer(t, i, &late);
    assert_int_equal(t->told, 0);
    assert_int_equal(t->count, 2 * MEMBERS);
    assert_int_equal(t->asked[MEMBERS].letter, late.at + 1);
    for (uint32_t i = 0; i < MEMBERS - 1; i++)
        answer(t, i, &right);
    assert_int_equal(t->last.err, OK);
    here->now += 120000 * MS;
    ask(t, 1, 1, &change);
    here->now += 120000 * MS; /* nobody waits for it any more */
    for (uint32_t i = 0; i < MEMBERS - 1; i++)
        answer(t, i, &late);
    assert_int_equal(t->last.err, ERR_IO);
    table_free(t);
}

/* --- restarts --- */

/* J7 */
static void a_repeated_change_is_the_same_letter(void **state)
{
    (void)state;
    struct table *t = table_new();
    ask(t, 2, 7, &change);
    const uint64_t letter = t->asked[0].letter;
    start(t);
    ask(t, 1, 9, &change);             /* this process dies before it repeats the first */
    for (uint32_t i = 0; i < 2; i++) { /* an answer may be lost with the process, too */
        start(t);
        ask(t, 2, 7, &change);
        assert_int_equal(t->asked[0].letter, letter);
        agree(t, &right);
        assert_int_equal(t->last.serial, 7);
    }
    t->now = 0; /* the clock is set back */
    start(t);
    ask(t, 2, 8, &change);
    assert_true(t->asked[0].letter > letter);
    table_free(t);
}

static void another_key_inherits_nothing(void **state)
{
    (void)state;
    struct table *t = table_new();
    lock_of(t, 0, 1, &right);
    free(t->client);
    t->client = sim_signer_new(1, 12);
    start(t);
    ask_lock(t, 1, 2);
    assert_false(t->asked[0].holds);
    table_free(t);
}

/* J4, J7 */
static void locks_outlive_the_process(void **state)
{
    (void)state;
    struct table *t = table_new();
    t->now += 100000 * MS;
    lock_of(t, 0, 1, &right);
    start(t);
    renew(t);
    assert_int_equal(t->last.err, OK);
    assert_int_equal(t->last.visit.fence, 1);
    ask_lock(t, 1, 2);
    assert_true(t->asked[0].holds);
    table_free(t);
}

/* J8 */
static void an_old_lock_request_is_overtaken(void **state)
{
    (void)state;
    struct table *t = table_new();
    const struct saying refused = {.err = ERR_LOCK_LOST, .whole = true};
    lock_of(t, 0, 1, &right);
    ask_lock(t, 3, 2);
    uint64_t letter = t->asked[t->count - 1].letter;
    for (uint32_t i = 0; i < 2; i++) {
        start(t);
        say(t, &(struct message){.kind = MESSAGE_RENEW, .visit.fence = 1});
        pass_time(0);
        assert_int_equal(t->count, MEMBERS);
        assert_int_equal(t->asked[0].name.slot, 3);
        assert_true(t->asked[0].letter > letter);
        letter = t->asked[0].letter;
    }
    assert_int_equal(t->told, 0);
    agree(t, &refused);
    assert_int_equal(t->told, 1);
    assert_int_equal(t->last.kind, MESSAGE_RENEWED);
    assert_int_equal(t->last.err, OK);
    table_free(t);
}

/* J9 */
static void an_amendment_is_followed(void **state)
{
    (void)state;
    struct table *t = table_new();
    struct pass pass;
    ask(t, 0, 1, &change);
    answer(t, 0, &right);
    answer(t, 1, &right);
    uint64_t letter = t->asked[0].letter;
    struct signer *replaced = t->replicas[0], *successor = sim_signer_new(1, 5);
    memcpy(t->charter.members[0].key, successor->key, SIGN_KEY);
    t->charter.epoch = 1;
    assert_true(charter_rotate(&t->charter, t->owner, t->volume, successor->key));
    pass_sign(successor, t->volume, t->client->key, &pass);
    t->replicas[0] = successor;
    jury_amend(t->jury, &t->charter, &pass);
    t->replicas[0] = replaced;
    assert_int_equal(t->count, 2 * MEMBERS);
    assert_int_equal(t->asked[MEMBERS].letter, letter);
    for (uint32_t i = 0; i < MEMBERS - 1; i++)
        answer(t, i, &right);
    assert_int_equal(t->told, 0);
    t->replicas[0] = successor;
    answer(t, 0, &right);
    assert_int_equal(t->told, 1);
    free(replaced);
    table_free(t);
}

static void a_revoked_client_fails_at_once(void **state)
{
    (void)state;
    struct table *t = table_new();
    ask(t, 0, 1, &change);
    jury_amend(t->jury, &t->charter, NULL);
    pass_time(0);
    assert_int_equal(t->last.err, ERR_IO);
    ask(t, 0, 2, &change);
    assert_int_equal(t->told, 1);
    pass_time(0);
    assert_int_equal(t->last.err, ERR_ACCES);
    assert_int_equal(t->count, MEMBERS);
    table_free(t);
}

/* LT5 */
static void two_suffice_for_a_pinned_state(void **state)
{
    (void)state;
    struct table *t = table_new();
    const struct saying gone = {.err = ERR_SNAPSHOT_GONE, .whole = true};
    ask(t, 0, 1, &(struct fs_op){.code = FS_GETATTR, .ino = 5, .txn = 7});
    answer(t, 0, &gone);
    answer(t, 1, &gone);
    assert_int_equal(t->asked[t->count - 1].how, ASK_ORDERED);
    answer(t, 0, &wrong);
    answer(t, 1, &right);
    assert_int_equal(t->told, 0);
    answer(t, 2, &right);
    assert_int_equal(t->told, 1);
    assert_int_equal(t->last.reply.result.attr.mode, 0644);
    table_free(t);
}

/* --- J10 --- */

static void leased_attributes_need_no_message(void **state)
{
    (void)state;
    struct table *t = table_new();
    const struct fs_op stat = {.code = FS_GETATTR, .ino = 5, .cred.checked = true};
    ask(t, 0, 1, &stat);
    pass_time(100 * MS);
    agree(t, &(struct saying){.mode = 0644, .whole = true, .leased = true});
    t->count = 0;
    ask(t, 1, 2, &stat);
    assert_int_equal(t->told, 1); /* not from inside the call */
    pass_time(0);
    assert_int_equal(t->count, 0);
    assert_int_equal(t->told, 2);
    assert_int_equal(t->last.slot, 1);
    assert_int_equal(t->last.reply.result.attr.mode, 0644);
    pass_time(80 * MS); /* the term began with the request, not with the answer */
    ask(t, 1, 3, &stat);
    assert_int_equal(t->count, MEMBERS);
    table_free(t);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(three_of_four_are_believed),
        cmocka_unit_test(answers_are_of_their_question),
        cmocka_unit_test(asked_again_as_it_was),
        cmocka_unit_test(reads_that_differ_are_ordered),
        cmocka_unit_test(contents_fit_their_digest),
        cmocka_unit_test(views_and_sessions),
        cmocka_unit_test(waits_end_when_two_say_so),
        cmocka_unit_test(locks_are_renewed_or_lost),
        cmocka_unit_test(who_holds_locks_says_so),
        cmocka_unit_test(what_came_late_is_written_anew),
        cmocka_unit_test(a_repeated_change_is_the_same_letter),
        cmocka_unit_test(another_key_inherits_nothing),
        cmocka_unit_test(locks_outlive_the_process),
        cmocka_unit_test(an_old_lock_request_is_overtaken),
        cmocka_unit_test(leased_attributes_need_no_message),
        cmocka_unit_test(an_amendment_is_followed),
        cmocka_unit_test(a_revoked_client_fails_at_once),
        cmocka_unit_test(two_suffice_for_a_pinned_state),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
