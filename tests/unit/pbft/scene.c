/* SPDX-License-Identifier: MIT
 *
 * scene.c: see scene.h.
 */
#include "scene.h"

#define PATH "/volume"

struct ear {
    struct scene *scene;
    uint32_t number;
};
static struct ear ears[MEMBERS + 1];

static void hear(void *ctx, uint32_t from, struct bytes bytes)
{
    const struct ear *ear = ctx;
    struct scene *s = ear->scene;
    struct said *said = &s->said[s->count % SAID];
    struct message m, reply;
    struct arena arena;
    (void)from;
    arena_init(&arena);
    assert_int_equal(wire_decode(bytes, &arena, &m), OK);
    *said = (struct said){.to = ear->number,
                          .kind = m.kind,
                          .count = m.kind == MESSAGE_PBFT_ASK ? m.pbft_ask.how : m.pbft_state.step,
                          .serial = m.serial};
    struct cursor c = cursor_over(m.body.data, m.body.len);
    if (said->kind == MESSAGE_PBFT_ANSWER) {
        if (m.payload.len && wire_decode(m.payload, &arena, &reply) == OK) {
            struct testimony testimony;
            assert_int_equal(testimony_read(m.body, &testimony), OK);
            said->leased = testimony.leased;
            said->err = reply.err;
            said->attr = reply.reply.result.attr;
            said->in_the_way = reply.reply.result.lock.type;
        }
    } else {
        vote_get(&c, &said->vote);
    }
    if (said->kind == MESSAGE_PBFT_STATE && m.pbft_state.step >= STATE_ENTRIES && m.payload.len) {
        s->state.data = arena_copy(&s->kept, m.payload.data, m.payload.len);
        s->state.len = m.payload.len;
    }
    s->count++;
    arena_free(&arena);
}

/* --- the real one --- */

static void start(struct scene *s)
{
    struct store_error error;
    s->env = sim_env_add(s->sim, s->disk);
    s->net = sim_net(s->env, s->self + 1);
    if (store_open(s->env, &s->options, &s->store, &error) != OK) {
        assert_int_equal(s->env->ops->dir_make(s->env, PATH), OK);
        assert_int_equal(s->env->ops->dir_sync(s->env, "/"), OK);
        assert_int_equal(store_format(s->env, &s->options, &error), OK);
        assert_int_equal(store_open(s->env, &s->options, &s->store, &error), OK);
    }
    struct rm_options options = {.env = s->env,
                                 .net = s->net,
                                 .identity = &s->identity,
                                 .contract = &s->contract,
                                 .guard = lone_guard_attach(&s->guard, s->store),
                                 .signer = s->signers[s->self],
                                 .charter = s->record_bytes};
    assert_int_equal(byzantine_scheme.make(&options, s->store, &s->rm), OK);
}

static void deliver(void *ctx, uint32_t from, struct bytes bytes)
{
    struct scene *s = ctx;
    struct message m;
    arena_reset(&s->arena);
    assert_int_equal(wire_decode(bytes, &s->arena, &m), OK);
    rm_deliver(s->rm, from, &m);
}

void begin_life(struct scene *s)
{
    start(s);
    s->net->ops->listen(s->net, deliver, s);
    sim_advance(s->sim, 5 * MS);
}

void end_life(struct scene *s, bool power)
{
    if (power)
        sim_crash(s->env);
    else
        sim_stop(s->env);
    rm_abandon(s->rm);
    store_abandon(s->store);
}

/* The others are at the beginning, too: so the volume is new, and not the disk alone. */
static void say_new(struct scene *s)
{
    static const uint8_t nowhere[9] = {0};
    struct message m = {.kind = MESSAGE_PBFT_WANT, .body = {nowhere, 9}};
    speak(s, (s->self + 1) % MEMBERS, &m, (struct bytes){NULL, 0});
    speak(s, (s->self + 2) % MEMBERS, &m, (struct bytes){NULL, 0});
    speak(s, (s->self + 3) % MEMBERS, &m, (struct bytes){NULL, 0});
}

