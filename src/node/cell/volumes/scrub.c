/* SPDX-License-Identifier: MIT
 *
 * scrub.c: every byte of a volume's replicas is read and verified, each by its node, all at the
 * same time; what is damaged at one, or differs from the others, is fetched anew from them
 * (core/replica/repair/scrub.c).
 *
 * A replica that restarts, catches up or does not answer is not damaged. It is waited for, and a
 * run that was cut short is repeated; what is left undone then is named, and the scrub is not
 * "complete".
 */
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "core/contract/traits.h"
#include "core/store/snapshots.h"
#include "core/wire/features.h"
#include "io/json.h"
#include "io/whole_file.h"
#include "node/cell/calls.h"
#include "node/cell/chunks/scrub.h"
#include "node/cell/requests.h"
#include "node/cell/volumes/host.h"

#define PROBLEMS_TOLD 100u /* in words; all are counted */
#define STEP_NS       (300 * CELL_MS)
#define SILENT_MOST   20u  /* steps without an answer of a node */
#define WAITS_MOST    100u /* steps for which a replica that does not take part is waited for */
#define RUNS_MOST     4u   /* of one replica */

/* --- at one node --- */

struct local_scrub {
    struct rm_scrub scrub; /* comes first */
    struct host *host;
    bool running;
    bool compares; /* it was to be compared with others when it ended */
    uint64_t replaced_before, unsettled_before;
    bool unsettled;                /* objects may differ, and the votes on them have run out */
    uint32_t incomplete_snapshots; /* when it began */
    json_t *problems;
};

static void add_problem(struct local_scrub *local, const char *file, uint64_t offset,
                        const char *what)
{
    journal_error("volume %s: scrub: %s at %llu: %s", local->host->volume->record.name, file,
                  (unsigned long long)offset, what);
    if (json_array_size(local->problems) < PROBLEMS_TOLD)
        json_array_append_new(local->problems,
                              json_pack("{s:I, s:s, s:I, s:s}", "node",
                                        (json_int_t)local->host->cell->file.node, "file", file,
                                        "offset", (json_int_t)offset, "what", what));
}

static void problem(struct rm_scrub *s, const char *file, uint64_t offset, const char *what)
{
    add_problem((struct local_scrub *)s, file, offset, what);
}

static void differs(struct rm_scrub *s, const struct object_key *key, uint32_t from)
{
    char name[64], what[160];
    snprintf(what, sizeof what,
             "%s differed from the majority of replicas; it was repaired from node %u",
             object_key_print(key, name, sizeof name), from);
    add_problem((struct local_scrub *)s, ((struct local_scrub *)s)->host->dir, 0, what);
}

static void tell_error(const struct local_scrub *local, const char *what, enum err err)
{
    if (err != OK)
        journal("volume %s: %s: %s", local->host->volume->record.name, what, err_text(err));
}

#define NOTE_MAX (HOME_PATH_MAX + 96)

/* Inside the store, so that it goes when the store is replaced. */
static const char *note_path(const struct host *host, char path[NOTE_MAX])
{
    snprintf(path, NOTE_MAX, "%s/store/unrepaired", host->dir);
    return path;
}

bool host_scrub_failed(const struct host *host)
{
    char path[NOTE_MAX];
    return access(note_path(host, path), F_OK) == 0;
}

/* Damage that no replica could repair is still there after a restart. */
static void note_outcome(const struct local_scrub *local)
{
    const struct rm_scrub *s = &local->scrub;
    struct store_error error;
    char path[NOTE_MAX];
    note_path(local->host, path);
    if (s->discard_err == ERR_CORRUPT || s->mend_err == ERR_TIMEOUT) {
        if (whole_file_write(path, bytes_from(""), 0600, &error) != OK)
            journal_error("%s", error.text);
    } else if (s->err == OK && s->mend_err == OK && local->host->state == HOST_OPEN) {
        unlink(path);
    }
}

static void scrubbed(struct rm_scrub *s)
{
    struct local_scrub *local = (struct local_scrub *)s;
    struct rm_status status = {.leads = false};
    const struct contract *contract = &local->host->contract;
    if (local->host->state == HOST_OPEN)
        rm_status(local->host->manager, &status);
    local->running = false;
    local->unsettled = status.unsettled > local->unsettled_before;
    note_outcome(local);
    local->compares = contract_is_lazy(contract)
                          ? s->compare_err != ERR_NOTSUP
                          : contract_traits(contract)->byzantine || !status.leads;
    if (s->damaged)
        journal_error("volume %s: of %u damaged objects %llu were repaired",
                      local->host->volume->record.name, s->damaged, (unsigned long long)s->mended);
    tell_error(local, "the scrub has not ended", s->err);
    tell_error(local, "damaged objects could not be repaired", s->mend_err);
    tell_error(local, "damaged places stay in the log for now", s->discard_err);
    if (s->compare_err != ERR_NOTSUP)
        tell_error(local, "this replica could not be compared with the others", s->compare_err);
}

