/* SPDX-License-Identifier: MIT
 *
 * traits_test.c: the traits agree with the parser; the summary, and the list of all keys.
 */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <stdio.h>
#include <string.h>

#include <cmocka.h>

#include "core/contract/grace.h"
#include "core/contract/keys.h"
#include "core/contract/pages.h"
#include "core/contract/rules.h"
#include "core/contract/sessions.h"
#include "core/contract/traits.h"

static bool compose(const char *text, const char *word, struct contract *out)
{
    const char *words[] = {word, NULL};
    struct contract_fault fault;
    return contract_compose_for(PRESET_STRONG, bytes_from(text), words, out, &fault) == OK;
}

/* A refusal never denies what the parser would accept, nor the other way round. */
static void features_match_the_parser(void **state)
{
    static const struct {
        enum feature feature;
        const char *word;
    } pairs[] = {{FEATURE_VERSIONS, "versions=write(7d)"},
                 {FEATURE_SNAPSHOTS, "snapshots=daily*7"},
                 {FEATURE_OFFLINE, "apart=yes"}};
    (void)state;
    for (unsigned scheme = REPLICATE_PRIMARY; scheme <= REPLICATE_BYZANTINE; scheme++) {
        char text[64];
        struct contract plain, with;
        (void)snprintf(text, sizeof text, "replicate = %s", rules[KEY_REPLICATE].values[scheme]);
        assert_true(compose(text, NULL, &plain));
        for (size_t i = 0; i < sizeof pairs / sizeof *pairs; i++) {
            struct store_error why = {""};
            bool offered = contract_offers(&plain, pairs[i].feature, "work", &why) == OK;
            assert_int_equal(offered, compose(text, pairs[i].word, &with));
            assert_true(offered || (strstr(why.text, "'work'") && strstr(why.text, text)));
        }
    }
}

static void other_keys_are_named_as_the_cause(void **state)
{
    struct contract c;
    struct store_error why;
    (void)state;
    assert_true(compose("server = stateless", NULL, &c));
    assert_int_equal(contract_offers(&c, FEATURE_TRANSACTIONS, "work", &why), ERR_NOTSUP);
    assert_non_null(strstr(why.text, "(server = stateless)"));
    c = contract_of(PRESET_CONFIG);
    assert_int_equal(contract_offers(&c, FEATURE_TRANSACTIONS, "work", NULL), OK);
    assert_int_equal(contract_offers(&c, FEATURE_JOINT_TRANSACTIONS, "work", NULL), ERR_NOTSUP);
    assert_int_equal(contract_offers(&c, FEATURE_CONFLICTS, "work", NULL), ERR_NOTSUP);
    c = contract_of(PRESET_OFFLINE);
    assert_int_equal(contract_offers(&c, FEATURE_CONFLICTS, "work", NULL), OK);
}

static void summaries(void **state)
{
    static const char *const samples[][1 + EXPLAIN_ASPECTS] = {
        {"preset = local", "1 replica", "linearisable", "fsync", "does not apply", "not the loss"},
        {"", "primary-backup", "linearisable", "fsync", "CP: writes need 2 of 3", "1 of 3"},
        {"replicas = 5\nread = one", "5 replicas", "sequential", "the call", "stale", "2 of 5"},
        {"share = session", "primary", "close-to-open", "when close", "CP", "1 of 3"},
        {"cache = expire(5s)", "primary", "5s out of date", "the call", "CP", "1 of 3"},
        {"preset = offline", "disconnected", "eventual", "fsync", "AP for offline", "1 of 3"},
        {"preset = mirror", "1 witness", "linearisable", "all 2 disks, or at least 1",
         "2 of 3 votes", "1 of 3"},
        {"preset = fast-read", "write-all", "linearisable", "all 3 disks", "3 of 3", "can stop"},
        {"preset = config\norder = causal", "active", "causal", "fsync", "stale", "1 of 3"},
        {"preset = config\nsync = entry", "active", "entry", "fsync", "CP", "1 of 3"},
        {"preset = edge", "gossip", "eventual", "one disk", "AP", "2 of 3"},
        {"preset = calendar", "Bayou", "commit order", "one disk", "AP", "2 of 3"},
        {"replicate = available-optimistic", "optimistic", "within", "least 1", "undone", "2 of 3"},
        {"preset = bft\nreplicas = 7", "PBFT", "linearisable", "5 disks", "5 of 7",
         "Byzantine faults of 2"},
    };
    (void)state;
    for (size_t i = 0; i < sizeof samples / sizeof *samples; i++) {
        struct contract c;
        struct explain_aspect lines[EXPLAIN_ASPECTS];
        assert_true(compose(samples[i][0], NULL, &c));
        explain_summary(&c, lines);
        for (unsigned k = 0; k < EXPLAIN_ASPECTS; k++)
            if (!strstr(lines[k].text, samples[i][1 + k]))
                fail_msg("'%s': '%s' lacks '%s'", samples[i][0], lines[k].text, samples[i][1 + k]);
    }
}

