/* SPDX-License-Identifier: MIT
 *
 * grant.c: pactfs grant. See access.h.
 */
#include <stdlib.h>
#include <sys/stat.h>

#include "admin/dry_run.h"
#include "admin/hint.h"
#include "admin/resolve.h"
#include "cli/access/access.h"
#include "cli/labels.h"
#include "core/wire/scopes.h"
#include "io/json.h"
#include "node/client/errand.h"

#define ID_DIGITS 12u

/* --- printing --- */

static const char *target_of(const json_t *grant, struct text *out)
{
    const char *directory = answer_text(grant, "directory");
    text_clear(out);
    text_add(out, "%s%s%s", answer_text(grant, "volume"), directory[0] ? "/" : "", directory);
    return out->data;
}

static const char *access_of(const json_t *grant)
{
    if (json_get_true(grant, "root_squash"))
        return json_get_true(grant, "read_only") ? "read-only, root squash"
                                                 : "writable, root squash";
    return json_get_true(grant, "read_only") ? "read-only" : "writable";
}

static void print_grants(const json_t *grants)
{
    static const char *const heads[] = {"ID", "VOLUME", "FOR", "ACCESS"};
    struct table table = {.columns = 4};
    struct text target = {0};
    for (size_t i = 0; i < json_array_size(grants); i++) {
        const json_t *grant = json_array_get(grants, i);
        const char *where = json_get_string(grant, "where");
        table_cell(&table, "%s", answer_text(grant, "id"));
        table_cell(&table, "%s%s", target_of(grant, &target),
                   json_get_true(grant, "volume_deleted") ? " (deleted)" : "");
        table_cell(&table, "%s%s", where ? "where " : "",
                   where ? where : answer_text(grant, "machine"));
        table_cell(&table, "%s", access_of(grant));
    }
    table_print(&table, heads);
    text_free(&target);
}

static void print_line(const char *verb, const json_t *grant)
{
    struct text target = {0};
    const char *where = json_get_string(grant, "where");
    printf("%s %s: %s for %s%s, %s\n", verb, answer_text(grant, "id"), target_of(grant, &target),
           where ? "machines with " : "", where ? where : answer_text(grant, "machine"),
           access_of(grant));
    text_free(&target);
}

/* --- finding --- */

/* The grants that a command line means. */
struct search {
    struct cell_home *home;
    const char *id, *machine;
    struct text where;
    char volume[RECORD_NAME_MAX]; /* a name or a UUID; "": any */
    struct text directory;
    bool exact; /* not those below the directory, nor those by a machine's labels */
};

static void search_free(struct search *search)
{
    free(search->home);
    text_free(&search->where);
    text_free(&search->directory);
}

/* As a scope has it: without empty names and ".". The node refuses "..". */
static void normalise(const char *path, struct text *out)
{
    for (struct bytes rest = bytes_from(path); rest.len;) {
        const struct bytes name = scope_path_next(&rest);
        if (name.len > 1 || (name.len == 1 && name.data[0] != '.'))
            text_add(out, "%s%.*s", out->len ? "/" : "", (int)name.len, (const char *)name.data);
    }
}

static int search_volume(const struct arguments *arguments, unsigned flags, struct search *search)
{
    struct volume_ref ref;
    int code = volume_resolve(arguments, arguments->words[0], RESOLVE_WITH_DIR | flags, &ref);
    if (code != EXIT_DONE)
        return code;
    snprintf(search->volume, sizeof search->volume, "%s", volume_key(&ref.id));
    normalise(ref.inside, &search->directory);
    search->home = zalloc(sizeof *search->home);
    *search->home = *ref.cell;
    volume_ref_free(&ref);
    return EXIT_DONE;
}

static bool is_id(const char *word)
{
    return strlen(word) == ID_DIGITS && strspn(word, "0123456789abcdef") == ID_DIGITS;
}

