/* SPDX-License-Identifier: MIT
 *
 * changed.c: the end of a command that changes rights. See access.h.
 */
#include "admin/cell_client.h"
#include "cli/access/access.h"

bool prints_text(const struct arguments *arguments, const json_t *answer)
{
    return answer_ok(answer) && !option_given(arguments, "--json");
}

int access_confirmed(const json_t *answer)
{
    const json_t *away = json_object_get(answer, "away");
    const json_t *silent = json_object_get(answer, "silent");
    int code = EXIT_DONE;
    fflush(stdout);
    for (size_t i = 0; i < json_array_size(away); i++)
        complain("warning: the node '%s' is away. It keeps the earlier rights until it reaches the "
                 "registry",
                 json_string_value(json_array_get(away, i)));
    for (size_t i = 0; i < json_array_size(silent); i++)
        code =
            complain("the change is stored, but the node '%s' has not confirmed it. It keeps the "
                     "earlier rights until it reaches the registry. See: pactfs doctor",
                     json_string_value(json_array_get(silent, i)));
    return code;
}

int access_changed(const struct arguments *arguments, json_t *answer)
{
    if (!answer_ok(answer))
        return print_answer(answer);
    const int code = access_confirmed(answer);
    if (code == EXIT_DONE && option_given(arguments, "--json"))
        return print_answer(answer);
    json_decref(answer);
    return code;
}
