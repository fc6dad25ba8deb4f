/* SPDX-License-Identifier: MIT
 *
 * walk.c: all objects of a snapshot, in order, and what hash their names and stamps have.
 *
 * A digest is the sum of a hash for each object: so digests of adjoining ranges add up to that of
 * both, and leaves of a hash tree can be cut anywhere. It is no defence against a peer that wants
 * two different sets to look the same.
 *
 * What objects hold is hashed for a scrub, which looks for replicas that differ although nothing in
 * them is damaged.
 *
 * What only snapshots have of an object counts with it, and alone when the object has been deleted:
 * its deletion is remembered then (move.c, V2), so that it has a stamp as well (snapshots.h, N2).
 */
#include "core/store/store_private.h"
#include "core/store/versions.h"

/* A brief visit ends after so many objects that are not present. */
#define PASSED_MOST(most) (UINT64_C(1024) + UINT64_C(8) * (most))

static const struct object_key last_key = {OBJECT_NOTE - 1, UINT64_MAX, UINT64_MAX};

struct visit {
    struct store *store;
    struct stamp at;
    uint32_t most;
    bool (*each)(void *ctx, const struct object_key *key, const struct version *version);
    void *ctx;
    bool past;     /* also what only snapshots have */
    bool versions; /* and any old version */
    bool gone;     /* also what has been deleted */
    bool brief;
    /* out */
    uint64_t history;       /* of that, during a call of `each` */
    bool stopped;           /* before the end of the range */
    struct object_key next; /* stopped: where to go on */
};

/* Stops at the object that would be one too many, so that there is one where it stops. */
static enum err visit_range(struct visit *visit, struct object_key from, struct object_key to)
{
    struct walk walk;
    struct object_key key;
    uint64_t given = 0, passed = 0;
    if (!store_readable(visit->store, visit->at))
        return ERR_SNAPSHOT_GONE;
    enum err err = walk_begin(&walk, visit->store, from, to);
    while (!err && (err = walk_next(&walk, &key)) == OK) {
        struct version version;
        err = lookup(visit->store, &key, visit->at, &version);
        if (err && err != ERR_NOENT)
            return err;
        visit->history = !err && visit->past
                             ? history_hash(visit->store, &key, version.stamp, visit->versions)
                             : 0;
        bool there = !err && (version_present(&version) || visit->history || visit->gone);
        err = OK;
        visit->next = key;
        visit->stopped =
            there ? given == visit->most : visit->brief && passed++ == PASSED_MOST(visit->most);
        if (visit->stopped)
            return OK;
        if (!there)
            continue;
        given++;
        if (visit->each(visit->ctx, &key, &version))
            continue;
        visit->stopped = object_key_next(&visit->next);
        return OK;
    }
    return err == ERR_NOENT ? OK : err;
}

struct telling {
    bool (*each)(void *ctx, const struct object_key *key, const struct object_version *version);
    void *ctx;
    const struct visit *visit;
    struct store_walk *walk;
};

static bool tell_object(void *ctx, const struct object_key *key, const struct version *version)
{
    const struct telling *telling = ctx;
    struct object_version out = {.stamp = version->stamp,
                                 .present = version_present(version),
                                 .value = version->value,
                                 .pages = version_pages(version)};
    telling->walk->history = telling->visit->history;
    return telling->each(telling->ctx, key, &out);
}

enum err store_walk(struct store *store, struct store_walk *walk,
                    bool (*each)(void *ctx, const struct object_key *key,
                                 const struct object_version *version),
                    void *ctx)
{
    struct telling telling = {.each = each, .ctx = ctx, .walk = walk};
    struct visit visit = {.store = store,
                          .at = walk->at,
                          .most = walk->most,
                          .each = tell_object,
                          .ctx = &telling,
                          .past = walk->past,
                          .versions = walk->versions,
                          .gone = walk->gone,
                          .brief = walk->brief};
    telling.visit = &visit;
    enum err err = visit_range(&visit, walk->from, last_key);
    walk->more = visit.stopped;
    walk->next = visit.next;
    return err;
}

