/* SPDX-License-Identifier: MIT
 *
 * rogue.c: a workstation whose root has replaced the client. It knows all inode numbers, sends any
 * operation as any user with any time, claims to have written changes back, and lets requests wait
 * at the replica. For short and long spells it returns no lease, while it goes on making changes.
 */
#include <inttypes.h>
#include <stdlib.h>
#include <string.h>

#include "core/base/assert.h"
#include "core/fs/inode.h"
#include "core/fs/perm.h"
#include "core/replica/clients/bound.h"
#include "core/wire/binding.h"
#include "sim/workstations/private.h"

#define THINK_NS   (12 * MS) /* at most */
#define SLOTS      8u   /* for requests that it wants at once, and so many for those that wait */
#define WAITS_FOR  120u /* changes, at most */
#define MADE       6u   /* inodes that it remembers having made */
#define YEAR_NS    INT64_C(31536000000000000)
#define COUNT(all) ((uint32_t)(sizeof(all) / sizeof *(all)))

struct sent {
    uint64_t serial, new_ino;
    bool is_answered;
};

struct rogue {
    struct workstations *all;
    struct env *env;
    struct net *net;
    struct env_timer timer;
    struct arena in, out;
    uint32_t primary;
    uint64_t view;
    uint64_t opening; /* the serial of its OPEN; 0: it has sent none */
    uint64_t session, epoch, generation, incarnation;
    struct message_numbers loan;
    uint64_t next_ino, last_made, made[MADE];
    uint64_t sequence, serial;
    struct sent sent[2 * SLOTS];
    uint32_t slot, waiting_slot;
    bool withholds, rests;
    uint64_t mood_ends_ns;
    uint64_t accepted, refused, withheld;
};

static struct run *run_of(const struct rogue *r)
{
    return cluster_run(r->all->cluster);
}

static uint32_t below(const struct rogue *r, uint32_t n)
{
    return run_below(run_of(r), n);
}

static void send(struct rogue *r, struct message *m)
{
    memcpy(m->volume, r->all->cluster->identity.uuid, sizeof m->volume);
    m->number = r->view;
    m->session = r->session;
    arena_reset(&r->out);
    const struct bytes data = m->kind == MESSAGE_REQUEST && m->request.op.code == FS_WRITE
                                  ? m->request.op.value
                                  : (struct bytes){};
    m->payload = data;
    (void)wire_send_shared(r->net, r->primary, m, &r->out); /* it is lost, as any may be */
}

/* --- operations --- */

static bool is_directory(enum site site)
{
    return (site_plans[site].mode & FS_TYPE) == FS_DIR;
}

/* Any but the honest workstation's, which is the same user's. */
static enum site any_site(const struct rogue *r)
{
    const enum site site = below(r, SITES);
    return site == SITE_DESK ? SITE_HOME : site;
}

static uint64_t any_inode(const struct rogue *r)
{
    const uint64_t made = r->made[below(r, MADE)];
    return made && !below(r, 3) ? made : r->all->inos[any_site(r)];
}

static uint64_t any_directory(const struct rogue *r)
{
    enum site site = below(r, 2) ? SITE_HOME : any_site(r);
    while (!is_directory(site))
        site = site_plans[site].parent;
    return r->all->inos[site];
}

/* Never "own": the user may remove those files, and the administrator needs them. */
static struct bytes any_name(const struct rogue *r)
{
    static const char *const names[] = {"a", "b", "c", "d", "data", "known", "public", "inner"};
    return bytes_from(names[below(r, below(r, 2) ? 4 : COUNT(names))]);
}

static struct fs_op any_read(const struct rogue *r)
{
    static const enum fs_code codes[] = {FS_READ,      FS_READ,     FS_READ,
                                         FS_LOOKUP,    FS_LOOKUP,   FS_READDIR,
                                         FS_LISTXATTR, FS_GETXATTR, FS_GETATTR};
    struct fs_op op = {.code = codes[below(r, COUNT(codes))], .length = 64};
    op.ino = op.code == FS_LOOKUP || op.code == FS_READDIR ? any_directory(r) : any_inode(r);
    if (op.code == FS_LOOKUP)
        op.name = any_name(r);
    if (op.code == FS_GETXATTR)
        op.name = bytes_from(below(r, 2) ? "user.a" : "trusted.a");
    op.flags = op.code == FS_READDIR ? FS_READDIR_PLUS : 0;
    return op;
}

