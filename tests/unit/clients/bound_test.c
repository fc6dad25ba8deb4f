/* SPDX-License-Identifier: MIT
 *
 * bound_test.c: schedules of a bound client (replica/clients/bound.h) that the simulator seldom
 * finds, and the cost of its checks. AGENT is a trusted client, and OTHER the bound one.
 */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <sys/stat.h>

#include <cmocka.h>

#include "../mutants.h"
#include "core/fs/precondition.h"
#include "core/replica/clients/penalties.h"
#include "core/replica/primary_backup/users.h"
#include "core/wire/binding.h"
#include "core/wire/scopes.h"
#include "manager.h"
#include "sim/work.h"

#define USER    1002u
#define PROJECT 3000u
#define DEPTH   300u
#define OP(...) ((struct fs_op){__VA_ARGS__})

struct world {
    struct manager m;
    struct message reply;
    uint64_t serial, sequence;
    uint64_t lent;   /* the first inode number of AGENT */
    uint32_t groups; /* so many of the user's are in force */
    struct text scopes;
    struct message_resume resume;
    bool counts_work; /* which the simulator does only within an event */
    struct env_timer arrival;
    struct message *arriving;
};

static void arrive(struct env_timer *timer)
{
    struct world *w = OWNER(timer, struct world, arrival);
    manager_give(&w->m, OTHER, w->arriving);
}

static struct fs_cred user_of(void *world, uint32_t uid)
{
    static const uint32_t groups[] = {USER, PROJECT};
    const struct world *w = world;
    return (struct fs_cred){
        .uid = uid, .gid = USER, .groups = groups, .group_count = w->groups, .bound = true};
}

static struct asked send_bound(struct world *w, struct fs_op op, bool written_back)
{
    const struct fs_cred user = user_of(w, USER);
    const struct asked asked = {.slot = 1, .serial = ++w->serial, .other = true};
    const uint64_t sequence = written_back ? ++w->sequence : 0;
    struct message m = {.kind = MESSAGE_REQUEST,
                        .session = w->m.other,
                        .slot = asked.slot,
                        .serial = asked.serial,
                        .scopes = {(const uint8_t *)w->scopes.data, w->scopes.len},
                        .request = {.op = op,
                                    .caches = true,
                                    .resume = w->resume,
                                    .user_digest = binding_digest(&user),
                                    .behind = {.able = true, .sequence = sequence}}};
    m.request.behind.first = sequence ? sequence : w->sequence + 1;
    assert_int_equal(binding_admit(&user, true, &m), OK);
    manager_forget(&w->m);
    w->arriving = &m;
    if (w->counts_work) {
        w->m.env->ops->timer_start(w->m.env, &w->arrival, 0);
        manager_pass(&w->m, MS);
    } else {
        arrive(&w->arrival);
    }
    w->arriving = NULL;
    return asked;
}

static enum err await(struct world *w, const struct asked *asked)
{
    for (int i = 0; i < 20 && !manager_reply(&w->m, asked, &w->reply); i++)
        manager_pass(&w->m, MS);
    assert_true(manager_reply(&w->m, asked, &w->reply));
    return w->reply.err;
}

static enum err as_user(struct world *w, struct fs_op op, bool written_back)
{
    const struct asked asked = send_bound(w, op, written_back);
    return await(w, &asked);
}

static struct fs_op write_to(uint64_t ino)
{
    return OP(.code = FS_WRITE, .ino = ino, .value = bytes_from("x"));
}

static uint64_t as_root(struct world *w, struct fs_op op)
{
    const struct asked asked = {
        .slot = 1,
        .serial = ++w->serial,
        .op = op,
        .behind = {.sequence = op.new_ino ? w->serial : 0, .first = w->serial}};
    manager_forget(&w->m);
    manager_ask(&w->m, &asked);
    for (int i = 0; i < 400 && !manager_reply(&w->m, &asked, &w->reply); i++)
        manager_pass(&w->m, i < 20 ? MS : FAILOVER / 20);
    assert_int_equal(await(w, &asked), OK);
    return w->reply.reply.result.attr.ino;
}

static struct fs_op creation(uint64_t dir, const char *name, uint32_t mode, uint32_t uid)
{
    return OP(.code = S_ISDIR(mode) ? FS_MKDIR : FS_MKNOD, .cred = {.uid = uid, .gid = PROJECT},
              .ino = dir, .name = bytes_from(name), .mode = mode);
}

