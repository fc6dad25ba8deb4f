/* SPDX-License-Identifier: MIT
 *
 * user.c: pactfs user, which shows and changes the groups of bound clients. See access.h.
 */
#include <stdlib.h>

#include "admin/cell_client.h"
#include "admin/dry_run.h"
#include "admin/hint.h"
#include "cli/access/access.h"
#include "cli/ids.h"
#include "io/json.h"

#define CHANGE_MS 100000 /* a change may wait for a silent client's leases to end */

static json_t *request_about(const char *name, uint32_t uid)
{
    return json_pack("{s:s, s:I}", "request", name, "uid", (json_int_t)uid);
}

static const char *name_of(const json_t *user, char out[ID_NAME_MAX])
{
    return id_name(ID_USER, (uint32_t)answer_number(user, "uid"), out);
}

/* --- showing --- */

static void add_groups(struct text *text, const json_t *user)
{
    const json_t *groups = json_object_get(user, "groups");
    char name[ID_NAME_MAX];
    for (size_t i = 0; i < json_array_size(groups); i++)
        text_add(text, "%s%s", i ? "," : "",
                 id_name(ID_GROUP, (uint32_t)json_integer_value(json_array_get(groups, i)), name));
}

static void add_row(struct table *table, const json_t *user)
{
    char name[ID_NAME_MAX];
    struct text groups = {};
    add_groups(&groups, user);
    table_cell(table, "%s", name_of(user, name));
    table_cell(table, "%llu", answer_number(user, "uid"));
    table_cell(table, "%s", id_name(ID_GROUP, (uint32_t)answer_number(user, "gid"), name));
    table_cell(table, "%s", text_string(&groups));
    text_free(&groups);
}

static const char *const heads[] = {"USER", "UID", "GROUP", "GROUPS"};

static void print_user(const json_t *user)
{
    struct table table = {.columns = 4};
    add_row(&table, user);
    table_print(&table, heads);
}

static void print_users(const json_t *users)
{
    struct table table = {.columns = 4};
    for (size_t i = 0; i < json_array_size(users); i++)
        add_row(&table, json_array_get(users, i));
    table_print(&table, heads);
}

/* All pages as one answer, or a refusal. */
static json_t *ask_users(const struct cell_home *home)
{
    json_t *all = json_pack("{s:b, s:[]}", "ok", 1, "users");
    for (json_int_t from = 0; from >= 0;) {
        json_t *page = cell_ask(home, json_pack("{s:s, s:I}", "request", "user-list", "from", from),
                                CELL_ASK_MS);
        if (!answer_ok(page)) {
            json_decref(all);
            return page;
        }
        const json_int_t next = json_get_integer(page, "next");
        json_array_extend(json_object_get(all, "users"), json_object_get(page, "users"));
        from = next > from ? next : -1;
        json_decref(page);
    }
    return all;
}

int user_list(const struct arguments *arguments, const struct cell_home *home)
{
    json_t *answer = ask_users(home);
    if (!prints_text(arguments, answer))
        return print_answer(answer);
    const json_t *users = json_object_get(answer, "users");
    if (json_array_size(users))
        print_users(users);
    else
        say_hint("The cell knows no user. Bind a client to one: pactfs invite --client --uid "
                 "USER\n");
    json_decref(answer);
    return EXIT_DONE;
}

int user_show(const struct arguments *arguments, const struct cell_home *home)
{
    uint32_t uid;
    if (!id_parse(ID_USER, arguments->words[0], &uid))
        return EXIT_FAILED;
    json_t *answer = cell_ask(home, request_about("user-show", uid), CELL_ASK_MS);
    if (!prints_text(arguments, answer))
        return print_answer(answer);
    print_user(json_object_get(answer, "user"));
    json_decref(answer);
    return EXIT_DONE;
}

/* --- changing --- */

/* Consumes the answer to "user-set". */
static int report_set(const struct arguments *arguments, json_t *answer)
{
    if (prints_text(arguments, answer))
        print_user(json_object_get(answer, "user"));
    return access_changed(arguments, answer);
}

/* NULL after saying which group is unknown. */
static json_t *parse_groups(const char *list)
{
    json_t *groups = json_array();
    char *copy = allocated(strdup(list)), *rest = copy;
    for (const char *word; groups && (word = strsep(&rest, ","));) {
        uint32_t gid;
        if (!word[0])
            continue;
        if (id_parse(ID_GROUP, word, &gid)) {
            json_array_append_new(groups, json_integer(gid));
        } else {
            json_decref(groups);
            groups = nullptr;
        }
    }
    free(copy);
    return groups;
}

