/* SPDX-License-Identifier: MIT
 *
 * cell_client.h: asking a cell: through the node of this home when it is one and runs, else any
 * node, by TLS, with the certificate of the home.
 *
 * An answer is never NULL: what went wrong on the way is a refusal (io/control/refusal.h), as if
 * a node had said it. The caller owns it.
 */
#ifndef PACTFS_CLI_CELL_CLIENT_H
#define PACTFS_CLI_CELL_CLIENT_H

#include "admin/admin.h"
#include "io/control/refusal.h"
#include "node/cell_file.h"
#include "node/discovery/search.h"

#define CELL_ASK_MS  10000            /* a question that changes nothing, or little */
#define CELL_WORK_MS (10 * 60 * 1000) /* leaving, scrubbing: between two lines of the answer */

struct cell_home {
    char path[HOME_PATH_MAX];
    struct cell_file file;
};

/* The home that `word` names, or --home, $PACTFS_HOME, or the default; it must be of a cell. NULL
 * after saying what is wrong (EXIT_FAILED). free() it. */
struct cell_home *cell_home_find(const struct arguments *arguments, const char *word);
/* The same without a sentence when there is none, or it is not of a cell. */
struct cell_home *cell_home_look(const struct arguments *arguments);
/* The same with a sentence, of the home `word` or the default one. NOENT: it is of no cell. */
enum err cell_home_load(const char *word, struct cell_home **out, struct store_error *error);

/* May "pactfs invite" be said to whoever works with this home? */
bool may_invite(const struct cell_file *file);

struct identity;

/* From the client certificate of this home. False: it has none that can be read. */
bool home_client_identity(const char *path, struct identity *out);
/* Has the machine with this home joined as a restricted client? */
bool is_restricted_home(const char *path);

/* That of a machine in a cell at `path`; NULL: it is none. */
struct cell_home *cell_home_at(const char *path);

/* What is answered for a node that does not run. */
json_t *cell_not_running(const struct cell_home *home);
/* Consumes `request`. */
json_t *cell_ask(const struct cell_home *home, json_t *request, int timeout_ms);
/* The same, of any other node than the one of this home. */
json_t *cell_ask_others(const struct cell_home *home, json_t *request, int timeout_ms);

struct node_question {
    const struct cell_place *node;
    const json_t *request;
    int timeout_ms;
};
/* Asks that node and no other. NULL: it has not answered; *stopped then says whether its machine
 * refuses the connection, which shows that the node is not running. */
json_t *cell_ask_node(const struct cell_home *home, struct node_question question, bool *stopped);

/* As cell_ask, for long work: lines that come before the last are given to `line` (over the control
 * socket only). */
struct cell_work {
    void (*line)(void *ctx, const json_t *line);
    void (*note)(void *ctx, const struct where_note *note); /* how a node was found; may be NULL */
    void *ctx;
    int timeout_ms;
};
/* Of a running node, over its control socket; NULL: it did not answer. */
json_t *client_ask_work(struct client *client, json_t *request, const struct cell_work *work);
json_t *cell_ask_work(const struct cell_home *home, json_t *request, const struct cell_work *work);

/* All volumes of the cell, however many: the answer to `volume-list`, asked for in parts. */
json_t *cell_volumes(const struct cell_home *home, int timeout_ms);
/* Likewise, with their health, those that match a label selector; NULL: all. The answer has
 * "selected", unless a node was too old to select. */
json_t *cell_volumes_where(const struct cell_home *home, const char *selector, int timeout_ms);

/* {"request": name, key: value} */
json_t *cell_request(const char *name, const char *key, const char *value);

/* The number of the node that `word` names or numbers, as the cell says; 0 after saying that there
 * is none, with the nearest name. `nodes` is what the request "nodes" answered. */
uint32_t cell_node_number(const json_t *nodes, const char *word);

/* Numbers and texts of an answer; 0 and "" when they are missing. */
unsigned long long answer_number(const json_t *object, const char *name);
const char *answer_text(const json_t *object, const char *name);

/* Prints the sentence of a line {"progress": ...}, for cell_work.line. */
void print_progress(void *ctx, const json_t *line);

/* Starts the node of a home in the background, or says why not; `quiet`: says nothing else. */
int cell_start(const char *home, bool quiet);
/* The same with one option of `pactfs serve`, or NULL. */
int cell_start_with(const char *home, const char *option, bool quiet);

/* Prints an answer as JSON, or its error; consumes it. */
int print_answer(json_t *answer);

int command_where(const struct arguments *arguments);

#endif
