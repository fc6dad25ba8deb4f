/* SPDX-License-Identifier: MIT
 *
 * home.c: see home.h. Nodes ask each other without messages, after a delay, if the network would
 * let them.
 */
#include "sim/cluster/home.h"

#include <stdlib.h>
#include <string.h>

#include "core/base/assert.h"
#include "core/base/grow.h"
#include "sim/disk.h"

#define MS        UINT64_C(1000000)
#define TICK_NS   (1000 * MS)
#define ANSWER_NS (2 * MS)
#define COPY_NS   (20 * MS)
#define FLAG      "/fenced" /* its byte is the cause */

#define HELLOS_LOST 5u   /* in a row, one at each tick */
#define STREAM      397u /* of random numbers; no machine has this number */

static void say(void *ctx, const char *line)
{
    const struct sim_home *home = ctx;
    if (line[0])
        home->env->ops->log(home->env, line);
}

static bool reaches(const struct sim_home *home, const struct sim_home *other)
{
    struct sim *sim = home->homes->run->sim;
    return other->guard && !sim_crashed(other->env) && !sim_paused(other->env) &&
           !sim_net_is_cut(sim, home->number, other->number) &&
           !sim_net_is_cut(sim, other->number, home->number);
}

/* --- what is on a disk, and in the registry --- */

struct incarnation_id home_registered(const struct sim_homes *homes, uint32_t number)
{
    char key[REGISTRY_KEY_MAX + 1];
    struct bytes value = {NULL, 0};
    uint64_t revision;
    sim_registry_peek(homes->registry, record_key_number(key, "incarnation", number), &value,
                      &revision);
    return incarnation_decode(value);
}

struct incarnation_home home_on_disk(const struct sim_disk *disk)
{
    uint8_t bytes[INCARNATION_HOME_BYTES];
    size_t len = sim_disk_peek(disk, "/" INCARNATION_FILE, 0, bytes, sizeof bytes);
    return incarnation_home_decode((struct bytes){bytes, len});
}

static enum fence_cause kept_fence(const struct sim_disk *disk)
{
    uint8_t cause = FENCE_NONE;
    sim_disk_peek(disk, FLAG, 0, &cause, 1);
    return (enum fence_cause)cause;
}

bool home_restarts_fenced(const struct sim_homes *homes, uint32_t number,
                          const struct sim_disk *disk)
{
    const struct incarnation_home home = home_on_disk(disk);
    return kept_fence(disk) != FENCE_NONE ||
           incarnation_outdates(home_registered(homes, number), &home);
}

/* --- the guard's facts and effects --- */

static struct guard_facts look(void *ctx)
{
    struct sim_home *home = ctx;
    const struct sim_homes *homes = home->homes;
    struct guard_facts facts = {.self = home->number,
                                .knows_views = home->knows_view,
                                .knows_volumes = home->knows_volume,
                                .record = &home->record,
                                .contract = homes->contract,
                                .view = homes->charter.number ? &homes->charter : &home->view,
                                .revision = home->revision,
                                .view_revision = home->view_revision,
                                .sound = true,
                                .gone = home->knows_volume && !home->revision,
                                .may_have_lost = true,
                                .contents = home->contents,
                                .examined = true};
    homes->ops->look(home, &facts);
    return facts;
}

static void enter(void *ctx, void (*run)(void *argument), void *argument)
{
    (void)ctx; /* there are no threads */
    run(argument);
}

static void recall(void *ctx)
{
    (void)ctx;
}

static void answer_due(struct env_timer *timer)
{
    struct home_question *asked = OWNER(timer, struct home_question, timer);
    struct guard_question *question = asked->question;
    const struct sim_homes *homes = asked->home->homes;
    const struct sim_home *other = homes->of[question->node - homes->first];
    uint8_t bytes[LINEAGE_BYTES];
    asked->question = NULL;
    guard_answered(question, reaches(asked->home, other) ? guard_answer(other->guard, bytes)
                                                         : (struct bytes){NULL, 0});
}

