/* SPDX-License-Identifier: MIT
 *
 * ids.c: see ids.h.
 */
#include "cli/ids.h"

#include <grp.h>
#include <pwd.h>
#include <stdio.h>
#include <stdlib.h>

#include "admin/admin.h"

bool id_parse(enum id_kind kind, const char *word, uint32_t *id)
{
    const struct passwd *user = kind == ID_USER ? getpwnam(word) : nullptr;
    const struct group *group = kind == ID_GROUP ? getgrnam(word) : nullptr;
    if (user || group) {
        *id = user ? user->pw_uid : group->gr_gid;
        return true;
    }
    char *end;
    const unsigned long long number = strtoull(word, &end, 10);
    *id = (uint32_t)number;
    if (word[0] >= '0' && word[0] <= '9' && !*end && number < UINT32_MAX)
        return true;
    complain("this machine knows no %s '%s'; give its numeric ID instead",
             kind == ID_USER ? "user" : "group", word);
    return false;
}

const char *id_name(enum id_kind kind, uint32_t id, char out[ID_NAME_MAX])
{
    const struct passwd *user = kind == ID_USER ? getpwuid(id) : nullptr;
    const struct group *group = kind == ID_GROUP ? getgrgid(id) : nullptr;
    if (user || group)
        snprintf(out, ID_NAME_MAX, "%s", user ? user->pw_name : group->gr_name);
    else
        snprintf(out, ID_NAME_MAX, "%u", id);
    return out;
}
