/* SPDX-License-Identifier: MIT
 *
 * top.h: commands that look into running processes: top, metrics, log.
 *
 *     subject.c   which processes are meant
 *     command.c   the commands
 *     look.c      what top is told by them (node/metrics/top.h)
 *     print.c     top's tables
 *     paths.c     names of files that programs have open
 */
#ifndef PACTFS_CLI_TOP_TOP_H
#define PACTFS_CLI_TOP_TOP_H

#include "admin/cell_client.h"
#include "node/client/volume_id.h"

/* What a command is about: all of a home, one volume, or what is mounted at `dir`. */
struct subject {
    char home[HOME_PATH_MAX];
    char dir[HOME_PATH_MAX]; /* or "" */
    struct volume_id volume; /* of a cell; or without a name */
    struct cell_home *cell;  /* NULL: the home is of one volume */
};
/* By words[0] and --home. EXIT_DONE, or after saying what is wrong; then there is nothing to
 * free. */
int subject_find(const struct arguments *arguments, struct subject *out);
void subject_free(struct subject *subject);
/* Calls each(ctx, client) for every process of it on this machine that runs: the volume's or the
 * node's, unless a volume or directory was named, and the mounts'. Returns how many there were. */
unsigned subject_each(const struct subject *subject, void (*each)(void *ctx, struct client *client),
                      void *ctx);

enum top_sort { SORT_OPERATIONS, SORT_TIME, SORT_READ, SORT_WRITTEN, SORT_LONGEST, SORT_COUNT };
extern const char *const top_sorts[SORT_COUNT + 1]; /* by name, and NULL */

/* "volumes" of all answers; `refusal` is why the primary's node said nothing, or NULL; both are the
 * caller's. *wait_ms: not 0: some have only begun to look, ask again after that. */
json_t *top_look(const struct subject *subject, json_t **refusal, unsigned *wait_ms);

/* How much fits; 0: no bound. */
struct top_view {
    enum top_sort sort;
    unsigned rows, columns;
};
void top_print(json_t *volumes, const struct top_view *view);

/* Into "volumes": the paths that the mounts did not know, as far as the kernel tells them. */
void top_find_paths(json_t *volumes);

/* --log and --slow of a command that starts something: sound? And, once the process of `home` runs:
 * as they were given. False after saying what is wrong. */
bool log_options_sound(const struct arguments *arguments);
bool log_options_apply(const struct arguments *arguments, const char *home);

int command_top(const struct arguments *arguments);
int command_metrics(const struct arguments *arguments);
int command_log(const struct arguments *arguments);

#endif