static bool ask(void *ctx, struct guard_question *question)
{
    struct sim_home *home = ctx;
    uint32_t index = question->node - home->homes->first;
    if (index >= home->homes->count) /* of a view from another cell */
        return false;
    struct home_question *asked = &home->questions[index];
    INVARIANT(!asked->question);
    *asked = (struct home_question){{.fire = answer_due}, home, question};
    home->env->ops->timer_start(home->env, &asked->timer, ANSWER_NS);
    return true;
}

static void quarantine(struct sim_home *home)
{
    struct sim_homes *homes = home->homes;
    homes->quarantine = grow(homes->quarantine, homes->quarantined, &homes->quarantine_room,
                             sizeof *homes->quarantine);
    homes->quarantine[homes->quarantined++] =
        (struct quarantined_disk){sim_disk_clone(homes->ops->disk(home)), home->number};
    say(home, "its replica is in quarantine");
}

static void copied(struct env_timer *timer)
{
    struct sim_home *home = OWNER(timer, struct sim_home, preserving);
    bool current = guard_copy_is_current(home->guard);
    if (current)
        quarantine(home);
    guard_preserved(home->guard, current ? OK : ERR_AGAIN, "");
}

static void preserve(void *ctx, enum preserve_cause cause)
{
    struct sim_home *home = ctx;
    if (cause == PRESERVE_WITNESS && !home->homes->may_be_outdated)
        run_broken(home->homes->run, "current",
                   "a witness reports a loss, but no home went back in time");
    home->env->ops->timer_start(home->env, &home->preserving, COPY_NS);
}

static bool keep_fenced(void *ctx, enum fence_cause cause)
{
    const struct sim_home *home = ctx;
    struct env *env = home->env;
    struct env_file *file;
    uint8_t byte = (uint8_t)cause;
    if (cause != FENCE_NONE && !home->homes->may_be_outdated)
        run_broken(home->homes->run, "current", "a home that never went back in time is fenced");
    if (env->ops->file_open(env, FLAG, ENV_CREATE_OR_OPEN, &file) != OK)
        return false;
    bool kept = env->ops->file_write(file, 0, &(struct env_iov){&byte, 1}, 1) == OK &&
                env->ops->file_sync(file) == OK && env->ops->dir_sync(env, "/") == OK;
    env->ops->file_close(file);
    return kept;
}

static void restart(void *ctx)
{
    struct sim_home *home = ctx;
    home->homes->ops->restart(home);
}

static const struct guard_ops guard_ops = {.look = look,
                                           .enter = enter,
                                           .recall = recall,
                                           .ask = ask,
                                           .preserve = preserve,
                                           .keep_fenced = keep_fenced,
                                           .restart = restart,
                                           .say = say,
                                           .trouble = say};

/* --- the incarnation's --- */

static bool has_member(const struct sim_homes *homes, uint32_t number)
{
    return homes->have_members && number - homes->first < HOMES_MEMBERS;
}

static struct incarnation_cell look_at_cell(void *ctx)
{
    const struct sim_home *home = ctx;
    const struct sim_homes *homes = home->homes;
    struct incarnation_cell cell = {.nodes = homes->count,
                                    .has_member = has_member(homes, home->number)};
    for (uint32_t i = 0; i < homes->count && has_member(homes, homes->first + i); i++) {
        const bool is_own = homes->first + i == home->number;
        const bool connected = is_own || reaches(home, homes->of[i]);
        cell.members++;
        cell.connected += connected;
        cell.met += is_own || (connected && home->hellos[i].answered);
    }
    return cell;
}

/* As node/cell/machines/hello.h. A hello is lost if it was sent before the connection stood, so
 * each node of a pair may have to repeat its own. */
