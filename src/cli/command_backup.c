/* SPDX-License-Identifier: MIT
 *
 * command_backup.c: `pactfs backup`: what the command line says, and restoring; see backup.h.
 */
#include <errno.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <termios.h>
#include <unistd.h>

#include "admin/dry_run.h"
#include "admin/hint.h"
#include "admin/mounts.h"
#include "backup/backup.h"
#include "backup/restore.h"
#include "cli/backup_target.h"
#include "cli/cli.h"
#include "cli/labels.h"
#include "cli/restore_snapshots.h"
#include "cli/restore_volume.h"
#include "core/base/assert.h"
#include "core/base/hex.h"
#include "io/json.h"
#include "io/json_name.h"
#include "io/whole_file.h"
#include "node/mount/time_text.h"

#define TOLD 20u /* files that could not be restored, by name */

/* --- the secret --- */

static bool ask(const char *prompt, char *out, size_t size)
{
    struct termios before, silent;
    FILE *tty = fopen("/dev/tty", "r+e");
    if (!tty)
        return false;
    bool known = tcgetattr(fileno(tty), &before) == 0;
    silent = before;
    silent.c_lflag &= ~(tcflag_t)ECHO;
    if (known)
        tcsetattr(fileno(tty), TCSAFLUSH, &silent);
    fprintf(tty, "%s: ", prompt); /* from now on what is typed counts */
    fflush(tty);
    bool got = fgets(out, (int)size, tty) != NULL;
    if (known)
        tcsetattr(fileno(tty), TCSAFLUSH, &before);
    fprintf(tty, "\n");
    fclose(tty);
    out[strcspn(got ? out : "", "\n")] = 0;
    return got;
}

/* For a new backup it is asked for twice: nobody could read one with a slip in it. */
static int ask_secret(bool twice, struct seal_secret **out)
{
    char first[1024], second[1024];
    if (!ask("passphrase of the backups", first, sizeof first))
        return complain("there is no terminal to ask for the passphrase; name a key file with "
                        "--key");
    if (!first[0])
        return complain("the passphrase is empty");
    if (twice && (!ask("again", second, sizeof second) || strcmp(first, second) != 0))
        return complain("the two passphrases differ");
    *out = seal_secret_new(bytes_from(first));
    explicit_bzero(first, sizeof first);
    explicit_bzero(second, sizeof second);
    return EXIT_DONE;
}

static int find_secret(const struct arguments *arguments, bool makes, struct seal_secret **out)
{
    const char *key = option_value(arguments, "--key");
    size_t len;
    *out = NULL;
    if (!key)
        return option_given(arguments, "--encrypt") ? ask_secret(makes, out) : EXIT_DONE;
    char *text = whole_file_read(key, &len);
    if (!text)
        return complain("the key file %s cannot be read: %s", key, strerror(errno));
    if (len < (makes ? 16 : 14)) { /* it may have lost its line end */
        free(text);
        return complain("the key file %s has less than 16 bytes. To make one: openssl rand -out "
                        "FILE 32",
                        key);
    }
    *out = seal_secret_new((struct bytes){(const uint8_t *)text, len});
    explicit_bzero(text, len);
    free(text);
    return EXIT_DONE;
}

/* --- listing and checking --- */

static enum err read_shelf(const char *path, const struct backup_access *access, struct shelf *out,
                           struct store_error *error)
{
    return access->offsite ? shelf_read_offsite(access->offsite, access->secret, out, error)
                           : shelf_read(path, access->secret, out, error);
}

/* Marks and reports the backups that cannot be restored. Returns their number. */
static uint32_t find_unusable(const struct shelf *shelf, struct seal_secret *secret, bool *unusable)
{
    uint32_t count = 0;
    for (uint32_t i = 0; i < shelf->count; i++) {
        unusable[i] = shelf_restorability(shelf, i, secret) != RESTORABLE;
        if (unusable[i] && !offsite_failure(shelf->offsite))
            fprintf(stderr, "pactfs: %s %s.\n", shell_word(shelf->list[i].path),
                    shelf->list[i].flaw);
        count += unusable[i];
    }
    return count;
}

static uint32_t damaged_files(const struct shelf *shelf)
{
    return shelf->unreadable_count - shelf->locked - shelf->withheld;
}