int user_set(const struct arguments *arguments, const struct cell_home *home)
{
    const char *primary = option_value(arguments, "--group");
    const bool none = option_given(arguments, "--no-groups");
    const char *list = none ? "" : option_value(arguments, "--groups");
    uint32_t uid, gid = 0;
    if ((!primary && !list) || (none && option_given(arguments, "--groups"))) {
        complain(
            "name what to change: --group GROUP, and one of --groups GROUP,GROUP and --no-groups");
        return EXIT_USAGE;
    }
    if (!id_parse(ID_USER, arguments->words[0], &uid) ||
        (primary && !id_parse(ID_GROUP, primary, &gid)))
        return EXIT_FAILED;
    json_t *groups = list ? parse_groups(list) : nullptr;
    if (list && !groups)
        return EXIT_FAILED;
    json_t *request = request_about("user-set", uid);
    if (primary)
        json_object_set_new(request, "gid", json_integer(gid));
    if (groups)
        json_object_set_new(request, "groups", groups);
    return report_set(arguments, cell_ask(home, request, CHANGE_MS));
}

/* The answer to "user-set", or a refusal. NULL: the node's name service agrees with `known`. */
static json_t *refresh(const struct cell_home *home, uint32_t uid, const json_t *known)
{
    json_t *found = cell_ask(home, request_about("user-lookup", uid), CELL_ASK_MS);
    if (!answer_ok(found))
        return found;
    json_t *user = json_object_get(found, "user"), *answer = nullptr;
    if (!json_equal(user, known)) {
        json_t *request = request_about("user-set", uid);
        json_object_update_missing(request, user);
        answer = cell_ask(home, request, CHANGE_MS);
    }
    json_decref(found);
    return answer;
}

/* One user's failure does not keep the others from being refreshed. */
static int refresh_all(const struct arguments *arguments, const struct cell_home *home)
{
    json_t *all = ask_users(home);
    if (!answer_ok(all))
        return print_answer(all);
    const json_t *users = json_object_get(all, "users");
    json_t *changed = json_array();
    size_t failed = 0;
    for (size_t i = 0; i < json_array_size(users); i++) {
        const json_t *known = json_array_get(users, i);
        json_t *answer = refresh(home, (uint32_t)answer_number(known, "uid"), known);
        if (answer && answer_ok(answer)) {
            json_array_append(changed, json_object_get(answer, "user"));
            failed += access_confirmed(answer) != EXIT_DONE;
        } else if (answer) {
            complain("%s", answer_text(answer, "error"));
            failed++;
        }
        json_decref(answer);
    }
    const size_t count = json_array_size(users);
    if (!option_given(arguments, "--json")) {
        if (json_array_size(changed))
            print_users(changed);
        printf("changed: %zu of %zu users\n", json_array_size(changed), count);
    } else if (!failed) {
        print_json(json_pack("{s:b, s:O}", "ok", 1, "changed", changed));
    }
    json_decref(changed);
    json_decref(all);
    return failed ? complain("%zu of %zu users were not refreshed on all nodes", failed, count)
                  : EXIT_DONE;
}

int user_refresh(const struct arguments *arguments, const struct cell_home *home)
{
    uint32_t uid;
    if (option_given(arguments, "--all") == (arguments->word_count > 0)) {
        complain("name one user, or give --all");
        return EXIT_USAGE;
    }
    if (!arguments->word_count)
        return refresh_all(arguments, home);
    if (!id_parse(ID_USER, arguments->words[0], &uid))
        return EXIT_FAILED;
    return report_set(arguments, refresh(home, uid, nullptr));
}

int user_delete(const struct arguments *arguments, const struct cell_home *home)
{
    const char *word = arguments->words[0];
    uint32_t uid;
    if (!id_parse(ID_USER, word, &uid))
        return EXIT_FAILED;
    json_t *answer =
        cell_ask(home, dry_run_request(arguments, request_about("user-delete", uid)), CHANGE_MS);
    if (dry_run(arguments))
        return dry_run_report(arguments, answer, "delete the groups of the user %s", word);
    if (prints_text(arguments, answer))
        say_hint("deleted: clients of the user %s now have only the group %u. To shut them out, "
                 "find their certificates with: pactfs certificate list\n",
                 word, uid);
    return access_changed(arguments, answer);
}
