/* SPDX-License-Identifier: MIT
 *
 * names_test.c: names in every spelling, and homes by the names of their cells.
 */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#include <cmocka.h>

#include "node/discovery/homes.h"

#define UUID "00112233445566778899aabbccddeeff"

static void spellings(void **state)
{
    static const char *const same[][2] = {
        {"lab.example.org", "lab.example.org"},
        {"Lab.EXAMPLE.org.", "lab.example.org"},
        {" lab \n", "lab"},
        {"m\xc3\xbcnchen.example", "xn--mnchen-3ya.example"},
        {"M\xc3\x9cNCHEN.example.", "xn--mnchen-3ya.example"},
        {"mu\xcc\x88nchen.example", "xn--mnchen-3ya.example"}, /* two letters that are one */
        {"m\xc3\xbcnchen\xe3\x80\x82"
         "example",
         "xn--mnchen-3ya.example"}, /* a full stop of Japan */
        {"XN--MNCHEN-3YA.example", "xn--mnchen-3ya.example"},
        {"a_b-c", "a_b-c"},
        {"00112233-4455-6677-8899-AABBCCDDEEFF", UUID},
    };
    static const char *const none[] = {"",    ".",   " ",     "-a",       ".a",
                                       "a b", "a/b", "a\x01", "\xff\xfe", "a\xc3"};
    char out[RECORD_NAME_MAX], longest[200];
    (void)state;
    for (size_t i = 0; i < sizeof same / sizeof *same; i++) {
        assert_true(cell_name_plain(same[i][0], out));
        assert_string_equal(out, same[i][1]);
    }
    for (size_t i = 0; i < sizeof none / sizeof *none; i++)
        assert_false(cell_name_plain(none[i], out));
    memset(longest, 'a', sizeof longest);
    longest[63] = '\0';
    assert_true(cell_name_plain(longest, out));
    longest[63] = 'a';
    longest[64] = '\0';
    assert_false(cell_name_plain(longest, out));
}

static void volumes(void **state)
{
    struct volume_place place;
    struct store_error error = {""};
    (void)state;
    assert_int_equal(volume_place_read("Lab.example.org./Work", &place, &error), OK);
    assert_string_equal(place.cell, "lab.example.org");
    assert_string_equal(place.volume, "Work"); /* capitals of a volume's name count */
    assert_false(place.by_uuid);
    assert_int_equal(volume_place_read("work", &place, &error), OK);
    assert_string_equal(place.cell, "");
    assert_int_equal(volume_place_read("@/work", &place, &error), OK);
    assert_string_equal(place.cell, "");
    assert_int_equal(volume_place_read("lab/00112233-4455-6677-8899-AABBCCDDEEFF", &place, &error),
                     OK);
    assert_string_equal(place.volume, UUID);
    assert_true(place.by_uuid);
    assert_int_equal(volume_place_read("a/b/c", &place, &error), ERR_USAGE);
    assert_int_equal(volume_place_read("lab/", &place, &error), ERR_USAGE);
    assert_int_equal(volume_place_read("/work", &place, &error), ERR_USAGE);
    assert_int_equal(volume_place_read("", &place, &error), ERR_USAGE);
}

/* --- homes --- */

static char top[] = "/tmp/pactfs-where-XXXXXX";

static void make_home(const char *name, const char *cell, uint8_t uuid, struct cell_file *file)
{
    char home[200];
    struct store_error error;
    memset(file, 0, sizeof *file);
    memset(file->uuid, uuid, sizeof file->uuid);
    snprintf(file->name, sizeof file->name, "%s", cell);
    snprintf(file->self, sizeof file->self, "me");
    file->role = ROLE_CLIENT;
    snprintf(home, sizeof home, "%s/%s", top, name);
    assert_int_equal(mkdir(home, 0700), 0);
    assert_int_equal(cell_file_save(home, file, &error), OK);
}

static void expect(const char *cell, const char *usual, const char *home)
{
    char found[HOME_PATH_MAX], wanted[200];
    struct store_error error = {""};
    snprintf(wanted, sizeof wanted, "%s/%s", top, home ? home : "");
    assert_int_equal(homes_find(cell, usual, found, &error), home ? OK : ERR_NOENT);
    if (home)
        assert_string_equal(found, wanted);
    else
        assert_non_null(strstr(error.text, "pactfs join"));
}

