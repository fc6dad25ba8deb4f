/* SPDX-License-Identifier: MIT
 *
 * sets.c: reads the sets of unsent changes, and names their files.
 */
#include <dirent.h>
#include <fcntl.h>
#include <inttypes.h>
#include <stdlib.h>
#include <unistd.h>

#include "admin/mounts.h"
#include "cli/paths_now.h"
#include "cli/unsent/unsent.h"
#include "core/base/assert.h"
#include "core/base/grow.h"
#include "core/base/same_bytes.h"
#include "core/client/transaction/edition_log.h"
#include "core/fs/dir.h"
#include "core/fs/inode.h"
#include "io/json.h"
#include "io/json_name.h"

#define DEPTH_MOST 64u /* of directories that only the changes name */

static const struct hash_shape by_ino = {sizeof(uint64_t), sizeof(struct set_inode)};

/* --- changes --- */

static bool is_plain_name(struct bytes name)
{
    return name.len && !name_is_dot(name) && !name_is_up(name) &&
           !memchr(name.data, '/', name.len) && !memchr(name.data, 0, name.len);
}

static void note_former_name(struct set *set, const struct set_change *lookup)
{
    if (!is_plain_name(lookup->op.name))
        return;
    hash_add(&set->inodes, by_ino, &lookup->op.ino, NULL);
    struct set_inode *inode = hash_add(&set->inodes, by_ino, &lookup->kept.change.subject, NULL);
    inode->former_parent = lookup->op.ino;
    inode->former_name = lookup->op.name;
}

static void add(struct set *set, const struct set_change *change)
{
    if (change->op.code == FS_LOOKUP) {
        note_former_name(set, change);
        return;
    }
    if (edition_log_is_mark(&change->op)) { /* the last one says why the file was not published */
        bool is_refusal = unsent_err_unpack(&change->kept.reason) != ERR_SNAPSHOT_GONE;
        for (uint32_t i = 0; is_refusal && i < set->count; i++)
            set->changes[i].kept.reason = change->kept.reason;
        return;
    }
    set->changes = grow(set->changes, set->count, &set->room, sizeof *set->changes);
    set->changes[set->count++] = *change;
}

static void add_entry(void *ctx, const struct kept_change *kept, struct bytes data)
{
    struct set_change change = {.kept = *kept};
    if (unsent_change_unpack(&kept->change, data, &change.op))
        add(ctx, &change);
}

/* A running mount still sends its other changes, or hands them to its hoard. */
static void add_refused_entry(void *ctx, const struct kept_change *kept, struct bytes data)
{
    if (kept_change_is_refused(kept))
        add_entry(ctx, kept, data);
}

/* Numbers begin anew after a reboot; times do not go back within a mount. */
static int by_time(const void *a, const void *b)
{
    const struct unsent_change *x = &((const struct set_change *)a)->kept.change;
    const struct unsent_change *y = &((const struct set_change *)b)->kept.change;
    if (x->now != y->now)
        return x->now < y->now ? -1 : 1;
    return x->sequence < y->sequence ? -1 : x->sequence > y->sequence;
}

uint64_t set_subject(const struct set_change *change)
{
    return change->kept.change.subject ? change->kept.change.subject : change->op.ino;
}

/* --- their files --- */

static void note_change(struct set *set, const struct set_change *change)
{
    const struct fs_op *op = &change->op;
    const uint64_t subject = set_subject(change);
    const bool second = op->code == FS_RENAME || op->code == FS_LINK;
    const struct bytes name = second ? op->name2 : op->name;
    hash_add(&set->inodes, by_ino, &op->ino, NULL);
    if (second)
        hash_add(&set->inodes, by_ino, &op->ino2, NULL);
    struct set_inode *inode = hash_add(&set->inodes, by_ino, &subject, NULL);
    if ((second || subject != op->ino) && is_plain_name(name)) {
        inode->parent = second ? op->ino2 : op->ino;
        inode->name = name;
        inode->named_by = change;
    }
    if (inode->changes++ == 0)
        inode->cause = unsent_err_unpack(&change->kept.reason);
    inode->created |= fs_makes_inode(op->code);
    inode->has_data |= op->code == FS_WRITE || op->code == FS_FALLOCATE ||
                       (op->set & FS_SET_SIZE) ||
                       (op->code == FS_MKNOD && (op->mode & FS_TYPE) == FS_REG);
    inode->bytes += op->code == FS_WRITE ? op->value.len : 0;
}

