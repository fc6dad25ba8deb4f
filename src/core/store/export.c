/* SPDX-License-Identifier: MIT
 *
 * export.c: whole objects of a snapshot as one record, for a replica that lacks them.
 *
 * The entries are made from the index at once; the bytes of blocks are read into the payload while
 * the loop goes on (read.c, which verifies them and keeps their segments from being removed).
 *
 * Before the version that is asked for stand those that the volume's snapshots have of the object,
 * oldest first; of a block, what each changed.
 */
#include <stdlib.h>
#include <string.h>

#include "core/store/store_private.h"

#define ENTRY_COST 64u        /* of an encoded entry beyond value and checksums, at most */
#define BARE_COST  256u       /* of a block without its bytes, mostly */
#define PAST_MOST  (3u << 20) /* bytes of one object for snapshots: it has to fit a message */

struct exporting {
    struct store_read read;
    struct store_export *export;
    struct arena arena; /* of entries, values, checksums, ranges */
    struct entry *entries;
    struct store_range *ranges;
    uint32_t count, room, range_count;
    uint64_t payload_len;
    uint8_t *payload, *head;
    size_t head_len;
    struct store *store;
    bool by_page;  /* store_export_readable: each page has its own entry, and its own read */
    uint32_t next; /* the entry that is read then */
};

static void exporting_free(struct exporting *e)
{
    arena_free(&e->arena);
    free(e->entries);
    free(e->payload);
    free(e->head);
    free(e);
}

void store_export_free(struct store_export *export)
{
    if (export->impl)
        exporting_free(export->impl);
    export->impl = NULL;
}

static struct entry *add_entry(struct exporting *e, const struct object_key *key,
                               struct stamp stamp, enum write_action action)
{
    if (e->count == e->room) {
        e->room = e->room ? e->room * 2 : 64;
        e->entries = allocated(realloc(e->entries, sizeof *e->entries * e->room));
    }
    struct entry *entry = &e->entries[e->count++];
    *entry = (struct entry){.action = action, .key = *key, .stamp = stamp};
    return entry;
}

/* How many pages from `first` on one entry can carry: all but the last are full, and all differ
 * from the version before. */
static uint32_t run_of(const struct version *version, uint32_t first, const struct version *before)
{
    uint32_t n = 0;
    while (first + n < BLOCK_PAGES && version->pages[first + n].state == PAGE_DATA &&
           !(before && page_same(&version->pages[first + n], &before->pages[first + n]))) {
        n++;
        if (version->pages[first + n - 1].len < PAGE_BYTES)
            break;
    }
    return n;
}

/* How many from `first` on are data whose bytes do not come along. */
static uint32_t elsewhere_of(const struct exporting *e, const struct version *version,
                             uint32_t first, const struct version *before)
{
    uint32_t n = 0;
    while (first + n < BLOCK_PAGES &&
           (version->pages[first + n].state == PAGE_ELSEWHERE ||
            (e->export->bare && version->pages[first + n].state == PAGE_DATA)) &&
           !(before && page_same(&version->pages[first + n], &before->pages[first + n])))
        n++;
    return n;
}

static void add_run(struct exporting *e, const struct object_key *key,
                    const struct version *version, uint32_t first, uint32_t n)
{
    uint32_t *sums = ARENA_ARRAY(&e->arena, uint32_t, n);
    for (uint32_t c = 0; c < n; c++)
        sums[c] = version->pages[first + c].sum;
    struct entry *entry = add_entry(e, key, version->stamp, WRITE_PAGES);
    entry->first_page = first;
    entry->length = (n - 1) * PAGE_BYTES + version->pages[first + n - 1].len;
    entry->sums = sums;
    e->payload_len += entry->length;
    e->range_count++;
}

/* Pages of which no bytes come along. */
static void add_empty(struct exporting *e, const struct object_key *key, const struct entry *what)
{
    struct entry *entry = add_entry(e, key, what->stamp, what->action);
    entry->first_page = what->first_page;
    entry->length = what->length;
}

static void add_hole(struct exporting *e, const struct object_key *key, struct stamp stamp,
                     uint32_t page)
{
    add_empty(
        e, key,
        &(struct entry){.action = WRITE_PUNCH, .first_page = page, .length = 1, .stamp = stamp});
}