static void remove_home(const char *name)
{
    char path[250];
    snprintf(path, sizeof path, "%s/%s/cell.json", top, name);
    assert_int_equal(unlink(path), 0);
    snprintf(path, sizeof path, "%s/%s", top, name);
    assert_int_equal(rmdir(path), 0);
}

static void homes(void **state)
{
    static struct cell_file lab, other, old;
    char path[200], one[200], two[200];
    struct joined_cell *cells;
    (void)state;
    assert_non_null(mkdtemp(top));
    snprintf(path, sizeof path, "%s/deep/cells", top);
    assert_int_equal(setenv("PACTFS_CELLS", path, 1), 0);
    make_home("one", "Lab", 1, &lab);
    make_home("two", "lab", 2, &other);
    make_home("old", "old", 3, &old);
    snprintf(one, sizeof one, "%s/one", top);
    snprintf(two, sizeof two, "%s/two", top);
    snprintf(path, sizeof path, "%s/old", top);
    expect("lab", NULL, NULL);
    assert_true(homes_note(one, &lab));
    assert_true(homes_note(one, &lab));
    assert_false(homes_note(two, &other)); /* H1 */
    expect("LAB.", NULL, "one");
    expect("lab", two, "one");
    expect("01010101010101010101010101010101", NULL, "one");
    expect("02020202-0202-0202-0202-020202020202", NULL, "two");
    expect("old", NULL, NULL);
    expect("old", path, "old"); /* H3 */
    assert_int_equal(homes_list(path, &cells), 3);
    assert_string_equal(cells[0].name, "02020202020202020202020202020202");
    assert_string_equal(cells[1].name, "lab");
    assert_string_equal(cells[2].name, "old");
    free(cells);
    remove_home("one"); /* and the name is free */
    expect("lab", NULL, NULL);
    assert_true(homes_note(two, &other));
    expect("lab", NULL, "two");
    remove_home("two");
    remove_home("old");
    const char *const left[] = {"deep/cells/lab", "deep/cells/02020202020202020202020202020202"};
    for (size_t i = 0; i < 2; i++) {
        snprintf(path, sizeof path, "%s/%s", top, left[i]);
        assert_int_equal(unlink(path), 0);
    }
    const char *const folders[] = {"deep/cells", "deep", ""};
    for (size_t i = 0; i < 3; i++) {
        snprintf(path, sizeof path, "%s/%s", top, folders[i]);
        assert_int_equal(rmdir(path), 0);
    }
}

/* H2: a machine was taken out of its cell, and joined again with another home. */
static void joined_anew(void **state)
{
    static struct cell_file lab, other;
    char path[200], homes[3][200];
    static const char *const names[] = {"first", "second", "third"};
    (void)state;
    memcpy(top + strlen(top) - 6, "XXXXXX", 6);
    assert_non_null(mkdtemp(top));
    snprintf(path, sizeof path, "%s/cells", top);
    assert_int_equal(setenv("PACTFS_CELLS", path, 1), 0);
    for (int i = 0; i < 3; i++)
        snprintf(homes[i], sizeof homes[i], "%s/%s", top, names[i]);
    make_home("first", "lab", 1, &lab);
    make_home("second", "lab", 1, &lab);
    make_home("third", "lab", 2, &other);
    assert_true(homes_joined(homes[0], &lab));
    assert_true(homes_joined(homes[1], &lab));
    expect("lab", NULL, "second");
    assert_true(homes_note(homes[0], &lab)); /* the old node starts once more */
    expect("lab", NULL, "second");
    assert_false(homes_joined(homes[2], &other)); /* H1 */
    expect("lab", NULL, "second");
    for (int i = 0; i < 3; i++)
        remove_home(names[i]);
    const char *const left[] = {"cells/lab", "cells/02020202020202020202020202020202"};
    for (size_t i = 0; i < 2; i++) {
        snprintf(path, sizeof path, "%s/%s", top, left[i]);
        assert_int_equal(unlink(path), 0);
    }
    snprintf(path, sizeof path, "%s/cells", top);
    assert_int_equal(rmdir(path), 0);
    assert_int_equal(rmdir(top), 0);
}

int main(void)
{
    const struct CMUnitTest tests[] = {cmocka_unit_test(spellings), cmocka_unit_test(volumes),
                                       cmocka_unit_test(homes), cmocka_unit_test(joined_anew)};
    return cmocka_run_group_tests_name("names", tests, NULL, NULL);
}
