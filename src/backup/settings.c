/* SPDX-License-Identifier: MIT
 *
 * settings.c: see settings.h.
 */
#include "backup/settings.h"

#include <fcntl.h>
#include <stdlib.h>
#include <string.h>
#include <strings.h>
#include <sys/xattr.h>
#include <unistd.h>

#include "admin/wait.h"
#include "backup/cursor.h"
#include "backup/source.h"
#include "core/base/assert.h"
#include "core/contract/pages.h"
#include "core/contract/traits.h"
#include "core/fs/quota.h"
#include "io/json.h"
#include "io/whole_file.h"

#define QUOTAS_MAX 30000u /* so that they fit a record */
#define QUOTA_TEXT 100u   /* bytes of JSON for one, unless it has terms */

static json_t *ask_cell(const struct place *place, json_t *request)
{
    struct cell_home *home = cell_home_at(place->home);
    json_t *answer = home ? cell_ask_patiently(home, json_incref(request), CELL_ASK_MS)
                          : json_refusal(ERR_NOENT, "The home cannot be read.");
    json_decref(request);
    free(home);
    return answer;
}

/* Its text, as the cell has it; NULL, with a sentence. A mount may be told a simpler one. */
static json_t *contract_of_place(const struct place *place, struct store_error *why)
{
    char text[CONTRACT_PRINT_MAX];
    struct contract contract;
    if (!place->of_cell) {
        if (home_contract(place->home, &contract, why) != OK)
            return NULL;
        contract_print(&contract, text, sizeof text);
        return json_string(text);
    }
    json_t *answer = ask_cell(place, cell_request("volume-show", "volume", volume_key(&place->id)));
    json_t *found = json_incref(json_object_get(answer, "contract"));
    err_say(why, ERR_REGISTRY, "%s", answer_text(answer, "error"));
    json_decref(answer);
    return found;
}

/* --- collecting --- */

static json_t *collect_labels(const struct place *place, struct text *omitted)
{
    if (!place->of_cell)
        return json_object();
    json_t *answer = ask_cell(place, cell_request("labels", "volume", volume_key(&place->id)));
    json_t *labels = json_incref(json_object_get(answer, "labels"));
    if (!labels)
        text_add(omitted, " It lacks the labels: %s", answer_text(answer, "error"));
    json_decref(answer);
    return labels;
}

/* NULL also if the volume is not in the tree. */
static json_t *collect_path(const struct place *place, struct text *omitted)
{
    if (!place->of_cell)
        return NULL;
    json_auto_t *answer =
        ask_cell(place, cell_request("volume-show", "volume", volume_key(&place->id)));
    if (!answer_ok(answer))
        text_add(omitted, " It lacks the path: %s", answer_text(answer, "error"));
    const char *path = json_get_string(answer, "path");
    return path ? json_string(path) : NULL;
}

static json_t *describe_quota(const struct quota_report *r)
{
    const struct quota_terms *terms = &r->terms;
    const bool soft = terms->soft_bytes || terms->soft_files;
    return json_pack(
        "{s:s, s:o, s:o, s:o, s:o*, s:o*, s:o*, s:o*}", "type", quota_type_name(r->account.type),
        "id", json_number(r->account.id), "bytes", json_number(r->limit_bytes), "files",
        json_number(r->limit_files), "soft_bytes", soft ? json_number(terms->soft_bytes) : NULL,
        "soft_files", soft ? json_number(terms->soft_files) : NULL, "grace_ms",
        soft ? json_number(terms->grace_ms) : NULL, "history_bytes",
        terms->history_bytes != QUOTA_UNSET ? json_number(terms->history_bytes) : NULL);
}

/* Sets `next` to the name of the following part, or to "". */
static void add_quotas(json_t *quotas, struct bytes part, char next[64])
{
    struct text copy = {0};
    struct quota_report r;
    text_add(&copy, "%.*s", (int)part.len, part.len ? (const char *)part.data : "");
    next[0] = '\0';
    for (char *rest = copy.data, *line; (line = strsep(&rest, "\n"));) {
        if (strncmp(line, "more ", 5) == 0)
            snprintf(next, 64, QUOTA_ATTRIBUTE_ALL "%.20s", line + 5);
        else if (quota_read(bytes_from(line), &r) && !r.inherited &&
                 (r.limit_bytes || r.limit_files || quota_has_terms(&r.terms)))
            json_array_append_new(quotas, describe_quota(&r));
    }
    text_free(&copy);
}

