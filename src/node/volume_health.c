/* SPDX-License-Identifier: MIT
 *
 * volume_health.c: see volume_health.h. The rules are tried in order, and the first that applies
 * gives the verdict.
 */
#include "node/volume_health.h"

#include <stdarg.h>
#include <stdio.h>
#include <string.h>

#include "core/base/assert.h"
#include "io/json.h"
#include "io/json_name.h"

struct subject {
    const json_t *report, *chunks;
    const char *name;
    struct contract contract;
    struct volume_health verdict;
};

/* --- reading a report --- */

static unsigned long long number(const json_t *object, const char *name)
{
    json_int_t value = json_get_integer(object, name);
    return value < 0 ? 0 : (unsigned long long)value;
}

static const char *text(const json_t *object, const char *name)
{
    const char *value = json_get_string(object, name);
    return value ? value : "";
}

/* A multi-site replica that takes changes pauses its reads for moments, to reorder updates. */
static bool serves(const json_t *report)
{
    return json_get_true(report, "serves") || json_get_true(report, "writes");
}

bool volume_contract(const json_t *report, struct contract *out)
{
    const char *written = text(report, "contract");
    struct contract_fault fault;
    return written[0] && contract_parse(bytes_from(written), out, &fault) == OK;
}

uint32_t volume_members(const json_t *report)
{
    const json_t *view = json_object_get(report, "view"), *votes = json_object_get(report, "votes");
    return (uint32_t)(json_array_size(json_object_get(view, "members")) -
                      json_array_size(json_object_get(votes ? votes : report, "away")));
}

/* The node of a replica that takes part and is in this state, or NULL. */
static const char *member_in(const json_t *report, const char *state)
{
    const json_t *evidence = json_object_get(report, "evidence"), *one;
    size_t i;
    json_array_foreach(evidence, i, one)
    {
        if (json_get_true(one, "member") && strcmp(text(one, "state"), state) == 0)
            return text(one, "name");
    }
    return NULL;
}

/* The node of a replica that is being repaired, or NULL. It may have stayed in the view. */
static const char *joining_replica(const json_t *report)
{
    const json_t *replicas = json_object_get(report, "replicas"), *one;
    size_t i;
    json_array_foreach(replicas, i, one)
    {
        if (strcmp(text(one, "part"), "joining") == 0)
            return text(one, "name");
    }
    return member_in(report, "incomplete");
}

/* Release 0.3 reports only how much damage it has seen since its start. */
uint64_t replica_damage(const json_t *report)
{
    uint64_t count =
        number(report, json_object_get(report, "unrepaired") ? "unrepaired" : "problems");
    return count ? count : json_get_true(report, "scrub_failed");
}

uint64_t volume_damage(const json_t *report)
{
    const json_t *evidence = json_object_get(report, "evidence");
    uint64_t sum = 0;
    for (size_t i = 0; i < json_array_size(evidence); i++)
        sum += replica_damage(json_array_get(evidence, i));
    return evidence ? sum : replica_damage(report);
}

struct snapshot_losses volume_snapshot_losses(const json_t *report)
{
    const json_t *evidence = json_object_get(report, "evidence"), *one;
    struct snapshot_losses losses = {.best = NULL};
    size_t i;
    json_array_foreach(evidence, i, one)
    {
        uint64_t count = number(one, "incomplete_snapshots");
        if (!json_object_get(one, "incomplete_snapshots") ||
            strcmp(text(one, "state"), "complete") != 0)
            continue;
        if (!losses.best || count < losses.least) {
            losses.least = count;
            losses.best = text(one, "name");
        }
        if (!losses.worst || count > losses.most) {
            losses.most = count;
            losses.worst = text(one, "name");
        }
        if (number(one, "node") == number(json_object_get(report, "view"), "primary"))
            losses.at_primary = count;
    }
    return losses;
}

bool chunks_lack(const json_t *report)
{
    const json_t *chunks = json_object_get(report, "chunks");
    return number(chunks, "missing") || number(chunks, "misplaced");
}

