/* SPDX-License-Identifier: MIT
 *
 * chunks.c: the keepers and the data disks of storage.h. A chunk has one copy.
 */
#include "core/cell/chunk_policy.h"
#include "sim/control/storage.h"

/* --- a primary's keeper --- */

uint32_t stored_chunk_count(const struct stored *v)
{
    uint32_t count = v->unimported;
    for (uint32_t i = 0; i < STORED_CHUNKS; i++)
        count += v->chunks[i].node != 0;
    return count;
}

struct chunk_overview stored_overview(struct storage *s, const struct stored *v)
{
    if (!storage_draw(s, 8))
        return (struct chunk_overview){.counted = false};
    uint32_t trouble = storage_draw(s, 16);
    return (struct chunk_overview){.counted = true,
                                   .current = true,
                                   .counts = {.origin_bytes = v->unimported,
                                              .unreadable = trouble == 0,
                                              .unplaceable = trouble == 1}};
}

/* The replica has its view at once, and the rest from its catalog. NULL: no keeper runs. */
static const struct cell_volume *ask_policy(const struct storage *s, const struct stored *v,
                                            struct chunk_servers *out)
{
    const struct machine *primary = stored_primary(s, v);
    const struct cell_volume *volume =
        primary ? catalog_volume(&primary->plane->catalog, v->uuid) : NULL;
    if (!volume || !cell_has_chunks(volume))
        return NULL;
    memset(out, 0, sizeof *out);
    chunk_policy(&primary->plane->catalog, volume, &volume_state(s->world, v->uuid)->view, out);
    return volume;
}

static bool is_eligible(const struct storage *s, const struct chunk_servers *servers, uint32_t node,
                        uint32_t disk)
{
    const struct data_disk *data = &stored_machine(s->world->nodes[node].machine)->disk;
    for (uint32_t i = 0; i < servers->count; i++)
        if (servers->nodes[i] == node)
            return s->world->nodes[node].exists &&
                   (!disk || (disk == data->number && !data->draining));
    return false;
}

static void place(struct storage *s, const struct chunk_servers *servers,
                  struct stored_chunk *chunk)
{
    uint32_t node = servers->nodes[storage_draw(s, servers->count)];
    uint32_t disk = storage_draw(s, 2) * stored_machine(s->world->nodes[node].machine)->disk.number;
    if (is_eligible(s, servers, node, disk))
        *chunk = (struct stored_chunk){node, disk, world_now(s->world)};
}

void keeper_step(struct storage *s, struct stored *v)
{
    const struct volume_state *state = volume_state(s->world, v->uuid);
    struct stored_chunk *chunk = &v->chunks[storage_draw(s, STORED_CHUNKS)];
    struct chunk_servers servers;
    if (!ask_policy(s, v, &servers))
        return;
    if (state->record.chunks_held && !servers.holds)
        STORAGE_BROKEN(s, "chunks", "%s was rescued, and may delete chunks", state->record.name);
    if (servers.holds || storage_draw(s, 2))
        return;
    bool takes_new = v->had_chunks && !state->record.returns_to_log;
    if (v->unimported && world_now(s->world) >= v->silent_until)
        v->unimported--;
    if (servers.returns || (!servers.count && storage_healed(s))) /* or a user deletes the file */
        chunk->node = 0;
    else if (servers.count &&
             (chunk->node ? !is_eligible(s, &servers, chunk->node, chunk->disk) : takes_new))
        place(s, &servers, chunk);
}

enum chunks_left storage_chunks_left(struct plane *plane, const struct cell_volume *volume)
{
    struct storage *s = machine_of(plane)->world->storage;
    const struct stored *v = stored_with(s, volume->record.identity.uuid);
    if (v && !storage_draw(s, 4))
        return CHUNKS_LEFT_UNKNOWN;
    return v && stored_chunk_count(v) ? CHUNKS_LEFT_SOME : CHUNKS_LEFT_NONE;
}

/* --- draining --- */

static uint32_t copies_on(const struct stored *v, uint32_t node, uint32_t disk, uint64_t before_ns)
{
    uint32_t count = 0;
    for (const struct stored_chunk *c = v->chunks; c < v->chunks + STORED_CHUNKS; c++)
        count +=
            c->node == node && (disk == DRAIN_NODE || c->disk == disk) && c->placed_ns < before_ns;
    return count;
}

void storage_count_chunks(struct drain *drain, const struct cell_volume *volume)
{
    const struct machine *machine = machine_of(drain->plane);
    if (!stored_with(machine->world->storage, drain->volume)) { /* it has no data */
        drain_counted(drain, OK, &(struct drain_count){.empty = true});
        return;
    }
    struct question *questions = stored_machine(machine)->questions;
    for (uint32_t i = 0; i < STORED_QUESTIONS; i++)
        if (!questions[i].drain) {
            questions[i] = (struct question){drain, volume->view.primary};
            return;
        }
    drain_counted(drain, ERR_BUSY, NULL);
}

static void answer(struct storage *s, struct question question)
{
    struct drain *drain = question.drain;
    const struct stored *v = stored_with(s, drain->volume);
    struct chunk_servers servers;
    struct chunk_overview overview = stored_overview(s, v);
    const struct cell_volume *volume = ask_policy(s, v, &servers);
    if (!volume || stored_primary(s, v)->number != question.primary || !overview.current) {
        drain_counted(drain, volume ? OK : ERR_UNREACHABLE, NULL);
        return;
    }
    struct chunk_peer disks[STORED_CHUNKS + 1] = {
        {.node = drain->node, .disk = drain->disk == DRAIN_NODE ? 0 : drain->disk}};
    disks[0].eligible = is_eligible(s, &servers, disks[0].node, disks[0].disk);
    for (uint32_t i = 0; i < STORED_CHUNKS; i++)
        disks[i + 1] = (struct chunk_peer){
            .node = v->chunks[i].node, .disk = v->chunks[i].disk, .counted = {1, 1}};
    overview.disks = disks;
    overview.disk_count = STORED_CHUNKS + 1;
    const struct drain_count count = drain_count(volume, &overview, drain->node, drain->disk);
    drain_counted(drain, OK, &count);
}

