/* SPDX-License-Identifier: MIT
 *
 * command.c: the command line and the output of pactfs doctor.
 */
#include <string.h>

#include "admin/hint.h"
#include "admin/own_cells.h"
#include "core/base/roughly.h"
#include "doctor/doctor.h"
#include "io/json.h"
#include "io/json_name.h"

static const char *state_of(const struct diagnosis *diagnosis)
{
    return diagnosis->severity == SEVERITY_NOTICE ? "healthy" : severity_name(diagnosis->severity);
}

static const char *health_of(const struct volume_summary *volume)
{
    return volume->report ? volume->report->health.text : "unknown";
}

/* --- JSON --- */

static json_t *finding_json(const struct finding *finding)
{
    json_t *causes = json_array();
    EACH_ROW (cause, finding->causes)
        json_array_append_new(causes, json_pack("{s:s, s:o}", "code", (*cause)->kind->code,
                                                "subject", json_name((*cause)->subject)));
    return json_pack("{s:s, s:s, s:o, s:o, s:o}", "code", finding->kind->code, "severity",
                     severity_name(finding->severity), "subject", json_name(finding->subject),
                     "text", json_name(finding->text), "causes", causes);
}

static json_t *volume_json(const struct volume_summary *volume)
{
    json_t *newest = json_array();
    EACH_ROW (place, volume->newest)
        json_array_append_new(newest, json_pack("{s:o, s:o, s:o}", "node", json_name(place->node),
                                                "path", json_name(place->path), "last_us",
                                                json_number(place->last_us)));
    json_t *json = json_pack("{s:o, s:s, s:s, s:o}", "name", json_name(volume->name), "uuid",
                             volume->uuid, "state", health_of(volume), "newest", newest);
    const struct volume_report *report = volume->report;
    if (report && report->tolerance.known)
        json_object_set_new(json, "tolerance", REPORT_WRITE(tolerance_report, &report->tolerance));
    if (report && report->last_backup_age_s.known)
        json_object_set_new(json, "last_backup_age_s", json_number(report->last_backup_age_s.n));
    return json;
}

static json_t *step_json(const struct step *step)
{
    json_t *commands = json_array();
    EACH_ROW (command, step->commands) {
        json_t *argv = json_array();
        EACH_ROW (word, command->argv)
            json_array_append_new(argv, json_name(*word));
        json_array_append_new(
            commands,
            json_pack("{s:o, s:o}", "argv", argv, "machine",
                      json_name(command->place == RUNS_ON_NEW_MACHINE ? "new" : command->node)));
    }
    return json_pack("{s:s, s:o, s:o, s:o, s:o*}", "code", step->code, "text",
                     json_name(step->text), "loses",
                     step->loses ? json_name(step->loses) : json_null(), "commands", commands,
                     "otherwise", step->otherwise ? step_json(step->otherwise) : NULL);
}

json_t *doctor_json(const struct diagnosis *diagnosis)
{
    json_t *findings = json_array(), *volumes = json_array();
    EACH_ROW (finding, diagnosis->findings)
        json_array_append_new(findings, finding_json(*finding));
    EACH_ROW (volume, diagnosis->volumes)
        json_array_append_new(volumes, volume_json(volume));
    return allocated(json_pack("{s:b, s:s, s:o, s:o, s:o}", "ok", 1, "state", state_of(diagnosis),
                               "findings", findings, "volumes", volumes, "next",
                               diagnosis->next ? step_json(diagnosis->next) : json_null()));
}

/* --- text --- */

static void print_command(const struct advised_command *command)
{
    EACH_ROW (word, command->argv)
        printf(" %s", shell_word(*word));
    if (command->place != RUNS_HERE)
        printf("    # on %s", command->place == RUNS_ON_NODE ? command->node : "the new machine");
    putchar('\n');
}

/* A notice has no step, so its hints are printed. */
static void print_finding(const struct finding *finding)
{
    struct name_list causes = {.count = 0};
    const char *last = "";
    EACH_ROW (cause, finding->causes) {
        const char *name =
            (*cause)->kind->layer == LAYER_REGISTRY ? "the registry" : (*cause)->subject;
        if (strcmp(name, last) != 0)
            name_list_add(&causes, name);
        last = name;
    }
    printf("%-9s %s: %s\n", severity_name(finding->severity), finding->subject,
           hint_sentence(finding->text));
    if (causes.count)
        printf("            because of %s\n", name_list_end(&causes));
    if (finding->severity != SEVERITY_NOTICE)
        return;
    EACH_ROW (hint, finding->hints) {
        printf("            %s:", (*hint)->text);
        print_command((*hint)->commands.at);
    }
}

