/* SPDX-License-Identifier: MIT
 *
 * write_lease_test.c: four of production's replicas, and clients with journals that write back,
 * lose their network and die.
 */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include <cmocka.h>

#include "../lone_guard.h"
#include "../mutants.h"
#include "core/client/journal/restart.h"
#include "core/client/stack.h"
#include "core/contract/pages.h"
#include "core/fs/inode.h"
#include "core/replica/manager.h"
#include "core/replica/pbft/letter.h"
#include "sim/mount/journal.h"
#include "sim/network.h"
#include "sim/signer.h"

#define WORLD   UINT64_C(7)
#define MEMBERS 4u
#define MS      UINT64_C(1000000)
#define SECOND  (1000 * MS)

struct member {
    struct sim_disk *disk;
    struct env *env;
    struct store *store;
    struct signer *signer;
    struct replica_manager *manager;
    struct lone_guard guard;
};

struct client {
    uint32_t number;
    struct env *env;
    struct signer *signer;
    struct client_stack stack;
    struct sim_journal journal;
    uint32_t kept, at_once; /* changes that it has saved; calls that have not waited */
    uint64_t open;          /* an inode that a program has open */
};

static struct {
    struct sim *sim;
    struct charter charter;
    uint8_t record[CHARTER_BYTES];
    struct bytes record_bytes;
    struct store_identity identity;
    struct contract contract;
    struct member members[MEMBERS];
    struct client clients[2];
    struct arena arena;
    uint32_t proposals;  /* that the second member has got */
    struct fs_attr attr; /* of the last result */
    uint64_t held_ms;    /* the most that the second member has reported during a call */
    uint64_t dir;
} w;

static struct client *const ann = &w.clients[0], *const bob = &w.clients[1];

/* --- the world --- */

static struct message decode(struct bytes bytes)
{
    struct message m;
    arena_reset(&w.arena);
    assert_int_equal(wire_decode(bytes, &w.arena, &m), OK);
    return m;
}

static void to_member(void *ctx, uint32_t from, struct bytes bytes)
{
    const struct message m = decode(bytes);
    w.proposals += ctx == &w.members[1] && m.kind == MESSAGE_PBFT_PROPOSE;
    rm_deliver(((struct member *)ctx)->manager, from, &m);
}

static void to_client(void *ctx, uint32_t from, struct bytes bytes)
{
    struct message m = decode(bytes);
    stack_deliver(&((struct client *)ctx)->stack, from, &m);
}

static void start_member(struct member *member, uint32_t number)
{
    struct store_options store = {
        .path = "/v", .node = number, .identity = &w.identity, .limits = store_limits_default()};
    struct store_error error = {""};
    store.limits.segment_bytes = 1U << 20;
    member->disk = sim_disk_new();
    member->env = sim_env_add(w.sim, member->disk);
    assert_int_equal(member->env->ops->dir_make(member->env, store.path), OK);
    assert_int_equal(store_format(member->env, &store, &error), OK);
    assert_int_equal(store_open(member->env, &store, &member->store, &error), OK);
    const struct rm_options options = {.env = member->env,
                                       .net = sim_net(member->env, number),
                                       .identity = &w.identity,
                                       .contract = &w.contract,
                                       .guard = lone_guard_attach(&member->guard, member->store),
                                       .signer = member->signer,
                                       .charter = w.record_bytes};
    assert_int_equal(rm_new(&options, member->store, &member->manager), OK);
    options.net->ops->listen(options.net, to_member, member);
}

static void succeeds(void *ctx, enum err err)
{
    (void)ctx;
    assert_int_equal(err, OK);
}

static uint32_t holds(void *ctx, uint64_t *inos, uint32_t count)
{
    const struct client *client = ctx;
    for (uint32_t i = 0; i < count; i++)
        if (inos[i] == client->open) {
            inos[0] = client->open;
            return 1;
        }
    return 0;
}

