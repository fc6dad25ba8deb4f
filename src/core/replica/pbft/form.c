/* SPDX-License-Identifier: MIT
 *
 * form.c: objects as bytes that are the same wherever the object is the same, to be compared by a
 * digest and copied.
 *
 * Little endian: kind 1, inode 8, sub 8, stamp 8 + 4; then the value, or of a block which pages it
 * has (4) and these, each in full.
 *
 * A page stands for up to 16 MiB, and in a scrub every replica hashes the pages of all members.
 * That shares the loop with agreement, of which each batch needs several turns.
 *
 * Invariants
 *   BF1  A page is hashed in slices of bounded size. Between two, the loop reads its messages.
 *   BF2  While clients are active, all scrubs together take about a quarter of the loop's time. A
 *        state transfer is not throttled, because it has to catch up with those clients.
 */
#include "core/replica/pbft/private.h"
#include "core/store/frame.h"
#include "core/store/replicate.h"

#define HEAD      29u
#define LIST_STEP 1024u /* objects in one turn of the loop */

#define SLICE_BYTES     (4u << 20)
#define THROTTLED_BYTES (1u << 20)
#define WORK_TIMES      4u                 /* a throttled slice costs so many times its duration, */
#define COST_MOST_NS    UINT64_C(50000000) /* but the process may have been paused in it */
#define NEXT_TURN_NS    1u /* a timer of no time may fire before the loop has polled */

bool form_begin(struct form *form, struct store *store, const struct object_key *key,
                struct stamp at)
{
    struct object_version version;
    if (!form->bytes)
        form->bytes = allocated(malloc(FORM_MOST));
    form->err = store_get(store, *key, at, &version);
    if (!form->err && !version.present)
        form->err = ERR_NOENT;
    if (form->err)
        return true;
    struct cursor c = cursor_over(form->bytes, FORM_MOST);
    put_u8(&c, key->kind);
    put_u64(&c, key->ino);
    put_u64(&c, key->sub);
    put_u64(&c, version.stamp.time);
    put_u32(&c, version.stamp.node);
    if (!object_kind_is_block(key->kind)) {
        put_bytes(&c, version.value.data, version.value.len);
        form->len = FORM_MOST - cursor_left(&c);
        return true;
    }
    put_u32(&c, version.pages);
    form->read.at = at;
    form->read.ranges = form->ranges;
    form->read.count = 0;
    for (uint32_t i = 0; i < BLOCK_PAGES; i++) {
        if (!(version.pages >> i & 1))
            continue;
        form->ranges[form->read.count++] = (struct store_range){
            .block = *key, .offset = i * PAGE_BYTES, .length = PAGE_BYTES, .into = c.at, .at = at};
        c.at += PAGE_BYTES;
    }
    form->len = FORM_MOST - cursor_left(&c);
    if (!store_read(store, &form->read))
        return false;
    form_over(form);
    return true;
}

void form_over(struct form *form)
{
    form->err = form->read.err;
}

void form_free(struct form *form)
{
    free(form->bytes);
    form->bytes = NULL;
}

/* --- from bytes to an object --- */

static uint32_t block_entries(struct cursor *c, const struct entry *as, struct entry *entries,
                              uint32_t *sums)
{
    uint32_t pages = get_u32(c), count = 0;
    for (uint32_t i = 0; i < BLOCK_PAGES; i++) {
        if (!(pages >> i & 1))
            continue;
        const uint8_t *data = get_bytes(c, PAGE_BYTES);
        if (!data)
            return 0;
        sums[i] = checksum32(data, PAGE_BYTES);
        bool joins =
            count && entries[count - 1].first_page + entries[count - 1].length / PAGE_BYTES == i;
        if (joins) {
            entries[count - 1].length += PAGE_BYTES;
            continue;
        }
        entries[count] = *as;
        entries[count].action = WRITE_PAGES;
        entries[count].first_page = i;
        entries[count].length = PAGE_BYTES;
        entries[count++].sums = &sums[i];
    }
    return count;
}

enum err form_adopt(struct store *store, struct bytes bytes)
{
    struct cursor c = cursor_over(bytes.data, bytes.len);
    struct entry entries[BLOCK_PAGES], as = {.action = WRITE_PUT};
    uint32_t sums[BLOCK_PAGES] = {0}, count = 1, weights[BLOCK_PAGES];
    struct store_shipped shipped = {0};
    struct arena arena;
    void *packed;
    as.key.kind = get_u8(&c);
    as.key.ino = get_u64(&c);
    as.key.sub = get_u64(&c);
    as.stamp.time = get_u64(&c);
    as.stamp.node = get_u32(&c);
    if (c.bad || !object_kind_is_tree(as.key.kind))
        return ERR_DECODE;
    if (object_kind_is_block(as.key.kind)) {
        count = block_entries(&c, &as, entries, sums);
        if (!count || cursor_left(&c))
            return ERR_DECODE;
        shipped.payload = (struct bytes){bytes.data + HEAD + 4, bytes.len - HEAD - 4};
    } else {
        as.value = (struct bytes){c.at, cursor_left(&c)};
        if (as.value.len > OBJECT_VALUE_MAX)
            return ERR_DECODE;
        entries[0] = as;
    }
    arena_init(&arena);
    struct record_out record = {.entries = entries, .count = count, .own_stamps = true};
    size_t len = record_measure(&record, &arena, weights, &packed);
    uint8_t *head = arena_alloc(&arena, len);
    record_encode(packed, head);
    shipped.head = (struct bytes){head, len};
    enum err err = store_adopt(store, &shipped);
    arena_free(&arena);
    return err;
}

