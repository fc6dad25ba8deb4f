/* SPDX-License-Identifier: MIT
 *
 * copy_report.c: what a mount's process says of the copy that it has: for `status`, `tentative`
 * and `metrics`.
 */
#include "core/replica/reconcile/replay.h"
#include "io/json.h"
#include "io/json_name.h"
#include "node/mount/mounting_private.h"

#define SECOND_NS UINT64_C(1000000000)
#define LATELY_NS (5 * SECOND_NS) /* the primary was heard of */

/* Nobody has asked for anything since, so nobody had to go on with the copy. */
static bool is_silent(const struct follower_status *follower)
{
    return follower->heard_ns >= LATELY_NS;
}

static const char *state_name(const struct copy_host *host, const struct apart_status *apart,
                              const struct follower_status *follower)
{
    static const char *const sides[] = {
        [APART_ALONE] = "alone", [APART_RETURNING] = "returning", [APART_JOINING] = "returning"};
    switch (host->state) {
    case COPY_NONE:
        return "none";
    case COPY_TAKING:
        return "copying";
    case COPY_OPENING:
        return "opening";
    case COPY_OPEN:
        if (host->side != APART_TOGETHER)
            return sides[host->side];
        return !apart->ready || !follower->filled ? "copying"
               : is_silent(follower)              ? "silent"
                                                  : "together";
    default:
        return "ending";
    }
}

/* It has all that programs did, and all that others did, as far as was heard lately. */
static bool is_safe(const struct copy_host *host, const struct apart_status *apart,
                    const struct follower_status *follower)
{
    return apart->state == APART_TOGETHER && apart->ready && follower->filled &&
           !copy_looked_waits(host) && !is_silent(follower) && !follower_has_own(follower->last) &&
           stamp_compare(follower->last, follower->primary) >= 0;
}

static void look(const struct copy_host *host, struct apart_status *apart,
                 struct follower_status *follower, struct store_status *store)
{
    if (!host->agent)
        return;
    apart_status(host->agent, apart);
    follower_status(host->follower, follower);
    store_status(host->store, store);
}

static const char *why_not(enum err err)
{
    return err == ERR_EXIST
               ? "a duplicate of this hoard (a restored backup, a cloned disk) has reintegrated "
                 "first. Save the files that you need elsewhere, then: pactfs hoard delete --force"
               : err_text(err);
}

json_t *copy_host_json(const struct mounting *mounting)
{
    const struct copy_host *host = &mounting->copy;
    struct apart_status apart = {0};
    struct follower_status follower = {0};
    struct store_status store = {0};
    char forked[COPY_FORKED_TEXT];
    if (host->state == COPY_NONE && !host->trouble[0])
        return NULL;
    look(host, &apart, &follower, &store);
    json_t *json =
        json_pack("{s:s, s:b, s:b, s:o, s:o, s:o}", "state", state_name(host, &apart, &follower),
                  "whole", apart.ready && follower.filled, "safe", is_safe(host, &apart, &follower),
                  "bytes", json_number(store.live_bytes), "tentative", json_number(apart.tentative),
                  "seconds", json_number(apart.since_ns / SECOND_NS));
    if (host->agent && follower_has_part(host->follower))
        json_object_set(json, "paths", json_object_get(host->home.known, "paths"));
    if (apart.stranded)
        json_object_set_new(json, "stranded", json_true());
    if (host->trouble[0])
        json_object_set_new(json, "trouble", json_string(host->trouble));
    else if (apart.err == ERR_FORKED)
        json_object_set_new(json, "waits",
                            json_string(copy_home_say_forked(&host->home, true, forked)));
    else if (apart.err != OK)
        json_object_set_new(json, "waits", json_string(why_not(apart.err)));
    else if (follower.full)
        json_object_set_new(json, "full", json_true());
    return json;
}

/* --- what only the copy has --- */

#define LISTED_MOST  10000u
#define LISTED_BYTES (400u << 10) /* of paths; in JSON a byte may take six */

struct changes {
    json_t *list;
    size_t bytes;
};

static json_t *path_json(const char *path)
{
    return path ? json_name(path) : json_null();
}

