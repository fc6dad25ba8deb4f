/* SPDX-License-Identifier: MIT
 *
 * restore.c: see restore.h. Directories first; then files, in the order in which their data lies in
 * the backup, each with its other names; and at last what making them has changed in directories.
 */
#include "backup/restore.h"

#include <dirent.h>
#include <errno.h>
#include <fcntl.h>
#include <limits.h>
#include <stdio.h>
#include <stdlib.h>
#include <sys/stat.h>
#include <sys/xattr.h>
#include <unistd.h>

#include "backup/restore_data.h"
#include "core/base/assert.h"
#include "io/nofollow.h"
#include "io/os/process.h"

#define PERMISSIONS 07777u
#define SET_ID      06000u
#define DRAFT       RESTORE_PREFIX
#define ACL         "system.posix_acl_access"
#define ACL_OF_NEW  "system.posix_acl_default"

/* --- telling --- */

static void tell_name(struct restore *r, const struct tree_node *dir, const char *name,
                      const char *what)
{
    struct text path = {0};
    plan_add_path(&path, dir, name);
    r->troubles++;
    r->trouble(r->ctx, text_string(&path), what);
    text_free(&path);
}

static void tell(struct restore *r, const struct tree_node *node, const char *what)
{
    tell_name(r, node->dir, (const char *)node->name.data, what);
}

static void tell_step(struct restore *r, const struct plan_step *step, const char *what)
{
    tell_name(r, step->dir, step->name, what);
}

/* Returns errno's error. */
static enum err tell_errno(struct restore *r, const struct plan_step *step)
{
    const int number = errno;
    tell_step(r, step,
              number == EEXIST ? "it is there already, and was left alone" : strerror(number));
    return err_from_errno(number);
}

static void tell_torn(void *ctx, struct tree_node *node)
{
    if (!node->left_out)
        tell(ctx, node,
             bt_is_dir(node) ? "the backup does not have all that was in it"
                             : "it could not be read completely when the backup was made");
}

/* --- where --- */

static const char *name_of(const struct tree_node *node)
{
    return (const char *)node->name.data;
}

/* The directory's descriptor, valid until the next call; -1 with errno. No link is followed
 * (RS1). */
static int open_dir(struct restore *r, const struct tree_node *dir)
{
    return dir_cursor_open(&r->cursor, dir);
}

/* The directory that it belongs into; -1: that is not there, which has been told (RS2). */
static int open_parent(struct restore *r, const struct plan_step *step)
{
    if (step->dir && step->dir->left_out)
        return -1;
    int dir = open_dir(r, step->dir);
    if (dir < 0)
        tell_errno(r, step);
    return dir;
}

/* --- owners, modes, times, attributes --- */

/* Did the call fail for another reason than a missing privilege or feature? */
static bool is_of_disk(void)
{
    return errno == ENOSPC || errno == EDQUOT || errno == EIO || errno == E2BIG || errno == ERANGE;
}

static void lose_attribute(struct restore *r, const struct tree_node *node)
{
    r->attributes++;
    if (is_of_disk())
        tell(r, node, "the file system has no space for one of its extended attributes");
}

static void lose_owner(struct restore *r, const struct tree_node *node)
{
    if (is_of_disk())
        tell(r, node, strerror(errno));
    else
        r->strangers++;
}

static void set_attributes(struct restore *r, const struct tree_node *node, int fd, bool of_users)
{
    for (uint32_t i = 0; i < node->item.attribute_count; i++) {
        const struct backup_attribute *one = &node->item.attributes[i];
        const char *name = (const char *)one->name.data;
        if ((strncmp(name, "user.", 5) == 0) == of_users &&
            fsetxattr(fd, name, one->value.data, one->value.len, 0) != 0)
            lose_attribute(r, node);
    }
}

static void note_acl(struct restore *r, int dir)
{
    r->handed_on |= fgetxattr(dir, ACL_OF_NEW, NULL, 0) > 0;
}

/* What was made in a directory that hands on an ACL. Its own comes after its mode. */
static void forget_acl(const struct restore *r, int fd)
{
    if (!r->handed_on)
        return;
    fremovexattr(fd, ACL);
    fremovexattr(fd, ACL_OF_NEW);
}

/* Writing attributes of users needs the right to write, which the mode may take away; owners take
 * set-id bits and capabilities away, which come last. */
