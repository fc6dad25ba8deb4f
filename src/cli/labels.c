/* SPDX-License-Identifier: MIT
 *
 * labels.c: see labels.h.
 */
#include "cli/labels.h"

#include <ctype.h>
#include <errno.h>
#include <stdlib.h>

#include "admin/hint.h"
#include "cli/cli.h"
#include "core/base/assert.h"
#include "core/contract/nearest.h"
#include "core/labels/ldap_settings.h"
#include "io/json.h"
#include "io/whole_file.h"
#include "node/discovery/homes.h"

/* --- changing and showing --- */

/* The words behind the name, checked. NULL after saying what is wrong. */
static json_t *changes_of(const struct arguments *arguments)
{
    struct store_error error = {""};
    struct text labels = {0};
    json_t *changes = json_array();
    enum err err = OK;
    for (unsigned i = 1; i < arguments->word_count && err == OK; i++) {
        err = labels_change(&labels, arguments->words[i], &error);
        json_array_append_new(changes, json_string(arguments->words[i]));
    }
    text_free(&labels);
    if (err == OK)
        return changes;
    complain_error(&error, err);
    json_decref(changes);
    return NULL;
}

static void warn_of_displaced(const json_t *displaced, const char *node)
{
    fflush(stdout);
    for (size_t i = 0; i < json_array_size(displaced); i++) {
        const json_t *one = json_array_get(displaced, i);
        complain("warning: the volume '%s' is placed on %s, which %s no longer matches. %s",
                 answer_text(one, "volume"), answer_text(one, "on_labels"), node,
                 json_get_true(one, "moves")
                     ? "Its replica there moves to another node"
                     : "Its replica stays there until you label another node, or change --on");
    }
}

static int label(const struct arguments *arguments, const struct cell_home *home, const char *kind)
{
    json_t *changes = changes_of(arguments), *value;
    const char *key;
    if (!changes)
        return EXIT_USAGE;
    json_t *request =
        cell_request(json_array_size(changes) ? "label" : "labels", kind, arguments->words[0]);
    json_object_set_new(request, "changes", changes);
    json_t *answer = cell_ask(home, request, CELL_ASK_MS);
    if (option_given(arguments, "--json") || !answer_ok(answer))
        return print_answer(answer);
    json_object_foreach(json_object_get(answer, "labels"), key, value)
    {
        printf("%s=%s\n", key, json_is_string(value) ? json_string_value(value) : "");
    }
    warn_of_displaced(json_object_get(answer, "displaced"), arguments->words[0]);
    json_decref(answer);
    return EXIT_DONE;
}

int command_volume_label(const struct arguments *arguments, const struct cell_home *home)
{
    return label(arguments, home, "volume");
}

int command_node_set(const struct arguments *arguments, const struct cell_home *home)
{
    return label(arguments, home, "node");
}

void labels_add(const struct cell_home *home, json_t *volume)
{
    json_t *answer =
        cell_ask(home, cell_request("labels", "volume", answer_text(volume, "uuid")), CELL_ASK_MS);
    if (answer_ok(answer))
        json_object_set(volume, "labels", json_object_get(answer, "labels"));
    json_decref(answer);
}

bool labels_any(const json_t *rows)
{
    for (size_t i = 0; i < json_array_size(rows); i++)
        if (json_object_size(json_object_get(json_array_get(rows, i), "labels")))
            return true;
    return false;
}

const char *labels_text(const json_t *row, struct text *out)
{
    const char *key;
    json_t *value;
    text_clear(out);
    json_object_foreach(json_object_get(row, "labels"), key, value)
    {
        bool backslash = out->len && out->data[out->len - 1] == '\\';
        text_add(out, "%s%s=", !out->len ? "" : backslash ? " ," : ",", key);
        for (const char *at = json_string_value(value); at && *at; at++)
            text_add(out, *at == ',' ? "\\%c" : "%c", *at);
    }
    return text_string(out);
}

/* --- selecting --- */

static bool check_selector(const char *option, const char *selector)
{
    struct store_error error = {""};
    if (selector_check(selector, &error) == OK)
        return true;
    complain("%s: %s", option, error.text);
    return false;
}

bool labels_where(const struct arguments *arguments, struct text *selector)
{
    for (unsigned i = 0; i < arguments->given_count; i++) {
        if (strcmp(arguments->given[i].option->name, "--where") != 0)
            continue;
        /* The blank keeps a final backslash from escaping the comma. */
        text_add(selector, "%s%s", selector->len ? " ," : "", arguments->given[i].value);
        if (!check_selector("--where", arguments->given[i].value) ||
            !check_selector("--where", selector->data)) {
            text_free(selector);
            return false;
        }
    }
    return true;
}