const char *time_roughly(uint64_t ms, char buf[32])
{
    unsigned long long s = (ms + 999) / 1000;
    if (s < 120)
        snprintf(buf, 32, "%llu s", s);
    else if (s < 7200)
        snprintf(buf, 32, "%llu min", (s + 59) / 60);
    else
        snprintf(buf, 32, "%llu h", (s + 3599) / 3600);
    return buf;
}

/* --- rules: each returns whether it has given the verdict --- */

__attribute__((format(printf, 3, 4))) static bool decide(struct subject *s, enum health_state state,
                                                         const char *format, ...)
{
    va_list arguments;
    INVARIANT(!s->verdict.text[0]);
    va_start(arguments, format);
    vsnprintf(s->verdict.text, sizeof s->verdict.text, format, arguments);
    va_end(arguments);
    s->verdict.state = state;
    return true;
}

static bool cannot_be_judged(struct subject *s)
{
    if (json_get_true(s->report, "elsewhere"))
        return decide(s, HEALTH_UNKNOWN, "%s",
                      text(json_object_get(s->report, "migration"), "text"));
    if (number(s->report, "deleted"))
        return decide(s, HEALTH_UNAVAILABLE, "deleted; undo that with pactfs volume restore");
    if (!volume_contract(s->report, &s->contract))
        return decide(s, HEALTH_UNKNOWN, "its contract is not understood");
    return false;
}

static bool lacks_votes(struct subject *s)
{
    const json_t *votes = json_object_get(s->report, "votes");
    unsigned long long there = number(votes, "there"), all = number(votes, "all");
    unsigned long long read = number(votes, "read"), write = number(votes, "write");
    if (there < read && there < write)
        return decide(s, HEALTH_UNAVAILABLE,
                      "CALLS WAIT: %llu of %llu votes are reachable, and %llu are needed", there,
                      all, read < write ? read : write);
    if (there < read)
        return decide(s, HEALTH_UNAVAILABLE,
                      "CALLS WAIT: %llu of %llu votes are reachable, and reads need %llu", there,
                      all, read);
    if (there < write)
        return decide(s, HEALTH_UNAVAILABLE,
                      "CHANGES WAIT: %llu of %llu votes are reachable, and %llu are needed", there,
                      all, write);
    if (votes && number(votes, "copies") < s->contract.least)
        return decide(s, HEALTH_UNAVAILABLE,
                      "CHANGES WAIT: %llu replicas with data are reachable, min-replicas = %u",
                      number(votes, "copies"), s->contract.least);
    return false;
}

static bool calls_wait(struct subject *s)
{
    uint32_t there = volume_members(s->report);
    if (there == 0 && !json_is_false(json_object_get(s->report, "registry")))
        return decide(s, HEALTH_UNAVAILABLE, "NO VIEW: the volume is not served yet");
    if (there == 0)
        return decide(s, HEALTH_UNKNOWN, "unknown: the registry does NOT answer");
    if (lacks_votes(s))
        return true;
    if (text(s->report, "cause")[0])
        return decide(s, HEALTH_UNAVAILABLE, "CALLS WAIT: see pactfs volume show %s", s->name);
    if (!json_object_get(s->report, "serves")) /* VH1 */
        return decide(s, HEALTH_UNKNOWN, "unknown: its primary does NOT answer");
    if (!serves(s->report))
        return decide(s, HEALTH_UNAVAILABLE, "NO PRIMARY answers: calls wait");
    if (there < s->contract.least || !json_get_true(s->report, "writes"))
        return decide(s, HEALTH_UNAVAILABLE, "CHANGES WAIT: %u of %u replicas, min-replicas = %u",
                      there, s->contract.replicas, s->contract.least);
    return false;
}

