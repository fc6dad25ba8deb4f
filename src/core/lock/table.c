/* SPDX-License-Identifier: MIT
 *
 * table.c: locks held, and waits in their order.
 *
 * Definitions
 *   owner    a session's process or open file: what the program's kernel says
 *   piece    a range of one file that an owner holds with one type
 *   clash    two ranges have a byte in common, and one of the two is exclusive
 *   in the way of a wait   a piece of another owner that clashes with it
 *   empty-handed           an owner that holds nothing on the volume
 *
 * Law
 *   T1  Pieces of two owners on one file, of one kind, do not clash.
 *   T2  Pieces of one owner on one file have no byte in common, and are as few as can be: one ends
 *       beside another only where their types differ.
 *   T3  Between two calls no wait can be granted. A wait can be when nothing is in its way and, if
 *       its owner is empty-handed, no earlier wait of another owner clashes with it: so readers
 *       that come and go do not starve a writer.
 *   T4  Of several that can be granted, the one that began first is.
 *   T5  Waiting behind an earlier wait (T3) closes no circle: into an empty-handed owner lead only
 *       such edges, and each leads to an earlier wait. Circles of pieces in the way are what
 *       lock_wait looks for, each time it is asked: one that a grant to an owner with several
 *       threads has closed since is found when the wait is asked about again.
 *   T6  A call looks only at the pieces that overlap or adjoin its range.
 *
 * Sources: POSIX.1-2017, fcntl; flock(2); Coffman, Elphick and Shoshani, "System deadlocks" (1971):
 * the waits-for graph.
 */
#include "core/lock/table.h"

#include <bsd/sys/queue.h>
#include <bsd/sys/tree.h>
#include <stddef.h>
#include <stdlib.h>

#include "core/base/assert.h"
#include "core/base/hash_table.h"
#include "core/base/interval_tree.h"
#include "core/base/mark.h"
#include "core/env/env.h"

struct owner;
struct file;

struct piece {
    struct interval range; /* in its file's tree */
    RB_ENTRY(piece) of_owner;
    struct file *file;
    struct owner *owner;
    enum lock_type type;
    uint32_t pid;
};
RB_HEAD(lock_pieces, piece);

struct wait {
    TAILQ_ENTRY(wait) of_file; /* in their order; of a granted one: of all granted */
    LIST_ENTRY(wait) of_owner;
    struct file *file;
    struct owner *owner;
    struct lock lock;
    uint64_t session, number, order;
};

struct owner {
    RB_ENTRY(owner) link;
    struct party *party;
    uint64_t number;
    struct lock_pieces pieces; /* by file and range */
    LIST_HEAD(, wait) waits;
    uint64_t round; /* of the search that has met it */
    struct owner *next;
};
RB_HEAD(lock_owners, owner);

struct process {
    uint32_t pid, held;
};
static const struct hash_shape by_pid = {sizeof(uint32_t), sizeof(struct process)};

struct holding {
    const struct file *file;
    uint64_t held;
};
static const struct hash_shape by_file = {sizeof(struct file *), sizeof(struct holding)};

/* A session. */
struct party {
    RB_ENTRY(party) link;
    uint64_t session;
    struct lock_owners owners;
    uint32_t held, waiting;
    struct hash_table processes; /* those that hold something */
    struct hash_table holdings;  /* the files on which it does */
};
RB_HEAD(lock_parties, party);

struct file {
    RB_ENTRY(file) link;
    uint64_t ino;
    bool whole;
    bool stirred; /* T3 may not hold */
    struct file *next_stirred;
    struct interval_tree shared, exclusive; /* its pieces */
    uint32_t held;
    TAILQ_HEAD(waits, wait) waits;
};
RB_HEAD(lock_files, file);

struct lock_table {
    struct lock_files files;
    struct lock_parties parties;
    struct waits granted;
    struct file *stirred;
    uint64_t order, round;
    uint32_t held, most;
};

