/* SPDX-License-Identifier: MIT
 *
 * control.c: the administrative requests of a mount's process (io/control/schema.h).
 */
#include <string.h>

#include "core/wire/features.h"
#include "io/control/schema.h"
#include "io/fuse/mounted.h"
#include "io/json.h"
#include "node/client/seen_file.h"
#include "node/logging.h"
#include "node/metrics/top.h"
#include "node/metrics/volume.h"
#include "node/mount/mounting_private.h"

static json_t *view_json(const struct view *view)
{
    json_t *members = json_array();
    for (uint32_t i = 0; i < view->count; i++)
        json_array_append_new(members, json_number(view->members[i]));
    return json_pack("{s:o, s:o, s:o}", "number", json_number(view->number), "primary",
                     json_number(view->primary), "members", members);
}

static json_t *refusal_trouble(const struct mounting *mounting)
{
    const struct connection *connection = &mounting->connection;
    const char *cause =
        connection->guest
            ? "the cell no longer accepts this guest"
            : "the cell refuses this machine's certificate, which was revoked or has expired";
    const char *effect = copy_host_alone(mounting)
                             ? "programs continue offline, and their changes stay in the hoard"
                             : "programs get errors";
    return json_sprintf("%s: %s. Unmount, and %s", cause, effect,
                        certificate_remedy(connection).text);
}

/* Why programs get errors; "": they do not, as far as is known. */
static json_t *trouble(const struct mounting *mounting)
{
    if (restarts_pending(mounting))
        return json_string(mounting->waits_for);
    if (mounting->connection.refused)
        return refusal_trouble(mounting);
    if (copy_host_alone(mounting) && mounting->connection.deletion.deleted)
        return json_string("the volume was deleted: programs continue offline, and their changes "
                           "stay in the hoard. It can be restored for a day: pactfs volume restore "
                           "NAME");
    if (mounting->connection.forward.trouble[0])
        return json_string(mounting->connection.forward.trouble);
    return json_string(mounting->connection.deletion.trouble);
}

/* This socket is there before the mount, and after it. */
static const char *state(const struct mounting *mounting)
{
    if (mounting->stopping || mounting->leaving)
        return "ending";
    if (!mounting->ready || !mounting->mount)
        return "starting";
    return mounted_is(mounting->mount) ? "mounted" : "ending"; /* with the last program on it */
}

static void status(struct mounting *mounting, struct control_peer *peer, const json_t *request)
{
    (void)request;
    struct remote_status remote = {0};
    struct agent_status agent = {0};
    struct mount_status mount = {0};
    if (mounting->connection.stack.remote)
        remote_status(mounting->connection.stack.remote, &remote);
    if (mounting->agent)
        agent_status(mounting->agent, &agent);
    if (mounting->mount)
        mount_status(mounting->mount, &mount);
    uint64_t now = mounting->connection.env->ops->mono_ns(mounting->connection.env);
    json_t *json = json_pack(
        "{s:b, s:s, s:s, s:s, s:o, s:b, s:o, s:o, s:o, s:o, s:o, s:o, s:o, s:o, s:o, s:o, s:o, "
        "s:o, "
        "s:o, s:o, "
        "s:o, s:o}",
        "ok", 1, "state", state(mounting), "volume", mounting->connection.volume, "dir",
        mounting->options->dir, "view", view_json(&remote.view), "serves", remote.serves,
        "requests", json_number(remote.requests), "repeated", json_number(remote.repeated),
        "view_changes", json_number(remote.view_changes), "sessions_begun",
        json_number(remote.sessions_begun), "in_flight", json_number(remote.in_flight), "silent_ms",
        json_number(remote.silent_ns / 1000000), "longest_ms",
        json_number(remote.longest_ns / 1000000), "answered_here", json_number(remote.answered),
        "recalled", json_number(remote.recalled), "cached", json_number(remote.cached), "renewed",
        json_number(mount.renewed), "inodes", json_number(agent.inodes), "bytes_read",
        json_number(mount.bytes_read), "bytes_written", json_number(mount.bytes_written), "up_ms",
        json_number((now - mounting->started_ns) / 1000000), "trouble", trouble(mounting));
    char uuid[VOLUME_UUID_TEXT];
    record_uuid_print(mounting->connection.uuid, uuid);
    if (mounting->ready)
        json_object_set_new(json, "uuid", json_string(uuid));
    json_object_set_new(json, "kernel_requests", json_number(mount.messages));
    json_object_set_new(json, "direct_bytes_read", json_number(remote.direct_read));
    json_object_set_new(json, "direct_bytes_written", json_number(remote.direct_written));
    json_object_set_new(json, "direct_fallbacks", json_number(remote.direct_fallbacks));
    json_object_set_new(json, "wire_version", json_number(wire_version()));
    if (mounting->connection.restricted) {
        json_object_set_new(json, "limited", json_boolean(mounting->connection.limited));
        json_object_set_new(json, "root_squash", json_boolean(mounting->connection.squashed));
    }
    if (mount.lost_histories)
        json_object_set_new(json, "lost_histories", json_number(mount.lost_histories));
    char settings[CLIENT_SETTINGS_MAX];
    if (connection_settings(&mounting->connection, settings))
        json_object_set_new(json, "settings", json_string(settings));
    restarts_report(mounting, json);
    json_t *copy = copy_host_json(mounting);
    if (copy)
        json_object_set_new(json, "copy", copy);
    json_t *cache = caching_json(mounting);
    if (cache)
        json_object_set_new(json, "cache", cache);
    control_finish_json(peer, json);
}

