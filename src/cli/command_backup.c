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
#include "admin/next_command.h"
#include "backup/backup.h"
#include "backup/restore.h"
#include "cli/backup_choice.h"
#include "cli/backup_files.h"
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
    enum err err = backup_read_shelf(arguments->words[0], access, &shelf, &error);
    if (err != OK)
        return complain_error(&error, err);
    shelf_warn(&shelf);
    const char *volume = option_value(arguments, "--volume");
    if (volume && (err = shelf_choose(&shelf, volume, &error)) != OK) {
        shelf_free(&shelf);
        return complain_error(&error, err);
    }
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
    enum err err = backup_read_shelf(arguments->words[0], access, &shelf, &error);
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

/* --- one backup --- */

static int say_no_path(const char *only)
{
    return complain("there is no '%s' in that backup; pactfs backup list shows its paths with "
                    "--files",
                    only);
}

static int say_older(const struct chain *chain, const char *newer)
{
    char when[TIME_TEXT_MAX];
    complain("this is the backup of %s; %s cannot be read and may be newer",
             time_print((uint64_t)archive_begin(chain->archives[0])->made, when), newer);
    return EXIT_DAMAGE;
}

/* --- listing files --- */

static void ignore_torn(void *, struct tree_node *)
{
}

static int list_files_of(const struct arguments *arguments, struct chain *chain,
                         const struct restore_origin *origin, const char *newer)
{
    struct store_error error = {""};
    const char *only = option_given(arguments, "--only") ? option_value(arguments, "--only") : "";
    enum err err = bt_reach(&chain->tree, only);
    if (err == ERR_NOENT)
        return say_no_path(only);
    if (err != OK)
        err_say(&error, err, "the backup is damaged: some of its files are missing");
    else if (!origin->shelf)
        err = chain_finish_pipe(chain, ignore_torn, NULL, &error);
    backup_print_files(arguments, chain, only, err == OK && !newer);
    if (err != OK)
        complain_error(&error, err);
    return newer ? say_older(chain, newer) : err == OK ? EXIT_DONE : EXIT_DAMAGE;
}

static int backup_list_files(const struct arguments *arguments, const struct backup_access *access)
{
    return backup_use_chosen(arguments, access, list_files_of);
}

/* --- restoring --- */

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
        json_object_set_new(restored, "resumed_files", json_number(r->resumed_files));
        json_object_set_new(restored, "resumed_bytes", json_number(r->resumed_bytes));
        if (r->snapshots)
            json_object_set_new(restored, "snapshots", json_number(r->snapshots));
        print_json(restored);
        return;
    }
    printf("restored %llu files with %s of data in %s\n", (unsigned long long)r->files,
           print_bytes(r->bytes, bytes, sizeof bytes), r->dir);
    if (r->resumed_files || r->resumed_bytes)
        printf("%llu files and %s had arrived in an earlier run\n",
               (unsigned long long)r->resumed_files,
               print_bytes(r->resumed_bytes, bytes, sizeof bytes));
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
        return say_no_path(only);
    if (err != OK) {
        complain("the backup is damaged: some of its files are missing");
        r.troubles++;
    }
    if (restore_check_not_between(r.dir) != EXIT_DONE)
        return EXIT_FAILED;
    if (dry_run(arguments)) {
        const int code = r.troubles ? EXIT_FAILED : restore_dry_run(arguments, &r);
        return newer ? say_older(chain, newer) : code;
    }
    if (restore_volume_create(arguments, &r) != EXIT_DONE)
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
    settings_lost |= applies && restore_volume_finish(arguments, &r) != EXIT_DONE;
    bool metadata_lost = r.strangers || r.attributes;
    print_restored(arguments, &r, !r.troubles && !metadata_lost && !settings_lost && !newer);
    if (r.troubles)
        complain("%llu files or directories were not restored, or are incomplete",
                 (unsigned long long)r.troubles);
    if (metadata_lost)
        complain("some owners or extended attributes were not restored; restore as root, to a file "
                 "system that has them");
    if (newer)
        return say_older(chain, newer);
    return r.troubles || metadata_lost || settings_lost ? EXIT_FAILED : EXIT_DONE;
}

static int backup_restore(const struct arguments *arguments, const struct backup_access *access)
{
    if (backup_check_local(arguments->words[1]) != EXIT_DONE)
        return EXIT_USAGE;
    return backup_use_chosen(arguments, access, restore_from);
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
    const bool of_files = option_given(arguments, "--files") || option_given(arguments, "--only") ||
                          option_given(arguments, "--at") || option_given(arguments, "--snapshot");
    return with_target(arguments, arguments->words[0], of_files ? backup_list_files : backup_list);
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
        complain(
            "name a volume and a target: %s",
            NEXT_COMMAND(arguments, .words = {arguments->words[0] ? NULL : "VOLUME", "TARGET"}));
        return EXIT_USAGE;
    }
    return with_target(arguments, arguments->words[selects ? 0 : 1], backup_create);
}