static void finish(struct restore *r, const struct tree_node *node, int fd)
{
    struct timespec times[2];
    const struct fs_attr *attr = &node->item.attr;
    uint32_t mode = attr->mode & PERMISSIONS;
    set_attributes(r, node, fd, true);
    if (fchown(fd, attr->uid, attr->gid) != 0) {
        lose_owner(r, node);
        if (!bt_is_dir(node))
            mode &= ~SET_ID; /* others would become who restores it */
    }
    forget_acl(r, fd);
    if (fchmod(fd, mode) != 0)
        tell(r, node, strerror(errno));
    set_attributes(r, node, fd, false);
    plan_times(node, times);
    if (futimens(fd, times) != 0)
        tell(r, node, strerror(errno));
}

/* The same of what cannot be opened. */
static void finish_name(struct restore *r, const struct tree_node *node, int dir, const char *name)
{
    struct timespec times[2];
    char path[64 + FS_NAME_MAX];
    const struct fs_attr *attr = &node->item.attr;
    bool link = (attr->mode & S_IFMT) == S_IFLNK;
    snprintf(path, sizeof path, "/proc/self/fd/%d/%s", dir, name);
    if (fchownat(dir, name, attr->uid, attr->gid, AT_SYMLINK_NOFOLLOW) != 0)
        lose_owner(r, node);
    if (!link && r->handed_on)
        lremovexattr(path, ACL);
    if (!link && fchmodat(dir, name, attr->mode & PERMISSIONS, AT_SYMLINK_NOFOLLOW) != 0)
        tell(r, node, strerror(errno));
    for (uint32_t i = 0; i < node->item.attribute_count; i++) {
        const struct backup_attribute *one = &node->item.attributes[i];
        if (lsetxattr(path, (const char *)one->name.data, one->value.data, one->value.len, 0) != 0)
            lose_attribute(r, node);
    }
    plan_times(node, times);
    if (utimensat(dir, name, times, AT_SYMLINK_NOFOLLOW) != 0)
        tell(r, node, strerror(errno));
}

/* --- directories --- */

/* RS3: a process that was killed has left its draft. */
static void remove_drafts(const struct restore *r, int fd)
{
    int copy = openat(fd, ".", O_RDONLY | O_DIRECTORY | O_CLOEXEC);
    DIR *folder = copy >= 0 ? fdopendir(copy) : NULL;
    for (const struct dirent *entry; folder && (entry = readdir(folder));) {
        char *end = NULL;
        bool ours = strncmp(entry->d_name, DRAFT, strlen(DRAFT)) == 0;
        long pid = ours ? strtol(entry->d_name + strlen(DRAFT), &end, 10) : 0;
        if (restore_journal_is_stale_part(&r->plan.journal, entry->d_name) ||
            (pid > 0 && pid <= INT32_MAX && !*end &&
             (pid == getpid() || process_has_exited((pid_t)pid))))
            unlinkat(fd, entry->d_name, 0);
    }
    if (folder)
        closedir(folder);
}

/* One that was there. It gets its own mode at the end. */
static bool use_dir(struct restore *r, const struct plan_step *step)
{
    struct stat st;
    const int fd = open_dir(r, step->node);
    if (fd < 0 || (step->needs_unlock &&
                   (fstat(fd, &st) != 0 || fchmod(fd, (st.st_mode & PERMISSIONS) | S_IRWXU) != 0)))
        return false;
    if (r->replace || r->resumes)
        remove_drafts(r, fd);
    note_acl(r, fd);
    return true;
}

/* So the next run can tell it from the directories that keep their own metadata. */
static void note_dir(struct restore *r, const struct plan_step *step)
{
    if (step->gets_metadata && !r->plan.journal.began_empty)
        restore_journal_note(&r->plan.journal,
                             &(struct receipt){.kind = RECEIPT_DIRECTORY, .key = step->key});
}

