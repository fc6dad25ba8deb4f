/* SPDX-License-Identifier: MIT
 *
 * backup_choice.c: see backup_choice.h.
 */
#include "cli/backup_choice.h"

#include <stdio.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#include "admin/hint.h"
#include "admin/mounts.h"
#include "cli/cli.h"
#include "node/mount/time_text.h"

enum err backup_read_shelf(const char *path, const struct backup_access *access, struct shelf *out,
                           struct store_error *error)
{
    return access->offsite ? shelf_read_offsite(access->offsite, access->secret, out, error)
                           : shelf_read(path, access->secret, out, error);
}

struct choice {
    uint32_t backup;   /* on the shelf */
    const char *newer; /* an unreadable file that may be the backup that was asked for; or NULL */
};

/* Files are not replaced with older ones than were asked for. */
static int check_replace(const struct arguments *arguments, const struct shelf *shelf,
                         const struct choice *choice)
{
    const struct shelved *before = &shelf->list[choice->backup];
    char when[TIME_TEXT_MAX];
    if (!choice->newer || !option_given(arguments, "--overwrite"))
        return EXIT_DONE;
    return complain(
        "%s cannot be read and may be the backup that you asked for, so no file was "
        "replaced. To restore the one before it, %s %s",
        choice->newer, shelf->offsite ? "give --at" : "name its file:",
        shell_word(shelf->offsite ? time_print((uint64_t)before->begin.made, when) : before->path));
}

/* An unreadable file of another folder may belong to the volume that was meant. */
static int find_newer(const struct arguments *arguments, const struct shelf *shelf, uint64_t until,
                      struct choice *choice)
{
    const struct shelved *chosen = &shelf->list[choice->backup];
    for (uint32_t i = 0; i < shelf->unreadable_count; i++) {
        const struct unreadable *file = &shelf->unreadable[i];
        bool beside = shelf_same_folder(file->path, chosen->path);
        if (!beside && !option_given(arguments, "--volume"))
            return complain("%s may be a backup of another volume than '%s'; say which volume you "
                            "mean with --volume NAME, or name its folder",
                            file->path, chosen->name);
        if (!beside || !shelf_may_be_newer(file, chosen) ||
            (file->number && (uint64_t)file->made > until))
            continue;
        if (file->withheld) /* OF1 */
            return complain("%s is newer, and cannot be read. Nothing was restored; --at chooses "
                            "an earlier backup",
                            file->path);
        choice->newer = file->path;
    }
    return EXIT_DONE;
}

/* A target does not know which branch of a history has survived. */
static void warn_of_other_histories(const struct shelf *shelf, uint32_t chosen)
{
    char when[TIME_TEXT_MAX];
    for (uint32_t i = 0; i < chosen; i++) {
        const struct shelved *other = &shelf->list[i];
        if (!shelf_ends_history(shelf, i, chosen + 1))
            continue;
        fprintf(stderr,
                "pactfs: warning: backup %u ends another history, and may have changes that backup "
                "%u lacks. To restore it instead, %s %s\n",
                other->begin.number, shelf->list[chosen].begin.number,
                shelf->offsite ? "give --at" : "name its file:",
                shell_word(shelf->offsite ? time_print((uint64_t)other->begin.made, when)
                                          : other->path));
    }
}

/* After an interrupted run, no later backup lists the snapshots that it has saved. */
static bool may_be_meant(const struct arguments *arguments, const struct shelved *one)
{
    const char *snapshot = option_value(arguments, "--snapshot");
    return !one->begin.snapshot || (snapshot && strcmp(one->snapshot, snapshot) == 0);
}

/* The newest backup that --volume, --snapshot and --at mean. */
static int choose(const struct arguments *arguments, struct shelf *shelf, struct choice *out)
{
    uint64_t at = UINT64_MAX;
    const char *moment = option_value(arguments, "--at");
    char when[TIME_TEXT_MAX];
    struct store_error error = {""};
    if (shelf_choose(shelf, option_value(arguments, "--volume"), &error) != OK)
        return complain("%s", error.text);
    if (moment && refuses_local_time(moment))
        return EXIT_USAGE;
    if (moment && !time_parse(moment, time_now(), &at)) {
        complain("'%s' is not a time; write it like '2026-12-21 09:30' or '2d ago'", moment);
        return EXIT_USAGE;
    }
    uint32_t i = shelf->count;
    while (i > 0 && (!may_be_meant(arguments, &shelf->list[i - 1]) ||
                     (uint64_t)shelf->list[i - 1].begin.made > at))
        i--;
    if (i == 0 && !moment)
        return complain("the first backup was interrupted, and has saved only snapshots; finish it "
                        "with pactfs backup create, or restore one with --snapshot NAME");
    if (i == 0)
        return complain("there is no backup of that time; the earliest is from %s",
                        time_print((uint64_t)shelf->list[0].begin.made, when));
    out->backup = i - 1;
    warn_of_other_histories(shelf, out->backup);
    return find_newer(arguments, shelf, at, out);
}

