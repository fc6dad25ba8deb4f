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

static void keys_answered(void *ctx, const struct call_set *all)
{
    struct trusted_wish *wish = ctx;
    char trouble[300] = "";
    for (uint32_t i = 0; i < all->count; i++) {
        const struct gathered *one = &all->of[i];
        const char *key = json_get_string(one->answer, "key");
        const char *why =
            one->err != OK ? err_text(one->err) : json_get_string(one->answer, "error");
        if (!key || !signer_key_read(key, wish->charter.members[i].key))
            snprintf(trouble, sizeof trouble,
                     "All %u replicas must report their public keys, and node %u does not: %.160s",
                     wish->charter.count, one->node, why ? why : "its key is invalid");
    }
    if (!trouble[0] && !charter_sound(&wish->charter))
        snprintf(trouble, sizeof trouble, "Two nodes have the same key (tls/replica.key).");
    wish->done(wish->ctx, trouble[0] ? NULL : &wish->charter, trouble);
    free(wish);
}

void trusted_gather(const struct trusted_wish *wish)
{
    struct trusted_wish *own = allocated(malloc(sizeof *own));
    struct call_set nodes = {0};
    *own = *wish;
    for (uint32_t i = 0; i < wish->charter.count; i++)
        call_set_add(&nodes, wish->charter.members[i].node, CELL_ANSWER_MS);
    INVARIANT(nodes.count == wish->charter.count);
    call_nodes(wish->cell, &nodes, json_pack("{s:s}", "request", "replica-key"), keys_answered,
               own);
}
