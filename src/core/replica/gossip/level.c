/* SPDX-License-Identifier: MIT
 *
 * level.c: changes that have to be decided before they are made (LZ8). Somebody asks for that by an
 * attribute of a directory; then it holds for all that makes, moves or removes a name in it. Or a
 * program asks for it with a single change of that kind.
 */
#include <stdlib.h>
#include <string.h>

#include "core/fs/inode.h"
#include "core/replica/gossip/bayou/ruled.h"
#include "core/replica/gossip/private.h"

#define LEVEL_NAME "user.pactfs.update"

static const char *const levels[] = {
    [LEVEL_CAUSAL] = "causal", [LEVEL_FORCED] = "forced", [LEVEL_IMMEDIATE] = "immediate"};
#define LEVELS (sizeof levels / sizeof *levels)

/* LEVELS: it is none. */
static unsigned find_level(struct bytes value)
{
    unsigned i = 0;
    while (i < LEVELS &&
           (value.len != strlen(levels[i]) || memcmp(value.data, levels[i], value.len)))
        i++;
    return i;
}

bool level_is_unknown(const struct fs_op *op)
{
    return op->code == FS_SETXATTR && op->name.len == strlen(LEVEL_NAME) &&
           memcmp(op->name.data, LEVEL_NAME, op->name.len) == 0 && find_level(op->value) == LEVELS;
}

static enum err level_in(struct journal *j, struct workspace *ws, uint64_t dir,
                         enum journal_level *out)
{
    const struct fs_op ask = {
        .code = FS_GETXATTR, .cred.checked = true, .ino = dir, .name = bytes_from(LEVEL_NAME)};
    struct object_version version;
    struct fs_result result = {0};
    struct inode inode;
    enum err err = ws_get(ws, key_inode(dir), &version);
    if (err != OK || !version.present ||
        inode_decode(&ws->arena, dir, version.value, &inode) != OK || !inode.xattr_bytes)
        return err;
    err = fs_apply(ws, j->options.volume, &ask, &result);
    unsigned level = err == OK ? find_level(result.value) : LEVELS;
    if (level < LEVELS && level > *out)
        *out = (enum journal_level)level;
    return err == ERR_NEED ? err : OK;
}

static bool changes_names(enum fs_code code)
{
    return code == FS_MKNOD || code == FS_MKDIR || code == FS_SYMLINK || code == FS_LINK ||
           code == FS_UNLINK || code == FS_RMDIR || code == FS_RENAME;
}

void level_take(struct journal *j, struct fs_op *op)
{
    uint32_t asked = op->flags & (FS_NAME_FORCED | FS_NAME_IMMEDIATE);
    if (!asked || !changes_names(op->code))
        return;
    op->flags &= ~asked;
    j->turn.asked = asked & FS_NAME_IMMEDIATE ? LEVEL_IMMEDIATE : LEVEL_FORCED;
}

enum err level_of(struct journal *j, struct workspace *ws, const struct fs_op *op,
                  enum journal_level *out)
{
    enum err err = OK;
    *out = j->turn.asked;
    switch (op->code) {
    case FS_MKNOD:
    case FS_MKDIR:
    case FS_SYMLINK:
    case FS_UNLINK:
    case FS_RMDIR:
        err = level_in(j, ws, op->ino, out);
        break;
    case FS_RENAME:
        err = level_in(j, ws, op->ino, out);
        if (err == OK)
            err = level_in(j, ws, op->ino2, out);
        break;
    case FS_LINK:
        err = level_in(j, ws, op->ino2, out);
        break;
    case FS_SETXATTR:
        if (rule_is_asked(op))
            err = level_in(j, ws, op->ino, out);
        break;
    default:
        break;
    }
    if (j->options.commits && *out == LEVEL_IMMEDIATE)
        *out = LEVEL_FORCED; /* a decision has its place among all others there */
    return err;
}

/* --- whose turn it is --- */

void journal_turn(struct journal *j, enum journal_level level, uint64_t time)
{
    free((void *)(uintptr_t)j->turn.value.data);
    j->turn.value = (struct bytes){NULL, 0};
    j->turn.level = level;
    j->turn.time = time;
}

struct bytes journal_proposal(const struct journal *j)
{
    return j->turn.value;
}

enum journal_level journal_waits(const struct journal *j)
{
    return j->turn.waits;
}

/* An immediate one has its time already: nothing later may be here. */
bool level_has_turn(const struct journal *j, enum journal_level level)
{
    return j->turn.level >= level && !j->turn.value.len &&
           (level < LEVEL_IMMEDIATE || j->plan.time < j->turn.time);
}

enum err level_wait(struct journal *j, enum journal_level level, struct bytes made)
{
    j->turn.waits = level;
    if (!made.len)
        return ERR_BUSY;
    uint8_t *copy = allocated(malloc(made.len));
    memcpy(copy, made.data, made.len);
    j->turn.value = (struct bytes){copy, made.len};
    return ERR_BUSY;
}

/* --- decisions --- */

struct bytes journal_order(const struct journal *j, struct arena *arena)
{
    uint64_t time = j->state.time < j->least ? j->least : j->state.time;
    struct update update = {.id = {time + 1, DECISION_AUTHOR}, .past = j->state.past};
    return update_pack(&update, arena);
}

uint64_t journal_decided(const struct journal *j)
{
    return j->state.decided;
}

void journal_stop_before(struct journal *j, uint64_t time)
{
    j->least = j->least < time ? time : j->least;
}

void journal_take_before(struct journal *j, uint64_t time)
{
    j->most = time;
}

uint32_t journal_author(const struct journal *j)
{
    return j->author;
}
