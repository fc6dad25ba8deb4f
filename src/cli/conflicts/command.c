/* SPDX-License-Identifier: MIT
 *
 * command.c: pactfs conflict: see conflicts.h.
 */
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "admin/hint.h"
#include "admin/own_grants.h"
#include "cli/cli.h"
#include "cli/conflicts/conflicts.h"
#include "core/replica/reconcile/replay.h"
#include "io/json_name.h"
#include "node/mount/time_text.h"

/* --- saying it --- */

#define SETTLE_BY_HAND \
    "Compare each conflict copy with its file, and then remove or rename the copy"

static const char *machine_of(const struct conflicts *c, const struct conflict *one)
{
    return conflicts_are_of_sessions(c) ? one->author : conflicts_machine(c, one->machine);
}

static void print_all(const struct conflicts *c)
{
    static const char *const heads[] = {"CHANGED", "ON", "WHAT BECAME OF IT", "PATH"};
    char when[TIME_TEXT_MAX];
    struct table table = {.columns = 4};
    for (uint32_t i = 0; i < c->count; i++) {
        const struct conflict *one = &c->all[i];
        table_cell(&table, "%s", time_print(one->ns, when));
        table_cell(&table, "%s", machine_of(c, one));
        table_cell(&table, "%s", apart_fate_text((enum apart_fate)one->fate));
        if (one->dir)
            table_cell(&table, "%s", shell_word(one->path));
        else
            table_cell(&table, "inode %llu (find DIR -inum)", (unsigned long long)one->ino);
    }
    table_print(&table, heads);
}

static json_t *as_json(const struct conflicts *c)
{
    char when[TIME_TEXT_MAX];
    json_t *list = json_array();
    for (uint32_t i = 0; i < c->count; i++) {
        const struct conflict *one = &c->all[i];
        json_array_append_new(
            list, json_pack("{s:o, s:I, s:o, s:s, s:s, s:I}", "path",
                            one->dir ? json_name(one->path) : json_null(), "inode",
                            (json_int_t)one->ino, "machine", json_name(machine_of(c, one)),
                            "became", apart_fate_text((enum apart_fate)one->fate), "changed",
                            time_print(one->ns, when), "ns", (json_int_t)one->ns));
    }
    return list;
}

/* --- all of it --- */

static bool lacks_grant(const struct volume_ref *volume, enum err err)
{
    return (err == ERR_ACCES || err == ERR_READ_ONLY) &&
           own_grants_refuse(volume->cell->path, volume->id.name,
                             err == ERR_ACCES ? NEED_WHOLE_VOLUME : NEED_WRITABLE_VOLUME);
}

static int refused(const char *volume, enum err err)
{
    if (err == ERR_NOTSUP)
        return complain("'%s' lists no conflicts to a guest", volume);
    if (err == ERR_PERM || err == ERR_ACCES)
        return complain("that conflict concerns other users' files; root can forget it");
    return complain("the request to the volume '%s' failed: %s. See: pactfs status", volume,
                    err_text(err));
}

static int say_list(const struct arguments *arguments, const struct conflicts *c)
{
    const char *volume = errand_volume(c->errand);
    if (option_given(arguments, "--json")) {
        print_json(
            json_pack("{s:b, s:s, s:o}", "ok", 1, "volume", volume, "conflicts", as_json(c)));
    } else if (c->count && conflicts_are_of_sessions(c)) {
        print_all(c);
        puts("\n" SETTLE_BY_HAND ".");
    } else if (c->count) {
        print_all(c);
        say_hint("\nAfter you have reviewed them: pactfs conflict forget %s\n", volume);
    } else {
        printf("'%s' has no conflicts\n", volume);
    }
    return EXIT_DONE;
}

enum conflict_verb { CONFLICTS_LIST, CONFLICTS_KEEP, CONFLICTS_MERGE, CONFLICTS_FORGET };

static enum err carry_out(struct conflicts *c, const struct arguments *arguments,
                          enum conflict_verb verb, int *code)
{
    const char *who = verb == CONFLICTS_KEEP ? arguments->words[1] : NULL;
    if (verb == CONFLICTS_LIST) {
        conflicts_drop_settled(c);
        *code = say_list(arguments, c);
        return OK;
    }
    if (c->count && conflicts_are_of_sessions(c)) {
        *code = complain("with share = session, conflicts can only be listed. " SETTLE_BY_HAND);
        return OK;
    }
    if (verb == CONFLICTS_MERGE)
        return conflicts_merge(c, arguments, code);
    if (!who || conflicts_may_mean(c, who))
        return conflicts_settle(c, arguments, who, code);
    complain("no version is by %s. Give the name of a machine, 'others' for those that stayed "
             "connected, 'beside' for the conflict copy, or 'named'",
             shell_word(who));
    *code = EXIT_USAGE;
    return OK;
}

static int run(const struct arguments *arguments, enum conflict_verb verb)
{
    struct volume_ref volume;
    if (volume_resolve(arguments, arguments->words[0], 0, &volume) != EXIT_DONE)
        return EXIT_FAILED;
    struct conflicts c = {.errand = volume_errand(&volume), .cell = &volume.cell->file};
    int code = EXIT_FAILED;
    if (!c.errand) {
        volume_ref_free(&volume);
        return EXIT_FAILED;
    }
    enum err err = conflicts_read(&c);
    if (err == OK)
        err = carry_out(&c, arguments, verb, &code);
    bool said = err != OK &&
                (lacks_grant(&volume, err) ||
                 (!conflicts_are_of_sessions(&c) && errand_refuses(c.errand, FEATURE_CONFLICTS)));
    enum err closed = errand_close(c.errand);
    if (err == OK)
        err = closed;
    if (err != OK)
        code = said ? EXIT_FAILED : refused(volume.id.name, err);
    conflicts_free(&c);
    volume_ref_free(&volume);
    return code;
}

int command_conflict_list(const struct arguments *arguments)
{
    return run(arguments, CONFLICTS_LIST);
}

int command_conflict_keep(const struct arguments *arguments)
{
    return run(arguments, CONFLICTS_KEEP);
}

int command_conflict_forget(const struct arguments *arguments)
{
    return run(arguments, CONFLICTS_FORGET);
}

int command_conflict_merge(const struct arguments *arguments)
{
    const char *method = arguments->words[1];
    if (method[strspn(method, " \t\n")])
        return run(arguments, CONFLICTS_MERGE);
    complain("the method is blank; give 'text', 'union', or a command");
    return EXIT_USAGE;
}