/* `before`: the version that the entries before it have made, or NULL. */
static void add_block(struct exporting *e, const struct object_key *key,
                      const struct version *version, const struct version *before)
{
    uint32_t count = e->count;
    for (uint32_t i = 0; i < BLOCK_PAGES;) {
        uint32_t away =
            key->kind == OBJECT_BLOCK || !e->export->bare ? elsewhere_of(e, version, i, before) : 0;
        uint32_t n = away ? away : run_of(version, i, before);
        if (n && e->by_page)
            n = 1;
        if (away)
            add_empty(e, key,
                      &(struct entry){.action = WRITE_ELSEWHERE,
                                      .first_page = i,
                                      .length = n,
                                      .stamp = version->stamp});
        else if (n)
            add_run(e, key, version, i, n);
        else if (before && page_holds(&before->pages[i]) && !page_holds(&version->pages[i]))
            add_hole(e, key, version->stamp, i);
        i += n ? n : 1;
    }
    /* It is another version all the same: some page that is none was punched again. */
    for (uint32_t i = 0; i < BLOCK_PAGES && before && e->count == count; i++)
        if (!page_holds(&version->pages[i]))
            add_hole(e, key, version->stamp, i);
}

static void add_small(struct exporting *e, const struct object_key *key,
                      const struct version *version)
{
    struct entry *entry = add_entry(e, key, version->stamp, WRITE_PUT);
    entry->value.len = version->value.len;
    entry->value.data = arena_copy(&e->arena, version->value.data, version->value.len);
}

/* What the object adds to the record, at most. */
static uint64_t cost_of(const struct version *version, const struct version *before)
{
    uint64_t cost = ENTRY_COST + version->value.len;
    for (uint32_t i = 0; version->block && i < BLOCK_PAGES; i++)
        if (page_holds(&version->pages[i]) &&
            !(before && page_same(&version->pages[i], &before->pages[i])))
            cost += version->pages[i].len + sizeof version->pages[i].sum + ENTRY_COST / 8;
    return cost;
}

/* --- what snapshots have of it --- */

/* The next version behind `before` (ZERO: the first) that a snapshot has and the volume no more at
 * `newest`; NOENT: there is none. */
static enum err next_past(struct store *store, const struct object_key *key, struct stamp before,
                          struct stamp newest, struct version *version)
{
    const struct snapshots *all = &store->snapshots;
    for (uint32_t i = 0; i < all->count && stamp_compare(all->list[i].at, newest) < 0; i++) {
        if (stamp_compare(all->list[i].at, before) <= 0)
            continue;
        enum err err = lookup(store, key, all->list[i].at, version);
        if (err != ERR_NOENT && (err || stamp_compare(version->stamp, before) > 0))
            return err;
    }
    return ERR_NOENT;
}

struct past {
    struct version last; /* the one that the entries so far have made */
    bool any;
    struct stamp from; /* the first that there is room for; ZERO: all */
    uint64_t cost;
};

/* A version that snapshots have, and what it takes: as the first one, or behind the one before. */
struct step {
    struct stamp stamp;
    uint64_t first, behind;
};

/* The oldest of the steps with which all that follows fits; what that takes is past->cost. */
static uint32_t first_that_fits(const struct step *steps, uint32_t count, uint32_t most,
                                struct past *past)
{
    uint64_t later = steps[count].behind;
    uint32_t from = count;
    past->cost = steps[count].first;
    while (from > 0 && steps[from - 1].first + later <= most) {
        from--;
        past->cost = steps[from].first + later;
        later += steps[from].behind;
    }
    return from;
}

/* From which one on they fit a message, and the joiner's segments, which are as large as those
 * here. */
static enum err measure_past(struct store *store, const struct object_key *key,
                             const struct version *newest, struct past *past)
{
    uint32_t most = store->limits.segment_bytes / 8 * 7, count = 0;
    struct step *steps = allocated(malloc(sizeof *steps * (store->snapshots.count + 1)));
    struct version version, last;
    struct stamp at = STAMP_ZERO;
    enum err err;
    while ((err = next_past(store, key, at, newest->stamp, &version)) == OK) {
        steps[count] = (struct step){version.stamp, cost_of(&version, NULL),
                                     cost_of(&version, count ? &last : NULL)};
        at = version.stamp;
        last = version;
        count++;
    }
    steps[count] =
        (struct step){newest->stamp, cost_of(newest, NULL), cost_of(newest, count ? &last : NULL)};
    uint32_t from = first_that_fits(steps, count, most < PAST_MOST ? most : PAST_MOST, past);
    past->from = from ? steps[from - 1].stamp : STAMP_ZERO;
    free(steps);
    return err == ERR_NOENT ? OK : err;
}

