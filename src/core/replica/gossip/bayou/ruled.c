/* SPDX-License-Identifier: MIT
 *
 * ruled.c: updates that are rules (core/rule). Of others the author has said what they change; of
 * these, how that is found: from what is there when they take effect, on every replica alike. So a
 * rule is in one what Terry et al. (1995) call dependency check, update and merge procedure.
 *
 * A rule uses files of one directory, with the rights of whoever asked for it. What it does leaves
 * the traces of changes that have seen all that was there.
 */
#include <stdio.h>
#include <string.h>

#include "core/base/mark.h"
#include "core/fs/dir.h"
#include "core/fs/inode.h"
#include "core/replica/gossip/bayou/ruled.h"
#include "core/replica/reconcile/log.h"
#include "core/rule/request.h"

#define RULED_FORM 0x52u /* no form of a change */

bool rule_is_asked(const struct fs_op *op)
{
    return op->code == FS_SETXATTR && op->name.len == strlen(RULE_ATTRIBUTE) &&
           memcmp(op->name.data, RULE_ATTRIBUTE, op->name.len) == 0;
}

struct bytes ruled_encode(const struct apart_change *change, struct arena *arena)
{
    struct bytes plain = change_encode(change, arena);
    if (!rule_is_asked(&change->op))
        return plain;
    uint8_t *all = arena_alloc(arena, plain.len + 1);
    all[0] = RULED_FORM;
    memcpy(all + 1, plain.data, plain.len);
    return (struct bytes){all, plain.len + 1};
}

enum err ruled_decode(struct bytes bytes, struct arena *arena, struct apart_change *out)
{
    struct rule_request request;
    bool ruled = bytes.len && bytes.data[0] == RULED_FORM;
    enum err err = change_decode((struct bytes){bytes.data + ruled, bytes.len - ruled}, arena, out);
    if (err == OK && rule_is_asked(&out->op) != ruled)
        err = ERR_DECODE;
    return err == OK && ruled ? rule_unpack(out->op.value, &request) : err;
}

/* --- its files: for new ones there are the numbers from apart_change.spare on --- */

struct ruled {
    struct rule_files files; /* comes first */
    struct journal *j;
    const struct apart_change *change;
    struct apart apart;
    struct fs_result result;
    uint32_t made;
    uint64_t wrote; /* the file that it has written last, and its name; or 0 */
    struct bytes name;
};

/* In j->lab. */
static enum err act(struct ruled *u, struct fs_op *op)
{
    op->cred = u->change->op.cred;
    op->cred.checked = op->cred.cap_fsetid = false;
    op->now = MUTANT(rule_own_time) ? (int64_t)u->j->author : u->change->op.now;
    enum err err = fs_apply(&u->j->lab, u->j->options.volume, op, &u->result);
    if (err == OK)
        apart_note(&u->apart, u->change->when, op, &u->result);
    return err;
}

/* *ino 0: there is none. */
static enum err find(struct ruled *u, struct bytes name, uint64_t *ino, uint64_t *size)
{
    struct fs_op look = {.code = FS_LOOKUP, .ino = u->change->op.ino, .name = name};
    enum err err = act(u, &look);
    const struct fs_attr *attr = &u->result.attr;
    *ino = err == OK ? attr->ino : 0;
    *size = attr->size;
    if (err != OK)
        return err == ERR_NOENT ? OK : err;
    if ((attr->mode & FS_TYPE) != FS_REG)
        return (attr->mode & FS_TYPE) == FS_DIR ? ERR_ISDIR : ERR_INVAL;
    return attr->size > RULE_FILE_MAX ? ERR_FBIG : OK;
}

static enum err get_page(struct ruled *u, struct object_key block, uint32_t page,
                         const uint8_t **data)
{
    struct object_version version;
    enum err err = ws_get(&u->j->lab, block, &version);
    return err == OK ? ws_get_page(&u->j->lab, block, page, data) : err;
}

static enum err read_file(struct rule_files *files, struct bytes name, struct bytes *out)
{
    struct ruled *u = (struct ruled *)(void *)files;
    uint64_t ino, size;
    enum err err = find(u, name, &ino, &size);
    if (err != OK || !ino)
        return err;
    struct fs_op open = {.code = FS_OPEN, .ino = ino, .mask = 4};
    err = act(u, &open);
    uint8_t *all = arena_alloc(&u->j->lab.arena, size + 1);
    for (uint64_t at = 0; err == OK && at < size; at += PAGE_BYTES) {
        const uint8_t *data = NULL;
        uint64_t left = size - at;
        err = get_page(u, key_block(ino, at / BLOCK_SIZE), (uint32_t)(at % BLOCK_SIZE / PAGE_BYTES),
                       &data);
        if (err == OK)
            memcpy(all + at, data, left < PAGE_BYTES ? left : PAGE_BYTES);
    }
    *out = (struct bytes){all, size};
    return err;
}

