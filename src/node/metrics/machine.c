/* SPDX-License-Identifier: MIT
 *
 * machine.c: see machine.h.
 */
#include "node/metrics/machine.h"

#include <dirent.h>
#include <errno.h>
#include <poll.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/socket.h>
#include <time.h>
#include <unistd.h>

#include "core/base/assert.h"
#include "io/control/control.h"
#include "io/json.h"
#include "io/os/clock.h"
#include "node/home.h"

#define ANSWER_MAX (256u << 20)
#define LEAST_MS   100 /* for each, also behind one that hangs */

/* The first line that comes, without its end, or NULL; the caller's. */
static char *read_line(int fd, int64_t until_ms)
{
    struct text line = {0};
    char part[16384];
    for (;;) {
        struct pollfd wait = {.fd = fd, .events = POLLIN};
        int64_t left = until_ms - (int64_t)monotonic_ms();
        int ready = left > 0 ? poll(&wait, 1, (int)left) : 0;
        if (ready < 0 && errno == EINTR)
            continue;
        ssize_t got = ready > 0 ? read(fd, part, sizeof part) : 0;
        if (got < 0 && errno == EINTR)
            continue;
        if (got <= 0 || line.len > ANSWER_MAX)
            break;
        const char *end = memchr(part, '\n', (size_t)got);
        text_add_bytes(&line, part, end ? (size_t)(end - part) : (size_t)got);
        if (end)
            return line.data;
    }
    text_free(&line);
    return NULL;
}

static bool ask(const char *folder, const char *name, int64_t until_ms, struct figures *figures)
{
    static const char question[] = "{\"request\":\"metrics\"}\n";
    int fd = control_connect(folder, name);
    if (fd < 0)
        return false;
    int64_t least_ms = (int64_t)monotonic_ms() + LEAST_MS;
    bool asked = send(fd, question, sizeof question - 1, MSG_NOSIGNAL) == sizeof question - 1;
    char *line = asked ? read_line(fd, until_ms > least_ms ? until_ms : least_ms) : NULL;
    close(fd);
    json_t *answer = line ? json_loads(line, 0, NULL) : NULL;
    const char *text = json_get_string(answer, "text");
    bool read = text && figures_read(figures, text, strlen(text));
    json_decref(answer);
    free(line);
    return read;
}

static int is_control(const struct dirent *one)
{
    static const char suffix[] = ".control";
    size_t len = strlen(one->d_name);
    return len >= sizeof suffix && strcmp(one->d_name + len - sizeof suffix + 1, suffix) == 0;
}

static int by_name(const struct dirent **a, const struct dirent **b)
{
    return strcmp((*a)->d_name, (*b)->d_name);
}

/* The control sockets of a home's mounts, in the order of their names. */
struct mount_list {
    char folder[HOME_PATH_MAX + 16];
    struct dirent **names;
    int count; /* less than 0: there is no such folder */
};

static void list_mounts(const char *home, struct mount_list *list)
{
    snprintf(list->folder, sizeof list->folder, "%s/mounts", home);
    list->names = NULL;
    list->count = scandir(list->folder, &list->names, is_control, by_name);
}

static void list_free(struct mount_list *list)
{
    for (int i = 0; i < list->count; i++)
        free(list->names[i]);
    free(list->names);
}

uint32_t machine_figures(const char *home, struct figures *figures)
{
    struct mount_list list;
    int64_t until_ms = (int64_t)monotonic_ms() + MACHINE_MS;
    uint32_t count = ask(home, NULL, until_ms, figures);
    list_mounts(home, &list);
    for (int i = 0; i < list.count; i++)
        count += ask(list.folder, list.names[i]->d_name, until_ms, figures);
    list_free(&list);
    return count;
}

bool machine_mounts_part(const char *home, char after[NAME_MAX + 1], size_t most,
                         struct figures *figures)
{
    struct mount_list list;
    int64_t until_ms = (int64_t)monotonic_ms() + MACHINE_PART_MS;
    bool full = false;
    int i = 0;
    list_mounts(home, &list);
    for (; i < list.count && !full; i++) {
        const char *name = list.names[i]->d_name;
        if (strcmp(name, after) <= 0)
            continue;
        ask(list.folder, name, until_ms, figures);
        snprintf(after, NAME_MAX + 1, "%s", name);
        full = figures_bytes(figures) >= most || (int64_t)monotonic_ms() >= until_ms;
    }
    list_free(&list);
    return i < list.count;
}

uint32_t machine_figures_text(const char *home, struct text *out)
{
    struct figures figures = {0};
    uint32_t count = machine_figures(home, &figures);
    figures_print(&figures, out);
    figures_free(&figures);
    return count;
}
