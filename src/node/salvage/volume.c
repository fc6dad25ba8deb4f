/* SPDX-License-Identifier: MIT
 *
 * volume.c: see volume.h.
 */
#include "node/salvage/volume.h"

#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "core/base/assert.h"
#include "core/base/hex.h"
#include "core/store/gaps.h"
#include "node/salvage/read_only_env.h"

/* --- which volume --- */

static const uint8_t *uuid_of(const struct salvaged_replica *replica)
{
    return replica->about.identity.uuid;
}

static bool is_wanted(const struct salvaged_volume *v, const struct salvaged_replica *replica)
{
    uint8_t uuid[16];
    return !v->wanted || strcmp(v->wanted, replica->about.name) == 0 ||
           (hex_read_uuid(v->wanted, uuid) && memcmp(uuid, uuid_of(replica), 16) == 0);
}

static void list_volumes(const struct salvaged_volume *v, struct text *why)
{
    char uuid[33];
    text_add(why, " Choose with --volume NAME or --volume UUID:");
    size_t start = why->len;
    for (uint32_t i = 0; i < v->count; i++) {
        const char *name = v->replicas[i].about.name;
        if (!strstr(text_string(why) + start, hex_print(uuid_of(&v->replicas[i]), 16, uuid)))
            text_add(why, "%s %s (%s)", i ? "," : "", name[0] ? name : "unnamed", uuid);
    }
}

/* Keeps the replicas of the wanted volume. Some may know it by an older name, or by none. */
static enum err select_volume(struct salvaged_volume *v, struct text *why)
{
    uint8_t uuid[16] = {0};
    uint32_t matches = 0, kept = 0;
    for (uint32_t i = 0; i < v->count; i++) {
        if (!is_wanted(v, &v->replicas[i]))
            continue;
        matches += !matches || memcmp(uuid, uuid_of(&v->replicas[i]), 16) != 0;
        memcpy(uuid, uuid_of(&v->replicas[i]), 16);
    }
    if (matches != 1) {
        text_add(why, "These directories hold %s.", matches ? "several volumes" : "no such volume");
        list_volumes(v, why);
        return matches ? ERR_USAGE : ERR_NO_VOLUME;
    }
    for (uint32_t i = 0; i < v->count; i++)
        if (memcmp(uuid, uuid_of(&v->replicas[i]), 16) == 0)
            memmove(&v->replicas[kept++], &v->replicas[i], sizeof *v->replicas);
    v->count = kept;
    return OK;
}

/* --- which replica --- */

static struct log_files log_of(const struct salvaged_volume *v, const struct salvaged_replica *r)
{
    return (struct log_files){v->env, r->about.path, uuid_of(r)};
}

static bool fill_gap(const struct salvaged_volume *v, const struct salvaged_replica *replica,
                     const struct record_gap *gap)
{
    const struct log_files log = log_of(v, replica);
    struct text records = {0};
    bool filled = false;
    for (uint32_t i = 0; i < v->count && !filled; i++) {
        const struct log_files source = log_of(v, &v->replicas[i]);
        filled =
            &v->replicas[i] != replica && log_collect(&source, &gap->span, &records) == OK &&
            log_fill(&log, gap, (struct bytes){(const uint8_t *)text_string(&records), records.len},
                     read_only_env_shadow) == OK;
    }
    text_free(&records);
    return filled;
}

/* True: the log has more records now. */
static bool fill_gaps(const struct salvaged_volume *v, const struct salvaged_replica *replica)
{
    const struct log_files log = log_of(v, replica);
    struct record_gap gaps[GAPS_MAX];
    uint32_t count =
        log_find_gaps(&log, replica->about.index_rebuilt ? UINT64_MAX : GAPS_REPLAYED, gaps);
    bool filled = false;
    for (uint32_t i = 0; i < count; i++)
        filled |= gaps[i].count && fill_gap(v, replica, &gaps[i]);
    return filled;
}

static void load(const struct salvaged_volume *v, struct salvaged_replica *replica)
{
    struct stopped_replica *about = &replica->about;
    replica->running = !store_lock_owner(about->path, &replica->lock); /* SV3 */
    if (replica->running) {
        err_say(&about->error, ERR_LOCKED,
                "%.300s is in use by a running process. Stop that first, with pactfs down.",
                about->path);
        return;
    }
    about->index_rebuilt = v->rebuild_index;
    replica->store = stopped_load(v->env, about);
    if (replica->store && about->losses.records && v->count > 1 && fill_gaps(v, replica)) {
        store_abandon(replica->store);
        replica->store = stopped_load(v->env, about);
    }
    if (about->state == STOPPED_EMPTY)
        err_say(&about->error, ERR_NOENT,
                "%.300s holds no files: it is a witness, or a replica that was never filled. Name "
                "the home of another node.",
                about->path);
}

/* SV2 */
static enum err choose_replica(struct salvaged_volume *v, struct text *why)
{
    INVARIANT(v->count > 0);
    v->best = v->replicas;
    for (uint32_t i = 0; i < v->count; i++) {
        load(v, &v->replicas[i]);
        if (stopped_compare(&v->replicas[i].about, &v->best->about) > 0)
            v->best = &v->replicas[i];
    }
    if (v->best->about.state <= STOPPED_EMPTY) {
        for (uint32_t i = 0; i < v->count; i++)
            text_add(why, "%s%s", i ? " " : "", v->replicas[i].about.error.text);
        return v->best->running ? ERR_LOCKED : ERR_NOT_A_STORE;
    }
    struct store *last = v->best->store;
    for (uint32_t i = 0; i < v->count; i++) {
        if (!v->replicas[i].store || &v->replicas[i] == v->best)
            continue;
        store_set_fallback(last, v->replicas[i].store);
        last = v->replicas[i].store;
    }
    return OK;
}

enum err salvaged_open(struct salvaged_volume *v, const struct paths *stores, struct text *why)
{
    v->replicas = zarray(stores->count + 1, sizeof *v->replicas);
    for (uint32_t i = 0; i < stores->count; i++) {
        struct salvaged_replica *replica = &v->replicas[v->count];
        replica->lock = -1;
        if (stopped_identify(v->env, stores->items[i], &replica->about))
            v->count++;
        else
            v->unidentified = replica->about.error;
    }
    if (!v->count) {
        text_add(why, "%s",
                 stores->count ? v->unidentified.text
                               : "These directories hold no replica, and chunks alone have no file "
                                 "names. Add the home of a node that had a replica of the volume.");
        return ERR_NOT_A_STORE;
    }
    enum err err = select_volume(v, why);
    return err == OK ? choose_replica(v, why) : err;
}

void salvaged_close(struct salvaged_volume *v)
{
    for (uint32_t i = 0; i < v->count; i++) {
        if (v->replicas[i].store)
            store_abandon(v->replicas[i].store);
        if (v->replicas[i].lock >= 0)
            close(v->replicas[i].lock);
    }
    free(v->replicas);
}
