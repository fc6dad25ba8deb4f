/* SPDX-License-Identifier: MIT
 *
 * step.c: see step.h.
 */
#include "doctor/step.h"

json_t *step_new(const char *code, const char *format, ...)
{
    va_list arguments;
    va_start(arguments, format);
    json_t *text = json_vsprintf(format, arguments);
    va_end(arguments);
    return allocated(
        json_pack("{s:s, s:o, s:n, s:[]}", "code", code, "text", text, "loses", "commands"));
}

json_t *step_loses(json_t *step, const char *format, ...)
{
    va_list arguments;
    va_start(arguments, format);
    json_object_set_new(step, "loses", allocated(json_vsprintf(format, arguments)));
    va_end(arguments);
    return step;
}

static json_t *add_argv(json_t *step, const char *machine, json_t *argv)
{
    json_array_append_new(json_object_get(step, "commands"),
                          json_pack("{s:o, s:s}", "argv", argv, "machine", machine));
    return step;
}

static json_t *add_command(json_t *step, const char *machine, const char *const *words,
                           const char *home)
{
    json_t *argv = json_pack("[s]", "pactfs");
    for (; *words; words++)
        json_array_append_new(argv, json_string(*words));
    if (home) {
        json_array_append_new(argv, json_string("--home"));
        json_array_append_new(argv, json_string(home));
    }
    return add_argv(step, machine, argv);
}

json_t *step_run(json_t *step, const char *machine, const char *const *words)
{
    return add_command(step, machine, words, NULL);
}

json_t *step_run_on(json_t *step, const json_t *node, const char *const *words)
{
    return add_command(step, name_of(node), words, answer_text(status_of(node), "home"));
}

json_t *step_run_in_cell(json_t *step, const json_t *facts, const char *const *words)
{
    EACH (node, facts, "nodes")
        if (json_get_true(node, "current") && running_home(facts, node) &&
            node_condition(facts, node) == NODE_RUNNING && !json_get_true(node, "leaving"))
            return step_run_on(step, node, words);
    EACH (home, facts, "homes")
        if (text_is(home, "role", "administrator") && !json_get_true(home, "removed"))
            return add_command(step, "", words, path_of(home));
    return step_run_on(step, current_node(facts), words);
}

json_t *step_install_key(json_t *step, const json_t *node)
{
    return add_argv(step, name_of(node),
                    json_pack("[s, s, s, s, s+]", "install", "-m", "600", "KEY",
                              answer_text(status_of(node), "home"), "/tls/ca.key"));
}

json_t *step_restart(json_t *step, const json_t *node, const char *flag)
{
    const char *home = answer_text(status_of(node), "home");
    step_run(step, name_of(node), WORDS("down", home));
    return step_run(step, name_of(node), WORDS("up", home, flag));
}

json_t *step_or(json_t *step, json_t *otherwise)
{
    INVARIANT(json_is_null(json_object_get(step, "loses"))); /* DR3 */
    if (otherwise)
        json_object_set_new(step, "otherwise", otherwise);
    return step;
}
