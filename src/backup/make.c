/* SPDX-License-Identifier: MIT
 *
 * make.c: `pactfs backup create VOLUME TARGET`; see backup.h.
 */
#include <errno.h>
#include <fcntl.h>
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/random.h>
#include <sys/stat.h>
#include <unistd.h>

#include "admin/dry_run.h"
#include "admin/own_grants.h"
#include "admin/snapshot.h"
#include "admin/wait.h"
#include "backup/making.h"
#include "backup/settings.h"
#include "backup/snapshots.h"
#include "core/base/assert.h"
#include "core/base/past.h"
#include "core/contract/traits.h"
#include "io/json.h"
#include "io/json_name.h"
#include "io/nofollow.h"
#include "node/mount/time_text.h"
#include "node/report_json.h"

#define ATTEMPTS  3u /* when the primary changes meanwhile */
#define SECOND_NS UINT64_C(1000000000)

static bool only_probes(const struct making *m)
{
    return m->full_due && m->goes_on;
}

static uint64_t now_ns(const struct making *m)
{
    return m->source.env->ops->mono_ns(m->source.env);
}

/* --- what is said --- */

static void on_trouble(void *ctx, uint64_t ino, enum err err)
{
    struct making *m = ctx;
    INVARIANT(m->save.troubles > 0);
    if (m->save.troubles > UNREAD_TOLD)
        return;
    m->unread[m->save.troubles - 1] = (struct sought_path){.ino = ino};
    m->causes[m->save.troubles - 1] = err;
}

static void say_one_unread(const struct making *m, const struct sought_path *file, enum err cause)
{
    struct text line = {0};
    if (file->path.len)
        text_add_shell(&line, text_string(&file->path));
    else
        text_add(&line, "inode %llu", (unsigned long long)file->ino);
    if (cause == ERR_CHUNK)
        text_add(&line, " cannot be read: a chunk has no readable copy; see pactfs volume show %s",
                 m->place.volume);
    else
        text_add(&line, " cannot be read: %s", err_text(cause));
    fprintf(stderr, "pactfs: %s\n", text_string(&line));
    text_free(&line);
}

/* While the volume is held, so that the paths are those in the backup. */
static void say_unread(struct making *m)
{
    const uint32_t count =
        m->save.troubles < UNREAD_TOLD ? (uint32_t)m->save.troubles : UNREAD_TOLD;
    backup_progress(NULL);
    paths_find(&m->source, m->unread, count);
    for (uint32_t i = 0; i < count; i++) {
        say_one_unread(m, &m->unread[i], m->causes[i]);
        text_free(&m->unread[i].path);
    }
}

static enum err on_progress(void *ctx, const struct save *save)
{
    struct making *m = ctx;
    backup_progress_of(save->items, save->reused + save->bytes,
                       save->total ? save->reused + save->total : 0);
    return m->address && save->bytes && !only_probes(m)
               ? upload_checkpoint(&m->upload, save->out, save->left, save->left_count)
               : OK;
}

/* --keep is advised only where it frees space. */
static int say_full(const struct making *m, const char *where)
{
    char size[32];
    if (m->pipe)
        return complain("%s is full; the backup is incomplete", where);
    if (!m->has_last)
        return complain("%s is full; the backup was not made. Make space there or name a larger "
                        "target",
                        where);
    uint64_t removable = keep_removable(&m->target, m->secret);
    if (removable)
        return complain("%s is full; the backup was not made. Make space there, or run it with "
                        "--keep 1, which first removes %s of older backups",
                        where, print_bytes(removable, size, sizeof size));
    return complain("%s is full; the backup was not made, and the newest one needs all earlier "
                    "ones. Make space there or name a larger target; or move %s elsewhere, and the "
                    "next backup is a full one",
                    where, m->target.dir);
}

