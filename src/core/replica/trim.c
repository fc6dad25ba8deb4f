/* SPDX-License-Identifier: MIT
 *
 * trim.c: see trim.h.
 */
#include "core/replica/trim.h"

#include <stdlib.h>

#include "core/base/assert.h"
#include "core/base/grow.h"
#include "core/base/mark.h"
#include "core/replica/execute_private.h"
#include "core/store/replicate.h"

#define PAUSE_NS UINT64_C(60000000000) /* between two passes */
#define LOOKED   1024u                 /* traces in one step */
#define FREED    256u                  /* of them, in one record */

struct trim_pass {
    struct traveller *machines; /* for which the volume waits; without their names */
    uint32_t count, room;
    uint64_t floor;
    struct object_key at; /* the next */
    bool noted;           /* AT2 */
    bool failed;          /* something that goes is there yet */
    struct write writes[FREED + 1];
    uint32_t write_count;
};

/* --- the floor --- */

static bool note_machine(void *ctx, const struct object_key *key,
                         const struct object_version *version)
{
    struct trim_pass *pass = ctx;
    struct trace trace;
    (void)key;
    if (trace_decode(version->value, &trace) != OK)
        trace = (struct trace){0}; /* it counts as one that has seen nothing */
    struct traveller machine = traveller_of(&trace);
    machine.name = (struct bytes){0};
    if (machine.gone)
        return true;
    pass->machines = grow(pass->machines, pass->count, &pass->room, sizeof *pass->machines);
    pass->machines[pass->count++] = machine;
    return true;
}

/* AT3 */
static void find_floor(struct trim_pass *pass, const struct replica *replica, uint64_t away_ns)
{
    uint64_t now = env_expiry_ns(replica->env);
    uint64_t late = away_ns && now > away_ns ? stamp_time(now - away_ns) : 0;
    pass->floor = store_last_stamp(replica->store).time;
    for (uint32_t i = 0; i < pass->count && !MUTANT(trim_waits_for_nobody); i++) {
        uint64_t seen = pass->machines[i].seen > late ? pass->machines[i].seen : late;
        if (seen < pass->floor)
            pass->floor = seen;
    }
}

static enum err begin(struct trim *trim, struct replica *replica, uint64_t away_ns)
{
    struct object_key first = trace_key(0, TRACE_MACHINE);
    struct trim_pass *pass = calloc(1, sizeof *pass);
    INVARIANT(pass != NULL);
    trim->pass = pass;
    pass->at = trace_key(1, 0);
    enum err err = store_scan(replica->store, first.kind, first.ino, first.sub,
                              first.sub | TRACE_HASH, STAMP_MAX, note_machine, pass);
    find_floor(pass, replica, away_ns);
    return err;
}

/* --- which go --- */

/* AT4 */
static bool is_known_by(const struct trim_pass *pass, const struct trace *alias)
{
    for (uint32_t i = 0; i < pass->count; i++)
        if (pass->machines[i].node == alias->when.node)
            return alias->order >= pass->machines[i].since;
    return false;
}

static bool goes(const struct trim_pass *pass, const struct object_key *key,
                 const struct object_version *version)
{
    struct trace trace;
    if (trace_decode(version->value, &trace) != OK)
        return false; /* a scrub will say so */
    bool number = (key->sub == TRACE_ALIAS && trace.left != LEFT_REMOVED) ||
                  (key->sub & ~TRACE_HASH) == TRACE_REROUTED;
    return trace.order <= pass->floor && !(number && is_known_by(pass, &trace));
}

static bool look_at(void *ctx, const struct object_key *key, const struct object_version *version)
{
    struct trim_pass *pass = ctx;
    if (!trace_is_key(key))
        return false;
    if (goes(pass, key, version))
        pass->writes[pass->write_count++] = (struct write){.action = WRITE_DELETE, .key = *key};
    return pass->write_count < FREED;
}

/* AT2 */
static enum err note_trimmed(struct trim_pass *pass, const struct replica *replica, uint8_t *value)
{
    struct object_key key = trace_key(0, TRACE_TRIMMED);
    struct object_version version;
    struct trace trimmed = {0};
    enum err err = store_get(replica->store, key, STAMP_MAX, &version);
    if (err == OK && version.present)
        err = trace_decode(version.value, &trimmed);
    pass->noted = err == OK;
    if (err != OK || trimmed.order >= pass->floor || MUTANT(trim_says_nothing))
        return err;
    trimmed = (struct trace){.when = {pass->floor, 0}, .order = pass->floor};
    pass->writes[pass->write_count++] =
        (struct write){.action = WRITE_PUT, .key = key, .value = trace_encode(&trimmed, value)};
    return OK;
}

static bool commit(struct trim_pass *pass, struct replica *replica)
{
    uint8_t value[TRACE_BYTES];
    enum err err = OK;
    if (!pass->write_count)
        return false;
    if (!pass->noted)
        err = note_trimmed(pass, replica, value);
    if (err == OK)
        err = replica_commit(replica, &(struct write_set){pass->writes, pass->write_count}, true);
    pass->write_count = 0;
    pass->noted &= err == OK; /* it was in the record that failed */
    pass->failed |= err != OK;
    MARK(trace_trimmed);
    return err == OK;
}

/* --- one step after another --- */

void trim_end(struct trim *trim)
{
    if (trim->pass)
        free(trim->pass->machines);
    free(trim->pass);
    trim->pass = NULL;
}

/* Without machines no more are left from now on; what came meanwhile goes with another pass. One
 * may have taken the volume along since this pass began. */
static void finish(struct trim *trim, struct replica *replica, uint64_t now)
{
    bool last =
        !trim->pass->count && replica_leaves_traces(replica) && replica_leave_no_traces(replica);
    if (!trim->pass->failed)
        trim->done = last ? 0 : trim->pass->floor;
    trim->next_ns = now + PAUSE_NS;
    trim_end(trim);
}

/* Is anything to be done, with what is known of the machines now? */
static bool is_due(struct trim *trim, struct replica *replica, uint64_t away_ns)
{
    enum err err = begin(trim, replica, away_ns);
    bool rests = !trim->pass->count && !replica_leaves_traces(replica) && trim->done;
    return err == OK && trim->pass->floor > trim->done && !rests;
}

bool trim_step(struct trim *trim, struct replica *replica, uint64_t away_ns)
{
    uint64_t now = replica->env->ops->mono_ns(replica->env);
    if (now < trim->next_ns)
        return false;
    if (!trim->pass && !is_due(trim, replica, away_ns)) {
        trim->next_ns = now + PAUSE_NS;
        trim_end(trim);
        return false;
    }
    struct trim_pass *pass = trim->pass;
    struct store_walk walk = {.from = pass->at, .at = STAMP_MAX, .most = LOOKED, .brief = true};
    enum err err = store_walk(replica->store, &walk, look_at, pass);
    bool committed = commit(pass, replica);
    if (err != OK || !walk.more || !trace_is_key(&walk.next))
        finish(trim, replica, now);
    else
        pass->at = walk.next;
    return committed;
}