static void add_state(struct exporting *e, const struct object_key *key,
                      const struct version *version, struct past *past)
{
    if (version->block && (past->any || version_present(version)))
        add_block(e, key, version, past->any ? &past->last : NULL);
    else if (version_present(version))
        add_small(e, key, version);
    else if (past->any)
        add_entry(e, key, version->stamp, WRITE_DELETE);
    past->any = past->any || version_present(version);
    past->last = *version;
}

/* The last of the snapshots that have the version at `from` of the object, or one before it: what
 * they have does not go into the message. */
static struct stamp left_out(struct store *store, const struct object_key *key, struct stamp from)
{
    const struct snapshots *all = &store->snapshots;
    struct stamp last = STAMP_ZERO;
    struct version version;
    for (uint32_t i = 0; i < all->count && stamp_compare(from, STAMP_ZERO) != 0; i++)
        if (lookup(store, key, all->list[i].at, &version) == OK &&
            stamp_compare(version.stamp, from) <= 0)
            last = all->list[i].at;
    return last;
}

/* As add_state, for all that snapshots have of the object; what is left out is noted. */
static enum err add_past(struct store *store, struct exporting *e, const struct object_key *key,
                         const struct version *newest, struct past *past)
{
    struct version version;
    enum err err;
    struct stamp at = past->from, without = left_out(store, key, at);
    if (stamp_compare(without, e->export->left_out) > 0)
        e->export->left_out = without;
    while ((err = next_past(store, key, at, newest->stamp, &version)) == OK) {
        add_state(e, key, &version, past);
        at = version.stamp;
    }
    return err == ERR_NOENT ? OK : err;
}

bool snapshots_fit(struct store *store, const struct object_key *key)
{
    struct version newest;
    struct past past = {.cost = 0};
    return lookup(store, key, STAMP_MAX, &newest) == OK &&
           measure_past(store, key, &newest, &past) == OK &&
           stamp_compare(left_out(store, key, past.from), store->snapshots.lost) <= 0;
}

/* The object as it is to be given; NOENT: it is not there. */
static enum err version_of(struct store *store, const struct store_export *export,
                           const struct object_key *key, struct version *version)
{
    if (stamp_compare(export->gone_by, export->at) > 0 && !store->snapshots.count) {
        enum err err = lookup(store, key, STAMP_MAX, version);
        if (err)
            return err;
        if (!version_present(version) && stamp_compare(version->stamp, export->at) > 0 &&
            stamp_compare(version->stamp, export->gone_by) <= 0) {
            MARK(export_gone);
            return ERR_NOENT;
        }
    }
    return lookup(store, key, export->at, version);
}

static enum err add_object(struct store *store, struct exporting *e, const struct object_key *key,
                           const struct version *version, struct past *past)
{
    uint32_t count = e->count;
    enum err err = past->cost ? add_past(store, e, key, version, past) : OK;
    if (!err)
        add_state(e, key, version, past);
    if (!err && e->count == count)
        add_entry(e, key, version->stamp, WRITE_DELETE);
    return err;
}

/* Takes as many of the keys as go into one record. */
static enum err plan(struct store *store, struct exporting *e)
{
    struct store_export *export = e->export;
    uint64_t bytes = 0;
    if (!store_readable(store, export->at))
        return ERR_SNAPSHOT_GONE;
    for (; export->taken < export->count; export->taken++) {
        const struct object_key *key = &export->keys[export->taken];
        struct version version = {.stamp = STAMP_ZERO, .block = object_kind_is_block(key->kind)};
        struct past past = {.cost = 0};
        if (!object_kind_is_shared(key->kind))
            return ERR_DECODE;
        enum err err = version_of(store, export, key, &version);
        if (!err && snapshots_history(store, key, version.stamp))
            err = measure_past(store, key, &version, &past);
        if (err && err != ERR_NOENT)
            return err;
        if (err)
            version = (struct version){.stamp = STAMP_ZERO, .block = version.block};
        bool bare = export->bare && key->kind == OBJECT_BLOCK;
        bytes += past.cost ? past.cost : bare ? BARE_COST : cost_of(&version, NULL);
        if (export->taken && bytes > export->most_bytes)
            return OK;
        err = add_object(store, e, key, &version, &past);
        if (err)
            return err;
    }
    return OK;
}

