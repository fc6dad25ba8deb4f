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

static int check_replica(const struct cell_home *home, const json_t *volume)
{
    json_t *report = volume_ask(home, answer_text(volume, "name")), *replica;
    int code = answer_ok(report) ? EXIT_DONE : complain_answer(report);
    size_t i;
    json_array_foreach(json_object_get(report, "replicas"), i, replica)
    {
        const char *part = answer_text(replica, "part");
        if (answer_number(replica, "node") == home->file.node &&
            (strcmp(part, "joining") == 0 || strcmp(part, "away") == 0))
            code = complain("this node's replica of '%s' is %s", answer_text(volume, "name"), part);
    }
    json_decref(report);
    return code;
}

static int check_replicas(const struct cell_home *home)
{
    json_t *answer = cell_volumes_where(home, NULL, CELL_ASK_MS), *volume;
    int code = answer_ok(answer) ? EXIT_DONE : complain_answer(answer);
    size_t i;
    json_array_foreach(json_object_get(answer, "volumes"), i, volume)
    {
        if (code == EXIT_DONE && !answer_number(volume, "deleted") &&
            strcmp(answer_text(volume, "health"), "healthy") != 0)
            code = check_replica(home, volume);
    }
    json_decref(answer);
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
