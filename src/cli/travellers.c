/* SPDX-License-Identifier: MIT
 *
 * travellers.c: see travellers.h.
 */
#include "cli/travellers.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "admin/cell_client.h"
#include "admin/dry_run.h"
#include "admin/hint.h"
#include "admin/snapshot.h"
#include "core/base/assert.h"
#include "core/base/grow.h"
#include "core/wire/listings.h"
#include "io/json_name.h"
#include "node/mount/time_text.h"

#define PAGE    1024u /* asked for at once */
#define LOOK_MS 3000  /* is the cell in reach? */

struct traveller_found {
    uint32_t number;
    uint64_t heard_ns; /* since 1970 */
    bool gone;
    char *name;
};

struct travellers {
    char volume[RECORD_NAME_MAX];
    struct errand *errand;
    struct traveller_found *all;
    uint32_t count, room;
};

static void take_one(struct travellers *t, const struct fs_entry *listed)
{
    const struct machine_entry entry = machine_entry_decode(listed);
    t->all = grow(t->all, t->count, &t->room, sizeof *t->all);
    t->all[t->count++] = (struct traveller_found){
        .number = entry.number,
        .heard_ns = entry.heard_ns,
        .gone = entry.dismissed,
        .name = allocated(strndup((const char *)entry.name.data, entry.name.len))};
}

static enum err read_all(struct travellers *t)
{
    uint64_t ino = 0, sub = 0;
    enum err err = OK;
    for (bool end = false; !end && !err;) {
        struct fs_op *op = &errand_request(t->errand)->op;
        op->code = FS_READDIR;
        op->ino = FS_TOLD_INO;
        op->flags = FS_TOLD_MACHINES;
        op->from_ino = ino;
        op->from_sub = sub;
        op->length = PAGE;
        err = errand_do(t->errand);
        const struct fs_result *result = errand_result(t->errand);
        for (uint32_t i = 0; !err && i < result->entry_count; i++)
            take_one(t, &result->entries[i]);
        ino = result->next_ino;
        sub = result->next_sub;
        end = result->end;
    }
    return err;
}

/* Of another machine only root may say it. `own`: the copy was this machine's, and whoever could
 * remove it speaks for the machine. */
static enum err dismiss(struct errand *errand, uint32_t number, bool own)
{
    struct fs_op *op = &errand_request(errand)->op;
    if (own)
        op->cred = (struct fs_cred){.uid = 0};
    dismissal_encode((struct dismissal){.kind = DISMISS_MACHINE, .machine = number}, op);
    return errand_do(errand);
}

/* With the volume of the first word, and its machines. False after saying what is wrong. */
static bool begin(const struct arguments *arguments, struct travellers *t)
{
    const char *volume = t->volume;
    struct volume_ref ref;
    *t = (struct travellers){.errand = NULL};
    if (volume_resolve(arguments, arguments->words[0], 0, &ref) != EXIT_DONE)
        return false;
    memcpy(t->volume, ref.id.name, sizeof t->volume);
    t->errand = volume_errand(&ref);
    volume_ref_free(&ref);
    enum err err = t->errand ? read_all(t) : OK;
    if (err != OK && errand_refuses(t->errand, FEATURE_OFFLINE))
        return false;
    if (err == ERR_NOTSUP)
        complain("machines cannot hoard '%s': its contract does not say offline = yes", volume);
    else if (err != OK)
        complain("the request to the volume '%s' failed: %s. See: pactfs status", volume,
                 err_text(err));
    return t->errand && err == OK;
}

static enum err end(struct travellers *t)
{
    enum err err = errand_close(t->errand);
    for (uint32_t i = 0; i < t->count; i++)
        free(t->all[i].name);
    free(t->all);
    return err;
}

/* --- listing --- */

static void print_all(const struct travellers *t)
{
    static const char *const heads[] = {"MACHINE", "NUMBER", "HEARD OF LAST"};
    char when[TIME_TEXT_MAX];
    struct table table = {.columns = 3};
    for (uint32_t i = 0; i < t->count; i++) {
        const struct traveller_found *one = &t->all[i];
        if (one->gone)
            continue;
        table_cell(&table, "%s", one->name);
        table_cell(&table, "%u", one->number);
        table_cell(&table, "%s", time_print(one->heard_ns, when));
    }
    table_print(&table, heads);
}

