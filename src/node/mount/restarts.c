/* SPDX-License-Identifier: MIT
 *
 * restarts.c: see restarts.h. A planned restart is a crash at a good moment, so both use the same
 * recovery.
 */
#include <errno.h>
#include <fcntl.h>
#include <poll.h>
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "core/base/assert.h"
#include "core/client/journal/restart.h"
#include "io/control/refusal.h"
#include "io/control/schema.h"
#include "io/json.h"
#include "node/mount/mounting_private.h"

#define TRIM_NS    UINT64_C(1000000000)
#define LOOK_NS    UINT64_C(2000000)
#define INTERIM_NS UINT64_C(1000000000) /* a restart that takes longer waits for the volume */
#define FOLLOW_NS  UINT64_C(2000000000)
#define DRAIN_NS   UINT64_C(300000000)

struct handover {
    struct env_timer timer;
    struct mounting *mounting;
    struct control_peer *peer; /* NULL: the mount restarts by itself */
    uint64_t until_ns;
    bool force;
    char program[PATH_MAX];
    pid_t beside; /* see keeper_hand_over */
};

/* --- starting --- */

static void severed(void *ctx)
{
    keeper_dismiss(ctx);
}

static void note_error(struct restarts *restarts, int error)
{
    if (error && error != restarts->error)
        journal_error("the mount will not survive a crash of its process, because its keeper "
                      "cannot start: %s",
                      strerror(error));
    restarts->error = error;
}

static void inherit(struct restarts *restarts, struct keeper *keeper)
{
    const struct keeper_notes *notes = keeper_notes(keeper);
    sigset_t none;
    sigemptyset(&none);
    pthread_sigmask(SIG_SETMASK, &none, NULL);
    if (notes->cause == KEEPER_PLANNED)
        journal("restart %u: the mount's process is replaced", notes->restarts);
    else
        journal_error("restart %u: the mount's process %s", notes->restarts,
                      notes->cause == KEEPER_KILLED ? "was killed" : "has crashed");
    restarts->keeper = keeper;
    restarts->keeping.ledger =
        ledger_open(fcntl(keeper_file(keeper, KEPT_LEDGER), F_DUPFD_CLOEXEC, 0));
    if (restarts->keeping.ledger)
        return;
    journal_error("cannot read the mount's state: %s", strerror(errno));
    keeper_fail(keeper);
}

static void create(struct mounting *mounting)
{
    struct restarts *restarts = &mounting->restarts;
    restarts->keeping.ledger = ledger_new();
    restarts->keeper = restarts->keeping.ledger ? keeper_new() : NULL;
    if (!restarts->keeper) {
        note_error(restarts, errno);
        return;
    }
    struct keeper_notes *notes = keeper_notes(restarts->keeper);
    snprintf(notes->home, sizeof notes->home, "%s", mounting->options->home);
    snprintf(notes->dir, sizeof notes->dir, "%s", mounting->options->dir);
    snprintf(notes->id, sizeof notes->id, "%s", mounting->entry.id);
    notes->at_ns = mounting->options->at_ns;
}

void restarts_begin(struct mounting *mounting)
{
    struct restarts *restarts = &mounting->restarts;
    if (mounting->options->inherited)
        inherit(restarts, mounting->options->inherited);
    else
        create(mounting);
    if (!restarts->keeper)
        return;
    restarts->keeping.device = keeper_file(restarts->keeper, KEPT_DEVICE);
    restarts->keeping.lifeline = keeper_file(restarts->keeper, KEPT_LIFELINE);
    restarts->keeping.severed = severed;
    restarts->keeping.ctx = restarts->keeper;
}

static void expect(void *ctx, const uint64_t *uniques, uint32_t count)
{
    remote_expect(ctx, uniques, count);
}

static void lose(void *ctx, const struct lock *lock)
{
    remote_lose_lock(ctx, lock);
}

/* Without the page cache the kernel keeps names for milliseconds only. */
static uint64_t longest_lease(const struct contract *contract)
{
    const uint64_t usual = contract_timing(contract).failover / 2;
    return !contract->page_cache ? 0 : contract->lease_ns > usual ? contract->lease_ns : usual;
}

static void resume(struct mounting *mounting)
{
    struct remote *remote = mounting->connection.stack.remote;
    const struct mount_resumption how = {
        .same_session = remote_is_resumed(remote),
        .faulted = keeper_notes(mounting->restarts.keeper)->cause == KEEPER_FAULTED,
        .leases_end_ns = mounting->started_ns + longest_lease(&mounting->connection.contract),
        .expect = expect,
        .lose = lose,
        .ctx = remote};
    edition_files_inherit(&mounting->edition_files, mounting->connection.stack.editions);
    remote_each_lock(remote, mount_inherit_lock, mounting->mount);
    mount_resume(mounting->mount, &how);
    interim_free(mounting->restarts.keeping.interim);
    mounting->restarts.keeping.interim = NULL;
}

