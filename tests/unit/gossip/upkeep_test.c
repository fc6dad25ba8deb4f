/* SPDX-License-Identifier: MIT
 *
 * upkeep_test.c: production's gossip replicas on a simulated network: restored disks, comparison
 * and repair, snapshots, reads of a past state, and a full volume. Each site has one client, which
 * reaches only that site.
 */
#include "three_sites.h"

/* --- restored disks --- */

static struct sim_disk *back_up(struct site *site)
{
    kill_site(site);
    struct sim_disk *copy = sim_disk_clone(site->disk);
    start(site);
    rounds(SOON);
    return copy;
}

/* Site c returns to a state before changes that the others have discarded since. */
static void restore_isolated(enum contract_preset preset)
{
    begin(preset, 0);
    put(a, "both", "old");
    put(a, "gone", "old");
    put(a, "mine", "old");
    put(a, "theirs", "old");
    put(a, "unwanted", "old");
    rounds(SOON);
    struct sim_disk *copy = back_up(c);
    put(a, "both", "aaa");
    put(a, "theirs", "aaa");
    put(a, "new", "aaa");
    must(a, FS_UNLINK, FS_ROOT_INO, "gone");
    rounds(LONG);
    isolate(c, true);
    restore(c, copy);
    put(c, "both", "ccc");
    put(c, "mine", "ccc");
    must(c, FS_UNLINK, FS_ROOT_INO, "unwanted");
    for (uint32_t i = 0; i < SOON; i++) /* its clock overtakes the others' floor */
        put(c, "made", "ccc");
}

#define MERGED "both*=ccc both=aaa made=ccc mine=ccc new=aaa theirs=aaa"

static void a_restored_replica_converges_and_loses_nothing(void **state)
{
    static const enum contract_preset presets[] = {PRESET_EDGE, PRESET_CALENDAR};
    (void)state;
    for (size_t i = 0; i < sizeof presets / sizeof *presets; i++) {
        restore_isolated(presets[i]);
        isolate(c, false);
        for (uint32_t round = 0; unsent(c); round++) {
            assert_true(round < LONG);
            rounds(1);
        }
        isolate(c, true); /* it has said that this is safe */
        rounds(SOON);
        assert_string_equal(files(b, 0), MERGED);
        isolate(c, false);
        rounds(LONG);
        all_have(MERGED, 0);
        assert_int_equal(unsent(c), 0);
        assert_int_equal(ask(b, (struct fs_op){.code = FS_READDIR, .ino = FS_TOLD_INO}), OK);
        assert_int_equal(cell.request.result.entry_count, 1);
        assert_memory_equal(cell.request.result.entries[0].name.data, "both.node3-", 11);
        end();
    }
}

static void cut_link(const struct site *one, const struct site *other, bool cut)
{
    sim_net_cut(cell.sim, one->node, other->node, cut);
    sim_net_cut(cell.sim, other->node, one->node, cut);
}

static const struct past *clock_of(const struct site *site)
{
    return journal_past(lazy_journal(site->manager));
}

static void append(struct site *site, uint64_t ino, const char *text)
{
    const struct fs_op op = {
        .code = FS_WRITE, .ino = ino, .flags = FS_WRITE_APPEND, .value = bytes_from(text)};
    assert_int_equal(ask(site, op), OK);
}

/* Only site a has heard c's last acknowledgement, and has discarded the update. After the restore,
 * c meets b first. If they exchanged updates, the salvage would append these once more. */
static void a_restored_replica_is_stale_whichever_peer_it_meets(void **state)
{
    (void)state;
    begin(PRESET_EDGE, 0);
    const uint64_t log = put(a, "log", "0");
    rounds(SOON);
    struct sim_disk *copy = back_up(c);
    cut_link(b, c, true);
    put(a, "new", "1");
    rounds(LONG);
    isolate(c, true);
    restore(c, copy);
    append(b, log, "b");
    append(c, log, "c");
    rounds(SOON);
    cut_link(b, c, false);
    rounds(SOON);
    isolate(c, false);
    rounds(LONG);
    all_have("log=0bc new=1", 0);
    end();
}

/* RB5. The image has the highest number of all, so no floor is after its horizon. */
static void an_image_with_a_high_number_is_stale_too(void **state)
{
    (void)state;
    begin(PRESET_EDGE, 0);
    isolate(c, true);
    rounds(LONG);
    put(c, "made", "ccc");
    put(a, "new", "aaa");
    struct sim_disk *copy = back_up(c);
    isolate(c, false);
    rounds(LONG);
    restore(c, copy);
    rounds(LONG);
    all_have("made=ccc new=aaa", 0);
    end();
}

