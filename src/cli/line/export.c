/* SPDX-License-Identifier: MIT
 *
 * export.c: the table of commands as JSON, for scripts/commands.py and the tests.
 */
#include <string.h>

#include "cli/line/line.h"
#include "io/json_name.h"

static json_t *names_json(const char *names)
{
    json_t *list = json_array();
    while (names && *names) {
        size_t len = strcspn(names, " ");
        json_array_append_new(list, json_stringn(names, len));
        names += len + strspn(names + len, " ");
    }
    return list;
}

static json_t *verb_json(const struct verb *verb)
{
    const struct verb *row = verb_row(verb);
    json_t *flags = json_array();
    for (const struct flag *flag = row->flags; flag && flag->name; flag++)
        json_array_append_new(flags,
                              json_pack("{s:s, s:s?, s:s?, s:b}", "name", flag->name, "value",
                                        flag->value, "help", flag->help, "repeats", flag->repeats));
    return json_pack("{s:o, s:s?, s:s?, s:s?, s:s?, s:s?, s:s?, s:s?, s:o}", "names",
                     names_json(verb->name), "same", verb->same, "words", row->words, "summary",
                     row->summary, "text", row->text, "details", row->details, "examples",
                     row->examples, "asks", row->asks, "flags", flags);
}

static json_t *add_verbs(json_t *list, const struct verb *verbs)
{
    for (const struct verb *verb = verbs; verb->name; verb++)
        json_array_append_new(list, verb_json(verb));
    return list;
}

int export_table(void)
{
    json_t *of_nouns = json_array(), *plain = json_array();
    for (const struct noun *const *noun = nouns; *noun; noun++)
        json_array_append_new(
            of_nouns, json_pack("{s:o, s:s, s:s?, s:s, s:o}", "names", names_json((*noun)->name),
                                "summary", (*noun)->summary, "text", (*noun)->text, "guide",
                                (*noun)->guide, "verbs", add_verbs(json_array(), (*noun)->verbs)));
    for (const struct verb *const *list = plain_commands; *list; list++)
        add_verbs(plain, *list);
    json_t *of_topics = json_array();
    for (const struct topic *topic = topics; topic->title; topic++)
        json_array_append_new(of_topics, json_pack("{s:s, s:o}", "title", topic->title, "names",
                                                   names_json(topic->names)));
    print_json(
        json_pack("{s:o, s:o, s:o}", "nouns", of_nouns, "commands", plain, "topics", of_topics));
    return EXIT_DONE;
}

static json_t *words_json(const char *const *words)
{
    json_t *list = json_array();
    for (; words && *words; words++)
        json_array_append_new(list, json_name(*words));
    return list;
}

int export_line(char **argv)
{
    static struct line line;
    const struct arguments *arguments = &line.arguments;
    int code = line_parse(argv, &line);
    if (code != EXIT_DONE)
        return code;
    if (line.asks_help) {
        print_json(json_pack("{s:s}", "command", "help"));
        return EXIT_DONE;
    }
    json_t *options = json_array();
    for (unsigned i = 0; i < arguments->given_count; i++) {
        const char *value = arguments->given[i].value;
        json_array_append_new(options, json_pack("[s, o]", arguments->given[i].option->name,
                                                 value ? json_name(value) : json_null()));
    }
    print_json(json_pack("{s:s, s:o, s:o, s:o}", "command", arguments->command, "words",
                         words_json(arguments->words), "options", options, "rest",
                         words_json((const char *const *)arguments->rest)));
    return EXIT_DONE;
}
