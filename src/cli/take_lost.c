/* SPDX-License-Identifier: MIT
 *
 * take_lost.c: see take_lost.h. The mount's process knows what it is: node/mount/copy_report.c.
 */
#include "cli/take_lost.h"

#include <stdio.h>

#include "admin/cell_client.h"
#include "admin/hint.h"
#include "io/json.h"
#include "node/mount/copy_home.h"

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

static int say(const char *volume, const json_t *changes, bool more, bool json)
{
    if (json) {
        print_json(json_pack("{s:b, s:b, s:s, s:o, s:b}", "ok", 1, "dry_run", 1, "volume", volume,
                             "lost", changes ? json_deep_copy(changes) : json_array(), "more",
                             more));
    } else if (json_array_size(changes) || more) {
        print_changes(changes);
        say_hint("%s\nOnly this machine has these changes. They are lost with: pactfs hoard delete "
                 "--force %s\n",
                 more ? "and more\n" : "", volume);
    } else {
        printf("nothing would be lost: the cell has all changes in the hoard of '%s'\n", volume);
    }
    return EXIT_DONE;
}

int take_lost_say(const char *home, const struct volume_id *id, const json_t *told, bool json)
{
    const char *volume = id->name;
    struct copy_home copy;
    if (told)
        return answer_ok(told) ? say(volume, json_object_get(told, "changes"),
                                     json_get_true(told, "more"), json)
                               : complain_answer(told);
    if (!copy_home_find(home, volume_key(id), &copy))
        return complain("this machine does not hoard '%s'; pactfs hoard list lists its hoards",
                        volume);
    bool settled = copy_home_settled(&copy), certain = copy.left > 0;
    copy_home_free(&copy);
    if (settled)
        return say(volume, NULL, false, json);
    return complain("the hoard of '%s' %s changes that the cell lacks. To see them, mount it, "
                    "which needs no cell, and ask again: pactfs mount %s DIR",
                    volume, certain ? "has" : "may have", volume);
}