/* The caller frees it also after an error. */
static int search_begin(const struct arguments *arguments, struct search *search)
{
    const char *word = arguments->words[0];
    search->machine = option_value(arguments, "--machine");
    if (!labels_where(arguments, &search->where))
        return EXIT_USAGE;
    if (word && !(search->exact && is_id(word)))
        return search_volume(arguments, RESOLVE_ANY_STATE, search);
    search->id = word;
    search->home = cell_home_find(arguments, NULL);
    return search->home ? EXIT_DONE : EXIT_FAILED;
}

static bool is_for(const json_t *grant, const struct search *search)
{
    const json_t *machines = json_object_get(grant, "machines");
    bool found = strcmp(answer_text(grant, "machine"), search->machine) == 0;
    for (size_t i = 0; !search->exact && i < json_array_size(machines); i++)
        found |= strcmp(json_string_value(json_array_get(machines, i)), search->machine) == 0;
    return found;
}

static bool is_about(const json_t *grant, const struct search *search)
{
    const char *directory = answer_text(grant, "directory");
    const size_t len = search->directory.len;
    if (strcmp(answer_text(grant, "uuid"), search->volume) != 0 &&
        strcmp(answer_text(grant, "volume"), search->volume) != 0)
        return false;
    return strncmp(directory, text_string(&search->directory), len) == 0 &&
           (!directory[len] || (!search->exact && (!len || directory[len] == '/')));
}

static bool matches(const json_t *grant, const struct search *search)
{
    return (!search->id || strcmp(answer_text(grant, "id"), search->id) == 0) &&
           (!search->volume[0] || is_about(grant, search)) &&
           (!search->machine || is_for(grant, search)) &&
           (!search->where.len || strcmp(answer_text(grant, "where"), search->where.data) == 0);
}

static int by_target(const json_t *a, const json_t *b)
{
    static const char *const keys[] = {"volume", "directory", "where", "machine"};
    int order = 0;
    for (size_t i = 0; !order && i < sizeof keys / sizeof *keys; i++)
        order = strcmp(answer_text(a, keys[i]), answer_text(b, keys[i]));
    return order;
}

static void insert_sorted(json_t *grants, json_t *grant)
{
    size_t low = 0, high = json_array_size(grants);
    while (low < high) {
        const size_t middle = low + (high - low) / 2;
        if (by_target(json_array_get(grants, middle), grant) <= 0)
            low = middle + 1;
        else
            high = middle;
    }
    json_array_insert(grants, low, grant);
}

/* {"ok", "grants"}, or a refusal. */
static json_t *search_run(const struct search *search)
{
    json_t *found = json_array();
    char after[ID_DIGITS + 1] = "";
    do {
        json_t *page =
            cell_ask(search->home, cell_request("grant-list", "after", after), CELL_ASK_MS);
        const json_t *grants = json_object_get(page, "grants");
        if (!answer_ok(page)) {
            json_decref(found);
            return page;
        }
        for (size_t i = 0; i < json_array_size(grants); i++)
            if (matches(json_array_get(grants, i), search))
                insert_sorted(found, json_array_get(grants, i));
        snprintf(after, sizeof after, "%s", answer_text(page, "next"));
        json_decref(page);
    } while (after[0]);
    return json_pack("{s:b, s:o}", "ok", 1, "grants", found);
}

/* {"ok", "grant"}, or a refusal. */
static json_t *search_one(const struct search *search, const char *word)
{
    json_t *answer = search_run(search), *grants = json_object_get(answer, "grants"), *one;
    if (!answer_ok(answer))
        return answer;
    if (json_array_size(grants) == 1)
        one = json_pack("{s:b, s:O}", "ok", 1, "grant", json_array_get(grants, 0));
    else if (json_array_size(grants) == 0)
        one =
            refusal_new(ERR_NOENT, "There is no such grant of '%s'. See: pactfs grant list", word);
    else
        one = refusal_new(ERR_USAGE,
                          "There are %zu grants of '%s'. Add --machine or --where, or give an ID "
                          "from: pactfs grant list",
                          json_array_size(grants), word);
    json_decref(answer);
    return one;
}

