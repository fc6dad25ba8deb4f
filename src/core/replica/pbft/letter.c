/* SPDX-License-Identifier: MIT
 *
 * letter.c: see letter.h. Each signed text begins with what it is, so that none can be taken for
 * another.
 */
#include "core/replica/pbft/letter.h"

#include <stdlib.h>
#include <string.h>

#include "core/base/assert.h"
#include "core/base/mutants_byzantine.h"

[[gnu::nonstring]] static const char pass_word[8] = "pactpass", ask_word[8] = "pactask",
                                     answer_word[8] = "pactansw";

#define HEAD (SIGN_KEY + 2 * SIGN_SIGNATURE)

/* --- who may use the volume --- */

#define PASS_TEXT (8u + 16u + SIGN_KEY)

static struct bytes pass_text(const uint8_t volume[16], const uint8_t key[SIGN_KEY],
                              uint8_t into[PASS_TEXT])
{
    struct cursor c = cursor_over(into, PASS_TEXT);
    put_bytes(&c, pass_word, sizeof pass_word);
    put_bytes(&c, volume, 16);
    put_bytes(&c, key, SIGN_KEY);
    INVARIANT(!c.bad && cursor_left(&c) == 0);
    return (struct bytes){into, PASS_TEXT};
}

void pass_sign(struct signer *administrator, const uint8_t volume[16], const uint8_t key[SIGN_KEY],
               struct pass *out)
{
    uint8_t text[PASS_TEXT] = {0};
    memcpy(out->key, key, SIGN_KEY);
    administrator->ops->sign(administrator, pass_text(volume, key, text), out->signature);
}

bool pass_holds(struct signer *signer, const struct charter *charter, const uint8_t volume[16],
                const struct pass *pass)
{
    uint8_t text[PASS_TEXT] = {0};
    struct bytes said = pass_text(volume, pass->key, text);
    bool holds = signer->ops->verify(signer, charter_owner(charter), said, pass->signature);
    for (uint32_t i = 0; i < charter->client_count && !holds; i++)
        holds = signer->ops->verify(signer, charter->clients[i].key, said, pass->signature);
    return holds;
}

bool letter_only_reads(const struct fs_op *op)
{
    return fs_only_reads(op) && (op->code != FS_LOCK || (op->flags & FS_LOCK_TEST));
}

/* Keys of Ed25519 are as good as random. */
uint64_t letter_session(const uint8_t key[SIGN_KEY])
{
    struct cursor c = cursor_over(key, SIGN_KEY);
    uint64_t number = get_u64(&c) >> 8;
    return number ? number : 1;
}

/* --- letters --- */

/* Nobody learns from the time that it takes how much of a guess was right. */
static bool is_same(const uint8_t *a, const uint8_t *b, size_t len)
{
    uint8_t differ = 0;
    for (size_t i = 0; i < len; i++)
        differ |= a[i] ^ b[i];
    return !differ;
}

#define LETTER_TEXT sizeof(((struct written_letter *)NULL)->text)

static struct bytes letter_text(struct signer *signer, const uint8_t volume[16],
                                struct bytes request, uint8_t into[LETTER_TEXT])
{
    struct cursor c = cursor_over(into, LETTER_TEXT);
    uint8_t digest[SIGN_DIGEST];
    signer->ops->digest(signer, &request, 1, digest);
    put_bytes(&c, ask_word, sizeof ask_word);
    put_bytes(&c, volume, 16);
    put_bytes(&c, digest, SIGN_DIGEST);
    INVARIANT(!c.bad && cursor_left(&c) == 0);
    return (struct bytes){into, LETTER_TEXT};
}

