/* SPDX-License-Identifier: MIT
 *
 * copy_host.c: see copy_host.h for the law. What it tells of itself is in copy_report.c.
 */
#include "node/mount/copy_host.h"

#include <poll.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "core/base/assert.h"
#include "core/client/offline/hoard_read.h"
#include "core/contract/traits.h"
#include "core/store/start.h"
#include "core/store/write_out.h"
#include "io/control/refusal.h"
#include "io/json.h"
#include "node/mount/copy_part.h"
#include "node/mount/mounting_private.h"

#define MS       UINT64_C(1000000)
#define LOCK_MS  20u /* between two tries to have the copy from a mount that ends */
#define LOCKS_MS 10000u
#define LOOK_NS  (5 * MS)
#define LEAVE_NS (10000 * MS) /* programs that wait for locks keep a copy from being given up */
#define ASK_MS   5000u
/* Who is silent for longer is out of reach. */
#define UNHEARD_NS (500 * MS)

static struct mounting *owner_of(struct copy_host *host)
{
    return OWNER(host, struct mounting, copy);
}

static uint64_t mono_now(const struct mounting *mounting)
{
    return mounting->connection.env->ops->mono_ns(mounting->connection.env);
}

static void answer(struct copy_host *host, json_t *json)
{
    if (host->peer)
        control_finish_json(host->peer, json);
    else
        json_decref(json);
    host->peer = NULL;
}

static void note_trouble(struct copy_host *host, const char *text)
{
    snprintf(host->trouble, sizeof host->trouble, "%s", text);
    journal_error("%s", text);
}

/* --- as an executor --- */

static struct copy_host *host_of(const struct executor *executor)
{
    return (struct copy_host *)(uintptr_t)executor;
}

/* CO1 */
static bool asks_agent(const struct copy_host *host)
{
    return host->agent && host->state == COPY_OPEN;
}

static struct executor *side_of(struct copy_host *host)
{
    return asks_agent(host) ? apart_executor(host->agent)
                            : connection_executor(&owner_of(host)->connection);
}

static void agent_answered(struct request *request)
{
    struct copy_host *host = request_pop(request);
    host->under_way--;
    request->done(request);
}

static bool ask_agent(struct copy_host *host, struct request *request, bool syncs)
{
    struct executor *to = apart_executor(host->agent);
    request_push(request, host, agent_answered);
    host->under_way++;
    if (!(syncs ? to->ops->sync(to, request) : hoard_execute(host->agent, request)))
        return false;
    request_pop(request);
    host->under_way--;
    return true;
}

static bool execute(struct executor *executor, struct request *request)
{
    struct copy_host *host = host_of(executor);
    struct executor *to = side_of(host);
    if (!asks_agent(host)) /* they reclaim there by themselves */
        return request->op.code == FS_RECLAIM || to->ops->execute(to, request);
    copy_looked_note(host, &request->op);
    return copy_part_tells(host, request) || ask_agent(host, request, false);
}

static bool make_durable(struct executor *executor, struct request *request)
{
    struct copy_host *host = host_of(executor);
    struct executor *to = side_of(host);
    if (!asks_agent(host))
        return to->ops->sync(to, request);
    if (owner_of(host)->stopping)
        apart_last(host->agent);
    return ask_agent(host, request, true);
}

static bool has_room(const struct executor *executor)
{
    struct executor *to = side_of(host_of(executor));
    return to->ops->has_room(to);
}

static void on_room(struct executor *executor, void (*room)(void *ctx), void *ctx)
{
    struct executor *to = side_of(host_of(executor));
    to->ops->on_room(to, room, ctx);
}

static uint64_t new_ino(struct executor *executor)
{
    struct executor *to = side_of(host_of(executor));
    return to->ops->new_ino(to);
}

/* Whoever has the request: the agent hands on to the session. */
static void cancel(struct executor *executor, struct request *request)
{
    struct copy_host *host = host_of(executor);
    struct executor *to = host->agent ? apart_executor(host->agent) : side_of(host);
    if (to->ops->cancel)
        to->ops->cancel(to, request);
}

