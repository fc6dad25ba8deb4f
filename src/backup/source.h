/* SPDX-License-Identifier: MIT
 *
 * source.h: a volume as it is at one moment, for a backup: of a cell, or of this machine alone
 * (pactfs up). Whoever reads asks for many things at once and waits for one after another.
 */
#ifndef PACTFS_CLI_BACKUP_SOURCE_H
#define PACTFS_CLI_BACKUP_SOURCE_H

#include <uv.h>

#include "core/backup/base.h"
#include "core/client/moment.h"
#include "node/client/connection.h"

#define SOURCE_WINDOW 64u /* requests under way that are worth while */

struct source;

/* One question. Whoever asked has it until source_done. */
struct ask {
    struct request request; /* first: it is cast back. Its result and err */
    struct source *source;
    struct ask *next;
    bool over;
    uint8_t *data; /* FS_READ: result.length bytes */
    size_t room;
    char name[FS_NAME_MAX + 1];
};

/* source_local.c: the node of a local volume, over its control socket. That takes one question of a
 * connection at a time, and the disk is faster when it has several to answer. */
#define NODE_LINES 4u

struct node_line {
    uv_pipe_t pipe;
    struct request *first, **last; /* asked, in this order */
    uint32_t asked;                /* and not answered */
    char *buf;
    size_t used, looked, room;
    bool lost;
};

struct node_lines {
    struct executor executor; /* first: it is cast back */
    struct node_line lines[NODE_LINES];
    uint32_t open; /* of them */
    struct arena arena;
};
/* UNREACHABLE: nobody listens in this home. node_lines_close and _free may follow. */
enum err node_lines_open(struct node_lines *node, uv_loop_t *loop, const char *home);
void node_lines_close(struct node_lines *node); /* the loop has to run once more */
void node_lines_free(struct node_lines *node);

struct source {
    uv_loop_t loop;
    uv_timer_t tick;
    struct env *env;
    struct connection connection;
    struct node_lines node;
    struct executor *inner;
    struct whence whence; /* of a machine that is bound to a user: in front of the session */
    struct moment moment;
    struct fs_cred cred;
    gid_t *groups;
    struct ask *free;
    enum err err;
    struct ask *pulse; /* while nothing else is asked, so that the state is not taken for unused */
    uint64_t asked_ns, polled_ns;
    uint64_t state;   /* in, after source_open: an earlier one, as of moment_begin_state; 0: now */
    bool of_snapshot; /* likewise: `state` is the number of a snapshot */
    uint32_t replica; /* that has answered since it was held */
    bool switched;    /* another one has, or this one has begun the state anew */
    bool is_outdated; /* no reachable replica has all that this machine has seen */
    bool of_cell, answered, closed, held, reads;
    struct store_error error;
};

/* Reaches the volume: `volume` of the cell to which `home` belongs; NULL: the one of this home,
 * which runs. Both must outlive it. On an error a sentence is in source->error; source_free may
 * follow. */
enum err source_open(struct source *source, const char *home, const struct volume_id *volume);
/* From now on the volume is what it is now, or was; *at is the time of the stamp that names that.
 * NOTSUP: it is served by an earlier version of PactFS; SNAPSHOT_GONE: it is not kept as it was.
 * The present state lies behind a barrier, which may name somebody in moment.left_out. */
enum err source_hold(struct source *source, uint64_t *at);
/* Of a multi-site volume: the vector clock of all answers. Valid until the next one. */
struct bytes source_seen(const struct source *source);
/* Sets `ancestry` and `view` for the state that is held. */
void source_name_history(const struct source *source, struct backup_begin *begin);
struct backup_reading source_reading(const struct source *source);
/* A replica has taken over that is not known to have the same history (M5 of moment.h). Or, without
 * common stamps, another replica has answered. Then what was read may be of two states. */
bool source_lapsed(const struct source *source);
/* Do the stamps of changes mean the same at every replica and at any time? They do not where
 * replicas take changes alone: each stamps a change when it hears of it, and a replica that is
 * rebuilt takes over the stamps of another. */
bool source_has_common_stamps(const struct source *source);
/* Can a removed file come back, because another machine has changed it meanwhile? */
bool source_revives(const struct source *source);
/* Do its replicas run PBFT? */
bool source_is_byzantine(const struct source *source);
/* Is this machine bound to a user? Then it finds files by their names only. */
bool source_is_bound(const struct source *source);
/* Keeps the session alive during other work. Does not block. */
void source_poll(void *source);
/* Likewise, but blocks until that time of the monotonic clock. */
void source_wait_until(struct source *source, uint64_t ns);
/* It may be held again; nothing may be under way. Does nothing when it is not held. */
void source_let_go(struct source *source);
void source_free(struct source *source);

/* `op` needs no credentials; op->name is copied. A cell's volume that is not held is read as it
 * is now. */
struct ask *source_ask(struct source *source, const struct fs_op *op);
/* Waits for its end. The result's memory is valid until source_done. */
enum err source_await(struct ask *ask);
void source_done(struct ask *ask);
/* As archive_out_options.write, with a source: however long the disk or the pipe takes, the volume
 * hears of us meanwhile. */
enum err source_write(void *ctx, int fd, struct bytes bytes);

#endif