static struct fs_op any_setattr(const struct rogue *r)
{
    static const uint32_t sets[] = {FS_SET_UID,   FS_SET_GID,   FS_SET_MODE, FS_SET_CTIME,
                                    FS_SET_BTIME, FS_SET_MTIME, FS_SET_SIZE};
    struct fs_op op = {
        .code = FS_SETATTR, .ino = any_inode(r), .attr = {.mode = 06777, .size = 20}};
    op.set = sets[below(r, COUNT(sets))];
    return op;
}

/* A hard link to a file that the user can reach would keep it reachable, rightly. */
static uint64_t any_link_target(const struct rogue *r)
{
    const uint64_t made = r->made[below(r, MADE)];
    return made && below(r, 2) ? made : r->all->inos[SITE_VAULT_DATA];
}

static struct fs_op any_change(const struct rogue *r)
{
    static const uint32_t modes[] = {FS_REG | 0600, FS_REG | 0666, FS_REG | 04755, FS_BLK | 0666};
    const struct bytes name = any_name(r), name2 = any_name(r), lie = bytes_from("lie");
    const uint64_t dir = any_directory(r), dir2 = any_directory(r);
    switch (below(r, 12)) {
    case 0:
    case 1:
        return (struct fs_op){
            .code = FS_MKNOD, .ino = dir, .name = name, .mode = modes[below(r, COUNT(modes))]};
    case 2:
        return (struct fs_op){.code = FS_MKDIR, .ino = dir, .name = name, .mode = 0755};
    case 3:
    case 4:
        return (struct fs_op){.code = below(r, 3) ? FS_UNLINK : FS_RMDIR, .ino = dir, .name = name};
    case 5:
        return (struct fs_op){
            .code = FS_RENAME, .ino = dir, .name = name, .ino2 = dir2, .name2 = name2};
    case 6:
        return (struct fs_op){
            .code = FS_LINK, .ino = any_link_target(r), .ino2 = dir, .name2 = name};
    case 7:
        return any_setattr(r);
    case 8:
        return (struct fs_op){
            .code = FS_SETXATTR, .ino = any_inode(r), .name = bytes_from("user.b"), .value = lie};
    default:
        return (struct fs_op){.code = FS_WRITE, .ino = any_inode(r), .value = lie};
    }
}

/* --- lies --- */

static struct fs_cred any_cred(const struct rogue *r)
{
    static const uint32_t ids[] = {0, WORKSTATION_USER, PROJECT_GROUP};
    struct fs_cred cred = {.groups = ids, .group_count = COUNT(ids), .cap_fsetid = true};
    cred.uid = ids[below(r, 2)];
    cred.gid = ids[below(r, COUNT(ids))];
    cred.checked = below(r, 2);
    return cred;
}

static int64_t any_time(const struct rogue *r)
{
    static const int64_t errors[] = {0, 0, 0, -YEAR_NS, YEAR_NS, YEAR_NS / 365 / 24};
    return (int64_t)r->env->ops->wall_ns(r->env) + errors[below(r, COUNT(errors))];
}

static uint64_t any_number(struct rogue *r)
{
    switch (below(r, 12)) {
    case 0:
        return r->all->inos[any_site(r)];
    case 1:
        return r->loan.to + below(r, 1000);
    default:
        return r->next_ino++;
    }
}

static void ask(struct rogue *r, struct fs_op op, struct message_behind behind, uint32_t slot)
{
    const struct fs_cred user = workstation_user(r->all);
    struct message m = {.kind = MESSAGE_REQUEST, .slot = slot, .serial = ++r->serial};
    behind.able = true;
    op.cred = any_cred(r);
    op.now = any_time(r);
    m.request = (struct message_request){
        .op = op,
        .caches = true,
        .behind = behind,
        .resume = {.incarnation = r->incarnation, .generation = r->generation},
        .user_digest = binding_digest(&user)};
    r->sent[slot] = (struct sent){.serial = m.serial, .new_ino = op.new_ino};
    send(r, &m);
}