struct scene *scene_new(uint32_t self, uint64_t seed)
{
    struct scene *s = calloc(1, sizeof *s);
    assert_non_null(s);
    arena_init(&s->arena);
    arena_init(&s->kept);
    s->self = self;
    s->disk = sim_disk_new();
    s->sim = sim_new(seed, NULL);
    s->administrator = sim_signer_new(WORLD, 0);
    s->client = sim_signer_new(WORLD, CLIENT);
    memcpy(s->charter.administrator, s->administrator->key, SIGN_KEY);
    s->charter.created = 1000000;
    s->charter.count = MEMBERS;
    for (uint32_t i = 0; i < MEMBERS; i++) {
        s->signers[i] = sim_signer_new(WORLD, i + 1);
        s->charter.members[i].node = i + 1;
        memcpy(s->charter.members[i].key, s->signers[i]->key, SIGN_KEY);
    }
    s->record_bytes = charter_encode(&s->charter, s->record);
    charter_uuid(s->client, s->record_bytes, s->identity.uuid);
    s->identity.created = s->charter.created;
    pass_sign(s->administrator, s->identity.uuid, s->client->key, &s->pass);
    s->contract = (struct contract){
        .replicate = REPLICATE_PRIMARY, .replicas = MEMBERS, .failover_ns = 1000 * MS};
    s->options = (struct store_options){
        .path = PATH, .node = self + 1, .limits = store_limits_default(), .identity = &s->identity};
    s->options.limits.segment_bytes = 1u << 20;
    for (uint32_t i = 0; i <= MEMBERS; i++) {
        s->numbers[i] = i < MEMBERS ? i + 1 : CLIENT;
        ears[i] = (struct ear){s, s->numbers[i]};
        if (i == self)
            continue;
        s->nets[i] = sim_net(sim_env_add(s->sim, NULL), s->numbers[i]);
        s->nets[i]->ops->listen(s->nets[i], hear, &ears[i]);
    }
    begin_life(s);
    sim_advance(s->sim, READ_LEASE_NS); /* QG2 */
    s->count = 0;
    s->height = 1;
    s->began_us = s->env->ops->wall_ns(s->env) / 1000;
    say_new(s);
    return s;
}

void scene_free(struct scene *s)
{
    end_life(s, false);
    sim_free(s->sim);
    sim_disk_free(s->disk);
    for (uint32_t i = 0; i < MEMBERS; i++)
        free(s->signers[i]);
    free(s->administrator);
    free(s->client);
    arena_free(&s->arena);
    arena_free(&s->kept);
    free(s);
}

/* Has it said such a vote since? `digest` NULL: whatever it is about. */
const struct said *find(const struct scene *s, enum vote_kind kind, uint32_t round,
                        const uint8_t *digest)
{
    for (uint32_t i = 0; i < s->count && i < SAID; i++) {
        const struct vote *vote = &s->said[i].vote;
        if (s->said[i].kind != MESSAGE_PBFT_WANT && vote->kind == kind && vote->round == round &&
            (!digest || memcmp(vote->digest, digest, SIGN_DIGEST) == 0))
            return &s->said[i];
    }
    return NULL;
}

/* --- those that are played --- */

void speak(struct scene *s, uint32_t member, struct message *m, struct bytes payload)
{
    struct env_iov piece = {(void *)(uintptr_t)payload.data, payload.len};
    struct arena arena;
    arena_init(&arena);
    memcpy(m->volume, s->identity.uuid, sizeof m->volume);
    assert_int_equal(
        wire_send(s->nets[member], s->self + 1, m, &piece, payload.len ? 1 : 0, &arena), OK);
    arena_free(&arena);
    sim_advance(s->sim, 3 * MS);
}