static uint64_t make(struct world *w, uint64_t dir, const char *name, uint32_t mode)
{
    return as_root(w, creation(dir, name, mode, 0));
}

static uint64_t make_own(struct world *w, uint64_t dir, const char *name)
{
    return as_root(w, creation(dir, name, S_IFREG | 0600, USER));
}

static int set_up(void **state)
{
    static struct world w;
    w = (struct world){.groups = 2, .arrival.fire = arrive};
    manager_new_leasing(&w.m, 0);
    w.lent = manager_got(&w.m, AGENT, MESSAGE_OPENED)->terms.numbers.from;
    w.m.other = manager_open(&w.m, OTHER, true);
    *state = &w;
    return 0;
}

static int tear_down(void **state)
{
    struct world *w = *state;
    manager_free(&w->m);
    text_free(&w->scopes);
    return 0;
}

static void give_back(struct world *w, uint64_t ino)
{
    const struct message *recall = manager_got(&w->m, OTHER, MESSAGE_RECALL);
    assert_non_null(recall);
    manager_give(&w->m, OTHER,
                 &(struct message){.kind = MESSAGE_RECALLED,
                                   .session = w->m.other,
                                   .serial = recall->serial,
                                   .recall = {recall->recall.epoch, &ino, 1}});
}

/* BO3: it keeps a shared lease, so that the withdrawal lasts, and then gets an exclusive one. */
static void former_groups_end_with_the_command(void **state)
{
    struct world *w = *state;
    const uint64_t project = make(w, FS_ROOT_INO, "project", S_IFDIR | 0770);
    const uint64_t inside = make_own(w, project, "own"), outside = make_own(w, FS_ROOT_INO, "own");
    assert_int_equal(as_user(w, OP(.code = FS_GETATTR, .ino = FS_ROOT_INO), false), OK);
    assert_int_equal(as_user(w, write_to(inside), false), OK);
    assert_true(w->reply.reply.lease.exclusive);
    manager_pass(&w->m, FAILOVER); /* its promise ends */
    w->groups = 1;
    assert_false(rm_follow_users(w->m.manager, user_of, w));
    give_back(w, inside);
    assert_true(rm_follow_users(w->m.manager, user_of, w));
    assert_int_equal(as_user(w, write_to(outside), true), OK);
    assert_int_equal(as_user(w, write_to(inside), true), ERR_ACCES);
}

/* BO3: a client has acknowledged this write before it could know. */
static void unsent_changes_have_the_former_groups(void **state)
{
    struct world *w = *state;
    const uint64_t inside = make_own(w, make(w, FS_ROOT_INO, "project", S_IFDIR | 0770), "own");
    assert_int_equal(as_user(w, write_to(inside), false), OK);
    w->groups = 1;
    assert_false(rm_follow_users(w->m.manager, user_of, w));
    assert_int_equal(as_user(w, write_to(inside), true), OK);
    assert_int_equal(as_user(w, write_to(inside), false), ERR_ACCES);
    manager_pass(&w->m, BOUND_HOLD * FAILOVER + FAILOVER);
    assert_true(rm_follow_users(w->m.manager, user_of, w));
}

/* --- times: WD7 of bound_leases.h --- */

static int64_t wall_ns(const struct world *w)
{
    return (int64_t)w->m.env->ops->wall_ns(w->m.env);
}

static struct fs_attr attr_of(struct world *w, uint64_t ino)
{
    assert_int_equal(as_user(w, OP(.code = FS_GETATTR, .ino = ino), false), OK);
    return w->reply.reply.result.attr;
}

static struct fs_attr write_back_at(struct world *w, uint64_t ino, int64_t time)
{
    struct fs_op op = write_to(ino);
    op.now = time;
    assert_int_equal(as_user(w, op, true), OK);
    return attr_of(w, ino);
}

static void a_ctime_only_rises(void **state)
{
    struct world *w = *state;
    const uint64_t file = make_own(w, FS_ROOT_INO, "own");
    assert_int_equal(as_user(w, write_to(file), false), OK);
    manager_pass(&w->m, FAILOVER / 2);
    const int64_t honest = wall_ns(w) - (int64_t)FAILOVER / 4;
    assert_int_equal(write_back_at(w, file, honest).ctime, honest);
    assert_int_equal(write_back_at(w, file, honest).ctime, honest + 1);
    assert_int_equal(write_back_at(w, file, honest - (int64_t)MS).ctime, honest + 2);
    const int64_t ahead = write_back_at(w, file, wall_ns(w) + (int64_t)FAILOVER).ctime;
    assert_int_equal(as_user(w, write_to(file), false), OK);
    assert_int_equal(w->reply.reply.result.attr.ctime, ahead + 1);
}