static void make_dir(struct restore *r, const struct plan_step *step)
{
    const int dir = step->fate < FATE_KEEP ? open_parent(r, step) : -1;
    step->node->left_out = true;
    if (step->fate == FATE_KEEP || step->fate == FATE_BLOCKED)
        tell_step(r, step, step->obstacle);
    if (dir < 0)
        return;
    if (step->fate == FATE_MERGE ? use_dir(r, step)
                                 : (step->fate == FATE_ADD || unlinkat(dir, step->name, 0) == 0) &&
                                       mkdirat(dir, step->name, 0700) == 0)
        step->node->left_out = false;
    else
        r->full |= tell_errno(r, step) == ERR_NOSPC;
    if (step->node->torn)
        tell_torn(r, step->node);
}

/* --- files --- */

/* Closes the file. CORRUPT: the backup lacks some of it. FAILED: the backup cannot be read any
 * further (OF1, or a pipe has ended). Other errors are those of the disk. */
static enum err fill_file(struct restore *r, struct filling *f)
{
    const bool whole = filling_run(f);
    if (whole)
        finish(r, f->node, f->fd);
    if (close(f->fd) != 0 && !f->number)
        f->number = errno;
    if (offsite_failure(r->chain->offsite) ||
        (!whole && !f->number && r->piped && archive_is_cut_off(r->chain->archives[0])))
        return ERR_FAILED;
    if (f->number)
        tell(r, f->node, strerror(f->number));
    else if (!whole)
        tell(r, f->node, "the backup does not have all of its data, or it is damaged there");
    return f->number ? err_from_errno(f->number) : whole ? OK : ERR_CORRUPT;
}

/* Anything but a regular file. False with errno. */
static bool make_special(const struct tree_node *node, int dir, const char *name)
{
    const struct fs_attr *attr = &node->item.attr;
    if (S_ISLNK(attr->mode))
        return symlinkat((const char *)node->item.target.data, dir, name) == 0;
    return mknodat(dir, name, (attr->mode & S_IFMT) | 0600, attr->rdev) == 0;
}

static bool exists(int dir, const char *name)
{
    struct stat st;
    return fstatat(dir, name, &st, AT_SYMLINK_NOFOLLOW) == 0;
}

/* The draft has this name from now on. False with errno: it is still the draft. */
static bool take_place(int dir, const char *draft, const char *name, bool replaces)
{
    bool good = renameat2(dir, draft, dir, name, replaces ? 0 : RENAME_NOREPLACE) == 0;
    if (!good && errno == EINVAL) { /* NFS has no such flag */
        bool taken = exists(dir, name);
        errno = EEXIST;
        good = !taken && renameat(dir, draft, dir, name) == 0;
    }
    if (!good && errno == EISDIR && replaces) /* PL2 */
        good = unlinkat(dir, name, AT_REMOVEDIR) == 0 && renameat(dir, draft, dir, name) == 0;
    if (good && replaces)
        unlinkat(dir, draft, 0); /* two names of one file both stay */
    return good;
}

/* RS4: the journal knows a file before it has its name. False with errno. */
static bool name_draft(struct restore *r, const struct plan_step *step, const char *draft,
                       struct receipt record)
{
    struct restore_journal *journal = &r->plan.journal;
    const int dir = open_dir(r, step->dir);
    struct stat st;
    record.key = step->key;
    record.ctime = 0;
    if (journal->exists && fstatat(dir, draft, &st, AT_SYMLINK_NOFOLLOW) == 0) {
        record.metadata = restore_journal_metadata(dir, draft, &st);
        if (!restore_journal_note(journal, &record) && err_from_errno(errno) == ERR_NOSPC)
            return false;
    }
    if (!take_place(dir, draft, step->name, r->replace || step->fate != FATE_ADD))
        return false;
    if (journal->exists && fstatat(dir, step->name, &st, AT_SYMLINK_NOFOLLOW) == 0) {
        record.ctime = restore_journal_ctime(&st);
        restore_journal_note(journal, &record);
    }
    return true;
}

static bool backup_has(const struct tree *tree, const struct tree_node *dir, const char *name)
{
    for (uint32_t i = 0; i < tree->dir_count; i++)
        if (tree->dirs[i]->dir == dir && strcmp(name_of(tree->dirs[i]), name) == 0)
            return true;
    for (uint32_t i = 0; i < tree->file_count; i++)
        if (tree->files[i]->dir == dir && strcmp(name_of(tree->files[i]), name) == 0)
            return true;
    for (uint32_t i = 0; i < tree->link_count; i++)
        if (tree->links[i].dir == dir && strcmp((const char *)tree->links[i].name.data, name) == 0)
            return true;
    return false;
}

