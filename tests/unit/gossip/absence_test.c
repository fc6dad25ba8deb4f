/* SPDX-License-Identifier: MIT
 *
 * absence_test.c: sites are apart for so long that updates are omitted (retention.h).
 */
#include "absence.h"

#include "core/replica/gossip/omitted.h"
#include "core/replica/open_version.h"

static void append(struct site *site, const char *text)
{
    const struct fs_op op = {.code = FS_WRITE,
                             .ino = must(site, FS_LOOKUP, FS_ROOT_INO, "log"),
                             .flags = FS_WRITE_APPEND,
                             .value = bytes_from(text)};
    assert_int_equal(ask(site, op), OK);
}

/* --- merging --- */

enum { A_EXCEEDS = 1, C_EXCEEDS = 2 };

/* The first files are so recent that they are still in all journals. */
static void change_both_sides(enum contract_preset preset, uint32_t who)
{
    static const char *const names[] = {"both",   "gone",     "mine", "moved",
                                        "needed", "unwanted", "used"};
    begin(preset, SIZE);
    put(a, "log", "0");
    isolate(b, true);
    for (size_t i = 0; i < sizeof names / sizeof *names; i++)
        put(c, names[i], "old");
    rounds(8);
    isolate(b, false);
    isolate(c, true);
    rounds(SOON);
    put(a, "both", "aaa");
    put(a, "used", "aaa");
    append(a, "a");
    must(a, FS_UNLINK, FS_ROOT_INO, "gone");
    must(a, FS_UNLINK, FS_ROOT_INO, "needed");
    put(c, "both", "ccc");
    put(c, "mine", "ccc");
    put(c, "needed", "ccc");
    put(c, "made", "ccc");
    move(c, "moved", "there");
    append(c, "c");
    must(c, FS_UNLINK, FS_ROOT_INO, "unwanted");
    must(c, FS_UNLINK, FS_ROOT_INO, "used");
    if (who & A_EXCEEDS)
        exceed(a);
    if (who & C_EXCEEDS)
        exceed(c);
    append(c, "C");
}

static void assert_merged(void)
{
    all_have("both*=ccc both=aaa log=0acC made=ccc mine=ccc needed=ccc there=old used=aaa", 0);
    assert_true(is_listed(b, "both.node3-") && is_listed(b, "needed") && is_listed(b, "used"));
    assert_int_equal(cell.request.result.entry_count, 3);
}

static void changes_merge_whichever_side_has_exceeded_the_bound(void **state)
{
    (void)state;
    for (uint32_t i = 0; i < 6; i++) {
        uint32_t who = 1 + i % 3;
        change_both_sides(i < 3 ? PRESET_EDGE : PRESET_CALENDAR, who);
        assert_int_equal(needs_transfer(a, c), (who & A_EXCEEDS) != 0);
        assert_true(unsent(c) >= 10);
        reunite();
        assert_merged();
        end();
    }
}

static void crashes_of_either_side_lose_nothing(void **state)
{
    (void)state;
    for (uint32_t delay = 0; delay < 10; delay++) {
        change_both_sides(PRESET_EDGE, A_EXCEEDS | C_EXCEEDS);
        isolate(c, false);
        for (uint32_t crashes = 0; crashes < 4; crashes++) {
            for (uint32_t i = 0; i < LONG * 100 && !rebuild_isolates(lazy_at(c)); i++)
                sim_advance(cell.sim, 100000);
            struct site *site = crashes == 1 ? &cell.sites[delay % 2] : c;
            sim_advance(cell.sim, UINT64_C(500000) * delay * delay);
            kill_site(site);
            sim_disk_crash(site->disk, delay);
            start(site);
        }
        reunite();
        assert_merged();
        end();
    }
}

static void three_lone_sites_merge(void **state)
{
    (void)state;
    begin(PRESET_EDGE, SIZE);
    put(a, "log", "");
    rounds(SOON);
    for (uint32_t i = 0; i < SITES; i++)
        isolate(&cell.sites[i], true);
    for (uint32_t i = 0; i < SITES; i++) {
        const char name[] = {(char)('a' + i), 0};
        put(&cell.sites[i], name, name);
        append(&cell.sites[i], "+");
        exceed(&cell.sites[i]);
    }
    reunite();
    all_have("a=a b=b c=c log=+++", 0);
    end();
}