static bool lock_lost(const struct executor *executor, const struct lock *lock)
{
    const struct executor *to = side_of(host_of(executor));
    return to->ops->lock_lost && to->ops->lock_lost(to, lock);
}

static const struct executor_ops host_ops = {
    .execute = execute,
    .sync = make_durable,
    .has_room = has_room,
    .on_room = on_room,
    .new_ino = new_ino,
    .cancel = cancel,
    .lock_lost = lock_lost,
};

/* Why this machine can have no copy, in a sentence; NULL: it can. */
static const char *unfit(const struct mounting *mounting)
{
    const struct connection *connection = &mounting->connection;
    if (connection->guest)
        return "this machine is a guest of the cell, and guests cannot hoard.";
    if (connection->restricted)
        return "this machine is restricted to its grants, and a hoard could not be withdrawn with "
               "them. Only a client that is trusted with all volumes can hoard.";
    if (connection->judged)
        return "this machine is bound to one user, and a hoard has the files of all users. Only "
               "a client that is trusted with those can hoard.";
    return NULL;
}

struct executor *copy_host_executor(struct mounting *mounting)
{
    if (unfit(mounting) || mounting->connection.stack.editions)
        return connection_executor(&mounting->connection);
    mounting->copy.executor = (struct executor){.ops = &host_ops};
    return &mounting->copy.executor;
}

/* --- jobs --- */

static void work(struct mounting *mounting, void (*run)(struct env_job *job),
                 void (*done)(struct env_job *job))
{
    struct copy_host *host = &mounting->copy;
    INVARIANT(!host->works);
    host->job = (struct env_job){.run = run, .done = done};
    host->works = true;
    host->err = OK;
    host->error.text[0] = 0;
    mounting->connection.env->ops->submit(mounting->connection.env, &host->job);
}

static struct copy_host *worked(struct env_job *job)
{
    struct copy_host *host = OWNER(job, struct copy_host, job);
    host->works = false;
    if (host->store) /* the job has loaded it */
        store_start(host->store);
    return host;
}

/* --- the copy and the cell --- */

static void void_caches(struct mounting *mounting)
{
    if (mounting->agent && mounting->mount)
        mount_recall_all(mounting->mount);
}

static void say_turn(struct copy_host *host, enum apart_state state)
{
    struct apart_status status;
    const struct remote *remote = owner_of(host)->connection.stack.remote;
    apart_status(host->agent, &status);
    if (state == APART_ALONE)
        journal("%s: programs continue offline, on this machine's hoard",
                remote_unheard(remote) < UNHEARD_NS
                    ? "the volume refuses changes that were already acknowledged here"
                    : "the volume is unreachable");
    else if (state == APART_RETURNING)
        journal("the volume is reachable again: reintegrating %llu changes",
                (unsigned long long)status.tentative);
    else if (state == APART_TOGETHER)
        journal("reintegration is complete. To list the conflicts: pactfs conflict list %s",
                host->home.known ? json_get_string(host->home.known, "name") : "VOLUME");
    if (status.lost_locks)
        journal_error("%u locks that programs had taken offline are lost: other clients hold them",
                      status.lost_locks);
}

static void turned(void *ctx, enum apart_state state)
{
    struct mounting *mounting = ctx;
    struct copy_host *host = &mounting->copy;
    bool other = (state == APART_TOGETHER) != (host->side == APART_TOGETHER); /* CO2 */
    host->side = state;
    say_turn(host, state);
    if (other)
        void_caches(mounting);
}

static void say(void *ctx, const char *line)
{
    (void)ctx;
    journal_debug("copy: %s", line);
}

static void leave(struct copy_host *host, uint64_t until_ns);

