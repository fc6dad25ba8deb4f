/* SPDX-License-Identifier: MIT
 *
 * dry_run.c: see dry_run.h.
 */
#include "admin/dry_run.h"

#include "admin/cell_client.h"
#include "admin/format.h"
#include "admin/hint.h"
#include "core/base/assert.h"
#include "core/cell/waits.h"
#include "io/control/schema.h"
#include "node/report_json.h"

bool dry_run(const struct arguments *arguments)
{
    return option_given(arguments, "--dry-run");
}

json_t *dry_run_request(const struct arguments *arguments, json_t *request)
{
    if (request && dry_run(arguments)) {
        json_object_set_new(request, "request",
                            json_sprintf(DRY_RUN_PREFIX "%s", answer_text(request, "request")));
        INVARIANT(schema_is_dry_run(request));
    }
    return request;
}

static void print_waits(const json_t *rows)
{
    LOCAL_ARENA(arena);
    for (size_t i = 0; i < json_array_size(rows); i++) {
        const struct wait_report *wait = REPORT_OF(wait_report, json_array_get(rows, i), &arena);
        printf("would wait: %s\n", hint_sentence(waits_sentences(wait, &arena)));
    }
}

int dry_run_report(const struct arguments *arguments, json_t *details, const char *format, ...)
{
    struct text text = {0};
    va_list values;
    INVARIANT(dry_run(arguments));
    if (json_is_false(json_object_get(details, "ok")))
        return print_answer(details);
    va_start(values, format);
    format_escaped(&text, NULL, format, values);
    va_end(values);
    if (option_given(arguments, "--json")) {
        json_t *json =
            json_pack("{s:b, s:b, s:s}", "ok", 1, "dry_run", 1, "would", text_string(&text));
        json_object_update_missing(json, details);
        print_json(json);
    } else {
        (printf)("would %s\n", text_string(&text)); /* it is escaped already */
        print_waits(json_object_get(details, "waits"));
    }
    json_decref(details);
    text_free(&text);
    return EXIT_DONE;
}

int dry_run_unsupported(const char *form)
{
    complain("'%s' has no dry run, and nothing was done; leave --dry-run out", form);
    return EXIT_USAGE;
}