static void restart(struct site *site)
{
    kill_site(site);
    start(site);
}

/* Returns when a salvage has appended to the site's file, and has not ended. */
static void await_append(const struct site *site, uint64_t ino)
{
    for (uint32_t i = 0; !journal_touches(lazy_at(site)->journal, ino); i++) {
        assert_true(i < LONG * 1000);
        sim_advance(cell.sim, 10000);
    }
}

/* SA3, SA4. The second peer knows nothing of the first salvage. */
static void a_salvage_is_repeated_to_another_peer(void **state)
{
    (void)state;
    for (uint32_t grows = 0; grows < 2; grows++) {
        begin(PRESET_EDGE, SIZE);
        uint64_t log = put(a, "log", "0");
        rounds(SOON);
        isolate(c, true);
        append(c, "1");
        append(a, "a");
        exceed(a);
        exceed(c);
        isolate(a, true);
        connect_sites(a, c);
        await_append(a, log);
        isolate(c, true);
        restart(c);
        if (grows)
            append(c, "2");
        connect_sites(b, c);
        await_salvage(c);
        reunite();
        all_have(grows ? "log*=0a1 log=0a12" : "log=0a1", 0);
        end();
    }
}

/* SA1. Two sites have the line. The first salvage ends after its first update. */
static void two_sites_do_not_append_the_same_line(void **state)
{
    (void)state;
    begin(PRESET_EDGE, SIZE);
    put(a, "log", "0");
    rounds(SOON);
    isolate(b, true);
    isolate(c, true);
    rounds(SOON);
    append(c, "c");
    connect_sites(b, c);
    rounds(10);
    assert_string_equal(files(b, 0), "log=0c");
    isolate(c, true);
    append(a, "a");
    exceed(a);
    connect_sites(a, c);
    for (uint32_t i = 0; journal_lacks(lazy_at(a)->journal, &(struct past){0}, 0) == 0; i++) {
        assert_true(i < LONG * 1000);
        sim_advance(cell.sim, 10000);
    }
    isolate(c, true);
    restart(c);
    connect_sites(a, b);
    await_salvage(b);
    reunite();
    all_have("log*=0c log=0a", 0);
    end();
}

/* SA2. The first site would take the line from the second one too, which the third cannot ask. */
static void a_line_that_may_come_by_gossip_is_not_appended(void **state)
{
    (void)state;
    begin(PRESET_EDGE, SIZE);
    put(a, "log", "0");
    rounds(SOON);
    isolate(c, true);
    append(c, "+");
    exceed(c);
    append(a, "+");
    rounds(SOON);
    connect_sites(a, c);
    await_salvage(c);
    reunite();
    all_have("log*=0+ log=0+", 0);
    end();
}

/* The third site still receives updates, so its own line is followed by one that the others have.
 * Both are in its journal, or omitted. */
static void a_received_line_is_not_sent_back(void **state)
{
    (void)state;
    for (uint32_t omits = 0; omits < 2; omits++) {
        begin(PRESET_EDGE, SIZE);
        put(a, "log", "0");
        rounds(SOON);
        sim_net_cut(cell.sim, c->node, a->node, true);
        sim_net_cut(cell.sim, c->node, b->node, true);
        append(c, "c");
        put(a, "new", "1"); /* the next update has a later time than that line */
        append(a, "a");
        rounds(8);
        assert_string_equal(files(c, 0), "log=0ca new=1");
        isolate(c, true);
        exceed(a);
        if (omits)
            exceed(c);
        reunite();
        all_have("log*=0ca log=0a new=1", 0);
        end();
    }
}

