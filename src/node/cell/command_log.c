/* SPDX-License-Identifier: MIT
 *
 * command_log.c: see command_log.h.
 */
#include "node/cell/command_log.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "core/contract/keys.h"
#include "core/contract/size.h"
#include "core/fs/quota.h"
#include "core/fs/snapshots.h"
#include "io/control/refusal.h"
#include "io/json.h"
#include "node/cell/cell_private.h"
#include "node/cell/requests.h"

#define VALUE_MOST     255 /* bytes */
#define ARGUMENTS_MOST 760 /* so that the caller and the outcome fit in a line of the journal */

static void add_word(struct text *line, const char *key, struct bytes value)
{
    char word[VALUE_MOST + sizeof "..."];
    const bool cut = value.len > VALUE_MOST;
    (void)snprintf(word, sizeof word, "%.*s%s", cut ? VALUE_MOST : (int)value.len,
                   value.len ? (const char *)value.data : "", cut ? "..." : "");
    text_add(line, " %s=", key);
    text_add_shell(line, word);
}

/* --- requests --- */

/* CLG2: also a request that is refused for its URL is logged. */
static void add_text(struct text *value, const char *text)
{
    const char *scheme = strstr(text, "://"), *at = strrchr(text, '@');
    if (scheme && at && at > scheme)
        text_add(value, "%.*s://%s", (int)(scheme - text), text, at + 1);
    else
        text_add(value, "%s", text);
}

static void add_value(struct text *value, const struct cell *cell, const json_t *json, bool is_node)
{
    char digits[24];
    (void)snprintf(digits, sizeof digits, "%lld", (long long)json_integer_value(json));
    const char *word = json_is_integer(json) ? digits : json_string_value(json);
    const struct cell_node *node = is_node && word ? catalog_node_named(cell->catalog, word) : NULL;
    if (node)
        text_add(value, "%s", node->record.name);
    else if (word)
        add_text(value, word);
    else if (json_is_boolean(json))
        text_add(value, "%s", json_is_true(json) ? "yes" : "no");
    else if (json_get_string(json, "name")) /* CLG2 */
        add_text(value, json_get_string(json, "name"));
}

static void add_parameter(struct text *line, const struct cell *cell, const struct parameter *p,
                          const json_t *json)
{
    const bool of_nodes = p->type == PARAMETER_NODE || p->type == PARAMETER_NODES;
    struct text value = {0};
    add_value(&value, cell, json, of_nodes);
    for (size_t i = 0; i < json_array_size(json); i++) {
        text_add(&value, "%s", i ? "," : "");
        add_value(&value, cell, json_array_get(json, i), of_nodes);
    }
    if (p->type == PARAMETER_NODES && !value.len)
        text_add(&value, "any");
    /* As --on. A creation calls them "replicas", which is also a key of its contract. */
    add_word(line, p->type == PARAMETER_NODES ? "on" : p->name, bytes_from(text_string(&value)));
    text_free(&value);
}

static void add_key(void *line, const char *key, const char *value)
{
    add_word(line, key, bytes_from(value));
}

/* As the words of volume set; for a new volume, as those on top of its preset. */
static void add_contract(struct text *line, const struct cell_volume *volume, const char *text)
{
    struct contract after;
    struct contract_fault fault;
    if (contract_parse(bytes_from(text), &after, &fault) != OK) {
        add_word(line, "contract", bytes_from(text));
        return;
    }
    const bool is_new = !volume || !volume->sound;
    const struct contract before = is_new ? contract_of(after.preset) : volume->contract;
    if (is_new)
        add_key(line, "preset", contract_preset_name(after.preset));
    contract_each_change(&before, &after, add_key, line);
}

void command_log_begin(struct ask *ask)
{
    const struct request_spec *spec = request_declaration(ask->json);
    const char *named = json_get_string(ask->json, "volume");
    const struct cell_volume *volume = named ? volume_named(ask->cell, named) : NULL;
    struct text line = {0};
    INVARIANT(spec != NULL && !ask->arguments);
    text_add(&line, "%s", spec->name);
    for (size_t i = 0; i < PARAMETERS_MAX && spec->parameters[i].name; i++) { /* CLG1 */
        const struct parameter *p = &spec->parameters[i];
        const json_t *json = json_object_get(ask->json, p->name);
        if (!json || p->type == PARAMETER_UNUSED || p->type == PARAMETER_OPAQUE)
            continue;
        if (p->type == PARAMETER_SECRET) /* CLG2 */
            text_add(&line, " %s=(hidden)", p->name);
        else if (p->type == PARAMETER_CONTRACT)
            add_contract(&line, volume, json_string_value(json));
        else if (volume && strcmp(p->name, "volume") == 0)
            add_word(&line, p->name, bytes_from(volume->record.name));
        else
            add_parameter(&line, ask->cell, p, json);
    }
    ask->arguments = line.data;
}

