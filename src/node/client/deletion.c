/* SPDX-License-Identifier: MIT
 *
 * deletion.c: see deletion.h. The nodes are asked when nobody answers what programs ask.
 */
#include "node/client/deletion.h"

#include <stdio.h>
#include <string.h>

#include "io/json.h"
#include "node/client/connection.h"

#define MS        UINT64_C(1000000)
#define SILENT_NS (UINT64_C(500) * MS)   /* of the replicas, before the nodes are asked */
#define LOST_NS   (UINT64_C(5000) * MS)  /* between two questions while they are silent */
#define SURE_NS   (UINT64_C(300) * MS)   /* so much later may a node hear of a new volume */
#define BACK_NS   (UINT64_C(2000) * MS)  /* between two looks whether it is there again */
#define IDLE_NS   (UINT64_C(60000) * MS) /* when nobody asks for anything */
#define ASK_MS    5000u

/* One node may not have heard of the volume yet: the second answer counts. */
static void not_there(struct connection *connection)
{
    struct deletion *deletion = &connection->deletion;
    if (!deletion->suspected || deletion->deleted) {
        deletion->suspected = true;
        return;
    }
    deletion->deleted = true;
    if (connection->guest)
        snprintf(deletion->trouble, sizeof deletion->trouble,
                 "the volume '%s' is not open to guests any more: programs get errors (ESTALE)",
                 connection->volume);
    else if (connection->restricted)
        snprintf(deletion->trouble, sizeof deletion->trouble,
                 "the volume '%s' is not granted to this machine any more, or was deleted: "
                 "programs get errors (EACCES)",
                 connection->volume);
    else
        snprintf(deletion->trouble, sizeof deletion->trouble,
                 "the volume '%s' was deleted: programs get errors (ESTALE). It can be restored "
                 "for a day: pactfs volume restore %s",
                 connection->volume, connection->volume);
    connection_say(connection, "%s", deletion->trouble);
    remote_refuse(connection->stack.remote, connection->restricted ? ERR_ACCES : ERR_SESSION);
}

static void there(struct connection *connection)
{
    struct deletion *deletion = &connection->deletion;
    deletion->suspected = false;
    if (!deletion->deleted)
        return;
    deletion->deleted = false;
    deletion->trouble[0] = 0;
    connection_say(connection, "the volume '%s' is available again", connection->volume);
    remote_hope(connection->stack.remote);
}

static void answered(struct connection *connection, const json_t *answer)
{
    const char *code = json_get_string(answer, "code");
    if (json_get_true(answer, "ok"))
        there(connection);
    else if (code && strcmp(code, "NO_VOLUME") == 0)
        not_there(connection);
}

static uint64_t pause_of(const struct connection *connection, uint64_t now)
{
    const struct deletion *deletion = &connection->deletion;
    struct remote_status status;
    remote_status(connection->stack.remote, &status);
    const uint64_t silent = status.silent_ns;
    if (deletion->deleted)
        return BACK_NS;
    if (deletion->suspected)
        return SURE_NS;
    if (silent < SILENT_NS)
        return status.pause_ns ? 10 * IDLE_NS : IDLE_NS;    /* a refused renewal ends the rest */
    return now - silent > deletion->asked_ns ? 0 : LOST_NS; /* not asked since it began */
}

void deletion_tick(struct connection *connection, uint64_t now)
{
    struct deletion *deletion = &connection->deletion;
    char uuid[33];
    if (!deletion->asked_ns)
        deletion->asked_ns = now;
    if (connection->question.text || now - deletion->asked_ns < pause_of(connection, now))
        return;
    deletion->asked_ns = now;
    record_uuid_print(connection->uuid, uuid);
    location_ask(connection, json_pack("{s:s, s:s}", "request", "resolve", "volume", uuid), ASK_MS,
                 answered);
}