/* SV8. The second site gets the third one's line by an interrupted salvage, and then yields. */
static void a_salvaged_line_is_not_appended_again(void **state)
{
    (void)state;
    for (uint32_t omits = 0; omits < 2; omits++) {
        begin(PRESET_EDGE, SIZE);
        uint64_t log = put(a, "log", "0");
        rounds(SOON);
        for (uint32_t i = 0; i < SITES; i++)
            isolate(&cell.sites[i], true);
        for (uint32_t i = 0; i < SITES; i++) {
            append(&cell.sites[i], (const char[]){(char)('a' + i), 0});
            exceed(&cell.sites[i]);
        }
        connect_sites(b, c);
        await_append(b, log);
        isolate(b, true);
        restart(c);
        if (omits)
            exceed(b);
        connect_sites(a, c);
        rounds(LONG);
        assert_string_equal(files(a, 0), "log=0ac");
        assert_string_equal(files(b, 0), "log=0bc");
        reunite();
        all_have("log*=0bc log=0ac", 0);
        end();
    }
}

/* SA3. The restored site knows nothing of its first salvage, and has another line. */
static void a_restored_site_does_not_append_its_lines_again(void **state)
{
    (void)state;
    for (uint32_t same_peer = 0; same_peer < 2; same_peer++) {
        begin(PRESET_EDGE, SIZE);
        uint64_t log = put(a, "log", "0");
        rounds(SOON);
        isolate(c, true);
        append(c, "1");
        append(a, "a");
        exceed(a);
        exceed(c);
        struct sim_disk *image = sim_disk_clone(c->disk);
        isolate(a, true);
        connect_sites(a, c);
        await_append(a, log);
        isolate(c, true);
        restore(c, image);
        append(c, "2");
        connect_sites(same_peer ? a : b, c);
        await_salvage(c);
        reunite();
        all_have(same_peer ? "log*=012 log=0a1" : "log*=0a1 log=0a12", 0);
        end();
    }
}

/* SA3. The second site gets the line just as the first one omits, and cannot tell its author. */
static void an_unreachable_site_does_not_get_a_line_twice(void **state)
{
    (void)state;
    begin(PRESET_EDGE, SIZE);
    uint64_t log = put(a, "log", "0");
    rounds(SOON);
    store_set_most(b->store, 8 * SIZE);
    isolate(c, true);
    append(a, "a");
    write_pieces(a, must(a, FS_MKNOD, FS_ROOT_INO, "churn"), 4, 0);
    must(a, FS_UNLINK, FS_ROOT_INO, "churn");
    for (uint32_t i = 0; gossip_lacks(lazy_at(a), &lazy_at(a)->neighbours[0]); i++) {
        assert_true(i < LONG);
        rounds(1);
    }
    sim_net_cut(cell.sim, a->node, b->node, true);
    append(c, "c");
    rounds(SOON);
    assert_true(has_omitted(a));
    assert_false(has_omitted(b));
    isolate(b, true);
    sim_net_cut(cell.sim, c->node, b->node, false);
    rounds(SOON);
    assert_string_equal(files(b, 0), "log=0ac");
    isolate(c, true);
    connect_sites(a, c);
    await_append(a, log);
    isolate(c, true);
    sim_net_cut(cell.sim, a->node, b->node, false);
    rounds(SOON);
    assert_string_equal(files(b, 0), "log=0ac");
    connect_sites(a, b);
    rounds(LONG);
    reunite();
    all_have("log*=0ac log=0ac", 0);
    end();
}

/* RT6. The first site hears the second one while the third one is being rebuilt from that. */
static void a_site_that_has_taken_a_salvage_keeps_its_state(void **state)
{
    (void)state;
    begin(PRESET_EDGE, SIZE);
    put(a, "log", "0");
    rounds(SOON);
    for (uint32_t i = 0; i < SITES; i++)
        isolate(&cell.sites[i], true);
    for (uint32_t i = 0; i < SITES; i++) {
        append(&cell.sites[i], (const char[]){(char)('a' + i), 0});
        exceed(&cell.sites[i]);
    }
    connect_sites(b, c);
    await_salvage(c);
    for (uint32_t i = 0; !repair_offers(lazy_at(b)->repair, c->node); i++) {
        assert_true(i < LONG * 1000);
        sim_advance(cell.sim, 10000);
        if (c->failed)
            restart(c);
    }
    isolate(c, true);
    connect_sites(a, b);
    await_salvage(a);
    reunite();
    all_have("log=0bca", 0);
    end();
}