static const struct figure_member of_remote[] = {
    {{"pactfs_mount_reachable", FIGURE_GAUGE, "1 if this mount reaches a replica"},
     FIGURE_MEMBER(struct remote_status, serves)},
    {{"pactfs_mount_requests_total", FIGURE_COUNTER, "Requests sent to replicas"},
     FIGURE_MEMBER(struct remote_status, requests)},
    {{"pactfs_mount_requests_repeated_total", FIGURE_COUNTER, "Requests that were retransmitted"},
     FIGURE_MEMBER(struct remote_status, repeated)},
    {{"pactfs_mount_answered_here_total", FIGURE_COUNTER,
      "Cache hits: requests answered under a lease, without asking a replica"},
     FIGURE_MEMBER(struct remote_status, answered)},
    {{"pactfs_mount_leases", FIGURE_GAUGE, "Files and directories that the mount has a lease on"},
     FIGURE_MEMBER(struct remote_status, cached)},
    {{"pactfs_mount_leases_recalled_total", FIGURE_COUNTER,
      "Leases that were recalled, mostly for other clients' changes"},
     FIGURE_MEMBER(struct remote_status, recalled)},
    {{"pactfs_mount_direct_read_bytes_total", FIGURE_COUNTER,
      "Bytes that the mount read from chunk servers"},
     FIGURE_MEMBER(struct remote_status, direct_read)},
    {{"pactfs_mount_direct_written_bytes_total", FIGURE_COUNTER,
      "Bytes that the mount wrote to chunk servers"},
     FIGURE_MEMBER(struct remote_status, direct_written)},
    {{"pactfs_mount_direct_fallbacks_total", FIGURE_COUNTER,
      "Direct reads and writes that had to go through the primary"},
     FIGURE_MEMBER(struct remote_status, direct_fallbacks)},
    {{"pactfs_mount_sessions_total", FIGURE_COUNTER,
      "Sessions that the mount has opened; more than one means that a session expired"},
     FIGURE_MEMBER(struct remote_status, sessions_begun)},
    {{NULL, NULL, NULL}, 0, 0}};

static const struct figure silent = {
    "pactfs_mount_silent_seconds", FIGURE_GAUGE,
    "Time since the last answer while requests are waiting; 0 if none is"};

static void metrics(struct mounting *mounting, struct control_peer *peer, const json_t *request)
{
    (void)request;
    const struct figure_label labels[] = {
        {"volume", mounting->connection.volume}, {"mount", mounting->options->dir}, {NULL, NULL}};
    struct figures figures = {0};
    struct text text = {0};
    figures_of_process(&figures, labels);
    if (mounting->connection.stack.remote) {
        struct remote_status remote;
        remote_status(mounting->connection.stack.remote, &remote);
        figures_add_members(&figures, labels, of_remote, &remote);
        figures_add(&figures, &silent, labels, (double)remote.silent_ns / 1e9);
    }
    copy_host_figures(mounting, &figures, labels);
    caching_figures(mounting, &figures, labels);
    if (mounting->mount)
        figures_of_mount(&figures, labels, mounting->mount, &mounting->activity);
    figures_print(&figures, &text);
    control_finish_json(peer, json_pack("{s:b, s:s}", "ok", 1, "text", text_string(&text)));
    figures_free(&figures);
    text_free(&text);
}

static void top(struct mounting *mounting, struct control_peer *peer, const json_t *request)
{
    (void)request;
    struct env *env = mounting->connection.env;
    const struct top_volume volume = {.volume = mounting->connection.volume,
                                      .at = mounting->options->dir,
                                      .mounted = true,
                                      .mount = mounting->mount,
                                      .activity = &mounting->activity,
                                      .now_ns = env->ops->mono_ns(env)};
    control_finish_json(peer, top_answer(&volume));
}

void mounting_answer(struct mounting *mounting, json_t *answer)
{
    for (uint32_t i = 0; i < mounting->waiter_count; i++)
        control_finish_json(mounting->waiters[i], json_incref(answer));
    mounting->waiter_count = 0;
    json_decref(answer);
}