/* `take` suggests offline=yes where the feature is offered. */
static void hoarding_is_offered_only_where_it_can_be_turned_on(void **state)
{
    static const char *const samples[][2] = {
        {"preset = large", "data = chunks"},
        {"preset = vm", "durable = on-fsync"},
        {"preset = strong\nshare = session", "share = session"},
        {"preset = strong\nlease = 30s", "'lease'"},
        {"preset = strong\npage-cache = on", NULL},
        {"preset = offline", NULL}};
    struct contract c;
    struct contract_fault fault;
    struct store_error why;
    (void)state;
    for (size_t i = 0; i < sizeof samples / sizeof *samples; i++) {
        assert_int_equal(contract_parse(bytes_from(samples[i][0]), &c, &fault), OK);
        assert_int_equal(contract_offers(&c, FEATURE_OFFLINE, "v", &why),
                         samples[i][1] ? ERR_NOTSUP : OK);
        if (samples[i][1])
            assert_true(strstr(why.text, samples[i][1]) && strstr(why.text, "preset offline"));
    }
}

static void all_keys_and_presets_are_listed(void **state)
{
    struct contract_key key;
    unsigned expected = KEY_PRESET + 1;
    (void)state;
    for (unsigned place = 0; contract_next_key(PRESETS, &place, &key); expected++) {
        assert_string_equal(key.name, rules[expected].key);
        assert_non_null(key.meaning);
        for (unsigned i = 0; i < RULE_VALUES && rules[expected].values[i]; i++)
            assert_non_null(strstr(key.values, rules[expected].values[i]));
    }
    assert_int_equal(expected, KEY_BUILT);
    for (enum contract_preset preset = 0; preset < PRESETS; preset++) {
        assert_non_null(contract_preset_meaning(preset));
        assert_non_null(strstr(PRESETS_BUILT, contract_preset_name(preset)));
    }
}

static void preset_vm(void **state)
{
    struct contract c;
    (void)state;
    assert_true(compose("preset = vm", NULL, &c));
    assert_true(c.cache == CACHE_INVALIDATE && c.durable == DURABLE_SYNCED);
}