static void a_late_change_keeps_only_its_mtime(void **state)
{
    struct world *w = *state;
    const uint64_t file = make_own(w, FS_ROOT_INO, "own");
    assert_int_equal(as_user(w, write_to(file), false), OK);
    const int64_t then = wall_ns(w) + (int64_t)MS;
    manager_pass(&w->m, 100 * FAILOVER);
    const int64_t oldest = wall_ns(w) - (int64_t)FAILOVER;
    const struct fs_attr attr = write_back_at(w, file, then);
    assert_in_range(attr.ctime, oldest, wall_ns(w));
    assert_int_equal(attr.mtime, then);
    struct fs_attr answered = attr; /* as its client has it, and bases the next change on */
    answered.ctime = answered.version = then;
    w->resume = (struct message_resume){.replay = REPLAY_IF_UNCHANGED,
                                        .precondition = fs_precondition_of(&answered)};
    assert_int_equal(as_user(w, write_to(file), true), OK);
    assert_int_equal(as_user(w, write_to(file), true), ERR_ABORTED);
}

static void a_commit_has_the_time_of_the_replica(void **state)
{
    const struct fs_cred user = user_of(*state, USER);
    struct message m = {.kind = MESSAGE_REQUEST,
                        .request.op = {.code = FS_COMMIT, .txn = 1, .now = 1}};
    assert_int_equal(binding_admit(&user, true, &m), OK);
    assert_int_equal(m.request.op.now, 0);
}

/* --- penalties.h --- */

#define HOLD (BOUND_HOLD * FAILOVER)

static void renew(struct world *w)
{
    const struct fs_cred user = user_of(w, USER);
    struct message m = {.kind = MESSAGE_RENEW, .session = w->m.other, .renew.caches = true};
    assert_int_equal(binding_admit(&user, true, &m), OK);
    manager_give(&w->m, OTHER, &m);
}

static void open_anew(struct world *w)
{
    const struct fs_cred user = user_of(w, USER);
    struct message m = {
        .kind = MESSAGE_OPEN, .serial = 1000 + 2 * ++w->serial, .open.writes_back = true};
    assert_int_equal(binding_admit(&user, true, &m), OK);
    manager_forget(&w->m);
    manager_give(&w->m, OTHER, &m);
    manager_pass(&w->m, 20 * MS);
    w->m.other = manager_got(&w->m, OTHER, MESSAGE_OPENED)->session;
    w->sequence = 0;
}

/* In a new session. A claim to have written the change back must not help. */
static bool gets_lease(struct world *w, uint64_t ino)
{
    open_anew(w);
    assert_int_equal(as_user(w, write_to(ino), true), OK);
    assert_int_equal(as_user(w, write_to(ino), false), OK);
    return w->reply.reply.lease.object_count > 0;
}

/* How long root waits to write the file, if the user's client is heard, and keeps its lease for
 * `kept_ns`. */
static uint64_t wait_of_root(struct world *w, uint64_t ino, uint64_t kept_ns)
{
    const struct asked asked = {.slot = 1, .serial = ++w->serial, .op = write_to(ino)};
    const uint64_t began = sim_now(w->m.sim);
    manager_forget(&w->m);
    manager_ask(&w->m, &asked);
    for (manager_pass(&w->m, 20 * MS); !manager_reply(&w->m, &asked, &w->reply);
         manager_pass(&w->m, FAILOVER / 20)) {
        assert_in_range(sim_now(w->m.sim) - began, 0, HOLD + FAILOVER);
        renew(w);
        if (sim_now(w->m.sim) - began >= kept_ns)
            give_back(w, ino);
    }
    return sim_now(w->m.sim) - began;
}

static void hold_up_for_an_hour(struct world *w, uint64_t kept_ns)
{
    const uint64_t file = make_own(w, FS_ROOT_INO, "own"), length = 1800 * FAILOVER;
    uint64_t waited = 0;
    for (const uint64_t end = sim_now(w->m.sim) + length; sim_now(w->m.sim) < end;) {
        const bool has_lease = gets_lease(w, file);
        const uint64_t wait = wait_of_root(w, file, kept_ns);
        assert_true(has_lease || wait < FAILOVER / 20);
        waited += has_lease ? wait : 0;
        manager_pass(&w->m, HOLD);
    }
    assert_in_range(waited, FAILOVER, length / 50);
}

