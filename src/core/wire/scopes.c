/* SPDX-License-Identifier: MIT
 *
 * scopes.c: see scopes.h.
 */
#include "core/wire/scopes.h"

#include "core/base/assert.h"
#include "core/fs/dir.h"

enum { FLAG_READ_ONLY = 1, FLAG_ROOT_SQUASH = 2, FLAGS_KNOWN = 3 };

struct bytes scope_path_next(struct bytes *path)
{
    INVARIANT(path->len > 0);
    const uint8_t *slash = memchr(path->data, '/', path->len);
    const struct bytes name = {path->data, slash ? (size_t)(slash - path->data) : path->len};
    const size_t taken = name.len + (slash != NULL);
    *path = (struct bytes){path->data + taken, path->len - taken};
    return name;
}

bool scope_path_valid(struct bytes path)
{
    if (path.len > SCOPE_PATH_MAX || (path.len && path.data[path.len - 1] == '/'))
        return false;
    while (path.len) {
        const struct bytes name = scope_path_next(&path);
        if (name_valid(name) != OK || name_is_dot(name) || name_is_up(name))
            return false;
    }
    return true;
}

void scopes_add(struct text *list, const struct scope *scope)
{
    uint8_t head[3] = {0};
    struct cursor c = cursor_over(head, sizeof head);
    INVARIANT(scope_path_valid(scope->path)); /* SO1 */
    put_u8(&c, (uint8_t)((scope->read_only ? FLAG_READ_ONLY : 0) |
                         (scope->root_squash ? FLAG_ROOT_SQUASH : 0)));
    put_u16(&c, (uint16_t)scope->path.len);
    text_add_bytes(list, head, sizeof head);
    if (scope->path.len)
        text_add_bytes(list, scope->path.data, scope->path.len);
}

bool scopes_next(struct bytes *list, struct scope *out)
{
    if (!list->len)
        return false;
    struct cursor c = cursor_over(list->data, list->len);
    const uint8_t flags = get_u8(&c);
    const uint16_t len = get_u16(&c);
    const uint8_t *path = get_bytes(&c, len);
    if (c.bad || (flags & ~FLAGS_KNOWN)) /* an unknown flag may be a restriction */
        return false;
    *out = (struct scope){.path = {path, len},
                          .read_only = (flags & FLAG_READ_ONLY) != 0,
                          .root_squash = (flags & FLAG_ROOT_SQUASH) != 0};
    *list = (struct bytes){c.at, cursor_left(&c)};
    return true;
}

bool scopes_valid(struct bytes list)
{
    struct scope scope;
    for (uint32_t count = 1; scopes_next(&list, &scope); count++)
        if (count > SCOPES_MAX || !scope_path_valid(scope.path))
            return false;
    return list.len == 0;
}

bool scopes_unlimited(struct bytes list)
{
    for (struct scope scope; scopes_next(&list, &scope);)
        if (!scope.path.len && !scope.read_only && !scope.root_squash)
            return true;
    return false;
}

bool scopes_any_writable(struct bytes list)
{
    for (struct scope scope; scopes_next(&list, &scope);)
        if (!scope.read_only)
            return true;
    return false;
}

bool scopes_only_read_all(struct bytes list)
{
    if (scopes_any_writable(list))
        return false;
    for (struct scope scope; scopes_next(&list, &scope);)
        if (!scope.path.len && !scope.root_squash)
            return true;
    return false;
}
