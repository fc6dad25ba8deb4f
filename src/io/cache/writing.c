/* SPDX-License-Identifier: MIT
 *
 * writing.c: the requests in an edition's transaction, one after another: FC4 and FC5 of
 * file_cache.h. The transaction at the primary holds the base version, and validates at the commit.
 *
 * Definitions
 *   dirty     written into the draft, and not uploaded
 *   direct    the cache has given up on this transaction: all requests go to the primary
 *
 * Invariants
 *   CW1  The transaction's contents, overlaid with the dirty ranges, are the file's contents.
 *        Unless it is direct, so are the base version and the draft (DR1).
 *   CW2  Every change gets its time here, later than the one before. The upload carries the last
 *        write's time, so the published attributes are those that programs have seen. The primary
 *        ignores the clock of a client that is bound to a user: ctime then still never goes back
 *        here, and the answer to the commit has the attributes that were published.
 *   CW3  After the commit, the pieces that the draft holds completely move into the cache.
 *   CW4  A draft outlives a transaction that is lost in a failover, until the edition has begun to
 *        redo its changes in the next.
 *   CW5  The draft of a dead process is deleted when its edition goes on, whose log has it all.
 */
#include <stdio.h>
#include <stdlib.h>

#include "core/base/assert.h"
#include "core/fs/inode.h"
#include "core/fs/version.h"
#include "core/replica/quota_probe.h"
#include "io/cache/private.h"

#define ALLOC_ZEROS 18u /* FALLOC_FL_PUNCH_HOLE, FALLOC_FL_ZERO_RANGE */
/* Near the size limit of a transaction, uploading keeps up with writing: the primary's refusal then
 * reaches write(2), and not only close(2). */
#define EAGER_FROM  (UINT64_C(448) << 20)
#define EAGER_BYTES (UINT64_C(8) << 20)

struct writing {
    struct writing *next;
    struct file_cache *cache;
    uint64_t txn;
    struct draft_base about;
    struct fs_attr base, attr;    /* as the transaction began, and now; ino 0: not known yet */
    struct fs_attr uploaded_attr; /* as the primary has them */
    struct draft *draft;          /* NULL: no data was changed */
    struct draft *superseded;     /* CW4 */
    struct ranges dirty;
    struct fs_cred writer;
    struct fs_handle handle; /* of the writer's open file */
    bool direct;
    bool inherited;   /* CW5: there may be a draft with the ID `random` */
    bool changed;     /* at the primary, which so no longer shows the base version */
    bool cut_short;   /* a write has failed */
    enum err failure; /* of a write or the commit */
    uint32_t deleted; /* DR4 */
    bool ended, lost;
    /* the request under way, and those that wait */
    struct request *request, *first, *last;
    void (*uploaded)(struct writing *w);
    struct upload upload;
    struct reading reading;
    struct env_job job;
    enum err err; /* of the job */
    uint32_t random;
    uint64_t piece; /* CW3: those from this index on are done */
    struct piece_key key;
};

static void go_on(struct writing *w);

static struct writing *job_done(struct env_job *job)
{
    struct writing *w = OWNER(job, struct writing, job);
    cache_job_done(w->cache);
    return w;
}

static void submit(struct writing *w, void (*run)(struct env_job *job),
                   void (*done)(struct env_job *job))
{
    cache_submit(w->cache, &w->job, run, done);
}

/* What its `done` asks for waits in the queue. */
static void answer(struct writing *w, enum err err)
{
    struct request *request = w->request;
    enum fs_code code = request->op.code;
    request->err = err;
    if (err != OK && err != ERR_ABORTED && (code == FS_WRITE || code == FS_COMMIT)) {
        w->failure = err;
        w->cut_short |= code == FS_WRITE;
    }
    cache_answer(w->cache, request);
    w->request = NULL;
    go_on(w);
}