static void chunks_are_refused_where_they_would_be_wrong(void **state)
{
    static const char *const obstacles[] = {
        "preset = mirror",    "preset = edge",      "preset = offline", "preset = vm",
        "read = one",         "server = stateless", "share = session",  "versions = close(1d)*5",
        "access = whole-file"};
    struct contract log, chunks;
    struct contract_fault fault;
    (void)state;
    assert_true(compose("", "data=log", &log));
    assert_true(compose("", "data=chunks", &chunks));
    for (size_t i = 0; i < sizeof obstacles / sizeof *obstacles; i++) {
        struct contract c;
        assert_true(compose(obstacles[i], "guests=none", &c));
        assert_int_equal(contract_change_legal(&chunks, &c, &fault), ERR_CONTRACT);
        assert_false(compose(obstacles[i], "data=chunks", &c));
    }
    struct contract large;
    char text[CONTRACT_PRINT_MAX], expected[CONTRACT_PRINT_MAX];
    assert_false(compose("preset = large", "replicate=available", &large));
    assert_true(compose("preset = large", "guests=none", &large));
    contract_print(&large, text, sizeof text);
    contract_print(&chunks, expected, sizeof expected);
    assert_string_equal(text, expected); /* release 0.3 does not know the name */
    assert_string_equal(contract_name(&chunks), "large");
    assert_int_equal(contract_change_legal(&log, &chunks, &fault), OK);
    assert_int_equal(contract_change_legal(&chunks, &log, &fault), OK);
    assert_int_equal(contract_offers(&chunks, FEATURE_RESCUE, "v", NULL), OK);
    assert_true(compose("", "domain=rack", &log) && log.by_rack);
    assert_false(compose("preset = edge", "domain=rack", &log));
}

static void cold_takes_a_code_or_a_store(void **state)
{
    static const char *const wrong[] = {
        "cold=rs",      "cold=rs(4)",    "cold=rs(1+2)",
        "cold=rs(4+0)", "cold=rs(4+5)",  "cold=rs(13+4)",
        "cold=rs(4+2",  "cold=rs(4+2)x", "cold=s3",
        "cold=s3()",    "cold=s3(a/b)",  "cold=s3(a b)",
        "cold=glacier", "cold-after=1",  "cold=s3(abcdefghijklmnopqrstuvwxyz012345)"};
    struct contract plain, c, again;
    struct contract_fault fault;
    char text[CONTRACT_PRINT_MAX];
    (void)state;
    assert_false(compose("", "cold=rs(4+2)", &c));
    for (size_t i = 0; i < sizeof wrong / sizeof *wrong; i++)
        assert_false(compose("data = chunks", wrong[i], &c));
    assert_true(compose("data = chunks", "cold = RS( 12 + 4 )", &c));
    assert_true(c.cold.data == 12 && c.cold.parity == 4 &&
                c.cold.after_ns == UINT64_C(3600000000000));
    assert_true(
        compose("data = chunks\ncold-after = 0s\ncold = rs(4+2)", "cold=s3(Archive-1)", &c));
    assert_true(cold_equal(&c.cold, &(struct cold_policy){.kind = COLD_S3, .store = "archive-1"}));
    contract_print(&c, text, sizeof text);
    assert_int_equal(contract_parse(bytes_from(text), &again, &fault), OK);
    assert_true(cold_equal(&c.cold, &again.cold));
    assert_true(compose("data = chunks\ncold = rs(4+2)\ncold-after = 2d", "cold=none", &plain));
    assert_true(cold_equal(&plain.cold, &(struct cold_policy){0}));
    assert_int_equal(contract_change_legal(&plain, &c, &fault), OK);
    assert_int_equal(contract_change_legal(&c, &plain, &fault), OK);
}

static void page_cache_needs_leases_and_one_version(void **state)
{
    static const char *const obstacles[] = {"preset = offline",
                                            "preset = mirror\nserver = stateless", "read = one",
                                            "share = session", "cache = expire(5s)"};
    struct contract c;
    (void)state;
    assert_true(compose("preset = vm", "page-cache=on", &c) && c.page_cache);
    assert_true(compose("", "page-cache=on", &c));
    for (size_t i = 0; i < sizeof obstacles / sizeof *obstacles; i++) {
        assert_true(compose(obstacles[i], NULL, &c));
        assert_false(compose(obstacles[i], "page-cache=on", &c));
    }
}