static json_t *shelf_json(const struct shelf *shelf, const bool *unusable)
{
    json_t *list = json_array();
    for (uint32_t i = 0; i < shelf->count; i++) {
        const struct shelved *one = &shelf->list[i];
        json_array_append_new(
            list, json_pack("{s:o, s:I, s:f, s:b, s:b, s:I, s:o, s:b}", "volume",
                            json_name(one->name), "number", (json_int_t)one->begin.number, "made",
                            (double)one->begin.made / 1e9, "whole", one->whole, "sealed",
                            one->sealed, "size", (json_int_t)one->size, "file",
                            json_name(one->path), "unusable", unusable[i]));
        char uuid[2 * sizeof one->begin.volume + 1];
        hex_print(one->begin.volume, sizeof one->begin.volume, uuid);
        json_object_set_new(json_array_get(list, i), "uuid", json_string(uuid));
        if (shelf_ends_history(shelf, i, shelf->count))
            json_object_set_new(json_array_get(list, i), "ends_history", json_true());
        if (one->begin.snapshot)
            json_object_set_new(json_array_get(list, i), "snapshot", json_name(one->snapshot));
    }
    return json_pack("{s:b, s:o}", "ok", 1, "backups", list);
}

static bool has_namesake(const struct shelf *shelf, const struct shelved *one)
{
    for (uint32_t i = 0; i < shelf->count; i++)
        if (memcmp(shelf->list[i].begin.volume, one->begin.volume, sizeof one->begin.volume) != 0 &&
            strcmp(shelf->list[i].name, one->name) == 0)
            return true;
    return false;
}

/* Is a name not enough to tell the volumes apart? */
static bool needs_uuids(const struct shelf *shelf)
{
    for (uint32_t i = 0; i < shelf->count; i++)
        if ((i == 0 || strcmp(shelf->list[i].name, shelf->list[i - 1].name) != 0) &&
            has_namesake(shelf, &shelf->list[i]))
            return true;
    return false;
}

static void print_shelf(const struct shelf *shelf, const bool *unusable)
{
    const bool uuids = needs_uuids(shelf);
    char id[9];
    static const char *const heads[] = {"VOLUME", "BACKUP", "MADE", "SIZE", "", NULL};
    struct table table = {.columns = 5, .indent = ""};
    char when[TIME_TEXT_MAX], size[32];
    for (uint32_t i = 0; i < shelf->count; i++) {
        const struct shelved *one = &shelf->list[i];
        if (uuids)
            table_cell(&table, "%s (%s)", one->name, hex_print(one->begin.volume, 4, id));
        else
            table_cell(&table, "%s", one->name);
        table_cell(&table, "%u", one->begin.number);
        table_cell(&table, "%s", time_print((uint64_t)one->begin.made, when));
        table_cell(&table, "%s", print_bytes(one->size, size, sizeof size));
        table_cell(&table, "%s%s%s%s%s%s", one->whole ? "whole" : "changes",
                   one->begin.snapshot ? ", snapshot " : "", one->snapshot,
                   one->sealed ? ", encrypted" : "",
                   shelf_ends_history(shelf, i, shelf->count) ? ", ends another history" : "",
                   unusable[i] ? ", UNUSABLE" : "");
    }
    table_print(&table, heads);
    if (uuids)
        printf("Several volumes had the same name. To restore one, give --volume the digits in "
               "parentheses.\n");
}

static int backup_list(const struct arguments *arguments, const struct backup_access *access)
{
    struct shelf shelf;
    struct store_error error = {""};
    enum err err = read_shelf(arguments->words[0], access, &shelf, &error);
    if (err != OK)
        return complain_error(&error, err);
    shelf_warn(&shelf);
    bool *unusable = zarray(shelf.count + 1, sizeof *unusable);
    uint32_t damaged = find_unusable(&shelf, access->secret, unusable) + damaged_files(&shelf);
    int code = damaged ? EXIT_DAMAGE : EXIT_DONE;
    if (offsite_failure(shelf.offsite))
        code = complain("%s", offsite_failure(shelf.offsite));
    else if (option_given(arguments, "--json"))
        print_json(shelf_json(&shelf, unusable));
    else
        print_shelf(&shelf, unusable);
    if (code == EXIT_DONE && shelf.withheld) {
        fprintf(stderr, "pactfs: %u further backups cannot be read from the server\n",
                shelf.withheld);
        code = EXIT_FAILED;
    }
    free(unusable);
    shelf_free(&shelf);
    return code;
}

