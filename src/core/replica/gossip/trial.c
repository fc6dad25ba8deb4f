/* SPDX-License-Identifier: MIT
 *
 * trial.c: what an update would do now: it is carried out in a workspace of its own, which sees the
 * other one. So it is known what it has read, and what it would change.
 */
#include <stdio.h>

#include "core/replica/gossip/bayou/ruled.h"
#include "core/replica/gossip/merging.h"
#include "core/replica/gossip/optimistic/verdict.h"
#include "core/replica/gossip/rebuild/inode_clock.h"
#include "core/replica/gossip/removed.h"
#include "core/replica/reconcile/log.h"
#include "core/replica/reconcile/recent.h"
#include "core/txn/execution.h"
#include "core/wire/listings.h"

#define WHOLE_MOST (1u << 20) /* bytes of a file that is copied */

/* --- what it needs --- */

/* An author's machine, as it is called in names of what lies beside: by the number of its node,
 * which is a part of the author's. */
static bool is_machine(const struct object_key *key)
{
    struct object_key first = trace_key(0, TRACE_MACHINE);
    return key->kind == first.kind && key->ino == first.ino && key->sub >> 60 == first.sub >> 60;
}

static enum err supply_machine(struct journal *j, struct workspace *inner, struct object_key key)
{
    char name[16];
    uint32_t author = (uint32_t)key.sub;
    struct object_version version;
    int length = author == DECISION_AUTHOR
                     ? snprintf(name, sizeof name, "decided")
                     : snprintf(name, sizeof name, "node%u", (unsigned)(author >> 16));
    struct trace trace = {.when = {1, author}, .name = {(const uint8_t *)name, (size_t)length}};
    ws_reset(&j->names);
    trace_put(&j->names, 0, key.sub, &trace);
    enum err err = ws_get(&j->names, key, &version);
    if (err == OK)
        ws_supply(inner, key, &version);
    return err;
}

static enum err supply_object(struct journal *j, struct workspace *ws, struct workspace *inner,
                              struct object_key key)
{
    struct object_version version;
    if (is_machine(&key))
        return supply_machine(j, inner, key);
    enum err err = ws_get(ws, key, &version);
    if (err == OK)
        ws_supply(inner, key, &version);
    return err;
}

/* `inner` NULL: its block is yet to come; they are asked for together. */
static enum err supply_pages(struct journal *j, struct workspace *ws, struct workspace *inner,
                             const struct ws_need *need)
{
    enum err missing = OK;
    for (uint32_t i = need->first; i < need->first + need->count; i++) {
        const uint8_t *data = NULL;
        enum err err = look_page(j, ws, need->key, i, &data);
        if (err != OK)
            missing = err;
        else if (inner)
            ws_supply_pages(inner, need->key, i, 1, data);
    }
    return missing;
}

static enum err supply_range(struct workspace *ws, struct workspace *inner,
                             const struct ws_need *need)
{
    struct ws_range range = {need->key.kind, need->key.ino, need->from, need->to, need->limit};
    struct ws_scan scan;
    enum err err = ws_scan(ws, &range, &scan);
    if (err == OK)
        ws_supply_scan(inner, need, scan.found, scan.count, scan.more);
    return err;
}

enum err trial_supply(struct journal *j, struct workspace *ws, struct workspace *inner)
{
    enum err missing = OK;
    for (uint32_t i = 0; i < inner->need_count; i++) {
        const struct ws_need need = inner->needs[i];
        enum err err = need.type == WS_NEED_OBJECT ? supply_object(j, ws, inner, need.key)
                       : need.type == WS_NEED_PAGES
                           ? supply_pages(j, ws, missing ? NULL : inner, &need)
                           : supply_range(ws, inner, &need);
        if (err != OK && err != ERR_NEED)
            return err;
        missing = err ? err : missing;
    }
    if (missing == OK)
        ws_clear_needs(inner);
    return missing;
}

struct nested {
    struct journal *j;
    struct workspace *ws;
    enum err (*operation)(void *ctx);
    void *ctx;
};

static enum err operate_nested(void *ctx, struct workspace *inner)
{
    const struct nested *nested = ctx;
    ws_reset(inner);
    return nested->operation(nested->ctx);
}

static enum err supply_nested(void *ctx, struct workspace *inner)
{
    const struct nested *nested = ctx;
    return trial_supply(nested->j, nested->ws, inner);
}