/* RT6 */
static void a_site_that_has_just_started_looks_for_its_majority(void **state)
{
    (void)state;
    begin(PRESET_EDGE, SIZE);
    put(a, "log", "0");
    rounds(SOON);
    isolate(a, true);
    append(a, "a");
    exceed(a);
    append(b, "b");
    rounds(8);
    isolate(b, true);
    restart(b);
    connect_sites(a, b);
    rounds(10);
    assert_true(needs_transfer(b, a));
    assert_false(rebuild_isolates(lazy_at(b)) || !lazy_at(b)->serves);
    assert_string_equal(files(a, 0), "log=0a");
    reunite();
    all_have("log=0ba", 0);
    end();
}

/* The others have nothing new, so the site that has worked keeps its inodes. */
static void idle_sites_yield_to_a_lone_writer(void **state)
{
    (void)state;
    begin(PRESET_EDGE, SIZE);
    isolate(c, true);
    uint64_t ino = put(c, "made", "ccc");
    exceed(c);
    reunite();
    assert_int_equal(must(a, FS_LOOKUP, FS_ROOT_INO, "made"), ino);
    end();
}

/* LC1 of lazy.c lets a client switch replicas by that clock. */
static void the_clock_covers_salvaged_changes_once_they_are_there(void **state)
{
    (void)state;
    change_both_sides(PRESET_EDGE, A_EXCEEDS | C_EXCEEDS);
    struct stamp room[PAST_MOST];
    struct past seen = {.last = room};
    past_copy(&seen, journal_past(lazy_at(c)->journal));
    isolate(c, false);
    isolate(b, true); /* so the floor cannot rise */
    for (uint32_t i = 0; !past_covers(journal_past(lazy_at(a)->journal), &seen); i++) {
        assert_true(i < LONG);
        rounds(1);
    }
    assert_int_equal(by_name(a, FS_LOOKUP, FS_ROOT_INO, "made"), OK);
    assert_int_equal(by_name(a, FS_LOOKUP, FS_ROOT_INO, "unwanted"), ERR_NOENT);
    end();
}

/* SV6 */
static void open_files_keep_their_version(void **state)
{
    static const char *const names[] = {"both", "mine", "made"};
    struct open_version versions[3];
    (void)state;
    change_both_sides(PRESET_EDGE, A_EXCEEDS | C_EXCEEDS);
    for (uint32_t i = 0; i < 3; i++) {
        put(c, names[i], "ccc");
        versions[i] = cell.request.result.version;
    }
    uint64_t unread = must(a, FS_LOOKUP, FS_ROOT_INO, "mine");
    reunite();
    const struct fs_op write = {
        .code = FS_WRITE, .ino = unread, .offset = 2, .value = bytes_from("A")};
    assert_int_equal(ask(a, write), OK);
    rounds(SOON);
    for (uint32_t i = 0; i < 3; i++) {
        struct fs_op op = {.code = FS_WRITE, .value = bytes_from("C")};
        open_version_show(&op, versions[i]);
        assert_int_equal(ask(c, op), OK);
    }
    rounds(SOON);
    all_have("both*=Ccc both=aaa log=0acC made=Ccc mine=CcA needed=ccc there=old used=aaa", 0);
    end();
}

/* SV6. The receiving side still has the inode, without a name, as long as a site is away. */
static void an_open_file_is_not_written_into_a_removed_version(void **state)
{
    (void)state;
    begin(PRESET_EDGE, SIZE);
    uint64_t ino = put(a, "file", "old");
    rounds(SOON);
    isolate(c, true);
    put(a, "file", "aaa");
    const struct open_version removed = cell.request.result.version;
    put(c, "file", "ccc");
    exceed(a);
    isolate(b, true);
    put(a, "new", "new");
    move(a, "new", "file");
    connect_sites(a, c);
    for (uint32_t i = 0; lazy_at(c)->rebuild.stage != REBUILD_LINGERS; i++) {
        assert_true(i < LONG * 100);
        sim_advance(cell.sim, 100000);
    }
    struct fs_op write = {.code = FS_WRITE, .ino = ino, .value = bytes_from("X")};
    assert_int_equal(ask(a, write), ERR_STALE);
    open_version_show(&write, removed);
    assert_int_equal(ask(a, write), OK);
    reunite();
    all_have("file*=ccc file=new", 0);
    end();
}

