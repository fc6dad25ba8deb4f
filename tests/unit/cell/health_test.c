/* SPDX-License-Identifier: MIT
 *
 * health_test.c: a volume's tolerance against a model that tries every set of failed nodes; the
 * verdicts that follow from it; and the watch, which must not take load for a fault.
 */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <string.h>

#include <cmocka.h>

#include "core/base/chance.h"
#include "core/cell/health.h"
#include "core/cell/health_watch.h"
#include "core/contract/traits.h"

#define NODES  8u
#define SECOND UINT64_C(1000000000)

static const char *const names[NODES + 1] = {"", "n1", "n2", "n3", "n4", "n5", "n6", "n7", "n8"};

static void count_votes(struct health_facts *f)
{
    const struct traits *traits = contract_traits(&f->contract);
    f->reachable = f->votes.there = f->votes.copies = 0;
    for (const struct replica_facts *r = f->replicas; r < f->replicas + f->replica_count; r++) {
        bool there = r->standing == STANDING_MEMBER, votes = traits->quorum || traits->byzantine;
        f->reachable += there;
        f->votes.there += votes && there ? r->votes : 0;
        f->votes.copies += votes && there && !r->witness;
    }
}

/* The replicas are on the nodes from `first` on, and the registry on n1 to n3. */
static struct health_facts sound(const char *contract, uint32_t first)
{
    struct health_facts f = {.name = "v", .contract_known = true, .registry.wanted = 3};
    struct contract_fault fault;
    assert_int_equal(contract_parse(bytes_from(contract), &f.contract, &fault), OK);
    f.led = f.serves = f.writes = f.chunks.counted = true;
    for (uint32_t i = 0; i < f.contract.replicas; i++)
        f.replicas[f.replica_count++] =
            (struct replica_facts){.node = first + i,
                                   .name = names[first + i],
                                   .statement = STATEMENT_COMPLETE,
                                   .votes = contract_votes_of(&f.contract, names[first + i]),
                                   .witness = f.contract.replicas - i <= f.contract.witnesses,
                                   .stalls.known = true};
    for (uint32_t node = 1; node <= 3; node++)
        f.registry.members[f.registry.count++] =
            (struct voter_facts){node, names[node], VOTER_WORKS};
    if (f.contract.write_votes) {
        f.votes.all = contract_votes(&f.contract);
        f.votes.read = f.contract.read_votes;
        f.votes.write = f.contract.write_votes;
    }
    count_votes(&f);
    return f;
}

static void expect(const struct health_facts *f, enum health_state state, uint32_t failures,
                   const char *words)
{
    const struct volume_health health = health_assess(f);
    if (health.state != state || health.tolerance.failures != failures ||
        !strstr(health.text, words))
        fail_msg("wanted '%s'; got state %d, %u failures: %s", words, health.state,
                 health.tolerance.failures, health.text);
}

/* --- the model: bit n of `failed` is node n --- */

static bool goes_on(const struct health_facts *f, uint32_t failed)
{
    uint32_t copies = 0, votes = 0, members = 0;
    bool view_changes = false;
    for (const struct replica_facts *r = f->replicas; r < f->replicas + f->replica_count; r++) {
        if (r->standing != STANDING_MEMBER)
            continue;
        view_changes |= failed >> r->node & 1;
        if (failed >> r->node & 1 || r->lag_ms)
            continue;
        copies += !r->witness;
        votes += r->votes;
    }
    for (const struct voter_facts *m = f->registry.members; m < f->registry.members + 3; m++)
        members += m->state == VOTER_WORKS && !(failed >> m->node & 1);
    if (copies < f->contract.least)
        return false;
    if (f->votes.all)
        return votes >= f->votes.read && votes >= f->votes.write;
    return contract_is_lazy(&f->contract) || !view_changes || members >= 2;
}

static uint32_t fewest_fatal(const struct health_facts *f)
{
    uint32_t fewest = NODES;
    for (uint32_t failed = 0; failed < 2u << NODES; failed += 2)
        if (!goes_on(f, failed) && (uint32_t)__builtin_popcount(failed) < fewest)
            fewest = (uint32_t)__builtin_popcount(failed);
    return fewest;
}

