/* SPDX-License-Identifier: MIT
 *
 * patience.c: see patience.h for the law.
 */
#include "node/discovery/patience.h"

#include <pthread.h>
#include <stdlib.h>
#include <string.h>

#include "core/base/assert.h"

/* A cell that was looked for, and not found since. */
struct away {
    struct away *next;
    uint8_t cell[16];
    uint64_t since_ms, asked_ms, moved_ms; /* moved: to a network that counted */
    uint64_t network;
    uint32_t left; /* searches that may begin at once */
};

static pthread_mutex_t lock = PTHREAD_MUTEX_INITIALIZER;
static struct away *first; /* guarded by it */

/* The link to it; to NULL when there is none. */
static struct away **find(const uint8_t cell[16])
{
    struct away **link = &first;
    while (*link && memcmp((*link)->cell, cell, sizeof(*link)->cell) != 0)
        link = &(*link)->next;
    return link;
}

static enum patience step(struct away *away, uint64_t network, uint64_t now_ms)
{
    if (network != away->network && now_ms - away->moved_ms >= PATIENCE_NETWORK_MS) { /* P3 */
        away->left = PATIENCE_FEW;
        away->moved_ms = now_ms;
        away->network = network;
    }
    if (away->left == 0 && now_ms - away->asked_ms >= PATIENCE_MS)
        away->left = 1;
    if (away->left > 0) { /* P1 */
        away->left--;
        away->asked_ms = now_ms;
        return PATIENCE_ALL;
    }
    return now_ms - away->since_ms < PATIENCE_LONG_MS ? PATIENCE_KEPT : PATIENCE_NONE;
}

enum patience patience_begin(const uint8_t cell[16], uint64_t network, uint64_t now_ms)
{
    pthread_mutex_lock(&lock);
    struct away **link = find(cell);
    if (!*link) {
        struct away *away = *link = zalloc(sizeof *away);
        memcpy(away->cell, cell, sizeof away->cell);
        away->since_ms = away->moved_ms = now_ms;
        away->network = network;
        away->left = PATIENCE_FEW;
    }
    enum patience patience = step(*link, network, now_ms);
    pthread_mutex_unlock(&lock);
    return patience;
}

void patience_found(const uint8_t cell[16])
{
    pthread_mutex_lock(&lock);
    struct away **link = find(cell), *away = *link;
    if (away)
        *link = away->next;
    pthread_mutex_unlock(&lock);
    free(away);
}