static json_t *as_json(const struct travellers *t)
{
    char when[TIME_TEXT_MAX];
    json_t *list = json_array();
    for (uint32_t i = 0; i < t->count; i++) {
        const struct traveller_found *one = &t->all[i];
        if (!one->gone)
            json_array_append_new(
                list, json_pack("{s:o, s:I, s:s, s:I}", "machine", json_name(one->name), "number",
                                (json_int_t)one->number, "heard", time_print(one->heard_ns, when),
                                "ns", (json_int_t)one->heard_ns));
    }
    return list;
}

static uint32_t count_there(const struct travellers *t)
{
    uint32_t count = 0;
    for (uint32_t i = 0; i < t->count; i++)
        count += !t->all[i].gone;
    return count;
}

int travellers_list(const struct arguments *arguments)
{
    struct travellers t;
    const char *volume = t.volume;
    bool good = begin(arguments, &t);
    if (good && option_given(arguments, "--json")) {
        print_json(
            json_pack("{s:b, s:s, s:o}", "ok", 1, "volume", volume, "machines", as_json(&t)));
    } else if (good && count_there(&t)) {
        print_all(&t);
        say_hint("\nIf a machine's hoard is permanently lost: pactfs hoard forget %s MACHINE\n",
                 volume);
    } else if (good) {
        printf("no machine hoards '%s'\n", volume);
    }
    end(&t);
    return good ? EXIT_DONE : EXIT_FAILED;
}

/* --- giving one up --- */

/* By its name, or its number. */
static bool is_meant(const struct traveller_found *one, const char *word)
{
    char number[16];
    snprintf(number, sizeof number, "%u", one->number);
    return !one->gone && (strcmp(one->name, word) == 0 || strcmp(number, word) == 0);
}

static int say_dismissed(const struct arguments *arguments, const char *volume, enum err err,
                         uint32_t count)
{
    const char *word = arguments->words[1];
    if (err == ERR_PERM)
        return complain("only root may declare another machine's hoard lost");
    if (err != OK)
        return complain("the request to the volume '%s' failed: %s. See: pactfs status", volume,
                        err_text(err));
    if (!count)
        return complain("no machine '%s' hoards '%s'; pactfs hoard show %s lists those that do",
                        word, volume, volume);
    if (dry_run(arguments))
        return dry_run_report(arguments, NULL,
                              "stop waiting for '%s'; its changes could no longer be merged", word);
    if (option_given(arguments, "--json"))
        print_json(json_pack("{s:b, s:I}", "ok", 1, "machines", (json_int_t)count));
    else
        printf("the volume does not wait for '%s' any more. If it returns, its changes go into a "
               "separate directory\n",
               word);
    return EXIT_DONE;
}

int travellers_dismiss(const struct arguments *arguments)
{
    struct travellers t;
    uint32_t count = 0;
    enum err err = OK;
    if (!begin(arguments, &t)) {
        end(&t);
        return EXIT_FAILED;
    }
    for (uint32_t i = 0; i < t.count && err == OK; i++) {
        if (!is_meant(&t.all[i], arguments->words[1]))
            continue;
        if (!dry_run(arguments))
            err = dismiss(t.errand, t.all[i].number, false);
        count++;
    }
    enum err ended = end(&t);
    return say_dismissed(arguments, t.volume, err == OK ? ended : err, count);
}

struct errand *travellers_reach(const struct volume_ref *volume)
{
    struct store_error error;
    json_t *there = cell_ask(
        volume->cell, cell_request("volume-show", "volume", volume_key(&volume->id)), LOOK_MS);
    const bool exists = answer_ok(there);
    json_decref(there);
    return exists ? errand_reach(volume->cell->path, &volume->id, 0, &error) : NULL;
}

void travellers_leave(const struct volume_ref *volume, uint32_t number)
{
    struct errand *errand = number ? travellers_reach(volume) : NULL;
    if (errand)
        (void)dismiss(errand, number, true);
    errand_close(errand);
}