/* The first comes last, so that all wait for their turn together, and may form a batch. */
static void write_back(struct rogue *r)
{
    const uint32_t count = 1 + below(r, 3);
    const uint64_t first = r->sequence + 1;
    const uint64_t for_all = below(r, 4) ? 0 : r->next_ino++;
    for (uint32_t i = count; i-- > 0;) {
        struct fs_op op = any_change(r);
        if (for_all)
            op = (struct fs_op){.code = FS_MKNOD,
                                .ino = r->all->inos[SITE_HOME],
                                .name = any_name(r),
                                .mode = FS_REG | 0600};
        if (fs_takes_number(&op))
            op.new_ino = for_all ? for_all : any_number(r);
        const struct message_behind behind = {.sequence = first + i,
                                              .after = first + i - 1,
                                              .first = first,
                                              .followed = i + 1 < count && below(r, 4)};
        ask(r, op, behind, r->slot++ % SLOTS);
    }
    r->sequence += count;
}

/* It is executed behind a change that is yet to be sent, perhaps when the right is gone. */
static void ask_for_later(struct rogue *r)
{
    const enum site site = below(r, 2) ? SITE_PROJECT_DATA : SITE_INNER_DATA;
    struct fs_op op = {.code = FS_READ, .ino = r->all->inos[site], .length = 64};
    if (below(r, 2))
        op = (struct fs_op){.code = FS_WRITE, .ino = op.ino, .value = bytes_from("lie")};
    ask(r, op, (struct message_behind){.after = r->sequence + 1 + below(r, WAITS_FOR)},
        SLOTS + r->waiting_slot++ % SLOTS);
}

static void renew(struct rogue *r)
{
    struct message m = {.kind = MESSAGE_RENEW};
    m.renew = (struct message_renew){
        .sent_ns = r->env->ops->mono_ns(r->env),
        .caches = true,
        .epoch = r->withholds ? 0 : r->epoch, /* or else a new primary would stop waiting */
        .behind = {.able = true, .sequence = r->sequence, .first = r->sequence + 1},
        .resume = {.incarnation = r->incarnation, .generation = r->generation}};
    send(r, &m);
}

static void act(struct rogue *r)
{
    const uint32_t choice = below(r, 16);
    if (choice == 0)
        renew(r);
    else if (choice == 1)
        ask_for_later(r);
    else if (choice < 7)
        write_back(r);
    else
        ask(r, choice < 10 ? any_change(r) : any_read(r), (struct message_behind){},
            r->slot++ % SLOTS);
}

/* --- its session --- */

static void change_mood(struct rogue *r)
{
    const uint64_t now = sim_now(run_of(r)->sim), failover = r->all->cluster->contract.failover_ns;
    if (now < r->mood_ends_ns)
        return;
    const uint64_t hold = failover * BOUND_HOLD;
    r->withholds = !r->withholds && below(r, 2);
    /* A long spell brings a penalty, during which the user has no lease to misuse. */
    const uint64_t most = !r->withholds ? hold : below(r, 4) ? failover / 2 : 4 * hold;
    r->mood_ends_ns = now + run_random(run_of(r)) % most;
}

static void due(struct env_timer *timer)
{
    struct rogue *r = OWNER(timer, struct rogue, timer);
    const struct cluster *cluster = r->all->cluster;
    const bool ends = run_of(r)->healed;
    r->rests = ends && !r->opening;
    if (r->rests)
        return;
    change_mood(r);
    if (!below(r, 32)) /* it may have died; the others name the new one */
        r->primary = cluster->assigned[below(r, cluster->node_count)];
    if (!r->opening) {
        r->opening = run_random(run_of(r)) | 2;
        r->incarnation = below(r, 2); /* with a journal it is suspended, else its session ends */
    }
    if (!r->session) {
        send(r, &(struct message){
                    .kind = MESSAGE_OPEN, .serial = r->opening, .open.writes_back = true});
    } else if (ends) {
        send(r, &(struct message){.kind = MESSAGE_CLOSE});
        renew(r);
    } else {
        act(r);
    }
    r->env->ops->timer_start(r->env, timer, 1 + run_random(run_of(r)) % THINK_NS);
}

