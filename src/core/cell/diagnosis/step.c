/* SPDX-License-Identifier: MIT
 *
 * step.c: see step.h.
 */
#include "core/cell/diagnosis/step.h"

struct step *step_new(const struct exam *exam, const char *code, const char *format, ...)
{
    struct step *step = ARENA_NEW(exam->arena, struct step);
    va_list arguments;
    va_start(arguments, format);
    *step = (struct step){.code = code, .text = report_vtext(exam->arena, format, arguments)};
    va_end(arguments);
    return step;
}

struct step *step_wait(const struct exam *exam, const char *format, ...)
{
    va_list arguments;
    va_start(arguments, format);
    struct step *step = step_new(exam, "wait", "%s", report_vtext(exam->arena, format, arguments));
    va_end(arguments);
    step->only_waits = true;
    return step;
}

struct step *step_loses(const struct exam *exam, struct step *step, const char *format, ...)
{
    va_list arguments;
    va_start(arguments, format);
    step->loses = report_vtext(exam->arena, format, arguments);
    va_end(arguments);
    return step;
}

static struct advised_command *last_command(const struct step *step)
{
    INVARIANT(step->commands.count > 0);
    return &step->commands.at[step->commands.count - 1];
}

struct step *step_add_words(const struct exam *exam, struct step *step, const char *const *words)
{
    for (; *words; words++)
        *ADD_ROW(exam->arena, last_command(step)->argv) = *words;
    return step;
}

static void add_command(const struct exam *exam, struct step *step, const char *node)
{
    *ADD_ROW(exam->arena, step->commands) =
        (struct advised_command){.place = node[0] ? RUNS_ON_NODE : RUNS_HERE, .node = node};
}

struct step *step_run(const struct exam *exam, struct step *step, const char *node,
                      const char *const *words)
{
    add_command(exam, step, node);
    return step_add_words(exam, step_add_words(exam, step, ARGV("pactfs")), words);
}

/* Options go before a "--", which ends them. */
static struct step *add_home(const struct exam *exam, struct step *step, const char *home)
{
    text_rows *argv = &last_command(step)->argv;
    size_t end = 0;
    while (end < argv->count && !same_text(argv->at[end], "--"))
        end++;
    step_add_words(exam, step, ARGV("", ""));
    for (size_t i = argv->count - 1; i >= end + 2; i--)
        argv->at[i] = argv->at[i - 2];
    argv->at[end] = "--home";
    argv->at[end + 1] = home;
    return step;
}

struct step *step_run_on(const struct exam *exam, struct step *step, const struct node_facts *node,
                         const char *const *words)
{
    step_run(exam, step, node->name, words);
    return add_home(exam, step, home_path(exam->facts, node));
}

struct step *step_run_in_cell(const struct exam *exam, struct step *step, const char *const *words)
{
    const struct cell_facts *facts = exam->facts;
    const struct node_facts *any = current_node(facts);
    EACH_ROW (node, facts->nodes)
        if (node->current.yes && running_home(facts, node) &&
            node_condition(facts, node) == NODE_RUNNING && !node->leaving.yes)
            return step_run_on(exam, step, node, words);
    EACH_ROW (home, facts->homes)
        if (home->role.is == HOME_OF_ADMINISTRATOR && !home->removed)
            return add_home(exam, step_run(exam, step, "", words), home->path);
    return any && !facts->scope.is ? step_run_on(exam, step, any, words)
                                   : step_run(exam, step, "", words);
}

struct step *step_install_key(const struct exam *exam, struct step *step,
                              const struct node_facts *node)
{
    add_command(exam, step, node->name);
    return step_add_words(
        exam, step,
        ARGV("install", "-m", "600", "KEY",
             report_text(exam->arena, "%s/tls/ca.key", home_path(exam->facts, node))));
}

struct step *step_restart(const struct exam *exam, struct step *step, const struct node_facts *node,
                          const char *flag)
{
    const char *home = home_path(exam->facts, node);
    step_run(exam, step, node->name, ARGV("down", home, "--force"));
    return step_run(exam, step, node->name, ARGV("up", home, flag, flag ? "--yes" : NULL));
}

/* The names of volumes need no quotes, so spaces separate the words. */
static const char *const *split_words(struct arena *arena, const char *line)
{
    text_rows words = {};
    for (const char *at = line; *at; at += *at == ' ') {
        const int length = (int)strcspn(at, " ");
        *ADD_ROW(arena, words) = report_text(arena, "%.*s", length, at);
        at += length;
    }
    *ADD_ROW(arena, words) = NULL;
    return words.at;
}

struct step *step_of_remedy(const struct exam *exam, const char *code, const char *remedy,
                            const char *loses)
{
    static const char mark[] = ": pactfs ";
    const char *end = strstr(remedy, mark), *sentence = remedy;
    const bool is_forced = end && strstr(end, " --force");
    for (const char *at = remedy; is_forced && (at = strstr(at, ". ")) && at < end; at += 2)
        if (!strncmp(at, ". If ", 5) || !strncmp(at, ". Only if ", 10))
            sentence = at + 2;
    struct step *step = end ? step_new(exam, code, "%.*s:", (int)(end - sentence), sentence)
                            : step_new(exam, code, "%s", remedy);
    step->loses = loses;
    if (end)
        step_run_in_cell(exam, step, split_words(exam->arena, end + strlen(mark)));
    if (is_forced && loses)
        step_add_words(exam, step, ARGV("--yes"));
    if (sentence == remedy)
        return step;
    return step_or(step_new(exam, code, "%.*s", (int)(sentence - 1 - remedy), remedy), step);
}

struct step *step_or(struct step *step, const struct step *otherwise)
{
    INVARIANT(!step->loses); /* DG3 */
    if (otherwise)
        step->otherwise = otherwise;
    return step;
}

void hint_here(struct exam *exam, struct finding *finding, const char *when,
               const char *const *words)
{
    *ADD_ROW(exam->arena, finding->hints) =
        step_run_in_cell(exam, step_new(exam, "hint", "%s", when), words);
}

void hint_on(struct exam *exam, struct finding *finding, const struct node_facts *node,
             const char *when, const char *const *words)
{
    *ADD_ROW(exam->arena, finding->hints) =
        step_run(exam, step_new(exam, "hint", "%s", when), node->name, words);
}
