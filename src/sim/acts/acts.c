/* SPDX-License-Identifier: MIT
 *
 * acts.c: deeds, and results of the file service as answers of a history.
 */
#include "sim/acts/acts.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "core/base/assert.h"
#include "core/fs/inode.h"
#include "workload/workload.h"

#define ENTRIES_MOST 4096u

/* --- what a deed is about --- */

struct history *deed_history(const struct deed *deed)
{
    return deed->acts->run->history;
}

struct history_act *deed_act(const struct deed *deed)
{
    return &deed_history(deed)->acts[deed_history(deed)->txns[deed->txn].first + deed->act];
}

bool deed_is_tree(const struct deed *deed)
{
    return deed->acts->run->scenario->workload == WORKLOAD_TREE;
}

bool deed_locks(const struct deed *deed)
{
    const struct history_act *act = deed_act(deed);
    return act->code != ACT_SYNC && act_synchronises(act);
}

bool deed_refused(const struct deed *deed)
{
    const struct request *request = &deed->request;
    if (request->op.code != FS_SETXATTR || !request->result.rule_failed)
        return false;
    run_broken(deed->acts->run, "error", "line %u of the rule: %.*s",
               (unsigned)request->result.length, (int)request->result.value.len,
               (const char *)request->result.value.data);
    return true;
}

static bool only_reads(const struct history_act *act)
{
    switch ((enum act_code)act->code) {
    case ACT_READ:
    case ACT_LOOKUP:
    case ACT_LIST:
    case ACT_GET:
    case ACT_LINKS:
    case ACT_SYNC:
        return true;
    default:
        return false;
    }
}

bool deed_only_reads(const struct deed *deed)
{
    return only_reads(deed_act(deed));
}

bool act_modifies(const struct history_act *act)
{
    return !only_reads(act) && !act_synchronises(act);
}

/* Keys have the numbers 0, 1, ... in the order in which the workload made them. */
struct acts_file *deed_file(const struct deed *deed)
{
    uint32_t key = deed_act(deed)->key;
    INVARIANT(key < deed->acts->run->scenario->keys);
    return &deed->acts->files[key];
}

bool is_answer(enum err err)
{
    return err >= ERR_NOENT && err <= ERR_TXTBSY && err != ERR_XATTR_NOSPC &&
           err != ERR_DIR_COLLISION && err != ERR_NOSYS && err != ERR_FBIG && err != ERR_XDEV;
}

/* --- from results to answers --- */

/* Names, and in a tree their inodes, without "." and "..". */
static void answer_entries(struct deed *deed)
{
    const struct fs_result *result = &deed->request.result;
    struct history *history = deed_history(deed);
    bool rules = deed->acts->rules;
    uint32_t count = 0, *values = allocated(malloc((2 * result->entry_count + 1) * sizeof *values));
    for (uint32_t i = 0; i < result->entry_count; i++) {
        const struct fs_entry *entry = &result->entries[i];
        if (entry->name.len <= 2 && memcmp(entry->name.data, "..", entry->name.len) == 0)
            continue;
        values[count++] =
            rules ? history_number(history, entry->attr.uid)
                  : history_value(history, (const char *)entry->name.data, entry->name.len);
        if (deed_is_tree(deed))
            values[count++] =
                history_number(history, (int64_t)acts_number(deed->acts, &entry->attr));
    }
    history_answer_list(history, deed->txn, deed->act, values, count);
    free(values);
}

static void answer_lines(struct deed *deed)
{
    struct bytes bytes = {deed->request.into, deed->request.result.length};
    uint32_t count;
    const uint32_t *values = list_values(deed_file(deed), deed_history(deed), bytes, &count);
    history_answer_list(deed_history(deed), deed->txn, deed->act, values, count);
}

static void answer_text(struct deed *deed)
{
    const struct fs_result *result = &deed->request.result;
    uint64_t length = acts_length(deed->acts, deed->number);
    uint32_t value = text_value(deed_history(deed), deed->request.into, result->length);
    if (result->length && result->length != length)
        value =
            text_value(deed_history(deed), deed->request.into, 1); /* "short": nobody wrote it */
    deed_act(deed)->value = value;
}

static void answer_attr(struct deed *deed)
{
    const struct fs_attr *attr = &deed->request.result.attr;
    deed_act(deed)->value = history_number(
        deed_history(deed), (int64_t)(deed_is_tree(deed) ? attr->nlink : attr->size));
}

static void named(struct deed *deed)
{
    acts_number(deed->acts, &deed->request.result.attr);
    if (deed->acts->named)
        deed->acts->named(deed, deed->request.result.attr.ino);
}

void deed_answer(struct deed *deed)
{
    const struct fs_result *result = &deed->request.result;
    struct history_act *act = deed_act(deed);
    switch (deed->request.op.code) {
    case FS_READ:
        if (deed->acts->run->scenario->workload == WORKLOAD_LIST)
            answer_lines(deed);
        else
            answer_text(deed);
        break;
    case FS_READDIR:
        answer_entries(deed);
        break;
    case FS_GETATTR:
        answer_attr(deed);
        break;
    case FS_LOOKUP:
        act->value =
            history_number(deed_history(deed), (int64_t)acts_number(deed->acts, &result->attr));
        named(deed);
        break;
    case FS_MKNOD:
    case FS_MKDIR:
    case FS_LINK:
        named(deed);
        break;
    default:
        break;
    }
    if (!deed_is_tree(deed) && !act_synchronises(act) && result->attr.size > deed_file(deed)->size)
        deed_file(deed)->size = result->attr.size;
}

