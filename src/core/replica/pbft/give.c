/* SPDX-License-Identifier: MIT
 *
 * give.c: a replica helps another that copies the volume: it holds one state of it, and says what
 * is in there. Each member may have one state held; a question at a time is answered.
 *
 * Invariants
 *   BD1  A repeated question costs no second hashing: it gets the page, or HELD while that is being
 *        hashed. So a slow replica is not made slower by being asked again.
 *   BD2  A page that the member no longer waits for is given up.
 */
#include "core/replica/pbft/private.h"

#define PAGE_MOST  128u
#define FORMS_MOST (512u << 10) /* bytes of objects in one answer */
#define KEY_BYTES  17u
#define HELD_NS    UINT64_C(20000000000) /* without a question, the state is let go */
/* And after so long where the disk is full: it keeps what was overwritten since, and whoever asks
 * may never come to an end. An honest one goes on with a later state, and copies what differs. */
#define SHORT_NS UINT64_C(600000000000)

struct gift {
    struct byzantine *b;
    uint32_t member;
    uint64_t height; /* that is wanted; 0: none */
    bool held;
    struct store_pin pin;
    uint64_t asked_ns, held_ns;
    struct page page; /* that is being made */
    bool hashed;      /* BD1: `page` is complete, and of the member's current attempt */
    struct form form; /* that is being read */
    struct object_key keys[PAGE_MOST];
    uint32_t count, next;
    bool forming;
    uint8_t *out;
    size_t len;
};

struct giving {
    struct gift gifts[GROUP_MAX];
};

static struct gift *gift_of(struct byzantine *b, uint32_t member)
{
    if (!b->giving)
        b->giving = zalloc(sizeof *b->giving);
    struct gift *gift = &b->giving->gifts[member];
    gift->b = b;
    gift->member = member;
    return gift;
}

static struct message state_new(const struct gift *gift, enum state_kind kind)
{
    struct message m = statement_new(gift->b, MESSAGE_PBFT_STATE);
    m.pbft_state.step = kind;
    m.pbft_state.height = gift->held ? gift->height : 0;
    return m;
}

void give_refuse(struct byzantine *b, uint32_t member)
{
    struct message m = statement_new(b, MESSAGE_PBFT_STATE);
    m.pbft_state.step = STATE_GONE;
    m.pbft_state.height = b->head.height;
    say_to(b, member, &m, (struct bytes){NULL, 0});
}

/* --- holding a state --- */

static void let_go(struct gift *gift)
{
    if (gift->held)
        store_unpin(gift->b->store, &gift->pin);
    gift->held = gift->hashed = false;
    gift->height = 0;
}

static void hold(struct gift *gift)
{
    struct byzantine *b = gift->b;
    if (gift->held || gift->height != b->head.height || b->carrying.sheet || b->head.done)
        return;
    store_pin(b->store, store_last_stamp(b->store), &gift->pin);
    gift->held = true;
    gift->held_ns = now_ns(b);
}

static void say_held(struct gift *gift)
{
    struct message m = state_new(gift, STATE_HELD);
    m.pbft_state.reached = gift->b->head.height;
    say_to(gift->b, gift->member, &m, (struct bytes){NULL, 0});
}

void give_look(struct byzantine *b)
{
    for (uint32_t i = 0; b->giving && i < b->charter.count; i++) {
        struct gift *gift = &b->giving->gifts[i];
        if (!gift->height || gift->held)
            continue;
        hold(gift);
        if (gift->held)
            say_held(gift);
    }
}

/* --- saying what is in it --- */

static void say_page(struct gift *gift)
{
    const struct page *page = &gift->page;
    struct message m = state_new(gift, STATE_ENTRIES);
    size_t size = (size_t)page->count * (KEY_BYTES + SIGN_DIGEST);
    uint8_t *bytes = allocated(malloc(size + 1));
    struct cursor c = cursor_over(bytes, size);
    for (uint32_t i = 0; i < page->count; i++) {
        put_u8(&c, page->entries[i].key.kind);
        put_u64(&c, page->entries[i].key.ino);
        put_u64(&c, page->entries[i].key.sub);
        put_bytes(&c, page->entries[i].digest, SIGN_DIGEST);
    }
    m.pbft_state.from = page->from;
    m.pbft_state.end = !page->more;
    INVARIANT(gift->hashed && !page->busy);
    say_to(gift->b, gift->member, &m, (struct bytes){bytes, size});
    free(bytes);
}

/* A state transfer that has begun meanwhile may have replaced some of the objects. */
static void page_done(struct page *page)
{
    struct gift *gift = OWNER(page, struct gift, page);
    gift->hashed = !page->err && gift->held && !gift->b->copying;
    if (gift->hashed)
        say_page(gift);
    look_for_end(gift->b);
}

