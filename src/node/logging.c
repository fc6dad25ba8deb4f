/* SPDX-License-Identifier: MIT
 *
 * logging.c: see logging.h.
 */
#include "node/logging.h"

#include <stdio.h>
#include <string.h>

#include "core/contract/duration.h"
#include "io/json.h"
#include "node/journal.h"

#define NEVER UINT64_MAX

static _Atomic uint64_t slow_ns_shared = NEVER; /* the same, for other threads */
static uint64_t slow_ns = NEVER;

static bool read_level(const char *word, enum journal_level *out)
{
    for (enum journal_level level = 0; level < JOURNAL_LEVELS; level++)
        if (strcmp(journal_level_name(level), word) == 0) {
            *out = level;
            return true;
        }
    return false;
}

enum err logging_set(const char *level, const char *slow, struct store_error *error)
{
    enum journal_level wanted = journal_level();
    uint64_t ns = slow_ns;
    if (level && !read_level(level, &wanted))
        return err_say(error, ERR_USAGE, "the log's level is error, info or debug, not '%.40s'",
                       level);
    if (slow && strcmp(slow, "off") == 0)
        ns = NEVER;
    else if (slow && (!duration_parse(slow, &ns) || ns == 0))
        return err_say(
            error, ERR_USAGE,
            "the threshold for slow calls is a time like 500ms or 2s, or off, not '%.40s'", slow);
    journal_set_level(wanted);
    slow_ns_shared = slow_ns = ns;
    return OK;
}

json_t *logging_request(const json_t *request)
{
    struct store_error error = {""};
    char text[DURATION_TEXT_MAX];
    enum err err =
        logging_set(json_get_string(request, "level"), json_get_string(request, "slow"), &error);
    if (err != OK)
        return json_refusal(err, error.text);
    return json_pack("{s:b, s:s, s:s}", "ok", 1, "level", journal_level_name(journal_level()),
                     "slow", slow_ns == NEVER ? "off" : duration_print(slow_ns, text));
}

void logging_watch(struct activity *activity,
                   void (*slow)(void *ctx, const struct activity_event *event), void *ctx)
{
    activity->slow_ns = &slow_ns;
    activity->slow = slow;
    activity->ctx = ctx;
}

uint64_t logging_slow_ns(void)
{
    return slow_ns_shared;
}

void logging_slow(const char *volume, const char *who, const struct activity_event *event)
{
    char op[700];
    enum wait_cause most = waited_most(event->waited);
    char waited[120] = "";
    if (most != WAIT_NONE)
        snprintf(waited, sizeof waited, ", of which it waited %u ms for %s",
                 event->waited->us[most] / 1000, wait_text(most));
    journal("%s%s%sslow: %s of %s took %llu ms%s%s%s", volume ? "volume " : "",
            volume ? volume : "", volume ? ": " : "",
            event->sync ? "sync" : fs_op_print(event->op, op, sizeof op), who,
            (unsigned long long)(event->took_ns / 1000000), waited,
            event->err ? ", and failed: " : "", event->err ? err_text(event->err) : "");
}
