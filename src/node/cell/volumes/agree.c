/* SPDX-License-Identifier: MIT
 *
 * agree.c: the node that is asked leads the replicas of a volume through an agreement on what each
 * of them holds (agreement.h), and says what came of it: who holds what, who has told whom what,
 * and who must have lied.
 *
 * It trusts none of them, but whoever asks trusts this node. It decides nothing for the others: it
 * only says when a step begins, and looks at what all of them report.
 */
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "core/agreement/oral.h"
#include "core/cell/presence.h"
#include "core/contract/traits.h"
#include "core/wire/features.h"
#include "io/json.h"
#include "node/cell/calls.h"
#include "node/cell/report.h"
#include "node/cell/requests.h"
#include "node/cell/volumes/agreement.h"
#include "node/cell/volumes/host.h"

#define AHEAD_NS (500 * CELL_MS) /* until the moment that is compared: all hear of it before */
#define LOOK_NS  (50 * CELL_MS)
#define PATIENCE_NS \
    (15000 * CELL_MS)  /* for each step; counting takes as long as there are files, */
#define SLOWER      9u /* and for no replica so many times longer than for most */
#define REMIND_NS   (20000 * CELL_MS) /* who is through waits for the others, but not for ever */
#define SILENT_MOST 3u                /* questions without an answer, while it counts */

struct part {
    struct meeting *meeting;
    uint32_t node, silent;
    uint64_t asked_ns;
    bool waits, ready, failed;
    char trouble[200];
    json_int_t objects;
    struct oral oral; /* as it reports */
};

struct meeting {
    struct ask *ask;
    struct env_timer timer;
    char uuid[33];
    uint64_t run, since_ns, most_ns; /* when the step began, and when most were through; or 0 */
    struct stamp at, last;
    enum agree_step step;
    uint32_t count, waiting;
    bool lazy;
    bool by_files;  /* the scheme needs that digest */
    uint32_t first; /* the first node that has answered */
    struct part parts[ORAL_MOST];
};

static void give_up(struct part *part, const char *why)
{
    snprintf(part->trouble, sizeof part->trouble, "%s", why);
    part->failed = true;
}

/* --- what comes of it --- */

static json_t *members_json(const struct meeting *m, uint32_t set)
{
    json_t *list = json_array();
    for (uint32_t i = 0; i < m->count; i++)
        if (set >> i & 1)
            json_array_append_new(list, json_number(m->parts[i].node));
    return list;
}

static json_t *digest_json(uint64_t digest)
{
    return digest == ORAL_NOTHING ? json_null()
                                  : json_sprintf("%016llx", (unsigned long long)digest);
}

static void add_told(json_t *list, const struct meeting *m, const struct part *to,
                     const struct oral_path *path)
{
    json_t *by = json_array();
    for (uint32_t i = 0; i < path->length; i++)
        json_array_append_new(by, json_number(m->parts[path->by[i]].node));
    json_array_append_new(list, json_pack("{s:o, s:o, s:o}", "by", by, "to", json_number(to->node),
                                          "digest", digest_json(oral_heard(&to->oral, path))));
}

/* Everything that somebody was told, in the order of who held it, who passed it on, and to whom. */
static void add_behind(json_t *list, const struct meeting *m, const struct oral_path *path)
{
    uint32_t in = 0;
    for (uint32_t i = 0; i < path->length; i++)
        in |= UINT32_C(1) << path->by[i];
    for (uint32_t i = 0; path->length && i < m->count; i++)
        if (!(in >> i & 1) && !m->parts[i].failed)
            add_told(list, m, &m->parts[i], path);
    for (uint32_t i = 0; i < m->count && path->length < oral_rounds(m->count); i++) {
        struct oral_path next = *path;
        next.by[next.length++] = (uint8_t)i;
        if (!(in >> i & 1))
            add_behind(list, m, &next);
    }
}

static json_t *replicas_json(const struct meeting *m, const struct oral_reports *reports)
{
    json_t *list = json_array();
    for (uint32_t i = 0; i < m->count; i++) {
        const struct part *part = &m->parts[i];
        const struct cell_node *node = cell_node(m->ask->cell, part->node);
        json_array_append_new(list, json_pack("{s:o, s:s, s:o, s:I, s:s}", "node",
                                              json_number(part->node), "name",
                                              node ? node->record.name : "", "digest",
                                              digest_json(oral_settled(reports, i)), "objects",
                                              part->objects, "trouble", part->trouble));
    }
    return list;
}