/* It has no budget of its own: all that it reads passes through `ws`. */
enum err trial_execute(struct journal *j, struct workspace *ws, struct workspace *inner,
                       enum err (*operation)(void *ctx), void *ctx)
{
    struct nested nested = {j, ws, operation, ctx};
    struct ws_execution run = {
        .operation = operate_nested, .supply = supply_nested, .ctx = &nested};
    return execution_run(&run, inner);
}

/* --- the trial --- */

/* What POSIX calls an error says that it cannot happen any more (AP6). */
static bool is_impossible(enum err err)
{
    return err >= ERR_NOENT && err <= ERR_TXTBSY;
}

/* No update of another author that is known here, and is not in `past`, has an earlier time. Those
 * that are forgotten are in the past of all that may still be replayed (LZ5). */
static uint64_t unseen_from(const struct journal *j, const struct past *past, struct stamp id)
{
    const struct past *known = &j->plan.past;
    uint64_t from = id.time;
    for (uint32_t i = 0, at = 0; i < known->count; i++) {
        while (at < past->count && past->last[at].node < known->last[i].node)
            at++;
        bool some = at < past->count && past->last[at].node == known->last[i].node;
        uint64_t had =
            some && past->last[at].time > past->floor ? past->last[at].time : past->floor;
        if (known->last[i].node != id.node && had < known->last[i].time && had < from)
            from = had;
    }
    return from;
}

static struct apart apart_of(struct journal *j, const struct apart_change *change, struct stamp id)
{
    return (struct apart){.versions = change->versions != NULL,
                          .ws = &j->lab,
                          .volume = j->options.volume,
                          .order = id.time,
                          .cause = id,
                          .unseen_from = change->past ? unseen_from(j, change->past, id) : 0,
                          .trimmed = change->past ? 0 : UINT64_MAX}; /* AP9 */
}

static enum err replay_with(const struct apart *apart, const struct apart_change *change,
                            struct apart_outcome *out)
{
    enum err err = apart_replay(apart, change, out);
    if (!is_impossible(err))
        return err;
    *out = (struct apart_outcome){.fate = APART_IMPOSSIBLE};
    return OK;
}

static enum err replay(struct journal *j, const struct apart_change *change, struct stamp id,
                       struct apart_outcome *out)
{
    struct apart apart = apart_of(j, change, id);
    return replay_with(&apart, change, out);
}

static bool is_worth_telling(enum apart_fate fate)
{
    return fate == APART_BESIDE || fate == APART_OVERRULED || fate == APART_IMPOSSIBLE ||
           fate == APART_FORBIDDEN || fate == APART_ANEW || fate == APART_COMBINED;
}

/* As replica/reconcile/take.c does it for machines that return. */
static void tell_people(struct journal *j, const struct apart_change *change, struct stamp id,
                        const struct apart_outcome *outcome)
{
    const struct fs_op *op = &change->op;
    bool beside = outcome->fate == APART_BESIDE || outcome->fate == APART_SPARED ||
                  (outcome->fate == APART_ANEW && outcome->ino);
    bool names = op->code != FS_WRITE && op->code != FS_SETATTR && op->code != FS_LINK &&
                 op->code != FS_SETXATTR && op->code != FS_REMOVEXATTR;
    uint64_t ino = beside ? outcome->ino : change->subject ? change->subject : op->ino;
    struct trace told = {.when = change->when,
                         .order = change->when.time, /* no ancestor is known */
                         .ino = ino,
                         .dir = beside  ? outcome->dir
                                : names ? op->ino
                                        : op->ino2,
                         .name = beside  ? outcome->name
                                 : names ? op->name
                                         : op->name2,
                         .fate = outcome->fate,
                         .other = outcome->other,
                         .asker = rule_is_asked(op) ? op->cred.uid + 1 : 0};
    uint64_t hash = checksum64(&id.time, sizeof id.time, id.node);
    trace_put(&j->lab, 0, TRACE_TOLD | (hash & TRACE_HASH), &told);
}

/* FS_NAME_COPY */
static void list_copy(struct journal *j, const struct apart_change *change, struct stamp id,
                      const struct apart_outcome *outcome)
{
    const struct fs_op *op = &change->op;
    bool renames = op->code == FS_RENAME;
    if ((renames || op->code == FS_MKDIR) && (op->flags & FS_NAME_COPY) &&
        outcome->fate == APART_DONE)
        tell_people(j, change, id,
                    &(struct apart_outcome){.fate = APART_BESIDE,
                                            .ino = change->subject,
                                            .dir = renames ? op->ino2 : op->ino,
                                            .name = renames ? op->name2 : op->name});
}