const struct set_inode *set_inode_of(const struct set *set, const struct set_change *change)
{
    const uint64_t subject = set_subject(change);
    const struct set_inode *inode = hash_find(&set->inodes, by_ino, &subject);
    INVARIANT(inode != NULL);
    return inode;
}

static void search(struct set *set)
{
    const struct set_inode *all = set->inodes.entries;
    set->found = json_array();
    for (uint32_t i = 0; i < set->inodes.count; i++)
        if (all[i].ino != FS_ROOT_INO && !all[i].created)
            json_array_append_new(set->found, json_pack("{s:I}", "ino", (json_int_t)all[i].ino));
    paths_now_find(set->mount, set->found);
    for (size_t i = 0; i < json_array_size(set->found); i++) {
        const json_t *one = json_array_get(set->found, i);
        const uint64_t ino = (uint64_t)json_get_integer(one, "ino");
        struct set_inode *inode = hash_find(&set->inodes, by_ino, &ino);
        INVARIANT(inode != NULL);
        inode->now = json_get_string(one, "now");
        inode->gone = json_is_null(json_object_get(one, "now"));
    }
}

static bool has_former_name(const struct set_inode *inode)
{
    const char *slash = strrchr(inode->now, '/');
    return same_bytes(bytes_from(slash ? slash + 1 : inode->now), inode->former_name);
}

/* Under another name, the volume's inode of that number may be another file. */
static void use_former_names(struct set *set)
{
    struct set_inode *all = set->inodes.entries;
    for (struct set_inode *inode = all; inode < all + set->inodes.count; inode++) {
        if (inode->parent || !inode->former_parent || (inode->now && has_former_name(inode)))
            continue;
        inode->gone |= inode->now != NULL;
        inode->now = NULL;
        inode->parent = inode->former_parent;
        inode->name = inode->former_name;
    }
}

void set_path(const struct set *set, uint64_t ino, char path[HOME_PATH_MAX])
{
    struct bytes names[DEPTH_MOST];
    uint32_t depth = 0;
    const struct set_inode *inode = hash_find(&set->inodes, by_ino, &ino);
    while (inode && inode->parent && depth < DEPTH_MOST) {
        names[depth++] = inode->name;
        ino = inode->parent;
        inode = hash_find(&set->inodes, by_ino, &ino);
    }
    if (inode && inode->now)
        snprintf(path, HOME_PATH_MAX, "%s", inode->now);
    else if (ino == FS_ROOT_INO)
        snprintf(path, HOME_PATH_MAX, "%s", depth ? "" : ".");
    else
        snprintf(path, HOME_PATH_MAX, "inode-%" PRIu64, ino);
    for (size_t len = strlen(path); depth > 0 && len + FS_NAME_MAX + 2 < HOME_PATH_MAX; depth--)
        len += (size_t)snprintf(path + len, HOME_PATH_MAX - len, "%s%.*s", len ? "/" : "",
                                (int)names[depth - 1].len, (const char *)names[depth - 1].data);
}

static bool is_locked(int fd)
{
    struct flock whole = {.l_type = F_WRLCK};
    return fcntl(fd, F_OFD_GETLK, &whole) == 0 && whole.l_type != F_UNLCK;
}

static enum set_state state_of(const struct unsent_name *name, int fd)
{
    if (!name->is_journal)
        return SET_KEPT;
    return is_locked(fd) ? SET_HELD : SET_PENDING;
}

struct set *set_read(const char *home, const struct unsent_name *name, int fd)
{
    size_t len = 0;
    uint8_t *bytes = unsent_file_read(fd, &len);
    struct bytes rest = {bytes, len};
    if (!bytes)
        return NULL;
    struct set *set = zalloc(sizeof *set);
    set->bytes = bytes;
    set->state = state_of(name, fd);
    if (name->is_journal)
        unsent_each(rest, set->state == SET_HELD ? add_refused_entry : add_entry, set);
    else
        for (struct set_change change; kept_change_next(&rest, &change.kept, &change.op);)
            add(set, &change);
    if (set->count == 0)
        return set;
    qsort(set->changes, set->count, sizeof *set->changes, by_time);
    for (uint32_t i = 0; i < set->count; i++)
        note_change(set, &set->changes[i]);
    const struct volume_id volume = unsent_file_volume(fd, name);
    mounts_dir_of(home, &volume, set->mount);
    if (set->mount[0])
        search(set);
    use_former_names(set);
    return set;
}