static void print_volume(const struct volume_summary *volume)
{
    char time[48];
    printf("volume    %s: %s; ", volume->name, health_of(volume));
    if (volume->newest.count)
        printf("the newest data found, of %s, is in\n",
               print_moment(volume->newest.at->last_us, time));
    else
        printf("no complete replica has been seen so far\n");
    EACH_ROW (place, volume->newest)
        printf("            %s%s%s\n", place->path, place->node[0] ? " of " : "", place->node);
    if (volume->report && volume->report->last_backup_age_s.known)
        printf("backup    %s: %s ago\n", volume->name,
               time_roughly(1000 * volume->report->last_backup_age_s.n, time));
}

static void print_step(const char *label, const struct step *step)
{
    printf("\n%-9s %s\n", label, step->text);
    EACH_ROW (command, step->commands) {
        printf("           ");
        print_command(command);
    }
    printf("%s     %s\n", step->loses ? "LOSES" : "loses", step->loses ? step->loses : "nothing");
}

static void print_diagnosis(const struct diagnosis *diagnosis)
{
    printf("state     %s\n", state_of(diagnosis));
    EACH_ROW (finding, diagnosis->findings)
        print_finding(*finding);
    EACH_ROW (volume, diagnosis->volumes)
        print_volume(volume);
    for (const struct step *step = diagnosis->next; step; step = step->otherwise)
        print_step(step == diagnosis->next ? "next" : "otherwise", step);
    if (diagnosis->next)
        printf("\nRun this command again after each step.\n");
}

/* --- the command --- */

static enum err add_path(struct arena *arena, text_rows *paths, const char *word,
                         struct store_error *error)
{
    char path[HOME_PATH_MAX];
    const enum err err = resolve_home(word, path, error);
    if (err != OK)
        return err;
    EACH_ROW (earlier, *paths)
        if (strcmp(*earlier, path) == 0)
            return OK;
    json_auto_t *as_json = json_string(path);
    if (!as_json)
        return err_say(error, ERR_USAGE, "%.300s is not UTF-8; bind-mount it at a path that is.",
                       path);
    *ADD_ROW(arena, *paths) = report_text(arena, "%s", path);
    return OK;
}

/* The commands in the findings' sentences need a home that reaches the cell. */
static void choose_hint_home(const struct cell_facts *facts)
{
    const struct home_facts *best = NULL;
    EACH_ROW (home, facts->homes)
        if (home->role.is != HOME_OF_NOBODY && !home->removed &&
            (!best || home->running > best->running))
            best = home;
    if (best && facts->cell)
        hint_home(best->path, true);
}

static int examine(struct doctor *doctor, const struct arguments *arguments)
{
    static const int codes[] = {[SEVERITY_NOTICE] = EXIT_DONE,
                                [SEVERITY_WARNING] = EXIT_DAMAGE,
                                [SEVERITY_UNKNOWN] = EXIT_UNDECIDED,
                                [SEVERITY_CRITICAL] = EXIT_BROKEN};
    struct store_error error = {""};
    const char *home = option_value(arguments, "--home");
    text_rows paths = {.known = true};
    enum err err =
        home || !arguments->word_count ? add_path(&doctor->arena, &paths, home, &error) : OK;
    for (unsigned i = 0; err == OK && i < arguments->word_count; i++)
        err = add_path(&doctor->arena, &paths, arguments->words[i], &error);
    if (err == OK)
        err = doctor_inspect(doctor, paths, &error);
    if (err == ERR_NOENT && !home && !arguments->word_count && !option_given(arguments, "--json"))
        (void)demo_mention();
    if (err != OK)
        return complain("%s", error.text);
    doctor_inspect_exports(doctor);
    doctor_inspect_updatedb(doctor);
    doctor_ask_nodes(doctor);
    choose_hint_home(&doctor->facts);
    const struct diagnosis diagnosis = diagnose(&doctor->facts, &doctor->arena);
    if (option_given(arguments, "--json"))
        print_json(doctor_json(&diagnosis));
    else
        print_diagnosis(&diagnosis);
    return codes[diagnosis.severity];
}

int command_doctor(const struct arguments *arguments)
{
    struct doctor doctor = {.kept = json_array()};
    const int code = examine(&doctor, arguments);
    json_decref(doctor.kept);
    arena_free(&doctor.arena);
    return code;
}