/* LZ6. Else the client's next write at the second replica would conflict with its own last one. */
static enum err try_repeat(struct journal *j, const struct update *update,
                           const struct apart_change *change)
{
    struct apart apart = apart_of(j, change, update->id);
    apart.client = update_client(&update->call);
    return apart_repeat(&apart, change);
}

/* The next step of the update's task; without one, the update itself, which may ask for one. */
static enum err try_versions(struct journal *j, struct workspace *ws, uint32_t at,
                             const struct apart_change *change, struct trial *out)
{
    const struct record *record = j->records[at];
    struct apart apart = apart_of(j, change, record->id);
    apart.task = &out->task;
    apart.client = out->client;
    if (j->plan.stepping.seq == record->seq)
        out->task = j->plan.stepping.task;
    enum err err = out->task.kind ? OK : replay_with(&apart, change, &out->outcome);
    if (err == OK && !out->task.kind)
        list_copy(j, change, record->id, &out->outcome);
    if (err != OK || !out->task.kind)
        return err;
    out->outcome = (struct apart_outcome){.waits = true};
    return view_step(j, ws, at, &apart, change);
}

static enum err read_change(struct journal *j, struct workspace *ws, const struct record *record,
                            struct update *update, struct apart_change *out)
{
    struct blob blob = {.body = record->plan.body};
    bool spares_copy = record->plan.fresh && blob.body.len > BLOCK_SIZE;
    enum err err = spares_copy ? OK : blob_get(j, ws, blob_key(BLOB_UPDATE, record->seq), &blob);
    if (err != OK)
        return err;
    if (update_unpack(blob.body, &ws->arena, update) != OK ||
        (!update_only_orders(update) && !bundle_is(update->change) &&
         ruled_decode(update->change, &ws->arena, out) != OK))
        return ERR_CORRUPT;
    out->past = &update->past;
    if (out->versions && out->op.code == FS_WRITE)
        out->op.owner = &j->lent;
    return OK;
}

struct recall {
    uint32_t at; /* the update's place */
    struct called called;
    bool again;
};

/* LZ6. again: the call has taken effect before. What it made there is what it would make here;
 * where that is not known any more, the rules find out whether it is the same. */
static enum err look_at_call(struct journal *j, struct workspace *ws, const struct update *update,
                             const struct apart_change *change, struct recall *out)
{
    struct object_version version;
    uint64_t made = 0, makes = change->op.new_ino;
    enum err err = ws_get(&j->lab, called_key(&update->call), &version);
    if (err != OK || !called_before(&version, &update->call, &out->called))
        return err;
    if (!makes && out->called.call.serial > update->call.serial)
        return call_has_twin(j, ws, out->at, update, &out->again);
    if (makes)
        made = called_made(&out->called, &update->call);
    out->again = !makes || made;
    if (!made || made == makes)
        return OK;
    struct trace alias = {
        .when = change->when, .order = update->id.time, .ino = made, .other = update->id};
    trace_put(&j->lab, makes, TRACE_ALIAS, &alias);
    return OK;
}

static void note_call(struct journal *j, const struct update *update,
                      const struct apart_change *change, struct called *called)
{
    if (called->call.serial >= update->call.serial)
        return;
    called->call = update->call;
    called->reply = update->reply;
    if (change->op.new_ino)
        called_makes(called, update->call.serial, change->op.new_ino);
    ws_put(&j->lab, called_key(&update->call), called_encode(called, &j->lab.arena));
}

struct object_key told_key(const struct fs_op *op)
{
    return trace_key(0, TRACE_TOLD | (dismissal_decode(op).conflict_key & TRACE_HASH));
}

/* Under the file's number, so that a repeated salvage lists it once. */
static void list_kept(struct journal *j, const struct apart_change *change,
                      const struct kept_notice *kept)
{
    const struct trace told = {.when = change->when,
                               .order = change->when.time,
                               .ino = kept->ino,
                               .dir = kept->dir,
                               .name = kept->name,
                               .fate = APART_KEPT};
    uint64_t hash = checksum64(&kept->ino, sizeof kept->ino, APART_KEPT);
    trace_put(&j->lab, 0, TRACE_TOLD | (hash & TRACE_HASH), &told);
}

