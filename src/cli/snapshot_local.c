/* SPDX-License-Identifier: MIT
 *
 * snapshot_local.c: see snapshot_local.h.
 */
#include "cli/snapshot_local.h"

#include <dirent.h>
#include <errno.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#include "admin/dry_run.h"
#include "admin/hint.h"
#include "admin/mounts.h"
#include "admin/snapshot.h"
#include "core/base/assert.h"
#include "core/client/snapshots.h"
#include "io/fuse/mount.h"
#include "io/json_name.h"
#include "io/os/volume_inode.h"

#define PLACE_MAX (HOME_PATH_MAX + FS_NAME_MAX + 16)

static const char *place_of(const char *dir, const char *name, char out[PLACE_MAX])
{
    snprintf(out, PLACE_MAX, "%s/" SNAPSHOTS_NAME "/%s", dir, name);
    return out;
}

/* [{"name"}], the caller's; NULL with errno. */
static json_t *read_names(const char *dir)
{
    char path[PLACE_MAX];
    DIR *all = opendir(place_of(dir, "", path));
    if (!all)
        return NULL;
    json_t *list = json_array();
    for (const struct dirent *one; (one = readdir(all));)
        if (strcmp(one->d_name, ".") != 0 && strcmp(one->d_name, "..") != 0)
            json_array_append_new(list, json_pack("{s:o}", "name", json_name(one->d_name)));
    closedir(all);
    return list;
}

int snapshot_local_missing(const char *dir, const char *name)
{
    json_t *list = read_names(dir);
    const char *near = snapshot_nearest(list, name);
    output_code(err_name(ERR_NOENT));
    if (near)
        complain("the volume at %s has no snapshot '%s'; did you mean '%s'?", dir, name, near);
    else
        complain("the volume at %s has no snapshot '%s'. To list them: pactfs snapshot list %s",
                 dir, name, shell_word(dir));
    json_decref(list);
    return EXIT_FAILED;
}

static int list(const struct arguments *arguments, const char *dir)
{
    json_t *names = read_names(dir);
    if (!names)
        return complain("cannot read %s/" SNAPSHOTS_NAME ": %s", dir, strerror(errno));
    if (option_given(arguments, "--json"))
        print_json(
            json_pack("{s:b, s:o, s:O}", "ok", 1, "volume", json_name(dir), "snapshots", names));
    else if (json_array_size(names) == 0)
        say_hint("the volume has no snapshots. To take one: pactfs snapshot create %s NAME\n",
                 shell_word(dir));
    else
        for (size_t i = 0; i < json_array_size(names); i++)
            printf("%s\n", answer_text(json_array_get(names, i), "name"));
    json_decref(names);
    return EXIT_DONE;
}

static int create(const struct arguments *arguments, const char *dir, const char *name)
{
    char path[PLACE_MAX];
    if (mkdir(place_of(dir, name, path), 0755) != 0) {
        output_code(err_name(err_from_errno(errno)));
        return errno == EEXIST
                   ? complain("the volume at %s has a snapshot '%s' already; delete it "
                              "first with: pactfs snapshot delete %s %s",
                              dir, name, shell_word(dir), shell_word(name))
                   : complain("cannot take the snapshot '%s': %s", name, strerror(errno));
    }
    if (option_given(arguments, "--json"))
        print_json(json_pack("{s:b, s:o, s:{s:o}}", "ok", 1, "volume", json_name(dir), "snapshot",
                             "name", json_name(name)));
    else
        printf("snapshot '%s' is taken. Its files are in %s\n", name, shell_word(path));
    return EXIT_DONE;
}

static int delete_one(const struct arguments *arguments, const char *dir, const char *name)
{
    char path[PLACE_MAX];
    if (access(place_of(dir, name, path), F_OK) != 0 && errno == ENOENT)
        return snapshot_local_missing(dir, name);
    if (dry_run(arguments))
        return dry_run_report(arguments, NULL,
                              "delete the snapshot '%s', and the data that only it holds", name);
    if (rmdir(path) != 0)
        return complain("cannot delete the snapshot '%s': %s", name, strerror(errno));
    if (option_given(arguments, "--json"))
        print_json(json_pack("{s:b, s:o, s:o}", "ok", 1, "volume", json_name(dir), "deleted",
                             json_name(name)));
    else
        printf("snapshot '%s' is deleted; its space is freed in the background\n", name);
    return EXIT_DONE;
}

/* A restored tree may have a real directory of that name. */
static bool shows_snapshots(const char *dir)
{
    char path[PLACE_MAX];
    struct stat st;
    return volume_stat(place_of(dir, "", path), &st) == 0 &&
           st.st_ino >> SNAPSHOTS_SHIFT == SNAPSHOTS_SLOTS;
}

int snapshot_local(const struct arguments *arguments, const struct volume_ref *volume,
                   enum snapshot_action action, const char *name)
{
    char dir[HOME_PATH_MAX];
    INVARIANT(volume->kind == REF_LOCAL_VOLUME && !name == (action == SNAPSHOT_LIST));
    if (!volume_ref_dir(volume, dir) || !mount_is_point(dir))
        return complain("the volume in %s is not mounted. Mount it with: %s", volume->home,
                        home_start_command(volume->home));
    if (!shows_snapshots(dir))
        return complain("%s/" SNAPSHOTS_NAME
                        " does not show the volume's snapshots. If it is a real "
                        "directory, rename it",
                        dir);
    if (action == SNAPSHOT_LIST)
        return list(arguments, dir);
    if (strchr(name, '/') || strlen(name) > FS_NAME_MAX || strcmp(name, ".") == 0 ||
        strcmp(name, "..") == 0)
        return snapshot_refuse_name();
    return action == SNAPSHOT_CREATE ? create(arguments, dir, name)
                                     : delete_one(arguments, dir, name);
}