struct written_letter letter_write(struct signer *client, const struct pass *pass,
                                   const struct message *m, struct arena *arena)
{
    static const uint8_t signature[SIGN_SIGNATURE];
    struct written_letter letter = {0};
    struct message sent = *m;
    sent.visit.noted = m->request.holds_locks; /* as letter_open reads it */
    struct bytes head = wire_encode(&sent, arena), payload = {NULL, 0};
    if (m->request.op.code == FS_WRITE)
        payload = m->request.op.value;
    size_t len = head.len + payload.len;
    uint8_t *out = arena_alloc(arena, HEAD + len), *at = out + HEAD;
    struct bytes whole = {at, len};
    bytes_copy(&at, head);
    bytes_copy(&at, payload);
    letter_text(client, m->volume, whole, letter.text);
    struct cursor c = cursor_over(out, HEAD);
    put_bytes(&c, pass->key, SIGN_KEY);
    put_bytes(&c, pass->signature, SIGN_SIGNATURE);
    put_bytes(&c, signature, SIGN_SIGNATURE);
    INVARIANT(!c.bad && cursor_left(&c) == 0);
    letter.bytes = (struct bytes){out, HEAD + len};
    return letter;
}

void letter_sign(struct signer *client, struct written_letter *letter)
{
    INVARIANT(letter->bytes.len > HEAD && memcmp(letter->bytes.data, client->key, SIGN_KEY) == 0);
    uint8_t *signature = (uint8_t *)(uintptr_t)letter->bytes.data + HEAD - SIGN_SIGNATURE;
    client->ops->sign(client, (struct bytes){letter->text, LETTER_TEXT}, signature);
}

struct bytes letter_authenticator(struct signer *client, const struct written_letter *letter,
                                  const uint8_t replica[SIGN_KEY], uint8_t into[SIGN_DIGEST])
{
    INVARIANT(letter->bytes.len > HEAD);
    bool made = client->ops->mac(client, replica, (struct bytes){letter->text, LETTER_TEXT}, into);
    return (struct bytes){into, made ? SIGN_DIGEST : 0};
}

struct bytes letter_with_pass(struct bytes letter, const struct pass *pass, struct arena *arena)
{
    INVARIANT(letter.len > HEAD && memcmp(letter.data, pass->key, SIGN_KEY) == 0);
    uint8_t *out = arena_copy(arena, letter.data, letter.len);
    memcpy(out + SIGN_KEY, pass->signature, SIGN_SIGNATURE);
    return (struct bytes){out, letter.len};
}

enum err letter_read(struct bytes bytes, struct letter *out)
{
    if (bytes.len <= HEAD + WIRE_PREFIX || bytes.len > LETTER_MAX)
        return ERR_DECODE;
    const uint8_t *at = bytes.data;
    memcpy(out->pass.key, at, SIGN_KEY);
    memcpy(out->pass.signature, at + SIGN_KEY, SIGN_SIGNATURE);
    memcpy(out->signature, at + SIGN_KEY + SIGN_SIGNATURE, SIGN_SIGNATURE);
    out->request = (struct bytes){at + HEAD, bytes.len - HEAD};
    return OK;
}

bool letter_holds(struct signer *signer, const uint8_t volume[16], const struct letter *letter)
{
    uint8_t text[LETTER_TEXT] = {0};
    return signer->ops->verify(signer, letter->pass.key,
                               letter_text(signer, volume, letter->request, text),
                               letter->signature);
}

bool letter_is_authentic(struct signer *replica, const uint8_t volume[16],
                         const struct letter *letter, struct bytes authenticator)
{
    uint8_t text[LETTER_TEXT] = {0}, mac[SIGN_DIGEST];
    return authenticator.len == SIGN_DIGEST &&
           replica->ops->mac(replica, letter->pass.key,
                             letter_text(replica, volume, letter->request, text), mac) &&
           (is_same(mac, authenticator.data, SIGN_DIGEST) || MUTANT(any_authenticator_holds));
}

/* --- answers --- */

#define ANSWER_TEXT (8u + 16u + 20u + 8u + SIGN_DIGEST + 1u) /* at most */
#define LEASED      1u

static void put_name(struct cursor *c, const struct letter_name *name)
{
    put_u64(c, name->session);
    put_u64(c, name->serial);
    put_u32(c, name->slot);
}

