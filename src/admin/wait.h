/* SPDX-License-Identifier: MIT
 *
 * wait.h: how commands wait.
 *
 *   WT1  Every wait has a limit: on its duration, or on the time without a sign of life.
 *   WT2  A request is sent again only if it is declared repeatable.
 */
#ifndef PACTFS_ADMIN_WAIT_H
#define PACTFS_ADMIN_WAIT_H

#include "admin/cell_client.h"

#define WAIT_FAILOVER_MS 60000u /* a command outlasts an outage of this length */

/* for (struct wait wait = {.interval_ms = 100, .deadline_ms = 5000}; wait_next(&wait);)
 *     if (condition) ... */
struct wait {
    uint32_t interval_ms;
    uint64_t deadline_ms; /* from the first round; 0: none */
    uint64_t silence_ms;  /* from the last wait_heard; 0: none */
    /* private */
    uint64_t rounds, began_ms, heard_ms, round_ms;
    bool announced;
};

/* True at once for the first round, and after the interval for later ones. False if the last round
 * began after a limit, so a command that was suspended looks once more. */
bool wait_next(struct wait *wait);
/* The operation has shown a sign of life. */
void wait_heard(struct wait *wait);
/* True once, when the wait has lasted `after_ms`: time to tell the user what it is for. */
bool wait_announce(struct wait *wait, uint32_t after_ms);

/* For a duration that is known beforehand, such as a sampling interval. A signal ends it. */
void wait_pause(uint32_t ms);
/* Before a retry after `failures` conflicts: exponential backoff with jitter, below a second. */
void wait_backoff(uint32_t failures);

enum operation_state {
    OPERATION_ENDED,
    OPERATION_RUNS,
    OPERATION_SILENT /* the answer shows no sign of life */
};

/* Work that the cell carries out by itself, and that a command follows. */
struct operation {
    json_t *request; /* repeatable; consumed */
    /* Either the member that is false in a positive answer until the end, or a function that judges
     * each positive answer. With neither, the first positive answer is the end. */
    const char *done_member;
    enum operation_state (*judge)(void *ctx, const json_t *answer);
    void *ctx;
    bool begun;          /* by an earlier request; otherwise a refusal of the first one is final */
    bool quiet;          /* the answers' "progress" (progress.h) is not shown */
    int timeout_ms;      /* of one request; 0: CELL_ASK_MS */
    uint64_t silence_ms; /* 0: WAIT_FAILOVER_MS */
    const char *hint;    /* a command that shows the operation's state; NULL: pactfs status */
};

/* Follows the operation through transient refusals. Returns the last answer, a final refusal, or
 * TIMEOUT after too long a silence. */
json_t *cell_await(const struct cell_home *home, const struct operation *operation);
/* As cell_ask, but repeats a repeatable request during a failover. */
json_t *cell_ask_patiently(const struct cell_home *home, json_t *request, int timeout_ms);

#endif
