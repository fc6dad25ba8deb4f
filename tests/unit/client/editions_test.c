/* SPDX-License-Identifier: MIT
 *
 * editions_test.c: programs on two machines open, read, write and close one file, in random order,
 * over a volume that answers when it likes, calls leases back, and forgets its transactions.
 *
 * The file holds one number; its version is its time of modification. What programs see is held
 * against the law of editions.c: E1 to E3, E7, and P2 of publish.c for conflict = abort. Each
 * program has a machine of its own, but for one run, which looks for what never ends.
 */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>

#include <cmocka.h>

#include "core/base/chance.h"
#include "core/client/transaction/editions.h"

#define INO      7u
#define MACHINES 2u
#define PROGRAMS 4u
#define TXNS     256u
#define SESSIONS 400u

struct txn {
    uint64_t id, value, version, base;
    bool lives, changed;
};

struct machine {
    struct executor inner; /* first */
    struct world *world;
    struct editions *editions;
    bool leased, asked; /* asked: for it, and has not given it back */
};

/* A request on its way: there, and back. */
struct way {
    struct way *next;
    struct request *request;
    struct machine *machine;
    bool answered;
};

struct program {
    struct machine *machine;
    struct edition *edition;
    struct request request;
    struct publishing publishing;
    uint64_t opened_after; /* the version that was there when the opening began */
    uint64_t seen, wrote;  /* 0: nothing */
    uint64_t into;
    uint32_t steps;
    bool busy, ends;
};

struct world {
    struct env env; /* first */
    struct chance chance;
    struct machine machines[MACHINES];
    struct program programs[PROGRAMS];
    struct way *ways;
    struct env_timer *timers[MACHINES];
    struct txn txns[TXNS];
    uint64_t value, version, values;
    uint32_t sessions, published, conflicts, lost;
    bool alone;  /* each program has its machine */
    bool faults; /* transactions are forgotten */
};

/* --- the world --- */

static uint64_t now(struct env *env)
{
    return ((struct world *)(void *)env)->version;
}

static uint64_t random_bits(struct env *env)
{
    return chance_next(&((struct world *)(void *)env)->chance);
}

static void timer_start(struct env *env, struct env_timer *timer, uint64_t after_ns)
{
    struct world *w = (struct world *)(void *)env;
    (void)after_ns;
    for (uint32_t i = 0; i < MACHINES; i++)
        if (!w->timers[i]) {
            w->timers[i] = timer;
            return;
        }
    fail();
}

static void timer_stop(struct env *env, struct env_timer *timer)
{
    struct world *w = (struct world *)(void *)env;
    for (uint32_t i = 0; i < MACHINES; i++)
        if (w->timers[i] == timer)
            w->timers[i] = NULL;
}

static const struct env_ops world_ops = {.wall_ns = now,
                                         .mono_ns = now,
                                         .random = random_bits,
                                         .timer_start = timer_start,
                                         .timer_stop = timer_stop};

/* --- the volume --- */

static struct txn *find(struct world *w, uint64_t id)
{
    for (uint32_t i = 0; i < TXNS; i++)
        if (w->txns[i].lives && w->txns[i].id == id)
            return &w->txns[i];
    return NULL;
}

static void tell(struct request *request, uint64_t value, uint64_t version)
{
    request->result.attr = (struct fs_attr){.ino = INO,
                                            .size = 8,
                                            .nlink = 1,
                                            .mode = S_IFREG | 0644,
                                            .mtime = (int64_t)version,
                                            .ctime = (int64_t)version};
    if (request->op.code == FS_READ)
        memcpy(request->into, &value, sizeof value);
}

static void forgotten(void *ctx, uint64_t token)
{
    struct machine *machine = ctx;
    (void)token;
    machine->leased = machine->asked = false;
}

/* Others, and the one that commits, are asked for their leases first; but for a single change of
 * `own`. */
static bool waits(struct world *w, const struct machine *own)
{
    static const uint64_t inos[] = {INO};
    bool waits = false;
    for (uint32_t i = 0; i < MACHINES; i++) {
        struct machine *machine = &w->machines[i];
        if (machine == own)
            continue;
        if (machine->leased && !machine->asked) {
            machine->asked = true;
            editions_recalled(machine->editions,
                              &(struct editions_asked){
                                  .inos = inos, .count = 1, .done = forgotten, .ctx = machine});
        }
        waits |= machine->leased;
    }
    return waits;
}

