/* SPDX-License-Identifier: MIT
 *
 * commit.c: a write set becomes a record of the log, and is applied.
 */
#include "core/base/shared_sums.h"
#include "core/store/observer.h"
#include "core/store/recent.h"
#include "core/store/store_private.h"
#include "core/store/versions.h"

void store_on_record(struct store *store,
                     void (*each)(void *ctx, const struct store_record *record), void *ctx)
{
    store->on_record = each;
    store->on_record_ctx = ctx;
}

void store_observe(struct store *store, struct store_observer *observer)
{
    INVARIANT(!store->observer || !observer);
    store->observer = observer;
}

enum err store_apply(struct store *store, const struct entry *entries, uint32_t count)
{
    for (uint32_t i = 0; i < count; i++) {
        recent_note(store, &entries[i]);
        enum err err = apply_entry(store, &entries[i]);
        if (err) {
            store_fail(store, err, "reading the index");
            return err;
        }
    }
    return OK;
}

void store_committed(struct store *store, struct stamp stamp)
{
    if (stamp_compare(store->last_stamp, STAMP_ZERO) == 0)
        store_lose(store, OBJECT_INODE, stamp); /* there was nothing before */
    store->last_stamp = stamp;
    store->last_commit_ns = store->env->ops->mono_ns(store->env);
    store->counters.commits++;
    checkpoint_kick(store);
    cleaner_kick(store);
}

/* The payload stays where the writes have it. */
static void tell_of_writes(struct store *store, const struct append *append)
{
    struct env_iov *pieces = ARENA_ARRAY(&store->arena, struct env_iov, append->count + 1);
    struct store_record record = {.before = store->last_stamp,
                                  .stamp = append->stamp,
                                  .head = append->head,
                                  .payload = pieces};
    for (uint32_t i = 0; i < append->count; i++) {
        struct bytes value = append->writes[i].value;
        if (append->writes[i].action != WRITE_PAGES)
            continue;
        if (record.payload_count == 0)
            record.owner = append->writes[i].owner;
        else if (append->writes[i].owner != record.owner ||
                 (uintptr_t)value.data != (uintptr_t)pieces[0].data + record.payload_len)
            record.owner = NULL;
        pieces[record.payload_count++] = (struct env_iov){(void *)(uintptr_t)value.data, value.len};
        record.payload_len += value.len;
    }
    store->on_record(store->on_record_ctx, &record);
}

static void entry_of_write(struct store *store, const struct write *write, struct stamp stamp,
                           struct entry *entry)
{
    *entry = (struct entry){.action = write->action,
                            .key = write->key,
                            .value = write->value,
                            .first_page = write->first_page,
                            .length = write->action == WRITE_PAGES ? (uint32_t)write->value.len
                                                                   : write->pages,
                            .stamp = stamp};
    if (write->action == WRITE_PUT)
        INVARIANT(write->value.len <= OBJECT_VALUE_MAX && !object_kind_is_block(write->key.kind));
    if (write->action != WRITE_PAGES)
        return;
    uint32_t n = entry_pages(entry);
    INVARIANT(n > 0 && write->first_page + n <= BLOCK_PAGES);
    uint32_t *sums = ARENA_ARRAY(&store->arena, uint32_t, n);
    for (uint32_t i = 0; i < n; i++) {
        uint32_t offset = i * PAGE_BYTES, rest = entry->length - offset;
        sums[i] = shared_checksum(write->owner, write->value.data + offset,
                                  rest < PAGE_BYTES ? rest : PAGE_BYTES);
    }
    entry->sums = sums;
    entry->value = (struct bytes){NULL, 0};
}

enum err store_commit(struct store *store, const struct write_set *writes, struct stamp stamp,
                      bool frees, uint64_t *lsn)
{
    if (store->read_only)
        return ERR_READ_ONLY;
    INVARIANT(!store->closing && stamp_compare(stamp, store->last_stamp) > 0);
    arena_reset(&store->arena);
    struct entry *entries = arena_alloc(&store->arena, sizeof *entries * (writes->count + 1));
    for (size_t i = 0; i < writes->count; i++)
        entry_of_write(store, &writes->items[i], stamp, &entries[i]);
    if (frees)
        store->freed_ns = store->env->ops->mono_ns(store->env);
    struct append append = {.entries = entries,
                            .writes = writes->items,
                            .count = (uint32_t)writes->count,
                            .stamp = stamp,
                            .claim = frees ? CLAIM_FREES : CLAIM_NEW};
    enum err err = store_abolish(store, entries, append.count, stamp);
    err = err ? err : log_append(store, &append);
    if (err)
        return err;
    if (store->observer)
        store->observer->before(store->observer, writes);
    err = store_apply(store, entries, append.count);
    if (err == OK) {
        if (store->on_record)
            tell_of_writes(store, &append);
        store_committed(store, stamp);
        *lsn = place_lsn(store->log.appended);
    }
    if (store->observer)
        store->observer->after(store->observer);
    return err;
}