static int owner_order(const struct owner *a, const struct owner *b)
{
    return a->number < b->number ? -1 : a->number > b->number;
}

static int party_order(const struct party *a, const struct party *b)
{
    return a->session < b->session ? -1 : a->session > b->session;
}

static int file_order(const struct file *a, const struct file *b)
{
    if (a->ino != b->ino)
        return a->ino < b->ino ? -1 : 1;
    return (int)a->whole - (int)b->whole;
}

static int piece_order(const struct piece *a, const struct piece *b)
{
    if (a->file != b->file)
        return file_order(a->file, b->file);
    return a->range.last < b->range.last ? -1 : a->range.last > b->range.last;
}

RB_PROTOTYPE(lock_pieces, piece, of_owner, piece_order)
RB_GENERATE(lock_pieces, piece, of_owner, piece_order)
RB_PROTOTYPE(lock_owners, owner, link, owner_order)
RB_GENERATE(lock_owners, owner, link, owner_order)
RB_PROTOTYPE(lock_parties, party, link, party_order)
RB_GENERATE(lock_parties, party, link, party_order)
RB_PROTOTYPE(lock_files, file, link, file_order)
RB_GENERATE(lock_files, file, link, file_order)

/* --- finding, and making what is not there --- */

static struct party *party_find(const struct lock_table *table, uint64_t session)
{
    struct party key = {.session = session};
    return RB_FIND(lock_parties, (struct lock_parties *)(uintptr_t)&table->parties, &key);
}

static struct file *file_find(const struct lock_table *table, const struct lock *lock)
{
    struct file key = {.ino = lock->ino, .whole = lock->whole};
    return RB_FIND(lock_files, (struct lock_files *)(uintptr_t)&table->files, &key);
}

static struct owner *owner_find(const struct lock_table *table, uint64_t session, uint64_t number)
{
    struct party *party = party_find(table, session);
    struct owner key = {.number = number};
    return party ? RB_FIND(lock_owners, &party->owners, &key) : NULL;
}

static void stir(struct lock_table *table, struct file *file)
{
    if (file->stirred)
        return;
    file->stirred = true;
    file->next_stirred = table->stirred;
    table->stirred = file;
}

static struct file *file_need(struct lock_table *table, const struct lock *lock)
{
    struct file *file = file_find(table, lock);
    if (file)
        return file;
    file = zalloc(sizeof *file);
    file->ino = lock->ino;
    file->whole = lock->whole;
    TAILQ_INIT(&file->waits);
    RB_INSERT(lock_files, &table->files, file);
    stir(table, file); /* so that it goes again when nothing comes of it */
    return file;
}

static struct owner *owner_need(struct lock_table *table, uint64_t session, uint64_t number)
{
    struct party *party = party_find(table, session);
    struct owner *owner = owner_find(table, session, number);
    if (owner)
        return owner;
    if (!party) {
        party = zalloc(sizeof *party);
        party->session = session;
        RB_INSERT(lock_parties, &table->parties, party);
    }
    owner = zalloc(sizeof *owner);
    owner->party = party;
    owner->number = number;
    RB_INSERT(lock_owners, &party->owners, owner);
    return owner;
}

/* What has nothing left goes. */
static void owner_tidy(struct lock_table *table, struct owner *owner)
{
    struct party *party = owner->party;
    if (!RB_EMPTY(&owner->pieces) || !LIST_EMPTY(&owner->waits))
        return;
    RB_REMOVE(lock_owners, &party->owners, owner);
    free(owner);
    if (!RB_EMPTY(&party->owners))
        return;
    RB_REMOVE(lock_parties, &table->parties, party);
    hash_free(&party->processes);
    hash_free(&party->holdings);
    free(party);
}

/* --- pieces --- */

static bool overlap(uint64_t first, uint64_t last, const struct lock *lock)
{
    return first <= lock->last && lock->first <= last;
}

static bool exclusive(enum lock_type a, enum lock_type b)
{
    return a == LOCK_EXCLUSIVE || b == LOCK_EXCLUSIVE;
}

