/* SPDX-License-Identifier: MIT
 *
 * compare.c: are two versions equal? It is asked after each change of either, so a trace remembers
 * how far they are known to be equal, and one place where they differed. Two sides that copy the
 * same large file are thus compared once in all.
 */
#include "core/base/bytes.h"
#include "core/replica/reconcile/versions.h"

#define WINDOW_PAGES 256u /* that are read at once, of each file */
#define WINDOWS      2u   /* in one replay */

/* In pages. */
struct progress {
    uint64_t equal, witness;
};

/* Another one after each change of the contents. */
static enum err fingerprint(struct replay *r, uint64_t ino, uint64_t *out)
{
    struct trace head;
    struct inode inode = {0};
    enum err err = version_head(r->ws, ino, &head);
    if (err == OK)
        err = get_inode(r, ino, &inode);
    if (err != OK)
        return err;
    const uint64_t words[] = {ino,        head.when.time, head.when.node,
                              head.order, inode.size,     (uint64_t)inode.mtime};
    *out = checksum64(words, sizeof words, 0);
    return OK;
}

enum err compare_expect(struct replay *r, uint64_t ino, uint64_t from)
{
    r->changed.ino = ino;
    r->changed.from = from;
    return fingerprint(r, ino, &r->changed.print);
}

/* `pair`: the lesser number first. *print: of both as they are now. */
static enum err recall(struct replay *r, const uint64_t pair[2], struct progress *out,
                       uint64_t *print)
{
    struct trace trace;
    uint64_t prints[2];
    enum err err = trace_get(r->ws, pair[1], TRACE_COMPARED, &trace);
    for (uint32_t i = 0; err == OK && i < 2; i++)
        err = fingerprint(r, pair[i], &prints[i]);
    if (err != OK)
        return err;
    struct cursor c = cursor_over(trace.name.data, trace.name.len);
    uint64_t was = get_u64(&c), from = r->changed.from / PAGE_BYTES;
    *print = prints[0] ^ prints[1];
    *out = (struct progress){.witness = trace.dir};
    for (uint32_t i = 0; i < 2; i++)
        if (pair[i] == r->changed.ino && was == (r->changed.print ^ prints[1 - i]))
            out->equal = trace.ino < from ? trace.ino : from;
    if (was == *print && pair[0] != r->changed.ino && pair[1] != r->changed.ino)
        out->equal = trace.ino;
    return OK;
}

static void remember(struct replay *r, const uint64_t pair[2], const struct progress *p,
                     uint64_t print)
{
    struct trace trace = trace_here(r);
    uint8_t bytes[8] = {0};
    struct cursor c = cursor_over(bytes, sizeof bytes);
    put_u64(&c, print);
    trace.ino = p->equal;
    trace.dir = p->witness;
    trace.name = (struct bytes){bytes, sizeof bytes};
    trace_put(r->ws, pair[1], TRACE_COMPARED, &trace);
}

/* *differs: the first page in [from, to) that does; or `to`. All are asked for at once. */
static enum err compare_pages(struct replay *r, const uint64_t pair[2], uint64_t from, uint64_t to,
                              uint64_t *differs)
{
    enum err missing = OK;
    for (*differs = from; from < to; from++) {
        const uint8_t *data[2] = {NULL, NULL};
        for (uint32_t i = 0; i < 2; i++) {
            struct object_key block = key_block(pair[i], from / BLOCK_PAGES);
            struct object_version version;
            enum err err = ws_get(r->ws, block, &version);
            if (err == OK)
                err = ws_get_page(r->ws, block, (uint32_t)(from % BLOCK_PAGES), &data[i]);
            missing = err ? err : missing;
        }
        if (missing == OK && memcmp(data[0], data[1], PAGE_BYTES) != 0)
            return OK;
        *differs = from + 1;
    }
    return missing;
}

/* Where both have holes they are equal. */
static enum err skip_holes(struct replay *r, const uint64_t pair[2], uint64_t end, uint64_t *at)
{
    uint64_t next = end;
    for (uint32_t i = 0; i < 2; i++) {
        struct ws_range range = {OBJECT_BLOCK, pair[i], *at / BLOCK_PAGES, UINT64_MAX, 1};
        struct ws_scan scan;
        enum err err = ws_scan(r->ws, &range, &scan);
        if (err != OK)
            return err;
        if (scan.count ? scan.found[0].key.sub * BLOCK_PAGES < next : scan.more)
            next = scan.count ? scan.found[0].key.sub * BLOCK_PAGES : *at;
    }
    *at = next > *at ? next : *at;
    return OK;
}

/* What earlier attempts of this replay have found. NULL: there are none, or too many pairs. */
static struct apart_compared *earlier(const struct replay *r, const uint64_t pair[2])
{
    for (uint32_t i = 0; r->apart->task && i < APART_PAIRS; i++) {
        struct apart_compared *one = &r->apart->task->compared[i];
        if (!one->pair[0])
            memcpy(one->pair, pair, sizeof one->pair);
        if (!memcmp(one->pair, pair, sizeof one->pair))
            return one;
    }
    return NULL;
}

/* Afterwards p->equal is `end`, or they count as different. */
static enum err advance(struct replay *r, const uint64_t pair[2], uint64_t end, struct progress *p)
{
    uint64_t probe = p->witness >= p->equal && p->witness < end ? p->witness : p->equal, differs;
    enum err err = probe < end ? compare_pages(r, pair, probe, probe + 1, &differs) : OK;
    if (err != OK || probe >= end || differs == probe)
        return err;
    struct apart_compared *before = earlier(r, pair);
    if (before && before->equal > p->equal)
        p->equal = before->equal;
    for (uint32_t i = 0; i < WINDOWS && p->equal < end; i++) {
        err = skip_holes(r, pair, end, &p->equal);
        uint64_t to = end - p->equal < WINDOW_PAGES ? end : p->equal + WINDOW_PAGES;
        if (err == OK)
            err = compare_pages(r, pair, p->equal, to, &differs);
        if (err != OK)
            return err;
        p->equal = p->witness = differs;
        if (differs < to)
            return OK;
    }
    if (p->equal >= end || !before)
        return OK;
    before->equal = p->equal;
    return ERR_AGAIN;
}

enum err compare_files(struct replay *r, const struct inode *a, const struct inode *b, bool *same)
{
    const uint64_t pair[] = {a->ino < b->ino ? a->ino : b->ino, a->ino < b->ino ? b->ino : a->ino};
    uint64_t end = (a->size + PAGE_BYTES - 1) / PAGE_BYTES, print = 0;
    struct progress p = {0};
    *same = false;
    if (!inode_is_file(a) || !inode_is_file(b))
        return OK;
    bool alike = a->size == b->size && a->mode == b->mode && a->uid == b->uid && a->gid == b->gid &&
                 a->xattr_bytes == b->xattr_bytes && same_bytes(a->acl_access, b->acl_access);
    enum err err = recall(r, pair, &p, &print);
    if (err == OK && alike)
        err = advance(r, pair, end, &p);
    if (err != OK)
        return err;
    remember(r, pair, &p, print);
    *same = alike && p.equal >= end;
    return OK;
}