static int say_why(const struct making *m, enum err err, const struct store_error *error)
{
    const char *where = m->pipe ? "standard output" : m->target.top;
    backup_progress(NULL);
    if (offsite_failure(m->upload.offsite))
        return complain("the backup has failed, and earlier ones are unchanged: %s%s",
                        offsite_failure(m->upload.offsite),
                        offsite_fault(m->upload.offsite) == OFFSITE_FULL
                            ? " Make space in the bucket, or raise its quota"
                        : m->upload.sent ? " Repeat the command to resume it"
                                         : "");
    if (m->address && (err == ERR_NOSPC || err == ERR_IO || err == ERR_FBIG))
        return complain("the volume cannot be read: %s", err_text(err));
    switch (err) {
    case ERR_SNAPSHOT_GONE:
        if (m->source.state)
            return complain("the volume '%s' no longer keeps that state; choose another --at",
                            m->place.volume);
        if (!m->place.of_cell)
            return complain(
                "the backup stalled for a minute, so the volume released its state; try again");
        if (source_is_byzantine(&m->source))
            return complain("too many replicas restarted during the backup, and they no longer "
                            "have its state of the volume; try again");
        if (!source_has_common_stamps(&m->source))
            return complain("another replica answered during the backup, and it has another state "
                            "of the volume; try again");
        return complain("another replica took over during the backup, and programs had changed the "
                        "volume meanwhile. Try again; or take a snapshot, which all replicas keep, "
                        "and name that with --at");
    case ERR_CONFLICT:
        return complain("the volume's snapshots cannot be ordered before its present state, so the "
                        "backup was not made; "
                        "try again, or give --no-snapshots");
    case ERR_UNREACHABLE:
    case ERR_TIMEOUT:
    case ERR_SESSION:
        return complain("the volume '%s' became unreachable; the backup was not made",
                        m->place.volume);
    case ERR_NOSPC:
        return say_full(m, where);
    case ERR_IO:
        if (m->pipe)
            return complain("the reader of standard output ended early; the backup is incomplete");
        return complain("%s cannot be written: input/output error; earlier backups are as they "
                        "were",
                        where);
    case ERR_FBIG:
        return complain("the file system of %s takes no file that large (FAT: 4 GiB); use another, "
                        "like exFAT or ext4",
                        where);
    default:
        return complain("the backup was not made: %s",
                        error->text[0] ? error->text : target_err_text(err));
    }
}

/* Consumes `document`. */
static void print_result(const struct making *m, json_t *document)
{
    if (m->result)
        json_object_update_new(m->result, document);
    else
        print_json(document);
}

static void print_made(const struct making *m, const char *note)
{
    char bytes[32], size[32], number[32] = "";
    FILE *out = m->pipe ? stderr : stdout;
    backup_progress(NULL);
    if (option_given(m->arguments, "--json") && !m->pipe) {
        json_t *made = json_pack("{s:b, s:o, s:I, s:b, s:I, s:I, s:I, s:I}", "ok", 1, "volume",
                                 json_name(m->place.volume), "number", (json_int_t)m->begin.number,
                                 "whole", !m->goes_on, "items", (json_int_t)m->save.items, "bytes",
                                 (json_int_t)m->save.bytes, "size",
                                 (json_int_t)(m->size + m->of_snapshots.size), "unreadable",
                                 (json_int_t)(m->save.troubles + m->of_snapshots.troubles));
        if (m->save.reused)
            json_object_set_new(made, "resumed_bytes", json_number(m->save.reused));
        if (m->with_snapshots)
            json_object_set_new(made, "snapshots", json_number(json_array_size(m->snapshots)));
        print_result(m, made);
        return;
    }
    if (note) {
        fprintf(out, "volume '%s': %s\n", m->place.volume, note);
        return;
    }
    if (!m->pipe)
        snprintf(number, sizeof number, "backup %u, ", m->begin.number);
    fprintf(out, "volume '%s': ", m->place.volume);
    if (m->begin.snapshot)
        fprintf(out, "snapshot '%s' in ",
                snapshot_name(json_array_get(m->snapshots, json_array_size(m->snapshots) - 1)));
    fprintf(out, "%s%s: %llu files and directories, %s of data, %s written\n", number,
            m->goes_on ? "what has changed" : "everything", (unsigned long long)m->save.items,
            print_bytes(m->save.bytes, bytes, sizeof bytes),
            print_bytes(m->size, size, sizeof size));
}

/* --- the state file --- */

/* A backup without files: all that the next one has to know of this. */
static enum err write_state(const struct making *m)
{
    char name[256], part[256 + 8];
    struct archive_out *out = NULL;
    int dir = open_named_parent(m->state, name);
    if (dir < 0)
        return err_from_errno(errno);
    snprintf(part, sizeof part, "%s.new", name);
    int fd = create_anew(dir, part, 0600);
    if (fd < 0) {
        enum err err = err_from_errno(errno);
        close(dir);
        return err;
    }
    enum err err = archive_create(&(struct archive_out_options){.fd = fd,
                                                                .secret = m->secret,
                                                                .like = m->sealed ? m->head : NULL},
                                  &out);
    if (err == OK)
        err = archive_put(out, &(struct backup_record){.kind = BACKUP_BEGIN, .begin = m->begin});
    if (err == OK)
        err = archive_put_again(out, m->save.left, m->save.left_count);
    if (err == OK)
        err = archive_finish(out, 0, 0);
    archive_out_free(out);
    if (err == OK && (fsync(fd) != 0 || renameat(dir, part, dir, name) != 0))
        err = err_from_errno(errno);
    if (err != OK)
        unlinkat(dir, part, 0);
    close(fd);
    close(dir);
    return err;
}

