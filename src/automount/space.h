/* SPDX-License-Identifier: MIT
 *
 * space.h: one name space, DIR/CELL/PATH, where the kernel has no autofs: a small file system of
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
 *   N4  A node stands for one volume at one path, or for one directory. When that changes, the path
 *       and all below it get new nodes with new inode numbers. The kernel then detaches the old
 *       mounts, which end with their last open file.
 *   N5  A node is not replaced while a mount on it, or below it, is starting: that goes by path.
 *   N6  While the cell answers, no path is resolved, and no directory is listed, by a list that is
 *       older than SPACE_STALE_MS. A cell that has never answered cannot be listed: a backup would
 *       take it for empty.
 *   N7  Inner volumes are mounted with their outer one, and stay; a program enters the outer one
 *       when they are there. Triggers alone would not do: a descriptor with O_PATH, as cp opens for
 *       its target, reaches a trigger without a request, and is then useless.
 *   N8  Of the volumes that no program has asked for, SPACE_STARTS are starting at a time. Hundreds
 *       at once would all miss their deadlines.
 */
#ifndef PACTFS_CLI_SPACE_SPACE_H
#define PACTFS_CLI_SPACE_SPACE_H

#include <bsd/sys/tree.h>
#include <pthread.h>

#include "admin/tree.h"
#include "io/os/clock.h"

#define SPACE_CELLS_MAX 16u
#define SPACE_WAIT_MS   1700u  /* for a cell that does not answer; 2 s with the way there */
#define SPACE_START_MS  20000u /* for one that does: a busy machine needs its time to mount */
#define SPACE_AGAIN_MS  1000u  /* what has failed is not tried again before */
#define SPACE_STALE_MS  14000u
#define SPACE_CACHE_MS  1000u /* the kernel keeps a name so long */
#define SPACE_STARTS    8u
#define SPACE_INNER_MS  5000u /* N7: a program waits no longer for the next inner volume */
#define SPACE_LISTERS   64u

/* A volume inside another is mounted on CELL/.inner/A+B, and bound to A/B. The trigger that waits
 * there is CELL/.inner/A+B=, and has the node's inode number with this bit. See inner.c. */
#define SPACE_INNER   ".inner"
#define SPACE_TRIGGER (UINT64_C(1) << 31)

enum space_state { SPACE_IDLE, SPACE_STARTING, SPACE_MOUNTED, SPACE_LEAVING };

struct space_node {
    RB_ENTRY(space_node) entry;
    struct space_cell *cell;
    struct space_node *parent; /* NULL: it is the cell's directory */
    struct space_node *outer;  /* the nearest volume above it, or NULL */
    uint64_t ino;
    char path[VOLUME_PATH_MAX];
    enum {
        NODE_CURRENT,
        NODE_DOOMED, /* the cell has something else there, which waits for N5 */
        NODE_RETIRED
    } standing;
    uint64_t wanted_in, held_in; /* nodes.c: in which round the cell had it, and N5 held it */

    /* The rest is of volumes. A directory has no volume's name. */
    struct volume_id volume;
    bool boot; /* it is mounted without being asked for */
    enum space_state state;
    int pin;            /* its directory here, open; -1 */
    int wake;           /* an eventfd for its thread; -1: it has none */
    char mount[64];     /* the ID of its mount, unless it is idle or starting */
    uint64_t device;    /* likewise */
    uint64_t wanted_ms; /* when a program went in that had only looked before, or (maps) we; 0 */
    uint64_t shown_ms;  /* when it was last mounted or grafted */
    uint64_t failed_ms; /* when it could not be mounted; 0 */
    uint64_t boot_ms;   /* before then it is not mounted without being asked for */
    uint32_t failures;  /* one after another */
    char *trouble;      /* why it could not be mounted, as the log says; NULL */

    /* Of a volume with an outer one. */
    bool follows;                     /* N7: it waits for its turn to be mounted (N8) */
    bool covered;                     /* its path may have a trigger, or its mount */
    uint64_t grafts_due, grafts_done; /* programs at its trigger wait until these are equal */
};

struct space_cell {
    struct space *space;
    char home[HOME_PATH_MAX];
    char name[RECORD_NAME_MAX]; /* as in DIR; its UUID where another cell has the name */
    uint8_t uuid[16];
    uint64_t ino;
    RB_HEAD(space_tree, space_node) tree; /* those that are not retired, by path */
    struct space_node **nodes; /* all that there ever were; nodes[i] has the number ino + i */
    uint32_t count, room;
    struct tree_rows rows; /* what the cell has said last */
    uint64_t round;        /* of nodes.c */
    bool deferred;         /* N5: the nodes differ from the rows */
    pthread_cond_t wake;
    bool woken;
    uint64_t asked_ms;  /* when the last question began that has its answer, or had none in time */
    uint64_t missed_ms; /* when the cell was last asked in vain for a name */
    uint32_t rest_ms;   /* until it is asked again, unless a program wants to know */
    bool silent;        /* it had not answered */
    bool pinning;       /* N2: the kernel may not know the newest names yet */
};

struct space {
    pthread_mutex_t lock; /* of all that follows */
    char dir[HOME_PATH_MAX];
    bool one_cell; /* DIR is the directory of the first cell */
    bool allow_other;
    char flags[48];                           /* of mount(8), for every volume */
    bool maps;                                /* autofs mounts: see maps.c */
    struct space_cell cells[SPACE_CELLS_MAX]; /* the first is this machine's own */
    uint32_t cell_count;
    struct space_waiter *waiters; /* answers.c */
    struct {
        int pid;
        uint64_t ms;
    } listers[SPACE_LISTERS]; /* who has listed volumes */
    uint32_t next_lister;
    bool ending;
    int end[2]; /* a pipe: readable when all has to end */
    int tree;   /* the names once more, mounted nowhere: what is open there does not keep DIR busy;
                   -1: only root can have that */
    int device; /* of FUSE, as an earlier program of this process has left it; or -1 */
    char *successor; /* the program that takes over before the next request; or NULL */
    uint32_t threads;
};

