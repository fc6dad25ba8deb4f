/* SPDX-License-Identifier: MIT
 *
 * byzantine_test.c: what is signed in a volume whose replicas may lie: the charter, letters of
 * clients, votes and what they prove, proofs of lies; and what a client believes.
 */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <stdlib.h>
#include <string.h>

#include <cmocka.h>

#include "../mutants.h"
#include "core/replica/pbft/batch.h"
#include "core/replica/pbft/letter.h"
#include "core/replica/pbft/vote.h"
#include "sim/signer.h"

#define WORLD  UINT64_C(99)
#define CLIENT 20u

struct cell {
    struct charter charter;
    struct signer *signers[GROUP_MAX], *administrator, *client;
    uint8_t volume[16];
    struct voters voters;
    struct arena arena;
};

static int begin(void **state)
{
    struct cell *cell = calloc(1, sizeof *cell);
    uint8_t record[CHARTER_BYTES];
    assert_non_null(cell);
    arena_init(&cell->arena);
    cell->administrator = sim_signer_new(WORLD, 0);
    cell->client = sim_signer_new(WORLD, CLIENT);
    memcpy(cell->charter.administrator, cell->administrator->key, SIGN_KEY);
    cell->charter.count = 4;
    for (uint32_t i = 0; i < 4; i++) {
        cell->signers[i] = sim_signer_new(WORLD, i + 1);
        cell->charter.members[i].node = i + 1;
        memcpy(cell->charter.members[i].key, cell->signers[i]->key, SIGN_KEY);
    }
    charter_uuid(cell->client, charter_encode(&cell->charter, record), cell->volume);
    cell->voters = (struct voters){&cell->charter, cell->client, cell->volume};
    *state = cell;
    return 0;
}

static int end(void **state)
{
    struct cell *cell = *state;
    for (uint32_t i = 0; i < 4; i++)
        free(cell->signers[i]);
    free(cell->administrator);
    free(cell->client);
    arena_free(&cell->arena);
    free(cell);
    return 0;
}

/* --- the charter --- */

static void test_charter(void **state)
{
    struct cell *cell = *state;
    uint8_t record[CHARTER_BYTES], uuid[16];
    struct charter other;
    struct bytes bytes = charter_encode(&cell->charter, record);
    assert_int_equal(charter_decode(bytes, &other), OK);
    assert_int_equal(other.count, 4);
    assert_int_equal(charter_faults(&other), 1);
    assert_int_equal(charter_quorum(&other), 3);
    record[bytes.len - 1] ^= 1; /* another key: another volume */
    charter_uuid(cell->client, bytes, uuid);
    assert_memory_not_equal(uuid, cell->volume, sizeof uuid);
    assert_int_equal(charter_decode((struct bytes){record, bytes.len - 1}, &other), ERR_DECODE);
    other = cell->charter;
    other.members[2] = other.members[1]; /* one replica with two votes */
    other.members[2].node = 3;
    assert_false(charter_sound(&other));
    other = cell->charter;
    other.count = 3; /* none may lie */
    assert_false(charter_sound(&other));
    other = cell->charter;
    other.created = INT64_MAX; /* no time would be left for changes */
    assert_false(charter_sound(&other));
}

static enum charter_verdict offer(struct cell *cell, struct charter_record *known,
                                  struct signer *by, const struct charter *next)
{
    uint8_t first[CHARTER_BYTES], amended[CHARTER_AMENDED_BYTES];
    return charter_take(known, cell->client, cell->volume,
                        charter_amend(by, charter_encode(&cell->charter, first), next, amended));
}

/* CR1 */
static void test_no_amendment_is_taken_back(void **state)
{
    struct cell *cell = *state;
    struct charter_record known = {.len = 0}, other = {.len = 0};
    struct charter next = cell->charter, read;
    uint8_t first[CHARTER_BYTES];
    next.epoch = 2;
    next.members[1].node = 9;
    assert_int_equal(offer(cell, &known, cell->client, &next), CHARTER_FORGED);
    assert_int_equal(offer(cell, &known, cell->administrator, &next), CHARTER_TAKEN);
    assert_int_equal(offer(cell, &known, cell->administrator, &next), CHARTER_KNOWN);
    next.epoch = 1;
    assert_int_equal(offer(cell, &known, cell->administrator, &next), CHARTER_SUPERSEDED);
    assert_int_equal(
        charter_take(&known, cell->client, cell->volume, charter_encode(&cell->charter, first)),
        CHARTER_SUPERSEDED);

    next.epoch = 3;
    next.has_keys = true;
    next.clients[next.client_count++] = (struct charter_client){{7}, "laptop"};
    assert_int_equal(offer(cell, &known, cell->administrator, &next), CHARTER_TAKEN);
    struct bytes cut = charter_keyless(charter_bytes(&known)); /* as release 0.4 reads it */
    assert_int_equal(charter_take(&known, cell->client, cell->volume, cut), CHARTER_SUPERSEDED);
    assert_int_equal(charter_take(&other, cell->client, cell->volume, cut), CHARTER_TAKEN);
    assert_int_equal(offer(cell, &other, cell->administrator, &next), CHARTER_TAKEN);
    assert_int_equal(charter_decode(charter_bytes(&other), &read), OK);
    assert_string_equal(read.clients[0].name, "laptop");
    known.bytes[known.len - SIGN_SIGNATURE - 1] ^= 1;
    assert_false(charter_authentic(cell->client, charter_bytes(&known)));
}

