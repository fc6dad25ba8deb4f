/* SPDX-License-Identifier: MIT
 *
 * asker.h: a thread that asks the cell for those who look at the dashboard, with the certificate of
 * the home; so they see what its owner may.
 *
 * Law
 *   AS1  However many look, a thread asks one thing at a time, and the same thing for all who
 *        wait for it; how it is doing at most once in ASKER_FRESH_MS.
 *   AS2  An answer comes from the best informed node, and names it (sources.h).
 *   AS3  Whoever was taken gets an answer.
 *   AS4  The inventory and a volume's usage, which can take long, have a thread of their own. So
 *        has the state, which therefore waits for no other question.
 */
#ifndef PACTFS_CLI_WEB_ASKER_H
#define PACTFS_CLI_WEB_ASKER_H

#include "io/http/http.h"

#define ASKER_FRESH_MS 300u

struct asker;

enum about {
    ABOUT_STATE,     /* state.h */
    ABOUT_INVENTORY, /* inventory.h */
    ABOUT_HISTORY,   /* the request `history` */
    ABOUT_VOLUME,    /* the promise of the volume with this UUID, as pactfs explain --json has it */
    ABOUT_USAGE,     /* the clients and locks of the volume with this UUID: a usage_report */
    ABOUT_FIGURES,   /* of a node, by name, for Prometheus; "": what pactfs metrics prints */
    ABOUT_TARGETS,   /* where Prometheus finds the figures of all nodes; name: "SCHEME HOST:PORT" */
    ABOUTS
};

struct asker *asker_new(const char *home);
/* The request is answered soon. `name`: what about; "" where there is only one. */
void asker_take(struct asker *asker, struct httpd_request *request, enum about about,
                const char *name);

#endif
