/* SPDX-License-Identifier: MIT
 *
 * export.c: whole objects of a snapshot as one record, for a replica that lacks them.
 *
 * The entries are made from the index at once; the bytes of blocks are read into the payload while
 * the loop goes on (read.c, which verifies them and keeps their segments from being removed).
 *
 * Before the version that is asked for stand those that the volume's snapshots have of the object,
 * or with `versions` all older ones, oldest first; of a block, what each changed.
 *
 * Invariants
 *   XP1  No version that a snapshot has is left out, unless the caller asks for OVERFLOW_OMITS.
 *   XP2  An object that overflows has its records to itself. Each has at least one version, and
 *        ends between two versions.
 */
#include <stdlib.h>
#include <string.h>

#include "core/base/grow.h"
#include "core/store/delta.h"
#include "core/store/elsewhere.h"
#include "core/store/store_private.h"
#include "core/store/versions.h"

#define ENTRY_COST    64u  /* of an encoded entry beyond value and checksums, at most */
#define BARE_COST     256u /* of a block without its bytes, mostly */
#define VERSION_COST  (BLOCK_PAGES * ENTRY_COST) /* bounds its entries, and the work for a record */
#define PART_MOST     (3u << 20) /* bytes of one object in one record: it has to fit a message */
#define PARTS_PENDING 16u        /* so many fit into what may wait for the log */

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
    uint8_t *omits; /* as omitted_pages.map */
    uint32_t page_count, omits_room;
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
    free(e->omits);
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

/* The next page of the payload, of the key that is being taken. */
static void note_page(struct exporting *e, const struct page *page)
{
    const struct store_export *export = e->export;
    const uint32_t n = e->page_count++;
    if (!export->has || export->after.time || e->by_page)
        return;
    if (n % 8 == 0) {
        e->omits = grow(e->omits, n / 8, &e->omits_room, 1);
        e->omits[n / 8] = 0;
    }
    if (stamp_compare(page->stamp, export->has[export->taken]) <= 0)
        e->omits[n / 8] |= (uint8_t)(1u << n % 8);
}