static bool in_the_way(const struct piece *piece, const struct owner *owner,
                       const struct lock *lock)
{
    if (MUTANT(lock_readers_beside_writer) && lock->type == LOCK_SHARED)
        return false;
    return piece->owner != owner && overlap(piece->range.first, piece->range.last, lock) &&
           exclusive(piece->type, lock->type);
}

static struct interval_tree *tree_of(struct file *file, enum lock_type type)
{
    return type == LOCK_EXCLUSIVE ? &file->exclusive : &file->shared;
}

static struct piece *next_in_tree(struct interval_tree *tree, const struct owner *owner,
                                  const struct lock *lock, const struct piece *after)
{
    struct interval *range =
        interval_next(tree, lock->first, lock->last, after ? &after->range : NULL);
    while (range && !in_the_way(OWNER(range, struct piece, range), owner, lock))
        range = interval_next(tree, lock->first, lock->last, range);
    return range ? OWNER(range, struct piece, range) : NULL;
}

/* The piece in the way that follows `after` (NULL: the first); the exclusive ones come first. */
static struct piece *next_in_the_way(struct file *file, const struct owner *owner,
                                     const struct lock *lock, const struct piece *after)
{
    if (after && after->type == LOCK_SHARED)
        return next_in_tree(&file->shared, owner, lock, after);
    struct piece *piece = next_in_tree(&file->exclusive, owner, lock, after);
    if (piece || lock->type != LOCK_EXCLUSIVE)
        return piece;
    return next_in_tree(&file->shared, owner, lock, NULL);
}

static bool blocked(struct file *file, const struct owner *owner, const struct lock *lock)
{
    return lock->type != LOCK_NONE && next_in_the_way(file, owner, lock, NULL);
}

/* The owner's first piece of the file that overlaps [first, last]; or NULL. */
static struct piece *own_piece(struct file *file, struct owner *owner, uint64_t first,
                               uint64_t last)
{
    struct piece key = {.file = file, .range.last = first};
    struct piece *piece = RB_NFIND(lock_pieces, &owner->pieces, &key);
    return piece && piece->file == file && piece->range.first <= last ? piece : NULL;
}

static void piece_add(struct lock_table *table, struct file *file, struct owner *owner,
                      const struct lock *lock)
{
    struct piece *piece = zalloc(sizeof *piece);
    const struct wait *wait;
    if (RB_EMPTY(&owner->pieces)) /* no longer empty-handed: it waits behind nobody (T3) */
        LIST_FOREACH(wait, &owner->waits, of_owner)
    stir(table, wait->file);
    piece->file = file;
    piece->owner = owner;
    piece->range.first = lock->first;
    piece->range.last = lock->last;
    piece->type = lock->type;
    piece->pid = lock->pid;
    interval_insert(tree_of(file, piece->type), &piece->range);
    const struct piece *twin = RB_INSERT(lock_pieces, &owner->pieces, piece);
    INVARIANT(!twin); /* T2 */
    struct process *process = hash_add(&owner->party->processes, by_pid, &piece->pid, NULL);
    struct holding *holding = hash_add(&owner->party->holdings, by_file, &piece->file, NULL);
    process->held++;
    holding->held++;
    file->held++;
    owner->party->held++;
    table->held++;
}

static void piece_remove(struct lock_table *table, struct piece *piece)
{
    stir(table, piece->file);
    interval_remove(tree_of(piece->file, piece->type), &piece->range);
    RB_REMOVE(lock_pieces, &piece->owner->pieces, piece);
    struct party *party = piece->owner->party;
    struct process *process = hash_find(&party->processes, by_pid, &piece->pid);
    if (--process->held == 0)
        hash_remove(&party->processes, by_pid, &piece->pid);
    struct holding *holding = hash_find(&party->holdings, by_file, &piece->file);
    if (--holding->held == 0)
        hash_remove(&party->holdings, by_file, &piece->file);
    piece->file->held--;
    party->held--;
    table->held--;
    free(piece);
}

