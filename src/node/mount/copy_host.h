/* SPDX-License-Identifier: MIT
 *
 * copy_host.h: the copy of a volume that this machine takes along (copy_home.h), in the process of
 * the volume's mount: it follows the primary, and goes on for it when that is out of reach
 * (core/client/offline/apart.h).
 *
 *     NONE -> TAKING ----.
 *     NONE -> OPENING --> OPEN -> LEAVING -> CLOSING -> NONE
 *
 * Law
 *   CO1  All that the mount asks of the volume goes through copy_host_executor: to the copy's agent
 *        while there is one, else to the session. So a copy comes and goes while programs work.
 *   CO2  When the other side answers from now on, the kernel lets go of all that it keeps.
 *   CO3  A mount of a volume that was taken along uses the copy, or does not begin: programs would
 *        miss what they did last.
 */
#ifndef PACTFS_NODE_MOUNT_COPY_HOST_H
#define PACTFS_NODE_MOUNT_COPY_HOST_H

#include <jansson.h>

#include "core/client/offline/apart.h"
#include "core/metrics/figures.h"
#include "node/mount/copy_home.h"
#include "node/mount/copy_looked.h"

struct control_peer;
struct mounting;

enum copy_state {
    COPY_NONE,
    COPY_TAKING,  /* the cell is asked for what a copy needs; then its store is made */
    COPY_OPENING, /* that was there when the mount began */
    COPY_OPEN,
    COPY_LEAVING, /* nothing new is asked of it */
    COPY_CLOSING, /* its store */
};

struct copy_host {
    struct executor executor; /* first */
    enum copy_state state;
    struct copy_home home;
    struct store_identity identity;
    struct store *store;
    struct follower *follower; /* these two belong to the connection's stack */
    struct apart_agent *agent; /* NULL: what is asked goes to the session */
    enum apart_state side;     /* who answers, as it said last */
    uint32_t under_way;        /* asked of the agent */
    struct looked_files looked;

    struct env_job job;
    bool works;               /* the job */
    bool hurry;               /* it is not to wait any more; atomic */
    enum err err;             /* of the job */
    struct store_error error; /* likewise */

    struct env_timer timer;    /* to look whether LEAVING is over */
    uint64_t until_ns;         /* so long that may take; 0: as long as it takes */
    struct control_peer *peer; /* who waits for it to be taken, or given up; or NULL */
    json_t *told;              /* TAKING: what the nodes said of the volume */
    json_t *paths;             /* likewise: whose contents are wanted (copy_part.h); NULL: all */
    bool asks, stopped, given_up;
    bool forced;  /* its own changes may be lost */
    bool settled; /* the cell has all that is in the store */
    void (*next)(struct mounting *mounting);
    char trouble[COPY_FORKED_TEXT]; /* why the copy is missing or no good; or "" */
};

/* Between the mount's agent and the volume; once the connection has found that. */
struct executor *copy_host_executor(struct mounting *mounting);

/* When the mount starts, and the connection is open: does this machine have a copy? */
bool copy_host_find(struct mounting *mounting);
/* Then: opens it, and begins the connection; or the mount fails. */
void copy_host_begin(struct mounting *mounting);
/* There is a session, or will be: the copy that was opened is used, if there is one. */
void copy_host_attach(struct mounting *mounting);
/* From time to time. */
void copy_host_tick(struct mounting *mounting);
/* At the end: nothing that the mount asked is under way any more. next(mounting) once, maybe at
 * once. */
void copy_host_close(struct mounting *mounting, void (*next)(struct mounting *mounting));

/* The copy answers, whatever becomes of the cell. */
bool copy_host_alone(const struct mounting *mounting);

/* The volume has lost changes that the copy has, as this mount or an earlier one has found. */
bool copy_host_forked(const struct copy_host *host);

/* What the process is asked: to take the volume along; and to give the copy up, which it does not
 * while that has changes that the volume lacks, unless `force` says that they may be lost. The
 * peer is answered when it is done: of a copy that was taken, when it is there; then it fills.
 * `paths`: the contents of these only, or of these, too (copy_part.h); NULL: of all files. */
void copy_host_take(struct mounting *mounting, struct control_peer *peer, const json_t *paths);
/* No longer the contents of these. */
void copy_host_drop(struct mounting *mounting, struct control_peer *peer, const json_t *paths);
void copy_host_give_up(struct mounting *mounting, struct control_peer *peer, bool force);
/* For `status`: docs/advanced/offline.md. NULL: there is no copy, nor any trouble. */
json_t *copy_host_json(const struct mounting *mounting);
/* The answer to `tentative`: the changes that only the copy has; NOENT without a copy. */
json_t *copy_host_tentative(const struct mounting *mounting);
void copy_host_figures(const struct mounting *mounting, struct figures *figures,
                       const struct figure_label *labels);

/* A hoard's next process starts from the contract that this one has saved. False: saving failed. */
bool copy_host_remember(struct mounting *mounting);

#endif
