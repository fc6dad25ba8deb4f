/* SPDX-License-Identifier: MIT
 *
 * command_take.c: pactfs hoard: this machine keeps a copy of a volume, and works on where the cell
 * is out of reach. The process of the volume's mount does it: node/mount/copy_host.h.
 */
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/statvfs.h>
#include <unistd.h>

#include "admin/cell_client.h"
#include "admin/confirm.h"
#include "admin/hint.h"
#include "admin/mounts.h"
#include "admin/next_command.h"
#include "admin/resolve.h"
#include "admin/wait.h"
#include "cli/cli.h"
#include "cli/paths_now.h"
#include "cli/take_lost.h"
#include "cli/take_paths.h"
#include "cli/taken.h"
#include "cli/travellers.h"
#include "core/registry/records.h"
#include "io/json.h"
#include "node/mount/copy_home.h"

#define TAKE_MS    60000 /* to make an empty copy; to give one up takes as long as removing it */
#define GIVE_UP_MS 600000
#define LOOK_MS    200
#define SILENT_MS  30000                 /* the process says nothing: something is wrong */
#define SPARE      (UINT64_C(256) << 20) /* bytes that a small copy takes, and the disk keeps */

/* What the command is about. */
struct subject {
    struct volume_ref ref;
    const char *volume;       /* its name */
    char home[HOME_PATH_MAX]; /* that has its mount and hoard */
    struct mount_entry entry;
    bool mounted; /* and its process runs */
};

/* --- which volume --- */

static const char *key_of(const struct subject *subject)
{
    return volume_key(&subject->ref.id);
}

/* A hoard outlasts its volume's name. If the name's present volume has none, --off means the one
 * that --list shows under the name; hints then give its UUID. */
static void prefer_hoard(struct subject *subject)
{
    struct volume_id *id = &subject->ref.id;
    struct copy_home copy;
    const bool hoarded = copy_home_find(subject->home, key_of(subject), &copy);
    copy_home_free(&copy);
    if (hoarded || !id->by_name || !copy_home_find(subject->home, id->name, &copy))
        return;
    *id = volume_id_of(copy.known);
    memcpy(id->name, id->uuid, sizeof id->uuid);
    copy_home_free(&copy);
}

static int find(const struct arguments *arguments, struct subject *subject)
{
    struct volume_ref *ref = &subject->ref;
    int code = volume_resolve(arguments, arguments->words[0], RESOLVE_OFFLINE, ref);
    if (code != EXIT_DONE)
        return code;
    subject->volume = ref->id.name;
    memcpy(subject->home, ref->home, sizeof subject->home);
    if (option_given(arguments, "--off"))
        prefer_hoard(subject);
    subject->entry = ref->mount;
    subject->mounted = ref->by_path ? ref->mount.runs
                                    : volume_ref_mount(ref, true, subject->home, &subject->entry);
    hint_home(subject->home, false);
    return ref->mount.at[0]
               ? complain("%s is a read-only mount of an earlier state; name a current mount",
                          ref->mount.dir)
               : EXIT_DONE;
}

static json_t *ask(const struct subject *subject, const char *request, bool force, int timeout_ms)
{
    struct client client;
    json_t *answer = NULL;
    if (mounts_open(subject->home, &subject->entry, &client)) {
        answer = client_ask_to_end(&client, request, force, timeout_ms);
        client_close(&client);
    }
    return answer ? answer
                  : json_refusal(ERR_UNREACHABLE,
                                 "the mount's process has exited, or did not answer in time.");
}

/* --- taking --- */

/* Is there room? `size`: of the volume. */
static int check_room(const struct subject *subject, uint64_t size)
{
    char need[32], there[32];
    struct statvfs disk;
    uint64_t wanted = size + size / 4 + SPARE; /* what was replaced goes when it is a quarter */
    if (statvfs(subject->home, &disk) != 0)
        return EXIT_DONE;
    uint64_t left = (uint64_t)disk.f_bavail * disk.f_frsize;
    if (left >= wanted)
        return EXIT_DONE;
    return complain(
        "a hoard of '%s' needs %s on the disk of %s, and %s are free. Free some space there",
        subject->volume, print_bytes(wanted, need, sizeof need), subject->home,
        print_bytes(left, there, sizeof there));
}