/* --- this one --- */

static void fill_settings(struct making *m)
{
    if (m->with_snapshots)
        json_object_set(m->settings, "snapshots", m->snapshots);
    free(m->settings_text);
    m->settings_text = allocated(json_dumps(m->settings, JSON_COMPACT | JSON_SORT_KEYS));
    m->begin.settings = bytes_from(m->settings_text);
}

static void fill_begin(struct making *m)
{
    m->begin.resumes = (struct backup_resumes){.size = 0};
    m->begin.name = bytes_from(m->place.volume);
    m->begin.made = (int64_t)time_now();
    m->begin.number = m->last.number + 1;
    INVARIANT(getrandom(m->begin.id, sizeof m->begin.id, 0) == sizeof m->begin.id);
    memset(m->begin.after, 0, sizeof m->begin.after);
    if (m->goes_on)
        memcpy(m->begin.after, m->last.id, sizeof m->begin.after);
}

static enum err refuse_older(const struct making *m, struct store_error *error)
{
    return err_say(error, ERR_USAGE,
                   "the state that --at names is older than the newest backup %s %.300s, and would "
                   "take its place. Name another %s for it",
                   m->pipe ? "recorded in" : "in",
                   m->pipe      ? m->state
                   : m->address ? m->arguments->words[1]
                                : m->target.top,
                   m->pipe ? "--state file" : "target");
}

static enum err follow_last(struct making *m, struct store_error *error)
{
    static const char *const why_full[] = {
        [CHOICE_FULL_FORKED] = "the last backup is of another history, and has changes that the "
                               "volume lacks",
        [CHOICE_FULL_OTHER_CLOCK] = "the last backup was read from another replica, from a "
                                    "snapshot, or before a restart",
        [CHOICE_FULL_STATE_UNNAMED] = "the volume cannot name the history of this state, as with "
                                      "nodes before release 0.6",
        [CHOICE_FULL_BASE_UNNAMED] = "the last backup does not name its history, as before release "
                                     "0.6",
        [CHOICE_FULL_UNRELATED] = "the volume's known history does not reach back to the last "
                                  "backup",
        [CHOICE_REFUSED] = "a snapshot is older than the last backup, which lacks it"};
    if (m->last.snapshot && m->source.state &&
        !m->begin.snapshot) /* BB2 would miss the newest backup */
        return err_say(error, ERR_USAGE,
                       "a backup with snapshots is unfinished there. Finish it, or name another "
                       "target for --at");
    const enum backup_choice choice =
        backup_choose(&m->last, &m->begin, source_reading(&m->source));
    if (choice == CHOICE_REFUSED && !m->begin.snapshot)
        return refuse_older(m, error);
    m->supersedes |= choice == CHOICE_RENEWAL || m->last.snapshot;
    if (m->goes_on && why_full[choice]) {
        m->goes_on = false;
        backup_progress(NULL);
        fprintf(stderr, "pactfs: %s; a full backup is made now\n", why_full[choice]);
    }
    return OK;
}

/* --limit-upload. In S3, libcurl also spreads each object over its time. */
static void keep_pace(struct making *m, size_t len)
{
    struct pace *pace = &m->pace;
    if (!pace->rate)
        return;
    const uint64_t now = now_ns(m);
    const uint64_t credit_ns = m->address ? 60 * SECOND_NS : 0; /* a part is read, and then sent */
    if (!pace->next_ns || pace->next_ns + credit_ns < now)
        pace->next_ns = pace->next_ns ? now - credit_ns : now;
    source_wait_until(&m->source, pace->next_ns);
    pace->next_ns += len * SECOND_NS / pace->rate;
}

/* AGAIN: the probe has found a change. */
static enum err write_bytes(void *ctx, int fd, struct bytes bytes)
{
    struct making *m = ctx;
    if (only_probes(m))
        return m->save.items ? ERR_AGAIN : OK;
    keep_pace(m, bytes.len);
    return m->address ? upload_write(&m->upload, bytes) : source_write(&m->source, fd, bytes);
}