/* Likewise. It names the salvage's node, in the form of an author. */
static void list_unmade(struct journal *j, const struct apart_change *change,
                        const struct unmade_notice *unmade)
{
    const struct trace told = {.when = {change->when.time, unmade->node << 16},
                               .order = change->when.time,
                               .ino = unmade->ino,
                               .dir = unmade->dir,
                               .name = unmade->name,
                               .fate = unmade->fate};
    const uint64_t about[] = {unmade->ino, unmade->node, unmade->fate};
    const uint64_t hash =
        checksum64(unmade->name.data, unmade->name.len, checksum64(about, sizeof about, 0));
    trace_put(&j->lab, 0, TRACE_TOLD | (hash & TRACE_HASH), &told);
}

/* As version_reroute of reconcile/versions.h. */
static void reroute(struct journal *j, const struct apart_change *change,
                    const struct reroute_notice *notice)
{
    const struct trace trace = {.when = change->when,
                                .order = notice->head.time,
                                .ino = notice->to,
                                .dir = notice->unshared,
                                .other = notice->head};
    trace_put(&j->lab, notice->from, TRACE_REROUTED | notice->head.node, &trace);
    if (notice->replaces)
        trace_put(
            &j->lab, notice->from, TRACE_SUCCESSOR,
            &(struct trace){.when = change->when, .order = notice->head.time, .ino = notice->to});
}

static enum err try_forgetting(struct journal *j, struct stamp id,
                               const struct apart_change *change, struct apart_outcome *out)
{
    const struct fs_op *op = &change->op;
    struct kept_notice kept;
    struct unmade_notice unmade;
    struct reroute_notice rerouted;
    struct copy_notice copied;
    struct object_version version;
    struct expiry_notice expiry;
    *out = (struct apart_outcome){.fate = APART_DONE};
    if (kept_notice_decode(op, &kept))
        list_kept(j, change, &kept);
    if (unmade_notice_decode(op, &unmade))
        list_unmade(j, change, &unmade);
    if (reroute_notice_decode(op, &rerouted))
        reroute(j, change, &rerouted);
    if (copy_notice_decode(op, &copied))
        inode_clock_note_copy(&j->lab, &copied, change->when, id);
    if (is_salvage_notice(op))
        return OK;
    if (expiry_notice_decode(op, &expiry))
        return removed_forget(&j->lab, &expiry);
    enum err err = ws_get(&j->lab, told_key(op), &version);
    if (err != OK)
        return err;
    *out = (struct apart_outcome){.fate = version.present ? APART_DONE : APART_NOTHING};
    if (version.present)
        ws_delete(&j->lab, told_key(op));
    return OK;
}

/* In j->lab. */
static enum err try_change(struct journal *j, struct workspace *ws, uint32_t at,
                           const struct apart_change *change, struct apart_outcome *out)
{
    const struct record *record = j->records[at];
    if (is_forgetting(&change->op))
        return try_forgetting(j, record->id, change, out);
    if (rule_is_asked(&change->op))
        return ruled_try(j, change, record->id, out);
    enum err err = replay(j, change, record->id, out);
    if (err != OK || out->fate != APART_WHOLE)
        return err;
    struct whole about = {at, out->ino, change, out->other, WHOLE_MOST};
    struct apart_change all;
    err = whole_contents(j, ws, &about, &all);
    return err == OK ? replay(j, &all, record->id, out) : err;
}

/* --- a transaction: all that it has done, or nothing --- */

struct attempt {
    uint32_t at;
    const struct update *update;
    bool aside;
    uint64_t room; /* aside: for files that are copied whole; all has to fit into one record */
};

/* It is undone. What it wrote goes into a directory of its author's, as that of a machine that was
 * away for too long (AP9). */
static enum err keep_aside(struct journal *j, struct workspace *ws, struct attempt *attempt,
                           struct apart_change *change, struct apart_outcome *out)
{
    uint32_t at = attempt->at;
    struct stamp id = j->records[at]->id;
    const struct past *past = change->past;
    change->past = NULL;
    change->versions = NULL;
    enum err err = replay(j, change, id, out);
    if (err != OK || out->fate != APART_WHOLE)
        return err;
    struct apart_change all;
    change->past = past;
    struct whole about = {at, change->op.ino, change, STAMP_ZERO, attempt->room};
    err = whole_contents(j, ws, &about, &all);
    all.past = NULL;
    if (change->contents->size <= attempt->room)
        attempt->room -= change->contents->size;
    return err == OK ? replay(j, &all, id, out) : err;
}