/* The keys that any of these volumes or nodes has, as those of an object; the caller's. */
static json_t *keys_in_use(const json_t *rows)
{
    json_t *keys = json_object();
    for (size_t i = 0; i < json_array_size(rows); i++)
        json_object_update(keys, json_object_get(json_array_get(rows, i), "labels"));
    return keys;
}

static void warn_of_key(const char *key, const char *kind, json_t *keys)
{
    const char **names = zarray(json_object_size(keys) + 1, sizeof *names), *name;
    size_t count = 0;
    json_t *value;
    json_object_foreach(keys, name, value)
    {
        names[count++] = name;
    }
    const char *near = nearest_word(key, names);
    if (near)
        fprintf(stderr, "pactfs: no %s has a label '%s'; did you mean '%s'?\n", kind, key, near);
    else
        fprintf(stderr, "pactfs: no %s has a label '%s'\n", kind, key);
    free(names);
}

/* An empty selection has exit code 0, as in release 0.3, so a mistyped key gets a warning. */
static void warn_of_unknown_keys(const struct cell_home *home, const char *selector, bool of_nodes)
{
    json_t *all = of_nodes ? cell_ask(home, cell_request("nodes", NULL, NULL), CELL_ASK_MS)
                           : cell_volumes(home, CELL_ASK_MS);
    json_t *keys = keys_in_use(json_object_get(all, of_nodes ? "nodes" : "volumes"));
    for (const char *at = selector; answer_ok(all) && *(at += strspn(at, ", "));) {
        char key[64];
        snprintf(key, sizeof key, "%.*s", (int)strcspn(at, "!=, "), at);
        for (char *letter = key; *letter; letter++)
            *letter = (char)tolower((unsigned char)*letter);
        if (key[0] && !json_object_get(keys, key))
            warn_of_key(key, of_nodes ? "node" : "volume", keys);
        while (*at && *at != ',')
            at += at[0] == '\\' && at[1] == ',' ? 2 : 1;
    }
    json_decref(keys);
    json_decref(all);
}

json_t *labels_selected(const struct cell_home *home, json_t *answer, const char *selector)
{
    const json_t *volumes = json_object_get(answer, "volumes");
    const bool sees_labels = home->file.role != ROLE_GUEST;
    if (selector[0] && sees_labels && json_get_true(answer, "selected") &&
        !json_object_get(answer, "moved") &&
        json_array_size(volumes ? volumes : json_object_get(answer, "nodes")) == 0)
        warn_of_unknown_keys(home, selector, !volumes);
    return answer;
}

bool labels_is_selector(const char *on)
{
    return on && on[strcspn(on, "=!")];
}

/* It asks first, for the warning about a mistyped key. */
json_t *labels_on(const struct cell_home *home, const char *selector)
{
    if (!check_selector("--on", selector))
        return NULL;
    json_t *nodes = labels_selected(
        home, cell_ask(home, cell_request("nodes", "where", selector), CELL_ASK_MS), selector);
    json_t *on = answer_ok(nodes) ? json_pack("[s]", selector) : NULL;
    if (!on)
        complain_answer(nodes);
    json_decref(nodes);
    return on;
}

/* --- LDIF --- */

/* The cell's name as a domain (RFC 2247). */
static enum err default_map(const char *cell, struct ldap_map *map, struct store_error *error)
{
    struct text dn = {0};
    text_add(&dn, "ou=auto.pactfs,dc=");
    for (; *cell; cell++)
        text_add(&dn, *cell == '.' ? ",dc=" : "%c", *cell);
    enum err err = ldap_map_name(map, dn.data, error);
    text_free(&dn);
    return err;
}

/* That of --map, or of the home's ldap.conf, or the default. */
static enum err find_map(const struct arguments *arguments, const struct cell_home *home,
                         const char *cell, struct ldap_settings *settings,
                         struct store_error *error)
{
    char path[HOME_PATH_MAX + 16];
    size_t len = 0;
    if (option_given(arguments, "--map"))
        return ldap_map_name(&settings->map, option_value(arguments, "--map"), error);
    snprintf(path, sizeof path, "%s/" LDAP_SETTINGS_FILE, home->path);
    char *text = whole_file_read(path, &len);
    if (!text && errno == ENOENT)
        return default_map(cell, &settings->map, error);
    if (!text)
        return err_say(error, ERR_IO, "%.300s cannot be read: %s. Name the map with --map DN.",
                       path, strerror(errno));
    enum err err = ldap_settings_parse((struct bytes){(const uint8_t *)text, len}, settings, error);
    free(text);
    return err;
}

/* False: the volume is not as a node of this version describes it. */
static bool read_volume(const json_t *volume, struct text *labels)
{
    struct text word = {0};
    const char *key;
    json_t *value;
    bool valid = record_name_sound(answer_text(volume, "name"));
    json_object_foreach(json_object_get(volume, "labels"), key, value)
    {
        text_clear(&word);
        text_add(&word, "%s=%s", key, json_is_string(value) ? json_string_value(value) : "");
        valid = valid && labels_change(labels, word.data, NULL) == OK;
    }
    text_free(&word);
    return valid;
}

