/* SPDX-License-Identifier: MIT
 *
 * stream.c: see stream.h.
 */
#include "backup/stream.h"

#include <errno.h>
#include <fcntl.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "core/base/assert.h"

/* --- the writing thread --- */

/* save.troubles counts them. */
static void ignore_trouble(void *ctx, uint64_t ino, enum err err)
{
    (void)ctx, (void)ino, (void)err;
}

static enum err ignore_progress(void *ctx, const struct save *save)
{
    (void)ctx, (void)save;
    return OK;
}

static struct save save_since(const struct backup_stream *s, struct archive_out *out)
{
    static const struct resume nothing_uploaded;
    return (struct save){.source = s->source,
                         .out = out,
                         .since = s->at,
                         .resume = &nothing_uploaded,
                         .trouble = ignore_trouble,
                         .progress = ignore_progress};
}

/* The reader knows the base, so BEGIN names none. */
static enum err write_held(struct backup_stream *s, uint64_t at)
{
    const struct backup_begin begin = {.name = bytes_from("stream"), .at = at, .number = 1};
    struct archive_out *out = NULL;
    struct save last = s->save;
    enum err err = archive_create(
        &(struct archive_out_options){
            .fd = s->fd, .is_transient = true, .write = source_write, .ctx = s->source},
        &out);
    if (err == OK)
        err = archive_put(out, &(struct backup_record){.kind = BACKUP_BEGIN, .begin = begin});
    s->save = save_since(s, out);
    s->save.again = last.left;
    s->save.again_count = last.left_count;
    if (err == OK)
        err = save_volume(&s->save);
    s->at = at;
    save_free(&last);
    archive_out_free(out);
    return err;
}

static void *write_state(void *ctx)
{
    struct backup_stream *s = ctx;
    uint64_t at;
    s->err = source_hold(s->source, &at);
    if (s->err == OK)
        s->err = at < s->at ? ERR_CONFLICT : write_held(s, at); /* ST2 */
    source_let_go(s->source);
    close(s->fd);
    return NULL;
}

/* --- the reader --- */

/* IO is what the thread gets when the reader has given up, and then the reader knows why. */
static enum err join(struct backup_stream *s, enum err err, struct store_error *error)
{
    INVARIANT(pthread_join(s->thread, NULL) == 0);
    if (s->save.troubles)
        return err_say(error, ERR_CORRUPT,
                       "%llu files or directories of the local volume are damaged. pactfs scrub "
                       "lists them; delete or replace them, also in snapshots.",
                       (unsigned long long)s->save.troubles);
    if (s->err == OK || (s->err == ERR_IO && err != OK))
        return err;
    return err_say(error, s->err, "the local volume cannot be read: %s.",
                   s->err == ERR_SNAPSHOT_GONE ? "a snapshot is gone" : err_text(s->err));
}

enum err backup_stream_begin(struct backup_stream *s, uint64_t snapshot, const struct chain *before,
                             struct chain *out, struct store_error *error)
{
    int ends[2];
    if (pipe2(ends, O_CLOEXEC) != 0)
        return err_say(error, err_from_errno(errno), "no pipe can be made: %s.", strerror(errno));
    s->fd = ends[1];
    s->source->state = snapshot;
    s->source->of_snapshot = snapshot != 0;
    INVARIANT(pthread_create(&s->thread, NULL, write_state, s) == 0);
    enum err err = chain_open_pipe(ends[0], NULL, out, error);
    if (err != OK)
        return join(s, err, error);
    if (before)
        chain_continue(out, before);
    if (bt_reach(&out->tree, "") == OK && out->tree.dir_count)
        return OK;
    chain_free(out);
    return join(s, err_say(error, ERR_CORRUPT, "the local volume has names without files."), error);
}

enum err backup_stream_end(struct backup_stream *s, struct chain *chain, enum err restored,
                           struct store_error *error)
{
    if (restored != OK)
        chain_free(chain); /* closes the pipe, which ends the thread */
    const enum err err = join(s, restored, error);
    if (restored == OK && err != OK)
        chain_free(chain);
    return err;
}

static enum err discard(void *ctx, int fd, struct bytes bytes)
{
    (void)ctx, (void)fd, (void)bytes;
    return OK;
}

enum err backup_stream_find_change(struct backup_stream *s, bool *changed)
{
    struct archive_out *out = NULL;
    uint64_t at;
    INVARIANT(s->at && !s->source->of_snapshot);
    enum err err = source_hold(s->source, &at);
    if (err == OK)
        err = archive_create(&(struct archive_out_options){.fd = -1, .write = discard}, &out);
    struct save survey = save_since(s, out);
    if (err == OK)
        err = save_survey(&survey);
    *changed = survey.items != 0;
    save_free(&survey);
    archive_out_free(out);
    source_let_go(s->source);
    return err;
}

void backup_stream_free(struct backup_stream *s)
{
    save_free(&s->save);
}