/* CR2 */
static void test_a_former_owner_signs_no_successor(void **state)
{
    struct cell *cell = *state;
    struct signer *heir = cell->signers[0], *thief = cell->signers[1];
    struct charter_record known = {.len = 0};
    struct charter next = cell->charter, fork = cell->charter;
    next.epoch = 1;
    assert_true(charter_rotate(&next, cell->administrator, cell->volume, heir->key));
    assert_int_equal(offer(cell, &known, cell->administrator, &next), CHARTER_FORGED);
    assert_int_equal(offer(cell, &known, heir, &next), CHARTER_TAKEN);
    fork.epoch = 2;
    assert_int_equal(offer(cell, &known, cell->administrator, &fork), CHARTER_SUPERSEDED);
    assert_true(charter_rotate(&fork, cell->administrator, cell->volume, thief->key));
    assert_true(charter_rotate(&fork, thief, cell->volume, cell->client->key));
    assert_int_equal(offer(cell, &known, cell->client, &fork), CHARTER_SUPERSEDED);
    fork.rotations[0] = next.rotations[0];
    assert_int_equal(offer(cell, &known, cell->client, &fork), CHARTER_FORGED);
    next.epoch = 2;
    assert_int_equal(offer(cell, &known, heir, &next), CHARTER_TAKEN);
}

/* --- letters --- */

static struct bytes letter_of(struct cell *cell, struct signer *signer, struct pass *pass)
{
    struct message m = {
        .kind = MESSAGE_REQUEST,
        .session = letter_session(signer->key),
        .serial = 5,
        .request.op = {.code = FS_WRITE, .ino = 7, .value = {(const uint8_t *)"text", 4}}};
    memcpy(m.volume, cell->volume, sizeof m.volume);
    struct written_letter letter = letter_write(signer, pass, &m, &cell->arena);
    letter_sign(signer, &letter);
    return letter.bytes;
}

static void test_letters(void **state)
{
    struct cell *cell = *state;
    struct pass pass;
    struct letter letter;
    struct message m;
    pass_sign(cell->administrator, cell->volume, cell->client->key, &pass);
    struct bytes bytes = letter_of(cell, cell->client, &pass);
    assert_int_equal(letter_read(bytes, &letter), OK);
    assert_true(pass_holds(cell->client, &cell->charter, cell->volume, &letter.pass));
    assert_true(letter_holds(cell->client, cell->volume, &letter));
    assert_int_equal(wire_decode(letter.request, &cell->arena, &m), OK);
    assert_int_equal(m.request.op.value.len, 4);
    uint8_t *changed = arena_copy(&cell->arena, bytes.data, bytes.len);
    changed[bytes.len - 1] ^= 1; /* another text in the client's name */
    assert_int_equal(letter_read((struct bytes){changed, bytes.len}, &letter), OK);
    assert_false(letter_holds(cell->client, cell->volume, &letter));
    /* Whom a replica lets in is not let in. */
    pass_sign(cell->signers[0], cell->volume, cell->client->key, &pass);
    assert_false(pass_holds(cell->client, &cell->charter, cell->volume, &pass));
}

/* --- votes --- */

static struct vote vote_by(struct cell *cell, uint32_t member, enum vote_kind kind, uint8_t what)
{
    struct vote vote = {.kind = kind, .member = member, .height = 9, .digest = {what}};
    struct voters voters = cell->voters;
    voters.signer = cell->signers[member];
    vote_sign(&voters, &vote);
    return vote;
}

