/* SPDX-License-Identifier: MIT
 *
 * change.c: one change of machines, grants or users, from the registry to every node.
 *
 * Invariants
 *   AH1  Each change expects and rewrites ACCESS_CHANGED_KEY, so it rests on all earlier ones.
 *   AH2  It is answered when each running node enforces it and has it on disk, or is named.
 *   AH3  A change of groups also waits for the leases of bound clients. Nodes are asked in short
 *        rounds, so that one that has frozen is named soon.
 */
#include <stdio.h>
#include <stdlib.h>

#include "node/cell/access/private.h"
#include "node/cell/calls.h"
#include "node/cell/commands.h"
#include "node/cell/registry/local_copy.h"
#include "node/cell/volumes/loop.h"

#define CONFIRM_MS 2500u
#define AWAIT_NS   (2000 * CELL_MS)
#define POLL_NS    (2 * CELL_MS)
#define RECALL_NS  (20 * CELL_MS)               /* between two looks at the leases */
#define LEASES_NS  (90000 * CELL_MS)            /* no round begins later */
#define REMOVED_S  (INT64_C(30) * 24 * 60 * 60) /* a removed record is kept so long */

static int64_t now_s(const struct cell *cell)
{
    return cell_wall(cell) / 1000000000;
}

void access_put(struct edit *edit, const char *prefix, const char *name, const json_t *record)
{
    char key[REGISTRY_KEY_MAX + 1];
    json_t *removed = json_pack("{s:I}", "removed", (json_int_t)now_s(edit->cell));
    char *text = allocated(json_dumps(record ? record : removed, JSON_COMPACT));
    snprintf(key, sizeof key, "%s%s", prefix, name);
    edit_put_text(edit, key, text);
    free(text);
    json_decref(removed);
}

/* --- records that nobody needs --- */

static bool is_obsolete(struct cell *cell, const struct key_entry *entry)
{
    const struct cell_access *access = access_table(cell);
    const bool of_grant = registry_key_begins(entry->key, ACCESS_GRANT_KEYS);
    const json_t *grant =
        of_grant ? json_object_get(access->grants, entry->key + strlen(ACCESS_GRANT_KEYS)) : NULL;
    if (grant) /* a volume that is newer than this node's list has no old grant */
        return cell->catalog->known && !grant_volume(cell, grant) &&
               now_s(cell) - json_get_integer(grant, "created") > REMOVED_S;
    json_t *record = json_loadb((const char *)entry->value.data, entry->value.len, 0, NULL);
    const json_int_t removed = json_get_integer(record, "removed");
    const bool of_deleted_machine = of_grant && json_get_integer(record, "machine") > 0;
    json_decref(record);
    return removed ? now_s(cell) - removed > REMOVED_S : of_deleted_machine;
}

/* Each change deletes more of them than it leaves. */
static void tidy(struct edit *edit)
{
    struct key_range range = catalog_keys(edit->cell->catalog, "access/");
    INVARIANT(edit->write_count == 1);
    for (uint32_t i = 0; i < range.count && edit->write_count < EDIT_KEYS / 2; i++) {
        const struct key_entry *entry = &range.entries[i];
        if (strcmp(entry->key, edit->writes[0].key) == 0 || !is_obsolete(edit->cell, entry))
            continue;
        edit_expect(edit, entry->key, entry->revision);
        edit_delete(edit, entry->key);
    }
}

/* --- AH2 --- */

static void confirm(struct access_change *change);

/* AH3 */
static bool needs_another_round(const struct ask *ask, const struct call_set *all)
{
    for (const struct gathered *one = all->of; one < all->of + all->count; one++)
        if (json_get_true(one->answer, "pending"))
            return !ask->cell->stopping && cell_now(ask->cell) - ask->began_ns < LEASES_NS;
    return false;
}