static int print_checked(const struct arguments *arguments, const struct checking *c)
{
    char bytes[32];
    backup_progress(NULL);
    if (option_given(arguments, "--json"))
        print_json(json_pack("{s:b, s:I, s:I, s:I, s:I}", "ok", 1, "backups",
                             (json_int_t)c->backups, "files", (json_int_t)c->files, "bytes",
                             (json_int_t)c->bytes, "problems", (json_int_t)c->problems));
    else if (!c->problems)
        printf("sound: %llu backups, with %llu files and %s of data in the newest\n",
               (unsigned long long)c->backups, (unsigned long long)c->files,
               print_bytes(c->bytes, bytes, sizeof bytes));
    else
        printf("%llu problems in %llu backups; `pactfs backup create` with --full makes a new "
               "full backup\n",
               (unsigned long long)c->problems, (unsigned long long)c->backups);
    return c->problems ? EXIT_DAMAGE : EXIT_DONE;
}

static void print_problem(const char *where, const char *what)
{
    printf("damaged: %s: %s\n", where, what);
}

static int backup_check(const struct arguments *arguments, const struct backup_access *access)
{
    struct shelf shelf;
    struct store_error error = {""};
    enum err err = read_shelf(arguments->words[0], access, &shelf, &error);
    if (err != OK)
        return complain_error(&error, err);
    uint32_t locked = shelf.locked, withheld = shelf.withheld, damaged = damaged_files(&shelf);
    struct checking c = {.problem = print_problem,
                         .offsite = shelf.offsite,
                         .problems = damaged,
                         .backups = damaged};
    shelf_warn(&shelf);
    backup_check_all(&shelf, access->secret, &c);
    const char *failure = offsite_failure(shelf.offsite);
    int code = failure ? complain("not all backups were checked: %s", failure) : EXIT_DONE;
    shelf_free(&shelf);
    if (code != EXIT_DONE)
        return code;
    if (withheld && !c.problems)
        return complain("%llu backups are sound, but %u others cannot be read from the server and "
                        "were not checked",
                        (unsigned long long)c.backups, withheld);
    if (locked && !c.problems)
        return complain("%llu backups are sound, but %u others need another key and were not "
                        "checked; name the folder of one volume",
                        (unsigned long long)c.backups, locked);
    return print_checked(arguments, &c);
}

/* --- restoring --- */

/* What is restored. */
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

static void on_trouble(void *ctx, const char *path, const char *what)
{
    uint64_t *count = ctx;
    backup_progress(NULL);
    if (++*count <= TOLD)
        fprintf(stderr, "pactfs: %s: %s\n", shell_word(path), what);
    else if (*count == TOLD + 1)
        fprintf(stderr, "pactfs: ... and more\n");
}

static void on_progress(void *ctx, const struct restore *restore)
{
    (void)ctx;
    backup_progress_of(restore->files, restore->bytes, restore->total);
}

static void print_restored(const struct arguments *arguments, const struct restore *r,
                           bool complete)
{
    char bytes[32];
    backup_progress(NULL);
    if (option_given(arguments, "--json")) {
        json_t *restored = json_pack(
            "{s:b, s:I, s:I, s:I, s:I, s:I}", "ok", complete, "files", (json_int_t)r->files,
            "bytes", (json_int_t)r->bytes, "troubles", (json_int_t)r->troubles, "other_owners",
            (json_int_t)r->strangers, "attributes_lost", (json_int_t)r->attributes);
        if (r->snapshots)
            json_object_set_new(restored, "snapshots", json_number(r->snapshots));
        print_json(restored);
        return;
    }
    printf("restored %llu files with %s of data in %s\n", (unsigned long long)r->files,
           print_bytes(r->bytes, bytes, sizeof bytes), r->dir);
    if (r->snapshots)
        printf("restored %llu snapshots\n", (unsigned long long)r->snapshots);
    if (r->strangers)
        printf("%llu files and directories belonged to others and are yours now; root can restore "
               "owners\n",
               (unsigned long long)r->strangers);
    if (r->attributes)
        printf("%llu extended attributes could not be set: the file system has none, or only root "
               "may\n",
               (unsigned long long)r->attributes);
}

