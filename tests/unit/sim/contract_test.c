/* SPDX-License-Identifier: MIT
 *
 * contract_test.c: the key `contract` of a scenario, and that the shipped scenarios run contracts
 * which production accepts. The argument is the folder of scenarios.
 */
#include <dirent.h>
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdio.h>
#include <string.h>

#include <cmocka.h>

#include "core/base/assert.h"
#include "core/client/options.h"
#include "sim/cluster/cluster_contract.h"
#include "sim/run/run.h"
#include "sim/scenario/contract.h"

#define SEEDS 20u

static const char *folder;

static struct scenario scenario_of(const char *lines)
{
    struct scenario scenario;
    struct scenario_error error;
    struct text text = {0};
    text_add(&text, "workload = register\ncheck = linearisable\nlength = 1s\n%s\n", lines);
    assert_int_equal(scenario_parse("s", bytes_from(text_string(&text)), &scenario, &error), OK);
    text_free(&text);
    return scenario;
}

static struct contract contract_in(const char *lines)
{
    struct scenario scenario = scenario_of(lines);
    return scenario_legal_contract(&scenario);
}

static void assert_refused(const char *lines, const char *words)
{
    struct scenario scenario = scenario_of(lines);
    struct text why = {0};
    assert_true(run_refuses(&scenario, &why));
    if (!strstr(text_string(&why), words))
        fail_msg("'%s' lacks '%s'", text_string(&why), words);
    text_free(&why);
}

static uint64_t trace_of(const char *lines)
{
    struct scenario scenario = scenario_of(lines);
    struct text why = {0};
    struct run_result result;
    if (run_refuses(&scenario, &why))
        fail_msg("%s", text_string(&why));
    run_scenario(&scenario, 1, NULL, &result);
    assert_false(result.broken);
    run_result_free(&result);
    return result.trace;
}

static void the_key_takes_a_preset_and_settings(void **state)
{
    (void)state;
    assert_int_equal(contract_in("system = primary\ncontract = mirror").witnesses, 1);
    struct contract c = contract_in("system = primary\ncontract = share=session failover=1s");
    assert_int_equal(c.preset, PRESET_STRONG);
    assert_int_equal(c.share, SHARE_SESSION);
    assert_int_equal(c.failover_ns, 1000000000);
    c = contract_in("system = primary\ncontract = mirror, votes = a:2 b:1, witness = 0");
    assert_int_equal(contract_votes(&c), 4);
    assert_int_equal(contract_in("system = primary\nnodes = 5\ncontract = strong").replicas, 5);
    c = contract_in("system = primary\ncontract = strong\noption = least 3\noption = remote 1");
    assert_int_equal(c.least, 3);
    assert_int_equal(c.access, ACCESS_REMOTE);
}

static void what_cannot_take_effect_is_refused(void **state)
{
    (void)state;
    assert_refused("system = primary\ncontract = nonsense", "nonsense");
    assert_refused("system = primary\ncontract = strong colour=red", "colour");
    assert_refused("system = primary\ncontract = edge share=session", "share");
    assert_refused("system = primary\ncontract = bft", "system = byzantine");
    assert_refused("system = volume\ncontract = strong", "system = primary");
    assert_refused("system = abd\nnodes = 3\ncontract = mirror", "system = primary");
    assert_refused("system = primary\nnodes = 3\ncontract = replicas=5", "nodes = 5");
    assert_refused("system = primary\ncontract = share=immutable", "workload = set");
}

static void the_contract_decides_what_runs(void **state)
{
    uint64_t plain = trace_of("system = primary\nnodes = 3");
    uint64_t through = trace_of("system = primary\ncontract = cache=write-through+invalidate");
    (void)state;
    assert_int_equal(trace_of("system = primary\nnodes = 3\ncontract = local"), plain);
    assert_int_not_equal(trace_of("system = primary\ncontract = mirror"), plain);
    assert_int_not_equal(trace_of("system = primary\ncontract = share=session"), through);
}

static void clients_of_a_mirror_ask_any_replica(void **state)
{
    struct scenario s = scenario_of("system = primary\nnodes = 3\noption = votes 1");
    struct contract votes = cluster_contract(&s, s.nodes), mirror = contract_of(PRESET_MIRROR);
    (void)state;
    assert_true(volume_options(&votes, CLIENT_FILES, NULL).client.any);
    assert_true(volume_options(&mirror, CLIENT_FILES, NULL).client.any);
}

/* The parser accepts it, and changes nothing in it. */
static void assert_legal(const struct scenario *s)
{
    struct contract simulated = cluster_contract(s, s->nodes / scenario_volumes(s)), parsed;
    struct contract_fault fault;
    char text[CONTRACT_PRINT_MAX], again[CONTRACT_PRINT_MAX];
    contract_print(&simulated, text, sizeof text);
    if (contract_parse(bytes_from(text), &parsed, &fault) != OK)
        fail_msg("%s: %s", s->name, fault.text);
    contract_print(&parsed, again, sizeof again);
    assert_string_equal(text, again);
    assert_int_equal(simulated.cache, parsed.cache);
    assert_int_equal(simulated.server, parsed.server);
    assert_int_equal(simulated.access, parsed.access);
}

static struct scenario read_scenario(const char *name)
{
    static uint8_t text[16384];
    char path[4096];
    struct scenario scenario;
    struct scenario_error error;
    (void)snprintf(path, sizeof path, "%s/%s", folder, name);
    FILE *file = fopen(path, "re");
    assert_non_null(file);
    size_t len = fread(text, 1, sizeof text, file);
    (void)fclose(file);
    assert_int_equal(scenario_parse(name, (struct bytes){text, len}, &scenario, &error), OK);
    return scenario;
}

static void shipped_scenarios_have_legal_contracts(void **state)
{
    DIR *dir = opendir(folder);
    uint32_t count = 0;
    (void)state;
    INVARIANT(dir != NULL);
    for (const struct dirent *entry; (entry = readdir(dir));) {
        if (!strstr(entry->d_name, ".scn"))
            continue;
        struct scenario file = read_scenario(entry->d_name);
        bool cluster = strcmp(file.system, "primary") == 0 || strcmp(file.system, "volumes") == 0;
        if (!cluster || scenario_option_number(&file, "sole", 0))
            continue;
        assert_legal(&file);
        for (uint64_t seed = 1; seed <= SEEDS && file.swarm; seed++) {
            struct scenario varied = file;
            scenario_vary(&varied, seed);
            assert_legal(&varied);
        }
        count++;
    }
    closedir(dir);
    assert_true(count > 50);
}

int main(int argc, char **argv)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(the_key_takes_a_preset_and_settings),
        cmocka_unit_test(what_cannot_take_effect_is_refused),
        cmocka_unit_test(the_contract_decides_what_runs),
        cmocka_unit_test(clients_of_a_mirror_ask_any_replica),
        cmocka_unit_test(shipped_scenarios_have_legal_contracts),
    };
    folder = argc > 1 ? argv[1] : "scenarios";
    return cmocka_run_group_tests(tests, NULL, NULL);
}