static struct vote sign(struct scene *s, struct vote vote)
{
    struct voters voters = {&s->charter, s->signers[vote.member], s->identity.uuid};
    vote.height = s->height;
    vote_sign(&voters, &vote);
    return vote;
}

struct vote vote_of(struct scene *s, uint32_t member, enum vote_kind kind, uint32_t round,
                    const struct sheet *sheet)
{
    struct vote vote = {.kind = kind, .member = member, .round = round};
    if (sheet)
        memcpy(vote.digest, sheet->digest, SIGN_DIGEST);
    return sign(s, vote);
}

void say_vote(struct scene *s, uint32_t member, enum vote_kind kind, uint32_t round,
              const struct sheet *sheet)
{
    uint8_t body[VOTE_BYTES] = {0};
    struct cursor c = cursor_over(body, sizeof body);
    struct vote vote = vote_of(s, member, kind, round, sheet);
    vote_put(&c, &vote);
    struct message m = {.kind = MESSAGE_PBFT_VOTE, .body = {body, sizeof body}};
    speak(s, member, &m, (struct bytes){NULL, 0});
}

/* Three of the members, the first of them the leader of the round. */
struct certificate votes_of(struct scene *s, enum vote_kind kind, uint32_t round,
                            const struct sheet *sheet, const uint32_t members[3])
{
    struct certificate all = {.count = 3};
    for (uint32_t i = 0; i < 3; i++)
        all.votes[i] = vote_of(s, members[i], kind, round, sheet);
    return all;
}

/* The proposal of the leader, who has the number of the round, as `member` passes it on. */
void pass_on(struct scene *s, uint32_t member, uint32_t round, const struct sheet *sheet,
             const struct certificate *changes)
{
    const struct certificate none = {0};
    uint8_t body[VOTE_BYTES + 2 * CERTIFICATE_BYTES] = {0};
    struct cursor c = cursor_over(body, sizeof body);
    struct vote vote = vote_of(s, round, VOTE_PROPOSE, round, sheet);
    vote_put(&c, &vote);
    certificate_put(&c, changes ? changes : &none);
    certificate_put(&c, &none);
    struct message m = {.kind = MESSAGE_PBFT_PROPOSE,
                        .body = {body, sizeof body - cursor_left(&c)}};
    speak(s, member, &m, (struct bytes){sheet->bytes, sheet->len});
}

void propose(struct scene *s, uint32_t leader, uint32_t round, const struct sheet *sheet,
             const struct certificate *changes)
{
    pass_on(s, leader, round, sheet, changes);
}

/* It is in that round; `sheet` was prepared in the first, or nothing was. */
void say_change(struct scene *s, uint32_t member, uint32_t round, const struct sheet *sheet)
{
    static const uint32_t who[] = {0, 2, 3};
    struct certificate proof = {0};
    uint8_t body[VOTE_BYTES + CERTIFICATE_BYTES] = {0};
    struct cursor c = cursor_over(body, sizeof body);
    struct vote vote = {
        .kind = VOTE_CHANGE, .member = member, .round = round, .prepared = sheet ? 1 : 0};
    if (sheet) {
        memcpy(vote.digest, sheet->digest, SIGN_DIGEST);
        proof = votes_of(s, VOTE_PREPARE, 0, sheet, who);
    }
    vote = sign(s, vote);
    vote_put(&c, &vote);
    certificate_put(&c, &proof);
    struct message m = {.kind = MESSAGE_PBFT_CHANGE, .body = {body, sizeof body - cursor_left(&c)}};
    speak(s, member, &m,
          sheet ? (struct bytes){sheet->bytes, sheet->len} : (struct bytes){NULL, 0});
}

/* --- batches --- */