static void impair(struct health_facts *f, struct chance *chance)
{
    for (struct replica_facts *r = f->replicas; r < f->replicas + f->replica_count; r++) {
        uint64_t what = chance_below(chance, 12);
        r->standing = what == 0 ? STANDING_AWAY : what == 1 ? STANDING_JOINING : STANDING_MEMBER;
        r->lag_ms = what == 2 && contract_traits(&f->contract)->quorum ? 5000 : 0;
    }
    for (uint32_t i = 0; i < 3; i++)
        f->registry.members[i].state = chance_below(chance, 6) ? VOTER_WORKS : VOTER_OUT;
    count_votes(f);
}

static void test_against_the_model(void **state)
{
    static const char *const contracts[] = {
        "preset = strong",
        "preset = strong\nreplicas = 5\nmin-replicas = 1",
        "preset = strong\nreplicate = available",
        "preset = strong\nreplicate = write-all",
        "preset = mirror",
        "preset = strong\nreplicate = quorum\nreplicas = 5",
        "preset = strong\nreplicate = quorum\nreplicas = 5\nvotes = n4:3\nmin-replicas = 1",
        "preset = edge",
        "preset = bft"};
    struct chance chance;
    (void)state;
    chance_seed(&chance, 1);
    for (uint32_t round = 0; round < 3600; round++) {
        struct health_facts f = sound(contracts[round % 9], 1 + (uint32_t)chance_below(&chance, 4));
        uint32_t designed = fewest_fatal(&f) - 1;
        impair(&f, &chance);
        uint32_t fatal = fewest_fatal(&f);
        const struct volume_health health = health_assess(&f);
        assert_int_equal(health.tolerance.designed, designed);
        /* TO2: a view that has lost the registry's nodes can do better than the design. */
        assert_int_equal(health.tolerance.failures,
                         fatal > designed ? designed : fatal - (fatal > 0));
        assert_true(health.state != HEALTH_HEALTHY || fatal > designed);
        for (uint32_t node = 1; node <= NODES && fatal; node++)
            assert_int_equal(tolerance_needs(&f, node), !goes_on(&f, 1u << node));
    }
}

/* --- verdicts --- */

static void test_lag_and_registry(void **state)
{
    struct health_facts f = sound("preset = mirror", 1);
    (void)state;
    f.replicas[1].lag_ms = TOLERANCE_LAG_MS - 1;
    f.registry.unreachable = true;
    expect(&f, HEALTH_HEALTHY, 1, "healthy");
    f.replicas[1].lag_ms = 12300;
    expect(&f, HEALTH_DEGRADED, 0, "NO FURTHER FAILURE: the replica on n2 lags by at least 12 s");

    f = sound("preset = strong\nreplicate = available", 1);
    expect(&f, HEALTH_HEALTHY, 1, "healthy");
    assert_int_equal(tolerance_of(&f).cause, CAUSE_REGISTRY_SIZE);
    f.registry.members[2].state = VOTER_OUT;
    expect(&f, HEALTH_DEGRADED, 0, "the registry member on n3 does not take part");
    assert_true(tolerance_registry_needs(&f.registry, 1));
    assert_false(tolerance_registry_needs(&f.registry, 3));
    f.registry.count = 2;
    expect(&f, HEALTH_DEGRADED, 0, "the registry has only 2 of 3 members");
    f.registry.count = f.registry.wanted = 1; /* a cell of two nodes can do no better */
    expect(&f, HEALTH_HEALTHY, 0, "healthy");
    f.registry = (struct registry_facts){.count = 0}; /* external */
    expect(&f, HEALTH_HEALTHY, 2, "healthy");
    f.registry.unreachable = true;
    expect(&f, HEALTH_DEGRADED, 0, "the registry is unreachable");
}

static void test_links_and_disks(void **state)
{
    struct health_facts f = sound("preset = strong", 1);
    (void)state;
    f.replicas[2].unreachable = 1u << 1;
    expect(&f, HEALTH_DEGRADED, 0, "the link between n2 and n3 is down");
    assert_true(tolerance_needs(&f, 1));
    assert_false(tolerance_needs(&f, 2));
    f.replicas[1].standing = STANDING_AWAY;
    count_votes(&f);
    expect(&f, HEALTH_DEGRADED, 0, "works with 2 of 3 replicas; n3 CANNOT REACH n2");

    f = sound("preset = strong", 1);
    f.replicas[1].stalls = (struct disk_stalls){true, 1, 9000}; /* one pause */
    expect(&f, HEALTH_HEALTHY, 1, "healthy");
    f.replicas[1].stalls = (struct disk_stalls){true, 20, 12000};
    expect(&f, HEALTH_DEGRADED, 1, "the disk of n2 is SLOW: syncs stall for 600 ms");
    f.replicas[0].stalls = f.replicas[2].stalls = (struct disk_stalls){true, 9, 4000}; /* load */
    expect(&f, HEALTH_HEALTHY, 1, "healthy");
    f.replicas[0].stalls = (struct disk_stalls){.known = false}; /* an earlier release */
    expect(&f, HEALTH_HEALTHY, 1, "healthy");
}