void restarts_mounted(struct mounting *mounting)
{
    struct restarts *restarts = &mounting->restarts;
    struct keeper *keeper = restarts->keeper;
    if (!keeper)
        return;
    struct volume_id *volume = keeper_volume(keeper);
    memcpy(volume->name, mounting->connection.volume, sizeof volume->name);
    record_uuid_print(mounting->connection.uuid, volume->uuid);
    if (mounting->options->inherited)
        resume(mounting);
    else
        keeper_hold(keeper, KEPT_CONTROL, control_listener(mounting->control));
    keeper_hold(keeper, KEPT_JOURNAL, mounting->journal.lock);
    keeper_hold(keeper, KEPT_DEVICE, mount_device(mounting->mount));
    keeper_hold(keeper, KEPT_LEDGER, ledger_descriptor(restarts->keeping.ledger));
    note_error(restarts, keeper_tend(keeper));
}

bool restarts_pending(const struct mounting *mounting)
{
    return mounting->options->inherited && !mounting->ready;
}

static void serve_interim(struct mount_keeping *keeping)
{
    if (!keeping->interim)
        keeping->interim = interim_new(keeping->device, keeping->ledger);
    interim_serve(keeping->interim);
}

static void follow_contract(struct mounting *mounting, uint64_t now);

void restarts_tick(struct mounting *mounting, uint64_t now)
{
    struct restarts *restarts = &mounting->restarts;
    struct pollfd device = {.fd = restarts->keeping.device};
    if (restarts_pending(mounting) && mounting->waits_for[0] && poll(&device, 1, 0) > 0) {
        journal("%s was unmounted by another program", mounting->options->dir);
        mounting_stop(mounting);
    } else if (restarts_pending(mounting) && now - mounting->started_ns > INTERIM_NS) {
        serve_interim(&restarts->keeping);
    }
    if (!restarts->keeper || !mounting->mount)
        return;
    note_error(restarts, keeper_tend(restarts->keeper));
    follow_contract(mounting, now);
    if (now - restarts->trimmed_ns < TRIM_NS)
        return;
    restarts->trimmed_ns = now;
    mount_trim(mounting->mount);
}

void restarts_report(struct mounting *mounting, json_t *status)
{
    struct keeper *keeper = mounting->restarts.keeper;
    json_object_set_new(status, "keeper", json_integer(keeper ? keeper_pid(keeper) : 0));
    json_object_set_new(status, "restarts",
                        json_integer(keeper ? keeper_notes(keeper)->restarts : 0));
    json_object_set_new(status, "crashes",
                        json_integer(keeper ? keeper_notes(keeper)->crashes : 0));
}

/* --- a planned restart --- */

static bool is_drained(const struct mounting *mounting)
{
    struct mount_status status;
    mount_status(mounting->mount, &status);
    return !status.oldest_ns && !remote_owes(mounting->connection.stack.remote);
}

/* Without a journal the session ends with the process. */
static bool needs_session(const struct mounting *mounting)
{
    const struct connection *connection = &mounting->connection;
    if (!connection->events.journal || mounting->journal.region.size)
        return false;
    return mount_has_lockers(mounting->mount) ||
           (mounting->restarts.handover && !is_drained(mounting));
}

/* NULL: nothing speaks against it now. */
static json_t *objection(struct mounting *mounting, bool force)
{
    struct restarts *restarts = &mounting->restarts;
    if (!mounting->ready || mounting->stopping || mounting->leaving)
        return refusal_new(ERR_BUSY, "it is being mounted or unmounted.");
    if (restarts->keeper)
        note_error(restarts, keeper_tend(restarts->keeper));
    if (!restarts->keeper || !keeper_pid(restarts->keeper))
        return refusal_new(ERR_NOTSUP, "it has no keeper (%s). Unmount it, and mount it again.",
                           strerror(restarts->error));
    if (force)
        return NULL;
    if (!copy_host_alone(mounting) && connection_stalled(&mounting->connection))
        return refusal_new(ERR_UNREACHABLE, "its volume is unreachable, and the new process would "
                                            "wait for it. Try again later, or use --force.");
    if (!copy_host_alone(mounting) && mounting->connection.deletion.deleted)
        return refusal_new(ERR_NO_VOLUME, "%s. The new process would wait for the volume.",
                           mounting->connection.deletion.trouble);
    if (needs_session(mounting))
        return refusal_new(
            ERR_BUSY, "programs hold locks or wait for calls, and it has no journal (the home is "
                      "full). Try again later; with --force they get errors.");
    const uint32_t fragile = mount_fragile_files(mounting->mount);
    if (fragile)
        return refusal_new(ERR_BUSY,
                           "open files have unpublished changes, or show an earlier version (%u). "
                           "Close them first; with --force their programs get errors.",
                           fragile);
    return NULL;
}