/* RS3 */
static void salvage(const struct restore *r, const struct plan_step *step, int dir,
                    const char *draft)
{
    char name[FS_NAME_MAX + 1];
    snprintf(name, sizeof name, "%.247s.damaged", step->name);
    for (unsigned number = 2; backup_has(&r->chain->tree, step->dir, name); number++)
        snprintf(name, sizeof name, "%.236s.damaged.%u", step->name, number);
    take_place(dir, draft, name, false);
}

static bool ends_restore(enum err err)
{
    return err == ERR_NOSPC || err == ERR_FAILED;
}

static bool has_parts(const struct restore *r, const struct tree_node *node)
{
    return r->plan.journal.exists && S_ISREG(node->item.attr.mode) &&
           node->item.attr.size > RESTORE_PART;
}

/* Creates the inode, and sets *out for the journal. As fill_file. */
static enum err write_draft(struct restore *r, const struct plan_step *step, int dir,
                            const char *draft, struct receipt *out)
{
    const uint64_t troubles = r->troubles, strangers = r->strangers, attributes = r->attributes;
    const bool regular = S_ISREG(step->node->item.attr.mode);
    struct filling f = {.restore = r, .node = step->node};
    enum err err = OK;
    if (has_parts(r, step->node) ? !filling_resume(&f, dir, draft, step->key)
        : regular                ? !filling_create(&f, dir, draft)
                                 : !make_special(step->node, dir, draft))
        return tell_errno(r, step);
    if (regular)
        err = fill_file(r, &f);
    else
        finish_name(r, step->node, dir, draft);
    if (!regular && step->node->torn)
        tell_step(r, step, step->obstacle);
    *out = (struct receipt){
        .kind = RECEIPT_FILE,
        /* The next run tries again what has failed. */
        .version = r->troubles == troubles ? restore_journal_version(r->chain, step->node) : 0,
        .contents = f.contents,
        .owners_lost = (uint32_t)(r->strangers - strangers),
        .attributes_lost = (uint32_t)(r->attributes - attributes)};
    return err;
}

/* Failures are told. */
static enum err restore_file(struct restore *r, const struct plan_step *step, int dir,
                             struct receipt *out)
{
    char part[RESTORE_JOURNAL_NAME_MAX];
    const char *draft = has_parts(r, step->node) ? part : r->draft;
    const uint64_t bytes = r->bytes;
    restore_journal_part_name(&r->plan.journal, step->key, part);
    enum err err = write_draft(r, step, dir, draft, out);
    if (err == OK && !name_draft(r, step, draft, *out))
        err = tell_errno(r, step);
    else if (err == ERR_CORRUPT && r->bytes > bytes && !exists(dir, step->name))
        salvage(r, step, dir, draft);
    if (err != OK && !(draft == part && ends_restore(err)))
        unlinkat(dir, draft, 0);
    return err;
}

/* Another name of the file that `first` names. Failures are told. */
static enum err restore_link(struct restore *r, const struct plan_step *step,
                             const struct plan_step *first, const struct receipt *record)
{
    const int from = dup(open_dir(r, first->dir)), to = open_dir(r, step->dir);
    enum err err = OK;
    if (linkat(from, first->name, to, r->draft, 0) != 0 ||
        !name_draft(r, step, r->draft, *record)) {
        err = tell_errno(r, step);
        unlinkat(to, r->draft, 0);
    }
    if (from >= 0)
        close(from);
    return err;
}

static uint64_t data_bytes(const struct tree_node *node)
{
    struct spans spans = {0};
    uint64_t total = 0;
    if (S_ISREG(node->item.attr.mode))
        bt_spans(node, &spans);
    for (uint32_t i = 0; i < spans.count; i++)
        total += spans.list[i].to - spans.list[i].from;
    spans_free(&spans);
    return total;
}

/* Counts the file if one of its names has arrived, and returns that; or NULL. */
static const struct plan_step *find_arrived(struct restore *r, const struct plan_step *names,
                                            uint32_t count, struct receipt *out)
{
    for (const struct plan_step *step = names; step < names + count; step++) {
        if (step->fate != FATE_ARRIVED)
            continue;
        const uint64_t bytes = data_bytes(step->node);
        *out = *receipts_find(&r->plan.journal.earlier, step->key);
        r->resumed_files++;
        r->resumed_bytes += bytes;
        r->bytes += bytes;
        r->strangers += out->owners_lost;
        r->attributes += out->attributes_lost;
        return step;
    }
    return NULL;
}

