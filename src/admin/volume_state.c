/* SPDX-License-Identifier: MIT
 *
 * volume_state.c: see volume_state.h.
 */
#include "admin/volume_state.h"

#include <stdio.h>
#include <string.h>

#include "admin/chunk_state.h"
#include "core/contract/explain.h"
#include "core/membership/view.h"
#include "io/json.h"
#include "node/client/connection.h"
#include "node/explained.h"

bool volume_contract(const json_t *volume, struct contract *out)
{
    const char *text = answer_text(volume, "contract");
    struct contract_fault fault;
    return text[0] && contract_parse(bytes_from(text), out, &fault) == OK;
}

/* The state for explain(): points into `volume` and into `replicas`, of GROUP_MAX. */
static struct explain_state volume_state(const json_t *volume, struct explain_replica *replicas)
{
    struct explain_state state = {.running = true,
                                  .view = answer_number(json_object_get(volume, "view"), "number"),
                                  .serves = json_get_true(volume, "serves"),
                                  .writes = json_get_true(volume, "writes"),
                                  .registry = json_get_true(volume, "registry"),
                                  .spares = (uint32_t)answer_number(volume, "spares"),
                                  .problems = answer_number(volume, "problems"),
                                  .live_bytes = answer_number(volume, "live_bytes"),
                                  .log_bytes = answer_number(volume, "log_bytes"),
                                  .limits = json_get_true(volume, "limits"),
                                  .replicas = replicas};
    size_t i;
    json_t *one;
    json_array_foreach(json_object_get(volume, "replicas"), i, one)
    {
        const json_t *repair = json_object_get(one, "repair");
        const json_t *left = json_object_get(repair, "left_ms");
        if (i == GROUP_MAX)
            break;
        replicas[state.replica_count++] = (struct explain_replica){
            .node = answer_text(one, "name"),
            .part = answer_text(one, "part"),
            .witness = json_get_true(one, "witness"),
            .lag_bytes = answer_number(one, "lag_bytes"),
            .lag_ms = answer_number(one, "lag_ms"),
            .away_ms = answer_number(one, "away_ms"),
            .repair_left_ms = json_is_integer(left) && json_integer_value(left) >= 0
                                  ? (uint64_t)json_integer_value(left)
                                  : UINT64_MAX};
    }
    return state;
}

uint32_t volume_members(const json_t *volume)
{
    const json_t *view = json_object_get(volume, "view"), *votes = json_object_get(volume, "votes");
    return (uint32_t)(json_array_size(json_object_get(view, "members")) -
                      json_array_size(json_object_get(votes ? votes : volume, "away")));
}

/* What does not work where replicas vote; false: everything does. */
static bool votes_lack(const json_t *volume, const struct contract *c, char *buf, size_t size)
{
    const json_t *votes = json_object_get(volume, "votes");
    unsigned long long there = answer_number(votes, "there"), all = answer_number(votes, "all");
    unsigned long long read = answer_number(votes, "read"), write = answer_number(votes, "write");
    if (there < read && there < write)
        snprintf(buf, size, "CALLS WAIT: %llu of %llu votes are in reach, and %llu are needed",
                 there, all, read < write ? read : write);
    else if (there < read)
        snprintf(buf, size, "CALLS WAIT: %llu of %llu votes are in reach, and reads ask for %llu",
                 there, all, read);
    else if (there < write)
        snprintf(buf, size, "CHANGES WAIT: %llu of %llu votes are in reach, and %llu are needed",
                 there, all, write);
    else if (answer_number(votes, "copies") < c->least)
        snprintf(buf, size, "CHANGES WAIT: %llu replicas with data are reachable, least = %u",
                 answer_number(votes, "copies"), c->least);
    else
        return false;
    return true;
}

/* The name of a replica that is being repaired, or NULL. It may have stayed in the view. */
static const char *joining_replica(const json_t *volume)
{
    const json_t *replicas = json_object_get(volume, "replicas"), *one;
    size_t i;
    json_array_foreach(replicas, i, one)
    {
        if (strcmp(answer_text(one, "part"), "joining") == 0)
            return answer_text(one, "name");
    }
    return NULL;
}

bool volume_whole(const json_t *volume)
{
    struct contract contract;
    return volume_contract(volume, &contract) && volume_members(volume) >= contract.replicas &&
           json_get_true(volume, "serves") && json_get_true(volume, "writes") &&
           !json_object_get(volume, "no_space") && !json_object_get(volume, "move") &&
           !chunks_lack(volume) && !joining_replica(volume);
}

