/* SPDX-License-Identifier: MIT
 *
 * json.c: what was run and what broke, for programs.
 */
#include "io/json.h"
#include "io/json_name.h"
#include "sim_runner/sim.h"

static void put(json_t *json, const char *key, json_t *value)
{
    json_object_set_new(json, key, value);
}

static json_t *faults_json(const struct sums *sums)
{
    json_t *json = json_object();
    for (unsigned i = 0; i < FAULT_KIND_COUNT; i++)
        if (sums->faults[i])
            put(json, fault_word((enum fault_kind)i), json_number(sums->faults[i]));
    return json;
}

static json_t *situations_json(const struct sums *sums)
{
    json_t *json = json_object();
#define X(code, word, text) put(json, word, json_number(sums->situations[SITUATION_##code]));
    SITUATION_TABLE(X)
#undef X
    return json;
}

static void put_sums(json_t *json, const struct sums *sums)
{
    put(json, "seeds", json_number(sums->seeds));
    put(json, "simulated_ns", json_number(sums->simulated_ns));
    put(json, "cpu_ns", json_number(sums->cpu_ns));
    put(json, "transactions", json_number(sums->transactions));
    put(json, "unknown", json_number(sums->unknown));
    put(json, "undecided", json_number(sums->undecided));
}

static json_t *task_json(const struct task *task)
{
    char trace[20];
    json_t *json = json_object();
    snprintf(trace, sizeof trace, "%016llx", (unsigned long long)task->sums.trace);
    put(json, "scenario", json_name(task->word));
    put_sums(json, &task->sums);
    put(json, "trace", json_string(trace));
    put(json, "faults", faults_json(&task->sums));
    put(json, "failures", json_number(task->failures));
    put(json, "first_failure", task->failure ? json_number(task->failure->seed) : json_null());
    put(json, "expect", json_string(task->asked.expect_broken ? "broken" : "holds"));
    put(json, "good", json_boolean(!task_bad(task)));
    return json;
}

json_t *json_tasks(const struct tasks *tasks, uint64_t took_ns)
{
    json_t *json = json_object(), *all = json_array();
    struct sums sums = {0};
    for (unsigned i = 0; i < tasks->count; i++) {
        json_array_append_new(all, task_json(&tasks->at[i]));
        add_sums(&sums, &tasks->at[i].sums);
    }
    put_sums(json, &sums);
    put(json, "real_ns", json_number(took_ns));
    put(json, "scenarios", all);
    if (tasks->states) {
        put(json, "states", json_number(tasks->states));
        put(json, "situations", situations_json(&sums));
    }
    put(json, "marks", marks_json());
    return json;
}

static void set_json(void *ctx, const char *key, const char *value)
{
    put(ctx, key, json_name(value));
}

json_t *json_failure(const struct task *task, const struct sim_options *options,
                     const struct minimised *run, const struct job_done *watched)
{
    json_t *json = json_object(), *set = json_object();
    struct text command = {0};
    put(json, "scenario", json_name(task->word));
    put(json, "seed", json_number(task->failure->seed));
    put(json, "promise", json_name(task->failure->promise));
    put(json, "text", json_name(task->failure->text));
    replay_command(task, options, run, &command);
    scenario_differences(&task->file, &run->scenario, set_json, set);
    put(json, "replay", json_name(text_string(&command)));
    put(json, "replay_seed", json_number(run->failure.seed));
    put(json, "set", set);
    put(json, "shrink_tried", json_number(run->tried));
    put(json, "shrink_taken", json_number(run->taken));
    if (watched)
        put(json, "transcript", json_name(text_string(&watched->transcript)));
    text_free(&command);
    return json;
}