static struct bytes answer_text(const uint8_t volume[16], const struct testimony *testimony,
                                uint8_t into[ANSWER_TEXT])
{
    struct cursor c = cursor_over(into, ANSWER_TEXT);
    put_bytes(&c, answer_word, sizeof answer_word);
    put_bytes(&c, volume, 16);
    put_name(&c, &testimony->letter);
    put_u64(&c, testimony->place);
    put_bytes(&c, testimony->digest, SIGN_DIGEST);
    if (testimony->leased)
        put_u8(&c, LEASED);
    INVARIANT(!c.bad);
    return (struct bytes){into, ANSWER_TEXT - cursor_left(&c)};
}

struct bytes testimony_give(struct signer *replica, const uint8_t volume[16], const uint8_t *client,
                            struct testimony *testimony, uint8_t into[TESTIMONY_BYTES])
{
    uint8_t space[ANSWER_TEXT] = {0};
    struct bytes text = answer_text(volume, testimony, space);
    testimony->by_mac = client && replica->ops->mac(replica, client, text, testimony->signature);
    if (!testimony->by_mac)
        replica->ops->sign(replica, text, testimony->signature);
    struct cursor c = cursor_over(into, TESTIMONY_BYTES);
    put_u32(&c, testimony->node);
    put_name(&c, &testimony->letter);
    put_u64(&c, testimony->place);
    put_bytes(&c, testimony->digest, SIGN_DIGEST);
    put_bytes(&c, testimony->signature, testimony->by_mac ? SIGN_DIGEST : SIGN_SIGNATURE);
    if (testimony->leased)
        put_u8(&c, LEASED);
    INVARIANT(!c.bad);
    return (struct bytes){into, TESTIMONY_BYTES - cursor_left(&c)};
}

enum err testimony_read(struct bytes bytes, struct testimony *out)
{
    STATIC_ASSERT(TESTIMONY_HEAD % 2 == 0, "only the mark of a lease makes the length odd");
    out->leased = bytes.len % 2 && bytes.data[bytes.len - 1] == LEASED;
    size_t len = bytes.len - out->leased;
    struct cursor c = cursor_over(bytes.data, len);
    out->by_mac = len == TESTIMONY_HEAD + SIGN_DIGEST;
    if (!out->by_mac && len != TESTIMONY_HEAD + SIGN_SIGNATURE)
        return ERR_DECODE;
    out->node = get_u32(&c);
    out->letter.session = get_u64(&c);
    out->letter.serial = get_u64(&c);
    out->letter.slot = get_u32(&c);
    out->place = get_u64(&c);
    memcpy(out->digest, get_bytes(&c, SIGN_DIGEST), SIGN_DIGEST);
    size_t rest = cursor_left(&c);
    memcpy(out->signature, get_bytes(&c, rest), rest);
    return OK;
}

/* Did the owner of this key give it to the client? */
static bool testimony_holds(struct signer *client, const uint8_t key[SIGN_KEY],
                            const uint8_t volume[16], const struct testimony *testimony)
{
    uint8_t space[ANSWER_TEXT] = {0}, mac[SIGN_DIGEST];
    struct bytes text = answer_text(volume, testimony, space);
    if (!testimony->by_mac)
        return client->ops->verify(client, key, text, testimony->signature);
    return client->ops->mac(client, key, text, mac) &&
           (is_same(mac, testimony->signature, SIGN_DIGEST) || MUTANT(any_mac_holds));
}

void contents_digest(struct signer *signer, struct bytes reply, struct bytes payload,
                     uint8_t digest[SIGN_DIGEST])
{
    struct bytes pieces[2] = {reply, payload};
    if (reply.len >= WIRE_PREFIX)
        pieces[0] = (struct bytes){reply.data + WIRE_PREFIX, reply.len - WIRE_PREFIX};
    signer->ops->digest(signer, pieces, 2, digest);
}

/* --- belief --- */

void belief_forget(struct belief *belief)
{
    free((void *)(uintptr_t)belief->contents.data);
    *belief = (struct belief){0};
}

