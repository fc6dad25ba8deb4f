/* SPDX-License-Identifier: MIT
 *
 * taken.c: see taken.h.
 */
#include "core/lock/taken.h"

void taken_put(struct cursor *list, const struct taken_lock *lock)
{
    put_u64(list, lock->ino);
    put_u64(list, lock->owner);
    put_u8(list, lock->every_owner);
}

bool taken_next(struct bytes *rest, struct taken_lock *out)
{
    if (rest->len < TAKEN_BYTES)
        return false;
    struct cursor cur = cursor_over(rest->data, rest->len);
    out->ino = get_u64(&cur);
    out->owner = get_u64(&cur);
    out->every_owner = get_u8(&cur) != 0;
    *rest = (struct bytes){cur.at, cursor_left(&cur)};
    return true;
}

bool taken_has(struct bytes list, const struct taken_lock *lock)
{
    for (struct taken_lock one; taken_next(&list, &one);)
        if (one.ino == lock->ino &&
            (one.every_owner || (!lock->every_owner && one.owner == lock->owner)))
            return true;
    return false;
}
