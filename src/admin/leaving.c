/* SPDX-License-Identifier: MIT
 *
 * leaving.c: waiting for the process of a home that is unmounting or stopping.
 *
 * umount(8) returns before that process has noticed it. Until then the process still reports its
 * mount, so the next command has to wait before it acts on that report.
 */
#include "admin/leaving.h"

#include <string.h>

#include "admin/wait.h"
#include "io/fuse/mount.h"
#include "io/json.h"

#define LOOK_MS   100u
#define SILENT_MS 1000u
#define WAIT_MS   10000u

static bool is_listening(const char *home)
{
    struct client client;
    if (!client_open(&client, home))
        return false;
    client_close(&client);
    return true;
}

bool leaving_unmounts(const json_t *status)
{
    const char *state = json_get_string(status, "mount_state");
    return state && strcmp(state, "ending") == 0;
}

bool leaving_now(struct client *client, const char *home, bool same_namespace)
{
    json_t *status = client_ask(client, "status", ANSWER_MS);
    /* A process that stops refuses the request, or ends without an answer. */
    if (!status)
        return !is_listening(home);
    const char *mounted = json_get_string(status, "mount");
    bool leaving = !answer_ok(status) || leaving_unmounts(status) ||
                   (same_namespace && mounted && !mount_is_point(mounted));
    json_decref(status);
    return leaving;
}

void leaving_await(const char *home)
{
    struct client client;
    struct wait wait = {.interval_ms = LOOK_MS, .deadline_ms = WAIT_MS};
    while (wait_next(&wait) && client_open(&client, home)) {
        bool leaving = leaving_now(&client, home, false);
        client_close(&client);
        if (!leaving)
            return;
        if (wait_announce(&wait, SILENT_MS))
            complain("waiting up to %u s for the volume in %s: it is unmounting, or stopping",
                     WAIT_MS / 1000, home);
    }
}
