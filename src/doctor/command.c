/* SPDX-License-Identifier: MIT
 *
 * command.c: the command line and the output of pactfs doctor.
 */
#include "admin/hint.h"
#include "doctor/private.h"

static void print_volume(const json_t *volume)
{
    const json_t *first = json_array_get(json_object_get(volume, "newest"), 0);
    char time[32];
    printf("volume    %s: %s; ", name_of(volume), answer_text(volume, "state"));
    if (first)
        printf("the newest data found, of %s, is in\n",
               print_moment(answer_number(first, "last_us"), time));
    else
        printf("no complete replica has been seen so far\n");
    EACH (place, volume, "newest")
        printf("            %s%s%s\n", path_of(place), text_is(place, "node", "") ? "" : " of ",
               answer_text(place, "node"));
    if (json_object_get(volume, "last_backup_age_s"))
        printf("backup    %s: %s ago\n", name_of(volume),
               time_roughly(1000 * answer_number(volume, "last_backup_age_s"), time));
}

static void print_step(const char *label, const json_t *step)
{
    const char *loses = json_get_string(step, "loses");
    printf("\n%-9s %s\n", label, answer_text(step, "text"));
    EACH (command, step, "commands") {
        printf("           ");
        EACH (word, command, "argv")
            printf(" %s", shell_word(json_string_value(word)));
        if (text_is(command, "machine", "new"))
            printf("    # on the new machine");
        else if (!text_is(command, "machine", ""))
            printf("    # on %s", answer_text(command, "machine"));
        putchar('\n');
    }
    printf("%s     %s\n", loses ? "LOSES" : "loses", loses ? loses : "nothing");
}

static void print_diagnosis(const json_t *diagnosis)
{
    const json_t *step = json_object_get(diagnosis, "next");
    printf("state     %s\n", answer_text(diagnosis, "state"));
    EACH (finding, diagnosis, "findings")
        printf("%-9s %s: %s\n", answer_text(finding, "severity"), answer_text(finding, "subject"),
               answer_text(finding, "text"));
    EACH (volume, diagnosis, "volumes")
        print_volume(volume);
    if (json_is_null(step))
        return;
    print_step("next", step);
    while ((step = json_object_get(step, "otherwise")))
        print_step("otherwise", step);
    printf("\nRun this command again after each step.\n");
}

static bool add_path(json_t *paths, const char *word, struct store_error *error)
{
    char path[HOME_PATH_MAX];
    if (resolve_home(word, path, error) != OK)
        return false;
    for (size_t i = 0; i < json_array_size(paths); i++)
        if (strcmp(json_string_value(json_array_get(paths, i)), path) == 0)
            return true;
    if (json_array_append_new(paths, json_string(path)) == 0)
        return true;
    err_say(error, ERR_USAGE, "%.300s is not UTF-8; bind-mount it at a path that is.", path);
    return false;
}

int command_doctor(const struct arguments *arguments)
{
    struct store_error error = {""};
    const char *home = option_value(arguments, "--home");
    json_t *paths = json_array();
    bool named = (!home && arguments->word_count) || add_path(paths, home, &error);
    for (unsigned i = 0; named && i < arguments->word_count; i++)
        named = add_path(paths, arguments->words[i], &error);
    json_t *facts = named ? doctor_inspect(paths, &error) : NULL;
    json_decref(paths);
    if (!facts)
        return complain("%s", error.text);
    doctor_inspect_exports(facts);
    doctor_ask_nodes(facts);
    json_t *diagnosis = doctor_diagnose(facts);
    int code = text_is(diagnosis, "state", "healthy")    ? EXIT_DONE
               : text_is(diagnosis, "state", "warning")  ? EXIT_DAMAGE
               : text_is(diagnosis, "state", "critical") ? EXIT_BROKEN
                                                         : EXIT_UNDECIDED;
    if (option_given(arguments, "--json"))
        print_json(json_incref(diagnosis));
    else
        print_diagnosis(diagnosis);
    json_decref(diagnosis);
    json_decref(facts);
    return code;
}