/* --- files that belong together --- */

static uint64_t copy_in(uint64_t dir, const char *start)
{
    assert_int_equal(ask(a, (struct fs_op){.code = FS_READDIR, .ino = dir, .length = 32}), OK);
    for (uint32_t i = 0; i < cell.request.result.entry_count; i++) {
        const struct fs_entry *entry = &cell.request.result.entries[i];
        if (entry->name.len > strlen(start) && !memcmp(entry->name.data, start, strlen(start)))
            return entry->attr.ino;
    }
    return 0;
}

static void sets_and_databases_stay_whole(void **state)
{
    uint64_t projects[2], sets[2];
    (void)state;
    begin(PRESET_EDGE, SIZE);
    uint64_t data = must(a, FS_MKDIR, FS_ROOT_INO, "data");
    put_in(a, data, "db", "old");
    for (uint32_t i = 0; i < 2; i++) {
        projects[i] = must(a, FS_MKDIR, FS_ROOT_INO, i ? "alone" : "both");
        sets[i] = must(a, FS_MKDIR, projects[i], ".git");
        put_in(a, sets[i], "head", "old");
        put_in(a, sets[i], "pack", "old");
        put_in(a, sets[i], "same", "old");
    }
    rounds(SOON);
    isolate(c, true);
    put_in(a, sets[0], "head", "aaa");
    put_in(a, data, "db", "aaa");
    put_in(c, data, "db-wal", "ccc");
    for (uint32_t i = 0; i < 2; i++) {
        put_in(c, sets[i], "new", "ccc");
        must(c, FS_UNLINK, sets[i], "pack");
    }
    exceed(a);
    exceed(c);
    reunite();
    assert_string_equal(files_in(a, sets[0], 0), "head=aaa pack=old same=old");
    assert_string_equal(files_in(a, copy_in(projects[0], ".git."), 0), "head=old new=ccc same=old");
    assert_string_equal(files_in(a, sets[1], 0), "head=old new=ccc same=old");
    assert_int_equal(copy_in(projects[1], ".git."), 0);
    assert_int_equal(ask(a, (struct fs_op){.code = FS_LISTXATTR, .ino = sets[1]}), OK);
    assert_int_equal(cell.request.result.value.len, 0);
    assert_string_equal(files_in(a, data, 0), "db*=ccc db*=old db=aaa");
    assert_true(is_listed(a, ".git.node3-") && is_listed(a, "db.node3-"));
    end();
}

/* --- space --- */

static void space_returns_while_sites_are_away(void **state)
{
    (void)state;
    for (uint32_t i = 0; i < 4; i++) {
        struct site *site = i % 2 ? c : a;
        begin(i < 2 ? PRESET_EDGE : PRESET_CALENDAR, SIZE);
        write_pieces(site, must(site, FS_MKNOD, FS_ROOT_INO, "large"), 11, PIECE);
        rounds(SOON);
        isolate(c, true);
        for (uint32_t k = 0; k < 2; k++) {
            must(site, FS_UNLINK, FS_ROOT_INO, "large");
            write_pieces(site, must(site, FS_MKNOD, FS_ROOT_INO, "large"), 11, PIECE);
        }
        must(site, FS_UNLINK, FS_ROOT_INO, "large");
        rounds(LONG);
        assert_in_range(store_live_bytes(site->store), 0, MIB / 16);
        end();
    }
}