static void start_client(struct client *client)
{
    static const uint32_t nodes[MEMBERS] = {1, 2, 3, 4};
    client->env = sim_env_add(w.sim, NULL);
    struct remote_options base = {.env = client->env,
                                  .net = sim_net(client->env, client->number),
                                  .nodes = nodes,
                                  .node_count = MEMBERS,
                                  .journal = &client->journal.region,
                                  .holds = holds,
                                  .ctx = client};
    memcpy(base.volume, w.identity.uuid, sizeof base.volume);
    const struct stack_options options = {.volume =
                                              volume_options(&w.contract, CLIENT_FILES, &base),
                                          .signer = client->signer,
                                          .owner = sim_signer_new(WORLD, 0),
                                          .charter = &w.charter};
    stack_open(&client->stack, &options);
    free(options.owner);
    base.net->ops->listen(base.net, to_client, client);
    remote_begin(client->stack.remote, 600 * SECOND, succeeds, NULL);
    remote_expect(client->stack.remote, NULL, 0);
}

static void kill_client(struct client *client)
{
    sim_stop(client->env);
    stack_abandon(&client->stack);
}

static void kept(void *ctx, const struct fs_op *op)
{
    (void)op;
    ((struct client *)ctx)->kept++;
}

static void make_charter(void)
{
    struct signer *owner = sim_signer_new(WORLD, 0);
    memcpy(w.charter.administrator, owner->key, SIGN_KEY);
    w.charter.salt = w.identity.salt = 5;
    w.charter.created = w.identity.created = 1000000;
    w.charter.count = MEMBERS;
    for (uint32_t i = 0; i < MEMBERS; i++) {
        w.members[i].signer = sim_signer_new(WORLD, i + 1);
        w.charter.members[i].node = i + 1;
        memcpy(w.charter.members[i].key, w.members[i].signer->key, SIGN_KEY);
    }
    w.record_bytes = charter_encode(&w.charter, w.record);
    charter_uuid(owner, w.record_bytes, w.identity.uuid);
    free(owner);
}

static int begin(void **state)
{
    struct contract_fault fault;
    (void)state;
    memset(&w, 0, sizeof w);
    assert_int_equal(contract_compose_new(PRESET_BFT, bytes_from(""), (const char *const[]){NULL},
                                          &w.contract, &fault),
                     OK);
    w.sim = sim_new(1, NULL);
    arena_init(&w.arena);
    make_charter();
    for (uint32_t i = 0; i < MEMBERS; i++)
        start_member(&w.members[i], i + 1);
    for (uint32_t i = 0; i < 2; i++) {
        struct client *client = &w.clients[i];
        client->number = MEMBERS + 1 + i;
        client->signer = sim_signer_new(WORLD, client->number);
        sim_journal_init(&client->journal, kept, client);
        start_client(client);
    }
    sim_advance(w.sim, 3 * SECOND);
    return 0;
}

static int end(void **state)
{
    (void)state;
    for (struct client *client = ann; client <= bob; client++) {
        kill_client(client);
        sim_journal_free(&client->journal);
        free(client->signer);
    }
    for (struct member *member = w.members; member < w.members + MEMBERS; member++) {
        sim_stop(member->env);
        rm_abandon(member->manager);
        store_abandon(member->store);
        free(member->signer);
    }
    sim_free(w.sim);
    for (uint32_t i = 0; i < MEMBERS; i++)
        sim_disk_free(w.members[i].disk);
    arena_free(&w.arena);
    return 0;
}

/* --- calls --- */

static void answered(struct request *request)
{
    *(bool *)request->ctx = true;
}

static uint64_t held_ms(void)
{
    struct rm_status status;
    rm_status(w.members[1].manager, &status);
    return status.held_ms;
}

