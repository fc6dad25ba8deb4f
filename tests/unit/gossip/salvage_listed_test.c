/* SPDX-License-Identifier: MIT
 *
 * salvage_listed_test.c: SV7 and SV13 of rebuild/salvage.h. Site c yields to the others.
 */
#include "absence.h"
#include "core/replica/reconcile/replay.h"
#include "core/wire/listings.h"

static int by_text(const void *x, const void *y)
{
    return strcmp(x, y);
}

static const char *word_of(const struct conflict_entry *entry)
{
    switch (entry->fate) {
    case APART_KEPT:
        return "kept";
    case APART_QUARANTINED:
    case APART_OUTLIVES:
        assert_int_equal(entry->machine >> 16, c->node);
        return entry->fate == APART_OUTLIVES ? "outlives" : "quarantined";
    default:
        return "other";
    }
}

/* A snapshot's name begins with @. */
static void all_list(const char *expected)
{
    for (struct site *site = cell.sites; site < cell.sites + SITES; site++) {
        char lines[16][64], text[TEXT_MAX] = "";
        assert_int_equal(ask(site, (struct fs_op){.code = FS_READDIR, .ino = FS_TOLD_INO}), OK);
        const uint32_t count = cell.request.result.entry_count;
        assert_in_range(count, 0, 16);
        for (uint32_t i = 0; i < count; i++) {
            const struct conflict_entry one =
                conflict_entry_decode(&cell.request.result.entries[i]);
            (void)snprintf(lines[i], sizeof lines[i], "%s%.*s:%s",
                           one.dir == FS_SNAPSHOTS_INO ? "@" : "", (int)one.name.len,
                           (const char *)one.name.data, word_of(&one));
        }
        qsort(lines, count, sizeof *lines, by_text);
        for (uint32_t i = 0; i < count; i++)
            (void)snprintf(text + strlen(text), sizeof text - strlen(text), "%s%s", i ? " " : "",
                           lines[i]);
        assert_string_equal(text, expected);
    }
}

static void part(void)
{
    rounds(SOON);
    isolate(c, true);
    rounds(SOON);
}

static void transfer(void)
{
    exceed(a);
    exceed(c);
    reunite();
}

static void change_mode(struct site *site, uint64_t ino, uint32_t mode)
{
    const struct fs_op op = {.code = FS_SETATTR, .ino = ino, .set = FS_SET_MODE, .attr.mode = mode};
    assert_int_equal(ask(site, op), OK);
}

static void label(struct site *site, uint64_t ino, const char *value)
{
    const struct fs_op op = {
        .code = FS_SETXATTR, .ino = ino, .name = bytes_from("user.x"), .value = bytes_from(value)};
    assert_int_equal(ask(site, op), OK);
}

static void renames_and_attributes_that_lose_are_listed(void **state)
{
    (void)state;
    begin(PRESET_EDGE, SIZE);
    const uint64_t mode = put(a, "mode", "old"), labelled = put(a, "labelled", "old");
    const uint64_t alone = put(a, "alone", "old");
    put(a, "moved", "old");
    put(a, "alike", "old");
    part();
    change_mode(a, mode, 0600);
    change_mode(c, mode, 0640);
    change_mode(c, alone, 0640);
    label(a, labelled, "aaa");
    label(c, labelled, "ccc");
    label(a, FS_ROOT_INO, "aaa");
    label(c, FS_ROOT_INO, "ccc");
    move(a, "moved", "moved-a");
    move(c, "moved", "moved-c");
    move(a, "alike", "same");
    move(c, "alike", "same");
    transfer();
    all_list(".:quarantined labelled:quarantined mode:quarantined moved-a:quarantined");
    end();
}

static void files_that_outlive_their_change_are_listed(void **state)
{
    (void)state;
    begin(PRESET_CALENDAR, SIZE);
    static const char *const names[] = {"removed", "rewritten", "plain",
                                        "gone",    "twice",     "carried"};
    for (size_t i = 0; i < sizeof names / sizeof *names; i++)
        put(a, names[i], "old");
    part();
    move(a, "removed", "removed-a");
    move(a, "rewritten", "rewritten-a");
    must(a, FS_UNLINK, FS_ROOT_INO, "twice");
    must(c, FS_UNLINK, FS_ROOT_INO, "twice");
    must(c, FS_UNLINK, FS_ROOT_INO, "removed");
    must(c, FS_UNLINK, FS_ROOT_INO, "gone");
    put(c, "rewritten", "ccc");
    put(c, "plain", "ccc");
    put(c, "carried", "ccc");
    move(c, "carried", "carried-c");
    transfer();
    all_have("carried-c=ccc plain=ccc removed-a=old rewritten-a=old rewritten=ccc", 0);
    all_list("removed-a:outlives rewritten-a:outlives");
    end();
}

static void a_directory_that_stays_is_listed(void **state)
{
    (void)state;
    for (uint32_t transfers = 0; transfers < 2; transfers++) {
        begin(PRESET_EDGE, SIZE);
        const uint64_t dir = must(a, FS_MKDIR, FS_ROOT_INO, "dir");
        part();
        put_in(a, dir, "new", "aaa");
        must(c, FS_RMDIR, FS_ROOT_INO, "dir");
        (transfers ? transfer : reunite)();
        all_list("dir:kept");
        end();
    }
}

static void snapshots_in_quarantine_are_listed(void **state)
{
    (void)state;
    begin(PRESET_EDGE, SIZE);
    assert_int_equal(take_reachable(a, "common"), OK);
    part();
    assert_int_equal(take_reachable(a, "office"), OK);
    assert_int_equal(take_reachable(c, "trip"), OK);
    transfer();
    all_list("@trip:quarantined");
    end();
}

int main(int argc, char **argv)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(renames_and_attributes_that_lose_are_listed),
        cmocka_unit_test(files_that_outlive_their_change_are_listed),
        cmocka_unit_test(a_directory_that_stays_is_listed),
        cmocka_unit_test(snapshots_in_quarantine_are_listed),
    };
    if (argc > 1)
        cmocka_set_test_filter(argv[1]);
    return cmocka_run_group_tests(tests, NULL, NULL);
}