static void send_hello(struct sim_home *home, const struct sim_home *other)
{
    struct sim_homes *homes = home->homes;
    const uint32_t index = other->number - homes->first;
    struct home_hello *hello = &home->hellos[index];
    if (!reaches(home, other))
        *hello = (struct home_hello){.answered = false};
    if (!reaches(home, other) || hello->answered)
        return;
    if (hello->lost < HELLOS_LOST && chance_below(&homes->chance, 2)) {
        hello->lost++;
        return;
    }
    const struct incarnation_home theirs = incarnation_home(other->incarnation);
    hello->answered = true;
    incarnation_hear(home->incarnation, other->saved[home->number - homes->first]);
    if (has_member(homes, other->number))
        incarnation_meet_member(home->incarnation, &theirs, home->saved[index]);
}

static void forget_hellos(struct sim_home *home)
{
    memset(home->hellos, 0, sizeof home->hellos);
    for (uint32_t i = 0; i < home->homes->count; i++)
        home->homes->of[i]->hellos[home->number - home->homes->first] =
            (struct home_hello){.answered = false};
}

/* --- the registry --- */

static void volume_changed(struct registry_watch *watch, const struct registry_item *item)
{
    struct sim_home *home = watch->ctx;
    struct arena arena;
    home->revision = item->value.data ? item->revision : 0;
    if (!item->value.data)
        return;
    arena_init(&arena);
    INVARIANT(record_decode_volume(item->value, &arena, &home->record) == OK);
    home->record.contract = home->homes->record.contract;
    arena_free(&arena);
}

static void view_changed(struct registry_watch *watch, const struct registry_item *item)
{
    struct sim_home *home = watch->ctx;
    home->view = (struct view){.number = 0};
    home->view_revision = item->value.data ? item->revision : 0;
    INVARIANT(!item->value.data || record_decode_view(item->value, &home->view) == OK);
    guard_follow(home->guard);
}

static void watch_lost(struct registry_watch *watch)
{
    struct sim_home *home = watch->ctx;
    *(watch == &home->view_watch ? &home->knows_view : &home->knows_volume) = false;
}

static void watch_caught_up(struct registry_watch *watch)
{
    struct sim_home *home = watch->ctx;
    *(watch == &home->view_watch ? &home->knows_view : &home->knows_volume) = true;
}

static void begin_watch(struct sim_home *home, struct registry_watch *watch, const char *key)
{
    *watch = (struct registry_watch){.prefix = key,
                                     .changed =
                                         watch == &home->view_watch ? view_changed : volume_changed,
                                     .lost = watch_lost,
                                     .caught_up = watch_caught_up,
                                     .ctx = home};
    home->registry->ops->watch(home->registry, watch);
}

/* --- a process --- */

static void tick(struct env_timer *timer)
{
    struct sim_home *home = OWNER(timer, struct sim_home, tick);
    struct sim_homes *homes = home->homes;
    home->env->ops->timer_start(home->env, timer, TICK_NS);
    for (uint32_t i = 0; i < homes->count; i++)
        if (homes->first + i != home->number)
            send_hello(home, homes->of[i]);
    for (uint32_t i = 0; i < homes->count; i++)
        home->saved[i] = home_registered(homes, homes->first + i);
    enum replica_fate fate = guard_tick(home->guard);
    struct guard_facts facts = look(home);
    if (fate == REPLICA_SUPERSEDED || fate == REPLICA_UNKNOWN)
        quarantine(home);
    if (fate != REPLICA_STAYS)
        homes->ops->dispose(home);
    else if (facts.state == REPLICA_CLOSED && replica_is_to_open(&facts))
        homes->ops->restart(home);
    else if (facts.state == REPLICA_OPEN && !replica_is_wanted(&facts))
        homes->ops->close(home);
}

