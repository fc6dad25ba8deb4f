/* SPDX-License-Identifier: MIT
 *
 * ready.c: pactfs kubernetes ready, a node's readiness probe. Kubernetes stops the next node only
 * when this one is ready. Other nodes' faults do not count, or they would block their own repair.
 * pactfs kubernetes alive is its liveness probe, which needs only an answer of the process.
 */
#include <stdlib.h>
#include <string.h>

#include "admin/volume_state.h"
#include "io/json.h"
#include "kubernetes/commands.h"

static int check_registry(const struct cell_home *home)
{
    json_t *answer = cell_ask(home, cell_request("nodes", NULL, NULL), CELL_ASK_MS);
    int code = EXIT_DONE;
    if (!answer_ok(answer))
        code = complain_answer(answer);
    else if (answer_number(answer, "self") != home->file.node)
        code = complain("the node does not run");
    else if (!json_get_true(answer, "current"))
        code = complain("the node does not reach the registry, which needs most of its members");
    json_decref(answer);
    return code;
}

static int check_replica(const struct cell_home *home, const char *name)
{
    LOCAL_ARENA(arena);
    json_auto_t *answer = volume_ask(home, name);
    const struct volume_report *volume = REPORT_OF(volume_report, answer, &arena);
    EACH_ROW (replica, volume->replicas)
        if (replica->node == home->file.node &&
            (replica->part.is == PLAYS_JOINING || replica->part.is == PLAYS_AWAY))
            return complain("this node's replica of '%s' is %s", name, replica->part.text);
    return answer_ok(answer) ? EXIT_DONE : complain_answer(answer);
}

static int check_replicas(const struct cell_home *home)
{
    LOCAL_ARENA(arena);
    json_auto_t *answer = cell_volumes_where(home, NULL, CELL_ASK_MS);
    const struct list_report *list = REPORT_OF(list_report, answer, &arena);
    int code = answer_ok(answer) ? EXIT_DONE : complain_answer(answer);
    EACH_ROW (volume, list->volumes)
        if (code == EXIT_DONE && !volume->deleted.n && volume->health.is != IS_HEALTHY)
            code = check_replica(home, volume->name);
    return code;
}

int command_kubernetes_alive(const struct arguments *arguments)
{
    struct cell_home *home = cell_home_find(arguments, NULL);
    struct client client;
    json_t *answer = NULL;
    if (!home)
        return EXIT_FAILED;
    if (client_open(&client, home->path)) {
        answer = client_ask(&client, "status", CELL_ASK_MS);
        client_close(&client);
    }
    if (answer)
        printf("node '%s' is alive\n", home->file.self);
    const int code = answer ? EXIT_DONE : complain("no node answers in %s", home->path);
    json_decref(answer);
    free(home);
    return code;
}

int command_kubernetes_ready(const struct arguments *arguments)
{
    struct cell_home *home = cell_home_find(arguments, NULL);
    if (!home)
        return EXIT_FAILED;
    int code = home->file.node ? check_registry(home)
                               : complain("%s is not the home of a node", home->path);
    if (code == EXIT_DONE)
        code = check_replicas(home);
    if (code == EXIT_DONE)
        printf("node '%s' is ready\n", home->file.self);
    free(home);
    return code;
}