/* It keeps its place among its owner's pieces (T2). */
static void piece_shrink(struct piece *piece, uint64_t first, uint64_t last)
{
    struct interval_tree *tree = tree_of(piece->file, piece->type);
    interval_remove(tree, &piece->range);
    piece->range.first = first;
    piece->range.last = last;
    interval_insert(tree, &piece->range);
}

/* The owner has nothing in the range afterwards. */
static void carve(struct lock_table *table, struct file *file, struct owner *owner,
                  const struct lock *lock)
{
    stir(table, file);
    for (struct piece *piece; (piece = own_piece(file, owner, lock->first, lock->last));) {
        const uint64_t first = piece->range.first, last = piece->range.last;
        if (first < lock->first)
            piece_shrink(piece, first, lock->first - 1);
        else if (last > lock->last)
            piece_shrink(piece, lock->last + 1, last);
        else
            piece_remove(table, piece);
        if (first < lock->first && last > lock->last) {
            const struct lock behind = {
                .first = lock->last + 1, .last = last, .type = piece->type, .pid = piece->pid};
            piece_add(table, file, owner, &behind);
        }
    }
}

/* The owner has this in the range, whatever it had. */
static void put(struct lock_table *table, struct file *file, struct owner *owner,
                const struct lock *lock)
{
    struct lock wider = *lock;
    carve(table, file, owner, lock);
    if (lock->type == LOCK_NONE)
        return;
    const uint64_t before = lock->first - 1, behind = lock->last + 1;
    struct piece *piece = before < lock->first ? own_piece(file, owner, before, before) : NULL;
    if (piece && piece->type == lock->type) {
        wider.first = piece->range.first;
        piece_remove(table, piece);
    }
    piece = behind > lock->last ? own_piece(file, owner, behind, behind) : NULL;
    if (piece && piece->type == lock->type) {
        wider.last = piece->range.last;
        piece_remove(table, piece);
    }
    piece_add(table, file, owner, &wider);
}

/* --- waits --- */

static struct wait *wait_find(const struct owner *owner, uint64_t number)
{
    struct wait *wait;
    LIST_FOREACH(wait, &owner->waits, of_owner)
    if (wait->number == number)
        return wait;
    return NULL;
}

static struct wait *wait_add(struct lock_table *table, struct file *file, struct owner *owner,
                             const struct lock *lock)
{
    struct wait *wait = zalloc(sizeof *wait);
    wait->file = file;
    wait->owner = owner;
    wait->lock = *lock;
    wait->session = owner->party->session;
    wait->order = ++table->order;
    TAILQ_INSERT_TAIL(&file->waits, wait, of_file);
    LIST_INSERT_HEAD(&owner->waits, wait, of_owner);
    owner->party->waiting++;
    return wait;
}

static void wait_leave(struct lock_table *table, struct wait *wait)
{
    stir(table, wait->file);
    TAILQ_REMOVE(&wait->file->waits, wait, of_file);
    LIST_REMOVE(wait, of_owner);
    wait->owner->party->waiting--;
}

/* T3: can it be granted? */
static bool can_have(const struct wait *wait)
{
    const struct wait *earlier;
    if (blocked(wait->file, wait->owner, &wait->lock))
        return false;
    if (!RB_EMPTY(&wait->owner->pieces))
        return true;
    TAILQ_FOREACH(earlier, &wait->file->waits, of_file)
    {
        if (earlier == wait)
            break;
        if (earlier->owner != wait->owner &&
            overlap(earlier->lock.first, earlier->lock.last, &wait->lock) &&
            exclusive(earlier->lock.type, wait->lock.type))
            return false;
    }
    return true;
}

static struct wait *first_of(const struct file *file)
{
    struct wait *wait;
    TAILQ_FOREACH(wait, &file->waits, of_file)
    if (can_have(wait))
        return wait;
    return NULL;
}

