/* SPDX-License-Identifier: MIT
 *
 * previous.c: the backup on which the next one builds; see making.h.
 */
#include <errno.h>
#include <fcntl.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "backup/making.h"
#include "core/base/assert.h"
#include "core/base/same_bytes.h"
#include "node/mount/time_text.h"

#define HOUR_NS UINT64_C(3600000000000)

/* The backups that a restore of the last one reads. */
struct chain_size {
    uint32_t links;
    uint32_t backups; /* without those that only hold a snapshot */
};

/* A bound machine may get to see a file that has not changed. A chain of only snapshots is the
 * beginning of an interrupted full backup. */
static bool needs_full(const struct making *m, struct chain_size chain)
{
    return (option_given(m->arguments, "--full") && (chain.backups || !m->with_snapshots)) ||
           source_is_bound(&m->source);
}

static bool is_too_long(struct chain_size chain)
{
    return chain.backups >= SHELF_CHAIN_MAX || chain.links >= SHELF_LINKS_MAX;
}

/* `begin` may be this run's own. */
static void take_seen(struct making *m, const struct backup_begin *begin)
{
    struct text seen = {0};
    text_add_bytes(&seen, begin->seen.data, begin->seen.len);
    text_free(&m->last_seen);
    m->last_seen = seen;
}

static void take_begin(struct making *m, const struct backup_begin *begin)
{
    m->last = *begin;
    m->last.name = m->last.settings = m->last.seen = (struct bytes){NULL, 0};
    take_seen(m, begin);
    m->has_last = true;
    text_clear(&m->last_name);
    text_clear(&m->last_settings);
    text_add_bytes(&m->last_name, begin->name.data, begin->name.len);
    text_add_bytes(&m->last_settings, begin->settings.data, begin->settings.len);
}

/* Frees the archive. */
static enum err take_base(struct making *m, struct archive *archive)
{
    uint32_t count;
    enum err err = archive_index(archive);
    const uint64_t *again = archive_again(archive, &count);
    take_begin(m, archive_begin(archive));
    m->goes_on = err == OK;
    m->sealed = archive_head(archive) != NULL;
    if (m->sealed)
        memcpy(m->head, archive_head(archive), SEAL_HEAD);
    m->again = zarray(count, sizeof *m->again);
    m->again_count = count;
    if (count)
        memcpy(m->again, again, count * sizeof *again);
    archive_free(archive);
    return err;
}

static enum err take_last(struct making *m, const char *path)
{
    struct archive *archive = NULL;
    int fd = open(path, O_RDONLY | O_CLOEXEC);
    enum err err = fd < 0 ? err_from_errno(errno) : archive_open(fd, m->secret, &archive);
    return err == OK ? take_base(m, archive) : err;
}

/* A new backup with another key, or with none, would hide a mistake in the command. */
static int check_secret(const struct shelf *shelf)
{
    for (uint32_t i = 0; i < shelf->unreadable_count; i++) {
        const struct unreadable *file = &shelf->unreadable[i];
        if (file->locked && shelf_may_be_newer(file, &shelf->list[shelf->count - 1]))
            return complain("%s If it does not belong there, move it elsewhere", file->why.text);
    }
    return EXIT_DONE;
}

/* A full backup takes the newest one's place too. */
static void take_seen_of(struct making *m, const char *path)
{
    struct archive *archive = NULL;
    const int fd = open(path, O_RDONLY | O_CLOEXEC);
    if (fd >= 0 && archive_open(fd, m->secret, &archive) == OK)
        take_seen(m, archive_begin(archive));
    archive_free(archive);
}

/* Bases the new backup on the newest one, if that can be restored. */
static void choose_base(struct making *m, const struct shelf *shelf)
{
    const struct shelved *last = &shelf->list[shelf->count - 1];
    const struct verifying how = {m->secret, &m->target.verified, source_poll, &m->source};
    struct store_error error = {""};
    struct chain_size chain = {0, 0};
    m->last = last->begin;
    m->has_last = true;
    m->sealed = last->sealed;
    memcpy(m->head, last->head, SEAL_HEAD);
    if (!source_has_common_stamps(&m->source))
        take_seen_of(m, last->path);
    for (uint32_t i = shelf->count - 1; i < shelf->count;
         i = shelf->list[i].whole ? shelf->count : shelf_before(shelf, i)) {
        chain.links++;
        chain.backups += !shelf->list[i].begin.snapshot;
    }
    if (needs_full(m, chain) || is_too_long(chain))
        return;
    if (backup_verify_chain(shelf, shelf->count - 1, &how, &error) != OK)
        fprintf(stderr, "pactfs: %s A full backup is made now\n", error.text);
    else if (take_last(m, last->path) != OK)
        fprintf(stderr, "pactfs: %s is damaged; a full backup is made now\n", last->path);
}