static bool calls_fail(struct subject *s)
{
    unsigned long long unreadable = number(s->chunks, "unreadable");
    if (unreadable)
        return decide(s, HEALTH_UNAVAILABLE, "%llu %s NO READABLE REPLICA", unreadable,
                      unreadable == 1 ? "chunk has" : "chunks have");
    if (json_get_true(s->report, "failed"))
        return decide(s, HEALTH_UNAVAILABLE, "STOPPED after a disk error");
    return false;
}

static bool lacks_space(struct subject *s)
{
    const json_t *nodes = json_object_get(s->report, "no_space");
    const char *first = text(json_array_get(nodes, 0), "name");
    bool full = json_get_true(s->report, "full");
    enum health_state state = full ? HEALTH_UNAVAILABLE : HEALTH_DEGRADED;
    if (json_array_size(nodes) == 1)
        return decide(s, state, "DISK FULL on %.40s: its replica catches up when space is freed",
                      first);
    if (json_array_size(nodes) > 1)
        return decide(s, state,
                      "DISK FULL on %.40s and %zu more: they catch up when space is freed", first,
                      json_array_size(nodes) - 1);
    if (full && !json_get_true(s->report, "size_reached"))
        return decide(s, state, "FULL: only deleting is possible");
    return full && decide(s, state, "FULL: remove files or snapshots, or raise its size");
}

static bool lacks_replicas(struct subject *s)
{
    uint32_t there = volume_members(s->report), wanted = s->contract.replicas;
    unsigned long long missing = number(s->report, "missing");
    if (there < wanted && missing)
        return decide(s, HEALTH_DEGRADED, "works with %u of %u replicas: %llu %s missing", there,
                      wanted, missing, missing == 1 ? "node is" : "nodes are");
    return there < wanted &&
           decide(s, HEALTH_DEGRADED, "works with %u of %u replicas", there, wanted);
}

static bool has_bad_replica(struct subject *s)
{
    const char *failed = member_in(s->report, "failed");
    const char *read_only = member_in(s->report, "read-only");
    if (json_array_size(json_object_get(s->report, "liars")))
        return decide(s, HEALTH_DEGRADED,
                      "works, and a replica is FAULTY: see pactfs volume show %s", s->name);
    if (read_only)
        return decide(s, HEALTH_DEGRADED, "works; the disk of %.40s REFUSES WRITES", read_only);
    if (failed)
        return decide(s, HEALTH_DEGRADED, "works; the replica on %.40s has FAILED", failed);
    if (volume_damage(s->report))
        return decide(s, HEALTH_DEGRADED, "a replica is DAMAGED: run pactfs scrub %s", s->name);
    return false;
}

static bool has_reached_size(struct subject *s)
{
    return json_get_true(s->report, "size_reached") &&
           decide(s, HEALTH_DEGRADED, "FULL: remove files or snapshots, or raise its size");
}

static bool is_changing(struct subject *s)
{
    const json_t *move = json_object_get(s->report, "move");
    const json_t *migration = json_object_get(s->report, "migration");
    const char *phase = text(migration, "phase"), *joining = joining_replica(s->report);
    if (move)
        return decide(s, HEALTH_DEGRADED, "moving to %s", text(move, "to"));
    if (migration && strcmp(phase, "done") != 0 && strcmp(phase, "cancelled") != 0)
        return decide(s, HEALTH_DEGRADED, "%s", text(migration, "text"));
    return joining &&
           decide(s, HEALTH_DEGRADED, "works while the replica on %.40s catches up", joining);
}

static bool chunks_need_work(struct subject *s)
{
    unsigned long long missing = number(s->chunks, "missing"), ms = number(s->chunks, "left_ms");
    char time[32];
    if (json_object_get(s->chunks, "s3_failure"))
        return decide(s, HEALTH_DEGRADED, "its S3 store FAILS: see pactfs volume show %s", s->name);
    if (missing)
        return decide(s, HEALTH_DEGRADED, "works; chunks lack %llu %s%s%s", missing,
                      missing == 1 ? "copy" : "copies", ms ? ", back in about " : "",
                      ms ? time_roughly(ms, time) : "");
    if (json_get_true(s->report, "chunks_held"))
        return decide(s, HEALTH_DEGRADED,
                      "works; rescued, and frees no space until it is released");
    if (number(s->chunks, "misplaced"))
        return decide(s, HEALTH_DEGRADED, "works; %llu chunk replicas have to move",
                      number(s->chunks, "misplaced"));
    return json_object_get(s->chunks, "cold_obstacle") &&
           decide(s, HEALTH_DEGRADED, "works; old chunks cannot be converted");
}