int grant_list(const struct arguments *arguments)
{
    struct search search = {.exact = false};
    int code = search_begin(arguments, &search);
    json_t *answer = code == EXIT_DONE ? search_run(&search) : NULL;
    search_free(&search);
    if (!prints_text(arguments, answer))
        return answer ? print_answer(answer) : code;
    const json_t *grants = json_object_get(answer, "grants");
    if (json_array_size(grants))
        print_grants(grants);
    else
        printf("There is no %sgrant.\n",
               arguments->word_count || option_given(arguments, "--machine") ? "such " : "");
    json_decref(answer);
    return EXIT_DONE;
}

int grant_show(const struct arguments *arguments)
{
    struct search search = {.exact = true};
    struct text target = {0};
    int code = search_begin(arguments, &search);
    json_t *answer = code == EXIT_DONE ? search_one(&search, arguments->words[0]) : NULL;
    search_free(&search);
    if (!prints_text(arguments, answer))
        return answer ? print_answer(answer) : code;
    const json_t *grant = json_object_get(answer, "grant");
    const json_t *machines = json_object_get(grant, "machines");
    printf("grant     %s\n", answer_text(grant, "id"));
    printf("volume    %s%s\n", target_of(grant, &target),
           json_get_true(grant, "volume_deleted") ? " (deleted)" : "");
    printf("access    %s\n", access_of(grant));
    if (json_get_string(grant, "where"))
        printf("where     %s\n", answer_text(grant, "where"));
    for (size_t i = 0; i < json_array_size(machines); i++)
        printf("%-10s%s\n", i ? "" : "machines", json_string_value(json_array_get(machines, i)));
    text_free(&target);
    json_decref(answer);
    return EXIT_DONE;
}

/* --- creating --- */

/* A grant follows its path, so the directory may be made later. But it may be a typing error. */
static void warn_of_missing(const struct search *search, const json_t *grant)
{
    struct store_error error = {""};
    struct volume_id id = {.by_name = false};
    struct bytes rest = bytes_from(answer_text(grant, "directory"));
    snprintf(id.name, sizeof id.name, "%s", answer_text(grant, "volume"));
    snprintf(id.uuid, sizeof id.uuid, "%s", answer_text(grant, "uuid"));
    struct errand *errand = rest.len ? errand_reach(search->home->path, &id, 0, &error) : NULL;
    enum err err = OK;
    for (uint64_t dir = FS_ROOT_INO; errand && rest.len && err == OK;) {
        struct fs_op *op = &errand_request(errand)->op;
        op->code = FS_LOOKUP;
        op->ino = dir;
        op->name = scope_path_next(&rest);
        err = errand_do(errand);
        if (err == OK && !S_ISDIR(errand_result(errand)->attr.mode))
            err = ERR_NOTDIR;
        dir = errand_result(errand)->attr.ino;
    }
    if (err == ERR_NOENT || err == ERR_NOTDIR)
        complain("warning: '%s' has no directory '%s'%s. The grant gives nothing until it has",
                 id.name, answer_text(grant, "directory"),
                 err == ERR_NOTDIR ? ", and a grant follows no symbolic link" : "");
    (void)errand_close(errand); /* it has changed nothing */
}

static void warn_of_grantee(const json_t *answer, const json_t *grant)
{
    if (json_get_true(answer, "unrestricted_namesake"))
        complain("warning: an unrestricted certificate is also named '%s', and reaches every "
                 "volume. See: pactfs certificate list",
                 answer_text(grant, "machine"));
    if (json_array_size(json_object_get(grant, "machines")) == 0)
        complain("warning: no restricted client matches %s yet, and grants do not apply to other "
                 "machines. See: pactfs machine list",
                 answer_text(grant, "where"));
}