static json_t *collect_quotas(struct source *source, struct text *omitted, bool *too_many)
{
    char name[64] = QUOTA_ATTRIBUTE_ALL "0";
    struct store_error why;
    json_t *quotas = json_array();
    enum err err = source->of_cell
                       ? contract_offers(&source->connection.contract, FEATURE_QUOTAS, "", &why)
                       : OK;
    while (err == OK && name[0]) {
        struct ask *ask = source_ask(
            source,
            &(struct fs_op){.code = FS_GETXATTR, .ino = FS_ROOT_INO, .name = bytes_from(name)});
        err = source_await(ask);
        if (err == OK)
            add_quotas(quotas, ask->request.result.value, name);
        source_done(ask);
        err = json_array_size(quotas) > QUOTAS_MAX ? ERR_LIMIT : err;
    }
    if (err == OK && json_dumpb(quotas, NULL, 0, JSON_COMPACT) > (size_t)QUOTAS_MAX * QUOTA_TEXT)
        err = ERR_LIMIT;
    *too_many = err == ERR_LIMIT;
    if (err == OK || err == ERR_NOTSUP)
        return quotas;
    text_add(omitted, " It lacks the quotas: %s.",
             err == ERR_PERM    ? "only root and the owner of the volume's root may read them"
             : err == ERR_LIMIT ? "there are too many; save the output of pactfs quota show"
                                : err_text(err));
    json_decref(quotas);
    return NULL;
}

json_t *settings_collect(const struct place *place, struct source *source, struct text *omitted,
                         bool *too_many)
{
    struct store_error why = {""};
    INVARIANT(!source->held);
    json_t *quotas = collect_quotas(source, omitted, too_many),
           *labels = collect_labels(place, omitted);
    json_t *contract = contract_of_place(place, &why);
    if (!contract)
        text_add(omitted, " It lacks the contract: %s", why.text);
    return allocated(json_pack("{s:o*, s:o*, s:o*, s:o*}", "contract", contract, "labels", labels,
                               "quotas", quotas, "path", collect_path(place, omitted)));
}

/* --- applying --- */

static bool has_node(const json_t *nodes, const char *name)
{
    for (size_t i = 0; i < json_array_size(nodes); i++)
        if (strcasecmp(answer_text(json_array_get(nodes, i), "name"), name) == 0)
            return true;
    return false;
}

static bool lacks_named_node(const struct contract *contract, const struct cell_home *home)
{
    if (!contract->witness[0] && !contract->vote_count)
        return false;
    json_t *answer = cell_ask_patiently(home, cell_request("nodes", NULL, NULL), CELL_ASK_MS);
    const json_t *nodes = json_object_get(answer, "nodes");
    bool lacks = contract->witness[0] && !has_node(nodes, contract->witness);
    for (uint32_t i = 0; i < contract->vote_count; i++)
        lacks |= !has_node(nodes, contract->votes[i].node);
    lacks &= answer_ok(answer);
    json_decref(answer);
    return lacks;
}

bool settings_fit_contract(json_t *settings, const struct cell_home *home)
{
    char text[CONTRACT_PRINT_MAX];
    struct contract contract;
    struct contract_fault fault;
    const char *saved = json_get_string(settings, "contract");
    if (!saved || contract_parse(bytes_from(saved), &contract, &fault) != OK ||
        !lacks_named_node(&contract, home))
        return false;
    contract.witness[0] = '\0';
    if (contract.vote_count) {
        contract.vote_count = 0;
        contract.write_votes = contract.replicas / 2 + 1;
        contract.read_votes = contract.replicas + 1 - contract.write_votes;
    }
    contract_print_portable(&contract, text, sizeof text);
    json_object_set_new(settings, "contract", json_string(text));
    return true;
}

/* All that the backup has is restored, so this is no failure. */
static int lacks(const char *what)
{
    (void)complain("warning: the backup lacks %s", what);
    return EXIT_DONE;
}

static enum err change_cell(const struct place *place, json_t *request, struct store_error *why)
{
    json_t *answer = ask_cell(place, request);
    enum err err =
        answer_ok(answer) ? OK : err_say(why, ERR_CONTRACT, "%s", answer_text(answer, "error"));
    json_decref(answer);
    return err;
}

static enum err write_contract(const struct place *place, const char *text, struct store_error *why)
{
    char path[HOME_PATH_MAX + 16];
    snprintf(path, sizeof path, "%s/contract", place->home);
    if (access(path, F_OK) == 0)
        return err_say(why, ERR_EXIST, "%.300s says something else.", path);
    return whole_file_write(path, bytes_from(text), 0600, why);
}