static void prepare_save(struct making *m, struct archive_out *out)
{
    save_free(&m->save);
    m->save = (struct save){.source = &m->source,
                            .out = out,
                            .since = m->goes_on ? m->last.at : 0,
                            .again = m->again,
                            .again_count = m->goes_on ? m->again_count : 0,
                            .resume = &m->resume,
                            .trouble = on_trouble,
                            .progress = on_progress,
                            .ctx = m};
}

static enum err discard(void *ctx, int fd, struct bytes bytes)
{
    (void)ctx, (void)fd, (void)bytes;
    return OK;
}

/* BEGIN has to name the upload, so the metadata is read twice if there is one. */
static enum err resume_upload(struct making *m)
{
    char bytes[32];
    struct archive_out *out = NULL;
    enum err err =
        upload_find_interrupted(&m->upload, &m->begin, source_reading(&m->source), &m->resume);
    if (err != OK || !m->resume.count)
        return err;
    err = archive_create(&(struct archive_out_options){.fd = -1, .write = discard}, &out);
    prepare_save(m, out);
    if (err == OK)
        err = save_survey(&m->save);
    archive_out_free(out);
    backup_progress(NULL);
    if (err == OK && resume_is_worthwhile(&m->resume, m->save.reused)) {
        fprintf(stderr, "pactfs: resuming an interrupted backup, which has sent %s\n",
                print_bytes(m->save.reused, bytes, sizeof bytes));
        return OK;
    }
    resume_clear(&m->resume);
    m->begin.resumes = (struct backup_resumes){.size = 0};
    return err;
}

static bool covers(struct bytes seen, struct bytes other)
{
    LOCAL_ARENA(arena);
    struct cursor first = cursor_over(seen.data, seen.len),
                  second = cursor_over(other.data, other.len);
    const struct past has = get_past(&first, &arena), wanted = get_past(&second, &arena);
    return second.bad || (!first.bad && past_covers(&has, &wanted));
}

/* Each site of a multi-site volume has another state. An earlier state passes its predecessor's
 * clock on to the next backup. */
static enum err follow_seen(struct making *m, struct store_error *error)
{
    const struct bytes last = {(const uint8_t *)m->last_seen.data, m->last_seen.len};
    const struct bytes seen = m->source.state ? last : source_seen(&m->source);
    const char *absent = m->source.moment.left_out;
    text_clear(&m->seen);
    text_add_bytes(&m->seen, seen.data, seen.len);
    m->begin.seen = (struct bytes){(const uint8_t *)m->seen.data, m->seen.len};
    if (!covers(seen, last))
        return err_say(error, ERR_USAGE,
                       "the reachable replicas lack changes that the last backup has%s%s. Back up "
                       "when all sites run. If those changes are lost, keep that backup, and name "
                       "another target",
                       absent[0] ? "; they cannot reach " : "", absent);
    if (m->source.is_outdated && absent[0])
        return err_say(error, ERR_USAGE,
                       "the reachable replicas lack changes that this machine has made or seen; "
                       "they cannot reach %s. Back up when all sites run",
                       absent);
    if (m->source.is_outdated)
        (void)complain("warning: the volume has lost changes that this machine had seen");
    if (absent[0])
        (void)complain("warning: the backup lacks what was changed at %s during the outage",
                       absent);
    return OK;
}

/* Pins the state, and fills `begin` for it. CONFLICT: BS1 needs a new chain. */
static enum err hold_state(struct making *m, struct store_error *error)
{
    m->held_ns = now_ns(m);
    enum err err = source_hold(&m->source, &m->begin.at);
    source_name_history(&m->source, &m->begin);
    if (err == ERR_TIMEOUT && m->source.moment.left_out[0])
        err = err_say(error, ERR_USAGE,
                      "%s may have finished changes that have not arrived. See: pactfs volume show "
                      "%s",
                      m->source.moment.left_out, m->place.volume);
    if (err == OK && !source_has_common_stamps(&m->source))
        err = follow_seen(m, error);
    else if (err == OK && m->source.moment.left_out[0])
        (void)complain("warning: the backup may lack the last changes of %s, which is silent",
                       m->source.moment.left_out);
    if (err == OK && !backup_place_settle(&m->place))
        err = ERR_UNREACHABLE;
    if (err == OK && m->has_last)
        err = follow_last(m, error);
    if (err == OK && !m->goes_on && json_array_size(m->snapshots) > (m->begin.snapshot ? 1 : 0))
        err = ERR_CONFLICT;
    fill_begin(m);
    fill_settings(m);
    return err;
}

