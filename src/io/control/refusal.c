/* SPDX-License-Identifier: MIT
 *
 * refusal.c: see refusal.h.
 */
#include "io/control/refusal.h"

#include <stdarg.h>
#include <stdio.h>
#include <string.h>

#include "core/metrics/shown.h"
#include "io/json.h"

json_t *refusal_new(enum err code, const char *format, ...)
{
    char sentence[1024];
    va_list arguments;
    va_start(arguments, format);
    vsnprintf(sentence, sizeof sentence, format, arguments);
    va_end(arguments);
    json_t *refusal = json_refusal(code, sentence);
    if (refusal)
        return refusal;
    struct text escaped = {0};
    text_add_shown(&escaped, bytes_from(sentence));
    refusal = allocated(json_refusal(code, text_string(&escaped)));
    text_free(&escaped);
    return refusal;
}

json_t *refusal_unknown(const char *what, const char *name, const char *nearest)
{
    json_t *refusal = nearest ? refusal_new(ERR_USAGE, "There is no %s '%.40s'; did you mean '%s'?",
                                            what, name, nearest)
                              : refusal_new(ERR_USAGE, "There is no %s '%.40s'.", what, name);
    json_object_set_new(refusal, "unknown", json_string(what));
    return refusal;
}

enum err refusal_code(const json_t *answer)
{
    const char *name = json_get_string(answer, "code");
    if (json_get_true(answer, "ok"))
        return OK;
    for (int code = OK + 1; name && code < ERR_COUNT; code++)
        if (strcmp(name, err_name((enum err)code)) == 0)
            return (enum err)code;
    return answer ? ERR_IO : ERR_UNREACHABLE;
}

bool refusal_is_unknown(const json_t *answer)
{
    return json_get_string(answer, "unknown") != NULL;
}

bool refusal_is_transient(const json_t *answer)
{
    enum err code = refusal_code(answer);
    return code == ERR_TIMEOUT || code == ERR_UNREACHABLE || code == ERR_REGISTRY ||
           code == ERR_NO_VIEW || code == ERR_BUSY || code == ERR_AGAIN;
}