static bool is_restorable(const struct storage *s, const struct stored *v)
{
    return !v->was_live && !view_is_away(&volume_state(s->world, v->uuid)->view);
}

/* A dead node and a stalled disk do not wait for deleted volumes, which may be restored since. */
static void check_empty(struct storage *s, struct stored_chunk where, bool restorable_too)
{
    for (const struct stored *v = s->volumes; v < s->volumes + STORED_VOLUMES; v++)
        if (v->had_chunks && (restorable_too || v->changed_ns < where.placed_ns) &&
            (v->was_live || (restorable_too && is_restorable(s, v))) &&
            copies_on(v, where.node, where.disk, where.placed_ns))
            STORAGE_BROKEN(s, "chunks", "%snode %u goes with chunks of %s",
                           where.disk == DRAIN_NODE ? "" : "a disk of ", where.node,
                           volume_state(s->world, v->uuid)->record.name);
}

void storage_check_drained(struct plane *plane, uint32_t node)
{
    struct storage *s = machine_of(plane)->world->storage;
    char key[REGISTRY_KEY_MAX + 1];
    if (s && !plane->departs_unreplaced &&
        catalog_node(&plane->catalog, node)->revision ==
            storage_revision(s, record_key_number(key, "node", node)))
        check_empty(s, (struct stored_chunk){node, DRAIN_NODE, s->leaving_ns[node]},
                    catalog_alive(&plane->catalog, node));
}

/* --- a data disk --- */

bool storage_has_disk_ahead(const struct plane *plane)
{
    const struct machine *machine = machine_of(plane);
    return machine->world->storage && data_disk_condition(&stored_machine(machine)->disk).ahead;
}

/* A write that fails may have taken effect. */
static enum err write_generation(const void *ctx, enum generation_place at, uint64_t number)
{
    const struct machine *machine = ctx;
    struct disk_generation *files = &stored_machine(machine)->files;
    uint32_t fate = storage_draw(machine->world->storage, 16);
    if (fate != 0)
        *(at == GENERATION_ON_DISK ? &files->of_disk : &files->of_home) = number;
    return fate > 1 ? OK : ERR_IO;
}

static void look(struct storage *s, struct stored_machine *m)
{
    const struct machine *machine = m->machine;
    struct disk_seen *seen = &m->disk.seen;
    *seen = (struct disk_seen){.present = true,
                               .node = machine->number,
                               .generation = m->files,
                               .cleared = m->disk.drained};
    if (data_disk_may_erase(m->files) == m->went_back ||
        (m->went_back && strcmp(data_disk_state(&m->disk, false), "ok") == 0))
        STORAGE_BROKEN(s, "disks", "node %u misjudges the age of its home", machine->number);
    if (!disk_is_ahead(m->files))
        seen->read_only = data_disk_raise(&seen->generation, write_generation, machine) != OK;
    for (const struct stored *v = s->volumes; v < s->volumes + STORED_VOLUMES; v++) {
        const struct cell_volume *volume = catalog_volume(&machine->plane->catalog, v->uuid);
        if (!copies_on(v, machine->number, m->disk.number, UINT64_MAX))
            continue;
        seen->cleared = false;
        if (volume && cell_may_restore_chunks(volume))
            memcpy(seen->restorable, v->uuid, sizeof seen->restorable);
    }
}

static void disturb(struct storage *s, struct stored_machine *m)
{
    uint32_t what = storage_healed(s) ? 0 : storage_draw(s, 600);
    if (what < 20 && m->went_back) { /* the administrator accepts the disk */
        m->files.of_home = m->files.of_disk;
        m->went_back = false;
    } else if (what == 20 && m->files.of_disk) {
        m->files.of_home = storage_draw(s, (uint32_t)m->files.of_disk);
        m->went_back = true;
    } else if (what == 21) {
        m->stalled_until = world_now(s->world) + 5 * SECOND;
    } else if (what >= 594 && !m->disk.drained) {
        data_disk_set_draining(m->machine->plane, &m->disk, !m->disk.draining);
        m->draining_ns = world_now(s->world);
    }
}

void disk_step(struct storage *s, struct stored_machine *m)
{
    struct plane *plane = m->machine->plane;
    struct drained drained;
    for (uint32_t i = 0; i < STORED_QUESTIONS; i++) {
        const struct question question = m->questions[i];
        m->questions[i].drain = NULL;
        if (question.drain)
            answer(s, question);
    }
    disturb(s, m);
    bool stalled = world_now(s->world) < m->stalled_until;
    bool goes = m->disk.draining && data_disk_drain(plane, &m->disk, stalled, &drained);
    if (!stalled) {
        look(s, m);
        goes = data_disk_looked(plane, &m->disk, m->disk.drained);
    }
    if (!goes)
        return;
    check_empty(s, (struct stored_chunk){m->machine->number, m->disk.number, m->draining_ns},
                !stalled);
    drain_forget(plane, m->machine->number, m->disk.number);
    m->disk = (struct data_disk){.number = m->disk.number + 1};
}