static int create(const struct arguments *arguments, const struct search *search)
{
    json_t *request = json_pack(
        "{s:s, s:s, s:s, s:s*, s:s*, s:b, s:b}", "request", "grant-create", "volume",
        search->volume, "directory", text_string(&search->directory), "machine", search->machine,
        "where", search->where.data, "read_only", option_given(arguments, "--read-only"),
        "root_squash", option_given(arguments, "--root-squash"));
    if (!request)
        return complain("the names of the directory and the machine must be UTF-8");
    json_t *answer = cell_ask(search->home, request, CELL_ASK_MS);
    const json_t *grant = json_object_get(answer, "grant");
    if (prints_text(arguments, answer))
        print_line("granted", grant);
    fflush(stdout);
    if (answer_ok(answer)) {
        warn_of_grantee(answer, grant);
        warn_of_missing(search, grant);
    }
    return access_changed(arguments, answer);
}

int grant_create(const struct arguments *arguments)
{
    struct search search = {.machine = option_value(arguments, "--machine")};
    if (option_given(arguments, "--machine") == option_given(arguments, "--where")) {
        complain("a grant is for one machine or for a selector: give either --machine NAME or "
                 "--where SELECTOR");
        return EXIT_USAGE;
    }
    int code = labels_where(arguments, &search.where)
                   ? search_volume(arguments, RESOLVE_ARRIVING, &search)
                   : EXIT_USAGE;
    if (code == EXIT_DONE)
        code = create(arguments, &search);
    search_free(&search);
    return code;
}

/* --- changing and withdrawing --- */

/* Sends the request, which it consumes, for the one grant that the command line names. */
static int change(const struct arguments *arguments, json_t *request, const char *verb)
{
    struct search search = {.exact = true};
    int code = search_begin(arguments, &search);
    json_t *answer = code == EXIT_DONE ? search_one(&search, arguments->words[0]) : NULL;
    if (answer_ok(answer)) {
        json_object_set(request, "grant", json_object_get(json_object_get(answer, "grant"), "id"));
        json_decref(answer);
        answer =
            cell_ask(search.home, dry_run_request(arguments, json_incref(request)), CELL_ASK_MS);
    }
    json_decref(request);
    search_free(&search);
    if (!answer)
        return code;
    const json_t *grant = json_object_get(answer, "grant");
    if (dry_run(arguments) && grant) {
        struct text target = {0};
        char id[ID_DIGITS + 1];
        snprintf(id, sizeof id, "%s", answer_text(grant, "id"));
        target_of(grant, &target);
        code = dry_run_report(arguments, answer, "withdraw the grant %s of %s", id, target.data);
        text_free(&target);
        return code;
    }
    if (prints_text(arguments, answer))
        print_line(verb, grant);
    return access_changed(arguments, answer);
}

int grant_set(const struct arguments *arguments)
{
    static const struct {
        const char *on, *off, *key;
    } pairs[] = {{"--read-only", "--writable", "read_only"},
                 {"--root-squash", "--no-root-squash", "root_squash"}};
    json_t *request = cell_request("grant-set", NULL, NULL);
    bool any = false, both = false;
    for (size_t i = 0; i < sizeof pairs / sizeof *pairs; i++) {
        const bool on = option_given(arguments, pairs[i].on);
        const bool off = option_given(arguments, pairs[i].off);
        if (on || off)
            json_object_set_new(request, pairs[i].key, json_boolean(on));
        any |= on || off;
        both |= on && off;
    }
    if (any && !both)
        return change(arguments, request, "changed");
    json_decref(request);
    complain("give one of --read-only and --writable, or one of --root-squash and "
             "--no-root-squash");
    return EXIT_USAGE;
}

int grant_delete(const struct arguments *arguments)
{
    return change(arguments, cell_request("grant-delete", NULL, NULL), "withdrew");
}
