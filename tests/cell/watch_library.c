/* SPDX-License-Identifier: MIT
 *
 * watch_library.c: the change feed through libpactfs.
 *
 *   watch_library HOME VOLUME    changes a new directory, and prints its events and the errors
 */
#include <stdio.h>

#include "pactfs/pactfs.h"

static void print_events(struct pactfs *volume, struct pactfs_file *watch)
{
    static const char *const names[] = {
        [PACTFS_CREATED] = "create",   [PACTFS_MODIFIED] = "modify",    [PACTFS_ATTRIB] = "attrib",
        [PACTFS_CLOSED] = "close",     [PACTFS_RENAMED] = "rename",     [PACTFS_REMOVED] = "remove",
        [PACTFS_MOVED_IN] = "move-in", [PACTFS_MOVED_OUT] = "move-out", [PACTFS_RESCAN] = "rescan"};
    static struct pactfs_event events[2];
    int64_t count;
    while ((count = pactfs_events(volume, watch, events, 2, 30000)) > 0)
        for (const struct pactfs_event *event = events; event < events + count; event++)
            printf("%s %s>%s\n", names[event->change], event->from, event->path);
    printf("end %d\n", (int)-count);
}

/* Closing a watch ends the call that waits for it. */
static int64_t cancel(struct pactfs *volume, struct pactfs_file *watch)
{
    static struct pactfs_event event;
    struct pactfs_call waits = {
        .op = PACTFS_EVENTS, .file = watch, .buf = &event, .size = sizeof event, .offset = 30000};
    pactfs_submit(volume, &waits);
    pactfs_do(volume, &(struct pactfs_call){.op = PACTFS_CLOSE, .file = watch});
    return pactfs_next(volume) == &waits ? waits.result : 0;
}

int main(int argc, char **argv)
{
    struct pactfs *volume = NULL;
    struct pactfs_file *watch = NULL, *other = NULL;
    if (argc != 3 || pactfs_connect(argv[1], argv[2], &volume, NULL) != 0)
        return 2;
    pactfs_mkdir(volume, NULL, "box", 0755);
    const int result = pactfs_watch(volume, "box", &watch);
    printf("watch %d\n", -result);
    if (result == 0 && pactfs_watch(volume, "box", &other) == 0) {
        printf("cancelled %d\n", (int)-cancel(volume, other));
        pactfs_write(volume, NULL, "box/a", "text", 4);
        printf("file %d\n", -pactfs_watch(volume, "box/a", &other));
        pactfs_rename(volume, NULL, "box/a", "box/b");
        pactfs_unlink(volume, NULL, "box/b");
        pactfs_do(volume, &(struct pactfs_call){.op = PACTFS_RMDIR, .path = "box"});
        print_events(volume, watch);
    }
    pactfs_disconnect(volume);
    return 0;
}
