/* SPDX-License-Identifier: MIT
 *
 * health.c: see health.h for the invariants.
 */
#include "core/cell/health.h"

#include <stdarg.h>
#include <stdio.h>

#include "core/base/assert.h"
#include "core/base/roughly.h"

/* A disk is slow if it stalls again and again, for a third of the time that is watched, and much
 * more than another one with the same writes. If all stall, it is the load. */
#define SLOW_STALLS   4u
#define SLOW_MS       5000u
#define SLOW_RELATIVE 4u

#define BIT(symptom) (1u << SYMPTOM_##symptom)
_Static_assert(SYMPTOMS <= 32, "symptoms are bits");

/* A symptom, and the state that it means here. */
struct sign {
    enum symptom symptom;
    enum health_state state;
};
#define DEGRADED(symptom)    ((struct sign){SYMPTOM_##symptom, HEALTH_DEGRADED})
#define UNAVAILABLE(symptom) ((struct sign){SYMPTOM_##symptom, HEALTH_UNAVAILABLE})
#define UNKNOWN(symptom)     ((struct sign){SYMPTOM_##symptom, HEALTH_UNKNOWN})

struct subject {
    const struct health_facts *facts;
    struct volume_health verdict;
    struct line line; /* of the verdict's text */
};

/* A rule of the first kind: only the most important one is put into words. True: this is it. */
__attribute__((format(printf, 4, 5))) static bool rule(struct subject *s, bool applies,
                                                       struct sign sign, const char *format, ...)
{
    char text[sizeof s->verdict.text];
    va_list arguments;
    INVARIANT(sign.state != HEALTH_HEALTHY && sign.symptom < SYMPTOMS);
    s->verdict.symptoms |= (uint32_t)applies << sign.symptom;
    if (!applies || s->verdict.state != HEALTH_HEALTHY)
        return false;
    va_start(arguments, format);
    vsnprintf(text, sizeof text, format, arguments);
    va_end(arguments);
    line_add(&s->line, "%s", text);
    s->verdict.state = sign.state;
    return true;
}

/* A rule of the second kind (HE4) begins its words, which follow those of the others. */
static struct line *remark(struct subject *s, enum symptom symptom)
{
    rule(s, true, (struct sign){symptom, HEALTH_DEGRADED}, "works");
    line_add(&s->line, "; ");
    return &s->line;
}

static const char *or_nothing(const char *text)
{
    return text ? text : "";
}

/* The name of a replica that takes part and says this of itself; or NULL. */
static const char *member_in(const struct health_facts *f, enum statement statement)
{
    for (const struct replica_facts *r = f->replicas; r < f->replicas + f->replica_count; r++)
        if (r->standing != STANDING_AWAY && r->statement == statement)
            return r->name;
    return NULL;
}

/* --- service --- */

static void cannot_be_judged(struct subject *s)
{
    const struct health_facts *f = s->facts;
    rule(s, f->elsewhere, UNKNOWN(NOT_JUDGED), "%s", or_nothing(f->migration));
    rule(s, f->deleted, UNAVAILABLE(NOT_JUDGED), "deleted; undo that with pactfs volume restore");
    rule(s, !f->contract_known, UNKNOWN(NOT_JUDGED), "its contract is not understood");
}

static void lacks_votes(struct subject *s)
{
    const struct health_facts *f = s->facts;
    uint32_t there = f->votes.there, all = f->votes.all;
    uint32_t read = f->votes.read, write = f->votes.write;
    rule(s, there < read && there < write, UNAVAILABLE(CALLS_WAIT),
         "CALLS WAIT: %u of %u votes are reachable, and %u are needed", there, all,
         read < write ? read : write);
    rule(s, there < read, UNAVAILABLE(CALLS_WAIT),
         "CALLS WAIT: %u of %u votes are reachable, and reads need %u", there, all, read);
    rule(s, there < write, UNAVAILABLE(CHANGES_WAIT),
         "CHANGES WAIT: %u of %u votes are reachable, and %u are needed", there, all, write);
    rule(s, all && f->votes.copies < f->contract.least, UNAVAILABLE(CHANGES_WAIT),
         "CHANGES WAIT: %u replicas with data are reachable, min-replicas = %u", f->votes.copies,
         f->contract.least);
}