/* Who holds something else than most of those who hold anything; all, if there are no most. */
static uint32_t differing(const struct meeting *m, const struct oral_reports *reports)
{
    uint64_t held[ORAL_MOST], best = ORAL_NOTHING;
    uint32_t holders = 0, most = 0, set = 0;
    for (uint32_t i = 0; i < m->count; i++) {
        held[i] = oral_settled(reports, i);
        holders += held[i] != ORAL_NOTHING;
    }
    for (uint32_t i = 0; i < m->count; i++) {
        uint32_t alike = 0;
        for (uint32_t j = 0; j < m->count; j++)
            alike += held[i] != ORAL_NOTHING && held[i] == held[j];
        if (alike > most) {
            most = alike;
            best = held[i];
        }
    }
    for (uint32_t i = 0; i < m->count; i++)
        if (held[i] != ORAL_NOTHING && (held[i] != best || 2 * most <= holders))
            set |= UINT32_C(1) << i;
    return set;
}

static void finish(struct meeting *m)
{
    struct oral_reports reports = {.count = m->count};
    struct oral_path none = {0};
    uint32_t faults = oral_faults(m->count), failed = 0;
    for (uint32_t i = 0; i < m->count; i++) {
        reports.of[i] = m->parts[i].failed ? NULL : &m->parts[i].oral;
        failed |= (uint32_t)m->parts[i].failed << i;
    }
    struct oral_blame blame = oral_blame(&reports, faults ? faults : 1);
    json_t *told = json_array(), *answer;
    add_behind(told, m, &none);
    answer = json_pack("{s:b, s:o, s:o, s:o, s:b, s:o, s:o, s:o, s:o, s:o}", "ok", 1, "at",
                       report_stamp(m->at), "faults", json_number(faults), "replicas",
                       replicas_json(m, &reports), "explained", blame.explained, "lied",
                       members_json(m, blame.lied), "suspects", members_json(m, blame.suspects),
                       "silent", members_json(m, blame.silent | failed), "differ",
                       members_json(m, differing(m, &reports)), "told", told);
    ask_finish(m->ask, answer);
    free(m);
}

/* --- the steps --- */

static void take_report(struct part *part, const json_t *answer)
{
    const char *told = json_get_string(answer, "told");
    const struct meeting *m = part->meeting;
    if (!told ||
        !oral_read_all(bytes_from(told), m->count, (uint32_t)(part - m->parts), &part->oral))
        give_up(part, "its report is invalid");
}

static void part_answered(void *ctx, enum err err, json_t *answer)
{
    struct part *part = ctx;
    struct meeting *m = part->meeting;
    const char *why = json_get_string(answer, "error");
    struct stamp last = report_stamp_read(json_object_get(answer, "last"));
    part->waits = false;
    m->waiting--;
    if (err != OK) {
        if (++part->silent >= SILENT_MOST || err == ERR_UNREACHABLE)
            give_up(part, "it does not answer");
        return;
    }
    part->silent = 0;
    if (!json_get_true(answer, "ok")) {
        give_up(part, why ? why : "it refused");
        return;
    }
    m->first = m->first ? m->first : part->node;
    part->ready = json_get_true(answer, "ready");
    if (json_object_get(answer, "objects"))
        part->objects = json_get_integer(answer, "objects");
    if (part->ready && m->step == AGREE_PASS && stamp_compare(last, m->last) > 0)
        m->last = last;
    if (part->ready && m->step == AGREE_REPORT)
        take_report(part, answer);
}

static json_t *question(const struct meeting *m)
{
    json_t *json = json_pack("{s:s, s:s, s:o, s:s}", "request", "agree-here", "volume", m->uuid,
                             "run", json_number(m->run), "step", agree_steps[m->step]);
    if (m->step == AGREE_HOLD) {
        json_object_set_new(json, "at", report_stamp(m->at));
        json_object_set_new(json, "nodes", members_json(m, UINT32_MAX));
    }
    if (m->step == AGREE_COUNT) {
        json_object_set_new(json, "last", report_stamp(m->last));
        json_object_set_new(json, "first", json_number(m->first));
        json_object_set_new(json, "by_files", json_boolean(m->by_files));
    }
    return json;
}