static enum err write_once(struct making *m, struct store_error *error)
{
    struct archive_out *out = NULL;
    enum err err = hold_state(m, error);
    resume_clear(&m->resume);
    if (err == OK && m->address && !only_probes(m) && !source_is_bound(&m->source))
        err = resume_upload(m);
    if (err == OK && m->address)
        upload_begin(&m->upload, &m->begin);
    else if (err == OK && !m->pipe)
        err = target_begin(&m->target, error);
    if (err == OK)
        err = archive_create(
            &(struct archive_out_options){.fd = m->pipe ? STDOUT_FILENO : m->target.fd,
                                          .secret = m->secret,
                                          .like = m->sealed ? m->head : NULL,
                                          .write = write_bytes,
                                          .ctx = m},
            &out);
    if (err == OK)
        err = archive_put(out, &(struct backup_record){.kind = BACKUP_BEGIN, .begin = m->begin});
    prepare_save(m, out);
    if (err == OK)
        err = save_volume(&m->save);
    if (err == OK && source_lapsed(&m->source))
        err = ERR_SNAPSHOT_GONE;
    if (err == OK && m->save.troubles)
        say_unread(m);
    m->size = out ? archive_size(out) : 0;
    archive_out_free(out);
    source_let_go(&m->source);
    return err;
}

static enum err write_patiently(struct making *m, struct store_error *error)
{
    enum err err = ERR_SNAPSHOT_GONE;
    for (unsigned i = 0; i < ATTEMPTS && err == ERR_SNAPSHOT_GONE && (i == 0 || !m->pipe); i++)
        err = write_once(m, error);
    return err;
}

/* Has its name, if it has one, when it is whole. *same: nothing had changed, so there is none. */
static enum err write_whole(struct making *m, bool *same, struct store_error *error)
{
    enum err err = write_patiently(m, error);
    *same = err == OK && m->goes_on && !m->save.items && !m->save.troubles && !m->pipe &&
            !m->supersedes && previous_has_same_settings(m);
    if (only_probes(m) && !*same && (err == OK || err == ERR_AGAIN)) {
        m->goes_on = false;
        err = write_patiently(m, error);
    }
    if (*same || err != OK)
        target_abort(&m->target);
    else if (m->address)
        err = upload_commit(&m->upload, error);
    else if (!m->pipe)
        err = target_finish(&m->target, &m->begin, NULL, error);
    return err;
}

/* --- snapshots --- */

/* Forgets the saved snapshots that the volume no longer has. *next is the oldest one that is not
 * saved, or NULL; the caller's. */
static enum err find_unsaved(struct making *m, json_t **next)
{
    json_t *present;
    enum err err = snapshots_of_source(&m->source, &present);
    *next = NULL;
    for (size_t i = json_array_size(m->snapshots); err == OK && i-- > 0;)
        if (!snapshots_entry(present, json_array_get(m->snapshots, i)))
            json_array_remove(m->snapshots, i);
    for (size_t i = 0; err == OK && !*next && i < json_array_size(present); i++)
        if (!snapshots_entry(m->snapshots, json_array_get(present, i)))
            *next = json_incref(json_array_get(present, i));
    json_decref(present);
    return err;
}

static enum err write_snapshot(struct making *m, json_t *snapshot, struct store_error *error)
{
    bool same;
    json_object_set_new(snapshot, "backup", json_number(m->last.number + 1));
    json_array_append(m->snapshots, snapshot);
    m->source.state = m->begin.snapshot = snapshot_state(snapshot);
    m->source.of_snapshot = m->supersedes = true;
    enum err err = write_whole(m, &same, error);
    if (err == OK) {
        if (!option_given(m->arguments, "--json"))
            print_made(m, NULL);
        fflush(stdout);
        m->of_snapshots.size += m->size;
        m->of_snapshots.troubles += m->save.troubles;
        previous_advance(m);
    } else {
        json_array_remove(m->snapshots, json_array_size(m->snapshots) - 1);
    }
    m->source.state = m->begin.snapshot = 0;
    m->source.of_snapshot = false;
    return err;
}

/* Lists them again after each, because one that is missed would make the next backup a full one. */
static enum err write_snapshots(struct making *m, struct store_error *error)
{
    uint64_t gone = 0; /* it may have been deleted meanwhile, so only a second failure counts */
    json_t *next;
    enum err err = OK;
    while (err == OK && (err = find_unsaved(m, &next)) == OK && next) {
        if (snapshot_state(next) == gone)
            err = err_say(
                error, ERR_USAGE,
                "the snapshot '%s' cannot be read. Try again, delete it, or give --no-snapshots",
                snapshot_name(next));
        else if ((err = write_snapshot(m, next, error)) == ERR_SNAPSHOT_GONE) {
            gone = snapshot_state(next);
            err = OK;
        }
        json_decref(next);
    }
    return err;
}