static void grant(struct lock_table *table, struct wait *wait)
{
    wait_leave(table, wait);
    put(table, wait->file, wait->owner, &wait->lock);
    TAILQ_INSERT_TAIL(&table->granted, wait, of_file);
}

static void file_rest(struct lock_table *table, struct file *file)
{
    file->stirred = false;
    if (file->held || !TAILQ_EMPTY(&file->waits))
        return;
    RB_REMOVE(lock_files, &table->files, file);
    free(file);
}

/* Makes T3 hold again. */
static void settle(struct lock_table *table)
{
    while (table->stirred) {
        struct wait *earliest = NULL;
        for (struct file *file = table->stirred; file; file = file->next_stirred) {
            struct wait *wait = first_of(file);
            if (wait && (!earliest || wait->order < earliest->order))
                earliest = wait;
        }
        if (earliest && !MUTANT(lock_waits_forgotten)) {
            grant(table, earliest);
            continue;
        }
        while (table->stirred) {
            struct file *file = table->stirred;
            table->stirred = file->next_stirred;
            file_rest(table, file);
        }
    }
}

/* --- circles --- */

/* Those in the way of the wait that this search has not met. */
static void meet(struct lock_table *table, const struct wait *wait, struct owner **todo)
{
    const struct piece *piece = NULL;
    while ((piece = next_in_the_way(wait->file, wait->owner, &wait->lock, piece))) {
        struct owner *owner = piece->owner;
        if (owner->round == table->round)
            continue;
        owner->round = table->round;
        owner->next = *todo;
        *todo = owner;
    }
}

/* Does somebody in the way of this wait wait for its owner, directly or not? */
static bool in_circle(struct lock_table *table, const struct wait *wait)
{
    struct owner *todo = NULL;
    const struct wait *other;
    table->round++;
    meet(table, wait, &todo);
    while (todo) {
        const struct owner *owner = todo;
        todo = owner->next;
        if (owner == wait->owner)
            return !MUTANT(lock_circle_unseen);
        LIST_FOREACH(other, &owner->waits, of_owner)
        meet(table, other, &todo);
    }
    return false;
}

/* --- asking --- */

/* Giving back the middle of a lock makes two of one. */
static bool may_add_pieces(struct file *file, struct owner *owner, const struct lock *lock)
{
    if (lock->type != LOCK_NONE)
        return true;
    const struct piece *piece = own_piece(file, owner, lock->first, lock->last);
    return piece && piece->range.first < lock->first && piece->range.last > lock->last;
}

/* After a lock in the middle of another, which makes three of one. */
static uint32_t used_at_most(const struct party *party)
{
    return party->held + party->waiting + 2;
}

static bool is_full(const struct lock_table *table, struct file *file, struct owner *owner,
                    const struct lock *lock)
{
    return used_at_most(owner->party) > table->most && may_add_pieces(file, owner, lock);
}

bool lock_has_room(const struct lock_table *table, uint64_t session, const struct lock *lock,
                   uint64_t number)
{
    const struct party *party = party_find(table, session);
    if (!party)
        return true;
    const struct process *process = hash_find(&party->processes, by_pid, &lock->pid);
    const uint32_t used = used_at_most(party), own = process ? process->held : 0;
    if (used <= LOCKS_MAX && own <= 2 * (LOCKS_MAX - used))
        return true;
    struct file *file = file_find(table, lock);
    struct owner *owner = owner_find(table, session, lock->owner);
    if (!file || !owner)
        return lock->type == LOCK_NONE;
    return (number && wait_find(owner, number)) || !may_add_pieces(file, owner, lock);
}

static enum err take(struct lock_table *table, uint64_t session, const struct lock *lock, bool asks)
{
    struct file *file = file_need(table, lock);
    struct owner *owner = owner_need(table, session, lock->owner);
    enum err err = OK;
    if (asks && blocked(file, owner, lock))
        err = ERR_HELD;
    else if (is_full(table, file, owner, lock))
        err = ERR_NOLCK;
    else
        put(table, file, owner, lock);
    owner_tidy(table, owner);
    settle(table);
    return err;
}