static void new_sessions_do_not_renew_the_hold(void **state)
{
    hold_up_for_an_hour(*state, UINT64_MAX);
}

static void nor_does_a_return_before_the_suspension(void **state)
{
    hold_up_for_an_hour(*state, FAILOVER);
}

static void sessions_in_stock_share_one_hold(void **state)
{
    struct world *w = *state;
    const uint64_t files[] = {make_own(w, FS_ROOT_INO, "a"), make_own(w, FS_ROOT_INO, "b")};
    assert_true(gets_lease(w, files[0]) && gets_lease(w, files[1]));
    wait_of_root(w, files[0], UINT64_MAX);
    assert_in_range(wait_of_root(w, files[1], UINT64_MAX), 0, FAILOVER);
}

static void a_penalty_survives_a_failover(void **state)
{
    struct world *w = *state;
    const uint64_t file = make_own(w, FS_ROOT_INO, "own");
    assert_true(gets_lease(w, file));
    wait_of_root(w, file, UINT64_MAX);
    manager_restart(&w->m);
    manager_pass(&w->m, FAILOVER);
    assert_false(gets_lease(w, file));
}

/* As a laptop that falls asleep with unsent changes, now and then. */
static void a_rare_offence_costs_little(void **state)
{
    struct world *w = *state;
    const uint64_t file = make_own(w, FS_ROOT_INO, "own");
    for (int day = 0; day < 3; day++) {
        assert_true(gets_lease(w, file));
        wait_of_root(w, file, UINT64_MAX);
        manager_pass(&w->m, HOLD + FAILOVER);
        assert_true(gets_lease(w, file));
        wait_of_root(w, file, FAILOVER / 2); /* which is in time */
        assert_true(gets_lease(w, file));
        wait_of_root(w, file, 0);
        manager_pass(&w->m, PENALTY_HOLDS_MOST * HOLD);
    }
}

static void precedence_of_transactions_is_not_renewed(void **state)
{
    struct world *w = *state;
    const uint64_t file = make(w, FS_ROOT_INO, "file", S_IFREG | 0600);
    struct fs_op begin = {.code = FS_BEGIN, .txn = 1, .flags = FS_BEGIN_ALONE};
    assert_int_equal(as_user(w, begin, false), OK);
    assert_true(wait_of_root(w, file, UINT64_MAX) > FAILOVER / 2);
    assert_int_equal(as_user(w, OP(.code = FS_ROLLBACK, .txn = 1), false), OK);
    begin.txn = 2;
    assert_int_equal(as_user(w, begin, false), OK);
    assert_in_range(wait_of_root(w, file, UINT64_MAX), 0, FAILOVER / 20);
}

/* --- passes and grants --- */

static void reclaim(struct world *w)
{
    for (int i = 0; i < 100; i++) {
        manager_forget(&w->m);
        manager_pass(&w->m, FAILOVER / 20);
        for (uint32_t client = AGENT; client <= OTHER; client++) {
            const struct message *holds = manager_got(&w->m, client, MESSAGE_HOLDS);
            if (holds)
                manager_give(&w->m, client,
                             &(struct message){.kind = MESSAGE_HELD,
                                               .session = holds->session,
                                               .serial = holds->serial});
        }
    }
}

/* PP1 of passes.h, CF9 of confinement.c: AGENT gives one number twice, as a new primary may. */
static void use_a_number_again(struct world *w, uint64_t open, uint64_t closed)
{
    const struct fs_op lookup = {.code = FS_LOOKUP, .ino = w->lent, .name = bytes_from("none")};
    struct fs_op mkdir = creation(open, "dir", S_IFDIR | 0777, 0);
    mkdir.new_ino = w->lent;
    as_root(w, mkdir);
    const uint64_t file = make(w, w->lent, "file", S_IFREG | 0666);
    assert_int_equal(as_user(w, OP(.code = FS_READ, .ino = file), false), OK);
    assert_int_equal(as_user(w, lookup, false), ERR_NOENT);
    as_root(w, OP(.code = FS_UNLINK, .ino = w->lent, .name = bytes_from("file")));
    as_root(w, OP(.code = FS_RMDIR, .ino = open, .name = bytes_from("dir")));
    reclaim(w);
    mkdir.ino = closed;
    as_root(w, mkdir);
    const uint64_t secret =
        make(w, make(w, w->lent, "sub", S_IFDIR | 0777), "file", S_IFREG | 0666);
    assert_int_equal(as_user(w, OP(.code = FS_READ, .ino = secret), false), ERR_ACCES);
}