static void calls_wait(struct subject *s)
{
    const struct health_facts *f = s->facts;
    rule(s, !f->reachable && !f->registry_is_silent, UNAVAILABLE(CALLS_WAIT),
         "NO VIEW: the volume is not served yet");
    rule(s, !f->reachable, UNKNOWN(CALLS_WAIT), "unknown: the registry does NOT answer");
    lacks_votes(s);
    rule(s, f->stranded, UNAVAILABLE(CALLS_WAIT), "CALLS WAIT: see pactfs volume show %s", f->name);
    rule(s, !f->led, UNKNOWN(CALLS_WAIT), /* HE1 */
         "unknown: its primary does NOT answer");
    rule(s, !f->serves && !f->writes && f->registry_is_silent && f->reachable < f->replica_count,
         UNAVAILABLE(CALLS_WAIT),
         "CALLS WAIT: %u of %u replicas are reachable, and the registry is not", f->reachable,
         f->contract.replicas);
    /* A multi-site replica that takes changes pauses its reads for moments, to reorder updates. */
    rule(s, !f->serves && !f->writes, UNAVAILABLE(CALLS_WAIT), "NO PRIMARY answers: calls wait");
    rule(s, f->reachable < f->contract.least || !f->writes, UNAVAILABLE(CHANGES_WAIT),
         "CHANGES WAIT: %u of %u replicas, min-replicas = %u", f->reachable, f->contract.replicas,
         f->contract.least);
}

static void calls_fail(struct subject *s)
{
    unsigned long long unreadable = s->facts->chunks.unreadable;
    rule(s, unreadable, UNAVAILABLE(UNREADABLE), "%llu %s NO READABLE REPLICA", unreadable,
         unreadable == 1 ? "chunk has" : "chunks have");
    rule(s, s->facts->failed, UNAVAILABLE(STORE_FAILED), "STOPPED after a disk error");
}

/* --- space --- */

/* A full member that the volume cannot do without, so that changes are refused; or NULL. */
static const char *needed_full_member(const struct health_facts *f)
{
    const char *name = NULL;
    uint32_t copies = 0, votes = 0;
    for (const struct replica_facts *r = f->replicas; r < f->replicas + f->replica_count; r++) {
        if (r->standing != STANDING_MEMBER)
            continue;
        name = r->full && !name ? r->name : name;
        copies += !r->full && !r->witness;
        votes += r->full ? 0 : r->votes;
    }
    return copies < f->contract.least || votes < f->votes.write ? name : NULL;
}

static void lacks_disk_space(struct subject *s)
{
    const struct health_facts *f = s->facts;
    const struct sign sign = f->full ? UNAVAILABLE(DISK_FULL) : DEGRADED(DISK_FULL);
    const char *first = "";
    uint32_t count = 0;
    for (const struct replica_facts *r = f->replicas; r < f->replicas + f->replica_count; r++)
        if (r->full && count++ == 0)
            first = r->name;
    const char *needed = needed_full_member(f);
    bool told = rule(s, needed, UNAVAILABLE(STORE_FULL),
                     "DISK FULL on %.40s: writes FAIL, because too few other replicas are left",
                     or_nothing(needed));
    told |= rule(s, count == 1, sign,
                 "DISK FULL on %.40s: its replica catches up when space is freed", first);
    told |=
        rule(s, count > 1, sign,
             "DISK FULL on %.40s and %u more: they catch up when space is freed", first, count - 1);
    told |= rule(s, f->full && !f->size_reached, UNAVAILABLE(STORE_FULL),
                 "FULL: only deleting is possible");
    /* Without votes, a change needs every member. */
    bool blocks = !f->votes.all && !contract_is_lazy(&f->contract);
    for (const struct replica_facts *r = f->replicas; r < f->replicas + f->replica_count; r++)
        told |=
            rule(s, r->store_full && r->standing == STANDING_MEMBER && !f->full,
                 blocks ? UNAVAILABLE(STORE_FULL) : DEGRADED(DISK_FULL), "FULL on %.40s: %s",
                 r->name, blocks ? "only deleting is possible" : "that replica takes no changes");
    if (told)
        space_print(&f->disk_use, &s->line);
}

/* HE4. Unlike the other remarks it can stand alone. */
static void has_reached_size(struct subject *s)
{
    static const char words[] = "FULL: free space, or raise its size";
    const struct health_facts *f = s->facts;
    if (!f->size_reached)
        return;
    if (!rule(s, true, DEGRADED(SIZE_REACHED), "%s", words))
        line_add(remark(s, SYMPTOM_SIZE_REACHED), "%s", words);
    space_print(&f->volume_use, &s->line);
    if (!f->full)
        return;
    s->verdict.symptoms |= BIT(STORE_FULL);
    s->verdict.state = s->verdict.state == HEALTH_UNKNOWN ? HEALTH_UNKNOWN : HEALTH_UNAVAILABLE;
}

/* --- replicas --- */

static void lacks_replicas(struct subject *s)
{
    const struct health_facts *f = s->facts;
    bool lacks = f->reachable < f->contract.replicas;
    rule(s, lacks && f->missing_nodes, DEGRADED(LACKS_NODES),
         "works with %u of %u replicas: %u %s missing", f->reachable, f->contract.replicas,
         f->missing_nodes, f->missing_nodes == 1 ? "node is" : "nodes are");
    rule(s, lacks, DEGRADED(LACKS_REPLICAS), "works with %u of %u replicas", f->reachable,
         f->contract.replicas);
}