/* Without a code it is a sync. */
static enum err call(struct client *client, struct fs_op op)
{
    struct executor *executor = remote_executor(client->stack.remote);
    struct request request = {0};
    uint8_t into[16];
    bool done = false;
    request_begin(&request);
    request.op = op;
    request.op.cred.checked = true;
    request.into = into;
    request.done = answered;
    request.ctx = &done;
    const uint64_t until = sim_now(w.sim) + 120 * SECOND;
    const bool at_once =
        (op.code ? executor->ops->execute : executor->ops->sync)(executor, &request);
    while (!at_once && !done) {
        assert_true(sim_step(w.sim) && sim_now(w.sim) < until);
        w.held_ms = held_ms() > w.held_ms ? held_ms() : w.held_ms;
    }
    client->at_once += at_once;
    w.attr = request.result.attr;
    const enum err err = request.err;
    request_end(&request);
    request_free(&request);
    return err;
}

static enum err named(struct client *client, enum fs_code code, uint64_t dir, const char *name)
{
    const uint32_t mode = code == FS_MKNOD ? FS_REG | 0644 : 0755;
    return call(client,
                (struct fs_op){.code = code, .ino = dir, .name = bytes_from(name), .mode = mode});
}

static uint64_t make(struct client *client, enum fs_code code, uint64_t dir, const char *name)
{
    assert_int_equal(named(client, code, dir, name), OK);
    return w.attr.ino;
}

static void append(struct client *client, uint64_t ino)
{
    const struct fs_op op = {
        .code = FS_WRITE, .ino = ino, .flags = FS_WRITE_APPEND, .value = bytes_from("x")};
    assert_int_equal(call(client, op), OK);
}

static uint64_t size_for(struct client *client, const char *name)
{
    assert_int_equal(named(client, FS_LOOKUP, w.dir, name), OK);
    return w.attr.size;
}

static void burst(struct client *client)
{
    for (uint32_t i = 0; i < 4; i++)
        make(client, FS_MKNOD, w.dir, (const char[]){(char)('a' + i), 0});
    sim_advance(w.sim, 20 * MS);
}

/* Then Ann's lease holds the directory. */
static void take_lease(void)
{
    w.dir = make(ann, FS_MKDIR, FS_ROOT_INO, "dir");
    burst(ann);
}

/* A file with three bytes, of which no replica knows. */
static uint64_t leave_unsent(void)
{
    const uint32_t before = ann->at_once;
    const uint64_t ino = make(ann, FS_MKNOD, w.dir, "unsent");
    for (uint32_t i = 0; i < 3; i++)
        append(ann, ino);
    assert_int_equal(ann->at_once - before, 4);
    return ino;
}

static void cut_off(struct client *client, bool cut)
{
    sim_net_partition(w.sim, UINT64_C(1) << client->number, cut);
}

static uint32_t proposals_for_files(uint32_t count)
{
    take_lease();
    const uint32_t before = w.proposals;
    for (uint32_t i = 0; i < count; i++) {
        char name[16];
        snprintf(name, sizeof name, "file%u", i);
        assert_int_equal(named(ann, FS_LOOKUP, FS_ROOT_INO, "dir"), OK);
        append(ann, make(ann, FS_MKNOD, w.dir, name));
    }
    assert_int_equal(call(ann, (struct fs_op){0}), OK);
    return w.proposals - before;
}

/* --- tests --- */

static void many_changes_take_few_agreements(void **state)
{
    (void)state;
    assert_in_range(proposals_for_files(500), 1, 1000 / 30);
    cut_off(ann, true);
    sim_advance(w.sim, 70 * SECOND);
    assert_int_equal(size_for(bob, "file499"), 1);
}

static void another_client_sees_what_was_acknowledged(void **state)
{
    (void)state;
    take_lease();
    leave_unsent();
    const uint64_t began = sim_now(w.sim);
    assert_int_equal(size_for(bob, "unsent"), 3);
    assert_true(sim_now(w.sim) - began < SECOND / 2);
}

static void one_client_wins_a_name(void **state)
{
    (void)state;
    take_lease();
    leave_unsent();
    assert_int_equal(named(bob, FS_MKNOD, w.dir, "unsent"), ERR_EXIST);
}

