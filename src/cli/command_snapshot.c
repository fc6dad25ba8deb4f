/* SPDX-License-Identifier: MIT
 *
 * command_snapshot.c: pactfs snapshot: moments of a volume that are kept by name.
 */
#include <errno.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/xattr.h>
#include <time.h>
#include <unistd.h>

#include "admin/cell_client.h"
#include "admin/dry_run.h"
#include "admin/hint.h"
#include "admin/next_command.h"
#include "admin/own_grants.h"
#include "admin/snapshot.h"
#include "admin/wait.h"
#include "cli/cli.h"
#include "cli/snapshot_local.h"
#include "core/registry/records.h"
#include "core/replica/barrier.h"
#include "io/json.h"
#include "io/json_name.h"
#include "node/client/errand.h"
#include "node/mount/time_text.h"

#define BUSY_MS  10000u /* a large transaction is over by then */
#define RETRY_MS 250u

/* --- errors --- */

static int refuse_missing(struct errand *errand, const char *volume, const char *name)
{
    json_t *list;
    const char *near = snapshot_list(errand, &list) == OK ? snapshot_nearest(list, name) : NULL;
    if (near)
        complain("the volume '%s' has no snapshot '%s'; did you mean '%s'?", volume, name, near);
    else
        complain("the volume '%s' has no snapshot '%s'. To list them: pactfs snapshot list %s",
                 volume, name, volume);
    json_decref(list);
    return EXIT_FAILED;
}

/* With root squash, root is refused like any other user. */
static bool lacks_grant(const char *home, const char *volume, enum err err)
{
    if (err == ERR_PERM && geteuid() == 0)
        return own_grants_refuse(home, volume, NEED_NO_SQUASH);
    return (err == ERR_ACCES || err == ERR_READ_ONLY) &&
           own_grants_refuse(home, volume, NEED_WRITABLE_VOLUME);
}

static int refused(struct errand *errand, const char *volume, const char *name, enum err err)
{
    output_code(err_name(err));
    if (errand_refuses(errand, FEATURE_SNAPSHOTS) || lacks_grant(errand_home(errand), volume, err))
        return EXIT_FAILED;
    switch (err) {
    case ERR_EXIST:
        return complain("the volume '%s' has a snapshot '%s' already; delete it first with: pactfs "
                        "snapshot delete %s %s",
                        volume, name, volume, shell_word(name));
    case ERR_NOENT:
        return refuse_missing(errand, volume, name);
    case ERR_INVAL:
    case ERR_NAMETOOLONG:
        return snapshot_refuse_name();
    case ERR_PERM:
        return complain("only root and the owner of the root directory of '%s' may take or delete "
                        "its snapshots",
                        volume);
    case ERR_LIMIT:
        return complain("the volume '%s' has %u snapshots, and can have no more; delete one with: "
                        "pactfs snapshot delete %s NAME",
                        volume, FS_SNAPSHOTS_MAX, volume);
    case ERR_BUSY:
        return complain("'%s' is busy: a large transaction is committing; try again shortly",
                        volume);
    case ERR_NOSPC:
        return complain("the volume '%s' is full, and a snapshot needs space for old versions. "
                        "Delete files or other snapshots",
                        volume);
    default:
        return complain("the request to the volume '%s' failed: %s. See: pactfs status", volume,
                        err_text(err));
    }
}

/* --- as JSON --- */

static int say_json(json_t *answer)
{
    print_json(answer);
    return EXIT_DONE;
}

/* --- taking and deleting --- */

static enum err change(struct errand *errand, enum fs_code code, const char *name, uint32_t flags)
{
    enum err err = ERR_BUSY;
    struct wait wait = {.interval_ms = RETRY_MS, .deadline_ms = BUSY_MS};
    while (err == ERR_BUSY && wait_next(&wait)) {
        snapshot_ask(errand, code, name)->flags |= flags;
        err = errand_do(errand);
    }
    return err;
}