static void broke(void *ctx, enum err err)
{
    struct mounting *mounting = ctx;
    struct copy_host *host = &mounting->copy;
    const char *name = mounting->connection.volume;
    char text[sizeof host->trouble];
    bool needed = host->side != APART_TOGETHER;
    if (host->trouble[0])
        return;
    snprintf(text, sizeof text, "the hoard of '%s', in %.300s, has failed: %s. %s%s", name,
             host->home.path, err_text(err),
             needed
                 ? "Programs get errors. Repair the disk, then unmount and mount the volume again"
                 : "It is not used any more. To start again: pactfs hoard delete ",
             needed ? "" : name);
    note_trouble(host, err == ERR_FORKED ? copy_home_say_forked(&host->home, needed, text) : text);
    if (!needed && host->state == COPY_OPEN)
        leave(host, 0);
}

static void attach(struct mounting *mounting)
{
    struct copy_host *host = &mounting->copy;
    struct connection *connection = &mounting->connection;
    char name[RECORD_NAME_MAX] = "";
    struct follower_part part = copy_part_of(host->home.known);
    bool partial = store_identity(host->store)->format == FORMAT_PARTIAL;
    if (connection->file->self[0])
        memcpy(name, connection->file->self, sizeof name);
    else
        gethostname(name, sizeof name - 1);
    store_allow_write_out(host->store);
    stack_attach_hoard(&connection->stack,
                       &(struct hoard_options){.net = connection->net,
                                               .store = host->store,
                                               .part = partial ? &part : NULL,
                                               .contract = &connection->contract,
                                               .name = name,
                                               .turned = turned,
                                               .failed = broke,
                                               .say = say});
    copy_part_free(&part);
    host->follower = connection->stack.follower;
    host->agent = connection->stack.offline;
    copy_looked_begin(host);
    struct apart_status status;
    apart_status(host->agent, &status);
    host->side = status.state;
    if (status.state != APART_TOGETHER)
        journal("the hoard has %llu changes to reintegrate", (unsigned long long)status.tentative);
}

void copy_host_attach(struct mounting *mounting)
{
    if (mounting->copy.state == COPY_OPEN && !mounting->copy.agent)
        attach(mounting);
}

bool copy_host_alone(const struct mounting *mounting)
{
    return mounting->copy.agent && mounting->copy.side != APART_TOGETHER;
}

bool copy_host_forked(const struct copy_host *host)
{
    struct apart_status status = {0};
    if (host->agent)
        apart_status(host->agent, &status);
    return status.err == ERR_FORKED || copy_home_forked(&host->home);
}

/* The lost history may return, as from quarantine: then the copy follows the primary again. */
static void note_fork(struct copy_host *host)
{
    struct apart_status status;
    struct follower_status copy;
    struct store_error error = {""};
    apart_status(host->agent, &status);
    follower_status(host->follower, &copy);
    const bool forked = status.err == ERR_FORKED;
    const bool follows = copy.whole && copy.follows && stamp_compare(copy.last, copy.primary) == 0;
    if ((forked || follows) && copy_home_set_forked(&host->home, forked, &error) != OK)
        journal_error("%s", error.text);
}

/* --- when the mount starts --- */

/* One that was unmounted just now may still write back. */
static enum err lock_soon(struct copy_host *host, const char *dir)
{
    enum err err = copy_home_lock(&host->home, dir, &host->error);
    for (uint32_t ms = 0; err == ERR_LOCKED && ms < LOCKS_MS; ms += LOCK_MS) {
        if (__atomic_load_n(&host->hurry, __ATOMIC_RELAXED))
            break;
        poll(NULL, 0, LOCK_MS);
        err = copy_home_lock(&host->home, dir, &host->error);
    }
    return err;
}

static void open_copy(struct env_job *job)
{
    struct copy_host *host = OWNER(job, struct copy_host, job);
    const struct mounting *mounting = owner_of(host);
    host->err = lock_soon(host, mounting->options->dir);
    host->settled = copy_home_settled(&host->home);
    if (host->err == OK)
        host->err = copy_home_use(&host->home, &host->error);
    if (host->err == OK)
        host->err =
            copy_home_open(&host->home, mounting->connection.env, &host->store, &host->error);
}

static void end_closing(struct copy_host *host);