static enum err change_contract(const struct place *place, const char *was, const char *wanted,
                                struct store_error *why)
{
    char text[2][CONTRACT_PRINT_MAX];
    struct contract before, after;
    struct contract_fault fault = {.line = 0};
    if (contract_parse(bytes_from(was), &before, &fault) != OK ||
        contract_parse(bytes_from(wanted), &after, &fault) != OK)
        return err_say(why, ERR_CONTRACT, "%s.", fault.text);
    contract_print_portable(&before, text[0], sizeof text[0]);
    contract_print_portable(&after, text[1], sizeof text[1]);
    if (strcmp(text[0], text[1]) == 0)
        return OK;
    if (contract_traits(&after)->replicated != place->of_cell) {
        printf("the volume keeps its contract: the backup is of a %s volume\n",
               place->of_cell ? "local" : "cell's");
        return OK;
    }
    if (contract_change_legal(&before, &after, &fault) != OK)
        return err_say(why, ERR_CONTRACT, "%s.", fault.text);
    enum err err =
        place->of_cell
            ? change_cell(place,
                          json_pack("{s:s, s:s, s:s, s:s}", "request", "volume-set", "volume",
                                    volume_key(&place->id), "contract", text[1], "was", was),
                          why)
            : write_contract(place, wanted, why);
    if (err == OK)
        printf("the volume has the backup's contract%s\n",
               place->of_cell ? "" : " from its next start on");
    return err;
}

int settings_apply_contract(const json_t *settings, const struct place *place)
{
    struct store_error why = {""};
    const char *wanted = json_get_string(settings, "contract");
    if (!wanted)
        return lacks("the contract; compare it with your records");
    json_t *was = contract_of_place(place, &why);
    bool applied =
        json_is_string(was) && change_contract(place, json_string_value(was), wanted, &why) == OK;
    json_decref(was);
    return applied
               ? EXIT_DONE
               : complain("the backup's contract was not applied: %s --create NAME makes a volume "
                          "with it, and --files-only does without it",
                          why.text);
}

int settings_apply_labels(const json_t *settings, const struct place *place)
{
    struct store_error why;
    json_t *labels = json_object_get(settings, "labels"), *value;
    const char *key;
    if (!labels)
        return lacks("the labels; set them again with pactfs volume label");
    if (!json_object_size(labels) || !place->of_cell)
        return EXIT_DONE;
    json_t *request = cell_request("label", "volume", volume_key(&place->id)),
           *changes = json_array();
    json_object_foreach(labels, key, value)
    {
        json_array_append_new(changes, json_pack("s++", key, "=", json_string_value(value)));
    }
    json_object_set_new(request, "changes", changes);
    return change_cell(place, request, &why) == OK
               ? EXIT_DONE
               : complain("the backup's labels were not applied: %s", why.text);
}

/* 0, or an errno. A directory may be younger than the state that the backup has. */
static int apply_quota(const json_t *quota, const struct tree *tree, struct dir_cursor *cursor)
{
    char name[QUOTA_NAME_MAX], value[QUOTA_TEXT_MAX];
    struct quota_account account = {QUOTA_USER, answer_number(quota, "id")};
    while (strcmp(answer_text(quota, "type"), quota_type_name(account.type)) != 0)
        if (account.type++ == QUOTA_DIRECTORY)
            return ENOTSUP;
    const struct tree_node *dir =
        bt_find(tree, account.type == QUOTA_DIRECTORY ? account.id : FS_ROOT_INO);
    if (!dir || !dir->reached)
        return 0;
    const struct quota_wish wish = {
        answer_number(quota, "bytes"),
        answer_number(quota, "files"),
        {answer_number(quota, "soft_bytes"), answer_number(quota, "soft_files"),
         answer_number(quota, "grace_ms"),
         json_object_get(quota, "history_bytes") ? answer_number(quota, "history_bytes")
                                                 : QUOTA_UNSET}};
    quota_attribute_of(account, name);
    quota_print_wish(&wish, value);
    int fd = dir_cursor_open(cursor, dir), error = fd < 0 ? errno : EBUSY;
    for (struct wait wait = {.interval_ms = 100, .deadline_ms = (uint64_t)CELL_WORK_MS};
         error == EBUSY && wait_next(&wait);) /* while the quota above it is being counted */
        error = fsetxattr(fd, name, value, strlen(value), 0) == 0 ? 0 : errno;
    return error;
}

int settings_apply_quotas(const json_t *settings, const struct tree *tree, const char *mount)
{
    const json_t *quotas = json_object_get(settings, "quotas");
    size_t count = json_array_size(quotas), failed = 0;
    if (!quotas)
        return lacks("the quotas; set them again with pactfs quota set");
    int top = open(mount, O_RDONLY | O_DIRECTORY | O_CLOEXEC), error = 0;
    if (top < 0)
        return complain("%s cannot be opened: %s", mount, strerror(errno));
    struct dir_cursor cursor = {.top = top};
    for (size_t i = 0; i < count; i++) {
        int one = apply_quota(json_array_get(quotas, i), tree, &cursor);
        failed += one != 0;
        error = one ? one : error;
    }
    dir_cursor_free(&cursor);
    if (count && fsync(top) != 0) {
        failed = count;
        error = errno;
    }
    close(top);
    return failed
               ? complain("%zu of %zu quotas were not restored: %s. Restore as root, into a volume "
                          "whose contract allows quotas",
                          failed, count, strerror(error))
               : EXIT_DONE;
}