static enum err in_txn(struct world *w, struct txn *t, struct request *request)
{
    const struct fs_op *op = &request->op;
    if (op->code == FS_ROLLBACK || !t) {
        if (t)
            t->lives = false;
        return op->code == FS_ROLLBACK ? OK : ERR_SNAPSHOT_GONE;
    }
    if (op->code == FS_WRITE) {
        memcpy(&t->value, op->value.data, sizeof t->value);
        t->version = ++w->version;
        t->changed = true;
    } else if (op->code == FS_COMMIT) {
        if (t->base != w->values)
            return ERR_ABORTED;
        w->value = t->value;
        w->values = t->version;
        t->lives = false;
        return OK;
    }
    tell(request, t->value, t->version);
    return OK;
}

/* False: it has to wait. */
static bool carry_out(struct way *way)
{
    struct world *w = way->machine->world;
    struct request *request = way->request;
    struct txn *t = find(w, request->op.txn);
    if (request->op.code == FS_COMMIT && t && waits(w, NULL))
        return false;
    if (request->op.code == FS_SETATTR && !t && waits(w, way->machine))
        return false;
    if (request->op.code == FS_BEGIN) {
        struct txn *fresh = w->txns;
        while (fresh->lives)
            fresh++;
        *fresh = (struct txn){request->op.txn, w->value, w->values, w->values, true, false};
        request->err = OK;
    } else if (request->op.txn) {
        request->err = in_txn(w, t, request);
    } else {
        if (request->op.code == FS_SETATTR)
            w->values = ++w->version;
        else
            assert_true(fs_only_reads(&request->op));
        tell(request, w->value, w->values);
        request->err = OK;
        way->machine->leased |= !way->machine->asked && chance_below(&w->chance, 4) > 0;
    }
    return true;
}

static bool take(struct executor *executor, struct request *request)
{
    struct machine *machine = (struct machine *)(void *)executor;
    struct way *way = malloc(sizeof *way), **at = &machine->world->ways;
    assert_non_null(way);
    *way = (struct way){.request = request, .machine = machine};
    while (*at && chance_below(&machine->world->chance, 3))
        at = &(*at)->next;
    way->next = *at;
    *at = way;
    return false;
}

static const struct executor_ops volume_ops = {.execute = take};

/* One request comes a step further. */
static void move(struct world *w)
{
    struct way **at = &w->ways;
    while (*at && (*at)->next && chance_coin(&w->chance))
        at = &(*at)->next;
    struct way *way = *at;
    if (!way)
        return;
    if (!way->answered) {
        way->answered = carry_out(way);
        return;
    }
    *at = way->next;
    struct request *request = way->request;
    request->keep_ns = !request->op.txn && way->machine->leased && !way->machine->asked &&
                       request->result.attr.mtime == (int64_t)w->values;
    free(way);
    request->done(request);
}

/* --- programs --- */

/* A request that opens a file asks one thing after another without beginning anew. */
static void ask(struct program *p, enum fs_code code, void (*done)(struct request *request))
{
    request_end(&p->request);
    if (!p->edition)
        request_begin(&p->request);
    p->request.op = (struct fs_op){.code = code, .ino = INO, .length = 8};
    p->request.into = (uint8_t *)&p->into;
    if (code == FS_WRITE)
        p->request.op.value = (struct bytes){(const uint8_t *)&p->wrote, sizeof p->wrote};
    p->request.edition = p->edition;
    p->request.by_name = code == FS_SETATTR;
    p->request.done = done;
    p->request.ctx = p;
    p->busy = true;
    struct executor *executor = editions_executor(p->machine->editions);
    if (executor->ops->execute(executor, &p->request))
        done(&p->request);
}

static void leave(struct program *p)
{
    edition_close(p->edition);
    p->edition = NULL;
    p->busy = false;
    p->machine->world->sessions++;
}

static void published(struct publishing *publishing, enum err err)
{
    struct program *p = OWNER(publishing, struct program, publishing);
    struct world *w = p->machine->world;
    bool fails = err == ERR_ABORTED || err == ERR_SNAPSHOT_GONE;
    assert_true(err == OK || fails);
    w->conflicts += fails && p->wrote;
    w->published += err == OK && p->wrote;
    leave(p);
}

static void acted(struct request *request)
{
    struct program *p = request->ctx;
    struct world *w = p->machine->world;
    uint64_t value = 0;
    p->busy = false;
    if (request->err != OK) {
        assert_int_equal(request->err, ERR_SNAPSHOT_GONE);
        w->lost++;
        p->steps = 0;
        return;
    }
    if (request->op.code != FS_READ || !w->alone)
        return;
    memcpy(&value, request->into, sizeof value);
    if (p->wrote)
        assert_int_equal(value, p->wrote);
    else if (p->seen)
        assert_int_equal(value, p->seen);                                             /* E1 */
    assert_true(p->wrote || (uint64_t)request->result.attr.mtime >= p->opened_after); /* E2 */
    p->seen = value;
}

static void opened(struct request *request)
{
    struct program *p = request->ctx;
    if (request->err == OK) {
        p->busy = false;
        return;
    }
    assert_int_equal(request->err, ERR_SNAPSHOT_GONE);
    leave(p);
}