/* CO3 */
static void cannot_open(struct copy_host *host)
{
    struct mounting *mounting = owner_of(host);
    const char *name = mounting->connection.volume;
    struct store_error *error = &mounting->connection.error;
    if (host->err == ERR_LOCKED)
        *error = host->error;
    else
        snprintf(error->text, sizeof error->text,
                 "the hoard of '%.64s' cannot be used: %.220s It may have changes that the cell "
                 "lacks. To discard it: pactfs hoard delete --force %.64s",
                 name, host->error.text[0] ? host->error.text : err_text(host->err), name);
    copy_home_free(&host->home);
    host->state = COPY_NONE;
    mounting_fail(mounting);
}

static void opened(struct env_job *job)
{
    struct copy_host *host = worked(job);
    struct mounting *mounting = owner_of(host);
    if (host->next) {
        host->state = host->store ? COPY_OPEN : COPY_NONE;
        end_closing(host);
        return;
    }
    if (host->err != OK) {
        cannot_open(host);
        return;
    }
    host->state = COPY_OPEN;
    mounting->connection.known = host->home.known;
    if (!mounting->stopping && connection_begin(&mounting->connection) != OK)
        mounting_fail(mounting);
}

bool copy_host_find(struct mounting *mounting)
{
    const struct connection *connection = &mounting->connection;
    return !mounting->options->transaction && !mounting->options->at_ns && !unfit(mounting) &&
           connection->certificate &&
           copy_home_find(connection->home, forward_volume(connection), &mounting->copy.home);
}

void copy_host_begin(struct mounting *mounting)
{
    mounting->copy.state = COPY_OPENING;
    work(mounting, open_copy, opened);
}

/* --- taking --- */

static void not_taken(struct copy_host *host, enum err code, const char *why)
{
    host->asks = false;
    host->state = COPY_NONE;
    json_decref(host->paths);
    host->paths = NULL;
    answer(host, json_refusal(code, why));
}

static void make_copy(struct env_job *job)
{
    struct copy_host *host = OWNER(job, struct copy_host, job);
    const struct mounting *mounting = owner_of(host);
    struct env *env = mounting->connection.env;
    struct copy_home_new new = {.env = env,
                                .home = mounting->connection.home,
                                .mount = mounting->options->dir,
                                .known = host->told,
                                .identity = &host->identity};
    host->settled = true; /* as long as it is not used */
    host->err = copy_home_make(&new, &host->home, &host->error);
    if (host->err == OK)
        host->err = copy_home_open(&host->home, env, &host->store, &host->error);
}

static void made(struct env_job *job)
{
    struct copy_host *host = worked(job);
    struct mounting *mounting = owner_of(host);
    json_decref(host->told);
    json_decref(host->paths);
    host->told = host->paths = NULL;
    host->state = host->err == OK ? COPY_OPEN : COPY_NONE;
    if (host->next) {
        end_closing(host);
        return;
    }
    if (host->err != OK) {
        copy_home_free(&host->home);
        not_taken(host, host->err, host->error.text[0] ? host->error.text : err_text(host->err));
        return;
    }
    attach(mounting);
    journal("this machine hoards the volume in %s", host->home.path);
    answer(host, json_pack("{s:b, s:s}", "ok", 1, "home", host->home.path));
}

/* What the stores of all copies of the volume have in common. */
static bool take_identity(struct copy_host *host, const json_t *told)
{
    const json_t *apart = json_object_get(told, "apart");
    const char *salt = json_get_string(apart, "salt"), *uuid = json_get_string(told, "uuid");
    char *end = NULL;
    host->identity = (struct store_identity){.created = json_get_integer(apart, "created")};
    if (salt)
        host->identity.salt = strtoull(salt, &end, 16);
    return salt && uuid && !*end && record_uuid(uuid, host->identity.uuid);
}