static void pass(struct writing *w, void (*done)(struct request *request))
{
    struct executor *inner = w->cache->options.inner;
    request_push(w->request, w, done);
    if (inner->ops->execute(inner, w->request))
        done(w->request);
}

static void passed(struct request *request)
{
    struct writing *w = request_pop(request);
    if (request->err == OK && request->op.code == FS_GETATTR && !w->attr.ino) {
        w->base = w->attr = w->uploaded_attr = request->result.attr;
        w->about.size = w->base.size;
        w->about.mtime = w->base.mtime;
    }
    answer(w, request->err);
}

static void pass_on(struct writing *w)
{
    pass(w, passed);
}

/* --- uploading --- */

static void upload_done(struct upload *upload, enum err err)
{
    struct writing *w = OWNER(upload, struct writing, upload);
    if (err != OK) {
        answer(w, err);
        return;
    }
    w->attr.blocks = upload->attr.blocks;
    w->attr.data_version = upload->attr.data_version;
    w->uploaded_attr = upload->attr;
    w->uploaded_attr.size = w->attr.size; /* the answers may have come in any order */
    ranges_free(&w->dirty);
    w->uploaded(w);
}

/* Uploads the dirty ranges, and then calls `next`. An error ends the request instead. */
static void flush(struct writing *w, void (*next)(struct writing *w))
{
    if (w->dirty.count == 0) {
        next(w);
        return;
    }
    INVARIANT(w->draft && !w->direct); /* CW1 */
    w->changed = true;
    w->uploaded = next;
    w->upload = (struct upload){.cache = w->cache,
                                .draft = w->draft,
                                .ranges = &w->dirty,
                                .op = {.code = FS_WRITE,
                                       .ino = w->attr.ino,
                                       .txn = w->txn,
                                       .now = w->attr.mtime, /* CW2 */
                                       .cred = w->writer,
                                       .handle = w->handle},
                                .done = upload_done};
    upload_start(&w->upload);
}

/* --- the draft; these run in jobs --- */

static uint32_t draft_number(uint64_t origin)
{
    return (uint32_t)checksum64(&origin, sizeof origin, 0);
}

/* NULL: there is none. */
static struct draft *open_saved(struct disk *disk, uint32_t number)
{
    char id[DRAFT_ID_SIZE];
    struct draft *draft = NULL;
    snprintf(id, sizeof id, "%08x", number);
    return draft_open(disk, id, &draft) == OK ? draft : NULL;
}

bool file_cache_has_saved(struct disk *disk, uint64_t origin)
{
    struct draft *draft = open_saved(disk, draft_number(origin));
    const bool has = draft && !draft->contents.overflowed;
    if (draft)
        draft_close(draft);
    return has;
}

/* CW5 */
static void discard_inherited(struct writing *w)
{
    struct draft *old = w->inherited ? open_saved(w->cache->options.disk, w->random) : NULL;
    if (old)
        (old->contents.base.ino == w->about.ino ? draft_discard : draft_close)(old);
    w->inherited = false;
}

static enum err need_draft(struct writing *w)
{
    discard_inherited(w);
    if (w->superseded)
        draft_discard(w->superseded);
    w->superseded = NULL;
    return w->draft ? OK : draft_create(w->cache->options.disk, &w->about, w->random, &w->draft);
}

static void write_draft(struct env_job *job)
{
    struct writing *w = OWNER(job, struct writing, job);
    w->err = need_draft(w);
    if (w->err == OK)
        w->err = draft_write(w->draft, w->request->op.offset, w->request->op.value);
}

static void reshape_draft(struct env_job *job)
{
    struct writing *w = OWNER(job, struct writing, job);
    const struct fs_op *op = &w->request->op;
    uint64_t size = w->attr.size, end = op->offset + op->length;
    struct range zeros = {0, 0};
    if (op->code == FS_FALLOCATE && (op->flags & ALLOC_ZEROS))
        zeros = (struct range){op->offset, end < size ? end : size};
    w->err = need_draft(w);
    if (w->err == OK)
        w->err = draft_reshape(w->draft, size, zeros);
    if (w->err != OK && w->draft)
        draft_overflow(w->draft);
}