static void keep_contents(struct belief *belief, struct bytes contents, const uint8_t *digest)
{
    free((void *)(uintptr_t)belief->contents.data);
    uint8_t *copy = allocated(malloc(contents.len));
    memcpy(copy, contents.data, contents.len);
    belief->contents = (struct bytes){copy, contents.len};
    memcpy(belief->digest, digest, SIGN_DIGEST);
}

static uint32_t alike(const struct belief *belief, uint32_t count, const uint8_t *digest)
{
    uint32_t bits = 0;
    for (uint32_t i = 0; i < count; i++)
        if (belief->of[i].heard && memcmp(belief->of[i].digest, digest, SIGN_DIGEST) == 0)
            bits |= 1u << i;
    return bits;
}

static uint32_t bits_count(uint32_t bits)
{
    uint32_t n = 0;
    for (; bits; bits &= bits - 1)
        n++;
    return n;
}

/* Is it said by as many as what is kept? One replica alone cannot take that away. */
static bool counts_more(const struct belief *belief, const struct charter *charter,
                        const uint8_t *digest)
{
    return !belief->contents.len || bits_count(alike(belief, charter->count, digest)) >=
                                        bits_count(alike(belief, charter->count, belief->digest));
}

static bool is_leased(const struct belief *belief, const struct charter *charter, uint32_t same)
{
    uint32_t count = 0;
    for (uint32_t i = 0; i < charter->count; i++)
        count += (same >> i & 1) && belief->of[i].leased;
    return count + MUTANT(lease_of_too_few) >= charter_quorum(charter);
}

static enum belief_state judge(struct belief *belief, const struct charter *charter)
{
    uint32_t heard = 0, most = 0;
    uint32_t quorum = belief->pinned ? charter_faults(charter) + 1 : charter_quorum(charter);
    if (MUTANT(believes_too_few))
        quorum = charter_faults(charter);
    for (uint32_t i = 0; i < charter->count; i++)
        heard |= (uint32_t)belief->of[i].heard << i;
    for (uint32_t i = 0; i < charter->count; i++) {
        const uint8_t *digest = belief->of[i].digest;
        uint32_t same = belief->of[i].heard ? alike(belief, charter->count, digest) : 0;
        uint32_t count = bits_count(same);
        most = count > most ? count : most;
        if (count < quorum)
            continue;
        belief->differs = heard & ~same;
        belief->leased = is_leased(belief, charter, same);
        bool here = belief->contents.len && memcmp(belief->digest, digest, SIGN_DIGEST) == 0;
        return here ? BELIEF_HELD : BELIEF_LACKS;
    }
    return most + charter->count - bits_count(heard) < quorum ? BELIEF_SPLIT : BELIEF_OPEN;
}

/* LT3 */
static bool is_of(const struct testimony *t, const struct letter_name *letter)
{
    if (MUTANT(answer_of_another))
        return true;
    return t->letter.session == letter->session && t->letter.serial == letter->serial &&
           t->letter.slot == letter->slot;
}

enum belief_state belief_take(struct belief *belief, struct signer *signer,
                              const struct charter *charter, const struct letter_name *letter,
                              const struct message *answer)
{
    struct testimony t;
    uint8_t digest[SIGN_DIGEST];
    uint32_t member = CHARTER_NOBODY;
    if (testimony_read(answer->body, &t) == OK && is_of(&t, letter))
        member = charter_find(charter, t.node);
    if (member == CHARTER_NOBODY ||
        !testimony_holds(signer, charter->members[member].key, answer->volume, &t))
        return judge(belief, charter);
    struct heard_answer *heard = &belief->of[member];
    if (heard->heard && t.place < heard->place)
        return judge(belief, charter); /* it has said something newer since */
    heard->heard = true;
    heard->leased = t.leased;
    heard->place = t.place;
    memcpy(heard->digest, t.digest, SIGN_DIGEST);
    if (answer->payload.len) {
        contents_digest(signer, answer->payload, (struct bytes){NULL, 0}, digest);
        if (memcmp(digest, t.digest, SIGN_DIGEST) == 0 && counts_more(belief, charter, digest))
            keep_contents(belief, answer->payload, digest);
    }
    return judge(belief, charter);
}
