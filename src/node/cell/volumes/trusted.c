/* SPDX-License-Identifier: MIT
 *
 * trusted.c: see trusted.h.
 */
#include "node/cell/volumes/trusted.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "core/cell/amendment.h"
#include "io/json.h"
#include "io/tls/signer.h"
#include "node/cell/calls.h"
#include "node/cell/requests.h"
#include "node/charter_json.h"

struct signer *trusted_signer(struct cell *cell)
{
    struct store_error error = {""};
    if (!cell->hosts.signer &&
        signer_open(cell->tls, "replica", true, &cell->hosts.signer, &error) != OK)
        journal_error("the key of this node's replicas cannot be used: %s", error.text);
    return cell->hosts.signer;
}

enum err trusted_check(struct cell *cell, const struct record_volume *record,
                       struct store_error *error)
{
    struct signer *signer = trusted_signer(cell);
    if (!signer)
        return err_say(error, ERR_CERTIFICATE, "This node has no key to sign with; see its log.");
    return charter_admits(record, cell->file.node, signer, error);
}

void trusted_add(json_t *json, const struct record_volume *record)
{
    charter_json_add(json, record->charter);
}

void request_replica_key(struct ask *ask)
{
    struct signer *signer = trusted_signer(ask->cell);
    char key[2 * SIGN_KEY + 1];
    if (!signer) {
        ask_fail(ask, ERR_CERTIFICATE, "Node %s has no key to sign with; see its log.",
                 ask->cell->file.self);
        return;
    }
    signer_key_print(signer->key, key);
    const char *name = json_get_string(ask->json, "volume");
    const struct cell_volume *volume = name ? volume_named(ask->cell, name) : NULL;
    ask_finish(ask, json_pack("{s:b, s:s, s:b}", "ok", 1, "key", key, "has_replica",
                              volume && volume->host));
}

/* --- the first record of a new volume --- */

struct gathering {
    struct trusted_wish wish;
    uint32_t waiting;
    char trouble[300];
    struct keeper {
        struct gathering *gathering;
        struct charter_member *member;
    } keepers[GROUP_MAX];
};

static void key_answered(void *ctx, enum err err, json_t *answer)
{
    const struct keeper *keeper = ctx;
    struct gathering *g = keeper->gathering;
    const char *key = json_get_string(answer, "key"), *why = json_get_string(answer, "error");
    if (err != OK || !key || !signer_key_read(key, keeper->member->key))
        snprintf(g->trouble, sizeof g->trouble,
                 "All %u replicas must report their public keys, and node %u does not: %.160s",
                 g->wish.charter.count, keeper->member->node,
                 err != OK ? err_text(err)
                 : why     ? why
                           : "its key is invalid");
    if (--g->waiting)
        return;
    if (!g->trouble[0] && !charter_sound(&g->wish.charter))
        snprintf(g->trouble, sizeof g->trouble, "Two nodes have the same key (tls/replica.key).");
    g->wish.done(g->wish.ctx, g->trouble[0] ? NULL : &g->wish.charter, g->trouble);
    free(g);
}

void trusted_gather(const struct trusted_wish *wish)
{
    struct gathering *g = zalloc(sizeof *g);
    uint32_t count = wish->charter.count;
    g->wish = *wish;
    g->waiting = count;
    for (uint32_t i = 0; i < count; i++) {
        g->keepers[i] = (struct keeper){g, &g->wish.charter.members[i]};
        call_node(wish->cell, wish->charter.members[i].node,
                  &(struct call_options){.json = json_pack("{s:s}", "request", "replica-key"),
                                         .timeout_ms = CELL_ANSWER_MS,
                                         .done = key_answered,
                                         .ctx = &g->keepers[i]});
    }
}