static void test_certificates(void **state)
{
    struct cell *cell = *state;
    struct certificate proof = {.count = 3};
    for (uint32_t i = 0; i < 3; i++)
        proof.votes[i] = vote_by(cell, i, i ? VOTE_PREPARE : VOTE_PROPOSE, 1);
    struct vote what = {.kind = VOTE_PREPARE, .height = 9, .digest = {1}};
    assert_true(certificate_proves(&cell->voters, &proof, &what));
    struct certificate other = proof;
    other.votes[2] = vote_by(cell, 2, VOTE_PREPARE, 2); /* for something else */
    assert_false(certificate_proves(&cell->voters, &other, &what));
    other.votes[2] = proof.votes[1]; /* one member twice */
    assert_false(certificate_proves(&cell->voters, &other, &what));
    other.votes[2] = proof.votes[1];
    other.votes[2].member = 2; /* in another's name */
    assert_false(certificate_proves(&cell->voters, &other, &what));
    what.round = 1;
    assert_false(certificate_proves(&cell->voters, &proof, &what));
}

static void test_proofs(void **state)
{
    struct cell *cell = *state;
    uint8_t bytes[PROOF_BYTES] = {0};
    struct vote what, a = vote_by(cell, 2, VOTE_COMMIT, 1), b = vote_by(cell, 2, VOTE_COMMIT, 2);
    struct cursor c = cursor_over(bytes, sizeof bytes);
    vote_put(&c, &a);
    vote_put(&c, &b);
    assert_int_equal(proof_names(&cell->voters, (struct bytes){bytes, sizeof bytes}, &what), 2);
    c = cursor_over(bytes, sizeof bytes);
    vote_put(&c, &a);
    vote_put(&c, &a); /* the same twice is no lie */
    assert_int_equal(proof_names(&cell->voters, (struct bytes){bytes, sizeof bytes}, &what),
                     CHARTER_NOBODY);
    b.member = a.member = 1; /* somebody else is to be blamed */
    c = cursor_over(bytes, sizeof bytes);
    vote_put(&c, &a);
    vote_put(&c, &b);
    assert_int_equal(proof_names(&cell->voters, (struct bytes){bytes, sizeof bytes}, &what),
                     CHARTER_NOBODY);
}

/* --- batches --- */

static void test_batches(void **state)
{
    struct cell *cell = *state;
    struct batch batch = {.height = 3, .time = 17, .proposer = 2, .tidies = true, .count = 2}, out;
    batch.items[0] = (struct batch_item){ITEM_LETTER, bytes_from("one")};
    batch.items[1] = (struct batch_item){ITEM_PROOF, bytes_from("other")};
    struct sheet *sheet = sheet_of(cell->client, &batch);
    assert_int_equal(batch_read(sheet, &out), OK);
    assert_int_equal(out.count, 2);
    assert_int_equal(out.items[1].bytes.len, 5);
    assert_true(out.tidies);
    struct sheet *copy = sheet_new(cell->client, (struct bytes){sheet->bytes, sheet->len});
    assert_memory_equal(copy->digest, sheet->digest, SIGN_DIGEST);
    copy->len--;
    assert_int_equal(batch_read(copy, &out), ERR_DECODE);
    sheet_unref(copy);
    sheet_unref(sheet);
}

/* --- belief --- */

static struct letter_name answered = {7, 100, 2}; /* by the replicas */

static uint64_t place = 4;
static const uint8_t *client; /* for whom MACs are made; NULL: answers are signed */
static uint32_t pretends;     /* a member gives itself out for the one that is so much further */

static enum belief_state hear(struct cell *cell, struct belief *belief, uint32_t member,
                              const char *contents, bool whole)
{
    static const struct letter_name asked = {7, 100, 2};
    struct testimony t = {.node = member + pretends + 1, .letter = answered, .place = place};
    struct message m = {.kind = MESSAGE_PBFT_ANSWER};
    uint8_t body[TESTIMONY_BYTES];
    struct bytes bytes = bytes_from(contents);
    memcpy(m.volume, cell->volume, sizeof m.volume);
    contents_digest(cell->signers[member], bytes, (struct bytes){NULL, 0}, t.digest);
    m.body = testimony_give(cell->signers[member], cell->volume, client, &t, body);
    if (whole)
        m.payload = bytes;
    return belief_take(belief, cell->client, &cell->charter, &asked, &m);
}

#define RIGHT "what the volume has, as it is said"
#define WRONG "what somebody would like to be told"