/* --- nodes.c: the directories. With the lock, unless they say otherwise --- */

static inline bool space_is_volume(const struct space_node *node)
{
    return node->volume.name[0] != '\0';
}

static inline bool space_is_inner(const struct space_node *node)
{
    return node->outer && space_is_volume(node);
}

/* The next cell, with its directory and SPACE_INNER as the first two nodes. */
struct space_cell *space_add_cell(struct space *space);
/* A node with the next number. */
struct space_node *space_add_node(struct space_cell *cell, struct space_node *parent,
                                  const struct tree_row *row, bool retired);
/* The node at that path, or NULL. */
struct space_node *space_find(struct space_cell *cell, const char *path);
/* Makes the nodes agree with cell->rows. */
void space_arrange(struct space_cell *cell);

enum space_place {
    PLACE_IN_TREE, /* where programs find it */
    PLACE_MOUNT,   /* where its volume is mounted: the same, unless it is an inner one */
    PLACE_TRIGGER  /* the source of its trigger */
};
/* An absolute path. It needs no lock. */
void space_path(const struct space_node *node, enum space_place place, char out[HOME_PATH_MAX]);
/* The log has each reason once, until there is another, or the volume was mounted (NULL). */
void space_note_trouble(struct space_node *node, const char *trouble);

/* --- cells.c: which volumes there are --- */

/* Begins to follow all cells, each by a thread. False: there are no threads to be had. */
bool space_follow(struct space *space);
/* Asks the cell again, if the last question is older than that. With the lock. */
void space_refresh(struct space_cell *cell, uint32_t age_ms);
/* Has each cell been asked, and does the kernel know its names? With the lock. */
bool space_is_ready(const struct space *space);

/* --- volumes.c: mounting them --- */

/* Opens a volume's directory, which makes the kernel know its name. Without the lock. False: the
 * kernel still has its predecessor. */
bool space_pin(struct space_node *node);
/* Mounts an idle volume, by a thread that looks after it until it is unmounted. For a mounted one,
 * which an earlier program has left, it only starts that thread. */
void space_mount(struct space_node *node);
/* Begins what is to be mounted without being asked for, as far as N8 allows. With the lock. */
void space_mount_due(struct space *space);
/* With the lock. */
bool space_failed(const struct space_node *node);
void space_wake(const struct space_node *node); /* its thread, if it has one */

/* --- inner.c: volumes inside one another. On the thread of `node`, without the lock --- */

/* Puts triggers where a mounted volume has inner ones, and takes away what retired ones have left.
 * False: a trigger is missing. */
bool space_cover(struct space_node *node);
/* Shows a mounted inner volume in the place of its trigger. 0 or an errno. */
int space_graft(struct space_node *node);
/* After its process has ended: takes a dead mount away from there. */
void space_ungraft(const struct space_node *node);

/* --- callers.c: the programs that ask --- */

/* Those who mount, and whom they call, must not wait for themselves. */
bool space_is_ours(int pid);
/* N1. With the lock. */
void space_note_lister(struct space *space, int pid);
bool space_only_looks(struct space *space, int pid);
/* Is it about to make or open something? ESTALE would not lead it into the volume: the kernel does
 * not repeat a call that makes a name, and a descriptor with O_PATH stays in the empty directory.
 * False if /proc does not tell. */
bool space_caller_enters(int pid);
/* Is it about to make `name` directly in a directory that is called `dir`? */
bool space_caller_makes_name(int pid, const char *dir, const char *name);
/* Is it in a statx(2) that shall mount nothing, as ls -l is? */
bool space_caller_peeks(int pid);

/* --- answers.c: the file system --- */

extern const struct fuse_lowlevel_ops space_operations;
/* Answers the programs that need not wait any longer. With the lock. */
void space_answer(struct space *space);

/* --- serve.c: its process --- */

/* Mounts and serves until SIGTERM or SIGINT, and until all volumes are unmounted then. An exit
 * code. `ready_fd` as for service_answer. */
int space_serve(struct space *space, int ready_fd);

/* --- handover.c: another program goes on in this process --- */

/* Set on DIR, to {"program", "layout", "home"?, "dry_run"?}. */
#define SPACE_HANDOVER "user.pactfs.handover"
#define SPACE_LAYOUT   1 /* of the state that the programs pass on */

/* Decides such a request, with the lock. 0; or EBUSY: ask again; ENOENT: no cell has that home;
 * EPROTO: the layout differs; EACCES: the program cannot be run. */
int space_accept_successor(struct space *space, const char *request, size_t size);
/* Runs space->successor, and returns only if that fails. */
void space_hand_over(struct space *space, int device);
/* Takes the cells, nodes and device that an earlier program has left. False: there was none. */
bool space_inherit(struct space *space);

/* --- maps.c: maps for autofs --- */

#define SPACE_MAPS "/run/pactfs"

bool space_has_autofs(void); /* does it run? */
/* Writes what the cell has, and has autofs read what is new. With the lock, which it releases
 * meanwhile. */
void space_map_cell(struct space_cell *cell);
/* Goes to a volume, which autofs mounts then. Without the lock. */
void space_visit(const struct space_node *node);
/* Keeps the maps until SIGTERM or SIGINT. An exit code. */
int space_serve_maps(struct space *space);

#endif
