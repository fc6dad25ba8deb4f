/* SPDX-License-Identifier: MIT
 *
 * look.c: whether backups are intact; see backup.h.
 */
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "admin/hint.h"
#include "backup/backup.h"
#include "backup/chain.h"
#include "core/backup/resume.h"

/* --- files --- */

static enum err read_to_end(struct archive *archive, const struct verifying *how)
{
    struct backup_record record = {.kind = BACKUP_BEGIN};
    enum err err = OK;
    while (err == OK) {
        err = archive_next(archive, &record);
        if (how->pulse)
            how->pulse(how->ctx);
    }
    return err == ERR_NOENT ? OK : err;
}

/* Every byte of the file is what was written. */
static enum err verify_file(const struct shelved *one, const struct verifying *how)
{
    struct archive *archive;
    struct stat st;
    bool remembered = how->verified && stat(one->path, &st) == 0;
    enum err err = shelf_open(one, how->secret, &archive);
    if (err != OK)
        return err;
    if (!remembered || !verified_has(how->verified, &one->begin, &st))
        err = read_to_end(archive, how);
    if (err == OK)
        err = archive_index(archive); /* the trailer leads there */
    archive_free(archive);
    if (err == OK && remembered)
        verified_add(how->verified, &one->begin, &st);
    return err;
}

enum err backup_verify_chain(const struct shelf *shelf, uint32_t i, const struct verifying *how,
                             struct store_error *error)
{
    uint32_t first;
    enum err err = shelf_chain(shelf, i, &first, error);
    for (uint32_t k = i; err == OK; k = shelf_before(shelf, k)) {
        err = verify_file(&shelf->list[k], how);
        if (err != OK)
            shelf_say_unread(&shelf->list[k], err, error);
        if (k == first)
            break;
    }
    if (err == OK && shelf_restorability(shelf, i, how->secret) != RESTORABLE)
        return err_say(error, ERR_CORRUPT, "%.300s %s.", shelf->list[i].path, shelf->list[i].flaw);
    return err;
}

static enum err verify_resumed(const struct shelf *shelf, uint32_t i, const struct verifying *how)
{
    struct backup_resumes link = shelf->list[i].begin.resumes;
    enum err err = OK;
    for (uint32_t count = 0; link.size && count < RESUME_UPLOADS_MAX && err == OK; count++) {
        struct archive *upload;
        err = shelf_open_resumed(shelf, i, &link, how->secret, &upload);
        if (err != OK)
            break;
        err = read_to_end(upload, how);
        link = archive_begin(upload)->resumes;
        archive_free(upload);
    }
    return err;
}

/* --- all of a target --- */

/* Of its volume; one that only holds a snapshot counts if nothing follows. */
static bool is_newest(const struct shelf *shelf, uint32_t i)
{
    const struct shelved *one = &shelf->list[i];
    for (const struct shelved *later = one + 1; later < shelf->list + shelf->count; later++)
        if (memcmp(later->begin.volume, one->begin.volume, sizeof one->begin.volume) == 0 &&
            (one->begin.snapshot || !later->begin.snapshot))
            return false;
    return true;
}

static void find_problem(struct checking *c, const char *where, const char *what)
{
    backup_progress(NULL);
    if (offsite_failure(c->offsite)) /* OF1 */
        return;
    c->problem(where, what);
    c->problems++;
}

static enum err count(void *ctx, uint64_t offset, struct bytes bytes)
{
    struct checking *c = ctx;
    char line[100], size[32];
    (void)offset;
    c->bytes += bytes.len;
    if (c->bytes - c->told > (64u << 20)) {
        c->told = c->bytes;
        snprintf(line, sizeof line, "%s checked", print_bytes(c->bytes, size, sizeof size));
        backup_progress(line);
    }
    return OK;
}

static void find_damaged(struct checking *c, const char *path, const struct tree_node *node)
{
    char where[HOME_PATH_MAX + 300];
    snprintf(where, sizeof where, "%s: %s (inode %llu)", path,
             shell_word((const char *)node->name.data), (unsigned long long)node->item.attr.ino);
    find_problem(c, where,
                 node->torn ? "it could not be read when the backup was made"
                            : "some of its data is missing or damaged");
}

static void check_data(struct checking *c, struct chain *chain, const char *path)
{
    const struct chain_reader reader = {count, c};
    for (uint32_t i = 0; i < chain->tree.dir_count; i++)
        if (chain->tree.dirs[i]->torn)
            find_damaged(c, path, chain->tree.dirs[i]);
    for (uint32_t i = 0; i < chain->tree.file_count; i++) {
        const struct tree_node *node = chain->tree.files[i];
        c->files++;
        if ((node->item.attr.mode & 0170000u) == 0100000u && chain_data(chain, node, &reader) != OK)
            find_damaged(c, path, node);
    }
}

/* The files of the backup are all there, with all their data. */
static void check_tree(struct checking *c, const struct shelf *shelf, uint32_t i,
                       struct seal_secret *secret)
{
    struct chain chain;
    struct store_error error = {""};
    if (chain_open(shelf, i, secret, &chain, &error) != OK) {
        if (!c->problems) /* else it is known what is damaged */
            find_problem(c, shelf->list[i].path, error.text);
        return;
    }
    if (bt_reach(&chain.tree, "") != OK)
        find_problem(c, shelf->list[i].path, "some of its files are missing");
    else
        check_data(c, &chain, shelf->list[i].path);
    chain_free(&chain);
}

void backup_check_all(const struct shelf *shelf, struct seal_secret *secret, struct checking *c)
{
    for (uint32_t i = 0; i < shelf->count; i++) {
        const struct shelved *one = &shelf->list[i];
        const struct verifying how = {.secret = secret};
        enum err err = verify_file(one, &how);
        if (err == OK)
            err = verify_resumed(shelf, i, &how);
        c->backups++;
        if (err != OK)
            find_problem(c, one->path, err_text(err));
        else if (shelf_restorability(shelf, i, secret) != RESTORABLE)
            find_problem(c, one->path, one->flaw);
        if (is_newest(shelf, i))
            check_tree(c, shelf, i, secret);
    }
}