static void page_cache_is_a_comment_to_older_programs(void **state)
{
    static const char *const presets[] = {"preset = strong", "preset = fast-read",
                                          "preset = config", "preset = edge", "preset = calendar"};
    char text[CONTRACT_PRINT_MAX];
    struct contract c;
    (void)state;
    for (size_t i = 0; i < sizeof presets / sizeof *presets; i++) {
        assert_true(compose(presets[i], NULL, &c) && !c.page_cache); /* a stored contract */
        assert_true(compose(presets[i], "page-cache=on", &c));
        contract_print_portable(&c, text, sizeof text);
        assert_null(strstr(text, "\npage-cache"));
        assert_true(compose(text, NULL, &c) && c.page_cache);
        assert_true(compose(text, "page-cache=off", &c) && !c.page_cache);
    }
    assert_true(compose(PAGES_LINE, "apart=yes", &c) && !c.page_cache);
    assert_true(compose("replicate = available-optimistic\n" PAGES_LINE, NULL, &c) &&
                !c.page_cache);
    assert_true(compose("# page-cache = on\n" PAGES_LINE "e day", NULL, &c) && !c.page_cache);
}

static void long_leases_need_a_primary_that_grants_them(void **state)
{
    static const char *const legal[] = {"preset = strong", "preset = mirror", "preset = fast-read"};
    static const char *const obstacles[] = {
        "preset = offline", "preset = edge",   "preset = config",    "preset = bft",
        "preset = local",   "access = remote", "cache = expire(5s)", "failover = 2m"};
    static const char *const values[] = {"lease=800ms", "lease=61s", "lease=0s", "lease=long"};
    struct contract c, usual;
    struct contract_fault fault;
    (void)state;
    for (size_t i = 0; i < sizeof legal / sizeof *legal; i++) {
        assert_true(compose(legal[i], "lease=auto", &usual) && usual.lease_ns == 0);
        assert_true(compose(legal[i], "lease=30s", &c));
        assert_int_equal(contract_session_timing(&c).lease, UINT64_C(30000000000));
        assert_int_equal(contract_change_legal(&usual, &c, &fault), ERR_CONTRACT);
        assert_int_equal(contract_change_legal(&c, &usual, &fault), ERR_CONTRACT);
    }
    for (size_t i = 0; i < sizeof obstacles / sizeof *obstacles; i++)
        assert_true(compose(obstacles[i], NULL, &c) && !compose(obstacles[i], "lease=30s", &c));
    for (size_t i = 0; i < sizeof values / sizeof *values; i++)
        assert_false(compose("", values[i], &c));
}

static void grace_is_stored_only_when_it_is_set(void **state)
{
    struct contract c, usual, again;
    struct contract_fault fault;
    char text[CONTRACT_PRINT_MAX];
    (void)state;
    assert_true(compose("", "grace=60s", &usual));
    assert_int_equal(contract_grace_ns(&usual), UINT64_C(60000000000));
    assert_true(compose("", "grace=0", &c));
    assert_int_equal(contract_change_legal(&usual, &c, &fault), OK);
    contract_print(&c, text, sizeof text);
    assert_true(compose(text, NULL, &again) && contract_grace_ns(&again) == 0);
    assert_false(compose("", "grace=6m", &c) || compose("", "grace=5", &c));
    assert_false(compose("preset = edge", "grace=5s", &c));
    assert_true(compose("preset = edge", NULL, &c) && contract_grace_ns(&c) == 0);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(features_match_the_parser),
        cmocka_unit_test(other_keys_are_named_as_the_cause),
        cmocka_unit_test(summaries),
        cmocka_unit_test(preset_vm),
        cmocka_unit_test(chunks_are_refused_where_they_would_be_wrong),
        cmocka_unit_test(cold_takes_a_code_or_a_store),
        cmocka_unit_test(page_cache_needs_leases_and_one_version),
        cmocka_unit_test(page_cache_is_a_comment_to_older_programs),
        cmocka_unit_test(long_leases_need_a_primary_that_grants_them),
        cmocka_unit_test(grace_is_stored_only_when_it_is_set),
        cmocka_unit_test(hoarding_is_offered_only_where_it_can_be_turned_on),
        cmocka_unit_test(all_keys_and_presets_are_listed)};
    return cmocka_run_group_tests(tests, NULL, NULL);
}