void host_scrub_free(struct host *host)
{
    if (host->scrub)
        json_decref(host->scrub->problems);
    free(host->scrub);
    host->scrub = NULL;
}

bool host_scrubs(const struct host *host)
{
    return host->scrub && host->scrub->running;
}

/* What a run that has ended left undone, and why; NULL: nothing. */
static json_t *undone(const struct local_scrub *local)
{
    const struct rm_scrub *scrub = &local->scrub;
    if (scrub->err != OK)
        return json_sprintf("its replica was not read to the end: %s", err_text(scrub->err));
    if (local->unsettled)
        return json_string("its replica may differ from the others, and no majority decided; its "
                           "log names the objects");
    if (scrub->compared || !local->compares)
        return NULL;
    if (scrub->compare_err == ERR_BUSY && contract_is_lazy(&local->host->contract))
        return json_string(
            "its replica was not compared: a replica is being rebuilt, or changes kept arriving");
    if (scrub->compare_err == OK || scrub->compare_err == ERR_BUSY)
        return json_string("its replica was not compared: it is restarting or catching up, its "
                           "disk is full, or the primary changed; pactfs status tells which");
    return json_sprintf("its replica was not compared: %s",
                        scrub->compare_err == ERR_TIMEOUT ? "the others did not answer in time"
                                                          : err_text(scrub->compare_err));
}

static json_t *state_of(const struct local_scrub *local)
{
    const struct rm_scrub *scrub = &local->scrub;
    struct rm_status status = {.replaced = local->replaced_before};
    if (host_manager(local->host->volume))
        rm_status(local->host->manager, &status);
    json_int_t left = (json_int_t)scrub->damaged - (json_int_t)scrub->mended;
    bool lazy = contract_is_lazy(&local->host->contract);
    bool rebuilds = lazy && scrub->replaced && !status.member;
    json_t *json = json_pack(
        "{s:b, s:b, s:I, s:I, s:I, s:I, s:I, s:I, s:I, s:I, s:O}", "ok", 1, "running",
        local->running || status.doubts > 0 || rebuilds, "bytes_done",
        (json_int_t)scrub->store.bytes_done, "bytes_total", (json_int_t)scrub->store.bytes_total,
        "records", (json_int_t)scrub->store.records, "problems", (json_int_t)scrub->store.problems,
        "objects", (json_int_t)scrub->damaged, "mended", (json_int_t)scrub->mended, "left",
        left > 0 ? left : 0, "from", (json_int_t)status.mended_from, "list", local->problems);
    /* A replica manager that was made since counts from 0. */
    bool counts = status.replaced >= local->replaced_before + scrub->replaced;
    json_object_set_new(
        json, "replaced",
        json_number(counts ? status.replaced - local->replaced_before : scrub->replaced));
    if (lazy && scrub->replaced)
        json_object_set_new(json, "rebuilt_from", json_number(scrub->from));
    if (!local->running)
        json_object_set_new(json, "undone", undone(local));
    json_object_set_new(json, "incomplete_snapshots", json_number(local->incomplete_snapshots));
    json_object_set_new(json, "compared", json_boolean(scrub->compared));
    return json;
}

static struct host *host_of(struct ask *ask)
{
    struct cell_volume *volume = ask_volume(ask);
    if (!volume)
        return NULL;
    if (host_store(volume))
        return volume->host;
    if (volume->host && volume->host->hosting.damaged)
        ask_fail(ask, ERR_CORRUPT, "%s", host_trouble(volume));
    else
        ask_fail(ask, ERR_NO_VOLUME, "its replica is not running%s%s",
                 host_trouble(volume)[0] ? ": " : "", host_trouble(volume));
    return NULL;
}

