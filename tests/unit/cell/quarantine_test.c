/* SPDX-License-Identifier: MIT
 *
 * quarantine_test.c: entries expire by running time alone.
 */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <stdio.h>
#include <stdlib.h>
#include <unistd.h>

#include <cmocka.h>

#include "core/base/assert.h"
#include "io/json.h"
#include "io/whole_file.h"
#include "node/quarantine.h"

struct scene {
    char root[256], kept[QUARANTINE_PATH_MAX + 32], description[QUARANTINE_PATH_MAX + 32];
    struct quarantine_entry entry;
};

static int set_up(void **state)
{
    struct scene *t = *state = zalloc(sizeof *t);
    const char *tmp = getenv("TMPDIR");
    snprintf(t->root, sizeof t->root, "%.200s/pactfs-quarantine-XXXXXX", tmp ? tmp : "/tmp");
    return mkdtemp(t->root) ? 0 : -1;
}

static int tear_down(void **state)
{
    home_remove_tree(((struct scene *)*state)->root);
    free(*state);
    return 0;
}

static void put(struct scene *t, enum quarantine_kind kind)
{
    const struct quarantine_item item = {
        .kind = kind, .uuid = (const uint8_t[16]){0xab}, .reason = "a test"};
    char path[300];
    snprintf(path, sizeof path, "%s/file", t->root);
    assert_int_equal(whole_file_write(path, bytes_from("data"), 0600, NULL), OK);
    assert_int_equal(quarantine_begin(t->root, &item, &t->entry, NULL), OK);
    assert_int_equal(quarantine_move(&t->entry, path, "a/b/file", NULL), OK);
    snprintf(t->kept, sizeof t->kept, "%s/a/b/file", t->entry.data);
    snprintf(t->description, sizeof t->description, "%s/../entry.json", t->entry.data);
}

static bool is_kept(const struct scene *t)
{
    json_t *rows = quarantine_list(t->root);
    bool kept = access(t->kept, F_OK) == 0;
    assert_int_equal(json_array_size(rows), kept);
    json_decref(rows);
    return kept;
}

static void no_date_expires_it(void **state)
{
    struct scene *t = *state;
    put(t, QUARANTINE_REGISTRY);
    json_t *description = json_load_file(t->description, 0, NULL);
    json_object_set_new(description, "since", json_integer(1));
    assert_int_equal(json_dump_file(description, t->description, 0), 0);
    json_decref(description);
    quarantine_age(t->root, QUARANTINE_S - 1, "");
    assert_true(is_kept(t));
    quarantine_age(t->root, 1, "");
    assert_false(is_kept(t));
}

static void damaged_entry_stays_until_purged(void **state)
{
    struct scene *t = *state;
    put(t, QUARANTINE_CHUNKS);
    assert_int_equal(whole_file_write(t->description, bytes_from("{}"), 0600, NULL), OK);
    quarantine_age(t->root, 2 * QUARANTINE_S, "");
    assert_int_equal(quarantine_purge(t->root, "..", ERASE_REQUESTED, NULL), ERR_NOENT);
    assert_true(is_kept(t));
    assert_int_equal(quarantine_purge(t->root, t->entry.id, ERASE_REQUESTED, NULL), OK);
    assert_false(is_kept(t));
}

/* EX1. Release 0.4 wrote no "held". */
static void replica_is_held_until_acknowledged(void **state)
{
    struct scene *t = *state;
    put(t, QUARANTINE_REPLICA);
    quarantine_age(t->root, 2 * QUARANTINE_S, "");
    json_t *description = json_load_file(t->description, 0, NULL);
    assert_int_equal(json_object_del(description, "held"), 0);
    assert_int_equal(json_dump_file(description, t->description, 0), 0);
    json_decref(description);
    quarantine_age(t->root, 2 * QUARANTINE_S, "");
    assert_int_equal(quarantine_acknowledge(t->root, t->entry.id, NULL), OK);
    quarantine_age(t->root, QUARANTINE_S - 1, "");
    assert_true(is_kept(t));
    quarantine_age(t->root, 1, "");
    assert_false(is_kept(t));
}

/* EX2 */
static void chunks_stay_while_a_replica_of_their_volume_is_held(void **state)
{
    struct scene *t = *state;
    put(t, QUARANTINE_CHUNKS);
    quarantine_age(t->root, QUARANTINE_S, NULL);
    quarantine_age(t->root, QUARANTINE_S, "1 ab000000000000000000000000000000");
    assert_true(is_kept(t));
    quarantine_age(t->root, QUARANTINE_S, "1 cd000000000000000000000000000000");
    assert_false(is_kept(t));
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test_setup_teardown(no_date_expires_it, set_up, tear_down),
        cmocka_unit_test_setup_teardown(damaged_entry_stays_until_purged, set_up, tear_down),
        cmocka_unit_test_setup_teardown(replica_is_held_until_acknowledged, set_up, tear_down),
        cmocka_unit_test_setup_teardown(chunks_stay_while_a_replica_of_their_volume_is_held, set_up,
                                        tear_down),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
