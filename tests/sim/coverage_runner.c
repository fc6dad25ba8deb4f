/* SPDX-License-Identifier: MIT
 *
 * coverage_runner.c: runs scenarios for scripts/coverage.
 *
 *   coverage_runner SEEDS FILE|PRESET    seeds 1 to SEEDS of a scenario, or of all for a preset
 *
 * Unlike `pactfs sim` it needs only the pure libraries, and has no worker processes, which end
 * without writing their counters. The exit code is 1 if a promise was broken, and 2 for bad input.
 */
#include <stdio.h>
#include <stdlib.h>

#include "io/whole_file.h"
#include "sim/run/run.h"
#include "sim/scenario/contract.h"

struct batch {
    uint64_t seeds;
    bool broken;
};

static void run_seeds(void *ctx, const struct scenario *asked, const char *about)
{
    struct batch *batch = ctx;
    (void)about;
    for (uint64_t seed = 1; seed <= batch->seeds; seed++) {
        struct scenario scenario = *asked;
        struct run_result result;
        if (scenario.swarm)
            scenario_vary(&scenario, seed);
        scenario.swarm = false;
        run_scenario(&scenario, seed, NULL, &result);
        if (result.broken && !scenario.expect_broken) {
            printf("%s, seed %llu: %s: %s\n", scenario.name, (unsigned long long)seed,
                   result.promise, text_string(&result.text));
            batch->broken = true;
        }
        run_result_free(&result);
    }
}

static bool run_file(const char *path, struct batch *batch)
{
    struct scenario scenario;
    struct scenario_error error;
    size_t len;
    char *text = whole_file_read(path, &len);
    if (!text) {
        perror(path);
        return false;
    }
    const enum err err =
        scenario_parse("scenario", (struct bytes){(const uint8_t *)text, len}, &scenario, &error);
    free(text);
    if (err)
        fprintf(stderr, "%s:%u: %s\n", path, error.line, error.text);
    else
        run_seeds(batch, &scenario, NULL);
    return !err;
}

int main(int argc, char **argv)
{
    struct batch batch = {.seeds = argc == 3 ? strtoull(argv[1], NULL, 10) : 0};
    enum contract_preset preset;
    if (!batch.seeds) {
        fprintf(stderr, "usage: coverage_runner SEEDS FILE|PRESET\n");
        return 2;
    }
    if (contract_preset_find(argv[2], &preset)) {
        const struct contract contract = contract_of(preset);
        scenarios_of_contract(&contract, run_seeds, &batch);
    } else if (!run_file(argv[2], &batch)) {
        return 2;
    }
    return batch.broken;
}
