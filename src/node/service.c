/* SPDX-License-Identifier: MIT
 *
 * service.c: see service.h.
 */
#include "node/service.h"

#include <poll.h>
#include <stddef.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/socket.h>
#include <sys/un.h>
#include <unistd.h>

#include "core/metrics/shown.h"
#include "io/json.h"
#include "io/whole_file.h"
#include "node/journal.h"

void service_answer(int ready_fd, json_t *answer)
{
    char *line = answer ? json_dumps(answer, JSON_COMPACT) : NULL;
    if (ready_fd >= 0) {
        dprintf(ready_fd, "%s\n",
                line ? line : "{\"ok\":false,\"code\":\"DECODE\",\"error\":\"cannot start\"}");
        close(ready_fd);
    }
    free(line);
    json_decref(answer);
}

void service_waits(int ready_fd, const char *sentence)
{
    json_t *json = json_pack("{s:s}", "waits", sentence);
    char *line = json ? json_dumps(json, JSON_COMPACT) : NULL;
    if (line && ready_fd >= 0)
        dprintf(ready_fd, "%s\n", line);
    free(line);
    json_decref(json);
}

bool service_awaited(int ready_fd)
{
    struct pollfd pipe = {.fd = ready_fd};
    return ready_fd < 0 || poll(&pipe, 1, 0) <= 0 || !(pipe.revents & (POLLERR | POLLHUP));
}

static void (*report_failure)(enum err code, const char *sentence);

void service_report_failures(void (*report)(enum err code, const char *sentence))
{
    report_failure = report;
}

void service_failed(int ready_fd, enum err code, const char *sentence)
{
    struct text shown = {0};
    text_add_shown(&shown, bytes_from(sentence));
    if (ready_fd < 0 && report_failure)
        report_failure(code, text_string(&shown));
    else if (ready_fd < 0)
        dprintf(STDERR_FILENO, "pactfs: %s\n", text_string(&shown));
    else
        journal_error("%s", sentence);
    service_answer(ready_fd, json_refusal(code, text_string(&shown)));
    text_free(&shown);
}

json_t *service_in_use(const char *dir, const struct mount_closed *how)
{
    char text[MOUNT_REFUSAL_MAX];
    mount_refusal(dir, how, text);
    json_t *answer = json_refusal(ERR_BUSY, text);
    json_object_set_new(answer, "users", json_string(how->users));
    return answer;
}

void service_unmounted(const struct mount_closed *how)
{
    if (how->was_busy)
        journal("unmounted while programs still used it; they get errors from now on");
    if (how->timed_out)
        journal_error("the kernel did not release the mount in time; its connection was aborted, "
                      "and the last writes may be lost");
}

void service_ready(void)
{
    static const char text[] = "READY=1";
    struct sockaddr_un address = {.sun_family = AF_UNIX};
    const char *path = getenv("NOTIFY_SOCKET");
    size_t length = path ? strlen(path) : 0;
    if (length == 0 || length >= sizeof address.sun_path)
        return;
    memcpy(address.sun_path, path, length);
    if (path[0] == '@') /* in the kernel's own name space */
        address.sun_path[0] = 0;
    int fd = socket(AF_UNIX, SOCK_DGRAM | SOCK_CLOEXEC, 0);
    socklen_t size = (socklen_t)(offsetof(struct sockaddr_un, sun_path) + length);
    if (fd < 0 || sendto(fd, text, sizeof text - 1, MSG_NOSIGNAL, (const void *)&address, size) < 0)
        journal_error("cannot notify the service manager that PactFS is ready");
    if (fd >= 0)
        close(fd);
    unsetenv("NOTIFY_SOCKET"); /* it is not our children's */
}

uint64_t resident_bytes(void)
{
    char *end, *text = whole_file_read("/proc/self/statm", NULL);
    if (!text)
        return 0;
    strtoull(text, &end, 10); /* its address space */
    uint64_t pages = strtoull(end, NULL, 10);
    free(text);
    return pages * (uint64_t)sysconf(_SC_PAGESIZE);
}