/* The sites that a barrier leaves out now; "" if there are none. */
static const char *absent_sites(struct errand *errand, char out[BARRIER_NAMES_MAX])
{
    struct fs_op *op = &errand_request(errand)->op;
    op->code = FS_BEGIN;
    op->txn = 1;
    op->flags = FS_BEGIN_AT | FS_BEGIN_BARRIER;
    op->state_time = UINT64_MAX;
    const enum err err = errand_do(errand);
    if (!barrier_blames_sites(barrier_names(errand_result(errand), out)) && err == OK)
        out[0] = '\0';
    if (!out[0] && err != OK)
        (void)snprintf(out, BARRIER_NAMES_MAX, "another site");
    return out;
}

/* An exit code. If all sites answer and lack this machine's changes, those are lost for good. */
static int pass_barrier(struct errand *errand, const char *volume, const char *name, uint32_t flags)
{
    char names[BARRIER_NAMES_MAX];
    enum err err = change(errand, FS_MKDIR, name, flags);
    if (err == ERR_FORKED && absent_sites(errand, names)[0]) {
        output_code(err_name(err));
        return complain("no snapshot was taken: the reachable replicas of '%s' lack changes that "
                        "this machine has made or seen; they cannot reach %s. Take it when all "
                        "sites run",
                        volume, names);
    }
    if (err == ERR_FORKED) {
        (void)complain("warning: '%s' has lost changes that this machine had seen", volume);
        err = change(errand, FS_MKDIR, name, flags);
    }
    barrier_names(errand_result(errand), names);
    if (err == ERR_TIMEOUT && names[0]) {
        output_code(err_name(err));
        const bool may_skip = !flags && barrier_blames_sites(names);
        return complain("no snapshot was taken: %s may have finished changes that have not "
                        "arrived. %sSee: pactfs volume show %s",
                        names,
                        may_skip ? "To leave out unreachable sites, add --skip-unreachable. " : "",
                        volume);
    }
    if (err == OK && barrier_blames_sites(names))
        (void)complain("warning: the snapshot lacks what was changed at %s during the outage",
                       names);
    else if (err == OK && names[0])
        (void)complain("warning: the snapshot may lack the last changes of %s, which is silent",
                       names);
    return err == OK ? EXIT_DONE : refused(errand, volume, name, err);
}

static int take(const struct arguments *arguments, struct errand *errand, const char *const *words)
{
    const char *volume = words[0], *name = words[1];
    struct snapshot_found found;
    const bool skips = option_given(arguments, "--skip-unreachable");
    const int code = pass_barrier(errand, volume, name, skips ? FS_SNAPSHOT_SKIPS_SITES : 0);
    if (code != EXIT_DONE)
        return code;
    const enum err err = snapshot_find(errand, name, &found);
    if (err != OK)
        return refused(errand, volume, name, err);
    if (option_given(arguments, "--json"))
        return say_json(json_pack("{s:b, s:s, s:o}", "ok", 1, "volume", volume, "snapshot",
                                  snapshot_json(name, &found)));
    say_hint(
        "snapshot '%s' of the volume '%s' is taken. See it with: pactfs mount --at %s %s DIR\n",
        name, volume, shell_word(name), volume);
    return EXIT_DONE;
}

static int preview_drop(const struct arguments *arguments, struct errand *errand,
                        const char *const *words)
{
    char taken[TIME_TEXT_MAX];
    struct snapshot_found found;
    enum err err = snapshot_find(errand, words[1], &found);
    if (err != OK)
        return refused(errand, words[0], words[1], err);
    return dry_run_report(
        arguments, snapshot_json(words[1], &found),
        "delete the snapshot '%s' of '%s', taken at %s, and the data that only it holds", words[1],
        words[0], time_print(found.ns, taken));
}

static int drop(const struct arguments *arguments, struct errand *errand, const char *const *words)
{
    const char *volume = words[0], *name = words[1];
    if (dry_run(arguments))
        return preview_drop(arguments, errand, words);
    enum err err = change(errand, FS_RMDIR, name, 0);
    if (err != OK)
        return refused(errand, volume, name, err);
    if (option_given(arguments, "--json"))
        return say_json(json_pack("{s:b, s:s, s:s}", "ok", 1, "volume", volume, "deleted", name));
    printf("snapshot '%s' of the volume '%s' is deleted; its space is freed in the background\n",
           name, volume);
    return EXIT_DONE;
}