static void a_pass_is_not_inherited_with_a_number(void **state)
{
    use_a_number_again(*state, FS_ROOT_INO, make(*state, FS_ROOT_INO, "closed", S_IFDIR | 0700));
}

static void nor_is_a_grant(void **state)
{
    struct world *w = *state;
    const uint64_t granted = make(w, FS_ROOT_INO, "granted", S_IFDIR | 0777);
    scopes_add(&w->scopes, &(struct scope){.path = bytes_from("granted")});
    use_a_number_again(w, granted, make(w, FS_ROOT_INO, "other", S_IFDIR | 0777));
}

/* CF9 of confinement.c */
static void a_grant_ends_when_its_directory_is_renamed(void **state)
{
    struct world *w = *state;
    const uint64_t granted = make(w, FS_ROOT_INO, "granted", S_IFDIR | 0777);
    const uint64_t file = make(w, make(w, granted, "sub", S_IFDIR | 0777), "file", S_IFREG | 0666);
    scopes_add(&w->scopes, &(struct scope){.path = bytes_from("granted")});
    assert_int_equal(as_user(w, write_to(file), false), OK);
    as_root(w, OP(.code = FS_RENAME, .ino = FS_ROOT_INO, .name = bytes_from("granted"),
                  .ino2 = FS_ROOT_INO, .name2 = bytes_from("former")));
    assert_int_equal(as_user(w, write_to(file), false), ERR_ACCES);
}

static void checkpointed(struct store_sync *sync, enum err err)
{
    (void)sync;
    assert_int_equal(err, OK);
}

/* The user has a grant too, so both checks are counted. Only reads of the index count. */
static void a_request_does_not_climb_a_deep_tree(void **state)
{
    struct world *w = *state;
    struct store_sync checkpoint = {.done = checkpointed};
    uint64_t dirs[DEPTH] = {make(w, FS_ROOT_INO, "granted", S_IFDIR | 0777)};
    for (uint32_t i = 1; i < DEPTH; i++)
        dirs[i] = make(w, dirs[i - 1], "dir", S_IFDIR | 0777);
    store_checkpoint(w->m.store, &checkpoint);
    manager_pass(&w->m, FAILOVER);
    scopes_add(&w->scopes, &(struct scope){.path = bytes_from("granted")});
    sim_charge_work(w->m.sim, 1);
    w->counts_work = true;
    for (uint32_t i = 0; i < 2 * DEPTH; i++) {
        const uint64_t dir = dirs[i < DEPTH ? i : 2 * DEPTH - 1 - i];
        assert_int_equal(as_user(w, OP(.code = FS_GETATTR, .ino = dir), false), OK);
    }
    assert_in_range(sim_most_work(w->m.sim), 1, 30);
    w->groups = 1; /* so it loses its passes */
    assert_int_equal(as_user(w, OP(.code = FS_GETATTR, .ino = dirs[DEPTH - 1]), false), OK);
    assert_true(sim_most_work(w->m.sim) >= DEPTH - 1);
}

#define TEST(name) cmocka_unit_test_setup_teardown(name, set_up, tear_down)

int main(int argc, char **argv)
{
    const struct CMUnitTest tests[] = {
        TEST(former_groups_end_with_the_command),
        TEST(unsent_changes_have_the_former_groups),
        TEST(a_ctime_only_rises),
        TEST(a_late_change_keeps_only_its_mtime),
        TEST(a_commit_has_the_time_of_the_replica),
        TEST(new_sessions_do_not_renew_the_hold),
        TEST(nor_does_a_return_before_the_suspension),
        TEST(sessions_in_stock_share_one_hold),
        TEST(a_penalty_survives_a_failover),
        TEST(a_rare_offence_costs_little),
        TEST(precedence_of_transactions_is_not_renewed),
        TEST(a_pass_is_not_inherited_with_a_number),
        TEST(nor_is_a_grant),
        TEST(a_grant_ends_when_its_directory_is_renamed),
        TEST(a_request_does_not_climb_a_deep_tree),
    };
    return mutant_options(argc, argv) ? cmocka_run_group_tests(tests, NULL, NULL) : 2;
}