static void has_bad_replica(struct subject *s)
{
    const struct health_facts *f = s->facts;
    const char *failed = member_in(f, STATEMENT_FAILED);
    const char *read_only = member_in(f, STATEMENT_READ_ONLY);
    for (uint32_t i = 0; i < f->replica_count; i++)
        rule(s, f->replicas[i].faulty, DEGRADED(FAULTY_REPLICA),
             "works, and a replica is FAULTY: see pactfs volume show %s", f->name);
    rule(s, read_only, DEGRADED(FAULTY_REPLICA), "works; the disk of %.40s REFUSES WRITES",
         or_nothing(read_only));
    rule(s, failed, DEGRADED(FAILED_REPLICA), "works; the replica on %.40s has FAILED",
         or_nothing(failed));
    rule(s, f->damage, DEGRADED(DAMAGE), "a replica is DAMAGED: run pactfs scrub %s", f->name);
}

static void is_changing(struct subject *s)
{
    const struct health_facts *f = s->facts;
    const char *joining = member_in(f, STATEMENT_INCOMPLETE);
    for (uint32_t i = f->replica_count; i-- > 0;)
        joining = f->replicas[i].standing == STANDING_JOINING ? f->replicas[i].name : joining;
    rule(s, f->move_to, DEGRADED(MOVING), "moving to %s", or_nothing(f->move_to));
    rule(s, f->migrates, DEGRADED(MIGRATING), "%s", or_nothing(f->migration));
    rule(s, joining, DEGRADED(REPAIRING), "works while the replica on %.40s catches up",
         or_nothing(joining));
}

static void chunks_need_work(struct subject *s)
{
    const struct chunk_facts *chunks = &s->facts->chunks;
    char time[32];
    rule(s, chunks->s3_fails, DEGRADED(CHUNKS_STUCK),
         "its S3 store FAILS: see pactfs volume show %s", s->facts->name);
    rule(s, chunks->missing, DEGRADED(CHUNKS_LACK), "works; chunks lack %llu %s%s%s",
         (unsigned long long)chunks->missing, chunks->missing == 1 ? "copy" : "copies",
         chunks->left_ms ? ", back in about " : "",
         chunks->left_ms ? time_roughly(chunks->left_ms, time) : "");
    rule(s, chunks->held, DEGRADED(CHUNKS_STUCK),
         "works; rescued, and frees no space until it is released");
    rule(s, chunks->misplaced, DEGRADED(CHUNKS_LACK), "works; %llu chunk replicas have to move",
         (unsigned long long)chunks->misplaced);
    rule(s, chunks->cannot_cool, DEGRADED(CHUNKS_STUCK), "works; old chunks cannot be converted");
}

static void lacks_snapshots(struct subject *s)
{
    unsigned long long count = s->facts->lost_snapshots;
    rule(s, count, DEGRADED(LOST_SNAPSHOTS),
         "works; %llu %s UNREADABLE on %.40s: see pactfs doctor", count,
         count == 1 ? "snapshot is" : "snapshots are", or_nothing(s->facts->lost_snapshots_on));
}

/* HE2 */
static void lacks_evidence(struct subject *s)
{
    const struct health_facts *f = s->facts;
    const char *silent = member_in(f, STATEMENT_SILENT), *closed = member_in(f, STATEMENT_CLOSED);
    rule(s, silent, UNKNOWN(NO_EVIDENCE), "unknown: %.40s does NOT answer", or_nothing(silent));
    rule(s, closed, UNKNOWN(NO_EVIDENCE), "unknown: the replica on %.40s is not open yet",
         or_nothing(closed));
    rule(s, f->contract.data == DATA_CHUNKS && !f->chunks.counted, UNKNOWN(NO_EVIDENCE),
         "unknown: its chunks are being counted");
}

/* HE2. The replica has refused nothing yet. */
static void has_exhausted_disk(struct subject *s)
{
    const struct health_facts *f = s->facts;
    for (const struct replica_facts *r = f->replicas; r < f->replicas + f->replica_count; r++)
        if (rule(s, r->disk_exhausted && !r->full && !r->store_full, DEGRADED(DISK_FULL),
                 "works, but the disk of %.40s has NO FREE SPACE", r->name))
            space_print(&f->disk_use, &s->line);
}