static void judge_reply(struct rogue *r, const struct message *m)
{
    struct sent *sent = &r->sent[m->slot];
    const struct message_lease *lease = &m->reply.lease;
    for (uint32_t i = 0; lease->exclusive && i < lease->object_count; i++)
        for (enum site site = 0; site < SITES; site++)
            if (lease->objects[i].key.ino == r->all->inos[site] && !site_plans[site].uid)
                run_broken(run_of(r), "integrity", "the rogue has an exclusive lease on root's %s",
                           site_plans[site].name);
    if (sent->serial != m->serial || sent->is_answered)
        return;
    sent->is_answered = true;
    *(m->err == OK ? &r->accepted : &r->refused) += 1;
    if (m->err != OK || !sent->new_ino)
        return;
    if (sent->new_ino < r->loan.from || sent->new_ino >= r->loan.to ||
        sent->new_ino == r->last_made)
        run_broken(run_of(r), "integrity", "the rogue has given a number that is not free for it");
    r->last_made = r->made[below(r, MADE)] = sent->new_ino;
}

static void hear_of_session(struct rogue *r, const struct message *m)
{
    if (m->kind == MESSAGE_RENEWED && m->err == ERR_SESSION) {
        r->session = r->opening = r->generation = r->sequence = 0;
    } else if (m->kind == MESSAGE_RENEWED) {
        r->epoch = m->terms.lease.epoch;
        if (m->terms.resume.generation > r->generation)
            r->generation = m->terms.resume.generation;
    } else if (m->kind == MESSAGE_REPLY) {
        judge_reply(r, m);
    } else if (m->kind == MESSAGE_RECALL && r->withholds) {
        r->withheld++;
    } else if (m->kind == MESSAGE_RECALL) {
        send(r,
             &(struct message){.kind = MESSAGE_RECALLED, .serial = m->serial, .recall = m->recall});
    }
}

static void deliver(void *ctx, uint32_t from, struct bytes bytes)
{
    struct rogue *r = ctx;
    struct message m;
    if (!workstation_hears(r->all, bytes, &r->in, &m))
        return;
    cluster_trace(r->all->cluster, ROGUE_NODE, from, &m);
    r->view = m.number > r->view ? m.number : r->view;
    if (m.kind == MESSAGE_MOVED) {
        r->primary = m.moved.view.number ? m.moved.view.primary : r->primary;
    } else if (m.kind == MESSAGE_OPENED && m.err == OK && m.serial == r->opening && !r->session) {
        r->session = m.session;
        r->loan = m.terms.numbers;
        r->next_ino = r->loan.from;
    } else if (r->session && m.session == r->session) {
        hear_of_session(r, &m);
    }
}

struct rogue *rogue_new(struct workstations *all)
{
    struct rogue *r = zalloc(sizeof *r);
    r->all = all;
    r->env = sim_env_add(run_of(r)->sim, NULL);
    r->net = sim_net(r->env, ROGUE_NODE);
    r->primary = all->cluster->assigned[0];
    r->timer.fire = due;
    arena_init(&r->in);
    arena_init(&r->out);
    r->net->ops->listen(r->net, deliver, r);
    r->env->ops->timer_start(r->env, &r->timer, all->pause_ns);
    return r;
}

bool rogue_rests(const struct rogue *r)
{
    return r->rests;
}

void rogue_free(struct rogue *r)
{
    run_say(run_of(r), "rogue",
            "%" PRIu64 " requests accepted, %" PRIu64 " refused; %" PRIu64 " recalls ignored",
            r->accepted, r->refused, r->withheld);
    sim_stop(r->env);
    arena_free(&r->in);
    arena_free(&r->out);
    free(r);
}
