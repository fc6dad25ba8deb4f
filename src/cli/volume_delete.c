/* SPDX-License-Identifier: MIT
 *
 * volume_delete.c: see volume_delete.h.
 */
#include "cli/volume_delete.h"

#include <stdio.h>
#include <string.h>
#include <unistd.h>

#include "admin/confirm.h"
#include "admin/dry_run.h"
#include "admin/hint.h"
#include "admin/resolve.h"
#include "cli/volume.h"
#include "cli/volume_tree.h"
#include "io/json.h"
#include "node/mount/time_text.h"

#define CHANGE_MS 60000

static bool may_delete(const struct arguments *arguments, const json_t *volume)
{
    char bytes[32];
    return confirmed(
        arguments,
        "this deletes the volume '%s', with %s of data; its mounts get errors from then on",
        answer_text(volume, "name"),
        print_bytes(answer_number(volume, "live_bytes"), bytes, sizeof bytes));
}

struct users {
    const struct volume_id *volume;
    uint64_t mounts;
};

static void count_mount(void *ctx, const struct mount_entry *entry)
{
    struct users *users = ctx;
    users->mounts += entry->runs && mounts_shows(entry, users->volume);
}

/* A stateless volume has no sessions, so this home's mounts are counted too. */
static void warn_of_clients(const struct cell_home *home, const json_t *volume)
{
    const struct volume_id id = volume_id_of(volume);
    struct users users = {.volume = &id};
    mounts_each(home->path, count_mount, &users);
    const uint64_t sessions = answer_number(volume, "sessions");
    const unsigned long long clients = sessions > users.mounts ? sessions : users.mounts;
    if (clients)
        complain(
            "warning: '%s' is in use by %llu client%s (%llu mounted here). Mounts of a deleted "
            "volume get errors",
            id.name, clients, clients == 1 ? "" : "s", (unsigned long long)users.mounts);
}

int volume_delete(const struct arguments *arguments, const struct cell_home *home)
{
    char until[TIME_TEXT_MAX];
    json_t *volume =
        cell_ask(home, cell_request("volume-show", "volume", arguments->words[0]), CELL_ASK_MS);
    const struct volume_id id = volume_id_of(volume);
    const char *name = id.name;
    int code = answer_ok(volume) ? EXIT_DONE : complain_answer(volume);
    const bool can_confirm = needs_no_question(arguments) || isatty(STDIN_FILENO);
    if (code == EXIT_DONE && can_confirm && !answer_number(volume, "deleted"))
        warn_of_clients(home, volume);
    if (code == EXIT_DONE && !may_delete(arguments, volume))
        code = EXIT_FAILED;
    json_decref(volume);
    if (code != EXIT_DONE)
        return code;
    json_t *request = cell_request("volume-delete", "volume", id.uuid);
    if (option_given(arguments, "--force"))
        json_object_set_new(request, "force", json_true());
    json_t *answer = cell_ask(home, dry_run_request(arguments, request), CHANGE_MS);
    if (dry_run(arguments))
        return dry_run_report(arguments, answer, "delete '%s', and erase it a day later", name);
    if (volume_tree_follow(home, id.uuid, answer) != EXIT_DONE) {
        json_decref(answer);
        return EXIT_FAILED;
    }
    if (option_given(arguments, "--json") || !answer_ok(answer))
        return print_answer(answer);
    const uint64_t end = answer_number(answer, "until");
    say_hint("volume '%s' is deleted. It can be restored%s%s: pactfs volume restore %s\n", name,
             end ? ", until " : "", end ? time_print_seconds(end, until) : "", name);
    json_decref(answer);
    return EXIT_DONE;
}

int volume_restore(const struct arguments *arguments, const struct cell_home *home)
{
    const char *name = arguments->words[0];
    json_t *answer = cell_ask(home, cell_request("volume-restore", "volume", name), CHANGE_MS);
    if (volume_tree_follow(home, answer_text(answer, "uuid"), answer) != EXIT_DONE) {
        json_decref(answer);
        return EXIT_FAILED;
    }
    if (option_given(arguments, "--json") || !answer_ok(answer))
        return print_answer(answer);
    const char *now = answer_text(answer, "name");
    uint8_t uuid[16];
    if (now[0] && record_uuid(name, uuid))
        name = now;
    if (now[0] && strcmp(now, name) != 0)
        printf("volume '%s' is restored, as '%s'\n", name, now);
    else
        printf("volume '%s' is restored\n", name);
    volume_tree_print(answer);
    json_decref(answer);
    return EXIT_DONE;
}

int volume_purge(const struct arguments *arguments, const struct cell_home *home)
{
    const char *name = arguments->words[0];
    if (!confirmed(arguments, "this erases the deleted volume '%s', which cannot be restored then",
                   name))
        return EXIT_FAILED;
    json_t *request = cell_request("volume-purge", "volume", name);
    json_t *answer = cell_ask(home, dry_run_request(arguments, request), CHANGE_MS);
    if (dry_run(arguments))
        return dry_run_report(arguments, answer, "permanently erase the deleted volume '%s'", name);
    if (option_given(arguments, "--json") || !answer_ok(answer))
        return print_answer(answer);
    printf("the deleted volume '%s' is purged; the nodes free its space\n", name);
    json_decref(answer);
    return EXIT_DONE;
}