static void told(struct connection *connection, const json_t *answered)
{
    struct mounting *mounting = OWNER(connection, struct mounting, connection);
    struct copy_host *host = &mounting->copy;
    const char *name = connection->volume, *error = json_get_string(answered, "error");
    struct store_error why;
    if (host->next || host->state != COPY_TAKING)
        return;
    if (!json_get_true(answered, "ok") || !location_take(connection, answered)) {
        not_taken(host, json_get_true(answered, "ok") ? ERR_DECODE : refusal_code(answered),
                  error ? error : "no node of the cell is reachable to copy from.");
        return;
    }
    if (!take_identity(host, answered)) {
        const char *obstacle = json_get_string(answered, "hoard_obstacle");
        if (obstacle)
            err_say(&why, ERR_CONTRACT, "%s", obstacle);
        else if (contract_offers(&connection->contract, FEATURE_OFFLINE, name, &why) == OK)
            err_say(&why, ERR_CONTRACT,
                    "the contract of '%s' does not let machines hoard it. Change it with: pactfs "
                    "volume set %s offline=yes",
                    name, name);
        not_taken(host, ERR_CONTRACT, why.text);
        return;
    }
    host->told = json_deep_copy(answered);
    if (host->paths)
        json_object_set(host->told, "paths", host->paths);
    work(mounting, make_copy, made);
}

static void ask_cell(struct mounting *mounting)
{
    char uuid[33];
    mounting->copy.asks = false;
    record_uuid_print(mounting->connection.uuid, uuid);
    location_ask(&mounting->connection,
                 json_pack("{s:s, s:s}", "request", "resolve", "volume", uuid), ASK_MS, told);
}

/* Of mount(8): words between commas. */
static bool is_read_only(const char *flags)
{
    const char *at = flags ? strstr(flags, "ro") : NULL;
    while (at && ((at > flags && at[-1] != ',') || (at[2] && at[2] != ',')))
        at = strstr(at + 1, "ro");
    return at != NULL;
}

/* NULL: the volume can be hoarded now. */
static json_t *take_refusal(struct mounting *mounting, const json_t *paths)
{
    const char *why = unfit(mounting);
    if (!mounting->ready || mounting->stopping)
        return json_refusal(ERR_BUSY,
                            "the volume is being mounted or unmounted; try again shortly.");
    if (why)
        return json_refusal(ERR_NOTSUP, why);
    if (is_read_only(mounting->options->flags))
        return json_refusal(ERR_READ_ONLY,
                            "it is mounted read-only. Mount it without the option ro.");
    if (mounting->connection.stack.editions)
        return json_refusal(ERR_CONTRACT,
                            "a hoard does not support session semantics (share = session).");
    if (mounting->copy.state != COPY_NONE && mounting->copy.state != COPY_OPEN)
        return json_refusal(ERR_BUSY, "the hoard is being created or removed; try again shortly.");
    if (paths && !copy_part_sound(paths))
        return json_refusal(ERR_INVAL, "these paths are not in the volume.");
    return NULL;
}

void copy_host_take(struct mounting *mounting, struct control_peer *peer, const json_t *paths)
{
    struct copy_host *host = &mounting->copy;
    json_t *refusal = take_refusal(mounting, paths);
    if (refusal) {
        control_finish_json(peer, refusal);
        return;
    }
    if (host->state == COPY_OPEN) {
        copy_part_add(mounting, peer, paths);
        return;
    }
    host->paths = json_deep_copy(paths);
    host->trouble[0] = 0;
    host->peer = peer;
    host->state = COPY_TAKING;
    host->asks = true;
}

void copy_host_drop(struct mounting *mounting, struct control_peer *peer, const json_t *paths)
{
    const struct copy_host *host = &mounting->copy;
    const char *why = NULL;
    if (host->state != COPY_OPEN || !host->agent)
        why = "this mount has no hoard, or it is being created or removed.";
    else if (!follower_has_part(host->follower))
        why = "the whole volume is hoarded. To hoard only a part, remove the hoard first: pactfs "
              "hoard delete VOLUME";
    else if (!copy_part_sound(paths))
        why = "these paths are not in the volume.";
    if (why)
        control_finish_json(peer, json_refusal(host->agent ? ERR_INVAL : ERR_NOENT, why));
    else
        copy_part_drop(mounting, peer, paths);
}

