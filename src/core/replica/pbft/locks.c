/* SPDX-License-Identifier: MIT
 *
 * locks.c: who has which locks on files, and who waits for them, as all replicas compute it alike.
 *
 * Law
 *   BL1  Locks are taken, given back and renewed by requests in the order, and by nothing else. So
 *        all replicas have the same table. It is in the volume, one image for each session, which
 *        is the same whether a replica has kept the table or made it again from the images.
 *   BL2  A client that was not heard of for LOCKS_LAST has lost what it held. It goes when somebody
 *        asks for a lock next; until then a test (F_GETLK) does not report it.
 *   BL3  A client that has lost locks goes on in another era. What it has asked for in an earlier
 *        one is refused, and what it still had from there goes. One that believes to have locks,
 *        and has none here, does not know yet that it has lost them: its machine may have slept.
 *
 * An image: session 8, era 8, time at which the client was last heard of 8, how many locks 4 and
 * waits 4. Of each lock: inode 8, owner 8, first 8, last 8, flags 1 (type; 4: the whole file), pid
 * 4. Of each wait the same, and number 8, place 8. Little endian, in pages of PAGE bytes.
 */
#include "core/base/grow.h"
#include "core/lock/table.h"
#include "core/replica/pbft/private.h"
#include "core/replica/usage.h"

#define LOCKS_INO 5u /* sub: session and page */
#define PAGE      7000u
#define HEAD      32u
#define ONE       37u
#define WAITING   (ONE + 16u)
#define MOST      1024u /* of one client: more would make each change dear */
#define WHOLE     4u

STATIC_ASSERT((HEAD + 2 * MOST * WAITING) / PAGE < 255, "pages have a byte of the key");

struct holder {
    uint64_t session, era;
    int64_t heard;
    uint32_t pages; /* in the volume */
    bool touched;   /* its image is not what the volume has */
};

struct granted {
    uint64_t session, number;
};

struct holdings {
    struct lock_table *table;
    struct holder *holders; /* ascending */
    uint32_t count, room;
    struct granted *granted; /* who does not know yet */
    uint32_t granted_count, granted_room;
};

static struct object_key page_key(uint64_t session, uint32_t page)
{
    return (struct object_key){OBJECT_ORPHAN, LOCKS_INO, session << 8 | page};
}

static struct holder *holder_find(const struct holdings *h, uint64_t session)
{
    for (uint32_t i = 0; i < h->count; i++)
        if (h->holders[i].session == session)
            return &h->holders[i];
    return NULL;
}

static struct holder *holder_add(struct holdings *h, uint64_t session)
{
    uint32_t at = h->count;
    h->holders = grow(h->holders, h->count, &h->room, sizeof *h->holders);
    for (; at && h->holders[at - 1].session > session; at--)
        h->holders[at] = h->holders[at - 1];
    h->holders[at] = (struct holder){.session = session};
    h->count++;
    return &h->holders[at];
}

/* --- images --- */

struct image {
    struct lock_waiting *all; /* locks, then waits */
    uint32_t count, room;
};

static void add(struct image *image, const struct lock_waiting *waiting)
{
    image->all = grow(image->all, image->count, &image->room, sizeof *image->all);
    image->all[image->count++] = *waiting;
}

static void add_lock(void *ctx, const struct lock *lock)
{
    add(ctx, &(struct lock_waiting){.lock = *lock});
}

static void add_wait(void *ctx, const struct lock_waiting *waiting)
{
    add(ctx, waiting);
}

static int compare_numbers(uint64_t a, uint64_t b)
{
    return a < b ? -1 : a > b;
}

/* BL1: no two are at one place. */
static int compare(const void *left, const void *right)
{
    const struct lock_waiting *a = left, *b = right;
    int order = compare_numbers(a->place, b->place);
    order = order ? order : compare_numbers(a->lock.ino, b->lock.ino);
    order = order ? order : (int)a->lock.whole - (int)b->lock.whole;
    order = order ? order : compare_numbers(a->lock.owner, b->lock.owner);
    return order ? order : compare_numbers(a->lock.first, b->lock.first);
}

