/* SPDX-License-Identifier: MIT
 *
 * background.c: see background.h.
 */
#include "mount_helper/background.h"

#include <unistd.h>

#include "admin/group.h"
#include "admin/hint.h"
#include "admin/unit.h"
#include "io/os/process.h"

static bool is_in_mount_unit(void)
{
    return unit_manager_runs() && group_way() == GROUP_STAYS;
}

bool background_caller_waits(const struct asked *asked)
{
    char dir[HOME_PATH_MAX];
    struct store_error error;
    return is_in_mount_unit() && resolve_path(asked->dir, dir, &error) == OK &&
           unit_mount_waits_forever(dir);
}

/* When a mount unit's helper exits without a mount, systemd kills all that it has started. */
static bool start_as_service(const char *const *helper)
{
    const char *words[] = {"systemd-run", "--quiet",
                           "--collect",   "--description=a mount of PactFS that waits for its cell",
                           "--",          helper[0],
                           helper[1],     helper[2],
                           helper[3],     helper[4],
                           NULL};
    return process_run(words, (struct streams){PROCESS_NULL, PROCESS_NULL, PROCESS_KEEP}) == 0;
}

static bool start_as_daemon(const char *const *helper)
{
    pid_t pid = fork();
    if (pid == 0) {
        setsid();
        process_isolate((struct streams){PROCESS_NULL, PROCESS_NULL, PROCESS_NULL});
        execv("/proc/self/exe", (char *const *)(uintptr_t)helper);
        _exit(EXIT_FAILED);
    }
    if (pid > 0 && group_way() == GROUP_ROOT)
        group_leave(pid);
    return pid > 0;
}

int background_retry(const struct asked *asked)
{
    struct text options = {0};
    text_add(&options, "%s,timeout=forever", asked->options);
    const char *const helper[] = {
        asked->program,        asked->source, asked->dir, asked->sloppy ? "-so" : "-o",
        text_string(&options), NULL};
    bool started = is_in_mount_unit() ? start_as_service(helper) : start_as_daemon(helper);
    text_free(&options);
    if (!started)
        return complain("no process could be started to keep trying %s; mount it again later",
                        asked->source);
    (void)complain("%s is not mounted yet; it keeps trying in the background. To give up: pactfs "
                   "umount %s",
                   asked->source, shell_word(asked->dir));
    return EXIT_DONE;
}