static void a_read_waits_for_the_clients_own_changes(void **state)
{
    (void)state;
    take_lease();
    assert_int_equal(call(ann, (struct fs_op){.code = FS_READ, .ino = leave_unsent(), .length = 9}),
                     OK);
}

/* Ann keeps working, so only Bob's need ends her term. */
static void the_holder_sees_the_next_clients_change(void **state)
{
    struct executor *executor = remote_executor(bob->stack.remote);
    struct request request = {0};
    bool done = false;
    (void)state;
    take_lease();
    const uint64_t ino = leave_unsent();
    request_begin(&request);
    request.op = (struct fs_op){.code = FS_MKDIR, .ino = w.dir, .name = bytes_from("his")};
    request.op.cred.checked = true;
    request.done = answered;
    request.ctx = &done;
    assert_false(executor->ops->execute(executor, &request));
    for (uint32_t i = 0; !*(const bool *)request.ctx; i++) {
        assert_true(i < 1000);
        append(ann, ino);
        sim_advance(w.sim, MS);
    }
    assert_int_equal(request.err, OK);
    request_end(&request);
    request_free(&request);
    assert_int_equal(named(ann, FS_LOOKUP, w.dir, "his"), OK);
    assert_int_equal(call(ann, (struct fs_op){0}), OK);
}

static void changes_outlast_an_outage_in_which_nobody_waits(void **state)
{
    (void)state;
    take_lease();
    leave_unsent();
    cut_off(ann, true);
    sim_advance(w.sim, 120 * SECOND);
    cut_off(ann, false);
    assert_int_equal(size_for(bob, "unsent"), 3);
    assert_int_equal(ann->kept, 0);
}

static void a_silent_holder_loses_its_lease_and_keeps_its_changes(void **state)
{
    (void)state;
    const uint64_t other = make(bob, FS_MKDIR, FS_ROOT_INO, "other");
    take_lease();
    leave_unsent();
    cut_off(ann, true);
    const uint64_t began = sim_now(w.sim);
    make(bob, FS_MKNOD, other, "file");
    assert_true(sim_now(w.sim) - began < SECOND);
    assert_int_equal(w.held_ms, 0);
    make(bob, FS_MKDIR, w.dir, "unsent");
    assert_in_range(sim_now(w.sim) - began, 59 * SECOND, 65 * SECOND);
    assert_in_range(w.held_ms, 54000, 55000);
    assert_int_equal(held_ms(), 0);
    cut_off(ann, false);
    assert_int_not_equal(call(ann, (struct fs_op){0}), OK);
    assert_int_equal(ann->kept, 2); /* the appends are joined */
    sim_advance(w.sim, 5 * SECOND);
    assert_int_equal(named(ann, FS_LOOKUP, w.dir, "unsent"), OK);
    assert_int_equal(w.attr.mode & FS_TYPE, FS_DIR);
    make(ann, FS_MKNOD, w.dir, "later");
}

/* `made`: the replicas have the bundle, and their answers are lost. */
static void expect_changes_once(bool made, bool same_key)
{
    take_lease();
    leave_unsent();
    for (uint32_t i = 1; i <= MEMBERS; i++)
        sim_net_cut(w.sim, i, ann->number, true);
    sim_advance(w.sim, made ? 50 * MS : 0);
    kill_client(ann);
    cut_off(ann, false);
    ann->journal.region.restarts = same_key;
    if (!same_key) {
        free(ann->signer);
        ann->signer = sim_signer_new(WORLD, 99);
    }
    start_client(ann);
    const uint64_t began = sim_now(w.sim);
    assert_int_equal(size_for(bob, "unsent"), 3);
    assert_true(sim_now(w.sim) - began < 2 * SECOND);
    assert_int_equal(size_for(ann, "unsent"), 3);
    assert_int_equal(call(ann, (struct fs_op){0}), OK);
    assert_int_equal(ann->kept, 0);
}

static void the_next_process_sends_what_the_last_has_acknowledged(void **state)
{
    (void)state;
    expect_changes_once(false, true);
}

