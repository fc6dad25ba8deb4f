/* SPDX-License-Identifier: MIT
 *
 * journey.h: a volume on three nodes, two machines that took it along, and one that did not: the
 * production code, from the agents of the mounts to the stores, in the simulator. On each machine
 * programs work in directories of their own, and append to one log.
 */
#ifndef PACTFS_TESTS_APART_JOURNEY_H
#define PACTFS_TESTS_APART_JOURNEY_H

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include "../lone_guard.h"
#include "core/base/chance.h"
#include "core/client/offline/apart.h"
#include "core/replica/manager.h"
#include "sim/network.h"
#include "sim/registry/registry.h"

#define NODES      3u
#define TRAVELLERS 2u
#define MACHINES   (TRAVELLERS + 1) /* the last one stays */
#define PROGRAMS   2u               /* on each */
#define WRITERS    (MACHINES * PROGRAMS)
#define FILES      6u
#define TEXT_MOST  1500u
#define LINE       16u
#define LINES_MOST 4000u
#define MS         UINT64_C(1000000)
#define SECOND     UINT64_C(1000000000)
#define DAY        (86400 * SECOND)

struct journey;

/* The numbers of machines are behind those of nodes, which the simulated network does not have. */
struct far_net {
    struct net net; /* first */
    struct net *inner;
    void (*deliver)(void *ctx, uint32_t from, struct bytes message);
    void *ctx;
};

struct node {
    struct journey *j;
    uint32_t number;
    struct sim_disk *disk;
    struct env *env; /* NULL: it is down */
    struct store *store;
    struct replica_manager *manager;
    struct lone_guard guard;
    struct far_net net;
    struct arena arena;
    bool formatted, founded;
};

/* --- programs.c: what they do, and what there is to be after it --- */

struct file {
    bool there;
    char name[12];
    uint64_t ino;
    uint32_t mode;
    size_t len;
    char text[TEXT_MOST + 1];
};

struct room {
    struct file files[FILES];
};

struct step {
    uint32_t what, file, other, mode;
    size_t at, len;
    char name[12], text[48];
};

struct program {
    struct machine *machine;
    uint32_t writer;
    uint64_t dir;
    struct room room, found;
    struct step step;
    struct request request;
    struct env_timer timer;
    uint32_t names, lines;  /* given so far */
    bool busy;              /* a request is under way */
    bool unsure;            /* the machine stopped before the answer came */
    bool surveys, rests;    /* looks at everything; begins nothing new */
    uint32_t surveyed;      /* files */
    uint32_t seen[WRITERS]; /* lines of the log, before it began to read */
    uint8_t *buffer;
};

struct machine {
    struct journey *j;
    uint32_t number;
    bool travels;
    struct sim_disk *disk;
    struct env *env; /* NULL: it is off */
    struct store *store;
    struct follower *follower;
    struct remote *remote;
    struct apart_agent *apart;
    struct net *net;
    struct arena arena;
    bool formatted, failed;
    bool deaf;           /* its copy hears nothing */
    bool misses_records; /* its copy hears all but those */
    bool misses_terms;   /* its session is neither opened nor renewed */
    uint32_t compared;   /* so often with a snapshot of the primary's */
    uint32_t spared;     /* records that came without what it had written itself */
    struct program programs[PROGRAMS];
    uint32_t seen[WRITERS];       /* lines of the log, since the mount began */
    uint64_t roots[PROGRAMS + 1]; /* of a part: these are kept */
    uint64_t open;                /* an inode that its kernel knows, with or without a name */
};

struct journey {
    struct sim *sim;
    struct sim_registry *registry;
    struct chance chance;
    struct contract contract;
    struct store_identity identity;
    struct node nodes[NODES];
    struct machine machines[MACHINES];
    uint64_t log;                      /* its inode */
    bool doubted[WRITERS][LINES_MOST]; /* lines whose writer was stopped */
    bool full;                         /* disks were */
    bool behind;                       /* cache = write-back */
    bool forgets;                      /* machines do, now and then, what they have sent */
    bool parts;                        /* machines have the contents of some files only */
    bool talks;
    uint64_t seed;
};

__attribute__((format(printf, 2, 3))) void journey_say(struct journey *j, const char *format, ...);

/* --- journey.c --- */