/* --- the list --- */

/* What they hold beside what the volume has now, about; 0: nothing, or it is not known. */
static uint64_t bytes_held(struct errand *errand)
{
    snapshot_ask(errand, FS_GETATTR, NULL);
    return errand_do(errand) == OK ? errand_result(errand)->attr.size : 0;
}

static bool is_unreadable(struct errand *errand, const char *name)
{
    struct snapshot_found found;
    if (snapshot_find(errand, name, &found) != OK)
        return false;
    struct fs_op *op = snapshot_ask(errand, FS_GETATTR, NULL);
    op->ino = FS_ROOT_INO;
    op->txn = FS_TXN_SNAPSHOT | found.state;
    return errand_do(errand) == ERR_SNAPSHOT_GONE && snapshot_find(errand, name, &found) == OK;
}

/* Sets "unreadable" in those that the answering replica lacks, which are the oldest. */
static size_t mark_unreadable(struct errand *errand, const json_t *list)
{
    size_t count = 0;
    for (json_t *one;
         (one = json_array_get(list, count)) && is_unreadable(errand, answer_text(one, "name"));
         count++)
        json_object_set_new(one, "unreadable", json_true());
    return count;
}

static void print_list(const char *volume, const json_t *list, size_t unreadable)
{
    const size_t count = json_array_size(list);
    static const char *const heads[] = {"SNAPSHOT", "OF", "TAKEN BY", "STATE"};
    struct table table = {.columns = unreadable ? 4 : 3};
    for (size_t i = 0; i < count; i++) {
        const json_t *one = json_array_get(list, i);
        table_cell(&table, "%s", json_get_string(one, "name"));
        table_cell(&table, "%s", json_get_string(one, "time"));
        if (json_get_true(one, "scheduled"))
            table_cell(&table, "schedule");
        else
            table_cell(&table, "user %llu", answer_number(one, "uid"));
        if (unreadable)
            table_cell(&table, "%s", i < unreadable ? "UNREADABLE" : "readable");
    }
    if (count)
        table_print(&table, heads);
    else
        say_hint(
            "the volume '%s' has no snapshots; take one with: pactfs snapshot create %s NAME\n",
            volume, volume);
}

static int show(const struct arguments *arguments, struct errand *errand, const char *const *words)
{
    json_t *list;
    char size[32];
    enum err err = snapshot_list(errand, &list);
    uint64_t held = err == OK && json_array_size(list) ? bytes_held(errand) : 0;
    size_t unreadable = err == OK ? mark_unreadable(errand, list) : 0;
    struct store_error why;
    if (err == OK && errand_offers(errand, FEATURE_SNAPSHOTS, &why) != OK)
        puts(why.text);
    else if (err == OK && !option_given(arguments, "--json"))
        print_list(words[0], list, unreadable);
    if (unreadable && !option_given(arguments, "--json"))
        say_hint("another replica may have the unreadable ones; see: pactfs doctor\n");
    if (held && !option_given(arguments, "--json"))
        say_hint("the snapshots use about %s on each replica\n",
                 print_bytes(held, size, sizeof size));
    if (err == OK && option_given(arguments, "--json"))
        return say_json(json_pack("{s:b, s:s, s:o, s:I}", "ok", 1, "volume", words[0], "snapshots",
                                  list, "bytes", (json_int_t)held));
    json_decref(list);
    return err == OK ? EXIT_DONE : refused(errand, words[0], "", err);
}

/* --- where mkdir takes a snapshot --- */