static void looked(struct request *request)
{
    struct program *p = request->ctx;
    struct fs_attr attr = request->result.attr;
    assert_int_equal(request->err, OK);
    p->edition = edition_open(p->machine->editions, &attr, request->keep_ns > 0);
    p->seen = p->wrote = 0;
    p->steps = chance_below(&p->machine->world->chance, 6);
    ask(p, FS_GETATTR, opened);
}

static void act(struct program *p)
{
    struct world *w = p->machine->world;
    if (p->busy || (!p->edition && w->sessions >= SESSIONS))
        return;
    if (!p->edition) {
        p->opened_after = w->values;
        ask(p, FS_GETATTR, looked);
    } else if (p->steps == 0) {
        p->busy = true;
        p->publishing = (struct publishing){.done = published};
        edition_publish(p->edition, &p->publishing);
    } else if (!w->alone && chance_below(&w->chance, 8) == 0) {
        ask(p, FS_SETATTR, acted); /* utimes(2) */
    } else if (p->steps-- && chance_below(&w->chance, 3)) {
        ask(p, FS_READ, acted);
    } else {
        p->wrote = 1000000 + ++w->version;
        ask(p, FS_WRITE, acted);
    }
}

/* --- runs --- */

static void fire(struct world *w)
{
    struct env_timer *timer = w->timers[chance_below(&w->chance, MACHINES)];
    if (!timer)
        return;
    timer_stop(&w->env, timer);
    timer->fire(timer);
}

static void step(struct world *w, uint32_t programs)
{
    uint32_t what = chance_below(&w->chance, 100);
    if (what < 70)
        move(w);
    else if (what < 97)
        act(&w->programs[chance_below(&w->chance, programs)]);
    else
        fire(w);
    if (w->faults && chance_below(&w->chance, 500) == 0)
        for (uint32_t i = 0; i < TXNS; i++)
            w->txns[i].lives = false;
    for (uint32_t i = 0; i < MACHINES; i++)
        editions_check(w->machines[i].editions);
}

static void drained(void *ctx)
{
    *(bool *)ctx = true;
}

static void run(uint64_t seed, bool alone, bool faults, struct world *w)
{
    uint32_t programs = alone ? MACHINES : PROGRAMS, steps = 0;
    bool over[MACHINES] = {false};
    *w = (struct world){.env.ops = &world_ops,
                        .value = 1,
                        .version = 1,
                        .values = 1,
                        .alone = alone,
                        .faults = faults};
    chance_seed(&w->chance, seed);
    for (uint32_t i = 0; i < MACHINES; i++) {
        struct machine *machine = &w->machines[i];
        *machine = (struct machine){.inner.ops = &volume_ops, .world = w};
        machine->editions = editions_new(
            &(struct editions_options){.env = &w->env, .inner = &machine->inner, .failover_ns = 1});
    }
    for (uint32_t i = 0; i < PROGRAMS; i++)
        w->programs[i].machine = &w->machines[i % MACHINES];
    while (w->sessions < SESSIONS || w->ways) {
        step(w, programs);
        assert_true(++steps < 2000000); /* somebody waits for ever */
    }
    for (uint32_t i = 0; i < programs; i++)
        while (w->programs[i].edition || w->programs[i].busy)
            step(w, programs);
    for (uint32_t i = 0; i < MACHINES; i++)
        editions_drain(w->machines[i].editions, drained, &over[i]);
    while (!over[0] || !over[1])
        move(w);
    while (w->ways)
        move(w);
    for (uint32_t i = 0; i < MACHINES; i++)
        editions_free(w->machines[i].editions);
    for (uint32_t i = 0; i < PROGRAMS; i++)
        request_free(&w->programs[i].request);
}

static void sessions_keep_the_law(void **state)
{
    static struct world w;
    uint32_t published = 0, conflicts = 0;
    (void)state;
    for (uint64_t seed = 1; seed <= 40; seed++) {
        run(seed, true, false, &w);
        assert_int_equal(w.lost, 0);
        published += w.published;
        conflicts += w.conflicts;
    }
    assert_true(published > 1000 && conflicts > 100);
}

static void sessions_outlive_transactions(void **state)
{
    static struct world w;
    (void)state;
    for (uint64_t seed = 1; seed <= 40; seed++)
        run(seed, true, true, &w);
}

static void programs_share_a_machine(void **state)
{
    static struct world w;
    (void)state;
    for (uint64_t seed = 1; seed <= 40; seed++)
        run(seed, false, seed % 2, &w);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(sessions_keep_the_law),
        cmocka_unit_test(sessions_outlive_transactions),
        cmocka_unit_test(programs_share_a_machine),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