static int look_at_volume(const struct subject *subject, uint64_t *size)
{
    json_t *volume = cell_ask(subject->ref.cell,
                              cell_request("volume-show", "volume", key_of(subject)), CELL_ASK_MS);
    int code = answer_ok(volume) ? EXIT_DONE : complain_answer(volume);
    *size = answer_number(volume, "live_bytes");
    json_decref(volume);
    return code;
}

static void show_progress(const struct subject *subject, const json_t *taken, uint64_t size)
{
    char done[32], all[32];
    if (!isatty(STDERR_FILENO))
        return;
    fprintf(stderr, "\r\033[Kcopying '%s': %s", subject->volume,
            print_bytes(answer_number(taken, "bytes"), done, sizeof done));
    if (size)
        fprintf(stderr, " of about %s", print_bytes(size, all, sizeof all));
}

/* Until the copy has everything. The caller's, or NULL after saying what is wrong. */
static json_t *await_copy(const struct subject *subject, uint64_t size)
{
    for (struct wait wait = {.interval_ms = LOOK_MS, .silence_ms = SILENT_MS}; wait_next(&wait);) {
        json_t *taken = taken_ask(subject->home, &subject->entry);
        bool over = taken && strcmp(answer_text(taken, "state"), "copying") != 0;
        bool full = json_get_true(taken, "full");
        const char *trouble =
            full ? "this machine's disk is nearly full. Free some space there, and hoarding "
                   "continues; pactfs status shows when it is complete"
                 : answer_text(taken, "trouble");
        if (taken && !over && !trouble[0])
            show_progress(subject, taken, size);
        if ((over || trouble[0]) && isatty(STDERR_FILENO))
            fputs("\r\033[K", stderr);
        if (trouble[0])
            complain("%s", trouble);
        else if (over)
            return taken;
        if (taken)
            wait_heard(&wait);
        bool failed = trouble[0] != 0;
        json_decref(taken);
        if (failed)
            return NULL;
    }
    complain("the mount's process at %s has ended, or does not answer; see its log in %s/mounts",
             subject->entry.dir, subject->home);
    return NULL;
}

static int say_taken(const struct arguments *arguments, const struct subject *subject,
                     json_t *taken)
{
    char bytes[32], list[512];
    const json_t *paths = json_object_get(taken, "paths");
    if (option_given(arguments, "--json")) {
        json_object_set_new(taken, "ok", json_true());
        print_json(taken);
        return EXIT_DONE;
    }
    if (!json_get_true(taken, "whole")) {
        say_hint("'%s' is unreachable, so the hoard is incomplete. It continues when the cell is "
                 "back; see: pactfs status\n",
                 subject->volume);
        json_decref(taken);
        return EXIT_DONE;
    }
    if (paths)
        say_hint("'%s' is hoarded: all names, and the contents of %s: %s. ", subject->volume,
                 json_array_size(paths) ? take_paths_print(paths, list, sizeof list) : "no file",
                 print_bytes(answer_number(taken, "bytes"), bytes, sizeof bytes));
    else
        say_hint("'%s' is hoarded: %s. ", subject->volume,
                 print_bytes(answer_number(taken, "bytes"), bytes, sizeof bytes));
    say_hint("%s is available offline. Before you leave: pactfs status\n", subject->entry.dir);
    json_decref(taken);
    return EXIT_DONE;
}

/* How much a part is, nobody knows before: the process stops copying when the disk is full. */
static int look_for_room(const struct subject *subject, bool part, uint64_t *size)
{
    int code = look_at_volume(subject, size);
    if (part)
        *size = 0;
    return code == EXIT_DONE ? check_room(subject, *size) : code;
}