void request_scrub_here(struct ask *ask)
{
    struct host *host = host_of(ask);
    struct rm_status status;
    if (!host)
        return;
    rm_status(host->manager, &status);
    if (status.role == RM_WITNESS) {
        ask_finish(ask, json_pack("{s:b, s:b}", "ok", 1, "witness", 1));
        return;
    }
    if (json_get_true(ask->json, "patient") &&
        (host->hosting.restart || !status.whole || !status.member)) {
        ask_fail(ask, ERR_BUSY, "its replica is not in the view yet");
        return;
    }
    if (!host_scrubs(host)) {
        host_scrub_free(host);
        struct local_scrub *local = zalloc(sizeof *local);
        local->scrub = (struct rm_scrub){.problem = problem, .differs = differs, .done = scrubbed};
        local->host = host;
        local->running = true;
        local->replaced_before = status.replaced;
        local->unsettled_before = status.unsettled;
        local->incomplete_snapshots = store_snapshots_incomplete(host->store);
        local->problems = json_array();
        host->scrub = local;
        rm_scrub(host->manager, &local->scrub);
    }
    ask_done(ask);
}

void request_scrub_state(struct ask *ask)
{
    const struct cell_volume *volume = ask_volume(ask);
    if (volume && volume->host && volume->host->scrub)
        ask_finish(ask, state_of(volume->host->scrub));
    else if (volume)
        ask_fail(ask, ERR_NOENT, "the node has restarted during the scrub");
}

/* --- of the whole volume --- */

enum stage { STAGE_BEGIN, STAGE_ASKED, STAGE_RUNS, STAGE_ENDED };

struct part {
    struct scrubbing *scrubbing;
    uint32_t node, told, silent, waited, runs;
    enum stage stage;
    bool waits;    /* for an answer */
    json_t *state; /* its last */
};

struct scrubbing {
    struct ask *ask;
    struct env_timer timer;
    char uuid[33];
    uint32_t count;
    bool lazy;         /* each replica compares itself with all others */
    bool partial;      /* one node was asked for */
    bool looked_again; /* a primary may have learned from a backup that it erred */
    struct part parts[GROUP_MAX];
    struct chunks_scrub chunks;
};

static json_int_t sum(const struct scrubbing *scrubbing, const char *name)
{
    json_int_t total = 0;
    for (uint32_t i = 0; i < scrubbing->count; i++)
        total += json_get_integer(scrubbing->parts[i].state, name);
    return total;
}

/* What it has found so far counts all the same. */
static void give_up(struct part *part, const char *why)
{
    if (!part->state)
        part->state = json_object();
    json_object_set_new(part->state, "undone", json_string(why));
    json_object_set_new(part->state, "failed", json_integer(1));
    part->stage = STAGE_ENDED;
}

static bool found_damage(const struct part *part)
{
    return json_get_integer(part->state, "problems") || json_get_integer(part->state, "replaced");
}

/* Its store cannot even be opened. */
static void damaged_part(struct part *part, const char *why)
{
    ask_progress(part->scrubbing->ask,
                 json_pack("{s:{s:I, s:s, s:I, s:s}}", "problem", "node", (json_int_t)part->node,
                           "file", "", "offset", (json_int_t)0, "what", why));
    json_decref(part->state);
    part->state = json_pack("{s:I, s:I}", "problems", (json_int_t)1, "failed", (json_int_t)1);
    part->stage = STAGE_ENDED;
}

static void tell_problems(struct part *part)
{
    const json_t *list = json_object_get(part->state, "list");
    for (; part->told < json_array_size(list); part->told++)
        ask_progress(part->scrubbing->ask,
                     json_pack("{s:O}", "problem", json_array_get(list, part->told)));
}

static void part_refused(struct part *part, const json_t *answer)
{
    const char *why = json_get_string(answer, "error"), *code = json_get_string(answer, "code");
    why = why ? why : "the node refused";
    if (code && strcmp(code, err_name(ERR_CORRUPT)) == 0)
        damaged_part(part, why);
    else if (part->waited++ > WAITS_MOST || found_damage(part))
        give_up(part, why);
    else
        part->stage = STAGE_BEGIN;
}

static void part_answered(void *ctx, enum err err, json_t *answer)
{
    struct part *part = ctx;
    part->waits = false;
    if (err != OK) {
        if (++part->silent > SILENT_MOST)
            give_up(part, "the node does not answer");
        return;
    }
    part->silent = 0;
    if (!json_get_true(answer, "ok")) {
        part_refused(part, answer);
        return;
    }
    if (json_get_true(answer, "witness")) {
        json_decref(part->state);
        part->state = json_incref(answer);
        part->stage = STAGE_ENDED;
        return;
    }
    if (part->stage == STAGE_ASKED) {
        part->stage = STAGE_RUNS;
        part->runs++;
        return;
    }
    json_decref(part->state);
    part->state = json_incref(answer);
    tell_problems(part);
    if (json_get_true(answer, "running"))
        return;
    bool again = json_object_get(answer, "undone") && !found_damage(part) &&
                 part->runs < RUNS_MOST && part->waited < WAITS_MOST;
    part->stage = again ? STAGE_BEGIN : STAGE_ENDED;
}