/* RB5, DU3. Site b has not heard of a's floor, and takes the restored site's updates. Their numbers
 * are below that floor, or on both sides of it. */
static void a_floor_does_not_swallow_the_updates_of_a_restored_replica(void **state)
{
    (void)state;
    for (uint32_t more = 0; more < 2; more++) {
        begin(PRESET_EDGE, 0);
        const uint64_t log = put(a, "log", "0");
        rounds(SOON);
        struct sim_disk *copy = back_up(c);
        isolate(b, true);
        rounds(SOON); /* its numbers are those of a minority, as the restored site's will be */
        put(b, "new", "1");
        cut_link(a, b, false);
        for (uint32_t i = 0; !past_covers(clock_of(a), clock_of(b)); i++) {
            assert_true(i < LONG);
            rounds(1);
        }
        sim_net_cut(cell.sim, a->node, b->node, true);
        rounds(SOON);
        assert_true(clock_of(a)->floor > clock_of(b)->floor);
        isolate(a, true);
        restore(c, copy);
        append(c, log, "c");
        cut_link(b, c, false);
        rounds(SOON);
        if (more)
            put(c, "made", "ccc");
        rounds(SOON);
        const char *merged = more ? "log=0c made=ccc new=1" : "log=0c new=1";
        isolate(c, true);
        cut_link(a, b, false);
        rounds(LONG);
        assert_string_equal(files(a, 0), merged);
        isolate(c, false);
        rounds(2 * LONG);
        all_have(merged, 0);
        end();
    }
}

/* LZ8. Site c has forgotten its vote, and lets b decide for the same place. */
static void a_rival_decision_loses_no_forced_update(void **state)
{
    (void)state;
    begin(PRESET_CALENDAR, 0);
    rounds(SOON);
    struct sim_disk *copy = back_up(c);
    struct fs_op op = {.code = FS_MKNOD,
                       .ino = FS_ROOT_INO,
                       .name = bytes_from("first"),
                       .mode = FS_REG | 0644,
                       .flags = FS_NAME_FORCED};
    isolate(b, true);
    assert_int_equal(ask(a, op), OK);
    isolate(a, true);
    restore(c, copy);
    cut_link(b, c, false);
    put(b, "other", "b");
    op.name = bytes_from("second");
    assert_int_equal(ask(b, op), OK);
    isolate(a, false);
    rounds(2 * LONG);
    all_have("first= other=b second=", FS_TXN_COMMITTED);
    end();
}

/* LG6. By the number of updates alone, the append of the minority would come first. */
static void the_minority_comes_after_the_majority(void **state)
{
    (void)state;
    for (uint32_t away = 0; away < SITES; away += 2) {
        struct site *sides[] = {&cell.sites[away], b};
        begin(PRESET_EDGE, 0);
        struct fs_op op = {.code = FS_WRITE, .ino = put(a, "log", "0"), .flags = FS_WRITE_APPEND};
        rounds(SOON);
        isolate(sides[0], true);
        rounds(LONG);
        put(b, "other", "1");
        for (uint32_t i = 0; i < 2; i++) {
            op.value = bytes_from(i ? "+majority" : "+few");
            assert_int_equal(ask(sides[i], op), OK);
        }
        isolate(sides[0], false);
        rounds(LONG);
        all_have("log=0+majority+few other=1", 0);
        end();
    }
}

/* LG6. The minority appends as soon as its orderer answers, long before twice `failover`. */
static void an_orderer_knows_its_side_from_its_first_answer(void **state)
{
    (void)state;
    for (uint32_t away = 0; away < SITES; away++) {
        struct site *few = &cell.sites[away], *many = &cell.sites[(away + 1) % SITES];
        begin_optimistic();
        const uint64_t log = put(a, "log", "0");
        rounds(SOON);
        isolate(few, true);
        sim_advance(cell.sim, contract_timing(&cell.contract).suspect);
        append(few, log, "+few");
        put(many, "other", "1");
        append(many, log, "+majority");
        isolate(few, false);
        rounds(LONG);
        all_have("log=0+majority+few other=1", 0);
        end();
    }
}

static void a_rebuild_survives_crashes(void **state)
{
    (void)state;
    for (uint32_t delay = 0; delay < 12; delay++) {
        restore_isolated(PRESET_EDGE);
        isolate(c, false);
        for (uint32_t crashes = 0; crashes < 3; crashes++) {
            sim_advance(cell.sim, (delay + 1) * contract_timing(&cell.contract).heartbeat / 3);
            kill_site(c);
            sim_disk_crash(c->disk, delay);
            start(c);
        }
        rounds(LONG);
        all_have(MERGED, 0);
        end();
    }
}