/* HE2. Whatever no rule above has explained: lag, a link, or the registry. */
static void is_fragile(struct subject *s)
{
    const struct tolerance *t = &s->verdict.tolerance;
    bool told = rule(s, t->failures < t->designed, DEGRADED(FRAGILE), "%s",
                     t->failures ? "works, but survives FEWER FAILURES than it should"
                                 : "works, but survives NO FURTHER FAILURE");
    if (told)
        line_add(&s->line, ": %s", t->text);
    if (told && t->cause == CAUSE_LINK)
        s->verdict.symptoms |= BIT(CUT_LINK);
    for (uint32_t i = 0; i < s->facts->replica_count; i++)
        rule(s,
             s->facts->replicas[i].standing == STANDING_MEMBER &&
                 s->facts->replicas[i].lag_ms >= TOLERANCE_LAG_MS,
             DEGRADED(LAG), "works while the replica on %.40s catches up",
             s->facts->replicas[i].name);
}

/* --- remarks --- */

static void needs_transfer(struct subject *s)
{
    const struct health_facts *f = s->facts;
    for (const struct replica_facts *r = f->replicas; r < f->replicas + f->replica_count; r++)
        if (r->needs_transfer)
            line_add(remark(s, r->standing == STANDING_AWAY ? SYMPTOM_LACKS_REPLICAS
                                                            : SYMPTOM_REPAIRING),
                     "%.40s was away too long: a STATE TRANSFER is needed", r->name);
}

static void has_cut_link(struct subject *s)
{
    const struct health_facts *f = s->facts;
    for (uint32_t i = 0; i < f->replica_count; i++)
        for (uint32_t k = 0; k < f->replica_count; k++)
            if ((f->replicas[i].unreachable >> k & 1) &&
                !health_shows(&s->verdict, SYMPTOM_CUT_LINK))
                line_add(remark(s, SYMPTOM_CUT_LINK), "%.40s CANNOT REACH %.40s",
                         f->replicas[i].name, f->replicas[k].name);
}

static bool is_slow(const struct health_facts *f, const struct replica_facts *r)
{
    if (r->stalls.count < SLOW_STALLS || r->stalls.ms < SLOW_MS)
        return false;
    for (const struct replica_facts *o = f->replicas; o < f->replicas + f->replica_count; o++)
        if (o->stalls.known && o->standing == STANDING_MEMBER && !o->witness &&
            o->stalls.ms < r->stalls.ms / SLOW_RELATIVE)
            return true;
    return false;
}

static void has_slow_disk(struct subject *s)
{
    const struct health_facts *f = s->facts;
    for (const struct replica_facts *r = f->replicas; r < f->replicas + f->replica_count; r++) {
        if (!is_slow(f, r))
            continue;
        INVARIANT(r->stalls.count > 0);
        s->verdict.slow_disk = r->name;
        line_add(remark(s, SYMPTOM_SLOW_DISK), "the disk of %.40s is SLOW: syncs stall for %llu ms",
                 r->name, (unsigned long long)(r->stalls.ms / r->stalls.count));
        return;
    }
}

static void has_silent_client(struct subject *s)
{
    if (s->facts->silent_client)
        line_add(remark(s, SYMPTOM_SILENT_CLIENT), "client %.63s is SILENT",
                 s->facts->silent_client);
}

struct volume_health health_assess(const struct health_facts *facts)
{
    static void (*const rules[])(struct subject *) = {calls_wait,         calls_fail,
                                                      lacks_disk_space,   lacks_replicas,
                                                      has_bad_replica,    has_reached_size,
                                                      is_changing,        chunks_need_work,
                                                      lacks_snapshots,    lacks_evidence /* HE3 */,
                                                      has_exhausted_disk, is_fragile,
                                                      has_cut_link,       has_slow_disk,
                                                      has_silent_client,  needs_transfer};
    struct subject s = {.facts = facts};
    s.line = (struct line){.buf = s.verdict.text, .size = sizeof s.verdict.text};
    cannot_be_judged(&s);
    if (s.verdict.symptoms)
        return s.verdict;
    s.verdict.tolerance = tolerance_of(facts);
    for (size_t i = 0; i < sizeof rules / sizeof *rules; i++)
        rules[i](&s);
    INVARIANT((s.verdict.state == HEALTH_HEALTHY) == (s.verdict.symptoms == 0));
    if (s.verdict.symptoms)
        return s.verdict;
    INVARIANT(facts->led && facts->writes);                                  /* HE1 */
    INVARIANT(s.verdict.tolerance.failures == s.verdict.tolerance.designed); /* HE2 */
    line_add(&s.line, "%s", facts->migration ? facts->migration : "healthy");
    return s.verdict;
}

bool health_is_complete(const struct volume_health *health)
{
    return !(health->symptoms &
             (BIT(NOT_JUDGED) | BIT(CALLS_WAIT) | BIT(CHANGES_WAIT) | BIT(DISK_FULL) |
              BIT(LACKS_REPLICAS) | BIT(FAILED_REPLICA) | BIT(MOVING) | BIT(REPAIRING) | BIT(LAG) |
              BIT(CHUNKS_LACK) | BIT(NO_EVIDENCE)));
}