extern bool journey_parts; /* the next one is of such machines */
/* All are there, and all travellers have a copy. */
void journey_begin(struct journey *j, uint64_t seed);
void journey_end(struct journey *j);
void replica_on(struct node *node);
void replica_off(struct node *node, bool power);
void machine_turn_on(struct machine *m);
void machine_kill(struct machine *m, bool power);
void machine_cut(struct machine *m, bool cut);
enum apart_state machine_state(const struct machine *m);
const char *state_name(enum apart_state state);
struct executor *machine_executor(const struct machine *m);
/* Runs a request to its end; likewise, of the machine that stays. */
void machine_do(struct machine *m, struct request *request);
void journey_do(struct journey *j, struct request *request);
/* Waits until all replicas and copies are the same. */
void journey_compare(struct journey *j);
void journey_wait(struct journey *j, bool (*wanted)(struct journey *j), const char *what);
bool all_together(struct journey *j);
bool all_members(struct journey *j);    /* all nodes have a replica */
bool is_ready(const struct machine *m); /* it may be cut off */

/* --- journey_test.c --- */

struct journey *journey_begun(uint64_t seed);
/* All are together again; looks at everything, and ends it. */
void journey_over(struct journey *j);
void cut_until_alone(struct journey *j, uint32_t machine);
/* Reads into machine_buffer. The programs go on meanwhile, with buffers of their own. */
enum err machine_ask(struct machine *m, struct request *request, const struct fs_op *op);
extern uint8_t machine_buffer[1u << 20];
/* Files in the root. */
uint64_t machine_make(struct machine *m, const char *name);
void machine_put(struct machine *m, uint64_t ino, uint64_t at, const char *text);
/* So many with PACTFS_SOAK or any argument, such as a mutant; else a few. */
uint32_t rounds(uint32_t all);
extern bool journey_is_long, journey_is_busy; /* busy: programs ask as often as in a long one */
uint64_t machine_find(struct machine *m, const char *name); /* in the root */
void machine_expect(struct machine *m, uint64_t ino, const char *text);
/* How many changes somebody should know of; *number: of the first. */
uint32_t journey_told(struct journey *j, uint64_t *number);

/* --- journey_back.c: how a copy comes back to the primary's records --- */

void soon_ready_again(void **state);
void unplugged_at_once(void **state);
void made_while_it_returns(void **state);
void makes_without_end(void **state);
void cut_off_again(void **state);
void appended_twice_unheard(void **state);
void written_later_than_made(void **state);
void forgets_what_it_sent(void **state);
void stopped_while_it_rejoins(void **state);
void stopped_and_unplugged(void **state);
void away_beyond_the_log(void **state);
void copy_of_an_earlier_version(void **state);
void two_clones(void **state);
void made_without_a_name(void **state);
void name_that_nobody_told(void **state);
void known_by_another_number(void **state);

/* --- journey_fork.c: the volume loses what it had taken --- */

void restored_while_stopped(void **state);
void restored_before_the_undo(void **state);

/* --- journey_owed.c: what was answered before it was made --- */

void answered_before_it_slept(void **state);
void answered_early_made_late(void **state);
void copy_without_what_was_read(void **state);
void saved_files_are_whole(void **state);

/* --- journey_part.c: contents that are elsewhere --- */

struct journey *journey_in_part(uint64_t seed);
void contents_are_elsewhere(void **state);
void emptied_in_part(void **state);
void written_in_part(void **state);
void replaced_and_changed(void **state);
void directories_are_kept(void **state);
void saved_in_its_place(void **state);
void full_disk_lets_go(void **state);
void sets_in_part(void **state);
void answered_early_in_part(void **state);

/* --- journey_fetch.c: contents come apart from the log --- */

void saves_overtake_contents(void **state);
void reads_overtake_names(void **state);
void unkept_contents_are_not_sent(void **state);
void own_contents_stay(void **state);
void old_versions_stay_until_new_ones_are_here(void **state);

/* --- journey_far.c: anything is done to such files --- */

void anything_elsewhere(void **state);

/* --- journey_sets.c: files that belong together --- */

int run_sets_tests(void); /* how many have failed */

/* --- journey_trim.c: what is remembered for machines that are away --- */

void traces_go(void **state);
void traces_stay_for_who_is_away(void **state);
void an_ancestor_stays_as_long_as_its_conflict(void **state);
void traces_end_with_the_last_machine(void **state);
void taken_while_traces_go(void **state);
void away_beyond_the_contract(void **state);

/* --- programs.c --- */

void programs_begin(struct machine *m); /* the mount is there, again */
void programs_stopped(struct machine *m);
void program_go_on(struct program *p);
/* All rest, and have looked at what there is. */
void programs_rest(struct journey *j);
/* The volume, as the machine that stays sees it, is what every program has left. */
void programs_check(struct journey *j);

#endif
