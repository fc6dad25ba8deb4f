/* SPDX-License-Identifier: MIT
 *
 * scene.h: one real replica of a volume whose replicas may lie, and three that a test plays, with
 * their keys.
 */
#ifndef PACTFS_TEST_BYZANTINE_SCENE_H
#define PACTFS_TEST_BYZANTINE_SCENE_H

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <stdlib.h>
#include <string.h>

#include <cmocka.h>

#include "../lone_guard.h"
#include "../mutants.h"
#include "core/replica/pbft/batch.h"
#include "core/replica/pbft/byzantine.h"
#include "core/replica/pbft/copying.h"
#include "core/replica/pbft/letter.h"
#include "core/replica/pbft/read_lease.h"
#include "core/replica/pbft/vote.h"
#include "sim/network.h"
#include "sim/signer.h"

#define WORLD   UINT64_C(5)
#define MEMBERS 4u
#define CLIENT  20u
#define SAID    1024u
#define MS      UINT64_C(1000000)

/* What the real one has said. */
struct said {
    uint32_t to, kind, count;
    uint64_t serial;
    struct vote vote;
    enum err err;
    struct fs_attr attr;
    enum lock_type in_the_way;
    bool leased;
};

struct scene {
    struct sim *sim;
    struct sim_disk *disk;
    struct env *env;
    struct net *net;
    struct store *store;
    struct replica_manager *rm;
    struct lone_guard guard;
    struct charter charter;
    struct signer *signers[MEMBERS], *administrator, *client;
    struct pass pass;
    struct net *nets[MEMBERS + 1]; /* of those that are played, and the client */
    uint32_t numbers[MEMBERS + 1];
    struct store_identity identity;
    struct contract contract;
    struct store_options options;
    uint8_t record[CHARTER_BYTES];
    struct bytes record_bytes;
    uint32_t self;
    struct said said[SAID];
    uint32_t count;
    uint64_t height;               /* of the batch that comes */
    uint64_t began_us;             /* serials are times */
    struct bytes state;            /* what it has told last of its volume; in the arena */
    struct written_letter written; /* the last of letter_by */
    struct arena arena, kept;
};

void begin_life(struct scene *s);
void end_life(struct scene *s, bool power);
struct scene *scene_new(uint32_t self, uint64_t seed);
void scene_free(struct scene *s);
const struct said *find(const struct scene *s, enum vote_kind kind, uint32_t round,
                        const uint8_t *digest);
void speak(struct scene *s, uint32_t member, struct message *m, struct bytes payload);
struct vote vote_of(struct scene *s, uint32_t member, enum vote_kind kind, uint32_t round,
                    const struct sheet *sheet);
void say_vote(struct scene *s, uint32_t member, enum vote_kind kind, uint32_t round,
              const struct sheet *sheet);
struct certificate votes_of(struct scene *s, enum vote_kind kind, uint32_t round,
                            const struct sheet *sheet, const uint32_t members[3]);
void pass_on(struct scene *s, uint32_t member, uint32_t round, const struct sheet *sheet,
             const struct certificate *changes);
void propose(struct scene *s, uint32_t leader, uint32_t round, const struct sheet *sheet,
             const struct certificate *changes);
void say_change(struct scene *s, uint32_t member, uint32_t round, const struct sheet *sheet);
struct bytes letter_by(struct scene *s, struct signer *client, const struct pass *pass,
                       struct message m);
struct bytes letter(struct scene *s, const struct pass *pass, struct message m);
struct message mkdir_x(uint64_t serial, uint32_t slot);
struct sheet *batch_at(struct scene *s, uint32_t proposer, int64_t later_ns,
                       const struct bytes *letters, uint32_t count);
void decide(struct scene *s, const struct sheet *sheet);
const struct said *find_answer(const struct scene *s);
void ask(struct scene *s, uint32_t who, enum ask_how how, struct bytes question);
const struct said *look_up_by(struct scene *s, const struct pass *pass);
const struct said *look_up_x(struct scene *s);
const struct said *order_one(struct scene *s, struct bytes wanted, int64_t later_ns);

#endif