static int take(const struct arguments *arguments, const struct subject *subject)
{
    const char *const *words = arguments->words + 1;
    json_t *paths = NULL;
    uint64_t size = 0;
    if (!subject->mounted)
        return complain("'%s' is not mounted on this machine; mount it first: pactfs mount %s DIR",
                        subject->volume, subject->volume);
    json_t *taken = taken_ask(subject->home, &subject->entry);
    bool there = taken && !answer_text(taken, "trouble")[0];
    json_decref(taken);
    int code = there ? EXIT_DONE : look_for_room(subject, *words != NULL, &size);
    if (code == EXIT_DONE && *words && !(paths = take_paths_find(&subject->entry, words)))
        code = EXIT_FAILED;
    if (code != EXIT_DONE)
        return code;
    json_t *answer = paths ? take_paths_ask(subject->home, &subject->entry, "take-part", paths)
                           : ask(subject, "take", false, TAKE_MS);
    if (!answer_ok(answer))
        code = complain_answer(answer);
    json_decref(answer);
    taken = code == EXIT_DONE ? await_copy(subject, size) : NULL;
    return taken ? say_taken(arguments, subject, taken) : EXIT_FAILED;
}

/* --- giving it up --- */

static bool confirm_last_copy(const struct arguments *arguments, const struct subject *subject)
{
    return confirmed(
        arguments,
        "the volume '%s' does not answer, so this hoard may be the last copy of its files",
        subject->volume);
}

/* A mount that works offline refuses by itself, but it may not have missed the volume yet. */
static bool may_ask_mount(const struct arguments *arguments, const struct subject *subject)
{
    json_auto_t *taken = taken_ask(subject->home, &subject->entry);
    const char *state = answer_text(taken, "state");
    return (strcmp(state, "together") != 0 && strcmp(state, "silent") != 0) ||
           needs_no_question(arguments) || take_lost_volume_answers(&subject->ref) ||
           confirm_last_copy(arguments, subject);
}

static int may_remove(const struct arguments *arguments, const struct subject *subject,
                      const struct copy_home *copy)
{
    const char *name = subject->volume;
    char forked[COPY_FORKED_TEXT];
    if (option_given(arguments, "--force"))
        return EXIT_DONE;
    const enum hoard_history history = take_lost_history(&subject->ref, copy);
    if (history == HISTORY_LOST)
        return complain("%s", copy_home_say_forked(copy, false, forked));
    if (copy_home_settled(copy))
        return history == HISTORY_KEPT || confirm_last_copy(arguments, subject) ? EXIT_DONE
                                                                                : EXIT_FAILED;
    const char *obstacle = taken_obstacle(subject->home);
    const char *discard = NEXT_COMMAND(arguments, .options = {{"--force"}});
    if (obstacle)
        return complain("%s. To discard them: %s", obstacle, discard);
    const char *mount = NEXT_COMMAND(arguments, .command = "mount", .words = {name, "DIR"});
    if (copy->left)
        return complain("the hoard of '%s' has %llu changes that the cell lacks. To keep them, "
                        "mount it while the cell is reachable: %s. To discard them: %s",
                        name, (unsigned long long)copy->left, mount, discard);
    return complain(
        "the mount of '%s' ended offline or uncleanly, so its hoard may have changes that the "
        "cell lacks. To keep them, mount it while the cell is reachable: %s. To discard them: %s",
        name, mount, discard);
}

/* No process uses it. */
static int remove_copy(const struct arguments *arguments, const struct subject *subject)
{
    struct copy_home copy;
    struct store_error error = {""};
    int code;
    if (!copy_home_find(subject->home, key_of(subject), &copy))
        return complain("this machine does not hoard '%s'; pactfs hoard list lists its hoards",
                        subject->volume);
    enum err err = copy_home_lock(&copy, "pactfs hoard delete", &error);
    if (err != OK)
        code = complain_error(&error, err);
    else
        code = may_remove(arguments, subject, &copy);
    if (code == EXIT_DONE && (err = copy_home_remove(&copy, &error)) != OK)
        code = complain_error(&error, err);
    copy_home_free(&copy);
    return code;
}

/* By which the volume knows this machine's copy; 0: there is none, or it had no number yet. */
static uint32_t number_of(const struct subject *subject)
{
    struct copy_home copy;
    bool there = copy_home_find(subject->home, key_of(subject), &copy);
    uint32_t number = there ? (uint32_t)json_get_integer(copy.known, "machine") : 0;
    copy_home_free(&copy);
    return number;
}