static void put_one(struct cursor *c, const struct lock_waiting *one)
{
    const struct lock *lock = &one->lock;
    put_u64(c, lock->ino);
    put_u64(c, lock->owner);
    put_u64(c, lock->first);
    put_u64(c, lock->last);
    put_u8(c, (uint8_t)(lock->type | (lock->whole ? WHOLE : 0)));
    put_u32(c, lock->pid);
    if (!one->number)
        return;
    put_u64(c, one->number);
    put_u64(c, one->place);
}

/* False: it is none. */
static bool get_one(struct cursor *c, bool waits, struct lock_waiting *out)
{
    struct lock *lock = &out->lock;
    *out = (struct lock_waiting){0};
    lock->ino = get_u64(c);
    lock->owner = get_u64(c);
    lock->first = get_u64(c);
    lock->last = get_u64(c);
    uint8_t flags = get_u8(c);
    lock->type = (enum lock_type)(flags & 3);
    lock->whole = flags & WHOLE;
    lock->pid = get_u32(c);
    out->number = waits ? get_u64(c) : 0;
    out->place = waits ? get_u64(c) : 0;
    return !c->bad && lock_sound(lock) && lock->type != LOCK_NONE && (!waits || out->number);
}

static struct bytes draw(struct byzantine *b, const struct holder *holder)
{
    struct lock_table *table = b->holdings->table;
    struct image image = {0};
    lock_each(table, holder->session, add_lock, &image);
    uint32_t held = image.count;
    lock_each_wait(table, holder->session, add_wait, &image);
    if (image.count)
        qsort(image.all, image.count, sizeof *image.all, compare);
    size_t len = HEAD + held * ONE + (size_t)(image.count - held) * WAITING;
    uint8_t *bytes = arena_alloc(&b->carrying.arena, len);
    struct cursor c = cursor_over(bytes, len);
    put_u64(&c, holder->session);
    put_u64(&c, holder->era);
    put_u64(&c, (uint64_t)holder->heard);
    put_u32(&c, held);
    put_u32(&c, image.count - held);
    for (uint32_t i = 0; i < image.count; i++)
        put_one(&c, &image.all[i]);
    INVARIANT(!c.bad && cursor_left(&c) == 0);
    free(image.all);
    return (struct bytes){bytes, len};
}

/* Only the pages that are others than before. */
static void save(struct byzantine *b, struct holder *holder, struct workspace *ws)
{
    struct bytes image = draw(b, holder);
    uint32_t page = 0;
    for (size_t at = 0; at < image.len; at += PAGE, page++) {
        struct object_key key = page_key(holder->session, page);
        struct bytes piece = {image.data + at, image.len - at < PAGE ? image.len - at : PAGE};
        struct object_version was;
        bool same = store_get(b->store, key, STAMP_MAX, &was) == OK && was.present &&
                    was.value.len == piece.len &&
                    memcmp(was.value.data, piece.data, piece.len) == 0;
        if (!same)
            ws_put(ws, key, piece);
    }
    for (uint32_t i = page; i < holder->pages; i++)
        ws_delete(ws, page_key(holder->session, i));
    holder->pages = page;
    holder->touched = false;
}

/* --- from the images --- */

struct pages {
    uint8_t *bytes;
    uint32_t len, room;
};

static bool add_page(void *ctx, const struct object_key *key, const struct object_version *version)
{
    struct pages *pages = ctx;
    (void)key; /* those of a session are beside one another */
    for (size_t i = 0; i < version->value.len; i++) {
        pages->bytes = grow(pages->bytes, pages->len, &pages->room, 1);
        pages->bytes[pages->len++] = version->value.data[i];
    }
    return true;
}

struct wait_of {
    struct lock_waiting waiting; /* comes first: compare */
    uint64_t session;
};