static void overflow_draft(struct env_job *job)
{
    struct writing *w = OWNER(job, struct writing, job);
    if (need_draft(w) == OK)
        draft_overflow(w->draft);
}

/* --- changes that the primary makes --- */

static void go_direct(struct writing *w, enum err why)
{
    INVARIANT(w->dirty.count == 0); /* CW1 */
    w->direct = true;
    if (why != OK)
        cache_log(w->cache,
                  "the cache cannot hold the changes to '%s' (%s): they are uploaded as they are "
                  "written",
                  w->about.name, why == ERR_LIMIT ? "it is too small" : strerror(err_errno(why)));
}

static void reshaped(struct env_job *job)
{
    struct writing *w = job_done(job);
    if (w->err != OK)
        go_direct(w, w->err);
    answer(w, OK);
}

/* As the primary counts a change whose answer has no attributes, or that it has not seen yet. */
static void count_change(struct fs_attr *attr, int64_t now)
{
    attr->ctime = now;
    if (attr->version)
        attr->version = fs_version_next(attr->version, now);
}

static void change_done(struct request *request)
{
    struct writing *w = request_pop(request);
    const struct fs_op *op = &request->op;
    bool resizes = op->code == FS_FALLOCATE || (op->code == FS_SETATTR && (op->set & FS_SET_SIZE));
    struct fs_attr *attr = &request->result.attr;
    if (request->err == OK && attr->ino == w->attr.ino) {
        w->uploaded_attr = *attr;
        attr->ctime = attr->ctime > w->attr.ctime ? attr->ctime : w->attr.ctime; /* CW2 */
        if (attr->version < w->attr.version)
            attr->version = w->attr.version;
        w->attr = *attr;
    } else if (request->err == OK) {
        count_change(&w->attr, op->now);
        count_change(&w->uploaded_attr, op->now);
    }
    if (request->err == OK && resizes && !w->direct)
        submit(w, reshape_draft, reshaped);
    else
        answer(w, request->err);
}

/* CW2. A change that is redone after a failover keeps its time. */
static void set_time(struct writing *w)
{
    struct env *env = w->cache->options.env;
    struct fs_op *op = &w->request->op;
    if (op->now == 0)
        op->now = (int64_t)env->ops->wall_ns(env);
    if (op->now <= w->attr.ctime && w->attr.ctime < INT64_MAX)
        op->now = w->attr.ctime + 1;
}

static void change(struct writing *w)
{
    INVARIANT(w->dirty.count == 0); /* FC4 */
    set_time(w);
    w->changed = true;
    pass(w, change_done);
}

/* --- writes --- */

static void overflowed(struct env_job *job)
{
    change(job_done(job));
}

static void write_direct(struct writing *w)
{
    go_direct(w, w->err);
    submit(w, overflow_draft, overflowed);
}

static uint64_t blocks_for(uint64_t bytes)
{
    return (bytes + PAGE_BYTES - 1) / PAGE_BYTES * (PAGE_BYTES / 512);
}

static void drafted(struct env_job *job)
{
    struct writing *w = job_done(job);
    const struct fs_op *op = &w->request->op;
    struct fs_attr *attr = &w->attr;
    if (w->err != OK) {
        flush(w, write_direct);
        return;
    }
    ranges_add(&w->dirty, (struct range){op->offset, op->offset + op->value.len});
    w->writer = cred_copy(&op->cred);
    w->handle = op->handle;
    attr->size = w->draft->contents.size;
    count_change(attr, op->now);
    attr->mtime = op->now;
    attr->data_version = attr->version;
    attr->blocks += blocks_for(op->value.len); /* an estimate until the upload */
    if (attr->blocks > blocks_for(attr->size))
        attr->blocks = blocks_for(attr->size);
    w->request->result = (struct fs_result){.attr = *attr, .length = op->value.len};
    answer(w, OK);
}

