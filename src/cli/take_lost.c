/* SPDX-License-Identifier: MIT
 *
 * take_lost.c: see take_lost.h. The mount's process knows what it is: node/mount/copy_report.c.
 */
#include "cli/take_lost.h"

#include <stdio.h>

#include "admin/cell_client.h"
#include "admin/hint.h"
#include "cli/travellers.h"
#include "core/client/session/position.h"
#include "io/json.h"
#include "node/client/errand.h"

static enum err ask_root(struct errand *errand)
{
    struct fs_op *op = &errand_request(errand)->op;
    op->code = FS_GETATTR;
    op->ino = FS_ROOT_INO;
    return errand_do(errand);
}

/* As a mount would: the session takes the position for its own. */
static enum err ask_from(struct errand *errand, struct timeline_position position)
{
    return remote_include(errand_remote(errand), position) ? ask_root(errand) : ERR_FORKED;
}

bool take_lost_volume_answers(const struct volume_ref *volume)
{
    struct errand *errand = travellers_reach(volume);
    const bool answers = errand && ask_root(errand) == OK;
    (void)errand_close(errand);
    return answers;
}

enum hoard_history take_lost_history(const struct volume_ref *volume, const struct copy_home *copy)
{
    struct ancestry ancestry;
    const struct timeline_position position = copy_home_position(copy, &ancestry);
    if (copy_home_forked(copy))
        return HISTORY_LOST;
    if (!ancestry.count)
        return take_lost_volume_answers(volume) ? HISTORY_KEPT : HISTORY_UNHEARD;
    struct errand *errand = travellers_reach(volume);
    const enum err err = errand ? ask_from(errand, position) : ERR_UNREACHABLE;
    (void)errand_close(errand);
    return err == OK ? HISTORY_KEPT : err == ERR_FORKED ? HISTORY_LOST : HISTORY_UNHEARD;
}

/* --- the report --- */

struct report {
    const json_t *changes; /* the tentative ones; NULL: no mount uses the hoard */
    bool more;
    enum hoard_history history;
};

static void add_path(struct text *out, const json_t *change, const char *key)
{
    const char *path = json_get_string(change, key);
    if (path)
        text_add_shell(out, path);
    else
        text_add(out, "(inode %llu)", (unsigned long long)answer_number(change, "inode"));
}

static void print_changes(const json_t *changes)
{
    static const char *const heads[] = {"CHANGE", "PATH"};
    struct table table = {.columns = 2};
    struct text paths = {0};
    size_t i;
    json_t *change;
    json_array_foreach(changes, i, change)
    {
        text_clear(&paths);
        add_path(&paths, change, "path");
        if (json_object_get(change, "to")) {
            text_add(&paths, " to ");
            add_path(&paths, change, "to");
        }
        table_cell(&table, "%s", answer_text(change, "change"));
        table_cell(&table, "%s", text_string(&paths));
    }
    table_print(&table, heads);
    text_free(&paths);
}

static void print_report(const char *volume, const struct report *report)
{
    json_t *json =
        json_pack("{s:b, s:b, s:s, s:o, s:b}", "ok", 1, "dry_run", 1, "volume", volume, "lost",
                  report->changes ? json_deep_copy(report->changes) : json_array(), "more",
                  report->more || report->history == HISTORY_LOST);
    json_object_set_new(json, "lost_history",
                        report->history == HISTORY_UNHEARD
                            ? json_null()
                            : json_boolean(report->history == HISTORY_LOST));
    print_json(json);
}

static void say(const char *volume, const struct copy_home *copy, const struct report *report)
{
    char forked[COPY_FORKED_TEXT];
    const bool lists = json_array_size(report->changes) || report->more;
    if (lists)
        print_changes(report->changes);
    if (report->history == HISTORY_LOST)
        say_hint("%s%s\n", lists ? "and more: " : "",
                 copy_home_say_forked(copy, report->changes != NULL, forked));
    else if (lists)
        say_hint("%s\nOnly this machine has these changes. They are lost with: pactfs hoard delete "
                 "--force %s\n",
                 report->more ? "and more\n" : "", volume);
    else if (report->history == HISTORY_UNHEARD)
        printf("nothing would be lost, unless the volume has lost changes since the hoard of '%s' "
               "was last mounted. The volume does not answer, so that is unknown\n",
               volume);
    else
        printf("nothing would be lost: the cell has all changes in the hoard of '%s'\n", volume);
}

static int report_unused(const struct volume_ref *ref, const struct copy_home *copy,
                         struct report *out)
{
    const char *volume = ref->id.name;
    out->history = take_lost_history(ref, copy);
    if (out->history == HISTORY_LOST || copy_home_settled(copy))
        return EXIT_DONE;
    return complain("the hoard of '%s' %s changes that the cell lacks. To see them, mount it, "
                    "which needs no cell, and ask again: pactfs mount %s DIR",
                    volume, copy->left ? "has" : "may have", volume);
}

int take_lost_say(const char *home, const struct volume_ref *ref, const json_t *told, bool json)
{
    const char *volume = ref->id.name;
    struct copy_home copy;
    struct report report = {.changes = json_object_get(told, "changes"),
                            .more = json_get_true(told, "more"),
                            .history =
                                json_get_true(told, "lost_history") ? HISTORY_LOST : HISTORY_KEPT};
    if (told && !answer_ok(told))
        return complain_answer(told);
    if (!copy_home_find(home, volume_key(&ref->id), &copy))
        return complain("this machine does not hoard '%s'; pactfs hoard list lists its hoards",
                        volume);
    const int code = told ? EXIT_DONE : report_unused(ref, &copy, &report);
    if (code == EXIT_DONE && json)
        print_report(volume, &report);
    else if (code == EXIT_DONE)
        say(volume, &copy, &report);
    copy_home_free(&copy);
    return code;
}