static int restore_from(const struct arguments *arguments, struct chain *chain,
                        const struct restore_origin *origin, const char *newer)
{
    uint64_t told = 0;
    struct store_error error = {""};
    const char *only = option_value(arguments, "--only");
    struct restore r = {.chain = chain,
                        .dir = arguments->words[1],
                        .piped = strcmp(arguments->words[0], "-") == 0,
                        .replace = option_given(arguments, "--overwrite"),
                        .trouble = on_trouble,
                        .progress = on_progress,
                        .ctx = &told};
    enum err err = bt_reach(&chain->tree, only ? only : "");
    if (err == ERR_NOENT)
        return complain("there is no '%s' in that backup", only);
    if (err != OK) {
        complain("the backup is damaged: some of its files are missing");
        r.troubles++;
    }
    if (dry_run(arguments))
        return r.troubles ? EXIT_FAILED : restore_dry_run(arguments, &r);
    if (restore_check_not_between(r.dir) != EXIT_DONE ||
        restore_volume_create(arguments, &r) != EXIT_DONE)
        return EXIT_FAILED;
    bool applies, settings_lost = restore_volume_begin(arguments, &r, &applies) != EXIT_DONE;
    bool snapshots_lost = false;
    r.total = restore_total(&chain->tree);
    if (!applies && !only && !option_given(arguments, "--files-only"))
        restore_mention_snapshots(&r);
    err = applies ? restore_with_snapshots(&r, origin, &snapshots_lost, &error)
                  : restore_run(&r, &error);
    settings_lost |= snapshots_lost;
    if (offsite_failure(chain->offsite) && !r.snapshots)
        return complain("the restore is incomplete: %s To finish it, repeat the command%s",
                        offsite_failure(chain->offsite),
                        option_given(arguments, "--create") ? " without --create" : "");
    if (err != OK)
        return complain_error(&error, err);
    settings_lost |= applies && restore_volume_finish(&r) != EXIT_DONE;
    bool metadata_lost = r.strangers || r.attributes;
    print_restored(arguments, &r, !r.troubles && !metadata_lost && !settings_lost && !newer);
    if (r.troubles)
        complain("%llu files or directories were not restored, or are incomplete",
                 (unsigned long long)r.troubles);
    if (metadata_lost)
        complain("some owners or extended attributes were not restored; restore as root, to a file "
                 "system that has them");
    if (!newer)
        return r.troubles || metadata_lost || settings_lost ? EXIT_FAILED : EXIT_DONE;
    char when[TIME_TEXT_MAX];
    complain("this is the backup of %s; %s cannot be read and may be newer",
             time_print((uint64_t)archive_begin(chain->archives[0])->made, when), newer);
    return EXIT_DAMAGE;
}

static int restore_from_shelf(const struct arguments *arguments, const struct backup_access *access)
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
                  : read_shelf(path, access, &shelf, &error)) != OK)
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
            code = restore_from(arguments, &chain, &origin, choice.newer);
        chain_free(&chain);
    }
    shelf_free(&shelf);
    return code;
}

static int backup_restore(const struct arguments *arguments, const struct backup_access *access)
{
    struct chain chain;
    struct store_error error = {""};
    if (backup_check_local(arguments->words[1]) != EXIT_DONE)
        return EXIT_USAGE;
    if (strcmp(arguments->words[0], "-") != 0)
        return restore_from_shelf(arguments, access);
    if (option_given(arguments, "--at") || option_given(arguments, "--volume") ||
        option_given(arguments, "--snapshot")) {
        complain("--at, --snapshot and --volume choose among the backups of a directory; standard "
                 "input has "
                 "only one");
        return EXIT_USAGE;
    }
    if (chain_open_pipe(dup(STDIN_FILENO), access->secret, &chain, &error) != OK)
        return complain("%s", error.text);
    int code = restore_from(arguments, &chain, &(struct restore_origin){.shelf = NULL}, NULL);
    chain_free(&chain);
    return code;
}

/* --- creating --- */