enum err lock_take(struct lock_table *table, uint64_t session, const struct lock *lock)
{
    return take(table, session, lock, true);
}

enum err lock_note(struct lock_table *table, uint64_t session, const struct lock *lock)
{
    return take(table, session, lock, false);
}

enum err lock_wait(struct lock_table *table, uint64_t session, const struct lock *lock,
                   uint64_t number)
{
    INVARIANT(number != 0 && lock->type != LOCK_NONE);
    struct file *file = file_need(table, lock);
    struct owner *owner = owner_need(table, session, lock->owner);
    struct wait *wait = wait_find(owner, number);
    enum err err = ERR_QUEUED;
    if (!wait && is_full(table, file, owner, lock)) {
        err = ERR_NOLCK;
    } else if (!wait) {
        wait = wait_add(table, file, owner, lock);
        wait->number = number;
        if (can_have(wait)) {
            err = OK;
            put(table, file, owner, lock);
        } else if (lock->whole) {
            carve(table, file, owner, lock);
        }
    }
    if (err == ERR_QUEUED && in_circle(table, wait))
        err = ERR_DEADLOCK;
    if (wait && err != ERR_QUEUED) {
        wait_leave(table, wait);
        free(wait);
    }
    owner_tidy(table, owner);
    settle(table);
    return err;
}

bool lock_cancel(struct lock_table *table, uint64_t session, const struct lock *lock,
                 uint64_t number)
{
    struct owner *owner = owner_find(table, session, lock->owner);
    struct wait *wait = owner ? wait_find(owner, number) : NULL;
    if (!wait)
        return false;
    wait_leave(table, wait);
    free(wait);
    owner_tidy(table, owner);
    settle(table);
    return true;
}

bool lock_granted(struct lock_table *table, uint64_t *session, uint64_t *number)
{
    struct wait *wait = TAILQ_FIRST(&table->granted);
    if (!wait)
        return false;
    *session = wait->session;
    *number = wait->number;
    TAILQ_REMOVE(&table->granted, wait, of_file);
    free(wait);
    return true;
}

bool lock_soften(struct lock_table *table, uint64_t session, const struct lock *lock)
{
    struct file *file = file_find(table, lock);
    struct owner *owner = owner_find(table, session, lock->owner);
    struct piece *piece = file && owner ? own_piece(file, owner, lock->first, lock->last) : NULL;
    bool found = false;
    while (piece) {
        const struct interval *range = &piece->range;
        const struct lock soft = {.first = range->first > lock->first ? range->first : lock->first,
                                  .last = range->last < lock->last ? range->last : lock->last,
                                  .type = LOCK_SHARED,
                                  .pid = piece->pid};
        if (piece->type == LOCK_EXCLUSIVE) {
            put(table, file, owner, &soft);
            found = true;
        }
        piece = soft.last < lock->last ? own_piece(file, owner, soft.last + 1, lock->last) : NULL;
    }
    settle(table);
    return found;
}

enum dropping { DROP_WAITS, DROP_ALL };

static void drop(struct lock_table *table, uint64_t session, enum dropping what)
{
    struct party *party = party_find(table, session);
    struct owner *owner = party ? RB_MIN(lock_owners, &party->owners) : NULL;
    while (owner) {
        struct owner *next = RB_NEXT(lock_owners, &party->owners, owner);
        struct piece *piece;
        struct wait *wait;
        while ((wait = LIST_FIRST(&owner->waits))) {
            wait_leave(table, wait);
            free(wait);
        }
        while (what == DROP_ALL && (piece = RB_ROOT(&owner->pieces)))
            piece_remove(table, piece);
        owner_tidy(table, owner); /* with the last one goes the party */
        owner = next;
    }
    settle(table);
}

void lock_drop_session(struct lock_table *table, uint64_t session)
{
    drop(table, session, DROP_ALL);
}