/* --- the end of a copy --- */

static void ended(struct copy_host *host)
{
    struct mounting *mounting = owner_of(host);
    void (*next)(struct mounting * mounting) = host->next;
    struct env *env = mounting->connection.env;
    env->ops->timer_stop(env, &host->timer);
    host->state = COPY_NONE;
    host->next = NULL;
    host->given_up = false;
    answer(host, json_refusal(ERR_UNREACHABLE, "the volume was unmounted."));
    if (next)
        next(mounting);
}

static void remove_copy(struct env_job *job)
{
    struct copy_host *host = OWNER(job, struct copy_host, job);
    host->err = copy_home_remove(&host->home, &host->error);
}

static void removed(struct env_job *job)
{
    struct copy_host *host = worked(job);
    if (host->err == OK)
        journal("the hoard was removed, and its space is free");
    answer(host, host->err == OK ? json_pack("{s:b}", "ok", 1)
                                 : json_refusal(host->err, host->error.text));
    copy_home_free(&host->home);
    ended(host);
}

static void store_closed(void *ctx, enum err err)
{
    struct copy_host *host = ctx;
    struct store_error error = {""};
    host->store = NULL;
    if (err != OK && !host->trouble[0])
        journal_error("the hoard was not closed cleanly, and will be recovered: %s", err_text(err));
    if (host->given_up) {
        work(owner_of(host), remove_copy, removed);
        return;
    }
    if (copy_home_leave(&host->home, host->settled, &error) != OK)
        journal_error("%s", error.text);
    copy_home_free(&host->home);
    ended(host);
}

static void note_position(struct copy_host *host)
{
    struct ancestry ancestry;
    struct store_error error = {""};
    if (copy_home_set_position(&host->home, apart_position(host->agent, &ancestry), &error) != OK)
        journal_error("%s", error.text);
}

/* Nothing is asked of it any more. */
static void close_store(struct copy_host *host)
{
    struct apart_status status;
    apart_status(host->agent, &status);
    note_fork(host);
    note_position(host);
    host->settled = status.state == APART_TOGETHER && !copy_host_forked(host);
    host->home.left = status.tentative;
    if (host->forced && !host->settled) { /* CO2 */
        host->side = APART_TOGETHER;
        void_caches(owner_of(host));
    }
    copy_looked_end(host);
    stack_detach_hoard(&owner_of(host)->connection.stack);
    host->agent = NULL;
    host->follower = NULL;
    host->stopped = false;
    host->state = COPY_CLOSING;
    store_close(host->store, store_closed, host);
}

/* Why it is not given up after all; NULL: it is. */
static const char *needed(const struct copy_host *host, uint64_t now)
{
    if (host->stopped || host->next)
        return NULL;
    if (host->side != APART_TOGETHER && !host->forced)
        return "the volume has just become unreachable, so the hoard is needed.";
    return host->until_ns && now > host->until_ns
               ? "programs on the mount wait for locks; try again when they have them, or have "
                 "ended."
               : NULL;
}

static void look(struct env_timer *timer)
{
    struct copy_host *host = OWNER(timer, struct copy_host, timer);
    struct mounting *mounting = owner_of(host);
    struct env *env = mounting->connection.env;
    const char *why = needed(host, mono_now(mounting));
    if (why) {
        host->given_up = false;
        host->state = COPY_OPEN;
        answer(host, json_refusal(ERR_BUSY, why));
        return;
    }
    host->stopped |= host->under_way == 0;
    if (host->stopped && stack_stop_hoard(&mounting->connection.stack))
        close_store(host);
    else
        env->ops->timer_start(env, &host->timer, LOOK_NS);
}

/* Never from inside what the agent or the follower calls. */
static void leave(struct copy_host *host, uint64_t until_ns)
{
    struct env *env = owner_of(host)->connection.env;
    host->state = COPY_LEAVING;
    host->until_ns = until_ns;
    host->timer.fire = look;
    env->ops->timer_start(env, &host->timer, 0);
}