static void ask_part(struct part *part)
{
    struct scrubbing *scrubbing = part->scrubbing;
    const char *request = part->stage == STAGE_RUNS ? "scrub-state" : "scrub-here";
    if (part->stage == STAGE_BEGIN)
        part->stage = STAGE_ASKED;
    part->waits = true;
    call_node(scrubbing->ask->cell, part->node,
              &(struct call_options){.json = json_pack("{s:s, s:s, s:b}", "request", request,
                                                       "volume", scrubbing->uuid, "patient",
                                                       part->waited < WAITS_MOST),
                                     .timeout_ms = CELL_ANSWER_MS,
                                     .done = part_answered,
                                     .ctx = part});
}

/* What was done where something was damaged. */
static json_t *repairs(const struct scrubbing *scrubbing)
{
    json_t *list = json_array();
    for (uint32_t i = 0; i < scrubbing->count; i++) {
        const struct part *part = &scrubbing->parts[i];
        json_t *row = json_pack("{s:I}", "node", (json_int_t)part->node);
        const char *names[] = {"problems", "objects",  "mended",      "left",
                               "from",     "replaced", "rebuilt_from"};
        for (size_t n = 0; n < sizeof names / sizeof *names; n++)
            json_object_set_new(row, names[n],
                                json_integer(json_get_integer(part->state, names[n])));
        if (found_damage(part))
            json_array_append(list, row);
        json_decref(row);
    }
    return list;
}

static json_t *incomplete_snapshots(const struct scrubbing *scrubbing)
{
    json_t *list = json_array();
    for (uint32_t i = 0; i < scrubbing->count; i++) {
        const struct part *part = &scrubbing->parts[i];
        json_int_t count = json_get_integer(part->state, "incomplete_snapshots");
        if (count)
            json_array_append_new(
                list, json_pack("{s:I, s:I}", "node", (json_int_t)part->node, "count", count));
    }
    return list;
}

/* Their nodes had nothing to verify. */
static json_t *witnesses(const struct scrubbing *scrubbing)
{
    json_t *list = json_array();
    for (uint32_t i = 0; i < scrubbing->count; i++)
        if (json_get_true(scrubbing->parts[i].state, "witness"))
            json_array_append_new(list, json_integer((json_int_t)scrubbing->parts[i].node));
    return list;
}

static uint32_t count_of(const struct scrubbing *scrubbing, const char *flag)
{
    uint32_t count = 0;
    for (uint32_t i = 0; i < scrubbing->count; i++)
        count += json_get_true(scrubbing->parts[i].state, flag);
    return count;
}

/* Why there is nothing to compare; NULL: there is. */
static const char *incomparable(const struct scrubbing *scrubbing)
{
    if (scrubbing->partial)
        return "only one node was asked for";
    if (scrubbing->count - count_of(scrubbing, "witness") < 2)
        return "there is only one";
    return NULL;
}

static json_t *undone_list(const struct scrubbing *scrubbing)
{
    json_t *list = json_array();
    for (uint32_t i = 0; i < scrubbing->count; i++) {
        const struct part *part = &scrubbing->parts[i];
        const char *why = json_get_string(part->state, "undone");
        if (why)
            json_array_append_new(
                list, json_pack("{s:I, s:s}", "node", (json_int_t)part->node, "why", why));
    }
    return list;
}