/* RT7 */
static void space_returns_while_a_rebuilt_site_cannot_vote(void **state)
{
    (void)state;
    begin(PRESET_CALENDAR, SIZE);
    isolate(c, true);
    put(c, "made", "ccc");
    exceed(a);
    isolate(a, true);
    connect_sites(b, c);
    rounds(LONG);
    assert_false(council_is_seated(&lazy_at(c)->deciding.council));
    write_pieces(c, must(c, FS_MKNOD, FS_ROOT_INO, "file"), 16, 0);
    rounds(LONG);
    assert_in_range(store_live_bytes(b->store), 0, MIB);
    assert_in_range(store_live_bytes(c->store), 0, MIB);
    reunite();
    all_have("file=xxxxxxxxxxxxxxxx made=ccc", FS_TXN_COMMITTED);
    end();
}

/* The floor never reaches the newest update, and the undo data has to be read first. */
static void a_minority_omits_during_a_stream_of_updates(void **state)
{
    (void)state;
    begin(PRESET_CALENDAR, SIZE);
    isolate(c, true);
    put(c, "made", "ccc");
    exceed(a);
    isolate(a, true);
    connect_sites(b, c);
    rounds(LONG);
    const struct fs_op op = {.code = FS_WRITE,
                             .ino = must(c, FS_MKNOD, FS_ROOT_INO, "file"),
                             .value = {cell.data, PIECE / 32}};
    for (uint32_t i = 0; i < 4 * LONG; i++) {
        assert_int_equal(ask(c, op), OK);
        sim_advance(cell.sim, contract_timing(&cell.contract).heartbeat / 8);
        assert_in_range(store_live_bytes(b->store), 0, SIZE / 2);
    }
    end();
}

/* RT8 */
static void space_returns_when_a_copying_site_is_cut_off(void **state)
{
    struct site *donor = NULL;
    (void)state;
    begin(PRESET_EDGE, SIZE);
    write_pieces(a, must(a, FS_MKNOD, FS_ROOT_INO, "large"), 11, PIECE);
    rounds(SOON);
    kill_site(c);
    sim_disk_free(c->disk);
    c->disk = NULL;
    start(c);
    for (uint32_t i = 0; !donor; i++) {
        assert_true(i < LONG * 1000);
        sim_advance(cell.sim, 100000);
        donor =
            repair_offers(lazy_at(&cell.sites[i % 2])->repair, c->node) ? &cell.sites[i % 2] : NULL;
    }
    isolate(c, true);
    must(donor, FS_UNLINK, FS_ROOT_INO, "large");
    write_pieces(donor, must(donor, FS_MKNOD, FS_ROOT_INO, "large"), 11, PIECE);
    reunite();
    all_have("large=xxxxxxxxxxxxxxxx", 0);
    end();
}

struct timed_pin {
    struct store_pin pin;
    struct env_timer timer;
};

static void unpin(struct env_timer *timer)
{
    store_unpin(b->store, &OWNER(timer, struct timed_pin, timer)->pin);
}

/* The pin stands for a state transfer that outlasts the trimming of the journal. */
static void changes_wait_for_the_space_that_a_pin_holds(void **state)
{
    struct timed_pin held = {.timer.fire = unpin};
    (void)state;
    begin(PRESET_EDGE, SIZE);
    uint64_t ino = put(b, "file", "old");
    isolate(a, true);
    write_pieces(b, ino, 1, 0);
    store_pin(b->store, store_last_stamp(b->store), &held.pin);
    b->env->ops->timer_start(b->env, &held.timer, 3 * cell.contract.failover_ns);
    store_set_most(b->store, store_live_bytes(b->store) - PIECE / 2);
    isolate(a, false);
    rounds(1);
    put(b, "small", "bbb");
    rounds(SOON);
    all_have("file=xxxxxxxxxxxxxxxx small=bbb", 0);
    end();
}

/* IM2 */
static void short_lived_files_leave_no_images(void **state)
{
    uint64_t before = 0;
    (void)state;
    begin(PRESET_EDGE, SIZE);
    isolate(c, true);
    exceed(c);
    for (uint32_t i = 0; i < 200; i++) {
        char name[16];
        snprintf(name, sizeof name, "file%u", i);
        put(c, name, "ccc");
        must(c, FS_UNLINK, FS_ROOT_INO, name);
        if (i % 100 == 99)
            rounds(LONG);
        before = i == 99 ? store_live_bytes(c->store) : before;
    }
    assert_in_range(store_live_bytes(c->store), 0, before + 2000);
    end();
}