static void a_restart_rebuilds_nothing(void **state)
{
    (void)state;
    begin(PRESET_EDGE, 0);
    put(a, "file", "aaa");
    isolate(c, true);
    sim_disk_free(back_up(c));
    uint64_t ino = put(c, "made", "ccc");
    rounds(LONG);
    isolate(c, false);
    rounds(LONG);
    assert_int_equal(must(a, FS_LOOKUP, FS_ROOT_INO, "made"), ino); /* a salvage makes a new one */
    end();
}

/* --- comparison --- */

static void scrubbed(struct rm_scrub *scrub)
{
    (void)scrub;
    cell.answered = true;
}

static struct rm_scrub scrub(struct site *site)
{
    struct rm_scrub result = {.done = scrubbed};
    cell.answered = false;
    rm_scrub(site->manager, &result);
    for (uint32_t i = 0; !cell.answered; i++) {
        assert_true(i < LONG);
        rounds(1);
    }
    return result;
}

/* As a bug would: other contents, without an update. */
static void diverge(struct site *site, uint64_t ino, const char *text)
{
    struct workspace ws;
    ws_init(&ws);
    ws_write_pages(&ws, key_block(ino, 0), 0, bytes_from(text), NULL);
    struct write_set writes = ws_write_set(&ws);
    assert_int_equal(
        replica_commit(((struct lazy *)(void *)site->manager)->replica, &writes, false), OK);
    ws_free(&ws);
}

static void a_scrub_rebuilds_the_replica_that_differs(void **state)
{
    (void)state;
    begin(PRESET_EDGE, 0);
    uint64_t ino = put(a, "file", "good");
    rounds(SOON);
    struct rm_scrub result = scrub(a);
    assert_true(result.compared && !result.replaced);
    diverge(a, ino, "evil");
    result = scrub(b);
    assert_true(result.compared && !result.replaced);
    assert_int_equal(scrub(a).replaced, 1);
    rounds(LONG);
    all_have("file*=evil file=good", 0);
    result = scrub(a);
    assert_true(result.compared && !result.replaced);
    isolate(c, true);
    assert_int_equal(scrub(a).compare_err, ERR_TIMEOUT);
    end();
}

static void replicas_compare_unasked(void **state)
{
    (void)state;
    begin(PRESET_CALENDAR, 0);
    uint64_t ino = put(a, "file", "good");
    rounds(SOON);
    diverge(c, ino, "evil");
    rounds((uint32_t)(UINT64_C(400000000000) / contract_timing(&cell.contract).heartbeat));
    all_have("file*=evil file=good", 0);
    end();
}

/* On `calendar`, the peers have decided the order of their updates meanwhile. */
static void a_peer_with_later_updates_gives_the_same_digest(void **state)
{
    static const enum contract_preset presets[] = {PRESET_EDGE, PRESET_CALENDAR};
    struct tree_sum sums[SITES];
    (void)state;
    for (size_t p = 0; p < sizeof presets / sizeof *presets; p++) {
        begin(presets[p], 0);
        put(a, "file", "old");
        rounds(SOON);
        isolate(a, true);
        put(b, "file", "bbb");
        put(b, "more", "bbb");
        rounds(SOON);
        put(a, "file", "aaa");
        lazy_compare(a->manager, 7);
        rounds(1);
        isolate(a, false);
        rounds(SOON);
        for (uint32_t i = 0; i < SITES; i++) {
            assert_int_equal(lazy_digest(cell.sites[i].manager, 7, &sums[i]), OK);
            assert_int_equal(sums[i].hash, sums[0].hash);
        }
        all_have("file*=bbb file=aaa more=bbb", 0);
        end();
    }
}

static void wipe(struct site *site)
{
    kill_site(site);
    sim_disk_free(site->disk);
    site->disk = NULL;
    start(site);
}

static struct lazy *lazy_at(const struct site *site)
{
    return OWNER(site->manager, struct lazy, face);
}

static bool is_offered_a_copy(const struct site *site)
{
    return repair_offers(lazy_at(a)->repair, site->node) ||
           repair_offers(lazy_at(b)->repair, site->node);
}

