/* SPDX-License-Identifier: MIT
 *
 * cursor.c: see cursor.h.
 */
#include "backup/cursor.h"

#include <errno.h>
#include <fcntl.h>
#include <stdlib.h>
#include <sys/stat.h>
#include <unistd.h>

#include "core/base/assert.h"

#define OPEN_FLAGS (O_RDONLY | O_DIRECTORY | O_NOFOLLOW | O_CLOEXEC) /* CU1 */

struct dir_step {
    const struct tree_node *node;
    dev_t device;
    ino_t inode;
};

/* Takes `fd`, unless the depth is 0. */
static void move_to(struct dir_cursor *cursor, uint32_t depth, int fd)
{
    if (cursor->depth)
        close(cursor->fd);
    cursor->depth = depth;
    cursor->fd = fd;
}

static int current(const struct dir_cursor *cursor)
{
    return cursor->depth ? cursor->fd : cursor->top;
}

/* CU2 */
static void ascend(struct dir_cursor *cursor)
{
    INVARIANT(cursor->depth > 1);
    const struct dir_step *above = &cursor->steps[cursor->depth - 2];
    const int fd = openat(cursor->fd, "..", OPEN_FLAGS);
    struct stat st;
    if (fd >= 0 && fstat(fd, &st) == 0 && st.st_dev == above->device && st.st_ino == above->inode) {
        move_to(cursor, cursor->depth - 1, fd);
        return;
    }
    if (fd >= 0)
        close(fd);
    move_to(cursor, 0, -1);
}

/* Into the next step's node. False with errno. */
static bool descend(struct dir_cursor *cursor)
{
    struct dir_step *step = &cursor->steps[cursor->depth];
    const int fd = openat(current(cursor), (const char *)step->node->name.data, OPEN_FLAGS);
    struct stat st;
    if (fd < 0)
        return false;
    if (fstat(fd, &st) != 0) {
        const int number = errno;
        close(fd);
        errno = number;
        return false;
    }
    step->device = st.st_dev;
    step->inode = st.st_ino;
    move_to(cursor, cursor->depth + 1, fd);
    return true;
}

/* The depth of the deepest directory that is, or is above, both `dir` and the cursor. */
static uint32_t shared_depth(const struct dir_cursor *cursor, const struct tree_node *dir)
{
    while (dir && dir->depth &&
           (dir->depth > cursor->depth || cursor->steps[dir->depth - 1].node != dir))
        dir = dir->dir;
    return dir ? dir->depth : 0;
}

int dir_cursor_open(struct dir_cursor *cursor, const struct tree_node *dir)
{
    const uint32_t depth = dir ? dir->depth : 0, shared = shared_depth(cursor, dir);
    if (cursor->depth - shared >= shared) /* the way from the top is no longer */
        move_to(cursor, 0, -1);
    while (cursor->depth > shared)
        ascend(cursor);
    if (depth > cursor->room) {
        cursor->room = 2 * depth;
        cursor->steps = allocated(realloc(cursor->steps, cursor->room * sizeof *cursor->steps));
    }
    for (; dir && dir->depth > cursor->depth; dir = dir->dir)
        cursor->steps[dir->depth - 1].node = dir;
    while (cursor->depth < depth)
        if (!descend(cursor))
            return -1;
    return current(cursor);
}

void dir_cursor_free(struct dir_cursor *cursor)
{
    const int number = errno;
    move_to(cursor, 0, -1);
    free(cursor->steps);
    *cursor = (struct dir_cursor){.top = cursor->top};
    errno = number;
}