void set_free(struct set *set)
{
    if (!set)
        return;
    json_decref(set->found);
    hash_free(&set->inodes);
    free(set->changes);
    free(set->bytes);
    free(set);
}

/* --- the list --- */

static const char *cause_text(enum err cause)
{
    switch (cause) {
    case OK:
        return "not sent yet";
    case ERR_ABORTED:
        return "changed by another machine, or follows such a change";
    case ERR_LOCK_LOST:
        return "a lock was lost";
    case ERR_FORKED:
        return "based on changes that the volume has lost";
    case ERR_SNAPSHOT_GONE:
        return "open when its mount or the primary failed";
    case ERR_IO:
    case ERR_UNSURE:
    case ERR_MOVED:
        return "unconfirmed; the volume may have it";
    default:
        return err_text(cause);
    }
}

static json_t *files_of(const struct set *set)
{
    const struct set_inode *all = set->inodes.entries;
    json_t *files = json_array();
    char path[HOME_PATH_MAX];
    for (uint32_t i = 0; i < set->inodes.count; i++) {
        if (!all[i].changes)
            continue;
        set_path(set, all[i].ino, path);
        json_array_append_new(
            files, json_pack("{s:o, s:I, s:I, s:I, s:s}", "path", json_name(path), "inode",
                             (json_int_t)all[i].ino, "changes", (json_int_t)all[i].changes, "bytes",
                             (json_int_t)all[i].bytes, "cause", cause_text(all[i].cause)));
    }
    return files;
}

static bool has_sendable(const struct set *set)
{
    for (uint32_t i = 0; set->state == SET_PENDING && i < set->count; i++)
        if (!kept_change_is_refused(&set->changes[i].kept))
            return true;
    return false;
}

static void list_mark(int folder, const char *file, json_t *sets)
{
    struct unsaved_mark mark;
    if (!unsaved_mark_parse(file, &mark))
        return;
    int fd = openat(folder, file, O_RDONLY | O_NOFOLLOW | O_NONBLOCK | O_CLOEXEC);
    if (fd < 0)
        return;
    json_array_append_new(
        sets, json_pack("{s:s, s:s, s:s, s:s, s:s, s:b, s:[{s:o, s:I, s:i, s:i, s:s}]}", "id",
                        mark.id, "volume", mark.volume, "uuid", "", "name", file, "state",
                        is_locked(fd) ? "in-memory" : "lost", "sendable", 0, "files", "path",
                        json_name(mark.path), "inode", (json_int_t)mark.ino, "changes", 0, "bytes",
                        0, "cause", cause_text(ERR_FORKED)));
    close(fd);
}

static void list_one(const char *home, int folder, const char *file, json_t *sets)
{
    static const char *const states[] = {
        [SET_KEPT] = "kept", [SET_PENDING] = "pending", [SET_HELD] = "held"};
    struct unsent_name name;
    if (!unsent_name_parse(file, &name))
        return;
    int fd = openat(folder, file, O_RDONLY | O_NOFOLLOW | O_NONBLOCK | O_CLOEXEC);
    if (fd < 0)
        return;
    struct set *set = set_read(home, &name, fd);
    const struct volume_id volume =
        set && set->count ? unsent_file_volume(fd, &name) : (struct volume_id){0};
    close(fd);
    if (set && set->count)
        json_array_append_new(sets, json_pack("{s:s, s:s, s:s, s:s, s:s, s:b, s:o}", "id", name.id,
                                              "volume", name.volume, "uuid", volume.uuid, "name",
                                              file, "state", states[set->state], "sendable",
                                              has_sendable(set), "files", files_of(set)));
    set_free(set);
}

json_t *unsent_sets(const char *home)
{
    char path[HOME_PATH_MAX + 16];
    json_t *sets = json_array();
    snprintf(path, sizeof path, "%s/" UNSENT_FOLDER, home);
    DIR *dir = opendir(path);
    for (const struct dirent *one; dir && (one = readdir(dir));) {
        list_one(home, dirfd(dir), one->d_name, sets);
        list_mark(dirfd(dir), one->d_name, sets);
    }
    if (dir)
        closedir(dir);
    return sets;
}
