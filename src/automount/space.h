/* SPDX-License-Identifier: MIT
 *
 * space.h: one name space, DIR/CELL/VOLUME, where the kernel has no autofs: a small file system of
 * directories, whose process mounts a volume on its directory when a program first goes there.
 *
 * Law
 *   N1  Whoever only looks mounts nothing: a program that lists a cell's volumes may ask for the
 *       attributes of all of them. Whoever else names a volume has it mounted.
 *   N2  The kernel mounts on a directory only while nobody waits for an answer to a look into that
 *       directory, or to the first look at its name. So nothing waits there: only who looks again
 *       at a name that the kernel knows already is kept waiting. Each name is held open (`pin`), so
 *       that the kernel knows it.
 *   N3  A cell that does not answer keeps its own users waiting, SPACE_WAIT_MS at most, and nobody
 *       else: no other thread waits for it.
 */
#ifndef PACTFS_CLI_SPACE_SPACE_H
#define PACTFS_CLI_SPACE_SPACE_H

#include <bsd/sys/tree.h>
#include <pthread.h>

#include "admin/cell_client.h"
#include "admin/mounts.h"
#include "io/os/clock.h"

#define SPACE_CELLS_MAX 16u
#define SPACE_WAIT_MS   1700u  /* for a cell that does not answer; 2 s with the way there */
#define SPACE_START_MS  20000u /* for one that does: a busy machine needs its time to mount */
#define SPACE_AGAIN_MS  1000u  /* what has failed is not tried again before */
#define SPACE_LISTERS   64u

#define SPACE_TYPE "pactfs-names" /* the kernel's table of mounts calls it fuse.pactfs-names */

enum space_state { SPACE_IDLE, SPACE_STARTING, SPACE_MOUNTED, SPACE_LEAVING };

struct space_volume {
    RB_ENTRY(space_volume) entry;
    struct space_cell *cell;
    char name[RECORD_NAME_MAX];
    uint64_t ino;
    bool listed; /* the cell has it, and lists it */
    bool boot;   /* it is mounted without being asked for */
    enum space_state state;
    int pin;            /* its directory here, open; -1 */
    uint64_t wanted_ms; /* when a program went in that had only looked before, or (maps) we; 0 */
    uint64_t failed_ms; /* when it could not be mounted; 0 */
    uint64_t boot_ms;   /* before then it is not mounted without being asked for */
    uint32_t failures;  /* one after another */
    char *trouble;      /* why it could not be mounted, as the log says; NULL. Its thread's own */
};

struct space_cell {
    struct space *space;
    char home[HOME_PATH_MAX];
    char name[RECORD_NAME_MAX]; /* as in DIR; its UUID where another cell has the name */
    uint8_t uuid[16];
    uint64_t ino;
    RB_HEAD(space_tree, space_volume) tree;
    struct space_volume **volumes; /* all that there ever were, in the order of `ino` */
    uint32_t count, room;
    pthread_cond_t wake;
    bool woken;
    uint64_t asked_ms; /* when it last answered, or had not in time */
    uint32_t rest_ms;  /* until it is asked again, unless a program wants to know */
    bool silent;       /* it had not */
};

/* A program that is kept waiting. */
struct space_waiter {
    struct space_waiter *next;
    void *request;
    struct space_volume *volume; /* until it is mounted; or NULL: */
    struct space_cell *cell;     /* until the cell has said whether it has `name` */
    char name[RECORD_NAME_MAX];
    uint64_t since_ms;
};

struct space {
    pthread_mutex_t lock; /* of all that follows */
    char dir[HOME_PATH_MAX];
    bool allow_other;
    char flags[MOUNT_FLAGS_MAX];              /* of mount(8), for every volume */
    bool maps;                                /* autofs mounts: see maps.c */
    struct space_cell cells[SPACE_CELLS_MAX]; /* the first is this machine's own */
    uint32_t cell_count;
    struct space_waiter *waiters;
    struct {
        int pid;
        uint64_t ms;
    } listers[SPACE_LISTERS]; /* who has listed volumes */
    uint32_t next_lister;
    bool ending;
    int end[2]; /* a pipe: readable when all has to end */
    int tree;   /* the names once more, mounted nowhere: what is open there does not keep DIR busy;
                   -1: only root can have that */
    uint32_t threads;
};

/* --- cells.c: which volumes there are --- */

/* The volume of that name, or NULL. */
struct space_volume *space_find(struct space_cell *cell, const char *name);
/* Begins to follow all cells, each by a thread. False: there are no threads to be had. */
bool space_follow(struct space *space);
/* A name was asked for that the cell is not known to have. False: it has been asked just now. */
bool space_ask(struct space_cell *cell);
/* A program lists the cell's volumes: its next list shall be fresh. */
void space_refresh(struct space_cell *cell);

/* --- volumes.c: mounting them --- */

/* Opens a volume's directory, which makes the kernel know its name. Without the lock. */
void space_pin(struct space_volume *volume);
/* Mounts an idle volume, by a thread that looks after it until it is unmounted. */
void space_mount(struct space_volume *volume);
/* Begins what is to be mounted without being asked for. */
void space_mount_boot(struct space *space);
/* With the lock. */
bool space_failed(const struct space_volume *volume);

/* --- serve.c: the file system --- */

/* Answers who waits for the volume, or for what the cell has. With the lock. */
void space_answer_volume(struct space_volume *volume);
bool space_is_awaited(const struct space_volume *volume);
void space_answer_cell(struct space_cell *cell);
/* Mounts and serves until SIGTERM or SIGINT, and until all volumes are unmounted then. An exit
 * code. `ready_fd` as for service_answer. */
int space_serve(struct space *space, int ready_fd);

/* --- maps.c: maps for autofs --- */

#define SPACE_MAPS "/run/pactfs"

bool space_has_autofs(void); /* does it run? */
/* Writes what the cell has. False: nothing is new. With the lock. */
bool space_map_cell(const struct space_cell *cell);
/* Has autofs read the cell's map again, for its list. Without the lock. */
void space_read_map(const struct space_cell *cell);
/* Goes to a volume, which autofs mounts then. Without the lock. */
void space_visit(const struct space_cell *cell, const char *volume);
/* Keeps the maps until SIGTERM or SIGINT. An exit code. */
int space_serve_maps(struct space *space);

#endif