static void call_off(struct mounting *mounting, json_t *refusal)
{
    struct handover *handover = mounting->restarts.handover;
    struct env *env = mounting->connection.env;
    env->ops->timer_stop(env, &handover->timer);
    if (handover->peer)
        control_finish_json(handover->peer, refusal);
    else
        json_decref(refusal);
    free(handover);
    mounting->restarts.handover = NULL;
    if (mounting->mount)
        mount_hold_requests(mounting->mount, false);
}

static void look(struct env_timer *timer)
{
    struct handover *handover = OWNER(timer, struct handover, timer);
    struct mounting *mounting = handover->mounting;
    struct env *env = mounting->connection.env;
    if (!mounting->leaving && !is_drained(mounting) &&
        env->ops->mono_ns(env) < handover->until_ns) {
        env->ops->timer_start(env, timer, LOOK_NS);
        return;
    }
    json_t *refusal = objection(mounting, handover->force);
    if (!refusal)
        keeper_hand_over(mounting->restarts.keeper, handover->program, handover->beside);
    call_off(mounting, refusal);
}

static bool may_run(const char *program, pid_t beside)
{
    char path[PATH_MAX + 32];
    snprintf(path, sizeof path, "/proc/%d/root%s", (int)beside, program);
    return access(beside ? path : program, X_OK) == 0;
}

static json_t *check(struct mounting *mounting, const json_t *request)
{
    const char *program = json_get_string(request, "program");
    if (mounting->restarts.handover)
        return refusal_new(ERR_BUSY, "it is being restarted already.");
    if (json_integer_value(json_object_get(request, "layout")) != LEDGER_LAYOUT)
        return refusal_new(ERR_NOTSUP, "this release cannot take over from the one that runs. "
                                       "Unmount it, and mount it again.");
    const size_t length = strlen(mounting->options->dir);
    const bool inside =
        strncmp(program, mounting->options->dir, length) == 0 && program[length] == '/';
    if (program[0] != '/' || inside ||
        !may_run(program, (pid_t)json_get_integer(request, "namespace")))
        return refusal_new(ERR_ACCES,
                           "its process cannot run %.200s. Install the program outside the mount, "
                           "where the mount's user can run it.",
                           program);
    return objection(mounting, json_get_true(request, "force"));
}

static struct handover *begin_handover(struct mounting *mounting, const char *program)
{
    struct env *env = mounting->connection.env;
    struct handover *handover = mounting->restarts.handover = zalloc(sizeof *handover);
    handover->timer.fire = look;
    handover->mounting = mounting;
    handover->until_ns = env->ops->mono_ns(env) + DRAIN_NS;
    snprintf(handover->program, sizeof handover->program, "%s", program);
    mount_hold_requests(mounting->mount, true);
    env->ops->timer_start(env, &handover->timer, 0);
    return handover;
}

void restarts_request(struct mounting *mounting, struct control_peer *peer, const json_t *request)
{
    json_t *refusal = check(mounting, request);
    if (refusal || schema_is_dry_run(request)) {
        control_finish_json(peer, refusal ? refusal : json_pack("{s:b}", "ok", 1));
        return;
    }
    struct handover *handover = begin_handover(mounting, json_get_string(request, "program"));
    handover->peer = peer;
    handover->beside = (pid_t)json_get_integer(request, "namespace");
    handover->force = json_get_true(request, "force");
}

/* A process builds its layers from the contract once, so the next one has to build them anew. */
static void follow_contract(struct mounting *mounting, uint64_t now)
{
    struct restarts *restarts = &mounting->restarts;
    const struct connection *connection = &mounting->connection;
    char settings[CLIENT_SETTINGS_MAX];
    if (restarts->handover || now < restarts->follow_ns || !connection->is_outdated)
        return;
    restarts->follow_ns = now + FOLLOW_NS;
    json_auto_t *refusal = objection(mounting, false);
    if (refusal || !copy_host_remember(mounting))
        return;
    journal("the contract has changed, so the mount's process restarts with %s",
            contract_client_settings(&connection->contract, settings));
    begin_handover(mounting, KEEPER_SELF);
}

/* --- ending --- */

void restarts_stop(struct mounting *mounting)
{
    INVARIANT(mounting->stopping);
    if (mounting->restarts.handover)
        call_off(mounting, objection(mounting, false));
    keeper_dismiss(mounting->restarts.keeper);
    if (restarts_pending(mounting))
        (void)mount_clear_stale(mounting->options->dir);
}

void restarts_free(struct mounting *mounting)
{
    keeper_free(mounting->restarts.keeper);
    interim_free(mounting->restarts.keeping.interim);
    ledger_free(mounting->restarts.keeping.ledger);
}