static void test_chunks_moves_and_space(void **state)
{
    struct health_facts f = sound("preset = large\nreplicas = 5\ncold = rs(4+1)", 4);
    (void)state;
    f.chunks.count = 10;
    expect(&f, HEALTH_HEALTHY, 1, "healthy");
    f.chunks.missing = f.chunks.fatal_failures = 1;
    expect(&f, HEALTH_DEGRADED, 0, "chunks lack 1 copy");
    assert_true(tolerance_needs(&f, 1));

    f = sound("preset = strong", 4);
    f.replicas[f.replica_count++] = (struct replica_facts){.node = 7, .name = "n7", .votes = 1};
    f.move_from = "n4";
    f.move_to = "n7";
    f.replicas[1].standing = STANDING_AWAY;
    expect(&f, HEALTH_DEGRADED, 0, "moving to n7");

    f = sound("preset = strong", 1);
    f.replicas[2].store_full = true;
    f.disk_use.bytes[HOLDER_QUARANTINE] = 3 << 20;
    space_add_rest(&f.disk_use, 4 << 20);
    expect(&f, HEALTH_UNAVAILABLE, 0, "FULL on n3: only deleting is possible; held by quarantine");
    f.replicas[2] = (struct replica_facts){.node = 3, .name = "n3", .standing = STANDING_AWAY};
    count_votes(&f);
    f.size_reached = true;
    f.volume_use = (struct space_use){
        {[HOLDER_FILES] = 2 << 20, [HOLDER_SNAPSHOTS] = 8 << 20, [HOLDER_VERSIONS] = 100}};
    expect(&f, HEALTH_DEGRADED, 0, "raise its size; held by snapshots (8.0 MiB), files (2.0 MiB)");
    assert_null(strstr(health_assess(&f).text, "versions"));
}

/* --- the watch --- */

static void test_watch(void **state)
{
    const struct health_facts mirror = sound("preset = mirror", 1);
    struct replica_watch watch = {.count = 0};
    struct histogram syncs = {0};
    struct rm_peer peer = {.durable = {1, 1}};
    (void)state;
    for (uint64_t s = 1; s <= 40; s++) { /* idle, and then one change */
        histogram_add(&syncs, s <= 10 ? SECOND / 2 : SECOND / 100);
        replica_watch_note(&watch, s * SECOND, (struct stamp){s < 40 ? 1 : 2, 1}, &syncs);
        if (s == 10)
            assert_int_equal(replica_watch_stalls(&watch).count, 9);
    }
    assert_int_equal(replica_watch_stalls(&watch).count, 0);
    assert_int_equal(replica_watch_lag_ms(&watch, 40 * SECOND, &mirror.contract, &peer), 0);
    assert_int_equal(replica_watch_lag_ms(&watch, 43 * SECOND, &mirror.contract, &peer), 3000);
    replica_watch_note(&watch, 44 * SECOND, STAMP_ZERO, &(struct histogram){0}); /* reopened */
    assert_int_equal(replica_watch_stalls(&watch).ms, 0);

    struct condition link = {.holds = false};
    condition_note(&link, true, SECOND);
    condition_note(&link, false, 2 * SECOND);
    condition_note(&link, true, 3 * SECOND);
    assert_false(condition_lasts(&link, 2 * SECOND + CONDITION_LASTS_NS));
    assert_true(condition_lasts(&link, 3 * SECOND + CONDITION_LASTS_NS));
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_against_the_model), cmocka_unit_test(test_lag_and_registry),
        cmocka_unit_test(test_links_and_disks), cmocka_unit_test(test_chunks_moves_and_space),
        cmocka_unit_test(test_watch)};
    return cmocka_run_group_tests(tests, NULL, NULL);
}