static enum err open_restorable(const struct shelf *shelf, uint32_t i, struct seal_secret *secret,
                                struct chain *out, struct store_error *error)
{
    enum err err = chain_open(shelf, i, secret, out, error);
    if (err != OK || shelf_restorability(shelf, i, secret) != NOT_RESTORABLE)
        return err;
    chain_free(out);
    return err_say(error, ERR_CORRUPT, "%.300s %s.", shelf->list[i].path, shelf->list[i].flaw);
}

/* OF1 */
static bool needs_withheld(const struct shelf *shelf, uint32_t i, struct store_error *error)
{
    uint32_t first;
    if (shelf_chain(shelf, i, &first, NULL) == OK)
        return false;
    const struct shelved *oldest = &shelf->list[first];
    for (const struct unreadable *file = shelf->unreadable;
         file < shelf->unreadable + shelf->unreadable_count; file++)
        if (file->withheld && file->number + 1 == oldest->begin.number &&
            shelf_same_folder(file->path, oldest->path))
            return err_say(error, ERR_FAILED,
                           "%.300s needs backup %u, which the server does not send.", oldest->path,
                           file->number) != OK;
    return false;
}

/* Opens the chosen backup or, if that is damaged, the newest earlier one that opens. The error is
 * that of the chosen one. */
static enum err open_or_earlier(const struct shelf *shelf, struct seal_secret *secret,
                                struct choice *choice, struct chain *out, struct store_error *error)
{
    if (needs_withheld(shelf, choice->backup, error))
        return ERR_FAILED;
    enum err err = open_restorable(shelf, choice->backup, secret, out, error);
    for (uint32_t i = choice->backup; err != OK && i-- > 0;) {
        if (shelf->list[i].begin.snapshot || open_restorable(shelf, i, secret, out, NULL) != OK)
            continue;
        fprintf(stderr, "pactfs: %s\n", error->text);
        *choice = (struct choice){.backup = i, .newer = shelf->list[choice->backup].path};
        return OK;
    }
    return err;
}

static int use_from_shelf(const struct arguments *arguments, const struct backup_access *access,
                          use_backup *use)
{
    struct shelf shelf;
    struct chain chain;
    struct choice choice = {0};
    struct store_error error = {""};
    struct stat st;
    const char *path = arguments->words[0];
    bool one_file = !access->offsite && stat(path, &st) == 0 && !S_ISDIR(st.st_mode) &&
                    !option_given(arguments, "--at") && !option_given(arguments, "--volume");
    if ((one_file ? shelf_read_file(path, access->secret, &shelf, &choice.backup, &error)
                  : backup_read_shelf(path, access, &shelf, &error)) != OK)
        return complain("%s", error.text);
    shelf_warn(&shelf);
    int code = one_file ? EXIT_DONE : choose(arguments, &shelf, &choice);
    const char *snapshot = option_value(arguments, "--snapshot");
    struct restore_origin origin = {&shelf, choice.backup, access->secret};
    if (code == EXIT_DONE && snapshot)
        code = restore_choose_snapshot(&origin, snapshot);
    choice.backup = origin.backup;
    if (code == EXIT_DONE &&
        (one_file || snapshot
             ? open_restorable(&shelf, choice.backup, access->secret, &chain, &error)
             : open_or_earlier(&shelf, access->secret, &choice, &chain, &error)) != OK) {
        code = complain("%s %s", error.text,
                        offsite_failure(shelf.offsite) || shelf.withheld || snapshot
                            ? "Nothing was restored"
                        : one_file ? "To restore another backup, name its file or give --at"
                                   : "No earlier backup there can be restored");
    } else if (code == EXIT_DONE) {
        code = check_replace(arguments, &shelf, &choice);
        origin.backup = choice.backup;
        if (code == EXIT_DONE)
            code = use(arguments, &chain, &origin, choice.newer);
        chain_free(&chain);
    }
    shelf_free(&shelf);
    return code;
}

int backup_use_chosen(const struct arguments *arguments, const struct backup_access *access,
                      use_backup *use)
{
    struct chain chain;
    struct store_error error = {""};
    if (strcmp(arguments->words[0], "-") != 0)
        return use_from_shelf(arguments, access, use);
    if (option_given(arguments, "--at") || option_given(arguments, "--volume") ||
        option_given(arguments, "--snapshot")) {
        complain("--at, --snapshot and --volume choose among the backups of a directory; standard "
                 "input has "
                 "only one");
        return EXIT_USAGE;
    }
    if (chain_open_pipe(dup(STDIN_FILENO), access->secret, &chain, &error) != OK)
        return complain("%s", error.text);
    int code = use(arguments, &chain, &(struct restore_origin){.shelf = NULL}, NULL);
    chain_free(&chain);
    return code;
}