struct rm_guard *home_start(struct sim_home *home, struct env *env, struct store *store)
{
    struct sim_homes *homes = home->homes;
    const uint8_t *uuid = homes->record.identity.uuid;
    INVARIANT(!home->guard);
    home->env = env;
    home->registry = sim_registry_open(homes->registry, env, home->number);
    home->record = homes->record;
    home->view = (struct view){.number = 0};
    home->revision = home->view_revision = 0;
    home->knows_view = home->knows_volume = false;
    forget_hellos(home);
    home->contents = CONTENTS_UNKNOWN;
    home->incarnation = incarnation_new(&(struct incarnation_options){.env = env,
                                                                      .registry = home->registry,
                                                                      .node = home->number,
                                                                      .home = "",
                                                                      .look = look_at_cell,
                                                                      .say = say,
                                                                      .ctx = home});
    home->guard = guard_new(&(struct guard_options){.ops = &guard_ops,
                                                    .ctx = home,
                                                    .env = env,
                                                    .registry = home->registry,
                                                    .incarnation = home->incarnation,
                                                    .lineage = &home->lineage,
                                                    .node_name = "this node",
                                                    .fenced = kept_fence(homes->ops->disk(home))});
    begin_watch(home, &home->volume_watch, record_key_uuid(home->volume_key, "volume", uuid));
    begin_watch(home, &home->view_watch, record_key_uuid(home->view_key, "view", uuid));
    home->preserving.fire = copied;
    home->tick.fire = tick;
    env->ops->timer_start(env, &home->tick, 0);
    return guard_attach(home->guard, store);
}

void home_closes(struct sim_home *home, const struct replica_manager *manager, struct store *store)
{
    home->contents = replica_contents(manager, store);
    guard_reset(home->guard);
}

void home_bury(struct sim_home *home)
{
    if (!home->guard)
        return;
    const struct env_ops *ops = home->env->ops;
    ops->timer_stop(home->env, &home->tick);
    ops->timer_stop(home->env, &home->preserving);
    for (uint32_t i = 0; i < GROUP_MAX; i++) {
        ops->timer_stop(home->env, &home->questions[i].timer);
        home->questions[i].question = NULL;
    }
    home->registry->ops->unwatch(home->registry, &home->volume_watch);
    home->registry->ops->unwatch(home->registry, &home->view_watch);
    guard_free(home->guard);
    incarnation_stop(home->incarnation);
    incarnation_free(home->incarnation);
    home->guard = NULL;
}

void home_lose_store(struct sim_home *home)
{
    struct sim_disk *disk = home->homes->ops->disk(home);
    uint8_t bytes[INCARNATION_HOME_BYTES];
    const size_t len = sim_disk_peek(disk, "/" INCARNATION_FILE, 0, bytes, sizeof bytes);
    sim_disk_lose(disk);
    if (len)
        disk_put(disk, INCARNATION_FILE, (struct bytes){bytes, len});
}

/* --- all of them --- */

void homes_assign(struct sim_homes *homes, uint32_t without)
{
    struct record_volume record = homes->record;
    char key[REGISTRY_KEY_MAX + 1];
    struct arena arena;
    record.replica_count = 0;
    for (uint32_t i = 0; i < homes->count; i++)
        if (homes->first + i != without)
            record.replicas[record.replica_count++] = homes->first + i;
    arena_init(&arena);
    sim_registry_set(homes->registry, record_key_uuid(key, "volume", record.identity.uuid),
                     record_encode_volume(&record, &arena));
    arena_free(&arena);
}

void homes_begin(struct sim_homes *homes, const struct store_identity *identity)
{
    homes->chance = run_stream(homes->run, STREAM);
    homes->record = (struct record_volume){.name = "volume",
                                           .identity = *identity,
                                           .contract = bytes_from("strong"),
                                           .replica_count = homes->count};
    for (uint32_t i = 0; i < homes->count; i++) {
        homes->record.replicas[i] = homes->first + i;
        *homes->of[i] = (struct sim_home){.homes = homes, .number = homes->first + i};
    }
    homes_assign(homes, 0);
}

void homes_end(struct sim_homes *homes)
{
    for (uint32_t i = 0; i < homes->quarantined; i++)
        sim_disk_free(homes->quarantine[i].disk);
    free(homes->quarantine);
}