static void confirmed(void *ctx, const struct call_set *all)
{
    struct access_change *change = ctx;
    const struct catalog *catalog = change->ask->cell->catalog;
    if (needs_another_round(change->ask, all)) {
        json_array_clear(json_object_get(change->answer, "away"));
        confirm(change);
        return;
    }
    for (const struct gathered *one = all->of; one < all->of + all->count; one++)
        if (!json_get_true(one->answer, "ok"))
            json_array_append_new(json_object_get(change->answer, "silent"),
                                  json_string(catalog_node_name(catalog, one->node)));
    ask_finish(change->ask, change->answer);
    free(change);
}

static void confirm(struct access_change *change)
{
    struct cell *cell = change->edit.cell;
    struct call_set nodes = {0};
    for (uint32_t i = 0; !change->edit.dry_run && i < cell->catalog->node_count; i++) {
        const struct record_node *node = &cell->catalog->nodes[i].record;
        if (node_alive(cell, node->number))
            call_set_add(&nodes, node->number, CONFIRM_MS);
        else
            json_array_append_new(json_object_get(change->answer, "away"), json_string(node->name));
    }
    json_t *request = json_pack("{s:s, s:o}", "request", "access-await", "revision",
                                json_number(change->edit.revision));
    if (change->changes_groups &&
        wire_has(versions_common(&cell->versions), WIRE_FEATURE_BOUND_LEASES))
        json_object_set_new(request, "leases", json_true());
    call_nodes(cell, &nodes, request, confirmed, change);
}

static void await_again(struct env_timer *timer)
{
    request_access_await(OWNER(timer, struct ask, timer));
}

void request_access_await(struct ask *ask)
{
    struct cell *cell = ask->cell;
    const uint64_t revision = (uint64_t)json_get_integer(ask->json, "revision");
    const bool is_known = catalog_is_own(cell->catalog) &&
                          catalog_key(cell->catalog, ACCESS_CHANGED_KEY)->revision >= revision;
    const bool is_over = cell->stopping || cell_now(cell) - ask->began_ns > AWAIT_NS;
    if (is_known && (!json_get_true(ask->json, "leases") || hosts_follow_users(cell))) {
        local_copy_flush(cell); /* AC5 */
        ask_done(ask);
    } else if (!is_over) {
        ask->timer.fire = await_again;
        cell->env->ops->timer_start(cell->env, &ask->timer, is_known ? RECALL_NS : POLL_NS);
    } else if (is_known && !cell->stopping) {
        ask_finish(ask, json_pack("{s:b, s:b}", "ok", false, "pending", true));
    } else {
        ask_fail_registry(ask, ERR_REGISTRY);
    }
}

/* --- the edit --- */

static enum err make_edit(struct edit *edit)
{
    struct access_change *change = (struct access_change *)edit;
    struct cell *cell = edit->cell;
    char nonce[24];
    change->error.text[0] = 0;
    json_object_clear(change->answer);
    edit_read(edit, ACCESS_CHANGED_KEY); /* AH1 */
    enum err err = change->make(change);
    if (err != OK)
        return err;
    tidy(edit);
    snprintf(nonce, sizeof nonce, "%llx", (unsigned long long)cell->env->ops->random(cell->env));
    edit_put_text(edit, ACCESS_CHANGED_KEY, nonce);
    return OK;
}

static void edited(struct edit *edit, enum err err)
{
    struct access_change *change = (struct access_change *)edit;
    if (err != OK) {
        if (change->error.text[0])
            ask_fail(change->ask, err, "%s", change->error.text);
        else
            ask_fail_registry(change->ask, err);
        json_decref(change->answer);
        free(change);
        return;
    }
    json_object_set_new(change->answer, "ok", json_true());
    json_object_set_new(change->answer, "away", json_array());
    json_object_set_new(change->answer, "silent", json_array());
    confirm(change);
}

void access_change(struct ask *ask, enum err (*make)(struct access_change *change))
{
    struct access_change *change = ask_edit(sizeof *change, ask, make_edit, edited);
    change->edit.dry_run = ask->dry_run;
    change->ask = ask;
    change->make = make;
    change->answer = json_object();
    edit_begin(&change->edit);
}
