/* SPDX-License-Identifier: MIT
 *
 * discovery_test.c: what a node that has lost its cell takes from the answers of others.
 */
#include <setjmp.h>
#include <stdarg.h>
#include <string.h>

#include <cmocka.h>

#include "node/cell/machines/discovery.h"

static struct cell_file alpha(void)
{
    return (struct cell_file){.name = "cell",
                              .node = 1,
                              .registry = CELL_REGISTRY_ETCD,
                              .client_port = 30359,
                              .peer_port = 30360,
                              .url_count = 1,
                              .urls = {"https://127.0.0.1:30359"}};
}

static bool take(struct cell_file *file, const char *answer)
{
    json_t *json = json_loads(answer, 0, NULL);
    assert_non_null(json);
    bool taken = discovery_take(json, file);
    json_decref(json);
    return taken;
}

static void what_others_know_replaces_all(void **state)
{
    struct cell_file file = alpha();
    (void)state;
    assert_true(take(
        &file, "{\"nodes\": [{\"number\": 2, \"name\": \"beta\", \"address\": \"10.0.0.2:4700\"}],"
               "\"registry\": {\"kind\": \"etcd\", \"urls\": [\"https://10.0.0.2:4701\"],"
               "\"client_port\": 4701, \"peer_port\": 4702}}"));
    assert_int_equal(file.url_count, 1);
    assert_string_equal(file.urls[0], "https://10.0.0.2:4701");
    assert_int_equal(file.client_port, 30359); /* its own */
}

static void nonsense_changes_nothing(void **state)
{
    struct cell_file file = alpha(), before = file;
    (void)state;
    assert_false(take(&file, "{\"nodes\": []}"));
    assert_false(take(&file, "{\"nodes\": 7}"));
    assert_memory_equal(&file, &before, sizeof file);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(what_others_know_replaces_all),
        cmocka_unit_test(nonsense_changes_nothing),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
