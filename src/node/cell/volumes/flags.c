/* SPDX-License-Identifier: MIT
 *
 * flags.c: see flags.h.
 */
#include "node/cell/volumes/flags.h"

#include <stdio.h>
#include <unistd.h>

#include "core/store/snapshots.h"
#include "io/whole_file.h"
#include "node/quarantine.h"

#define FLAG_PATH_MAX (HOME_PATH_MAX + 128)

static const char *path_of(const struct host *host, enum replica_flag flag, char out[FLAG_PATH_MAX])
{
    static const char *const names[] = {[FLAG_SNAPSHOTS_WHOLE] = "snapshots-whole",
                                        [FLAG_FENCED] = "fenced",
                                        [FLAG_OLD_HOME] = "old-home"};
    char uuid[33];
    record_uuid_print(host->identity.uuid, uuid);
    if (flag == FLAG_USED)
        snprintf(out, FLAG_PATH_MAX, "%s/used-%s", host->cell->home.path, uuid);
    else
        snprintf(out, FLAG_PATH_MAX, "%s/%s", host->dir, names[flag]);
    return out;
}

bool replica_flag(const struct host *host, enum replica_flag flag)
{
    char path[FLAG_PATH_MAX];
    return access(path_of(host, flag, path), F_OK) == 0;
}

enum err replica_flag_set(const struct host *host, enum replica_flag flag, bool value)
{
    char path[FLAG_PATH_MAX];
    struct store_error error;
    struct env *env = host->cell->env;
    if (replica_flag(host, flag) == value)
        return OK;
    if (value)
        return whole_file_write(path_of(host, flag, path), bytes_from(""), 0600, &error);
    enum err err = quarantine_erase(path_of(host, flag, path), ERASE_REDUNDANT);
    return err == OK
               ? env->ops->dir_sync(env, flag == FLAG_USED ? host->cell->home.path : host->dir)
               : err;
}

void replica_flags_follow(struct host *host)
{
    INVARIANT(host->store != NULL);
    if (store_has_snapshots(host->store)) /* the next call repeats what fails */
        (void)replica_flag_set(host, FLAG_SNAPSHOTS_WHOLE,
                               stamp_compare(store_snapshots_lack(host->store), STAMP_ZERO) == 0);
}
