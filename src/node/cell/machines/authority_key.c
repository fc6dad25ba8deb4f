/* SPDX-License-Identifier: MIT
 *
 * authority_key.c: the key of the cell's authority outlives the nodes that had it first.
 *
 * The first three nodes get it when they join. When one of them leaves, the next one in the order
 * of numbers asks for it: without it nobody could join any more, and certificates would run out.
 */
#include <openssl/crypto.h>
#include <stdlib.h>
#include <string.h>

#include "io/json.h"
#include "node/cell/calls.h"
#include "node/cell/machines/certificates.h"
#include "node/cell/requests.h"

#define ASK_MS 3000u

static void forget(char *text)
{
    OPENSSL_cleanse(text, strlen(text));
    free(text);
}

void authority_key_answer(struct ask *ask)
{
    struct cell *cell = ask->cell;
    if (ask->control || ask->role != GATE_NODE || !authority_is_holder(cell->catalog, ask->peer)) {
        ask_fail(ask, ERR_PERM, "Only the first three nodes of the cell hold the authority's key.");
    } else if (!certificate_authority(cell)) {
        ask_fail(ask, ERR_NOENT, "This node does not hold the authority's key.");
    } else {
        char *key = certificate_text(cell, "ca.key");
        ask_finish(ask, json_pack("{s:b, s:s}", "ok", 1, "key", key));
        forget(key);
    }
}

static void answered(void *ctx, enum err err, json_t *answer)
{
    struct cell *cell = ctx;
    struct store_error error = {""};
    const char *key = json_get_string(answer, "key");
    if (err != OK || !key || certificate_authority(cell))
        return; /* the next one may have it */
    char *ca = certificate_text(cell, "ca.crt");
    if (authority_keep(cell->tls, ca, key, &error) == OK)
        journal("this node now holds the certificate authority's key, in place of a node that has "
                "left");
    else
        journal_error("cannot store the certificate authority's key: %s", error.text);
    free(ca);
}

void authority_key_tick(struct cell *cell, uint64_t turn)
{
    if (cell->catalog->node_count == 0 || !cell->catalog->known || certificate_authority(cell) ||
        !authority_is_holder(cell->catalog, cell->file.node))
        return;
    uint32_t number = cell->catalog->nodes[turn % cell->catalog->node_count].record.number;
    if (number == cell->file.node || !node_alive(cell, number))
        return;
    call_node(cell, number,
              &(struct call_options){
                  .json = json_pack("{s:s, s:b}", "request", "certificates", "authority", 1),
                  .timeout_ms = ASK_MS,
                  .done = answered,
                  .ctx = cell});
}