static int print_plan(struct ldap_plan *plan, const json_t *volumes)
{
    size_t count = json_array_size(volumes);
    struct text *labels = zarray(count, sizeof *labels);
    int code = EXIT_DONE;
    plan->volumes = zarray(count, sizeof *plan->volumes);
    for (size_t i = 0; i < count; i++) {
        const json_t *volume = json_array_get(volumes, i);
        if (!read_volume(volume, &labels[i]))
            code = complain("the volume '%s' is left out: its description is not understood",
                            answer_text(volume, "name"));
        else if (!answer_number(volume, "deleted"))
            plan->volumes[plan->count++] =
                (struct ldap_volume){answer_text(volume, "name"), text_string(&labels[i]),
                                     json_get_integer(volume, "created")};
    }
    ldap_map_plan(plan, NULL);
    fputs(text_string(&plan->ldif), stdout);
    if (plan->left_out.text[0])
        code = complain("%s", plan->left_out.text);
    for (size_t i = 0; i < count; i++)
        text_free(&labels[i]);
    free(labels);
    free(plan->volumes);
    text_free(&plan->ldif);
    return code;
}

int labels_print_ldif(const struct arguments *arguments, const struct cell_home *home,
                      json_t *answer)
{
    json_t *volumes = json_object_get(answer, "volumes");
    struct ldap_settings settings = {.starttls = false};
    struct store_error error = {""};
    char plain[RECORD_NAME_MAX];
    const char *cell = cell_name_plain(home->file.name, plain) ? plain : home->file.name;
    enum err err = find_map(arguments, home, cell, &settings, &error);
    if (err != OK)
        return complain_error(&error, err);
    json_array_extend(volumes, json_object_get(answer, "moved"));
    return print_plan(&(struct ldap_plan){.map = &settings.map, .cell = cell}, volumes);
}

/* --- --rack --- */

int labels_check_rack(const struct arguments *arguments, bool is_node)
{
    const char *rack = option_value(arguments, "--rack");
    struct store_error error = {""};
    struct text word = {0}, labels = {0};
    int code = EXIT_USAGE;
    if (!rack)
        return EXIT_DONE;
    text_add(&word, "rack=%s", rack);
    if (!is_node)
        complain("only a node has a rack: leave --rack out");
    else if (option_given(arguments, "--no-start"))
        complain("--rack needs a running node: leave it out, and later run: pactfs node set "
                 "NODE rack=NAME");
    else if (!rack[0] || labels_change(&labels, text_string(&word), &error) != OK)
        complain("--rack takes a name. %s", error.text);
    else
        code = EXIT_DONE;
    text_free(&word);
    text_free(&labels);
    return code;
}

int labels_compare_rack(const struct arguments *arguments, const char *path)
{
    const char *rack = option_value(arguments, "--rack");
    if (!rack)
        return EXIT_DONE;
    /* A node that has just started knows no labels yet. */
    struct cell_home *home =
        await_registry(path) == EXIT_DONE ? cell_home_find(arguments, path) : NULL;
    if (!home)
        return EXIT_FAILED;
    json_t *answer = cell_ask(home, cell_request("labels", "node", home->file.self), CELL_ASK_MS);
    const char *has = answer_text(json_object_get(answer, "labels"), "rack");
    int code = EXIT_DONE;
    if (!answer_ok(answer))
        code = complain_answer(answer);
    else if (!has[0])
        code = complain("this node exists already, without a rack. To change that: pactfs node "
                        "set %s rack=%s",
                        home->file.self, shell_word(rack));
    else if (strcmp(has, rack) != 0)
        code = complain(
            "this node is in the rack '%s' already. To change that: pactfs node set %s rack=%s",
            has, home->file.self, shell_word(rack));
    json_decref(answer);
    free(home);
    return code;
}

int labels_set_rack(const struct arguments *arguments, const char *path)
{
    const char *rack = option_value(arguments, "--rack");
    struct cell_home *home = rack ? cell_home_find(arguments, path) : NULL;
    if (!home)
        return rack ? EXIT_FAILED : EXIT_DONE;
    json_t *answer = cell_ask(home,
                              json_pack("{s:s, s:s, s:[s+]}", "request", "label", "node",
                                        home->file.self, "changes", "rack=", rack),
                              CELL_ASK_MS);
    int code =
        answer_ok(answer)
            ? EXIT_DONE
            : complain("the node runs, but its rack is not set: %s Run: pactfs node set %s rack=%s",
                       answer_text(answer, "error"), home->file.self, shell_word(rack));
    json_decref(answer);
    free(home);
    return code;
}