static enum err write_file(struct rule_files *files, struct bytes name, struct bytes text,
                           bool known)
{
    struct ruled *u = (struct ruled *)(void *)files;
    const struct fs_op *asked = &u->change->op;
    uint64_t ino, size;
    enum err err = find(u, name, &ino, &size);
    struct fs_op open = {
        .code = FS_OPEN, .ino = ino, .mask = 2, .flags = size ? FS_OPEN_TRUNCATE : 0};
    struct fs_op make = {.code = FS_MKNOD,
                         .ino = asked->ino,
                         .name = name,
                         .mode = FS_REG | 0666,
                         .umask = asked->umask,
                         .new_ino = u->change->spare + u->made};
    if (MUTANT(rule_own_numbers))
        make.new_ino += (uint64_t)u->j->author << 20;
    if (err == OK && ino && !known && !MUTANT(rule_replaces_unseen))
        return ERR_EXIST;
    if (err == OK && !ino && u->made++ == RULE_MAKES_MAX)
        err = ERR_LIMIT;
    if (err == OK)
        err = act(u, ino ? &open : &make);
    u->wrote = err == OK ? u->result.attr.ino : 0;
    u->name = name;
    struct fs_op write = {.code = FS_WRITE, .ino = u->wrote, .value = text};
    return err == OK && text.len ? act(u, &write) : err;
}

static enum err remove_file(struct rule_files *files, struct bytes name)
{
    struct ruled *u = (struct ruled *)(void *)files;
    struct fs_op unlink = {.code = FS_UNLINK, .ino = u->change->op.ino, .name = name};
    return act(u, &unlink);
}

static enum err list_names(struct rule_files *files, struct bytes **out, uint32_t *count)
{
    struct ruled *u = (struct ruled *)(void *)files;
    struct fs_op open = {.code = FS_OPEN, .ino = u->change->op.ino, .mask = 4};
    struct fs_op list = {
        .code = FS_READDIR, .ino = u->change->op.ino, .length = RULE_NAMES_MAX + 3};
    enum err err = act(u, &open);
    if (err == OK)
        err = act(u, &list);
    if (err != OK)
        return err;
    const struct fs_result *found = &u->result;
    *out = ARENA_ARRAY(&u->j->lab.arena, struct bytes, found->entry_count + 1);
    for (uint32_t i = 0; i < found->entry_count; i++)
        if (!name_is_dot(found->entries[i].name) && !name_is_up(found->entries[i].name))
            (*out)[(*count)++] = found->entries[i].name;
    return *count > RULE_NAMES_MAX ? ERR_LIMIT : OK;
}

/* --- carrying it out --- */

/* A directory that was removed is there for a while on some replicas, and not on others. */
static enum err look_for_directory(struct ruled *u, struct rule_outcome *out)
{
    struct fs_op look = {.code = FS_GETATTR, .ino = u->change->op.ino};
    enum err err = act(u, &look);
    bool gone = err == ERR_STALE || err == ERR_NOENT;
    if (!gone && (err != OK || u->result.attr.nlink > 0))
        return err;
    snprintf(out->fault.text, sizeof out->fault.text, "the directory was removed");
    return ERR_NOENT;
}

/* In j->lab, which has nothing of it when it has failed. */
static enum err run(struct ruled *u, const struct rule_request *request, struct rule_outcome *out)
{
    struct workspace *lab = &u->j->lab;
    uint64_t mark = ws_mark(lab);
    *out = (struct rule_outcome){.failed = true};
    enum err err = look_for_directory(u, out);
    if (err != OK)
        return err == ERR_NOENT ? OK : err;
    err = rule_execute(request, &u->files, &lab->arena, out);
    if (err != OK || out->failed)
        ws_rollback(lab, mark);
    return err;
}

static struct ruled prepare(struct journal *j, const struct apart_change *change, struct stamp id)
{
    return (struct ruled){
        .files = {read_file, write_file, remove_file, list_names},
        .j = j,
        .change = change,
        .apart = {.ws = &j->lab, .volume = j->options.volume, .order = id.time, .cause = id}};
}

enum err ruled_try(struct journal *j, const struct apart_change *change, struct stamp id,
                   struct apart_outcome *out)
{
    struct ruled u = prepare(j, change, id);
    struct rule_request request;
    struct rule_outcome outcome;
    if (rule_unpack(change->op.value, &request) != OK)
        return ERR_CORRUPT;
    enum err err = run(&u, &request, &outcome);
    bool same = !outcome.failed && outcome.answer.len == request.told.len &&
                !memcmp(outcome.answer.data, request.told.data, request.told.len);
    if (!same && MUTANT(rule_loses_late))
        ws_rollback(&j->lab, 0);
    *out = (struct apart_outcome){.fate = outcome.failed ? APART_IMPOSSIBLE
                                          : same         ? APART_DONE
                                                         : APART_ANEW,
                                  .ino = u.wrote,
                                  .dir = change->op.ino,
                                  .name = u.name};
    return err;
}

struct asking {
    struct journal *j;
    const struct apart_change *change;
    const struct rule_request *request;
    struct rule_outcome *out;
};

static enum err ask(void *ctx)
{
    const struct asking *a = ctx;
    struct ruled u = prepare(a->j, a->change, a->change->when);
    return run(&u, a->request, a->out);
}

enum err ruled_ask(struct journal *j, struct workspace *ws, struct apart_change *change,
                   struct fs_result *result)
{
    struct rule_request request;
    struct rule_outcome outcome;
    if (rule_unpack(change->op.value, &request) != OK)
        return ERR_INVAL;
    struct asking asking = {j, change, &request, &outcome};
    enum err err = trial_execute(j, ws, &j->lab, ask, &asking);
    if (err != OK)
        return err;
    struct bytes text = outcome.failed ? bytes_from(outcome.fault.text) : outcome.answer;
    text.data = arena_copy(&ws->arena, text.data, text.len);
    *result = (struct fs_result){.value = text,
                                 .rule_failed = outcome.failed,
                                 .fault_line = outcome.failed ? outcome.fault.line : 0};
    request.told = text;
    if (!outcome.failed)
        change->op.value = rule_pack(&request, &ws->arena);
    return OK;
}