static void encode_head(struct exporting *e)
{
    struct record_out record = {.entries = e->entries, .count = e->count, .own_stamps = true};
    uint32_t *weights = ARENA_ARRAY(&e->arena, uint32_t, e->count + 1);
    void *packed;
    e->head_len = record_measure(&record, &e->arena, weights, &packed);
    e->head = allocated(malloc(e->head_len + 1));
    record_encode(packed, e->head);
}

static void plan_read(struct exporting *e)
{
    uint32_t n = 0;
    uint64_t at = 0;
    e->payload = allocated(malloc(e->payload_len + 1));
    e->ranges = ARENA_ARRAY(&e->arena, struct store_range, e->range_count + 1);
    for (uint32_t i = 0; i < e->count; i++) {
        const struct entry *entry = &e->entries[i];
        if (entry->action != WRITE_PAGES)
            continue;
        e->ranges[n++] = (struct store_range){.block = entry->key,
                                              .offset = entry->first_page * PAGE_BYTES,
                                              .length = entry->length,
                                              .into = e->payload + at,
                                              .at = entry->stamp};
        at += entry->length;
    }
    INVARIANT(n == e->range_count && at == e->payload_len);
}

static void conclude(struct exporting *e, enum err err)
{
    struct store_export *export = e->export;
    export->err = err;
    if (err) {
        export->taken = 0;
        return;
    }
    export->head = (struct bytes){e->head, e->head_len};
    export->payload = (struct bytes){e->payload, e->payload_len};
}

static void read_over(struct store_read *read)
{
    struct exporting *e = (struct exporting *)(void *)read; /* its first member */
    conclude(e, read->err);
    e->export->done(e->export);
}

static struct exporting *begin(struct store *store, struct store_export *export)
{
    struct exporting *e = zalloc(sizeof *e);
    e->store = store;
    e->export = export;
    export->impl = e;
    export->taken = 0;
    export->left_out = STAMP_ZERO;
    export->head = export->payload = (struct bytes){NULL, 0};
    arena_init(&e->arena);
    return e;
}

static bool has_lost_pages(const struct exporting *e)
{
    for (uint32_t i = 0; i < e->count && !e->export->bare; i++)
        if (e->entries[i].action == WRITE_ELSEWHERE)
            return e->store->identity.format != FORMAT_PARTIAL;
    return false;
}

bool store_export(struct store *store, struct store_export *export)
{
    struct exporting *e = begin(store, export);
    enum err err = plan(store, e);
    if (!err && has_lost_pages(e))
        err = ERR_CORRUPT;
    if (err) {
        conclude(e, err);
        return true;
    }
    encode_head(e);
    plan_read(e);
    e->read = (struct store_read){
        .at = export->at, .ranges = e->ranges, .count = e->range_count, .done = read_over};
    if (!store_read(store, &e->read))
        return false;
    conclude(e, e->read.err);
    return true;
}

/* --- around unreadable pages (salvage.h, SA3) --- */

static enum err take_page(struct exporting *e)
{
    struct entry *entry = &e->entries[e->next++];
    INVARIANT(entry->action == WRITE_PAGES && entry->length <= PAGE_BYTES);
    e->ranges++;
    if (e->read.err != ERR_CORRUPT && e->read.err != ERR_IO) {
        e->payload_len += entry->length;
        return e->read.err;
    }
    entry->action = WRITE_ELSEWHERE;
    entry->length = 1;
    entry->sums = NULL;
    return OK;
}

static void page_came(struct store_read *read);

/* True: the export has ended. */
static bool read_pages(struct exporting *e, enum err err)
{
    while (!err && e->next < e->count) {
        if (e->entries[e->next].action != WRITE_PAGES) {
            e->next++;
            continue;
        }
        e->ranges->into = e->payload + e->payload_len;
        e->read = (struct store_read){
            .at = e->export->at, .ranges = e->ranges, .count = 1, .done = page_came};
        if (!store_read(e->store, &e->read))
            return false;
        err = take_page(e);
    }
    if (!err)
        encode_head(e);
    conclude(e, err ? err : e->store->failed);
    return true;
}

static void page_came(struct store_read *read)
{
    struct exporting *e = OWNER(read, struct exporting, read);
    if (read_pages(e, take_page(e)))
        e->export->done(e->export);
}

bool store_export_readable(struct store *store, struct store_export *export)
{
    struct exporting *e = begin(store, export);
    e->by_page = true;
    enum err err = plan(store, e);
    if (!err)
        plan_read(e);
    e->payload_len = 0;
    return read_pages(e, err);
}