void lock_drop_waits(struct lock_table *table, uint64_t session)
{
    drop(table, session, DROP_WAITS);
}

void lock_drop_owner(struct lock_table *table, uint64_t session, uint64_t ino, uint64_t owner)
{
    for (int whole = 0; whole < 2; whole++) {
        const struct lock none = {.ino = ino, .owner = owner, .last = LOCK_END, .whole = whole};
        enum err err = lock_take(table, session, &none);
        INVARIANT(err == OK); /* no range is split */
    }
}

/* --- looking --- */

static struct lock lock_of(const struct piece *piece)
{
    return (struct lock){.ino = piece->file->ino,
                         .owner = piece->owner->number,
                         .first = piece->range.first,
                         .last = piece->range.last,
                         .type = piece->type,
                         .whole = piece->file->whole,
                         .pid = piece->pid};
}

static bool stands_before(const struct piece *a, const struct piece *b)
{
    if (a->range.first != b->range.first)
        return a->range.first < b->range.first;
    if (a->owner->party->session != b->owner->party->session)
        return a->owner->party->session < b->owner->party->session;
    return a->owner->number < b->owner->number;
}

/* Of `first` and the tree's pieces in the way, the one that stands before all others. */
static const struct piece *foremost(struct interval_tree *tree, const struct owner *owner,
                                    const struct lock *lock, const struct piece *first)
{
    const struct piece *piece = next_in_tree(tree, owner, lock, NULL);
    for (; piece && (!first || piece->range.first <= first->range.first);
         piece = next_in_tree(tree, owner, lock, piece))
        if (!first || stands_before(piece, first))
            first = piece;
    return first;
}

bool lock_test(const struct lock_table *table, uint64_t session, const struct lock *lock,
               struct lock *found, uint64_t *found_session)
{
    struct file *file = file_find(table, lock);
    const struct owner *owner = owner_find(table, session, lock->owner);
    if (!file || lock->type == LOCK_NONE)
        return false;
    const struct piece *first = foremost(&file->exclusive, owner, lock, NULL);
    if (lock->type == LOCK_EXCLUSIVE)
        first = foremost(&file->shared, owner, lock, first);
    if (!first)
        return false;
    *found = lock_of(first);
    *found_session = first->owner->party->session;
    return true;
}

bool lock_waited_for(const struct lock_table *table, uint64_t session, struct lock *found)
{
    struct party *party = party_find(table, session);
    struct owner *owner;
    struct piece *piece;
    const struct wait *wait;
    if (!party)
        return false;
    RB_FOREACH(owner, lock_owners, &party->owners)
    RB_FOREACH(piece, lock_pieces, &owner->pieces)
    TAILQ_FOREACH(wait, &piece->file->waits, of_file)
    if (wait->session != session && in_the_way(piece, wait->owner, &wait->lock)) {
        *found = lock_of(piece);
        return true;
    }
    return false;
}

bool lock_holds(const struct lock_table *table, uint64_t session, const struct lock *lock)
{
    struct file *file = file_find(table, lock);
    struct owner *owner = owner_find(table, session, lock->owner);
    return file && owner && own_piece(file, owner, 0, UINT64_MAX);
}

bool lock_only_of(const struct lock_table *table, uint64_t session, const struct lock *lock)
{
    const struct file *file = file_find(table, lock);
    const struct party *party = party_find(table, session);
    if (!file)
        return true;
    const struct holding *holding = party ? hash_find(&party->holdings, by_file, &file) : NULL;
    return file->held == (holding ? holding->held : 0) && TAILQ_EMPTY(&file->waits);
}

bool lock_any(const struct lock_table *table, uint64_t ino)
{
    const struct file *ranges = file_find(table, &(struct lock){.ino = ino});
    const struct file *whole = file_find(table, &(struct lock){.ino = ino, .whole = true});
    return (ranges && ranges->held) || (whole && whole->held);
}

uint32_t lock_count(const struct lock_table *table, uint64_t session)
{
    const struct party *party = party_find(table, session);
    return party ? party->held : 0;
}