static void test_belief(void **state)
{
    struct cell *cell = *state;
    struct belief belief = {0};
    assert_int_equal(hear(cell, &belief, 0, WRONG, true), BELIEF_OPEN);
    assert_int_equal(hear(cell, &belief, 0, WRONG, true), BELIEF_OPEN); /* again: still one */
    assert_int_equal(hear(cell, &belief, 1, RIGHT, false), BELIEF_OPEN);
    assert_int_equal(hear(cell, &belief, 2, RIGHT, false), BELIEF_OPEN);
    assert_int_equal(hear(cell, &belief, 3, RIGHT, false), BELIEF_LACKS);
    assert_int_equal(hear(cell, &belief, 0, WRONG, true), BELIEF_LACKS);
    assert_int_equal(hear(cell, &belief, 2, RIGHT, true), BELIEF_HELD);
    assert_memory_equal(belief.contents.data, RIGHT, sizeof RIGHT - 1);
    assert_int_equal(belief.differs, 1);
    assert_int_equal(hear(cell, &belief, 0, WRONG, true), BELIEF_HELD); /* cannot take it away */
    belief_forget(&belief);
    hear(cell, &belief, 0, WRONG, true);
    hear(cell, &belief, 1, WRONG, true);
    assert_int_equal(hear(cell, &belief, 2, RIGHT, true), BELIEF_OPEN);
    assert_int_equal(hear(cell, &belief, 3, RIGHT, true), BELIEF_SPLIT);
    belief_forget(&belief);
}

/* What somebody has said before does not take the place of what it says now. */
static void test_newer_answers_stay(void **state)
{
    struct cell *cell = *state;
    struct belief belief = {0};
    place = 5;
    hear(cell, &belief, 0, RIGHT, true);
    hear(cell, &belief, 1, RIGHT, true);
    place = 4;
    hear(cell, &belief, 0, WRONG, true);
    hear(cell, &belief, 1, WRONG, true);
    assert_int_equal(hear(cell, &belief, 2, RIGHT, true), BELIEF_HELD);
    belief_forget(&belief);
}

/* Three honest replicas have said it, of another question. */
static void test_answers_are_of_one_letter(void **state)
{
    struct cell *cell = *state;
    struct belief belief = {0};
    const struct letter_name right = answered, others[] = {{7, 99, 2}, {7, 100, 1}, {8, 100, 2}};
    for (uint32_t i = 0; i < 3; i++) {
        answered = others[i];
        for (uint32_t member = 0; member < 4; member++)
            assert_int_equal(hear(cell, &belief, member, WRONG, true), BELIEF_OPEN);
    }
    answered = right;
    hear(cell, &belief, 0, RIGHT, true);
    hear(cell, &belief, 1, RIGHT, true);
    assert_int_equal(hear(cell, &belief, 2, RIGHT, true), BELIEF_HELD);
    belief_forget(&belief);
}

/* Whoever has one of the two keys, and no other, makes none that counts. */
static void test_macs(void **state)
{
    struct cell *cell = *state;
    struct belief belief = {0};
    client = cell->signers[3]->key;
    for (uint32_t member = 0; member < 4; member++)
        assert_int_equal(hear(cell, &belief, member, WRONG, true), BELIEF_OPEN);
    client = cell->client->key;
    pretends = 1;
    for (uint32_t member = 0; member < 3; member++)
        assert_int_equal(hear(cell, &belief, member, WRONG, true), BELIEF_OPEN);
    pretends = 0;
    hear(cell, &belief, 0, RIGHT, true);
    hear(cell, &belief, 1, RIGHT, true);
    assert_int_equal(hear(cell, &belief, 2, RIGHT, true), BELIEF_HELD);
    client = NULL;
    belief_forget(&belief);
}

int main(int argc, char **argv)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test_setup_teardown(test_charter, begin, end),
        cmocka_unit_test_setup_teardown(test_no_amendment_is_taken_back, begin, end),
        cmocka_unit_test_setup_teardown(test_a_former_owner_signs_no_successor, begin, end),
        cmocka_unit_test_setup_teardown(test_letters, begin, end),
        cmocka_unit_test_setup_teardown(test_certificates, begin, end),
        cmocka_unit_test_setup_teardown(test_proofs, begin, end),
        cmocka_unit_test_setup_teardown(test_batches, begin, end),
        cmocka_unit_test_setup_teardown(test_belief, begin, end),
        cmocka_unit_test_setup_teardown(test_newer_answers_stay, begin, end),
        cmocka_unit_test_setup_teardown(test_answers_are_of_one_letter, begin, end),
        cmocka_unit_test_setup_teardown(test_macs, begin, end),
    };
    if (!mutant_options(argc, argv))
        return 2;
    return cmocka_run_group_tests(tests, NULL, NULL);
}