/* By its UUID, because the name may also be that of a directory here. */
static json_t *create_one(const struct arguments *arguments, const struct backup_access *access,
                          const json_t *volume)
{
    struct arguments one = *arguments;
    json_t *result = json_pack("{s:s}", "volume", answer_text(volume, "name"));
    one.words[0] = answer_text(volume, "uuid");
    one.words[1] = arguments->words[0];
    one.word_count = 2;
    int code = backup_make(&one, access, option_given(arguments, "--json") ? result : NULL);
    json_object_set_new(result, "ok", json_boolean(code == EXIT_DONE));
    fflush(stdout);
    return result;
}

/* One volume's failure does not keep the others from their backups. */
static int create_each(const struct arguments *arguments, const struct backup_access *access,
                       const json_t *volumes)
{
    json_t *results = json_array();
    struct text failed = {0};
    for (size_t i = 0; i < json_array_size(volumes); i++) {
        const json_t *volume = json_array_get(volumes, i);
        if (answer_number(volume, "deleted") || json_get_true(volume, "elsewhere"))
            continue;
        json_t *result = create_one(arguments, access, volume);
        if (!answer_ok(result))
            text_add(&failed, "%s%s", failed.len ? ", " : "", answer_text(volume, "name"));
        json_array_append_new(results, result);
    }
    int code = failed.len ? complain("these volumes had errors: %s", failed.data) : EXIT_DONE;
    if (!json_array_size(results))
        code =
            complain("no volume matches --where, so no backup was made; see: pactfs volume list");
    else if (option_given(arguments, "--json"))
        print_json(json_pack("{s:b, s:O}", "ok", code == EXIT_DONE, "volumes", results));
    json_decref(results);
    text_free(&failed);
    return code;
}

static int backup_create(const struct arguments *arguments, const struct backup_access *access)
{
    struct text selector = {0};
    if (option_given(arguments, "--no-encryption") ? access->secret != NULL
                                                   : access->offsite && !access->secret) {
        complain("give either --key FILE to encrypt the backup, or --no-encryption. To make a key: "
                 "openssl rand -out FILE 32");
        return EXIT_USAGE;
    }
    if (!option_given(arguments, "--where"))
        return backup_make(arguments, access, NULL);
    if (!labels_where(arguments, &selector))
        return EXIT_USAGE;
    struct cell_home *home = cell_home_find(arguments, NULL);
    int code = EXIT_FAILED;
    if (home) {
        json_t *answer = labels_selected(home, cell_volumes_where(home, selector.data, CELL_ASK_MS),
                                         text_string(&selector));
        code = answer_ok(answer)
                   ? create_each(arguments, access, json_object_get(answer, "volumes"))
                   : complain_answer(answer);
        json_decref(answer);
    }
    free(home);
    text_free(&selector);
    return code;
}

/* --- the verbs --- */

static int with_target(const struct arguments *arguments, const char *target,
                       int (*verb)(const struct arguments *arguments,
                                   const struct backup_access *access))
{
    const bool makes = verb == backup_create;
    struct backup_access access = {0};
    int code = backup_target_find(arguments, target, makes, &access.offsite);
    if (code == EXIT_DONE)
        code = find_secret(arguments, makes, &access.secret);
    if (code == EXIT_DONE)
        code = verb(arguments, &access);
    seal_secret_free(access.secret);
    free(access.offsite);
    return code;
}

int command_backup_list(const struct arguments *arguments)
{
    return with_target(arguments, arguments->words[0], backup_list);
}

int command_backup_verify(const struct arguments *arguments)
{
    return with_target(arguments, arguments->words[0], backup_check);
}

int command_backup_restore(const struct arguments *arguments)
{
    return with_target(arguments, arguments->words[0], backup_restore);
}

int command_backup_create(const struct arguments *arguments)
{
    const bool selects = option_given(arguments, "--where");
    if (selects && (arguments->word_count != 1 || strcmp(arguments->words[0], "-") == 0)) {
        complain("--where chooses the volumes, so name only a target: a directory or S3");
        return EXIT_USAGE;
    }
    if (!selects && arguments->word_count != 2) {
        complain("name a volume and a target: pactfs backup create VOLUME TARGET");
        return EXIT_USAGE;
    }
    return with_target(arguments, arguments->words[selects ? 0 : 1], backup_create);
}