/* All backups are compared with the primary, which is compared with nobody. */
static void finish_well(struct scrubbing *scrubbing)
{
    json_t *left_undone = undone_list(scrubbing);
    uint32_t copies = scrubbing->count - count_of(scrubbing, "witness");
    uint32_t equal = count_of(scrubbing, "compared");
    bool done = json_array_size(left_undone) == 0;
    bool compared = done && equal > 0 && equal + 1 >= copies;
    const char *needless = compared ? NULL : incomparable(scrubbing);
    json_t *answer =
        json_pack("{s:b, s:b, s:I, s:I, s:I, s:I, s:I, s:I, s:I, s:o, s:o, s:b, s:o, s:s*}", "ok",
                  1, "compared", compared, "bytes", sum(scrubbing, "bytes_done"), "records",
                  sum(scrubbing, "records"), "problems", sum(scrubbing, "problems"), "objects",
                  sum(scrubbing, "objects"), "mended", sum(scrubbing, "mended"), "left",
                  sum(scrubbing, "left"), "replaced", sum(scrubbing, "replaced"), "repairs",
                  repairs(scrubbing), "witnesses", witnesses(scrubbing), "complete",
                  compared || (done && needless), "undone", left_undone, "not_compared", needless);
    json_object_set_new(answer, "incomplete_snapshots", incomplete_snapshots(scrubbing));
    chunks_scrub_finish(&scrubbing->chunks, answer);
    ask_finish(scrubbing->ask, answer);
}

/* Only a witness was asked for. */
static bool only_votes(const struct scrubbing *scrubbing)
{
    return scrubbing->count == 1 && json_get_true(scrubbing->parts[0].state, "witness");
}

static void finish(struct scrubbing *scrubbing)
{
    struct ask *ask = scrubbing->ask;
    if (only_votes(scrubbing))
        ask_fail(ask, ERR_NOTSUP, "Node %u is a witness, and has no data to verify.",
                 scrubbing->parts[0].node);
    else
        finish_well(scrubbing);
    for (uint32_t i = 0; i < scrubbing->count; i++)
        json_decref(scrubbing->parts[i].state);
    free(scrubbing);
}

static json_int_t progress(const struct scrubbing *scrubbing, const char *name)
{
    return sum(scrubbing, name) + chunks_scrub_bytes(&scrubbing->chunks, name);
}

static void step(struct env_timer *timer)
{
    struct scrubbing *scrubbing = OWNER(timer, struct scrubbing, timer);
    struct env *env = scrubbing->ask->cell->env;
    bool ended = true;
    for (uint32_t i = 0; i < scrubbing->count; i++) {
        struct part *part = &scrubbing->parts[i];
        ended = ended && part->stage == STAGE_ENDED;
        if (part->stage != STAGE_ENDED && !part->waits)
            ask_part(part);
    }
    /* Afterwards, because its repairs are commits, which hold up the comparison of the replicas. */
    bool settled = ended && scrubbing->looked_again;
    if (settled &&
        (scrubbing->partial || only_votes(scrubbing) || chunks_scrub_step(&scrubbing->chunks))) {
        finish(scrubbing);
        return;
    }
    scrubbing->looked_again |= ended;
    for (uint32_t i = 0; i < scrubbing->count && ended && !settled; i++)
        if (!json_object_get(scrubbing->parts[i].state, "failed") &&
            !json_object_get(scrubbing->parts[i].state, "witness"))
            scrubbing->parts[i].stage = STAGE_RUNS;
    ask_progress(scrubbing->ask, json_pack("{s:{s:I, s:I}}", "progress", "bytes_done",
                                           progress(scrubbing, "bytes_done"), "bytes_total",
                                           progress(scrubbing, "bytes_total")));
    timer->fire = step;
    env->ops->timer_start(env, timer, STEP_NS);
}

void request_scrub(struct ask *ask)
{
    struct cell_volume *volume = ask_volume(ask);
    struct cell_node *only = NULL;
    if (!volume)
        return;
    if (json_object_get(ask->json, "node") && !(only = ask_node(ask, "node")))
        return;
    struct scrubbing *scrubbing = zalloc(sizeof *scrubbing);
    scrubbing->ask = ask;
    scrubbing->lazy = volume->sound && contract_is_lazy(&volume->contract);
    scrubbing->partial = only != NULL;
    scrubbing->chunks.cell = ask->cell;
    memcpy(scrubbing->chunks.volume, volume->record.identity.uuid, sizeof scrubbing->chunks.volume);
    record_uuid_print(volume->record.identity.uuid, scrubbing->uuid);
    for (uint32_t i = 0; i < volume->record.replica_count; i++)
        if (!only || only->record.number == volume->record.replicas[i])
            scrubbing->parts[scrubbing->count++] =
                (struct part){.scrubbing = scrubbing, .node = volume->record.replicas[i]};
    if (scrubbing->count == 0) {
        free(scrubbing);
        ask_fail(ask, ERR_NOENT, "There is no replica of '%s' there.", volume->record.name);
        return;
    }
    step(&scrubbing->timer);
}
