/* SPDX-License-Identifier: MIT
 *
 * group_library.c: process groups through libpactfs.
 *
 *   group_library HOME OTHER_HOME
 */
#include <errno.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "pactfs/group.h"

#define EXPECT(condition) expect((condition), #condition, __LINE__)

static char why[PACTFS_TEXT_MAX], large[PACTFS_GROUP_MESSAGE_MAX + 1];

static void expect(int holds, const char *what, int line)
{
    if (holds)
        return;
    printf("line %d: %s (%s)\n", line, what, why);
    exit(1);
}

static struct pactfs_group_event next(struct pactfs_group *group, enum pactfs_group_event_kind kind)
{
    struct pactfs_group_event event = {0};
    while (event.kind != kind)
        EXPECT(pactfs_group_receive(group, &event, 60000) == 1);
    return event;
}

static void refusals(const char *home)
{
    const struct pactfs_group_options fifo = {.order = PACTFS_ORDER_FIFO}, tiny = {.keep_bytes = 1};
    struct pactfs_group *group = NULL;
    EXPECT(pactfs_group_join(home, "library", &fifo, &group, why) == -EINVAL);
    EXPECT(strstr(why, "agreed") != NULL);
    EXPECT(pactfs_group_join(home, "library", &tiny, &group, why) == -EINVAL);
    EXPECT(pactfs_group_join(home, "a/b", NULL, &group, NULL) == -EINVAL);
    EXPECT(pactfs_group_join("/nonexistent", "library", NULL, &group, why) == -ECONNREFUSED);
}

int main(int argc, char **argv)
{
    const struct pactfs_group_options agreed = {.order = PACTFS_ORDER_AGREED};
    const struct pactfs_group_options safe = {.flags = PACTFS_GROUP_SAFE};
    struct pactfs_group *first = NULL, *second = NULL;
    EXPECT(argc == 3);
    EXPECT(pactfs_group_join(argv[1], "library", &agreed, &first, why) == 0);
    EXPECT(pactfs_group_send(first, "a\0\nb", 4) == 0);
    struct pactfs_group_event event = next(first, PACTFS_GROUP_MESSAGE);
    EXPECT(!event.history && event.sender->id == pactfs_group_self(first) && event.number == 1);
    EXPECT(pactfs_group_receive(first, &event, 0) == 0);
    refusals(argv[2]);

    EXPECT(pactfs_group_join(argv[2], "library", &safe, &second, why) == 0);
    event = next(second, PACTFS_GROUP_MESSAGE);
    EXPECT(event.history && event.size == 4 && memcmp(event.data, "a\0\nb", 4) == 0);
    event = next(second, PACTFS_GROUP_VIEW);
    EXPECT(!event.history && event.member_count == 2);

    EXPECT(pactfs_group_send(second, large, sizeof large) == -EMSGSIZE);
    EXPECT(pactfs_group_send(second, large, sizeof large - 1) == 0);
    EXPECT(pactfs_group_send(second, NULL, 0) == 0);
    pactfs_group_leave(second);
    EXPECT(pactfs_group_send(second, "late", 4) == -EPIPE);
    next(second, PACTFS_GROUP_LEFT);
    EXPECT(pactfs_group_receive(second, &event, -1) == -ENOTCONN);
    pactfs_group_close(second);

    EXPECT(next(first, PACTFS_GROUP_MESSAGE).size == PACTFS_GROUP_MESSAGE_MAX);
    EXPECT(next(first, PACTFS_GROUP_MESSAGE).size == 0);
    EXPECT(next(first, PACTFS_GROUP_VIEW).member_count == 1);
    pactfs_group_close(first);
    return 0;
}