static int look_at_shelf(struct making *m)
{
    struct shelf shelf;
    struct store_error error = {""};
    enum err err = shelf_read(m->target.dir, m->secret, &shelf, &error);
    if (err == ERR_NOT_A_STORE)
        return EXIT_DONE; /* the first */
    if (err == ERR_ACCES)
        return complain("%s To start with a full backup, move %s elsewhere", error.text,
                        m->target.dir);
    if (err != OK)
        return complain("%s", error.text);
    int code = shelf.count ? check_secret(&shelf) : EXIT_DONE;
    if (code == EXIT_DONE)
        shelf_warn(&shelf);
    if (code == EXIT_DONE && shelf.count)
        choose_base(m, &shelf);
    for (uint32_t i = 0; shelf.count && i < shelf.unreadable_count; i++)
        m->supersedes |= shelf_may_be_newer(&shelf.unreadable[i], &shelf.list[shelf.count - 1]);
    m->last.number = shelf_last_number(&shelf);
    shelf_free(&shelf);
    return code;
}

/* The newest backup in S3 that opens shows whether the key is right. NOENT: none opens. */
static enum err take_last_stored(struct making *m)
{
    const struct stored_list *list = &m->upload.list;
    for (uint32_t i = list->count; i-- > 0;) {
        struct archive *archive;
        if (!list->items[i].size)
            continue;
        enum err err = offsite_read(m->upload.offsite, &list->items[i], list->items[i].size,
                                    m->secret, &archive);
        if (offsite_fault(m->upload.offsite) == OFFSITE_ARCHIVED)
            offsite_forgive(m->upload.offsite);
        else if (err != ERR_CORRUPT && err != ERR_NOT_A_STORE)
            return err == OK ? take_base(m, archive) : err;
    }
    return ERR_NOENT;
}

/* Lifecycle rules archive the oldest objects first, and an increment would then be of no use. */
static bool is_archived(const struct making *m, const struct stored *full)
{
    struct archive *archive = NULL;
    while (stored_resumed(&m->upload.list, full))
        full = stored_resumed(&m->upload.list, full);
    (void)offsite_read(m->upload.offsite, full, full->size ? full->size : stored_extent(full),
                       m->secret, &archive);
    archive_free(archive);
    if (offsite_fault(m->upload.offsite) != OFFSITE_ARCHIVED)
        return false;
    offsite_forgive(m->upload.offsite);
    return true;
}

/* Of a restorable backup that has opened; zeros if its full backup is archived. */
static struct chain_size measure_stored(const struct making *m, const struct stored *newest)
{
    struct chain_size chain = {0, 0};
    const struct stored *full = newest;
    for (const struct stored *one = newest; one; one = stored_base(&m->upload.list, one)) {
        chain.links++;
        chain.backups += !one->of_snapshot;
        full = one;
    }
    return (full != newest || m->last.resumes.size) && is_archived(m, full)
               ? (struct chain_size){0, 0}
               : chain;
}

/* Merging would download the backups, so --keep needs a new chain from time to time. */
static void choose_stored_base(struct making *m)
{
    const struct stored_list *list = &m->upload.list;
    const struct stored last = stored_of(&m->last), *newest = NULL;
    for (uint32_t i = 0; i < list->count; i++) {
        if (!list->items[i].size)
            continue;
        /* Of two that ran at once, a restore may prefer the other. */
        m->supersedes = newest && newest->number == list->items[i].number;
        newest = &list->items[i];
    }
    if (!newest)
        return;
    const bool opened = m->goes_on && stored_compare(newest, &last) == 0;
    const struct chain_size chain = opened && stored_chain_length(list, newest)
                                        ? measure_stored(m, newest)
                                        : (struct chain_size){0, 0};
    if (!chain.links)
        fprintf(stderr,
                "pactfs: backup %u, or one that it needs, is damaged or archived; the next one is "
                "full\n",
                newest->number);
    m->last.number = newest->number;
    m->goes_on = chain.links && !needs_full(m, chain);
    m->full_due = is_too_long(chain) || (m->keep && chain.backups > m->keep);
}

