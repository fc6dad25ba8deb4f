/* SPDX-License-Identifier: MIT
 *
 * storage.h: with the option `storage`, some volumes have chunks and S3 objects, and move
 * between two cells. Each machine has a data disk. The decisions are those of core/cell; the
 * keepers, the disks and the other cell are a model.
 *
 * Promises
 *   chunks     A rescued volume deletes no copy until it is released. A return to the log ends only
 *              without chunks. A node or a disk is not drained while it has its old copies.
 *   disks      A disk is ahead exactly of a home that went back, which then erases nothing there.
 *   objects    A volume keeps its store and its objects. Those of a purged one go, unless another
 *              registry uses them.
 *   transfer   A volume is not deleted while a move needs it, nor rescued while the other cell
 *              answers. A decision is not cancelled. A code admits one volume.
 */
#ifndef PACTFS_SIM_CONTROL_STORAGE_H
#define PACTFS_SIM_CONTROL_STORAGE_H

#include "core/cell/data_disk.h"
#include "core/cell/transfer.h"
#include "sim/buckets.h"
#include "sim/control/control.h"

#define STORED_VOLUMES   6u
#define STORED_CHUNKS    4u
#define STORED_QUESTIONS 64u

struct stored {
    uint8_t uuid[16];
    uint64_t stay; /* counts its admissions; its objects have that for their copy's id */
    bool was_live;
    uint64_t changed_ns; /* when it was last deleted or restored */
    struct stored_chunk {
        uint32_t node, disk; /* node 0: there is no such chunk */
        uint64_t placed_ns;
    } chunks[STORED_CHUNKS];
    bool had_chunks;            /* by its contract */
    uint32_t unimported;        /* chunks */
    uint64_t used_elsewhere_ns; /* when another registry stored a marker; 0: none has */
    /* transfers.c */
    struct migration out, in; /* as in the registry */
    struct migration plan;    /* count 0: there is none */
    const char *contract;     /* of the plan */
    uint64_t last_view;
    uint64_t silent_until; /* the other cell does not answer */
};

struct stored_machine {
    struct buckets checked; /* first; in front of `buckets` */
    struct sim_buckets buckets;
    struct machine *machine;
    struct question {
        struct drain *drain; /* NULL: the slot is free */
        uint32_t primary;
    } questions[STORED_QUESTIONS];
    struct data_disk disk;
    struct disk_generation files;
    bool went_back; /* its home */
    uint64_t draining_ns, stalled_until;
};

struct storage {
    struct world *world;
    struct chance chance;
    struct env_timer timer;
    struct sim_s3 s3;
    struct stored volumes[STORED_VOLUMES];
    uint64_t leaving_ns[NUMBERS_MAX]; /* when the node's record last changed */
    uint64_t cut_until; /* objects.c has partitioned this rack from the registry; 0: none */
    uint32_t cut_rack;
    uint64_t code; /* the number of the one invitation that is unused */
    struct stored_machine machines[];
};

#define STORAGE_BROKEN(s, ...) run_broken((s)->world->system.run, __VA_ARGS__)

static inline uint32_t storage_draw(struct storage *s, uint32_t bound)
{
    return chance_below(&s->chance, bound);
}

static inline bool storage_healed(const struct storage *s)
{
    return s->world->system.run->healed;
}

static inline struct stored_machine *stored_machine(const struct machine *machine)
{
    return &machine->world->storage->machines[machine - machine->world->machines];
}

/* --- storage.c --- */

void storage_begin(struct world *world);
void storage_free(struct world *world);
/* The process has died; its edits are gone. */
void storage_lose(const struct machine *machine, struct plane *plane);
/* After oracle_commits has updated its tables. */
void storage_commits(struct world *world, const struct registry_write *writes, size_t count);
bool storage_is_settled(const struct world *world, struct store_error *why);

struct stored *stored_with(struct storage *s, const uint8_t uuid[16]); /* or NULL, as `s` may be */
/* NULL: it is deleted or away, or its primary does not run. */
struct machine *stored_primary(const struct storage *s, const struct stored *v);
/* The registry's revision of a key; 0: it has none. */
uint64_t storage_revision(const struct storage *s, const char *key);
/* Has the catalog the volume's record, view and moves as the registry has them? */
bool stored_is_current(const struct storage *s, const struct stored *v, const struct plane *plane);
/* Runs an edit as a command whose outcome only the oracle sees. Its `done` is storage_done. */
void storage_command(struct edit *edit);
void storage_done(struct edit *edit, enum err err);

/* --- chunks.c --- */

uint32_t stored_chunk_count(const struct stored *v);
struct chunk_overview stored_overview(struct storage *s, const struct stored *v);
void keeper_step(struct storage *s, struct stored *v);
void disk_step(struct storage *s, struct stored_machine *m);
/* The leader takes the node for drained. */
void storage_check_drained(struct plane *plane, uint32_t node);
/* For plane_ops */
enum chunks_left storage_chunks_left(struct plane *plane, const struct cell_volume *volume);
void storage_count_chunks(struct drain *drain, const struct cell_volume *volume);
bool storage_has_disk_ahead(const struct plane *plane);

/* --- objects.c --- */

struct buckets *storage_buckets(struct plane *plane);
void objects_step(struct storage *s, struct stored *v, struct plane *plane);
void objects_store_removed(struct storage *s, const char *store);

/* --- transfers.c --- */

/* What the other cell and core/migration do. */
void other_cell_step(struct storage *s, struct stored *v);
void operator_step(struct storage *s, struct stored *v, struct plane *plane);

#endif