/* True: the request, which would end this process, has been refused. */
static bool refuses_to_end(struct mounting *mounting, struct control_peer *peer)
{
    if (unsent_file_save(&mounting->journal))
        return false;
    control_finish_json(
        peer, json_refusal(ERR_NOSPC, "the home is full, and some unsent changes are only in this "
                                      "mount's memory: see pactfs unsent list. Free some space "
                                      "first; umount --force discards them."));
    return true;
}

static void unmount(struct mounting *mounting, struct control_peer *peer, const json_t *request)
{
    if (restarts_pending(mounting) && !json_get_true(request, "force")) {
        control_finish_json(
            peer,
            json_refusal(ERR_BUSY, "the mount's process was restarted, and waits for the cell. "
                                   "With --force, programs that use the mount get errors."));
        return;
    }
    if (!json_get_true(request, "force") && refuses_to_end(mounting, peer))
        return;
    if (mounting->waiter_count == MOUNTING_WAITERS) {
        control_finish_json(peer, json_refusal(ERR_BUSY, "It is being unmounted."));
        return;
    }
    mounting->waiters[mounting->waiter_count++] = peer;
    if (json_get_true(request, "force"))
        mounting_stop(mounting);
    else
        mounting_leave(mounting);
}

static void hand_over(struct mounting *mounting, struct control_peer *peer, const json_t *request)
{
    if (!refuses_to_end(mounting, peer))
        restarts_request(mounting, peer, request);
}

static void note_seen(struct mounting *mounting, struct control_peer *peer, const json_t *request)
{
    (void)request;
    seen_file_write(&mounting->connection, UINT64_MAX);
    control_finish_json(peer, json_pack("{s:b}", "ok", 1));
}

static void take(struct mounting *mounting, struct control_peer *peer, const json_t *request)
{
    copy_host_take(mounting, peer, json_object_get(request, "paths"));
}

static void drop_part(struct mounting *mounting, struct control_peer *peer, const json_t *request)
{
    copy_host_drop(mounting, peer, json_object_get(request, "paths"));
}

static void give_up(struct mounting *mounting, struct control_peer *peer, const json_t *request)
{
    copy_host_give_up(mounting, peer, json_get_true(request, "force"));
}

static void tentative(struct mounting *mounting, struct control_peer *peer, const json_t *request)
{
    (void)request;
    control_finish_json(peer, copy_host_tentative(mounting));
}

static void set_log(struct mounting *mounting, struct control_peer *peer, const json_t *request)
{
    (void)mounting;
    control_finish_json(peer, logging_request(request));
}

struct row {
    struct request_spec spec;
    void (*run)(struct mounting *mounting, struct control_peer *peer, const json_t *request);
};

/* clang-format off */
static const struct row rows[] = {
    {{"status", REQUEST_REPEATABLE, NO_PARAMETERS}, status},
    {{"umount", REQUEST_REPEATABLE, {MAY(FLAG, "force")}}, unmount},
    {{"take", REQUEST_REPEATABLE, {MAY(UNUSED, "force")}}, take},
    {{"take-part", REQUEST_REPEATABLE, {NEEDS(LIST, "paths")}}, take},
    {{"drop-part", REQUEST_ONCE, {NEEDS(LIST, "paths")}}, drop_part},
    {{"give-up", REQUEST_ONCE, {MAY(FLAG, "force")}}, give_up},
    {{"tentative", REQUEST_REPEATABLE, {MAY(UNUSED, "force")}}, tentative},
    {{"note-seen", REQUEST_REPEATABLE, NO_PARAMETERS}, note_seen},
    {{"metrics", REQUEST_REPEATABLE, NO_PARAMETERS}, metrics},
    {{"top", REQUEST_REPEATABLE, NO_PARAMETERS}, top},
    {{"log", REQUEST_REPEATABLE, {MAY(TEXT, "level"), MAY(TEXT, "slow")}}, set_log},
    {{"handover", REQUEST_DRY_RUN,
      {NEEDS(TEXT, "program"), NEEDS(NUMBER, "layout"), MAY(FLAG, "force"),
       MAY(NUMBER, "namespace")}}, hand_over},
};
/* clang-format on */

void mounting_request(void *ctx, struct control_peer *peer, char *line, size_t len)
{
    struct mounting *mounting = ctx;
    json_t *request = json_loadb(line, len, JSON_REJECT_DUPLICATES, NULL);
    json_t *refusal = schema_check(SCHEMA_OF(rows), request);
    if (refusal) {
        control_finish_json(peer, refusal);
    } else if (mounting->ended) {
        control_finish_json(peer, json_refusal(ERR_UNREACHABLE, "The volume was unmounted."));
    } else {
        const struct row *row = schema_find(SCHEMA_OF(rows), request);
        journal_debug("asked: %s", row->spec.name);
        row->run(mounting, peer, request);
    }
    json_decref(request);
}