/* The snapshots that the target lacks, and then the volume. */
static enum err write_states(struct making *m, bool *same, struct store_error *error)
{
    enum err err = ERR_CONFLICT;
    for (unsigned chain = 0; chain < 2 && err == ERR_CONFLICT; chain++) {
        if (chain) {
            m->goes_on = false;
            json_array_clear(m->snapshots);
        }
        err = m->with_snapshots ? write_snapshots(m, error) : OK;
        if (err == OK)
            err = write_whole(m, same, error);
    }
    return err;
}

/* --- the run --- */

/* False: nothing is to go. */
static bool remove_old(struct making *m, enum err *err, struct store_error *error)
{
    if (!m->keep || m->pipe || m->address)
        return false;
    *err = keep_newest(&m->target, m->keep, m->secret, error);
    return true;
}

/* Without --keep the keys need no right to delete, so leftovers are no failure. */
static int expire_stored(struct making *m, const struct backup_begin *newest)
{
    struct store_error error = {""};
    if (upload_expire(&m->upload, newest, m->keep, &error) == OK)
        return EXIT_DONE;
    if (m->keep)
        return complain("the backup is complete, but older ones remain: %s With keys that may not "
                        "delete, leave out --keep",
                        error.text);
    fprintf(stderr, "pactfs: warning: parts of an interrupted backup remain: %s\n", error.text);
    return EXIT_DONE;
}

/* UP4. True: the uploads that it has resumed had data that it did not need, so it may fit now. */
static bool discard_uploads(struct making *m)
{
    if (offsite_fault(m->upload.offsite) != OFFSITE_FULL || !upload_discard(&m->upload) ||
        m->save.reused >= resume_bytes(&m->resume))
        return false;
    offsite_forgive(m->upload.offsite);
    return true;
}

static void record_age(const struct making *m)
{
    const uint64_t state_ns =
        m->source.state ? stamp_wall_ns((struct stamp){.time = m->source.state}) : 0;
    backup_place_record(&m->place, (now_ns(m) - m->held_ns) / SECOND_NS, state_ns / SECOND_NS);
}

static int write_all(struct making *m)
{
    struct store_error error = {""}, ignored = {""};
    bool same = false;
    enum err err = write_states(m, &same, &error), removed = OK;
    if ((err == ERR_NOSPC && remove_old(m, &removed, &ignored)) || discard_uploads(m)) {
        err = write_states(m, &same, &error); /* there may be room now */
        if (offsite_fault(m->upload.offsite) == OFFSITE_FULL)
            (void)upload_discard(&m->upload);
    }
    if (err == OK && m->pipe && fsync(STDOUT_FILENO) != 0 && errno != EINVAL && errno != EROFS)
        err = err_from_errno(errno); /* of a file that could not be written back */
    if (err != OK)
        return say_why(m, err, &error);
    if (m->state && (err = write_state(m)) != OK)
        return complain("the backup was sent, but %s cannot be written (%s): the next backup "
                        "repeats these changes",
                        m->state, target_err_text(err));
    print_made(m, same ? "nothing has changed since the last backup" : NULL);
    if (m->save.troubles)
        return complain("%llu files or directories could not be read completely; the next backup "
                        "tries them again",
                        (unsigned long long)m->save.troubles);
    if (m->of_snapshots.troubles)
        return complain("%llu files or directories in snapshots could not be read completely; "
                        "--full tries them again",
                        (unsigned long long)m->of_snapshots.troubles);
    if (!m->pipe && !source_is_bound(&m->source))
        record_age(m);
    if (m->address)
        return expire_stored(m, same ? &m->last : &m->begin);
    return remove_old(m, &removed, &error) && removed != OK ? complain("%s", error.text)
                                                            : EXIT_DONE;
}

/* --at: a snapshot, or a time of which versions are kept. */
static int find_state(const struct making *m, uint64_t *state, bool *of_snapshot)
{
    const char *text = option_value(m->arguments, "--at");
    struct mount_start start = {.volume = volume_key(&m->place.id)};
    *state = 0;
    *of_snapshot = false;
    if (!text)
        return EXIT_DONE;
    if (!m->place.of_cell) {
        complain("--at is for restoring, and for backups of a cell's volumes, which keep snapshots "
                 "for it");
        return EXIT_USAGE;
    }
    struct cell_home *home = cell_home_at(m->place.home);
    int code = home ? snapshot_or_moment(home, text, &start) : EXIT_FAILED;
    *state = start.state ? start.state : stamp_time(start.at_ns);
    *of_snapshot = start.state != 0;
    free(home);
    return code;
}

