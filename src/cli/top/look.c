/* SPDX-License-Identifier: MIT
 *
 * look.c: what mounts and nodes say of who uses their volumes.
 */
#include <string.h>

#include "cli/top/top.h"
#include "io/json.h"

#define LOOK_MS 2000

static void add(json_t *volumes, json_t *answer)
{
    json_array_extend(volumes, json_object_get(answer, "volumes"));
    json_decref(answer);
}

static void ask(void *ctx, struct client *client)
{
    add(ctx, client_ask(client, "top", LOOK_MS));
}

/* The node of a named volume's primary is asked wherever it is. */
static json_t *ask_primary(const struct subject *subject, json_t *volumes)
{
    json_t *answer = cell_ask(
        subject->cell, cell_request("top", "volume", volume_key(&subject->volume)), CELL_ASK_MS);
    if (!answer_ok(answer))
        return answer;
    add(volumes, answer);
    return NULL;
}

json_t *top_look(const struct subject *subject, json_t **refusal, unsigned *wait_ms)
{
    json_t *volumes = json_array(), *one;
    size_t i;
    subject_each(subject, ask, volumes);
    *refusal = subject->volume.name[0] ? ask_primary(subject, volumes) : NULL;
    *wait_ms = 0;
    json_array_foreach(volumes, i, one)
    {
        unsigned wait = (unsigned)answer_number(one, "wait_ms");
        *wait_ms = wait > *wait_ms ? wait : *wait_ms;
    }
    return volumes;
}