static bool add_change(void *ctx, const struct apart_tentative *one)
{
    static const char *const deeds[] = {[APART_MADE] = "made",
                                        [APART_WRITTEN] = "written",
                                        [APART_MARKED] = "attributes",
                                        [APART_MOVED] = "moved",
                                        [APART_REMOVED] = "removed"};
    struct changes *changes = ctx;
    changes->bytes += (one->path ? strlen(one->path) : 0) + (one->to ? strlen(one->to) : 0);
    if (json_array_size(changes->list) == LISTED_MOST || changes->bytes > LISTED_BYTES)
        return false;
    json_t *change = json_pack("{s:s, s:o, s:o}", "change", deeds[one->deed], "path",
                               path_json(one->path), "inode", json_number(one->ino));
    if (one->deed == APART_MOVED)
        json_object_set_new(change, "to", path_json(one->to));
    json_array_append_new(changes->list, change);
    return true;
}

json_t *copy_host_tentative(const struct mounting *mounting)
{
    const struct copy_host *host = &mounting->copy;
    if (host->state == COPY_NONE)
        return json_refusal(ERR_NOENT, "this mount has no hoard.");
    if (host->state != COPY_OPEN || !host->agent)
        return json_refusal(ERR_BUSY, "the hoard is being created or removed; try again shortly.");
    struct changes changes = {.list = json_array()};
    struct apart_listing listing = {.each = add_change, .ctx = &changes};
    enum err err = apart_each_tentative(host->agent, &listing);
    if (err == OK)
        return json_pack("{s:b, s:o, s:b, s:b}", "ok", 1, "changes", changes.list, "more",
                         listing.more, "lost_history", copy_host_forked(host));
    json_decref(changes.list);
    return json_refusal(err, "the hoard cannot be read; the mount's log gives the reason.");
}

/* --- figures --- */

static const struct figure alone = {
    "pactfs_taken_alone", FIGURE_GAUGE,
    "1 if the volume is unreachable, and programs work offline on the hoard"};
static const struct figure whole = {"pactfs_taken_whole", FIGURE_GAUGE,
                                    "1 if the hoard holds a complete, consistent state"};
static const struct figure tentative = {"pactfs_taken_tentative_changes", FIGURE_GAUGE,
                                        "Offline changes that are not reintegrated yet"};
static const struct figure bytes = {"pactfs_taken_bytes", FIGURE_GAUGE,
                                    "Disk space that the hoard uses"};
static const struct figure met = {"pactfs_taken_changes_total", FIGURE_COUNTER,
                                  "Reintegrated offline changes, by outcome"};

static const char *const fates[APART_FATE_COUNT] = {
    [APART_DONE] = "done",           [APART_NOTHING] = "nothing",
    [APART_KEPT] = "kept",           [APART_BESIDE] = "beside",
    [APART_OVERRULED] = "overruled", [APART_IMPOSSIBLE] = "impossible",
    [APART_FORBIDDEN] = "forbidden", [APART_WHOLE] = NULL,
    [APART_ASIDE] = "aside",         [APART_LATE] = "late"};

void copy_host_figures(const struct mounting *mounting, struct figures *figures,
                       const struct figure_label *labels)
{
    const struct copy_host *host = &mounting->copy;
    struct apart_status apart = {0};
    struct follower_status follower = {0};
    struct store_status store = {0};
    if (!host->agent)
        return;
    look(host, &apart, &follower, &store);
    figures_add(figures, &alone, labels, copy_host_alone(mounting));
    figures_add(figures, &whole, labels, apart.ready && follower.filled);
    figures_add(figures, &tentative, labels, (double)apart.tentative);
    figures_add(figures, &bytes, labels, (double)(store.log_bytes + store.index_bytes));
    for (uint32_t i = 0; i < APART_FATE_COUNT; i++) {
        const struct figure_label with_fate[] = {
            labels[0], labels[1], {"became", fates[i]}, {NULL, NULL}};
        if (fates[i])
            figures_add(figures, &met, with_fate, (double)apart.fates[i]);
    }
}