static enum err set_in_cell(const struct volume_ref *volume, const char *value)
{
    struct errand *errand = volume_errand(volume);
    if (!errand)
        return ERR_FAILED;
    struct fs_op *op = &errand_request(errand)->op;
    op->code = FS_SETXATTR;
    op->ino = FS_ROOT_INO;
    op->name = bytes_from(FS_SNAPSHOTS_SETTING);
    op->value = bytes_from(value);
    enum err err = errand_do(errand), closed = errand_close(errand);
    if ((err == ERR_ACCES || err == ERR_READ_ONLY) &&
        own_grants_refuse(volume->cell->path, volume->id.name, NEED_NO_SQUASH))
        return ERR_FAILED;
    return err != OK ? err : closed;
}

static int say_setting(const struct arguments *arguments, const char *volume, const char *value,
                       enum err err)
{
    if (err == ERR_FAILED)
        return EXIT_FAILED;
    if (err == ERR_NOTSUP)
        return complain("'%s' does not have this setting: its contract does not allow it", volume);
    if (err == ERR_PERM)
        return complain("only root and the owner of the root directory of '%s' may change this",
                        volume);
    if (err != OK)
        return complain("the setting of '%s' was not changed: %s", volume, err_text(err));
    if (option_given(arguments, "--json"))
        return say_json(
            json_pack("{s:b, s:o, s:s}", "ok", 1, "volume", json_name(volume), "mkdir", value));
    if (strcmp(value, "root") == 0)
        printf("mkdir and rmdir take and delete snapshots only in the root's .snapshots\n");
    else
        printf("mkdir and rmdir take and delete snapshots in every directory's .snapshots\n");
    return EXIT_DONE;
}

int command_snapshot_set(const struct arguments *arguments)
{
    const char *volume = arguments->words[0], *value = option_value(arguments, "--mkdir");
    char dir[HOME_PATH_MAX];
    struct volume_ref ref;
    if (!value || (strcmp(value, "root") != 0 && strcmp(value, "anywhere") != 0)) {
        complain("--mkdir takes root or anywhere, as in: %s",
                 NEXT_COMMAND(arguments, .options = {{"--mkdir", "root"}}));
        return EXIT_USAGE;
    }
    int code = volume_resolve(arguments, volume, RESOLVE_LOCAL, &ref);
    if (code != EXIT_DONE)
        return code;
    if (ref.cell)
        code = say_setting(arguments, ref.id.name, value, set_in_cell(&ref, value));
    else if (!volume_ref_dir(&ref, dir))
        code = complain("%s is not mounted; mount it first", volume);
    else if (setxattr(dir, FS_SNAPSHOTS_SETTING, value, strlen(value), 0) != 0)
        code = say_setting(arguments, volume, value, err_from_errno(errno));
    else
        code = say_setting(arguments, volume, value, OK);
    volume_ref_free(&ref);
    return code;
}

/* --- the verbs --- */

static int run(const struct arguments *arguments, enum snapshot_action action,
               int (*in_cell)(const struct arguments *arguments, struct errand *errand,
                              const char *const *words))
{
    const char *const *words = arguments->words;
    struct volume_ref volume;
    if (volume_resolve(arguments, words[0], RESOLVE_LOCAL | RESOLVE_RELAYED, &volume) != EXIT_DONE)
        return EXIT_FAILED;
    if (volume.kind == REF_LOCAL_VOLUME)
        return snapshot_local(arguments, &volume, action, words[1]);
    if (action == SNAPSHOT_CREATE && volume.cell)
        mounts_note_seen(volume.home, &volume.id);
    struct errand *errand = volume_errand(&volume);
    const char *const named[] = {volume.id.name, words[1]};
    int code = errand ? in_cell(arguments, errand, named) : EXIT_FAILED;
    enum err err = errand_close(errand);
    if (code == EXIT_DONE && err != OK)
        code =
            complain("the change may not be durable: %s. Check with: pactfs status", err_text(err));
    volume_ref_free(&volume);
    return code;
}

int command_snapshot_list(const struct arguments *arguments)
{
    return run(arguments, SNAPSHOT_LIST, show);
}

int command_snapshot_create(const struct arguments *arguments)
{
    return run(arguments, SNAPSHOT_CREATE, take);
}

int command_snapshot_delete(const struct arguments *arguments)
{
    return run(arguments, SNAPSHOT_DELETE, drop);
}
