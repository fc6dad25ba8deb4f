/* SPDX-License-Identifier: MIT
 *
 * description.c: see description.h.
 */
#include "node/client/description.h"

#include <inttypes.h>
#include <stdlib.h>
#include <string.h>

#include "core/base/assert.h"
#include "core/cell/report/usage.h"
#include "core/metrics/activity.h"
#include "io/json_name.h"
#include "node/client/connection.h"
#include "node/report_json.h"

struct description {
    struct arena *arena;
    ROWS_OF(struct lock_report) locks;
};

static void add_lock(void *ctx, const struct lock *lock)
{
    struct description *description = ctx;
    if (lock_is_a_programs(lock) && description->locks.count < USAGE_DELEGATED_MAX)
        *ADD_ROW(description->arena, description->locks) = lock_report_of(lock);
}

/* A mount also makes requests by itself, so only the kernel's count. */
static uint64_t idle_ns(const struct connection *connection, const struct remote_status *status)
{
    const struct activity *activity = connection->mount_activity;
    return activity && activity->last_ns ? uv_hrtime() - activity->last_ns : status->idle_ns;
}

void description_send(struct connection *connection, uint32_t node)
{
    LOCAL_ARENA(arena);
    struct description description = {.arena = &arena};
    struct remote_status status;
    if (connection->closing || !connection->stack.remote)
        return;
    remote_status(connection->stack.remote, &status);
    remote_each_delegated(connection->stack.remote, add_lock, &description);
    const char *point = connection->mount_point;
    json_t *shown =
        point ? json_name(report_text(&arena, "%.*s", (int)USAGE_POINT_MAX / 4, point)) : NULL;
    const struct client_report client = {
        .session = status.session ? report_text(&arena, "%016" PRIx64, status.session) : NULL,
        .version = PACTFS_VERSION,
        .settings = connection_settings(connection, arena_alloc(&arena, CLIENT_SETTINGS_MAX)),
        .mounted = flag_of(point != NULL),
        .mount_point = json_string_value(shown),
        .idle_ms = count_of(idle_ns(connection, &status) / 1000000)};
    json_t *request = json_pack("{s:s, s:o, s:o}", "request", "client-description", "client",
                                REPORT_WRITE(client_report, &client), "locks",
                                REPORT_WRITE_ROWS(lock_report, description.locks));
    char *text = allocated(json_dumps(request, JSON_COMPACT));
    const struct message call = {.kind = MESSAGE_CALL, .call.text = bytes_from(text)};
    /* If it is lost, the node lists this client as silent. */
    (void)wire_send(connection->net, node, &call, NULL, 0, &connection->arena);
    free(text);
    json_decref(request);
    json_decref(shown);
}