static bool is_done(enum apart_fate fate)
{
    return fate == APART_DONE || fate == APART_NOTHING;
}

static enum err try_all(struct journal *j, struct workspace *ws, struct attempt *attempt,
                        struct apart_outcome *out)
{
    struct apart_change change, told = {.when.time = 0};
    struct apart_outcome one;
    struct bundle bundle;
    bool aside = attempt->aside;
    if (bundle_decode(attempt->update->change, &ws->arena, &bundle) != OK)
        return ERR_CORRUPT;
    *out = (struct apart_outcome){.fate = aside ? APART_UNDONE : APART_DONE};
    for (uint32_t i = 0; i < bundle.count && (aside || is_done(out->fate)); i++) {
        if (change_decode(bundle.changes[i], &ws->arena, &change) != OK)
            return ERR_CORRUPT;
        change.past = &attempt->update->past;
        enum err err = aside ? keep_aside(j, ws, attempt, &change, &one)
                             : try_change(j, ws, attempt->at, &change, &one);
        if (err != OK)
            return err;
        if (i == 0 || one.fate == APART_ASIDE)
            told = change;
        if (aside ? one.fate == APART_ASIDE : !is_done(one.fate))
            *out = one;
    }
    if (out->fate == APART_ASIDE)
        out->fate = APART_SPARED;
    if (aside && bundle.count)
        tell_people(j, &told, j->records[attempt->at]->id, out);
    return OK;
}

static enum err try_bundle(struct journal *j, struct workspace *ws, uint32_t at,
                           const struct update *update, struct apart_outcome *out)
{
    uint64_t room = j->options.most_bytes / 3; /* 1 MiB, on all machines alike */
    struct attempt attempt = {at, update, j->records[at]->deed->goes, room};
    uint64_t mark = ws_mark(&j->lab);
    enum err err = try_all(j, ws, &attempt, out);
    if (err != OK || attempt.aside || is_done(out->fate))
        return err;
    ws_rollback(&j->lab, mark); /* some of it cannot happen any more */
    attempt.aside = true;
    return try_all(j, ws, &attempt, out);
}

struct trying {
    struct journal *j;
    struct workspace *ws;
    uint32_t at;
    struct trial *out;
};

static enum err try_update(void *ctx)
{
    const struct trying *trying = ctx;
    struct journal *j = trying->j;
    struct workspace *ws = trying->ws;
    struct trial *out = trying->out;
    const uint32_t at = trying->at;
    const struct record *record = j->records[at];
    struct apart_change change = {.when.time = 0};
    struct update update;
    struct recall recall = {.at = at};
    *out = (struct trial){.outcome.fate = APART_NOTHING};
    enum err err = read_change(j, ws, record, &update, &change);
    if (err == OK && update.call.session)
        err = look_at_call(j, ws, &update, &change, &recall);
    bool several = err == OK && bundle_is(update.change);
    out->client = err == OK ? update_client(&update.call) : 0;
    if (err == OK && recall.again && change.versions && change.op.code == FS_WRITE)
        err = try_repeat(j, &update, &change);
    else if (several && !recall.again)
        err = try_bundle(j, ws, at, &update, &out->outcome);
    else if (err == OK && !recall.again && change.versions)
        err = try_versions(j, ws, at, &change, out);
    else if (err == OK && !recall.again && !update_only_orders(&update))
        err = try_change(j, ws, at, &change, &out->outcome);
    if (err == OK)
        err = recent_refresh(&j->lab);
    if (err != OK)
        return err;
    INVARIANT(out->outcome.fate != APART_WHOLE);
    if (update.call.session && !recall.again && !out->outcome.waits)
        note_call(j, &update, &change, &recall.called);
    if (is_worth_telling(out->outcome.fate) && !out->outcome.listed)
        tell_people(j, &change, record->id, &out->outcome);
    out->writes = ws_write_set(&j->lab);
    out->touches = touches_of(&j->lab, &out->writes);
    if (several && record->deed->goes)
        verdict_set_aside(&out->touches);
    return OK;
}

enum err trial_run(struct journal *j, struct workspace *ws, uint32_t at, struct trial *out)
{
    return trial_execute(j, ws, &j->lab, try_update, &(struct trying){j, ws, at, out});
}