static void add_run(struct exporting *e, const struct object_key *key,
                    const struct version *version, uint32_t first, uint32_t n)
{
    uint32_t *sums = ARENA_ARRAY(&e->arena, uint32_t, n);
    for (uint32_t c = 0; c < n; c++) {
        sums[c] = version->pages[first + c].sum;
        note_page(e, &version->pages[first + c]);
    }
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

/* --- its older versions --- */

/* The next version behind `before` (ZERO: the first) that is to be given, and that the volume has
 * no more at `newest`; NOENT: there is none. */
static enum err next_past(const struct exporting *e, const struct object_key *key,
                          struct stamp before, struct stamp newest, struct version *version)
{
    struct store *store = e->store;
    const struct snapshots *all = &store->snapshots;
    if (e->export->versions) {
        enum err err = lookup_next(store, key, before, newest, version);
        return !err && stamp_compare(version->stamp, newest) == 0 ? ERR_NOENT : err;
    }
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
};

/* It has to fit the joiner's segments, too, which are as large as those here. */
static uint64_t part_bytes(const struct store *store)
{
    uint64_t segment = (uint64_t)store->limits.segment_bytes / 8 * 7;
    uint64_t pending = store->limits.pending_bytes / PARTS_PENDING;
    uint64_t most = segment < pending ? segment : pending;
    return most < PART_MOST ? most : PART_MOST;
}

static uint64_t cost_in_past(const struct exporting *e, const struct version *version,
                             const struct version *before)
{
    return cost_of(version, before) + (e->export->versions ? VERSION_COST : 0);
}

/* What `newest` adds to the record with the versions before it; or more than one part takes. */
static enum err measure_past(const struct exporting *e, const struct object_key *key,
                             const struct version *newest, uint64_t *cost)
{
    struct version version, last = {.stamp = STAMP_ZERO};
    enum err err;
    *cost = 0;
    while ((err = next_past(e, key, last.stamp, newest->stamp, &version)) == OK) {
        *cost += cost_in_past(e, &version, *cost ? &last : NULL);
        if (*cost > part_bytes(e->store))
            return OK;
        last = version;
    }
    *cost += cost_in_past(e, newest, *cost ? &last : NULL);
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

/* As add_state, for the versions behind past->last up to `newest`, or for one part of them. */
static enum err add_history(struct exporting *e, const struct object_key *key, struct stamp newest,
                            struct past *past)
{
    uint32_t count = e->count;
    for (uint64_t bytes = 0; stamp_compare(past->last.stamp, newest) < 0;) {
        struct version version;
        enum err err = next_past(e, key, past->last.stamp, newest, &version);
        if (err == ERR_NOENT)
            err = lookup(e->store, key, newest, &version);
        if (err)
            return err;
        bytes += cost_in_past(e, &version, past->any ? &past->last : NULL);
        if (e->count > count && bytes > part_bytes(e->store)) {
            INVARIANT(count == 0 && e->export->overflow == OVERFLOW_CONTINUES); /* XP2 */
            e->export->reached = e->entries[e->count - 1].stamp;
            break;
        }
        add_state(e, key, &version, past);
    }
    if (!past->any) /* none of them is present */
        add_entry(e, key, newest, WRITE_DELETE);
    return OK;
}

/* The object as it is to be given; NOENT: it is not there. Where earlier states can be read, one
 * that was deleted meanwhile still belongs to them. */
static enum err version_of(struct store *store, const struct store_export *export,
                           const struct object_key *key, struct version *version)
{
    if (stamp_compare(export->gone_by, export->at) > 0 && !store_keeps_old(store)) {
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

static void add_newest(struct exporting *e, const struct object_key *key,
                       const struct version *version)
{
    if (version_present(version))
        add_state(e, key, version, &(struct past){.any = false});
    else
        add_entry(e, key, version->stamp, WRITE_DELETE);
}

/* XP1, of the first key. */
static enum err add_overflowing(struct exporting *e, const struct version *newest)
{
    struct store_export *export = e->export;
    struct past past = {.any = false};
    if (export->overflow == OVERFLOW_OMITS || MUTANT(long_history_dropped)) {
        export->left_out = MUTANT(long_history_dropped) ? STAMP_ZERO : newest->stamp;
        snapshots_before(e->store, &export->left_out);
        add_newest(e, export->keys, newest);
        return OK;
    }
    return export->overflow == OVERFLOW_CONTINUES
               ? add_history(e, export->keys, newest->stamp, &past)
               : ERR_LIMIT;
}

static void keep_pages(struct version *version, uint32_t pages)
{
    for (uint32_t i = 0; version->block && i < BLOCK_PAGES; i++)
        if (!(pages >> i & 1))
            version->pages[i].state = PAGE_ABSENT;
}

/* Takes as many of the keys as go into one record. */
static enum err add_objects(struct store *store, struct exporting *e)
{
    struct store_export *export = e->export;
    for (uint64_t bytes = 0; export->taken < export->count; export->taken++) {
        const struct object_key *key = &export->keys[export->taken];
        struct version version = {.stamp = STAMP_ZERO, .block = object_kind_is_block(key->kind)};
        uint64_t history = 0;
        if (!object_kind_is_shared(key->kind))
            return ERR_DECODE;
        enum err err = version_of(store, export, key, &version);
        if (!err && export->pages)
            keep_pages(&version, export->pages);
        else if (!err && history_hash(store, key, version.stamp, export->versions))
            err = measure_past(e, key, &version, &history);
        if (err && err != ERR_NOENT)
            return err;
        if (err)
            version = (struct version){.stamp = STAMP_ZERO, .block = version.block};
        bool bare = export->bare && key->kind == OBJECT_BLOCK,
             overflows = history > part_bytes(store);
        bytes += history ? history : bare ? BARE_COST : cost_of(&version, NULL);
        if (export->taken && (overflows || bytes > export->most_bytes))
            return OK;
        if (overflows) {
            err = add_overflowing(e, &version);
            export->taken = !export->reached.time;
            return err;
        }
        if (!history)
            add_newest(e, key, &version);
        else if ((err = add_history(e, key, version.stamp, &(struct past){.any = false})) != OK)
            return err;
    }
    return OK;
}

/* Is the version with which the last part ended still here? Its snapshot may have been deleted. */
static bool can_continue(const struct exporting *e, struct version *last, struct version *newest)
{
    const struct store_export *export = e->export;
    return export->after.time && export->count && export->overflow == OVERFLOW_CONTINUES &&
           object_kind_is_tree(export->keys->kind) &&
           lookup(e->store, export->keys, export->after, last) == OK &&
           stamp_compare(last->stamp, export->after) == 0 &&
           version_of(e->store, export, export->keys, newest) == OK &&
           stamp_compare(newest->stamp, export->after) > 0;
}

static enum err plan(struct store *store, struct exporting *e)
{
    struct store_export *export = e->export;
    struct past past = {.any = true};
    struct version newest;
    if (!store_readable(store, export->at))
        return ERR_SNAPSHOT_GONE;
    if (!can_continue(e, &past.last, &newest)) {
        export->after = STAMP_ZERO;
        return add_objects(store, e);
    }
    enum err err = add_history(e, export->keys, newest.stamp, &past);
    export->taken = !export->reached.time;
    return err;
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

/* The whole payload has been read; what is sent of it moves to its front. */
static void omit_pages(struct exporting *e)
{
    const uint64_t hash = delta_hash(e->export->payload);
    uint32_t page = 0, from = 0, to = 0;
    for (uint32_t i = 0; i < e->count; i++)
        for (uint32_t rest = entry_payload(&e->entries[i]); rest; page++) {
            const uint32_t len = rest < PAGE_BYTES ? rest : PAGE_BYTES;
            if (!(e->omits[page / 8] >> page % 8 & 1)) {
                memmove(e->payload + to, e->payload + from, len);
                to += len;
            }
            from += len;
            rest -= len;
        }
    INVARIANT(page == e->page_count && from == e->payload_len);
    e->export->payload.len = to;
    if (to < from)
        e->export->omitted = (struct omitted_pages){{e->omits, (page + 7) / 8}, from - to, hash};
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
    if (e->omits)
        omit_pages(e);
}

static void read_over(struct store_read *read)
{
    struct exporting *e = (struct exporting *)(void *)read; /* its first member */
    conclude(e, read->err);
    e->export->done(e->export);
}

static struct exporting *begin(struct store *store, struct store_export *export)
{
    INVARIANT(!export->versions || export->overflow == OVERFLOW_CONTINUES);
    struct exporting *e = zalloc(sizeof *e);
    e->store = store;
    e->export = export;
    export->impl = e;
    export->taken = 0;
    export->left_out = export->reached = STAMP_ZERO;
    export->head = export->payload = (struct bytes){NULL, 0};
    export->omitted = (struct omitted_pages){0};
    arena_init(&e->arena);
    return e;
}

static bool has_lost_pages(const struct exporting *e)
{
    for (uint32_t i = 0; i < e->count && !e->export->bare; i++)
        if (e->entries[i].action == WRITE_ELSEWHERE)
            return !store_is_hoard(e->store);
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
