/* SPDX-License-Identifier: MIT
 *
 * down_check.c: see down_check.h.
 */
#include "cli/down_check.h"

#include <stdlib.h>

#include "admin/confirm.h"
#include "admin/dry_run.h"
#include "admin/volume_state.h"
#include "io/json.h"

#define LOOK_MS      5000  /* longer than a node waits for the replicas */
#define LOCK_MS      10000 /* longer than it tries the registry */
#define VOLUMES_TOLD 4u

struct impact {
    uint32_t node;
    struct text needs; /* what would stop: "the volume v (its cause), the registry" */
    struct text doubt; /* why that may not be all */
    unsigned volumes;
};

static void add_need(struct impact *impact, const char *what, const char *name, const char *cause)
{
    text_add(&impact->needs, "%sthe %s%s (%s)", impact->needs.len ? ", " : "", what, name, cause);
}

static void add_volumes(struct impact *impact, const struct list_report *list)
{
    EACH_ROW (volume, list->volumes) {
        const struct tolerance_report *tolerance = &volume->tolerance;
        if ((tolerance->needs_all.yes || nodes_have(tolerance->needs, impact->node)) &&
            impact->volumes++ < VOLUMES_TOLD)
            add_need(impact, "volume ", volume->name, tolerance->text);
    }
    if (impact->volumes > VOLUMES_TOLD)
        text_add(&impact->needs, ", %u more volumes", impact->volumes - VOLUMES_TOLD);
}

static void add_registry(struct impact *impact, const struct registry_report *registry)
{
    const struct registry_facts quorum = quorum_facts(&registry->quorum);
    if (tolerance_registry_needs(&quorum, impact->node))
        add_need(impact, "registry", "", tolerance_of_registry(&quorum).text);
    if (!registry->reachable.yes)
        text_add(&impact->doubt, "the registry is unreachable");
}

/* Volumes without a replica here may have chunks here, but listing all needs the registry. */
static json_t *ask_volumes(const struct cell_home *home, struct client *client, bool all)
{
    return all ? cell_volumes_where(home, NULL, LOOK_MS)
               : client_ask_work(client, with_health(cell_request("status", NULL, NULL)),
                                 &(struct cell_work){.timeout_ms = LOOK_MS});
}

static void find_impact(struct impact *impact, const struct cell_home *home, struct client *client)
{
    LOCAL_ARENA(arena);
    json_auto_t *status = client_ask(client, "status", LOOK_MS);
    const struct registry_report *registry = &REPORT_OF(status_report, status, &arena)->registry;
    if (!registry->quorum.known) {
        text_add(&impact->doubt, "the node does not answer");
        return;
    }
    json_auto_t *answer = ask_volumes(home, client, registry->reachable.yes);
    const struct list_report *list = REPORT_OF(list_report, answer, &arena);
    add_volumes(impact, list);
    add_registry(impact, registry);
    if (!impact->doubt.len && (!answer_ok(answer) || is_no(list->current)))
        text_add(&impact->doubt, "the node cannot list the volumes");
}

static json_t *ask_lock(struct client *client, bool release)
{
    return client_ask_work(client,
                           json_pack("{s:s, s:b}", "request", "stop-lock", "release", release),
                           &(struct cell_work){.timeout_ms = LOCK_MS});
}

static bool is_safe(const struct impact *impact)
{
    return !impact->needs.len && !impact->doubt.len;
}

/* Only this check counts. The one before it keeps a node that must wait from blocking others. */
static void confirm_under_lock(struct impact *impact, const struct cell_home *home,
                               struct client *client)
{
    json_t *answer = ask_lock(client, false);
    if (answer_ok(answer))
        find_impact(impact, home, client);
    else
        text_add(&impact->doubt, "%s",
                 answer ? answer_text(answer, "error") : "the node does not answer");
    if (answer_ok(answer) && !is_safe(impact))
        json_decref(ask_lock(client, true));
    json_decref(answer);
}

/* What to do if the node is needed, or may be. */
enum caution { CAUTION_WARN, CAUTION_ASK, CAUTION_REFUSE };

/* A cell can never spare its only node, so a question would have only one answer. */
static enum caution caution_of(const struct arguments *arguments, const struct cell_home *home)
{
    if (option_given(arguments, "--if-safe"))
        return CAUTION_REFUSE;
    return needs_no_question(arguments) || (home && home->file.node_count == 1) ? CAUTION_WARN
                                                                                : CAUTION_ASK;
}

static int conclude(const struct arguments *arguments, const struct impact *impact,
                    enum caution caution)
{
    const char *needs = text_string(&impact->needs), *doubt = text_string(&impact->doubt);
    if (caution == CAUTION_REFUSE && needs[0])
        return complain("the node keeps running, because this would stop %s. Try again when pactfs "
                        "doctor finds nothing, or leave out --if-safe",
                        needs);
    if (caution == CAUTION_REFUSE && doubt[0])
        return complain("the node keeps running, because it is not known what needs it: %s. See "
                        "pactfs doctor, or leave out --if-safe",
                        doubt);
    if (caution == CAUTION_ASK && needs[0])
        return confirmed(arguments, "this would stop %s", needs) ? EXIT_DONE : EXIT_FAILED;
    if (caution == CAUTION_ASK && doubt[0])
        return confirmed(arguments,
                         "this may stop a volume, because it is not known what needs the node: %s",
                         doubt)
                   ? EXIT_DONE
                   : EXIT_FAILED;
    if (needs[0])
        fprintf(stderr, "pactfs: warning: this can stop %s\n", needs);
    return EXIT_DONE;
}

int down_check(const struct arguments *arguments, const char *path)
{
    bool refuses = option_given(arguments, "--if-safe");
    if (!refuses && option_given(arguments, "--force"))
        return EXIT_DONE;
    if (!cell_file_there(path))
        return refuses ? complain("--if-safe is for a node of a cell; a local volume always stops "
                                  "with its process")
                       : EXIT_DONE;
    struct cell_home *home = cell_home_at(path);
    struct impact impact = {.node = home ? home->file.node : 0};
    const enum caution caution = caution_of(arguments, home);
    struct client own; /* a late answer must not be taken for that to the stop */
    if (impact.node && client_open(&own, path)) {
        find_impact(&impact, home, &own);
        if (caution != CAUTION_WARN && is_safe(&impact) && !dry_run(arguments))
            confirm_under_lock(&impact, home, &own);
        client_close(&own);
    } else {
        text_add(&impact.doubt, "its home cannot be read");
    }
    int code = conclude(arguments, &impact, caution);
    text_free(&impact.needs);
    text_free(&impact.doubt);
    free(home);
    return code;
}