static int preview_shelf(const struct making *m, json_t *expired)
{
    struct store_error error = {""};
    struct shelf shelf = {0};
    uint32_t newer = 1;
    enum err err =
        m->pipe ? ERR_NOENT : shelf_read(m->arguments->words[1], m->secret, &shelf, &error);
    if (err != OK && err != ERR_NOENT && err != ERR_NOT_A_STORE)
        return complain("%s", error.text);
    for (uint32_t i = m->keep ? shelf.count : 0; i-- > 0;) {
        if (memcmp(shelf.list[i].begin.volume, m->begin.volume, 16) != 0 ||
            shelf.list[i].begin.snapshot || newer++ < m->keep ||
            shelf_ends_history(&shelf, i, shelf.count))
            continue;
        json_array_append_new(expired, json_name(shelf.list[i].path));
        printf("expires: %s\n", shelf.list[i].path);
    }
    shelf_free(&shelf);
    return EXIT_DONE;
}

static int preview_offsite(struct making *m, json_t *expired)
{
    int code = previous_find_offsite(m);
    if (code != EXIT_DONE)
        return code;
    m->goes_on &= !m->full_due;
    fill_begin(m);
    upload_preview(&m->upload, &m->begin, m->keep, expired);
    for (size_t i = 0; i < json_array_size(expired); i++)
        printf("expires: %s\n", json_string_value(json_array_get(expired, i)));
    return EXIT_DONE;
}

/* Counts on a new backup; if nothing has changed, one more of the old ones stays. */
static int preview(struct making *m)
{
    json_t *expired = json_array();
    int code = m->address ? preview_offsite(m, expired) : preview_shelf(m, expired);
    if (code == EXIT_DONE && m->result)
        print_result(m, json_pack("{s:b, s:O}", "dry_run", 1, "expired", expired));
    else if (code == EXIT_DONE)
        code = dry_run_report(m->arguments, json_pack("{s:O}", "expired", expired),
                              "back up '%s' to %s, and delete or merge up to %zu older backups",
                              m->place.volume, m->arguments->words[1], json_array_size(expired));
    json_decref(expired);
    return code;
}

static void take_saved_snapshots(struct making *m)
{
    m->snapshots = snapshots_saved(
        (struct bytes){(const uint8_t *)m->last_settings.data, m->last_settings.len});
    if (!m->with_snapshots && json_array_size(m->snapshots))
        fprintf(stderr, "pactfs: warning: the last backup has snapshots, and this one has none\n");
    if (!m->with_snapshots || !m->goes_on)
        json_array_clear(m->snapshots);
}

static int back_up(struct making *m)
{
    bool too_many = false;
    m->settings = settings_collect(&m->place, &m->source, &m->omitted, &too_many);
    int code = previous_find(m);
    take_saved_snapshots(m);
    if (code == EXIT_DONE)
        code = write_all(m);
    if (code == EXIT_DONE && m->omitted.len) /* scripts for release 0.3 rely on code 0 */
        (void)complain("warning: the backup has all files, but not all settings.%s",
                       text_string(&m->omitted));
    m->begin.settings = (struct bytes){NULL, 0};
    text_free(&m->omitted);
    free(m->settings_text);
    json_decref(m->settings);
    json_decref(m->snapshots);
    return code == EXIT_DONE && too_many ? EXIT_FAILED : code;
}

static bool lacks_grant(const struct place *place)
{
    return place->of_cell && own_grants_refuse(place->home, place->volume, NEED_WHOLE_VOLUME);
}

static void warn_of_snapshots(struct making *m, const char *why)
{
    json_t *snapshots = NULL;
    if (snapshots_of_source(&m->source, &snapshots) != OK || json_array_size(snapshots))
        (void)complain("warning: the backup omits the volume's snapshots: %s. Back up each one "
                       "with --at NAME, to a target of its own; --no-snapshots ends this warning",
                       why);
    json_decref(snapshots);
}

/* Without --snapshots, they are left out where they are not possible. */
static bool refuses_snapshots(struct making *m)
{
    const char *why = !source_has_common_stamps(&m->source)
                          ? "the replicas of a multi-site volume cannot say what has changed "
                            "between two snapshots"
                      : source_is_bound(&m->source) ? "this machine may not read all of the volume"
                                                    : NULL;
    if (m->with_snapshots && why && !option_given(m->arguments, "--snapshots")) {
        warn_of_snapshots(m, why);
        m->with_snapshots = false;
    }
    if (m->with_snapshots && why)
        complain("--snapshots is not possible: %s. Back up each snapshot with --at NAME, to a "
                 "target of its own",
                 why);
    return m->with_snapshots && why;
}