static void ask_part(struct part *part)
{
    struct meeting *m = part->meeting;
    part->waits = true;
    part->asked_ns = cell_now(m->ask->cell);
    m->waiting++;
    call_node(
        m->ask->cell, part->node,
        &(struct call_options){
            .json = question(m), .timeout_ms = CELL_ANSWER_MS, .done = part_answered, .ctx = part});
}

static void begin_step(struct meeting *m, enum agree_step step)
{
    m->step = step;
    m->since_ns = cell_now(m->ask->cell);
    m->most_ns = 0;
    for (uint32_t i = 0; i < m->count; i++)
        m->parts[i].ready = false;
}

/* A replica that never comes to an end does not hold up the others. */
static bool is_late(struct meeting *m)
{
    uint64_t now = cell_now(m->ask->cell);
    uint32_t through = 0;
    if (m->step != AGREE_COUNT)
        return now - m->since_ns > PATIENCE_NS;
    for (uint32_t i = 0; i < m->count; i++)
        through += m->parts[i].ready || m->parts[i].failed;
    if (!m->most_ns && 2 * through > m->count)
        m->most_ns = now;
    return m->most_ns && now - m->most_ns > PATIENCE_NS + SLOWER * (m->most_ns - m->since_ns);
}

static void look(struct env_timer *timer)
{
    struct meeting *m = OWNER(timer, struct meeting, timer);
    struct env *env = m->ask->cell->env;
    bool late = is_late(m), all = true;
    for (uint32_t i = 0; i < m->count; i++) {
        struct part *part = &m->parts[i];
        if (late && !part->ready && !part->failed)
            give_up(part, m->step == AGREE_PASS ? "its clock is behind the others'"
                                                : "it does not finish");
        all = all && (part->ready || part->failed);
        bool due = !part->ready || cell_now(m->ask->cell) - part->asked_ns > REMIND_NS;
        if (due && !part->failed && !part->waits)
            ask_part(part);
    }
    if (all && m->waiting == 0 && m->step == AGREE_REPORT) {
        finish(m);
        return;
    }
    if (all && m->waiting == 0)
        begin_step(m, m->step + 1);
    ask_progress(m->ask, json_pack("{s:{s:s}}", "progress", "text", ""));
    timer->fire = look;
    env->ops->timer_start(env, timer, all ? 0 : LOOK_NS);
}

/* Witnesses have nothing to compare. */
static void find_members(struct meeting *m, const struct cell_volume *volume)
{
    struct places_view view;
    places_look(&m->ask->cell->plane, volume, &view);
    for (uint32_t i = 0; i < volume->record.replica_count; i++) {
        uint32_t node = volume->record.replicas[i];
        if (places_is_witness(&view, node))
            continue;
        if (m->count < ORAL_MOST)
            m->parts[m->count] = (struct part){.meeting = m, .node = node};
        m->count++;
    }
}

void request_agree(struct ask *ask)
{
    struct cell_volume *volume = ask_volume(ask);
    struct store_error why;
    if (!volume)
        return;
    if (volume->sound &&
        contract_offers(&volume->contract, FEATURE_AGREE, volume->record.name, &why) != OK) {
        ask_fail(ask, ERR_NOTSUP, "%s", why.text);
        return;
    }
    struct env *env = ask->cell->env;
    struct meeting *m = zalloc(sizeof *m);
    m->ask = ask;
    m->lazy = volume->sound && contract_is_lazy(&volume->contract);
    m->by_files = volume->sound && contract_traits(&volume->contract)->byzantine;
    find_members(m, volume);
    if (m->count < 2 || m->count > ORAL_MOST) {
        uint32_t count = m->count;
        free(m);
        if (count < 2)
            ask_fail(ask, ERR_NOTSUP,
                     "'%s' has fewer than two replicas with data, so there is nothing to compare.",
                     volume->record.name);
        else
            ask_fail(ask, ERR_NOTSUP,
                     "'%s' has %u replicas, and this protocol supports at most %u, because its "
                     "messages grow exponentially. pactfs scrub %s compares them.",
                     volume->record.name, count, ORAL_MOST, volume->record.name);
        return;
    }
    record_uuid_print(volume->record.identity.uuid, m->uuid);
    m->run = env->ops->random(env) >> 1; /* JSON has numbers up to 2^63 */
    m->at = (struct stamp){stamp_time(env->ops->wall_ns(env) + AHEAD_NS), UINT32_MAX};
    begin_step(m, AGREE_HOLD);
    look(&m->timer);
}
