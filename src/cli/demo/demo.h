/* SPDX-License-Identifier: MIT
 *
 * demo.h: a cell of some nodes on this machine, with a volume of any contract. DIR/demo.json says
 * what was started; it is there before the first process, so that `down` finds what a broken start
 * left.
 *
 * A contract with one copy needs no cell: then the first node's home has the volume itself
 * (`alone`), and its process the mount.
 *
 * Law
 *   D1  A process is signalled only when number and time of its start are those that were recorded.
 *   D2  Nothing is removed outside DIR, and DIR only when it has demo.json.
 */
#ifndef PACTFS_CLI_DEMO_DEMO_H
#define PACTFS_CLI_DEMO_DEMO_H

#include "admin/cell_client.h"

#define DEMO_NODES      3u /* without other words */
#define DEMO_NODES_MAX  7u
#define DEMO_MOUNTS_MAX 4u
#define DEMO_VOLUME     "demo"

struct demo_process {
    long pid;       /* 0: none */
    uint64_t began; /* in the kernel's ticks since it booted */
};

/* What is wrong with a node's cable; nothing: all zero. */
struct demo_cable {
    bool deaf, mute; /* both: it is cut */
    unsigned late_ms;
    bool nodes_only; /* mounts by the node's home are on its machine: they reach it, and no other */
};

struct demo_node {
    char home[HOME_PATH_MAX + 8], address[RECORD_ADDR_MAX];
    struct demo_process process;
    struct demo_cable cable;
    bool lies;
};

/* Each by another node's home: as another machine sees the volume. */
struct demo_mount {
    char dir[HOME_PATH_MAX + 8];
    bool made;                 /* the directory was made for it */
    struct demo_process agent; /* none of one that is `alone` */
};

struct demo {
    char dir[HOME_PATH_MAX];
    bool whole; /* the making came to its end */
    bool alone;
    struct demo_mount mounts[DEMO_MOUNTS_MAX];
    unsigned mount_count;
    struct demo_node nodes[DEMO_NODES_MAX];
    unsigned node_count;
};

const char *demo_name(unsigned node); /* of node 0: "alpha" */

/* --- state.c --- */

/* False: there is no demo in demo->dir, and `demo` is one of three nodes that do not run. */
bool demo_load(struct demo *demo);
bool demo_save(const struct demo *demo);
/* Waits, some time, until no other command works on the demo in DIR; false after saying that one
 * does. It is given back when this process ends. True as well when there is no DIR. */
bool demo_lock(const struct demo *demo);
/* Removes DIR and everything in it (D2). */
void demo_remove(const struct demo *demo);

/* --- process.c --- */

struct demo_process demo_process_of(long pid);
enum demo_life { DEMO_GONE, DEMO_RUNS, DEMO_STOPPED };
enum demo_life demo_life(const struct demo_process *process);
bool demo_signal(const struct demo_process *process, int number);
/* Waits at most timeout_ms for it to be so: signals take their time. */
bool demo_wait(const struct demo_process *process, enum demo_life life, int timeout_ms);
/* Where the node's process is gone, but another one serves its home, that is taken for it: somebody
 * started it with pactfs up, or was interrupted before it was written down. */
void demo_find(struct demo_node *node);
/* Starts the node whose home is there. */
int demo_start_node(struct demo *demo, unsigned node);
int demo_rewire(struct demo *demo, unsigned node, const struct demo_cable *cable);
/* It stood still while others may have been rewired. */
int demo_wake(struct demo *demo, unsigned node);
/* From now on it lies, or says the truth. */
int demo_corrupt(struct demo *demo, unsigned node, bool lies);
/* The home of a node that can be asked, or NULL. free() it. */
struct cell_home *demo_home(const struct demo *demo);

/* --- make.c --- */

/* Makes DIR, which must not be there, or be empty: whatever else is there is not ours. */
int demo_make_dir(const struct demo *demo);
/* The whole of it in a DIR just made, with a line for each step. SIGINT and the like end it with an
 * error, after the step that is under way; what it has made is left to demo_stop. */
int demo_make(struct demo *demo, const struct contract *contract);
/* Waits until all nodes know of each other and of the volumes, or says that they do not. */
int demo_gather(const struct demo *demo);
/* Mounts the volume where it is not. */
int demo_mount(struct demo *demo);
/* Before a partition: waits a while until the hoard on the node's machine, if any, can take over.
 * Says so if it waits, and if that was in vain. */
void demo_await_hoard(const struct demo *demo, unsigned node);
/* Stops everything; nothing of it runs afterwards. */
void demo_stop(struct demo *demo);

#endif
