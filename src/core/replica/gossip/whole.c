/* SPDX-License-Identifier: MIT
 *
 * whole.c: two wrote the same file, and neither saw the other. Contents are one part (AP2), so the
 * later author's version is wanted whole: what it had, and what it changed.
 *
 * What it had is found by going back: from the file as it is, before one update after the other
 * that its author had not seen.
 */
#include "core/fs/inode.h"
#include "core/replica/gossip/optimistic/verdict.h"
#include "core/replica/gossip/private.h"
#include "core/replica/reconcile/trace.h"

/* Had the author seen whoever left this trace of the contents? */
static enum err had_seen(struct journal *j, const struct whole *about, enum trace_part part,
                         bool *yes)
{
    struct object_version version;
    struct trace trace;
    *yes = true;
    enum err err = ws_get(&j->then, trace_key(about->ino, part), &version);
    if (err != OK || !version.present)
        return err;
    err = trace_decode(version.value, &trace);
    *yes =
        past_has(about->change->past, trace.other) || trace.when.node == about->change->when.node;
    return err;
}

static bool wrote_contents(const struct record *record, uint64_t ino)
{
    struct object_key written = trace_key(ino, TRACE_CONTENTS);
    struct object_key appended = trace_key(ino, TRACE_APPENDED);
    return record->plan.applied && (touches_writes(&record->plan.touches, &written) ||
                                    touches_writes(&record->plan.touches, &appended));
}

/* Whoever waits begins from the start, so what going back needs next is asked for as well. */
static enum err fetch_earlier(struct journal *j, struct workspace *ws, uint64_t ino, uint32_t at)
{
    size_t bytes = 0;
    for (uint32_t i = at + 1; i > 0 && bytes < AHEAD; i--) {
        const struct record *record = j->records[i - 1];
        enum err err = wrote_contents(record, ino)
                           ? blob_want(j, ws, blob_key(BLOB_UNDO, record->seq), &bytes)
                           : OK;
        if (err != OK && err != ERR_NEED)
            return err;
    }
    return ERR_NEED;
}

static enum err had_seen_all(struct journal *j, const struct whole *about, bool *yes)
{
    bool written = false, appended = false;
    enum err err = had_seen(j, about, TRACE_CONTENTS, &written);
    if (err == OK)
        err = had_seen(j, about, TRACE_APPENDED, &appended);
    *yes = written && appended;
    return err;
}

/* Such an update leaves a trace of its own, so going back does not end behind it. */
static bool is_unseen_transaction(const struct record *record, const struct whole *about)
{
    const struct object_key appended = trace_key(about->ino, TRACE_APPENDED);
    return record->deed && record->deed->transaction && !verdict_was_aside(&record->plan.touches) &&
           !touches_writes(&record->plan.touches, &appended) &&
           !past_has(about->change->past, record->id) &&
           record->id.node != about->change->when.node;
}

/* The first of the unseen transactions that were the file's last writers, or NULL. */
static const struct record *first_unseen(const struct journal *j, const struct whole *about)
{
    const struct record *first = NULL;
    for (uint32_t at = about->at; at > 0; at--) {
        if (!wrote_contents(j->records[at - 1], about->ino))
            continue;
        if (!is_unseen_transaction(j->records[at - 1], about))
            break;
        first = j->records[at - 1];
    }
    return first;
}

/* Does the undo data have the inode, and each page of the file? */
static bool restores_all(struct bytes undo, uint64_t ino, struct arena *arena)
{
    struct undo_item item;
    struct inode inode;
    if (undo_find(undo, key_inode(ino), &item) != OK || item.was != WAS_VALUE ||
        inode_decode(arena, ino, item.value, &inode) != OK)
        return false;
    for (uint64_t page = 0; page * PAGE_BYTES < inode.size; page++) {
        const struct object_key block = key_block(ino, page / BLOCK_PAGES);
        if (page % BLOCK_PAGES == 0 && undo_find(undo, block, &item) != OK)
            return false;
        if (!object_key_equal(&item.key, &block) || !(item.pages >> page % BLOCK_PAGES & 1))
            return false;
    }
    return true;
}

/* As go_back, in one step, if the first unseen writer has replaced all of the file. Otherwise each
 * transaction that a merge undoes would go back through all that the other side has made. */