/* All names of one inode. The first that is to be written gets the data, which can be read only
 * once. Returns only an error that ends the restore. */
static enum err restore_names(struct restore *r, const struct plan_step *names, uint32_t count)
{
    struct receipt record = {0};
    const struct plan_step *first = find_arrived(r, names, count, &record);
    bool is_read = false;
    enum err err = OK;
    for (const struct plan_step *step = names; step < names + count && !ends_restore(err); step++) {
        const int dir = plan_writes(step) ? open_parent(r, step) : -1;
        if (step->fate == FATE_KEEP || step->fate == FATE_BLOCKED)
            tell_step(r, step, step->obstacle);
        if (dir < 0)
            continue;
        if (first)
            err = restore_link(r, step, first, &record);
        else if (is_read)
            tell_step(r, step, "its other name was not restored");
        else if ((err = restore_file(r, step, dir, &record)) == OK)
            first = step;
        is_read = true;
    }
    names->node->left_out = !first || names->fate >= FATE_KEEP;
    r->files += first != NULL;
    return ends_restore(err) ? err : OK;
}

/* --- the whole tree --- */

static enum err restore_files(struct restore *r)
{
    const struct plan_step *files = r->plan.files;
    enum err err = OK;
    for (uint32_t i = 0, end = 0; i < r->plan.file_count && err == OK; i = end) {
        while (end < r->plan.file_count && files[end].node == files[i].node)
            end++;
        err = restore_names(r, files + i, end - i);
        r->progress(r->ctx, r);
    }
    return err == OK && r->full ? ERR_NOSPC : err;
}

/* The destination itself comes first, because it may have to be unlocked for the journal. */
static void make_dirs(struct restore *r)
{
    struct restore_plan *plan = &r->plan;
    const bool has_root = plan->dir_count && !plan->dirs[0].name[0];
    if (has_root)
        make_dir(r, &plan->dirs[0]);
    else if (r->replace || r->resumes)
        remove_drafts(r, r->top);
    if (!r->never_resumed)
        restore_journal_create(&plan->journal, r->top);
    for (uint32_t i = 0; i < plan->dir_count; i++) {
        note_dir(r, &plan->dirs[i]);
        if (plan->dirs[i].name[0])
            make_dir(r, &plan->dirs[i]);
    }
}

/* The destination itself, or all others. */
static void finish_dirs(struct restore *r, bool root)
{
    for (uint32_t i = r->plan.dir_count; i-- > 0;) {
        const struct plan_step *step = &r->plan.dirs[i];
        if (root != !step->name[0] || !step->gets_metadata || step->node->left_out)
            continue;
        const int dir = open_dir(r, step->node);
        if (dir >= 0)
            finish(r, step->node, dir);
    }
}

static enum err say_unwritten(const struct restore *r, enum err err, struct store_error *error)
{
    return err_say(error, err,
                   "%.300s could not be written: %s. The restore is incomplete; make space there "
                   "and run the command again%s.",
                   r->dir, target_err_text(err),
                   r->plan.journal.exists || r->replace ? "" : " with --overwrite");
}

static enum err restore_all(struct restore *r, struct store_error *error)
{
    struct restore_journal *journal = &r->plan.journal;
    make_dirs(r);
    enum err err = restore_files(r);
    if (err == ERR_FAILED && r->piped)
        err_say(error, err, "the backup is truncated. To finish the restore, repeat the command.");
    else if (err != OK)
        say_unwritten(r, err, error);
    else
        err = restore_finish_pipe(r, error);
    const bool is_over = err == OK || err == ERR_USAGE;
    /* Until the next run, the directories of a new tree stay closed to others. */
    if (!is_over && journal->exists && journal->began_empty)
        return err;
    finish_dirs(r, false);
    if (is_over && syncfs(r->top) != 0)
        err = say_unwritten(r, err_from_errno(errno), error);
    else if (is_over)
        restore_journal_remove(journal, r->top);
    finish_dirs(r, true);
    return err;
}