struct bytes letter_by(struct scene *s, struct signer *client, const struct pass *pass,
                       struct message m)
{
    m.kind = MESSAGE_REQUEST;
    m.session = letter_session(client->key);
    m.serial += s->began_us;
    m.request.op.cred.checked = true;
    m.request.op.ino = FS_ROOT_INO;
    memcpy(m.volume, s->identity.uuid, sizeof m.volume);
    s->written = letter_write(client, pass, &m, &s->kept); /* `arena` lasts until a message comes */
    letter_sign(client, &s->written);
    return s->written.bytes;
}

struct bytes letter(struct scene *s, const struct pass *pass, struct message m)
{
    return letter_by(s, s->client, pass, m);
}

struct message mkdir_x(uint64_t serial, uint32_t slot)
{
    return (struct message){
        .serial = serial,
        .slot = slot,
        .request.op = {.code = FS_MKDIR, .name = bytes_from("x"), .mode = 0755}};
}

struct sheet *batch_at(struct scene *s, uint32_t proposer, int64_t later_ns,
                       const struct bytes *letters, uint32_t count)
{
    struct batch batch = {.height = s->height, .proposer = proposer, .count = count};
    struct object_version head;
    batch.time = (int64_t)s->env->ops->wall_ns(s->env) + later_ns;
    memcpy(batch.chain, s->identity.uuid, sizeof s->identity.uuid);
    if (s->height > 1) { /* the head of carry.c ends with the chain */
        struct object_key key = {OBJECT_ORPHAN, 3, 0};
        assert_int_equal(store_get(s->store, key, STAMP_MAX, &head), OK);
        memcpy(batch.chain, head.value.data + head.value.len - SIGN_DIGEST, SIGN_DIGEST);
    }
    for (uint32_t i = 0; i < count; i++)
        batch.items[i] = (struct batch_item){ITEM_LETTER, letters[i]};
    return sheet_of(s->client, &batch);
}

/* --- what is decided is carried out, and answered --- */

void decide(struct scene *s, const struct sheet *sheet)
{
    static const uint32_t who[] = {0, 2, 3};
    struct certificate commits = votes_of(s, VOTE_COMMIT, 0, sheet, who);
    uint8_t body[CERTIFICATE_BYTES] = {0};
    struct cursor c = cursor_over(body, sizeof body);
    certificate_put(&c, &commits);
    struct message m = {.kind = MESSAGE_PBFT_DECIDED,
                        .body = {body, sizeof body - cursor_left(&c)}};
    speak(s, 0, &m, (struct bytes){sheet->bytes, sheet->len});
    sim_advance(s->sim, 100 * MS);
}

const struct said *find_answer(const struct scene *s)
{
    for (uint32_t i = 0; i < s->count && i < SAID; i++)
        if (s->said[i].kind == MESSAGE_PBFT_ANSWER && s->said[i].to == CLIENT && s->said[i].serial)
            return &s->said[i];
    return NULL;
}

void ask(struct scene *s, uint32_t who, enum ask_how how, struct bytes question)
{
    struct message m = {
        .kind = MESSAGE_PBFT_ASK, .serial = 1, .pbft_ask.how = how, .pbft_ask.whole = true};
    speak(s, who, &m, question);
}

const struct said *look_up_by(struct scene *s, const struct pass *pass)
{
    struct message m = {.serial = 900, .request.op = {.code = FS_LOOKUP, .name = bytes_from("x")}};
    s->count = 0;
    ask(s, MEMBERS, ASK_NOW, letter(s, pass, m));
    sim_advance(s->sim, 50 * MS);
    return find_answer(s);
}

const struct said *look_up_x(struct scene *s)
{
    return look_up_by(s, &s->pass);
}

/* One batch with one request, `later_ns` from now; what the client is answered. */
const struct said *order_one(struct scene *s, struct bytes wanted, int64_t later_ns)
{
    ask(s, MEMBERS, ASK_ORDERED, wanted);
    struct sheet *sheet = batch_at(s, 0, later_ns, &wanted, 1);
    s->count = 0;
    decide(s, sheet);
    s->height++;
    sheet_unref(sheet);
    return find_answer(s);
}