static void together_the_sides_may_exceed_the_size(void **state)
{
    (void)state;
    begin(PRESET_EDGE, SIZE);
    isolate(c, true);
    write_pieces(a, must(a, FS_MKNOD, FS_ROOT_INO, "left"), 11, PIECE);
    write_pieces(c, must(c, FS_MKNOD, FS_ROOT_INO, "right"), 11, PIECE);
    reunite();
    all_have("left=xxxxxxxxxxxxxxxx right=xxxxxxxxxxxxxxxx", 0);
    must(b, FS_UNLINK, FS_ROOT_INO, "left");
    put(b, "small", "bbb");
    end();
}

/* The second site is full of an update that it keeps until the first one is excused. */
static void a_salvage_does_not_end_the_wait_for_space(void **state)
{
    (void)state;
    begin(PRESET_EDGE, SIZE);
    isolate(c, true);
    put(c, "made", "ccc");
    exceed(c);
    uint64_t ino = put(b, "file", "old");
    rounds(SOON);
    isolate(a, true);
    write_pieces(b, ino, 1, 0);
    store_set_most(b->store, store_live_bytes(b->store) - PIECE / 2);
    connect_sites(b, c);
    for (uint32_t i = 0; lazy_at(b)->retention.guest != c->node; i++) {
        assert_true(i < LONG * 100);
        sim_advance(cell.sim, 100000);
    }
    rounds(1);
    assert_false(store_may_grow(b->store, 1));
    put(b, "small", "bbb");
    store_set_most(b->store, SIZE);
    reunite();
    all_have("file=xxxxxxxxxxxxxxxx made=ccc small=bbb", 0);
    end();
}

int main(int argc, char **argv)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(changes_merge_whichever_side_has_exceeded_the_bound),
        cmocka_unit_test(crashes_of_either_side_lose_nothing),
        cmocka_unit_test(three_lone_sites_merge),
        cmocka_unit_test(a_salvage_is_repeated_to_another_peer),
        cmocka_unit_test(two_sites_do_not_append_the_same_line),
        cmocka_unit_test(a_line_that_may_come_by_gossip_is_not_appended),
        cmocka_unit_test(a_received_line_is_not_sent_back),
        cmocka_unit_test(a_salvaged_line_is_not_appended_again),
        cmocka_unit_test(a_restored_site_does_not_append_its_lines_again),
        cmocka_unit_test(an_unreachable_site_does_not_get_a_line_twice),
        cmocka_unit_test(a_site_that_has_taken_a_salvage_keeps_its_state),
        cmocka_unit_test(a_site_that_has_just_started_looks_for_its_majority),
        cmocka_unit_test(idle_sites_yield_to_a_lone_writer),
        cmocka_unit_test(the_clock_covers_salvaged_changes_once_they_are_there),
        cmocka_unit_test(open_files_keep_their_version),
        cmocka_unit_test(an_open_file_is_not_written_into_a_removed_version),
        cmocka_unit_test(sets_and_databases_stay_whole),
        cmocka_unit_test(space_returns_while_sites_are_away),
        cmocka_unit_test(space_returns_while_a_rebuilt_site_cannot_vote),
        cmocka_unit_test(a_minority_omits_during_a_stream_of_updates),
        cmocka_unit_test(space_returns_when_a_copying_site_is_cut_off),
        cmocka_unit_test(changes_wait_for_the_space_that_a_pin_holds),
        cmocka_unit_test(short_lived_files_leave_no_images),
        cmocka_unit_test(a_salvage_does_not_end_the_wait_for_space),
        cmocka_unit_test(together_the_sides_may_exceed_the_size),
    };
    if (argc > 1)
        cmocka_set_test_filter(argv[1]);
    return cmocka_run_group_tests(tests, NULL, NULL);
}