static void write_local(struct writing *w)
{
    set_time(w);
    submit(w, write_draft, drafted);
}

/* A write has no effect but on data, size and times, unless it removes set-id bits. */
static void write_file(struct writing *w)
{
    struct fs_op *op = &w->request->op;
    if (op->flags & FS_WRITE_APPEND) {
        op->flags &= ~(uint32_t)FS_WRITE_APPEND;
        op->offset = w->attr.size;
    }
    bool plain = !op->flags && op->offset <= FS_FILE_MAX - FS_IO_MAX &&
                 op->value.len <= FS_IO_MAX && !(w->attr.mode & (FS_SUID | FS_SGID));
    w->err = OK;
    if (!plain)
        flush(w, write_direct);
    else if (w->draft && w->draft->contents.written.bytes >= EAGER_FROM &&
             w->dirty.bytes >= EAGER_BYTES)
        flush(w, write_local);
    else
        write_local(w);
}

/* --- reads --- */

static uint64_t read_length(const struct writing *w)
{
    const struct fs_op *op = &w->request->op;
    uint64_t left = w->attr.size > op->offset ? w->attr.size - op->offset : 0;
    uint64_t length = op->length < FS_IO_MAX ? op->length : FS_IO_MAX;
    return length < left ? length : left;
}

/* The part of the read that lies in the base version, unless it was overwritten. */
static struct range base_part(const struct writing *w)
{
    uint64_t from = w->request->op.offset, to = from + read_length(w);
    uint64_t kept = w->draft ? w->draft->contents.kept : w->base.size;
    to = to < kept ? to : kept;
    return (struct range){from, to > from ? to : from};
}

static void overlay(struct env_job *job)
{
    struct writing *w = OWNER(job, struct writing, job);
    const struct request *request = w->request;
    w->err = draft_overlay(w->draft, request->op.offset,
                           (struct env_iov){request->into, request->result.length});
}

static void overlaid(struct env_job *job)
{
    struct writing *w = job_done(job);
    answer(w, w->err == OK ? OK : ERR_IO);
}

/* The first `filled` bytes are there. */
static void complete_read(struct writing *w, uint64_t filled)
{
    struct request *request = w->request;
    uint64_t length = read_length(w);
    if (filled < length)
        memset(request->into + filled, 0, length - filled);
    request->result = (struct fs_result){.attr = w->attr, .length = length};
    if (w->draft && length)
        submit(w, overlay, overlaid);
    else
        answer(w, OK);
}

static void remote_read_done(struct request *request)
{
    struct writing *w = request_pop(request);
    if (request->err == OK)
        complete_read(w, request->result.length);
    else
        answer(w, request->err);
}

static void base_read(struct reading *reading, bool ok)
{
    struct writing *w = OWNER(reading, struct writing, reading);
    struct range part = base_part(w);
    file_version_put(reading->version);
    if (ok)
        complete_read(w, part.to - part.from);
    else
        pass(w, remote_read_done);
}

static void read_file(struct writing *w)
{
    struct range part = base_part(w);
    if (part.from == part.to || (w->draft && ranges_cover(&w->draft->contents.written, part))) {
        complete_read(w, part.to - part.from);
        return;
    }
    if (!cache_covers(w->cache, &w->base)) {
        pass(w, remote_read_done);
        return;
    }
    w->reading = (struct reading){
        .cache = w->cache,
        .version = file_version_get(w->cache, &w->base),
        .source = {w->changed ? 0 : w->txn, cred_copy(&w->request->op.cred), w->request->op.handle},
        .goal = READING_DATA,
        .range = part,
        .into = w->request->into,
        .done = base_read};
    reading_start(&w->reading);
}

/* --- the commit, and CW3. The last piece comes first, so that the draft can shrink. --- */

static void adopt_next(struct writing *w);