/* A grant's ID says nothing once the grant is deleted. */
static void add_grant(struct text *line, const struct ask *ask, const json_t *grant)
{
    static const char *const keys[] = {"id", "volume", "directory", "machine", "where"};
    const bool by_id = json_object_get(ask->json, "grant") != NULL;
    for (size_t i = 0; i < sizeof keys / sizeof *keys; i++) {
        const char *value = json_get_string(grant, keys[i]);
        if (value && value[0] && by_id == (i > 0))
            add_word(line, keys[i], bytes_from(value));
    }
}

void command_log_end(struct ask *ask, const json_t *answer)
{
    struct text line = {0};
    if (!ask->arguments)
        command_log_begin(ask);
    text_add(&line, "%s", ask->arguments);
    add_grant(&line, ask, json_object_get(answer, "grant"));
    journal("command %.*s%s, by %s: %s", ARGUMENTS_MOST, line.data,
            line.len > ARGUMENTS_MOST ? "..." : "", ask->caller,
            json_get_true(answer, "ok") ? "done" : err_name(refusal_code(answer)));
    text_free(&line);
}

/* --- snapshots and quotas --- */

/* NULL: it is an ordinary operation. */
static const char *command_of(const struct fs_op *op)
{
    if (op->ino == FS_SNAPSHOTS_INO && op->code == FS_MKDIR)
        return "snapshot-create";
    if (op->ino == FS_SNAPSHOTS_INO && op->code == FS_RMDIR)
        return "snapshot-delete";
    if (op->code == FS_SETXATTR && fs_snapshots_is_setting(op->name))
        return "snapshot-set";
    if (op->code == FS_SETXATTR && quota_account_named(op).type != QUOTA_HEAD)
        return "quota-set";
    if (op->code == FS_REMOVEXATTR && quota_account_named(op).type != QUOTA_HEAD)
        return "quota-delete";
    return NULL;
}

bool command_log_wants(const struct activity_event *event)
{
    return event->err == OK && command_of(event->op);
}

static void add_quota(struct text *line, const struct fs_op *op)
{
    static const char *const keys[QUOTA_TYPES] = {
        [QUOTA_USER] = "user", [QUOTA_GROUP] = "group", [QUOTA_DIRECTORY] = "inode"};
    const struct quota_account account = quota_account_named(op);
    struct quota_wish limit;
    char size[SIZE_TEXT_MAX];
    INVARIANT(keys[account.type] != NULL);
    text_add(line, " %s=%llu", keys[account.type], (unsigned long long)account.id);
    if (op->code != FS_SETXATTR || !quota_read_wish(op->value, &limit))
        return;
    if (limit.bytes % (1u << 20))
        text_add(line, " bytes=%llu", (unsigned long long)limit.bytes);
    else if (limit.bytes)
        text_add(line, " size=%s", size_print(limit.bytes, size));
    if (limit.files)
        text_add(line, " files=%llu", (unsigned long long)limit.files);
    if (limit.terms.soft_bytes || limit.terms.soft_files)
        text_add(line, " soft_bytes=%llu soft_files=%llu grace_ms=%llu",
                 (unsigned long long)limit.terms.soft_bytes,
                 (unsigned long long)limit.terms.soft_files,
                 (unsigned long long)limit.terms.grace_ms);
    if (limit.terms.history_bytes != QUOTA_UNSET)
        text_add(line, " history_bytes=%llu", (unsigned long long)limit.terms.history_bytes);
}

void command_log_operation(const char *volume, const char *machine, const struct fs_op *op)
{
    struct text line = {0};
    if (op->ino == FS_SNAPSHOTS_INO)
        add_word(&line, "name", op->name);
    else if (fs_snapshots_is_setting(op->name))
        add_word(&line, "mkdir", op->value);
    else
        add_quota(&line, op);
    journal("command %s volume=%s%s, by user %u on %s: done", command_of(op), volume,
            text_string(&line), op->cred.uid, machine);
    text_free(&line);
}