static void the_next_process_repeats_nothing(void **state)
{
    (void)state;
    expect_changes_once(true, true);
}

static void so_does_the_next_mount_with_another_key(void **state)
{
    (void)state;
    expect_changes_once(true, false);
}

static void a_client_that_ends_returns_its_lease(void **state)
{
    (void)state;
    take_lease();
    leave_unsent();
    assert_int_equal(call(ann, (struct fs_op){0}), OK);
    stack_close(&ann->stack);
    sim_stop(ann->env);
    const uint64_t began = sim_now(w.sim);
    assert_int_equal(size_for(bob, "unsent"), 3);
    assert_true(sim_now(w.sim) - began < SECOND);
    start_client(ann);
}

static void a_removed_file_stays_while_it_is_open(void **state)
{
    (void)state;
    take_lease();
    ann->open = leave_unsent();
    assert_int_equal(named(ann, FS_UNLINK, w.dir, "unsent"), OK);
    sim_advance(w.sim, 200 * SECOND);
    assert_int_equal(call(ann, (struct fs_op){.code = FS_GETATTR, .ino = ann->open}), OK);
}

/* It lies behind a page of others, and at first under the remover's write lease. */
static void a_file_that_another_client_removes_stays_while_it_is_open(void **state)
{
    (void)state;
    take_lease();
    for (uint32_t i = 0; i < ORPHANS_PAGE; i++) {
        assert_int_equal(named(ann, FS_MKNOD, w.dir, "closed"), OK);
        assert_int_equal(named(ann, FS_UNLINK, w.dir, "closed"), OK);
    }
    const struct fs_op getattr = {.code = FS_GETATTR, .ino = leave_unsent()};
    assert_int_equal(call(bob, getattr), OK);
    bob->open = getattr.ino;
    assert_int_equal(named(ann, FS_UNLINK, w.dir, "unsent"), OK);
    sim_advance(w.sim, 200 * SECOND);
    assert_int_equal(call(bob, getattr), OK);
    bob->open = 0;
    sim_advance(w.sim, 100 * SECOND);
    assert_int_equal(call(bob, getattr), ERR_STALE);
}

/* The texts of release 0.5 lack the line, and its parser takes it for a comment. */
static void only_new_volumes_write_back(void **state)
{
    struct contract_fault fault;
    struct contract read;
    char text[CONTRACT_PRINT_MAX];
    (void)state;
    contract_print_portable(&w.contract, text, sizeof text);
    assert_int_equal(contract_parse(bytes_from(text), &read, &fault), OK);
    assert_int_equal(read.cache, CACHE_WRITE_BACK);
    *strstr(text, WRITE_BACK_LINE) = 0;
    assert_null(strstr(text, "cache"));
    assert_int_equal(contract_parse(bytes_from(text), &read, &fault), OK);
    assert_int_equal(read.cache, CACHE_INVALIDATE);
}

#define TEST(name) cmocka_unit_test_setup_teardown(name, begin, end)

int main(int argc, char **argv)
{
    const struct CMUnitTest tests[] = {
        TEST(many_changes_take_few_agreements),
        TEST(another_client_sees_what_was_acknowledged),
        TEST(one_client_wins_a_name),
        TEST(a_read_waits_for_the_clients_own_changes),
        TEST(the_holder_sees_the_next_clients_change),
        TEST(changes_outlast_an_outage_in_which_nobody_waits),
        TEST(a_silent_holder_loses_its_lease_and_keeps_its_changes),
        TEST(the_next_process_sends_what_the_last_has_acknowledged),
        TEST(the_next_process_repeats_nothing),
        TEST(so_does_the_next_mount_with_another_key),
        TEST(a_client_that_ends_returns_its_lease),
        TEST(a_removed_file_stays_while_it_is_open),
        TEST(a_file_that_another_client_removes_stays_while_it_is_open),
        TEST(only_new_volumes_write_back),
    };
    if (!mutant_options(argc, argv))
        return 2;
    return cmocka_run_group_tests(tests, NULL, NULL);
}