/* The contents of some paths only. */
static int drop(const struct arguments *arguments, const struct subject *subject)
{
    if (!subject->mounted)
        return complain("'%s' is not mounted on this machine; mount it first: pactfs mount %s DIR",
                        subject->volume, subject->volume);
    json_t *taken = taken_ask(subject->home, &subject->entry);
    json_t *paths = take_paths_find_taken(&subject->entry, arguments->words + 1,
                                          json_object_get(taken, "paths"));
    json_decref(taken);
    if (!paths)
        return EXIT_FAILED;
    json_t *answer = take_paths_ask(subject->home, &subject->entry, "drop-part", paths);
    int code = answer_ok(answer) ? EXIT_DONE : complain_answer(answer);
    json_decref(answer);
    if (code == EXIT_DONE && option_given(arguments, "--json"))
        print_json(json_pack("{s:b, s:s}", "ok", 1, "volume", subject->volume));
    else if (code == EXIT_DONE)
        printf("these contents are no longer hoarded, and their space becomes free\n");
    return code;
}

static int give_up(const struct arguments *arguments, const struct subject *subject)
{
    uint32_t number = number_of(subject);
    bool force = option_given(arguments, "--force");
    if (subject->mounted && !force && !may_ask_mount(arguments, subject))
        return EXIT_FAILED;
    json_t *answer = subject->mounted ? ask(subject, "give-up", force, GIVE_UP_MS) : NULL;
    int code = EXIT_DONE;
    if (!subject->mounted || refusal_code(answer) == ERR_NOENT)
        code = remove_copy(arguments, subject);
    else if (!answer_ok(answer))
        code = complain_answer(answer);
    json_decref(answer);
    if (code == EXIT_DONE)
        travellers_leave(&subject->ref, number);
    if (code == EXIT_DONE && option_given(arguments, "--json"))
        print_json(json_pack("{s:b, s:s}", "ok", 1, "volume", subject->volume));
    else if (code == EXIT_DONE)
        printf("the hoard of '%s' is deleted, and its space is free. The volume is unchanged\n",
               subject->volume);
    return code;
}

static int say_lost(const struct arguments *arguments, const struct subject *subject)
{
    json_t *told = subject->mounted ? ask(subject, "tentative", false, TAKE_MS) : NULL;
    bool unused = !told || refusal_code(told) == ERR_NOENT;
    int code = take_lost_say(subject->home, &subject->ref, unused ? NULL : told,
                             option_given(arguments, "--json"));
    json_decref(told);
    return code;
}

/* --- all --- */

int command_hoard_list(const struct arguments *arguments, const struct cell_home *home)
{
    static const char *const heads[] = {"VOLUME", "MOUNTED AT", "STATE"};
    struct table table = {.columns = 3};
    char words[1024];
    size_t i;
    json_t *one;
    json_t *all = taken_all(home->path);
    json_array_foreach(all, i, one)
    {
        if (answer_text(one, "dir")[0])
            paths_now_find(answer_text(one, "dir"), json_object_get(one, "paths"));
    }
    if (option_given(arguments, "--json")) {
        print_json(json_pack("{s:b, s:o}", "ok", 1, "taken", all));
        return EXIT_DONE;
    }
    json_array_foreach(all, i, one)
    {
        table_cell(&table, "%s", answer_text(one, "volume"));
        table_cell(&table, "%s", answer_text(one, "dir"));
        table_cell(&table, "%s", taken_words(one, words, sizeof words));
    }
    if (json_array_size(all))
        table_print(&table, heads);
    else
        say_hint("this machine hoards nothing. To hoard a volume: pactfs hoard create VOLUME\n");
    json_decref(all);
    return EXIT_DONE;
}

static int with_subject(const struct arguments *arguments,
                        int (*verb)(const struct arguments *arguments,
                                    const struct subject *subject))
{
    struct subject subject = {.mounted = false};
    int code = find(arguments, &subject);
    if (code == EXIT_DONE)
        code = verb(arguments, &subject);
    volume_ref_free(&subject.ref);
    return code;
}

int command_hoard_create(const struct arguments *arguments)
{
    return with_subject(arguments, take);
}

int command_hoard_delete(const struct arguments *arguments)
{
    const bool dry = option_given(arguments, "--dry-run");
    if (dry && arguments->words[1]) {
        complain("--dry-run is for deleting a whole hoard: %s",
                 NEXT_COMMAND(arguments, .words = {[1] = NO_WORD}));
        return EXIT_USAGE;
    }
    return with_subject(arguments, dry ? say_lost : arguments->words[1] ? drop : give_up);
}