bool deed_cut_short(struct deed *deed)
{
    const struct request *request = &deed->request;
    uint64_t most = LIST_MOST;
    if (request->op.code == FS_READDIR && !request->result.end)
        most = ENTRIES_MOST;
    else if (request->op.code != FS_READ || request->result.length < request->op.length ||
             deed->acts->run->scenario->workload != WORKLOAD_LIST)
        return false;
    INVARIANT(deed->want < most); /* a workload that makes that much asks for too much */
    deed->want *= 2;
    return true;
}

/* --- act by act --- */

static bool has_value(struct deed *deed)
{
    const struct history_act *act = deed_act(deed);
    if (act->code != ACT_WRITE || act->args[0] != VALUE_NONE)
        return true;
    run_continue(deed->acts->run, deed->txn);
    deed->filled = true;
    return act->args[0] != VALUE_NONE;
}

bool deed_next(struct deed *deed)
{
    uint32_t count = deed_history(deed)->txns[deed->txn].count;
    while (deed->act < count && !has_value(deed))
        deed->act++;
    if (deed->act < count)
        return true;
    deed->act = 0;
    return false;
}

enum err deed_take(struct deed *deed)
{
    enum err err = deed->request.err;
    bool more = err == OK && deed_cut_short(deed);
    if (err == OK && !more)
        deed_answer(deed);
    request_end(&deed->request);
    deed_drop_payload(deed);
    if (err == OK && !more) {
        deed->act++;
        deed->want = 0;
    }
    return err;
}

void deed_forget(struct deed *deed)
{
    struct history *history = deed_history(deed);
    const struct history_txn *txn = &history->txns[deed->txn];
    for (uint32_t i = 0; i < txn->count && deed->filled; i++)
        if (history->acts[txn->first + i].code == ACT_WRITE)
            history->acts[txn->first + i].args[0] = VALUE_NONE;
    deed->filled = false;
}

/* --- beginning and ending --- */

void deed_begin(struct deed *deed, uint32_t txn)
{
    deed->txn = txn;
    deed->act = 0;
    deed->want = 0;
}

void deed_free(struct deed *deed)
{
    request_abandon(&deed->request);
    deed_drop_payload(deed);
    free(deed->into);
}

void acts_begin(struct acts *acts, struct run *run, uint64_t pad)
{
    acts->run = run;
    acts->root = FS_ROOT_INO;
    acts->pad = pad;
    acts->rules = scenario_option_number(run->scenario, "rules", 0) > 0;
    acts->files = allocated(calloc(run->scenario->keys + 1, sizeof *acts->files));
}

void acts_end(struct acts *acts)
{
    for (uint32_t i = 0; acts->files && i <= acts->run->scenario->keys; i++)
        parsed_list_free(acts->files[i].list);
    free(acts->files);
    free(acts->inos);
}

/* Option forced: what happens to names in it has to be decided (docs/advanced/multi-site.md). */
static void force_names(struct request *request, uint64_t dir)
{
    request_end(request);
    request_begin(request);
    request->durable = true;
    request->op = (struct fs_op){.code = FS_SETXATTR,
                                 .cred.checked = true,
                                 .ino = dir,
                                 .name = bytes_from("user.pactfs.update"),
                                 .value = bytes_from("forced")};
}

bool acts_make_files(struct acts *acts, enum err (*carry_out)(void *ctx, struct request *request),
                     void *ctx)
{
    const struct scenario *s = acts->run->scenario;
    struct request request = {0};
    enum err err = OK;
    char name[16];
    for (uint32_t i = 0; i < s->keys && s->workload != WORKLOAD_TREE && !err; i++) {
        bool set = s->workload == WORKLOAD_SET;
        request_begin(&request);
        snprintf(name, sizeof name, "k%u", i);
        request.durable = i + 1 == s->keys;
        request.op = (struct fs_op){
            .code = set ? FS_MKDIR : FS_MKNOD,
            .cred = {.uid = acts->owner, .checked = true},
            .ino = acts->root,
            .new_ino = acts->new_ino(acts->ctx),
            .name = bytes_from(name),
            .mode = acts->rules ? 0777u
                    : set       ? 0755u
                                : FS_REG | 0644u,
        };
        err = carry_out(ctx, &request);
        if (err == ERR_TIMEOUT)
            break;
        acts->files[i].ino = request.result.attr.ino;
        if (set && !err && scenario_option_number(s, "forced", 0)) {
            force_names(&request, acts->files[i].ino);
            err = carry_out(ctx, &request);
        }
        request_end(&request);
    }
    request_abandon(&request);
    if (err)
        run_broken(acts->run, "start", "the files cannot be made: %s", err_name(err));
    return !err;
}