static void end_adoption(struct writing *w)
{
    file_version_put(w->reading.version);
    answer(w, OK);
}

static void adopt(struct env_job *job)
{
    struct writing *w = OWNER(job, struct writing, job);
    uint64_t offset = w->key.index * PIECE_SIZE;
    uint8_t *data = zalloc(w->key.length);
    w->err = draft_overlay(w->draft, offset, (struct env_iov){data, w->key.length});
    draft_release(w->draft, offset);
    if (w->err == OK)
        w->err = disk_store(w->cache->options.disk, &w->key, data);
    free(data);
}

static void adopted(struct env_job *job)
{
    struct writing *w = job_done(job);
    cache_note_store(w->cache, w->err);
    if (w->err == OK)
        adopt_next(w);
    else
        end_adoption(w);
}

static void mapped(struct reading *reading, bool ok)
{
    struct writing *w = OWNER(reading, struct writing, reading);
    if (ok)
        adopt_next(w);
    else
        end_adoption(w); /* another machine has changed the file already */
}

static void adopt_next(struct writing *w)
{
    const struct draft_contents *contents = &w->draft->contents;
    while (w->piece > 0) {
        uint64_t from = (w->piece - 1) * PIECE_SIZE, to = from + PIECE_SIZE;
        struct range needs = {from, to < contents->kept ? to : contents->kept};
        bool complete = ranges_cover(&contents->written, needs);
        if (complete && !file_version_key(w->reading.version, w->piece - 1, &w->key)) {
            w->reading.range = (struct range){from, from + 1};
            reading_start(&w->reading);
            return;
        }
        w->piece--;
        if (complete && w->key.version) {
            submit(w, adopt, adopted);
            return;
        }
    }
    end_adoption(w);
}

static void mark_published(struct env_job *job)
{
    draft_published(OWNER(job, struct writing, job)->draft);
}

static void marked_published(struct env_job *job)
{
    struct writing *w = job_done(job);
    if (w->direct || !cache_covers(w->cache, &w->attr)) {
        answer(w, OK);
        return;
    }
    w->piece = (w->attr.size + PIECE_SIZE - 1) / PIECE_SIZE;
    w->reading = (struct reading){.cache = w->cache,
                                  .version = file_version_get(w->cache, &w->attr),
                                  .source = {.cred = w->writer, .handle = w->handle},
                                  .goal = READING_KEY,
                                  .done = mapped};
    adopt_next(w);
}

static void committed(struct request *request)
{
    struct writing *w = request_pop(request);
    if (request->err == OK)
        request->result.attr = w->attr = w->uploaded_attr;
    if (request->err == OK && w->draft)
        submit(w, mark_published, marked_published);
    else
        answer(w, request->err);
}

static void commit(struct writing *w)
{
    INVARIANT(w->dirty.count == 0); /* FC4 */
    pass(w, committed);
}

/* --- the queue --- */

static void dispatch(struct writing *w)
{
    const struct fs_op *op = &w->request->op;
    bool controls = op->code == FS_BEGIN || op->code == FS_ROLLBACK;
    bool local = w->attr.ino && op->ino == w->attr.ino && !w->direct;
    if (op->code == FS_COMMIT) {
        flush(w, commit);
    } else if (op->code == FS_SEEK || (op->code == FS_GETATTR && (op->flags & FS_GETATTR_QUOTA))) {
        flush(w, pass_on);
    } else if (local && op->code == FS_GETATTR) {
        w->request->result = (struct fs_result){.attr = w->attr};
        answer(w, OK);
    } else if (local && op->code == FS_READ) {
        read_file(w);
    } else if (local && op->code == FS_WRITE && op->value.len) {
        write_file(w);
    } else if (controls || fs_only_reads(op)) {
        pass_on(w);
    } else {
        flush(w, change);
    }
}