/* False: no replica is out for lack of space. */
static bool disks_are_full(const json_t *volume, char *buf, size_t size)
{
    const json_t *full = json_object_get(volume, "no_space");
    const char *first = answer_text(json_array_get(full, 0), "name");
    size_t count = json_array_size(full);
    if (count == 1)
        snprintf(buf, size, "DISK FULL on %.40s: its replica catches up when space is freed",
                 first);
    else if (count > 1)
        snprintf(buf, size, "DISK FULL on %.40s and %zu more: they catch up when space is freed",
                 first, count - 1);
    return count > 0;
}

const char *volume_move_phase(const json_t *move, char *buf, size_t size)
{
    char done[32], total[32], left[40] = "";
    const char *phase = answer_text(move, "phase");
    if (answer_number(move, "left_ms"))
        snprintf(left, sizeof left, ", %llu s left", (answer_number(move, "left_ms") + 999) / 1000);
    if (answer_text(move, "waits_for")[0])
        snprintf(buf, size, "waiting for %s", answer_text(move, "waits_for"));
    else if (strcmp(phase, "announcing") == 0)
        snprintf(buf, size, "announcing the new node to the mounts%s", left);
    else if (answer_number(move, "total_bytes"))
        snprintf(buf, size, "%s: %s of %s%s", phase,
                 print_bytes(answer_number(move, "bytes"), done, sizeof done),
                 print_bytes(answer_number(move, "total_bytes"), total, sizeof total), left);
    else
        snprintf(buf, size, "%s", phase);
    return buf;
}

/* Of a volume whose calls do not wait. */
static void how_it_works(const json_t *volume, const struct contract *c, char *buf, size_t size)
{
    uint32_t there = volume_members(volume);
    unsigned long long missing = answer_number(volume, "missing");
    if (there < c->replicas && missing)
        snprintf(buf, size, "works with %u of %u replicas: %llu %s missing", there, c->replicas,
                 missing, missing == 1 ? "node is" : "nodes are");
    else if (there < c->replicas)
        snprintf(buf, size, "works with %u of %u replicas", there, c->replicas);
    else if (json_array_size(json_object_get(volume, "liars")))
        snprintf(buf, size, "works, and a replica is FAULTY: see pactfs volume show %s",
                 answer_text(volume, "name"));
    else if (json_get_true(volume, "size_reached"))
        snprintf(buf, size, "FULL: remove files or snapshots, or raise its size");
    else if (json_object_get(volume, "move"))
        snprintf(buf, size, "moving to %s", answer_text(json_object_get(volume, "move"), "to"));
    else if (json_object_get(volume, "migration"))
        snprintf(buf, size, "%s", answer_text(json_object_get(volume, "migration"), "text"));
    else if (joining_replica(volume))
        snprintf(buf, size, "works while the replica on %.40s catches up", joining_replica(volume));
    else if (!chunks_health(volume, buf, size))
        snprintf(buf, size, "healthy");
}

const char *volume_health(const json_t *volume, char *buf, size_t size)
{
    struct contract c;
    uint32_t there = volume_members(volume);
    if (json_get_true(volume, "elsewhere"))
        snprintf(buf, size, "%s", answer_text(json_object_get(volume, "migration"), "text"));
    else if (!volume_contract(volume, &c))
        snprintf(buf, size, "its contract is not understood");
    else if (there == 0)
        snprintf(buf, size, "NO VIEW: nothing is answered yet");
    else if (json_object_get(volume, "votes") && votes_lack(volume, &c, buf, size))
        return buf;
    else if (json_object_get(volume, "serves") && !json_get_true(volume, "serves"))
        snprintf(buf, size, "NO PRIMARY answers: calls wait");
    else if (answer_text(volume, "cause")[0])
        snprintf(buf, size, "CALLS WAIT: see pactfs volume show %s", answer_text(volume, "name"));
    else if (there < c.least)
        snprintf(buf, size, "CHANGES WAIT: %u of %u replicas, least = %u", there, c.replicas,
                 c.least);
    else if (answer_number(json_object_get(volume, "chunks"), "unreadable"))
        chunks_health(volume, buf, size);
    else if (!disks_are_full(volume, buf, size))
        how_it_works(volume, &c, buf, size);
    return buf;
}

json_t *volume_explained(const json_t *volume)
{
    struct contract contract;
    struct explain_replica replicas[GROUP_MAX];
    if (!volume_contract(volume, &contract))
        return NULL;
    struct explain_state state = volume_state(volume, replicas);
    state.patience_ms = connection_patience_ns(&contract) / 1000000;
    return explained(&contract, &state, false);
}