static uint64_t bytes_of(const struct version *version)
{
    uint64_t bytes = version->weight;
    for (uint32_t i = 0; version->block && i < BLOCK_PAGES; i++)
        bytes += version->pages[i].state == PAGE_DATA ? version->pages[i].len : 0u;
    return bytes;
}

static uint64_t contents_of(const struct object_key *key, const struct version *version)
{
    uint8_t name[INDEX_KEY], pages[BLOCK_PAGES * 12] = {0};
    struct cursor c = cursor_over(pages, sizeof pages);
    index_key_encode(key, STAMP_ZERO, name);
    uint64_t hash = checksum64(name, sizeof name, 0);
    if (!version->block)
        return checksum64(version->value.data, version->value.len, hash) | 1;
    for (uint32_t i = 0; i < BLOCK_PAGES; i++) {
        const struct page *page = &version->pages[i];
        if (page->state != PAGE_DATA)
            continue;
        put_u32(&c, i);
        put_u32(&c, page->len);
        put_u32(&c, page->sum);
    }
    return checksum64(pages, sizeof pages - cursor_left(&c), hash) | 1;
}

enum err store_contents(struct store *store, const struct object_key *key,
                        struct store_contents *out)
{
    struct version version;
    enum err err = lookup(store, key, STAMP_MAX, &version);
    *out = (struct store_contents){STAMP_ZERO, 0};
    if (err)
        return err == ERR_NOENT ? OK : err;
    out->stamp = version.stamp;
    out->hash = version_present(&version) ? contents_of(key, &version) : 0;
    return OK;
}

struct adding {
    struct store_digest *digest;
    const struct visit *visit;
};

static bool add_object(void *ctx, const struct object_key *key, const struct version *version)
{
    const struct adding *adding = ctx;
    struct store_digest *digest = adding->digest;
    uint8_t name[INDEX_KEY];
    index_key_encode(key, MUTANT(digest_without_stamp) ? STAMP_ZERO : version->stamp, name);
    digest->hash += digest->contents ? contents_of(key, version) : checksum64(name, sizeof name, 0);
    digest->hash += adding->visit->history;
    digest->bytes += bytes_of(version);
    digest->count++;
    return true;
}

static bool stop(void *ctx, const struct object_key *key, const struct version *version)
{
    (void)ctx;
    (void)key;
    (void)version;
    return false;
}

/* The greatest key that is smaller; the key is not the smallest. */
static struct object_key object_key_before(struct object_key key)
{
    if (key.sub-- == 0 && key.ino-- == 0)
        key.kind--;
    return key;
}

/* Is there anything behind the range? */
static enum err look_behind(struct visit *visit, const struct object_key *to)
{
    struct object_key from = *to;
    visit->stopped = false;
    visit->most = 0;
    visit->each = stop;
    if (!object_key_next(&from) || object_key_compare(&from, &last_key) > 0)
        return OK;
    return visit_range(visit, from, last_key);
}

enum err store_digest(struct store *store, struct store_digest *digest)
{
    struct store_walk *walk = &digest->walk;
    struct object_key to = object_key_compare(&digest->to, &last_key) < 0 ? digest->to : last_key;
    struct adding adding = {.digest = digest};
    struct visit visit = {.store = store,
                          .at = walk->at,
                          .most = walk->most,
                          .each = add_object,
                          .ctx = &adding,
                          .past = !digest->contents,
                          .versions = walk->versions,
                          .brief = true};
    adding.visit = &visit;
    digest->hash = digest->bytes = digest->count = 0;
    digest->last = digest->to;
    enum err err = visit_range(&visit, walk->from, to);
    if (visit.stopped)
        digest->last = object_key_before(visit.next);
    else
        err = err ? err : look_behind(&visit, &to);
    walk->more = visit.stopped;
    walk->next = visit.next;
    return err;
}
