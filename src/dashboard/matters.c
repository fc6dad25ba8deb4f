/* SPDX-License-Identifier: MIT
 *
 * matters.c: see matters.h.
 */
#include "dashboard/matters.h"

#include <ctype.h>
#include <string.h>

#include "admin/hint.h"
#include "io/json.h"
#include "io/json_name.h"
#include "node/report_json.h"

struct matter {
    const struct finding *first;
    struct name_list subjects;
    ROWS_OF(const struct finding *) findings;
};

enum level matter_level(const struct finding *finding)
{
    return finding->blocks                        ? LEVEL_WAITS
           : finding->severity == SEVERITY_NOTICE ? LEVEL_WELL
                                                  : LEVEL_LESS;
}

static void calm(char *text)
{
    for (char *word = text; *word;) {
        size_t len = strcspn(word, " ");
        bool loud = len > 1 && isupper((unsigned char)word[0]) && isupper((unsigned char)word[1]);
        for (size_t i = 0; loud && i < len; i++)
            word[i] = (char)tolower((unsigned char)word[i]);
        word += len;
        word += strspn(word, " ");
    }
}

json_t *matter_words(const char *text)
{
    LOCAL_ARENA(arena);
    char *words = arena_copy(&arena, text, strlen(text));
    calm(words);
    words[0] = (char)toupper((unsigned char)words[0]);
    return json_name(words);
}

/* --- commands --- */

static void add_command(struct text *line, const struct advised_command *command)
{
    struct text words = {0};
    EACH_ROW (word, command->argv)
        text_add(&words, "%s%s", words.len ? " " : "", shell_word(*word));
    text_add(line, "%s", line->len ? "; " : "");
    if (command->place == RUNS_HERE) /* MA2: it gets this machine's home */
        hint_complete(text_string(&words), line);
    else
        text_add(line, "%s", text_string(&words));
    text_free(&words);
}

static bool offers(const json_t *steps, const char *machine, const json_t *command)
{
    for (size_t i = 0; i < json_array_size(steps); i++) {
        const json_t *step = json_array_get(steps, i);
        const char *place = json_get_string(step, "text") + strlen("On ");
        if (strcspn(place, ",:") == strlen(machine) &&
            strncmp(place, machine, strlen(machine)) == 0 &&
            json_equal(json_object_get(step, "command"), command))
            return true;
    }
    return false;
}

/* Commands that follow each other on one machine are one line. `when` may be "". */
static void add_steps(json_t *steps, const struct step *step, const char *when)
{
    struct text line = {0};
    EACH_ROW (command, step->commands) {
        const struct advised_command *next = command + 1;
        add_command(&line, command);
        if (next < step->commands.at + step->commands.count && next->place == command->place &&
            strcmp(next->node, command->node) == 0)
            continue;
        const char *machine = command->place == RUNS_HERE      ? "this machine"
                              : command->place == RUNS_ON_NODE ? command->node
                                                               : "the new machine";
        json_auto_t *words = json_name(text_string(&line));
        if (!offers(steps, machine, words))
            json_array_append_new(
                steps, json_pack("{s:o, s:O}", "text",
                                 json_sprintf("On %s%s%s:", machine, when[0] ? ", " : "", when),
                                 "command", words));
        text_clear(&line);
    }
    text_free(&line);
}

static void say(json_t *matter, json_t *text, struct count at_ms)
{
    json_array_append_new(
        json_object_get(matter, "now"),
        json_pack("{s:o, s:o*}", "text", text, "at_ms", at_ms.known ? json_number(at_ms.n) : NULL));
}

/* An overview's only alternative is doctor (DG5). */
static void add_next(json_t *matter, const struct step *next, struct arena *arena)
{
    json_t *steps = json_object_get(matter, "steps");
    say(matter, json_name(report_text(arena, "Next step: %s", next->text)),
        (struct count){false, 0});
    add_steps(steps, next, "");
    if (next->otherwise)
        add_steps(steps, next->otherwise, "for the alternatives and what they lose");
}

/* --- alerts --- */

static json_t *title_of(struct matter *matter, struct arena *arena)
{
    const struct finding_kind *kind = matter->first->kind;
    const char *heading = matter->subjects.count > 1 ? kind->plural : kind->heading;
    const char *at = strchr(heading, '@');
    return json_name(at ? report_text(arena, "%.*s%s%s", (int)(at - heading), heading,
                                      name_list_end(&matter->subjects), at + 1)
                        : heading);
}

/* `alone`: the title has its subject. */
static void add_finding(json_t *json, const struct finding *finding, bool alone,
                        struct arena *arena)
{
    const size_t len = strlen(finding->text);
    char *text = arena_copy(arena, finding->text, len);
    if (finding->volume)
        calm(text);
    const char *sentence =
        report_text(arena, "%s%s%s%s", alone ? "" : finding->subject, alone ? "" : ": ", text,
                    len && text[len - 1] == '.' ? "" : ".");
    say(json, json_name(sentence), (struct count){false, 0});
    EACH_ROW (note, finding->notes)
        say(json, json_name(note->text), note->at_ms);
    EACH_ROW (hint, finding->hints)
        add_steps(json_object_get(json, "steps"), *hint, (*hint)->text);
}

static json_t *matter_json(struct matter *matter, struct arena *arena)
{
    const struct finding *first = matter->first;
    json_t *json =
        json_pack("{s:i, s:o, s:b, s:[], s:[], s:o*}", "level", (int)matter_level(first), "title",
                  title_of(matter, arena), "consequence", first->causes.count > 0, "now", "steps",
                  "since_ms", first->since_ms.known ? json_number(first->since_ms.n) : NULL);
    for (size_t i = 0; i < matter->findings.count && i < NAMES_TOLD; i++)
        add_finding(json, matter->findings.at[i], matter->subjects.count == 1, arena);
    return json;
}

/* MA1 */
static bool belongs_to(const struct matter *matter, const struct finding *finding)
{
    const struct finding *first = matter->first;
    return first->kind->plural && strcmp(first->kind->heading, finding->kind->heading) == 0 &&
           matter_level(first) == matter_level(finding) &&
           !first->causes.count == !finding->causes.count;
}

static void take_in(struct matter *matter, const struct finding *finding, struct arena *arena)
{
    const size_t count = matter->findings.count;
    if (!count || strcmp(matter->findings.at[count - 1]->subject, finding->subject) != 0)
        name_list_add(&matter->subjects, finding->subject);
    *ADD_ROW(arena, matter->findings) = finding;
}

json_t *matters_of(const struct diagnosis *diagnosis)
{
    LOCAL_ARENA(arena);
    ROWS_OF(struct matter) matters = {.known = true};
    json_t *all = json_array();
    EACH_ROW (finding, diagnosis->findings) {
        struct matter *home = NULL;
        EACH_ROW (matter, matters)
            home = !home && belongs_to(matter, *finding) ? matter : home;
        if (!home) {
            home = ADD_ROW(&arena, matters);
            home->first = *finding;
        }
        take_in(home, *finding, &arena);
    }
    EACH_ROW (matter, matters)
        json_array_append_new(all, matter_json(matter, &arena));
    if (diagnosis->next)
        add_next(json_array_get(all, 0), diagnosis->next, &arena);
    return all;
}
