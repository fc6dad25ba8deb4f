/* SPDX-License-Identifier: MIT
 *
 * import_target.c: see import_target.h.
 */
#include "cli/import_target.h"

#include <signal.h>
#include <stdio.h>
#include <string.h>
#include <unistd.h>

#include "admin/mounts.h"
#include "admin/resolve.h"
#include "admin/wait.h"
#include "cli/volume.h"
#include "core/base/hex.h"
#include "core/contract/pages.h"
#include "io/json.h"
#include "node/client/trust.h"

#define CHANGE_MS  60000
#define UNFINISHED "unfinished-import-"

static json_t *show(const struct import_target *t, const char *volume)
{
    return cell_ask_patiently(t->home, cell_request("volume-show", "volume", volume), CELL_ASK_MS);
}

/* Consumes `request`. */
static int change(const struct import_target *t, json_t *request)
{
    json_auto_t *answer =
        cell_ask_work(t->home, request, &(struct cell_work){.timeout_ms = CHANGE_MS});
    return answer_ok(answer) ? EXIT_DONE : complain_answer(answer);
}

int import_target_check(const struct import_target *t)
{
    if (!record_name_sound(t->name) || strncmp(t->name, UNFINISHED, strlen(UNFINISHED)) == 0)
        return complain("'%s' is not a valid name for the new volume; give one of letters, digits, "
                        "'-', '_' and '.' after the home",
                        t->name);
    json_auto_t *answer = show(t, t->name);
    if (!answer_ok(answer))
        return volume_is_absent(refusal_code(answer)) ? EXIT_DONE : complain_answer(answer);
    return answer_number(answer, "deleted")
               ? EXIT_DONE
               : complain("the cell has a volume '%s' already; give another name after the home",
                          t->name);
}

/* --- erasing --- */

static int unmount(const struct import_target *t, bool force)
{
    struct mount_entry entry;
    int code = EXIT_DONE;
    if (mounts_find(t->home->path, t->dir, &entry)) {
        json_auto_t *answer = mounts_stop(t->home->path, &entry, force);
        if (!force)
            code =
                answer_ok(answer) ? mounts_report_missing(&entry, answer) : complain_answer(answer);
    }
    rmdir(t->dir);
    return code;
}

/* IT1 */
static int erase(const struct import_target *t)
{
    (void)unmount(t, true);
    json_auto_t *volume = show(t, t->id.name);
    if (!answer_ok(volume))
        return volume_is_absent(refusal_code(volume)) ? EXIT_DONE : complain_answer(volume);
    const struct volume_id id = volume_id_of(volume);
    const int code = answer_number(volume, "deleted")
                         ? EXIT_DONE
                         : change(t, cell_request("volume-delete", "volume", id.uuid));
    return code == EXIT_DONE ? change(t, cell_request("volume-purge", "volume", id.uuid)) : code;
}

void import_target_abort(struct import_target *t)
{
    if (erase(t) != EXIT_DONE)
        complain("the incomplete volume '%s' remains; the next import erases it", t->id.name);
}

/* --- filling --- */

/* IT2 */
static void print_interim_contract(const struct import_target *t, char text[CONTRACT_PRINT_MAX])
{
    struct contract interim = t->contract;
    struct contract_fault fault;
    memset(interim.snapshots, 0, sizeof interim.snapshots);
    interim.size_bytes = 0;
    interim.mount = MOUNT_EXPLICIT;
    struct contract unversioned = interim;
    unversioned.versions = VERSIONS_NONE;
    unversioned.versions_ns = unversioned.versions_last = 0;
    contract_print_portable(&unversioned, text, CONTRACT_PRINT_MAX);
    if (contract_parse(bytes_from(text), &unversioned, &fault) != OK ||
        contract_change_legal(&unversioned, &t->contract, &fault) != OK)
        contract_print_portable(&interim, text, CONTRACT_PRINT_MAX); /* another key needs them */
}

static int create(struct import_target *t)
{
    char text[CONTRACT_PRINT_MAX];
    print_interim_contract(t, text);
    json_auto_t *answer = volume_create_quietly(t->arguments, t->home, t->id.name, text);
    if (!answer)
        return EXIT_FAILED;
    snprintf(t->id.uuid, sizeof t->id.uuid, "%s", answer_text(answer, "uuid"));
    return EXIT_DONE;
}

int import_target_open(struct import_target *t, const uint8_t source[16])
{
    char digits[17];
    snprintf(t->id.name, sizeof t->id.name, UNFINISHED "%s", hex_print(source, 8, digits));
    snprintf(t->dir, sizeof t->dir, "%s/%s", t->home->path, t->id.name);
    struct mount_start start = {
        .home = t->home->path, .volume = t->id.name, .death_signal = SIGTERM};
    int code = erase(t);
    if (code == EXIT_DONE)
        code = create(t);
    return code == EXIT_DONE ? mount_volume(&start, t->dir, true) : code;
}

/* --- finishing --- */

static int set_contract(const struct import_target *t)
{
    char was[CONTRACT_PRINT_MAX], text[CONTRACT_PRINT_MAX];
    print_interim_contract(t, was);
    contract_print_portable(&t->contract, text, sizeof text);
    if (strcmp(was, text) == 0)
        return EXIT_DONE;
    json_auto_t *volume = show(t, volume_key(&t->id));
    if (!answer_ok(volume))
        return complain_answer(volume);
    return change(t, json_pack("{s:s, s:s, s:s, s:s}", "request", "volume-set", "volume",
                               volume_key(&t->id), "contract", text, "was",
                               answer_text(volume, "contract")));
}

int import_target_commit(struct import_target *t)
{
    struct store_error error;
    int code = unmount(t, false);
    if (code == EXIT_DONE)
        code = set_contract(t);
    if (code != EXIT_DONE)
        return complain("the import is incomplete; repeat the command");
    if (change(t, json_pack("{s:s, s:s, s:s}", "request", "volume-rename", "volume",
                            volume_key(&t->id), "name", t->name)) != EXIT_DONE)
        return complain("all data has arrived, and only the name is missing: pactfs volume rename "
                        "%s %s",
                        t->id.name, t->name);
    const struct trust trust = {.home = t->home->path, .name = t->name};
    return trust_rename(&trust, t->id.uuid, &error) == OK ? EXIT_DONE : complain("%s", error.text);
}