/* The new replica applies the rename to its copy, which must still have the old name. */
static void a_copy_has_what_is_removed_meanwhile(void **state)
{
    struct fs_op rename = {.code = FS_RENAME, .ino = FS_ROOT_INO, .ino2 = FS_ROOT_INO};
    (void)state;
    rename.name = bytes_from("old");
    rename.name2 = bytes_from("new");
    begin(PRESET_EDGE, 0);
    put(a, "old", "aaa");
    put(a, "gone", "aaa");
    rounds(LONG);
    wipe(c);
    while (!is_offered_a_copy(c))
        assert_true(sim_step(cell.sim));
    isolate(c, true);
    assert_int_equal(ask(a, rename), OK);
    must(a, FS_UNLINK, FS_ROOT_INO, "gone");
    rounds(3);
    assert_true(is_offered_a_copy(c));
    isolate(c, false);
    rounds(LONG);
    all_have("new=aaa", 0);
    struct rm_scrub result = scrub(c);
    assert_true(result.compared && !result.replaced);
    end();
}

/* --- past states --- */

static uint64_t snapshot(struct site *site, const char *name)
{
    return FS_TXN_SNAPSHOT | must(site, FS_LOOKUP, FS_SNAPSHOTS_INO, name);
}

static void a_snapshot_is_the_same_on_all_replicas(void **state)
{
    static const enum contract_preset presets[] = {PRESET_EDGE, PRESET_CALENDAR};
    (void)state;
    for (size_t i = 0; i < sizeof presets / sizeof *presets; i++) {
        begin(presets[i], 0);
        put(a, "file", "old");
        rounds(SOON);
        isolate(c, true);
        put(a, "file", "aaa");
        put(c, "file", "ccc");
        put(c, "more", "ccc");
        assert_int_equal(by_name(a, FS_MKDIR, FS_SNAPSHOTS_INO, "s"), ERR_TIMEOUT);
        assert_int_equal(take_reachable(a, "s"), OK);
        assert_int_equal(take_reachable(c, "s"), OK);
        assert_int_equal(take_reachable(a, "s"), ERR_EXIST);
        put(a, "later", "aaa");
        isolate(c, false);
        rounds(LONG);
        sim_disk_free(back_up(b)); /* a restart */
        uint64_t second = snapshot(b, "s~2");
        all_have("file=aaa", snapshot(c, "s"));
        all_have("file=ccc more=ccc", second);
        all_have("file*=aaa file=ccc later=aaa more=ccc", 0);
        must(b, FS_RMDIR, FS_SNAPSHOTS_INO, "s");
        rounds(SOON);
        wipe(a); /* a new replica gets the snapshots, too */
        rounds(LONG);
        for (uint32_t k = 0; k < SITES; k++)
            assert_int_equal(snapshot(&cell.sites[k], "s"), second);
        all_have("file=ccc more=ccc", second);
        end();
    }
}

/* LS4: by its name, by the number that another replica has told, and as a mount holds it. */
static void a_snapshot_can_be_read_as_soon_as_it_arrives(void **state)
{
    (void)state;
    enum { BY_NUMBER, BY_NAME, HELD, WAYS };
    for (uint32_t way = 0; way < WAYS; way++) {
        begin(PRESET_EDGE, 0);
        put(a, "file", "old");
        isolate(b, true);
        assert_int_equal(take_reachable(a, "s"), OK);
        uint64_t number = snapshot(a, "s");
        put(a, "file", "new");
        isolate(b, false);
        while (!lazy_snapshots_pending(lazy_at(b)))
            assert_true(sim_step(cell.sim));
        const struct fs_op hold = {
            .code = FS_BEGIN, .flags = FS_BEGIN_AT, .offset = number & ~FS_TXN_SNAPSHOT, .txn = 9};
        if (way == HELD)
            assert_int_equal(ask(b, hold), OK);
        uint64_t txn = way == HELD ? hold.txn : way == BY_NAME ? snapshot(b, "s") : number;
        assert_string_equal(files(b, txn), "file=old");
        end();
    }
}

/* As a backup reads. */
static void a_past_state_has_no_later_changes(void **state)
{
    const struct fs_op hold = {
        .code = FS_BEGIN, .flags = FS_BEGIN_AT, .offset = UINT64_MAX, .txn = 9};
    (void)state;
    begin(PRESET_EDGE, 0);
    put(a, "file", "old");
    put(a, "gone", "old");
    assert_int_equal(ask(a, hold), OK);
    put(a, "file", "newer");
    put(a, "more", "new");
    must(a, FS_UNLINK, FS_ROOT_INO, "gone");
    assert_string_equal(files(a, hold.txn), "file=old gone=old");
    end();
}

/* --- a full volume --- */

