/* SPDX-License-Identifier: MIT
 *
 * command_agent.c: the process behind a mount of a cell's volume; pactfs mount starts it.
 */
#include <dirent.h>
#include <sys/prctl.h>

#include "admin/caches.h"
#include "admin/resolve.h"
#include "cli/cli.h"
#include "cli/top/top.h"
#include "node/mount/keeper.h"
#include "node/mount/mounting.h"
#include "node/mount/subdirectory.h"
#include "node/mount/time_text.h"
#include "node/mount/unsent_file.h"

/* Programs have the mount open, so it waits for the cell as a hard mount of NFS does. */
static int take_over(struct mounting_options *options, struct keeper *keeper)
{
    static struct keeper_notes notes;
    notes = *keeper_notes(keeper);
    options->inherited = keeper;
    if (keeper_volume(keeper)->uuid[0])
        options->volume = *keeper_volume(keeper);
    options->home = notes.home;
    options->dir = notes.dir;
    options->at_ns = notes.at_ns;
    options->patience_ns = UINT64_MAX;
    return mounting_run(options);
}

/* Hoards and journals are opened before the mount reaches the cell, so their volume is told from
 * a namesake first. */
static bool has_entries(const char *home, const char *name)
{
    char path[HOME_PATH_MAX + 16];
    bool has = false;
    snprintf(path, sizeof path, "%s/%s", home, name);
    DIR *dir = opendir(path);
    for (const struct dirent *one; dir && !has && (one = readdir(dir));)
        has = one->d_name[0] != '.';
    if (dir)
        closedir(dir);
    return has;
}

int command_agent(const struct arguments *arguments)
{
    char home[HOME_PATH_MAX], dir[HOME_PATH_MAX];
    struct store_error error = {""};
    const char *ready = option_value(arguments, "--ready-fd"),
               *at = option_value(arguments, "--at");
    struct mounting_options options = {.home = home,
                                       .dir = dir,
                                       .allow_other = option_given(arguments, "--allow-other"),
                                       .committed = option_given(arguments, "--committed"),
                                       .background = ready != NULL,
                                       .ready_fd = -1};
    struct option_range range = {"--wait", 0, WAIT_MOST_S};
    struct option_range states = {"--state", 1, INT64_MAX};
    uint64_t wait_s = 0;
    if (!option_number(arguments, &range, &wait_s) ||
        !option_number(arguments, &states, &options.at_state) || !log_options_sound(arguments))
        return EXIT_USAGE;
    const char *given = option_value(arguments, "--flags");
    char flags[CACHES_OPTIONS_MAX];
    uint64_t cache_bytes;
    snprintf(flags, sizeof flags, "%s", given ? given : "");
    if (!caches_take_option(flags, &cache_bytes))
        return EXIT_USAGE;
    options.flags = flags[0] ? flags : NULL;
    options.cache_bytes = cache_bytes == UINT64_MAX ? 0 : cache_bytes;
    options.uncached = cache_bytes == 0;
    options.patience_ns = wait_s * 1000000000;
    options.at_name = option_value(arguments, "--snapshot");
    options.source = option_value(arguments, "--source");
    char subdirectory[SUBDIRECTORY_MAX] = "";
    if (option_given(arguments, "--subdir") &&
        subdirectory_parse(option_value(arguments, "--subdir"), subdirectory, &error) != OK)
        return complain("%s", error.text);
    options.subdirectory = subdirectory[0] ? subdirectory : NULL;
    options.hides = options.source != NULL;
    prctl(PR_SET_NAME, "pactfs"); /* as pactfs mount starts it, the kernel would call it "exe" */
    snprintf(options.volume.name, sizeof options.volume.name, "%s", arguments->words[0]);
    struct keeper *keeper = keeper_inherit();
    if (keeper)
        return take_over(&options, keeper);
    if (ready && (options.ready_fd = ready_descriptor(ready)) < 0)
        return complain("--ready-fd is not an open descriptor; only pactfs mount uses it");
    if (at && !time_parse(at, time_now(), &options.at_ns))
        return complain("'%s' is not a valid time", at);
    if (resolve_home(option_value(arguments, "--home"), home, &error) != OK ||
        resolve_path(arguments->words[1], dir, &error) != OK)
        return complain("%s", error.text);
    const char *uuid = option_value(arguments, "--uuid");
    if (uuid) {
        snprintf(options.volume.uuid, sizeof options.volume.uuid, "%s", uuid);
        options.volume.by_name = true;
    } else if (has_entries(home, "taken") || has_entries(home, UNSENT_FOLDER)) {
        volume_identify(home, arguments->words[0], &options.volume);
    }
    return mounting_run(&options);
}