/* FC5 */
static void end_drafts(struct env_job *job)
{
    struct writing *w = OWNER(job, struct writing, job);
    struct draft *draft = w->draft ? w->draft : w->superseded;
    discard_inherited(w);
    if (!draft)
        return;
    INVARIANT(!w->draft != !w->superseded); /* CW4 */
    if (w->lost && w->failure != OK)
        w->deleted = draft_fail(draft, err_errno(w->failure), w->cut_short);
    (w->lost ? draft_close : draft_discard)(draft);
}

static void free_writing(struct writing *w)
{
    struct writing **link = &w->cache->writings;
    while (*link != w)
        link = &(*link)->next;
    *link = w->next;
    ranges_free(&w->dirty);
    free(w);
}

static void drafts_ended(struct env_job *job)
{
    struct writing *w = job_done(job);
    if (w->deleted)
        cache_log(w->cache, "the cache has deleted %u older changes whose close had failed",
                  w->deleted);
    free_writing(w);
}

static void end(struct writing *w)
{
    const struct draft *draft = w->draft ? w->draft : w->superseded;
    if (draft && draft->contents.overflowed && w->failure != OK)
        w->lost = false; /* the program has its error, and the draft has no data */
    if (w->failure == ERR_LIMIT)
        cache_log(w->cache,
                  "the changes to '%s' exceed what one close can publish, about 500 MiB; write "
                  "the file inside pactfs txn",
                  w->about.name);
    if (draft && w->lost)
        cache_log(w->cache,
                  "changes to '%s' were not published; pactfs cache list shows them as %s",
                  w->about.name, draft->id);
    if (draft || w->inherited)
        submit(w, end_drafts, drafts_ended);
    else
        free_writing(w);
}

static void go_on(struct writing *w)
{
    if (w->request)
        return;
    w->request = w->first;
    if (w->request) {
        w->first = w->request->next;
        dispatch(w);
    } else if (w->ended) {
        end(w);
    }
}

void writing_execute(struct writing *w, struct request *request)
{
    request->next = NULL;
    if (w->first)
        w->last->next = request;
    else
        w->first = request;
    w->last = request;
    go_on(w);
}

struct writing *writing_find(const struct file_cache *cache, uint64_t txn)
{
    struct writing *w = cache->writings;
    while (w && (w->txn != txn || w->ended))
        w = w->next;
    return w;
}

/* --- what the editions tell --- */

/* CW4 */
static void renew(struct writing *w)
{
    INVARIANT(!w->draft || !w->superseded);
    if (w->draft)
        w->superseded = w->draft;
    w->draft = NULL;
    w->base = w->attr = (struct fs_attr){0};
    w->direct = w->changed = w->cut_short = false;
    w->failure = OK;
    ranges_free(&w->dirty);
}

static void began(void *ctx, const struct edition_transaction *transaction)
{
    struct file_cache *cache = ctx;
    struct writing *w = transaction->replaces ? writing_find(cache, transaction->replaces) : NULL;
    if (w) {
        renew(w);
    } else {
        w = zalloc(sizeof *w);
        w->cache = cache;
        w->next = cache->writings;
        cache->writings = w;
        w->random = draft_number(transaction->origin);
        w->inherited = transaction->origin != transaction->txn;
        w->about.ino = transaction->ino;
        INVARIANT(transaction->name.len < sizeof w->about.name);
        memcpy(w->about.name, transaction->name.data, transaction->name.len);
    }
    w->txn = transaction->txn;
}

static bool ended(void *ctx, uint64_t txn, bool lost)
{
    struct writing *w = writing_find(ctx, txn);
    INVARIANT(w != NULL);
    const struct draft *draft = w->draft ? w->draft : w->superseded;
    const bool saved = lost && !w->direct && draft && !draft->contents.overflowed; /* CW1 */
    w->ended = true;
    w->lost = lost;
    go_on(w);
    return saved;
}

struct edition_observer file_cache_observer(struct file_cache *cache)
{
    return (struct edition_observer){.began = began, .ended = ended, .ctx = cache};
}