static enum err say_unusable(const struct restore *r, struct store_error *error)
{
    const int number = errno;
    return err_say(error, err_from_errno(number), "%.300s cannot be %s: %s.", r->dir,
                   number == ENOENT ? "made" : "used", open_error(number));
}

static enum err make_plan(const struct restore *r, int top, bool writes, struct restore_plan *out,
                          struct store_error *error)
{
    const struct plan_request request = {.chain = r->chain,
                                         .goal = r->goal ? r->goal : r->chain,
                                         .top = top,
                                         .overwrite = r->replace,
                                         .writes = writes};
    if (plan_make(&request, out))
        return OK;
    plan_free(out);
    return err_say(error, ERR_LOCKED, "another process is restoring into %.300s; wait for it.",
                   r->dir);
}

static enum err follow_plan(struct restore *r, struct store_error *error)
{
    r->resumes = r->plan.journal.exists;
    r->cursor = (struct dir_cursor){.top = r->top};
    note_acl(r, r->top);
    enum err err = restore_all(r, error);
    if (err == OK && r->plan.strays)
        tell_name(r, NULL, "", RESTORE_STRAYS);
    dir_cursor_free(&r->cursor);
    if (syncfs(r->top) != 0 && err == OK)
        err = say_unwritten(r, err_from_errno(errno), error);
    plan_free(&r->plan);
    return err;
}

enum err restore_run(struct restore *r, struct store_error *error)
{
    bool made;
    snprintf(r->draft, sizeof r->draft, DRAFT "%d", (int)getpid());
    r->top = open_named_directory(r->dir, &made);
    if (r->top < 0)
        return say_unusable(r, error);
    enum err err = make_plan(r, r->top, true, &r->plan, error);
    if (err == OK)
        err = follow_plan(r, error);
    close(r->top);
    return err;
}

/* --- for replay.c --- */

enum err restore_finish_pipe(struct restore *r, struct store_error *error)
{
    return r->piped ? chain_finish_pipe(r->chain, tell_torn, r, error) : OK;
}

void restore_tell(struct restore *r, const struct tree_node *node, const char *what)
{
    tell(r, node, what);
}

enum err restore_inode(struct restore *r, struct tree_node *node, int dir, const char *name)
{
    struct filling f = {.restore = r, .node = node};
    if (S_ISREG(node->item.attr.mode))
        return filling_create(&f, dir, name) ? fill_file(r, &f) : err_from_errno(errno);
    if (!make_special(node, dir, name))
        return err_from_errno(errno);
    finish_name(r, node, dir, name);
    return OK;
}

void restore_metadata(struct restore *r, const struct tree_node *node, int fd)
{
    finish(r, node, fd);
}

void restore_metadata_at(struct restore *r, const struct tree_node *node, int dir, const char *name)
{
    finish_name(r, node, dir, name);
}

/* --- looking only --- */

uint64_t restore_total(const struct tree *tree)
{
    uint64_t total = 0;
    for (uint32_t i = 0; i < tree->file_count; i++)
        total += data_bytes(tree->files[i]);
    return total;
}

bool restore_is_into_empty(struct restore *r)
{
    int top = open(r->dir, O_RDONLY | O_DIRECTORY | O_CLOEXEC);
    if (top < 0)
        return false;
    bool empty =
        plan_is_empty(top) || restore_journal_began_empty(top, r->goal ? r->goal : r->chain);
    close(top);
    return empty;
}

/* False with errno. */
static bool can_be_made(const char *path)
{
    char name[NAME_MAX + 1];
    const int above = open_named_parent(path, name);
    if (above < 0)
        return false;
    const bool is_dangling = exists(above, name);
    const bool can = !is_dangling && faccessat(above, ".", W_OK | X_OK, AT_EACCESS) == 0;
    const int number = is_dangling ? ENOTDIR : errno;
    close(above);
    errno = number;
    return can;
}

enum err restore_preview(const struct restore *r, bool is_new, struct restore_plan *out,
                         struct store_error *error)
{
    const int top = is_new ? -1 : open_named(r->dir, O_RDONLY | O_DIRECTORY, 0);
    if (top < 0 && !is_new && (errno != ENOENT || !can_be_made(r->dir)))
        return say_unusable(r, error);
    const enum err err = make_plan(r, top, false, out, error);
    if (top >= 0)
        close(top);
    return err;
}