static bool lacks_snapshots(struct subject *s)
{
    struct snapshot_losses losses = volume_snapshot_losses(s->report);
    return losses.most &&
           decide(s, HEALTH_DEGRADED, "works; %llu %s UNREADABLE on %.40s: see pactfs doctor",
                  (unsigned long long)losses.most,
                  losses.most == 1 ? "snapshot is" : "snapshots are", losses.worst);
}

/* VH2 */
static bool lacks_evidence(struct subject *s)
{
    const char *silent = member_in(s->report, "silent"), *closed = member_in(s->report, "closed");
    bool counted = json_get_true(s->chunks, "counted") || json_get_true(s->chunks, "current");
    if (silent)
        return decide(s, HEALTH_UNKNOWN, "unknown: %.40s does NOT answer", silent);
    if (closed)
        return decide(s, HEALTH_UNKNOWN, "unknown: the replica on %.40s is not open yet", closed);
    if (s->contract.data == DATA_CHUNKS && !counted)
        return decide(s, HEALTH_UNKNOWN, "unknown: its chunks are being counted");
    return false;
}

/* A machine often fails with a replica and a mount, so neither hides the other. */
static struct volume_health with_silent_client(struct subject *s)
{
    const json_t *first = json_array_get(json_object_get(s->report, "silent_clients"), 0);
    const struct volume_health was = s->verdict;
    const bool healthy = was.state == HEALTH_HEALTHY;
    if (!first)
        return was;
    s->verdict.state = healthy ? HEALTH_DEGRADED : was.state;
    snprintf(s->verdict.text, sizeof s->verdict.text, "%.100s; client %.63s is SILENT",
             healthy ? "works" : was.text, text(first, "machine"));
    return s->verdict;
}

struct volume_health volume_health(const json_t *report)
{
    static bool (*const rules[])(struct subject *) = {
        cannot_be_judged, calls_wait,      calls_fail,       lacks_space,
        lacks_replicas,   has_bad_replica, has_reached_size, is_changing,
        chunks_need_work, lacks_snapshots, lacks_evidence /* VH3 */};
    struct subject s = {.report = report,
                        .chunks = json_object_get(report, "chunks"),
                        .name = text(report, "name")};
    for (size_t i = 0; i < sizeof rules / sizeof *rules; i++)
        if (rules[i](&s))
            return with_silent_client(&s);
    INVARIANT(serves(report)); /* VH1 */
    const char *moved = json_get_string(json_object_get(report, "migration"), "text");
    decide(&s, HEALTH_HEALTHY, "%s", moved ? moved : "healthy");
    return with_silent_client(&s);
}

void volume_health_put(json_t *row, const json_t *report)
{
    static const char *const names[] = {"healthy", "degraded", "unavailable", "unknown"};
    struct volume_health health = volume_health(report);
    json_object_set_new(row, "health", json_string(names[health.state]));
    json_object_set_new(row, "health_text", json_name(health.text));
}

bool volume_whole(const json_t *report)
{
    struct subject s = {.report = report, .chunks = json_object_get(report, "chunks")};
    return volume_contract(report, &s.contract) && volume_members(report) >= s.contract.replicas &&
           json_get_true(report, "serves") && json_get_true(report, "writes") &&
           !json_object_get(report, "no_space") && !json_object_get(report, "move") &&
           !chunks_lack(report) && !joining_replica(report) && !member_in(report, "failed") &&
           !lacks_evidence(&s);
}