static enum err jump_back(struct journal *j, struct workspace *ws, const struct whole *about,
                          bool *found)
{
    const struct record *first = first_unseen(j, about);
    struct blob undo;
    if (!first)
        return OK;
    enum err err = blob_get(j, ws, blob_key(BLOB_UNDO, first->seq), &undo);
    if (err != OK || !restores_all(undo.body, about->ino, &ws->arena))
        return err;
    err = undo_apply(&j->then, undo.body, about->ino);
    if (err == OK)
        err = had_seen_all(j, about, found);
    if (err == OK && !*found)
        ws_reset(&j->then);
    return err;
}

/* j->then becomes the file as its author had it. *found: it is known. */
static enum err go_back(struct journal *j, struct workspace *ws, const struct whole *about,
                        bool *found)
{
    for (uint32_t at = about->at;;) {
        struct blob undo;
        enum err err = had_seen_all(j, about, found);
        if (err != OK || *found)
            return err;
        while (at > 0 && !wrote_contents(j->records[at - 1], about->ino))
            at--;
        if (at == 0)
            return OK;
        at--;
        err = blob_get(j, ws, blob_key(BLOB_UNDO, j->records[at]->seq), &undo);
        if (err == ERR_NEED)
            err = fetch_earlier(j, ws, about->ino, at);
        if (err == OK)
            err = undo_apply(&j->then, undo.body, about->ino);
        if (err != OK)
            return err;
    }
}

static enum err read_then(struct journal *j, uint64_t ino, struct bytes *into)
{
    enum err missing = OK;
    for (size_t at = 0; at < into->len; at += PAGE_BYTES) {
        struct object_key block = key_block(ino, at / BLOCK_SIZE);
        uint32_t page = (uint32_t)(at % BLOCK_SIZE / PAGE_BYTES);
        size_t left = into->len - at;
        struct object_version version;
        const uint8_t *data = NULL;
        enum err err = ws_get(&j->then, block, &version);
        if (err == OK)
            err = ws_get_page(&j->then, block, page, &data);
        if (err == OK)
            memcpy((uint8_t *)(uintptr_t)into->data + at, data,
                   left < PAGE_BYTES ? left : PAGE_BYTES);
        else if (err == ERR_NEED)
            missing = err;
        else
            return err;
    }
    return missing;
}

/* What there was, up to the new end, below what was written. */
static enum err compose(struct journal *j, struct workspace *ws, const struct whole *about,
                        struct apart_contents *out)
{
    const struct apart_contents *own = about->change->contents;
    struct object_version version;
    struct inode inode;
    enum err err = ws_get(&j->then, key_inode(about->ino), &version);
    if (err != OK || !version.present ||
        inode_decode(&ws->arena, about->ino, version.value, &inode) != OK ||
        inode.size > about->most || own->size > about->most)
        return err;
    uint8_t *all = arena_zalloc(&ws->arena, own->size + 1);
    struct bytes had = {all, inode.size < own->size ? inode.size : own->size};
    struct apart_piece *piece = ARENA_NEW(&ws->arena, struct apart_piece);
    err = read_then(j, about->ino, &had);
    for (uint32_t i = 0; err == OK && i < own->count; i++)
        memcpy(all + own->pieces[i].offset, own->pieces[i].bytes.data, own->pieces[i].bytes.len);
    piece->bytes = (struct bytes){all, own->size};
    *out = (struct apart_contents){
        .size = own->size, .whole = true, .count = own->size > 0, .pieces = piece};
    return err;
}

struct composing {
    struct journal *j;
    struct workspace *ws;
    const struct whole *about;
    struct apart_contents *out;
};

static enum err compose_as_it_was(void *ctx)
{
    const struct composing *c = ctx;
    bool found = false;
    *c->out = (struct apart_contents){0};
    enum err err = jump_back(c->j, c->ws, c->about, &found);
    if (err == OK && !found)
        err = go_back(c->j, c->ws, c->about, &found);
    return err == OK && found ? compose(c->j, c->ws, c->about, c->out) : err;
}

enum err whole_contents(struct journal *j, struct workspace *ws, const struct whole *about,
                        struct apart_change *out)
{
    struct apart_contents *contents = ARENA_NEW(&ws->arena, struct apart_contents);
    struct composing composing = {j, ws, about, contents};
    *out = *about->change;
    out->contents = contents;
    enum err err = about->ino ? trial_execute(j, ws, &j->then, compose_as_it_was, &composing) : OK;
    if (err != OK || contents->whole)
        return err;
    MARK(lazy_not_whole);
    *contents = *about->change->contents;
    contents->whole = true;
    if (about->other.time > 1) /* what is there keeps the name */
        out->when.time = about->other.time - 1;
    return OK;
}