/* --- pages --- */

static bool keep_key(void *ctx, const struct object_key *key, const struct object_version *version)
{
    struct page *page = ctx;
    bool inside = object_key_compare(key, &page->to) <= 0;
    (void)version;
    if (!inside || page->count == page->most) {
        page->more = inside;
        page->listed = true;
        return false;
    }
    if (page->count == page->room) {
        page->room = page->room ? 2 * page->room : 64;
        page->entries = allocated(realloc(page->entries, page->room * sizeof *page->entries));
    }
    page->entries[page->count++].key = *key;
    return true;
}

/* What cannot be read is like nothing. */
static void seal_entry(struct page *page)
{
    struct signer *signer = page->b->options.signer;
    struct bytes bytes = {page->form.bytes, page->form.err ? 0 : page->form.len};
    if (page->form.err && page->form.err != ERR_NOENT)
        page->err = page->form.err;
    signer->ops->digest(signer, &bytes, 1, page->entries[page->next].digest);
    page->slice_bytes += bytes.len;
    page->next++;
}

static bool is_throttled(const struct page *page)
{
    const struct byzantine *b = page->b;
    bool called = b->called_ns && now_ns(b) - b->called_ns < b->timing.retry;
    return page->background && !b->stopped && (b->pool || called);
}

/* BF2: how long to rest after this slice. All pages share one account, and so take turns. */
static uint64_t pay_for_slice(struct page *page)
{
    struct byzantine *b = page->b;
    uint64_t now = now_ns(b), cost = WORK_TIMES * (now - page->slice_ns);
    if (b->scrub_paid_ns < page->slice_ns)
        b->scrub_paid_ns = page->slice_ns;
    b->scrub_paid_ns += cost < COST_MOST_NS ? cost : COST_MOST_NS;
    return b->scrub_paid_ns > now ? b->scrub_paid_ns - now : NEXT_TURN_NS;
}

static void page_go_on(struct page *page);

static void slice_begin(struct env_timer *timer)
{
    struct page *page = OWNER(timer, struct page, timer);
    page->slice_ns = now_ns(page->b);
    page->slice_bytes = 0;
    page_go_on(page);
}

/* BF1. True: the page goes on later. */
static bool slice_ends(struct page *page)
{
    struct env *env = page->b->env;
    bool throttled = is_throttled(page);
    INVARIANT(page->slice_bytes < SLICE_BYTES + FORM_MOST);
    if (page->slice_bytes < (throttled ? THROTTLED_BYTES : SLICE_BYTES))
        return false;
    page->timer.fire = slice_begin;
    env->ops->timer_start(env, &page->timer, throttled ? pay_for_slice(page) : NEXT_TURN_NS);
    return true;
}

static void form_read(struct store_read *read)
{
    struct page *page = OWNER(read, struct page, form.read);
    page->reading = false;
    form_over(&page->form);
    seal_entry(page);
    page_go_on(page);
}

static void page_go_on(struct page *page)
{
    page->form.read.done = form_read;
    while (page->next < page->count) {
        const struct object_key *key = &page->entries[page->next].key;
        if (slice_ends(page))
            return;
        page->reading = !form_begin(&page->form, page->b->store, key, page->at);
        if (page->reading)
            return;
        seal_entry(page);
    }
    page->busy = false;
    if (!page->entered)
        page->done(page);
}

static void list_keys(struct env_timer *timer)
{
    struct page *page = OWNER(timer, struct page, timer);
    struct store_walk walk = {
        .from = page->unlisted, .at = page->at, .most = LIST_STEP, .brief = true};
    INVARIANT(page->busy && !page->listed);
    page->err = store_walk(page->b->store, &walk, keep_key, page);
    page->unlisted = walk.next;
    if (page->err || page->listed || !walk.more || object_key_compare(&walk.next, &page->to) > 0)
        slice_begin(timer);
    else
        page->b->env->ops->timer_start(page->b->env, timer, 0);
}

bool page_begin(struct page *page)
{
    INVARIANT(!page->busy);
    page->count = page->next = 0;
    page->more = page->listed = false;
    page->unlisted = page->from;
    page->timer.fire = list_keys;
    page->busy = page->entered = true;
    list_keys(&page->timer);
    page->entered = false;
    return !page->busy;
}

bool page_cancel(struct page *page)
{
    if (page->busy && !page->reading) {
        page->b->env->ops->timer_stop(page->b->env, &page->timer);
        page->busy = false;
    }
    return !page->busy;
}

void page_free(struct page *page)
{
    if (page->b)
        page->b->env->ops->timer_stop(page->b->env, &page->timer);
    free(page->entries);
    form_free(&page->form);
}