static int make(struct making *m)
{
    const struct place *place = &m->place;
    uint64_t state;
    bool of_snapshot;
    int found = find_state(m, &state, &of_snapshot);
    if (found != EXIT_DONE)
        return found;
    backup_place_sync(place);
    enum err err = source_open(&m->source, place->home, place->of_cell ? &place->id : NULL);
    if (err != OK) {
        source_free(&m->source);
        return complain_error(&m->source.error, err);
    }
    m->source.state = state;
    m->source.of_snapshot = of_snapshot;
    memcpy(m->begin.volume, place->of_cell ? m->source.connection.uuid : place->uuid, 16);
    int code = m->source.connection.guest
                   ? complain("this machine is a guest, and guests make no backups; copy what you "
                              "may read from a mount of the volume")
               : lacks_grant(place) || refuses_snapshots(m) ? EXIT_FAILED
               : dry_run(m->arguments)                      ? preview(m)
                                                            : back_up(m);
    target_close(&m->target);
    upload_close(&m->upload);
    source_free(&m->source);
    save_free(&m->save);
    resume_clear(&m->resume);
    previous_free(m);
    return code;
}

/* --- an end before its time --- */

static struct making *volatile under_way;

/* Removes what is half written. It goes by the name, because a signal can come after the file is
 * created and before its descriptor is stored. */
static void give_up(int number)
{
    if (under_way && under_way->target.part[0])
        unlinkat(under_way->target.dir_fd, under_way->target.part, 0);
    signal(number, SIG_DFL);
    raise(number);
}

static void expect_signals(struct making *m)
{
    static const int numbers[] = {SIGINT, SIGTERM, SIGHUP};
    under_way = m;
    signal(SIGPIPE, SIG_IGN); /* then writing says so */
    for (size_t i = 0; i < sizeof numbers / sizeof *numbers; i++)
        if (signal(numbers[i], give_up) == SIG_IGN)
            signal(numbers[i], SIG_IGN); /* nohup */
}

static int check_words(struct making *m)
{
    uint64_t keep = 0;
    const struct option_range range = {"--keep", 1, 100000};
    const char *target = m->arguments->words[1];
    if (!option_number(m->arguments, &range, &keep))
        return EXIT_USAGE;
    m->keep = (uint32_t)keep;
    if (!option_number(m->arguments, &(struct option_range){"--limit-upload", 0, UINT32_MAX},
                       &m->pace.rate))
        return EXIT_USAGE;
    m->pace.rate *= 1024;
    m->with_snapshots = !m->pipe && !option_given(m->arguments, "--at") &&
                        !option_given(m->arguments, "--no-snapshots");
    if (!m->with_snapshots && option_given(m->arguments, "--snapshots")) {
        complain("--snapshots needs a directory or S3 as the target, and does not go with --at or "
                 "--no-snapshots");
        return EXIT_USAGE;
    }
    if (m->state && !m->pipe) {
        complain("--state is for backups to standard output; a directory needs none");
        return EXIT_USAGE;
    }
    if (m->pipe && isatty(STDOUT_FILENO))
        return complain("standard output is a terminal; send the backup to a file or a program");
    return target[0] ? EXIT_DONE : complain("the target has no name; name a directory, or -");
}

int backup_make(const struct arguments *arguments, const struct backup_access *access,
                json_t *result)
{
    struct making *m = zalloc(sizeof *m);
    m->arguments = arguments;
    m->secret = access->secret;
    m->address = access->offsite;
    m->result = result;
    m->state = option_value(arguments, "--state");
    m->pipe = strcmp(arguments->words[1], "-") == 0;
    m->target.fd = m->target.lock_fd = m->target.dir_fd = -1;
    expect_signals(m);
    int code = check_words(m);
    if (code == EXIT_DONE)
        code = backup_place_find(arguments, &m->place);
    if (code == EXIT_DONE && !m->pipe && !m->address &&
        backup_place_holds(&m->place, arguments->words[1]))
        code = complain("%s lies in the volume itself, and would be lost with it; name a directory "
                        "on another disk",
                        arguments->words[1]);
    else if (code == EXIT_DONE)
        code = make(m);
    backup_place_leave(&m->place);
    under_way = NULL;
    free(m);
    return code;
}