/* host->next is what follows. */
static void end_closing(struct copy_host *host)
{
    if (host->state == COPY_OPEN && host->agent) {
        leave(host, 0);
    } else if (host->state == COPY_OPEN) {
        host->state = COPY_CLOSING; /* the mount never began: nothing has changed */
        store_close(host->store, store_closed, host);
    } else {
        copy_home_free(&host->home);
        ended(host);
    }
}

void copy_host_close(struct mounting *mounting, void (*next)(struct mounting *mounting))
{
    struct copy_host *host = &mounting->copy;
    host->next = next;
    host->given_up = host->forced = false;
    __atomic_store_n(&host->hurry, true, __ATOMIC_RELAXED);
    if (host->state == COPY_TAKING && !host->works)
        not_taken(host, ERR_UNREACHABLE, "the volume was unmounted.");
    if (!host->works && host->state != COPY_LEAVING && host->state != COPY_CLOSING)
        end_closing(host);
}

void copy_host_give_up(struct mounting *mounting, struct control_peer *peer, bool force)
{
    struct copy_host *host = &mounting->copy;
    struct apart_status status = {0};
    char text[COPY_FORKED_TEXT] = "";
    if (host->agent)
        apart_status(host->agent, &status);
    if (host->state == COPY_NONE && force) /* the command removes the copy that has failed */
        host->trouble[0] = 0;
    if (host->state == COPY_NONE)
        snprintf(text, sizeof text, "this mount has no hoard.");
    else if (host->state != COPY_OPEN || !host->agent || mounting->stopping)
        snprintf(text, sizeof text, "the hoard is being created or removed; try again shortly.");
    else if (copy_host_forked(host) && !force)
        copy_home_say_forked(&host->home, true, text);
    else if (status.state != APART_TOGETHER && !force)
        snprintf(text, sizeof text,
                 "the hoard has %llu changes that the cell lacks. Wait until pactfs status shows "
                 "that they are reintegrated; --dry-run lists them. To discard them: pactfs hoard "
                 "delete --force %s",
                 (unsigned long long)status.tentative, mounting->connection.volume);
    if (text[0]) {
        control_finish_json(peer,
                            json_refusal(host->state == COPY_NONE ? ERR_NOENT : ERR_BUSY, text));
        return;
    }
    host->peer = peer;
    host->given_up = true;
    host->forced = force;
    if (status.err == ERR_FORKED && status.state != APART_TOGETHER)
        mounting_forked(mounting); /* programs leave the hoard's history now */
    leave(host, mono_now(mounting) + LEAVE_NS);
}

/* --- from time to time --- */

static void note_number(struct copy_host *host)
{
    struct apart_status status;
    struct store_error error = {""};
    apart_status(host->agent, &status);
    if (!status.machine || json_get_integer(host->home.known, "machine") == status.machine)
        return;
    json_t *news = json_pack("{s:I}", "machine", (json_int_t)status.machine);
    if (copy_home_learn(&host->home, news, &error) != OK)
        journal_error("%s", error.text);
    json_decref(news);
}

void copy_host_tick(struct mounting *mounting)
{
    struct copy_host *host = &mounting->copy;
    struct connection *connection = &mounting->connection;
    struct store_error error = {""};
    if (host->asks && !connection->question.text)
        ask_cell(mounting);
    if (!host->agent || host->stopped)
        return;
    stack_tick(&connection->stack);
    note_number(host);
    note_fork(host);
    copy_looked_tick(host, false);
    if (connection->told && copy_home_learn(&host->home, connection->told, &error) != OK)
        journal_error("%s", error.text);
}

bool copy_host_remember(struct mounting *mounting)
{
    struct copy_host *host = &mounting->copy;
    const json_t *told = mounting->connection.told;
    struct store_error error = {""};
    return !host->agent || (told && copy_home_learn(&host->home, told, &error) == OK &&
                            copy_home_save(&host->home, &error) == OK);
}