static uint32_t fill(struct site *site, const char *name, uint32_t most)
{
    struct fs_op op = {.code = FS_WRITE, .value = {cell.data, MIB}};
    op.ino = must(site, FS_MKNOD, FS_ROOT_INO, name);
    memset(cell.data, 'x', MIB);
    while (op.offset / MIB < most && ask(site, op) == OK)
        op.offset += MIB;
    return (uint32_t)(op.offset / MIB);
}

static void removing_files_makes_room(void **state)
{
    (void)state;
    begin(PRESET_EDGE, UINT64_C(24) * MIB);
    assert_in_range(fill(a, "all", 30), 20, 24);
    assert_int_equal(cell.request.err, ERR_NOSPC);
    must(a, FS_UNLINK, FS_ROOT_INO, "all");
    rounds(LONG);
    isolate(c, true); /* together, the two sides write more than fits */
    assert_int_equal(fill(a, "left", 10), 10);
    assert_int_equal(fill(c, "right", 10), 10);
    isolate(c, false);
    rounds(LONG);
    must(b, FS_UNLINK, FS_ROOT_INO, "left");
    must(b, FS_UNLINK, FS_ROOT_INO, "right");
    rounds(LONG);
    assert_int_equal(fill(c, "again", 20), 20);
    end();
}

static void a_snapshot_takes_back_the_merge_of_a_large_file(void **state)
{
    (void)state;
    begin(PRESET_EDGE, 0);
    fill(a, "big", 4);
    rounds(SOON);
    isolate(a, true);
    put(c, "big", "ccc");
    put(a, "big", "aaa");
    assert_int_equal(take_reachable(a, "s"), OK);
    isolate(a, false);
    rounds(LONG);
    all_have("big=aaaxxxxxxxxxxxxx", snapshot(a, "s"));
    struct rm_scrub result = scrub(c);
    assert_true(result.compared && !result.replaced);
    end();
}

static void each_scheduled_snapshot_is_kept_once(void **state)
{
    const struct fs_op list = {.code = FS_READDIR, .ino = FS_SNAPSHOTS_INO, .length = 8};
    uint64_t number = 0;
    (void)state;
    begin(PRESET_EDGE, 0);
    cell.contract.snapshots[0] = 2;
    for (uint32_t i = 0; i < SITES; i++) {
        isolate(&cell.sites[i], true);
        kill_site(&cell.sites[i]);
        start(&cell.sites[i]);
    }
    rounds(SOON);
    for (uint32_t i = 0; i < SITES; i++)
        isolate(&cell.sites[i], false);
    rounds(LONG);
    for (uint32_t i = 0; i < SITES; i++) {
        assert_int_equal(ask(&cell.sites[i], list), OK);
        assert_int_equal(cell.request.result.entry_count, 1);
        number = i ? number : cell.request.result.entries[0].attr.ino;
        assert_int_equal(cell.request.result.entries[0].attr.ino, number);
    }
    end();
}

int main(int argc, char **argv)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(a_restored_replica_converges_and_loses_nothing),
        cmocka_unit_test(a_restored_replica_is_stale_whichever_peer_it_meets),
        cmocka_unit_test(an_image_with_a_high_number_is_stale_too),
        cmocka_unit_test(a_floor_does_not_swallow_the_updates_of_a_restored_replica),
        cmocka_unit_test(a_rival_decision_loses_no_forced_update),
        cmocka_unit_test(the_minority_comes_after_the_majority),
        cmocka_unit_test(an_orderer_knows_its_side_from_its_first_answer),
        cmocka_unit_test(a_rebuild_survives_crashes),
        cmocka_unit_test(a_restart_rebuilds_nothing),
        cmocka_unit_test(a_scrub_rebuilds_the_replica_that_differs),
        cmocka_unit_test(replicas_compare_unasked),
        cmocka_unit_test(a_peer_with_later_updates_gives_the_same_digest),
        cmocka_unit_test(a_copy_has_what_is_removed_meanwhile),
        cmocka_unit_test(a_snapshot_is_the_same_on_all_replicas),
        cmocka_unit_test(a_snapshot_can_be_read_as_soon_as_it_arrives),
        cmocka_unit_test(a_past_state_has_no_later_changes),
        cmocka_unit_test(removing_files_makes_room),
        cmocka_unit_test(a_snapshot_takes_back_the_merge_of_a_large_file),
        cmocka_unit_test(each_scheduled_snapshot_is_kept_once),
    };
    if (argc > 1)
        cmocka_set_test_filter(argv[1]);
    return cmocka_run_group_tests(tests, NULL, NULL);
}