static bool take_image(struct holdings *h, struct cursor *c, struct wait_of **waits,
                       uint32_t *wait_count)
{
    struct lock_waiting one;
    size_t before = cursor_left(c);
    uint64_t session = get_u64(c);
    if (holder_find(h, session))
        return false;
    struct holder *holder = holder_add(h, session);
    holder->era = get_u64(c);
    holder->heard = (int64_t)get_u64(c);
    uint32_t held = get_u32(c), waiting = get_u32(c);
    if (c->bad || held > 2 * MOST || waiting > MOST) /* each wait may have parted a lock */
        return false;
    for (uint32_t i = 0; i < held; i++)
        if (!get_one(c, false, &one) || lock_take(h->table, session, &one.lock) != OK)
            return false;
    *waits = allocated(realloc(*waits, (*wait_count + waiting + 1) * sizeof **waits));
    for (uint32_t i = 0; i < waiting; i++) {
        if (!get_one(c, true, &one))
            return false;
        (*waits)[(*wait_count)++] = (struct wait_of){one, session};
    }
    holder->pages = (uint32_t)((before - cursor_left(c) + PAGE - 1) / PAGE);
    return true;
}

static struct holdings *holdings_new(void)
{
    struct holdings *h = zalloc(sizeof *h);
    h->table = lock_table_new();
    return h;
}

static void holdings_free(struct holdings *h)
{
    lock_table_free(h->table);
    free(h->holders);
    free(h->granted);
    free(h);
}

/* `place`: of the next wait. CORRUPT: they are no images. */
static enum err read_images(struct holdings *h, struct bytes images, uint64_t place)
{
    struct wait_of *waits = NULL;
    uint32_t wait_count = 0;
    uint64_t before = 0;
    struct cursor c = cursor_over(images.data, images.len);
    enum err err = OK;
    while (!err && cursor_left(&c))
        err = take_image(h, &c, &waits, &wait_count) ? OK : ERR_CORRUPT;
    if (!err && wait_count)
        qsort(waits, wait_count, sizeof *waits, compare);
    for (uint32_t i = 0; i < wait_count && !err; i++) {
        uint64_t at = waits[i].waiting.place;
        err = at > before && at <= place ? OK : ERR_CORRUPT;
        if (!err)
            lock_wait_again(h->table, waits[i].session, &waits[i].waiting);
        before = at;
    }
    lock_most(h->table, MOST);
    free(waits);
    return err;
}

enum err locks_read(struct bytes images)
{
    struct holdings *h = holdings_new();
    enum err err = read_images(h, images, UINT64_MAX - 1);
    if (!err)
        lock_check(h->table);
    holdings_free(h);
    return err;
}

/* As store_scan; CORRUPT: they are no images. */
static enum err load(struct byzantine *b)
{
    struct pages pages = {0};
    uint64_t place = b->head.number + (b->carrying.sheet ? b->carrying.at : 0);
    b->holdings = holdings_new();
    enum err err =
        store_scan(b->store, OBJECT_ORPHAN, LOCKS_INO, 0, UINT64_MAX, STAMP_MAX, add_page, &pages);
    if (!err)
        err = read_images(b->holdings, (struct bytes){pages.bytes, pages.len}, place);
    free(pages.bytes);
    if (err)
        locks_forget(b);
    return err;
}

enum err locks_ready(struct byzantine *b)
{
    return b->holdings ? OK : load(b);
}

void locks_forget(struct byzantine *b)
{
    if (b->holdings)
        holdings_free(b->holdings);
    b->holdings = NULL;
}

/* --- what is asked for --- */

/* BL2 */
static bool is_live(const struct holder *holder, int64_t time)
{
    return holder->heard + LOCKS_LAST >= time || MUTANT(locks_for_ever);
}

static void drop_silent(struct byzantine *b, struct workspace *ws)
{
    struct holdings *h = b->holdings;
    uint32_t kept = 0;
    for (uint32_t i = 0; i < h->count; i++) {
        struct holder *holder = &h->holders[i];
        if (is_live(holder, b->carrying.batch.time)) {
            h->holders[kept++] = *holder;
            continue;
        }
        lock_drop_session(h->table, holder->session);
        for (uint32_t page = 0; page < holder->pages; page++)
            ws_delete(ws, page_key(holder->session, page));
    }
    h->count = kept;
}

/* As replica/clients/locks.c */
static enum err change(struct lock_table *table, uint64_t session, const struct fs_op *op)
{
    const struct lock *lock = &op->lock;
    if ((op->flags & FS_LOCK_WAIT) && op->wait && lock->type != LOCK_NONE)
        return lock_wait(table, session, lock, op->wait);
    if (op->wait)
        lock_cancel(table, session, lock, op->wait);
    return lock_take(table, session, lock);
}