int previous_find_offsite(struct making *m)
{
    char url[OFFSITE_URL_MAX];
    struct offsite_address address = *m->address;
    address.of_one_volume = true;
    address.send_rate = m->pace.rate;
    memcpy(address.volume, m->begin.volume, sizeof address.volume);
    m->upload.secret = m->secret;
    m->upload.offsite = offsite_open(&address, source_poll, &m->source);
    enum err err = offsite_list(m->upload.offsite, &m->upload.list);
    if (err == OK)
        err = take_last_stored(m);
    if (err == ERR_ACCES || err == ERR_PERM)
        return complain("the newest backup in %s is %s, or name another target",
                        offsite_url(m->upload.offsite, NULL, url),
                        err == ERR_PERM ? "not encrypted. Give --no-encryption"
                        : m->secret     ? "encrypted with another key or passphrase. Give that one"
                                        : "encrypted. Give --key or --encrypt");
    if (offsite_fault(m->upload.offsite) == OFFSITE_ARCHIVED) /* the end of the newest one */
        offsite_forgive(m->upload.offsite);
    else if (err != OK && err != ERR_NOENT && err != ERR_CORRUPT &&
             !offsite_failure(m->upload.offsite))
        return complain("the newest backup in %s cannot be read: %s",
                        offsite_url(m->upload.offsite, NULL, url), err_text(err));
    if (!offsite_failure(m->upload.offsite))
        choose_stored_base(m);
    if (offsite_failure(m->upload.offsite))
        return complain("the backup has failed, and earlier ones are unchanged: %s",
                        offsite_failure(m->upload.offsite));
    return EXIT_DONE;
}

/* Where they end up nobody here can see. So those that begin anew have higher numbers than those
 * before, which may lie beside them; and after SHELF_CHAIN_MAX a whole one is due. */
static int look_at_state(struct making *m)
{
    m->last.number = (uint32_t)(time_now() / HOUR_NS) * SHELF_CHAIN_MAX;
    if (!m->state || access(m->state, F_OK) != 0)
        return EXIT_DONE;
    enum err err = take_last(m, m->state);
    if (err == ERR_PERM)
        return complain("%s is of backups that are not encrypted; name another file", m->state);
    if (err != OK)
        return complain(
            "%s is not a backup's state file: %s; to start with a full backup, remove it", m->state,
            err_text(err));
    if (memcmp(m->last.volume, m->begin.volume, sizeof m->last.volume) != 0)
        return complain("%s is of another volume; name another file", m->state);
    if (needs_full(m, (struct chain_size){1, 1}) || m->last.number % SHELF_CHAIN_MAX == 0)
        m->goes_on = false;
    return EXIT_DONE;
}

int previous_find(struct making *m)
{
    struct store_error error = {""};
    if (m->pipe)
        return look_at_state(m);
    if (m->address)
        return previous_find_offsite(m);
    if (target_open(m->arguments->words[1], m->place.volume, m->begin.volume, &m->target, &error) !=
        OK)
        return complain("%s", error.text);
    return look_at_shelf(m);
}

static int compare_ino(const void *a, const void *b)
{
    const uint64_t x = *(const uint64_t *)a, y = *(const uint64_t *)b;
    return (x > y) - (x < y);
}

void previous_advance(struct making *m)
{
    take_begin(m, &m->begin);
    m->goes_on = true;
    m->full_due = false;
    free(m->again);
    m->again = zarray(m->save.left_count + 1, sizeof *m->again);
    m->again_count = 0;
    if (m->save.left_count)
        qsort(m->save.left, m->save.left_count, sizeof *m->save.left, compare_ino);
    for (uint32_t i = 0; i < m->save.left_count; i++)
        if (i == 0 || m->save.left[i] != m->save.left[i - 1])
            m->again[m->again_count++] = m->save.left[i];
}

bool previous_has_same_settings(const struct making *m)
{
    return same_bytes((struct bytes){(const uint8_t *)m->last_settings.data, m->last_settings.len},
                      m->begin.settings) &&
           same_bytes((struct bytes){(const uint8_t *)m->last_name.data, m->last_name.len},
                      m->begin.name);
}

void previous_free(struct making *m)
{
    text_free(&m->last_name);
    text_free(&m->last_settings);
    text_free(&m->last_seen);
    text_free(&m->seen);
    free(m->again);
}