static void give_page(struct gift *gift, const struct message *m)
{
    struct page *page = &gift->page;
    bool repeated = object_key_equal(&page->from, &m->pbft_state.from);
    if (repeated && gift->hashed) { /* BD1 */
        say_page(gift);
        return;
    }
    if ((repeated && page->busy) || !page_cancel(page)) { /* BD1, BD2 */
        say_held(gift);
        return;
    }
    gift->hashed = false;
    page->b = gift->b;
    page->background = m->pbft_state.end;
    page->at = gift->pin.at;
    page->from = m->pbft_state.from;
    page->to = (struct object_key){OBJECT_KIND_COUNT, 0, 0};
    page->most = PAGE_MOST;
    page->done = page_done;
    if (page_begin(page))
        page_done(page);
}

static void add_form(struct gift *gift)
{
    struct cursor c = cursor_over(gift->out + gift->len, 4);
    if (gift->form.err)
        return;
    put_u32(&c, (uint32_t)gift->form.len);
    memcpy(gift->out + gift->len + 4, gift->form.bytes, gift->form.len);
    gift->len += 4 + gift->form.len;
}

static void forms_go_on(struct gift *gift);

static void form_read(struct store_read *read)
{
    struct gift *gift = OWNER(read, struct gift, form.read);
    form_over(&gift->form);
    add_form(gift);
    forms_go_on(gift);
}

static void forms_go_on(struct gift *gift)
{
    gift->form.read.done = form_read;
    while (gift->next < gift->count && gift->len < FORMS_MOST && gift->held) {
        if (!form_begin(&gift->form, gift->b->store, &gift->keys[gift->next++], gift->pin.at))
            return;
        add_form(gift);
    }
    struct message m = state_new(gift, STATE_OBJECTS);
    gift->forming = false;
    if (gift->held)
        say_to(gift->b, gift->member, &m, (struct bytes){gift->out, gift->len});
    look_for_end(gift->b);
}

static void give_forms(struct gift *gift, const struct message *m)
{
    struct cursor c = cursor_over(m->payload.data, m->payload.len);
    if (gift->forming)
        return;
    gift->count = gift->next = 0;
    while (gift->count < PAGE_MOST && cursor_left(&c) >= KEY_BYTES) {
        uint8_t kind = get_u8(&c);
        uint64_t ino = get_u64(&c), sub = get_u64(&c);
        if (object_kind_is_tree(kind))
            gift->keys[gift->count++] = (struct object_key){kind, ino, sub};
    }
    if (!gift->out)
        gift->out = allocated(malloc(FORMS_MOST + FORM_MOST + 4));
    gift->len = 0;
    gift->forming = true;
    forms_go_on(gift);
}

void give_hear(struct byzantine *b, uint32_t from, const struct message *m)
{
    uint32_t member = charter_find(&b->charter, from);
    if (member == CHARTER_NOBODY || member == b->self || b->copying || b->stopped)
        return;
    struct gift *gift = gift_of(b, member);
    gift->asked_ns = now_ns(b);
    if (m->pbft_state.step == STATE_HOLD) {
        gift->hashed = false; /* objects may have been repaired since the last attempt */
        if (m->pbft_state.height && m->pbft_state.height != gift->height && !gift->forming &&
            page_cancel(&gift->page)) { /* BD2 */
            let_go(gift);
            gift->height = m->pbft_state.height;
            hold(gift);
        }
        say_held(gift);
    } else if (gift->held && gift->height == m->pbft_state.height) {
        if (m->pbft_state.step == STATE_PAGE)
            give_page(gift, m);
        else
            give_forms(gift, m);
    }
}

void give_tick(struct byzantine *b)
{
    for (uint32_t i = 0; b->giving && i < b->charter.count; i++) {
        struct gift *gift = &b->giving->gifts[i];
        bool idle = now_ns(b) - gift->asked_ns > HELD_NS;
        bool takes_room = gift->held && now_ns(b) - gift->held_ns > SHORT_NS && is_short(b);
        if (gift->height && !gift->page.busy && !gift->forming && (idle || takes_room))
            let_go(gift);
    }
}

bool give_busy(const struct byzantine *b)
{
    for (uint32_t i = 0; b->giving && i < b->charter.count; i++)
        if (b->giving->gifts[i].page.busy || b->giving->gifts[i].forming)
            return true;
    return false;
}

void give_free(struct byzantine *b)
{
    for (uint32_t i = 0; b->giving && i < GROUP_MAX; i++) {
        struct gift *gift = &b->giving->gifts[i];
        if (gift->held)
            store_unpin(b->store, &gift->pin);
        page_free(&gift->page);
        form_free(&gift->form);
        free(gift->out);
    }
    free(b->giving);
}