static void note_granted(struct holdings *h)
{
    struct granted one;
    while (lock_granted(h->table, &one.session, &one.number)) {
        struct holder *holder = holder_find(h, one.session);
        if (!holder)
            continue; /* silent as well: it had the lock of another for a moment (BL2) */
        h->granted = grow(h->granted, h->granted_count, &h->granted_room, sizeof one);
        h->granted[h->granted_count++] = one;
        holder->touched = true;
    }
}

/* Whose it is, and whether it may ask: BL3. */
static enum err admit(struct byzantine *b, const struct message *asked, struct holder **out)
{
    struct holdings *h = b->holdings;
    struct holder *holder = holder_find(h, asked->session);
    uint64_t era = asked->visit.fence;
    *out = holder;
    if (holder ? era < holder->era
               : letter_renews(&asked->request.op) || asked->request.holds_locks)
        return ERR_LOCK_LOST;
    if (!holder && asked->request.op.lock.type == LOCK_NONE)
        return OK; /* there is nothing to give back */
    if (!holder)
        *out = holder = holder_add(h, asked->session);
    if (era > holder->era)
        lock_drop_session(h->table, holder->session);
    holder->era = era;
    holder->heard = b->carrying.batch.time;
    holder->touched = true;
    return OK;
}

enum err locks_change(struct byzantine *b, const struct message *asked, struct workspace *ws)
{
    struct holdings *h = b->holdings;
    struct holder *holder;
    lock_place(h->table, b->head.number + b->carrying.at);
    drop_silent(b, ws);
    enum err err = admit(b, asked, &holder);
    if (!err && holder && !letter_renews(&asked->request.op))
        err = change(h->table, asked->session, &asked->request.op);
    note_granted(h);
    for (uint32_t i = 0; i < h->count; i++)
        if (h->holders[i].touched)
            save(b, &h->holders[i], ws);
    return err;
}

struct copying_locks {
    struct lock_table *table;
    uint64_t session, ino;
};

static void copy_lock(void *ctx, const struct lock *lock)
{
    const struct copying_locks *to = ctx;
    if (lock->ino == to->ino)
        lock_note(to->table, to->session, lock);
}

/* BL1: a test changes nothing, so it looks at a copy of the live clients' locks on the file. */
void locks_test(struct byzantine *b, const struct message *asked, int64_t time,
                struct fs_result *result)
{
    const struct holdings *h = b->holdings;
    struct copying_locks live = {.table = lock_table_new(), .ino = asked->request.op.lock.ino};
    uint64_t whose;
    for (uint32_t i = 0; i < h->count; i++) {
        live.session = h->holders[i].session;
        if (is_live(&h->holders[i], time))
            lock_each(h->table, live.session, copy_lock, &live);
    }
    result->lock = (struct lock){.ino = asked->request.op.ino, .type = LOCK_NONE};
    if (lock_test(live.table, asked->session, &asked->request.op.lock, &result->lock, &whose) &&
        whose != asked->session)
        result->lock.pid = 0; /* of another machine: here it would be somebody else's */
    lock_table_free(live.table);
}

void locks_list(const struct byzantine *b, const struct rm_usage *usage)
{
    const struct holdings *h = b->holdings;
    const int64_t now = (int64_t)b->env->ops->wall_ns(b->env);
    for (uint32_t i = 0; h && i < h->count; i++) {
        const struct holder *holder = &h->holders[i];
        const struct usage_session session = {
            .id = holder->session,
            .machine = "",
            .silent_ns = now > holder->heard ? (uint64_t)(now - holder->heard) : 0};
        if (is_live(holder, now))
            usage_list(usage, &session, h->table);
    }
}

/* It may be lost: they ask from time to time in any case. */
void locks_tell(struct byzantine *b)
{
    struct holdings *h = b->holdings;
    struct message m = statement_new(b, MESSAGE_PBFT_ANSWER);
    for (uint32_t i = 0; h && i < h->granted_count; i++) {
        m.pbft_answer.granted = h->granted[i].number;
        tell_readers(b, h->granted[i].session, &m);
    }
    if (h)
        h->granted_count = 0;
}