uint32_t lock_count_all(const struct lock_table *table)
{
    return table->held;
}

void lock_each(const struct lock_table *table, uint64_t session,
               void (*each)(void *ctx, const struct lock *lock), void *ctx)
{
    struct party *party = party_find(table, session);
    struct owner *owner;
    struct piece *piece;
    if (!party)
        return;
    RB_FOREACH(owner, lock_owners, &party->owners)
    RB_FOREACH(piece, lock_pieces, &owner->pieces)
    {
        struct lock lock = lock_of(piece);
        each(ctx, &lock);
    }
}

/* --- the same on several machines --- */

void lock_most(struct lock_table *table, uint32_t most)
{
    table->most = most;
}

void lock_place(struct lock_table *table, uint64_t place)
{
    INVARIANT(place >= table->order);
    table->order = place;
}

void lock_each_wait(const struct lock_table *table, uint64_t session,
                    void (*each)(void *ctx, const struct lock_waiting *waiting), void *ctx)
{
    struct party *party = party_find(table, session);
    struct owner *owner;
    const struct wait *wait;
    if (!party)
        return;
    RB_FOREACH(owner, lock_owners, &party->owners)
    LIST_FOREACH(wait, &owner->waits, of_owner)
    {
        struct lock_waiting waiting = {wait->lock, wait->number, wait->order};
        waiting.lock.ino = wait->file->ino;
        each(ctx, &waiting);
    }
}

void lock_wait_again(struct lock_table *table, uint64_t session, const struct lock_waiting *waiting)
{
    const struct lock *lock = &waiting->lock;
    struct file *file = file_need(table, lock);
    struct owner *owner = owner_need(table, session, lock->owner);
    INVARIANT(waiting->place > table->order);
    table->order = waiting->place - 1;
    wait_add(table, file, owner, lock)->number = waiting->number;
    stir(table, file);
    settle(table); /* T3 held, and does again */
}

/* --- making and ending --- */

struct lock_table *lock_table_new(void)
{
    struct lock_table *table = zalloc(sizeof *table);
    table->most = LOCKS_MAX;
    RB_INIT(&table->files);
    RB_INIT(&table->parties);
    TAILQ_INIT(&table->granted);
    return table;
}

void lock_table_free(struct lock_table *table)
{
    struct party *party;
    uint64_t session, number;
    if (!table)
        return;
    while ((party = RB_MIN(lock_parties, &table->parties)))
        lock_drop_session(table, party->session);
    while (lock_granted(table, &session, &number))
        ;
    INVARIANT(RB_EMPTY(&table->files) && table->held == 0);
    free(table);
}

/* --- the law --- */

static void check_piece(struct piece *piece)
{
    const struct lock lock = lock_of(piece);
    const struct piece *next = RB_NEXT(lock_pieces, NULL, piece);
    INVARIANT(lock.type != LOCK_NONE && lock.first <= lock.last);
    INVARIANT(!blocked(piece->file, piece->owner, &lock)); /* T1 */
    if (!next || next->file != piece->file)
        return;
    INVARIANT(lock.last < next->range.first); /* T2 */
    INVARIANT(lock.type != next->type || lock.last + 1 != next->range.first);
}

static uint32_t check_tree(struct interval_tree *tree)
{
    uint32_t count = 0;
    for (struct interval *range = NULL; (range = interval_next(tree, 0, UINT64_MAX, range));
         count++)
        check_piece(OWNER(range, struct piece, range));
    return count;
}

void lock_check(struct lock_table *table)
{
    struct file *file;
    uint32_t held = 0;
    INVARIANT(!table->stirred);
    RB_FOREACH(file, lock_files, &table->files)
    {
        INVARIANT(first_of(file) == NULL); /* T3 */
        INVARIANT(check_tree(&file->shared) + check_tree(&file->exclusive) == file->held);
        held += file->held;
    }
    INVARIANT(held == table->held);
}
