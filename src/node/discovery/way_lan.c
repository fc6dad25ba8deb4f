/* SPDX-License-Identifier: MIT
 *
 * way_lan.c: nodes on the same network, by multicast: DNS-SD, as printers are found. avahi-browse
 * asks; it comes with avahi, whose daemon does the work on each machine, and which PactFS does
 * without where it is missing.
 */
#include <errno.h>
#include <fcntl.h>
#include <poll.h>
#include <signal.h>
#include <stdio.h>
#include <string.h>
#include <time.h>
#include <unistd.h>

#include "core/discovery/heard.h"
#include "core/discovery/srv.h"
#include "io/os/clock.h"
#include "io/os/process.h"
#include "node/discovery/homes.h"
#include "node/discovery/search.h"

#define LINE_MOST 4096u
#define TTL_S     120u /* of an address in DNS-SD */

struct browsing {
    const struct way_question *question;
    struct way_answers *answers;
    pid_t pid;
    int pipe;
    char line[LINE_MOST];
    size_t used;
};

static int start(struct browsing *browsing)
{
    static const char *const words[] = {"avahi-browse", "--parsable", "--resolve", SRV_SERVICE,
                                        NULL};
    int ends[2];
    if (pipe2(ends, O_CLOEXEC) != 0)
        return errno;
    int failed =
        process_spawn(words, (struct streams){PROCESS_NULL, ends[1], PROCESS_NULL}, &browsing->pid);
    close(ends[1]);
    browsing->pipe = ends[0];
    if (failed)
        close(ends[0]);
    return failed;
}

static void take_line(struct browsing *browsing)
{
    const struct way_question *question = browsing->question;
    struct where_service service;
    char name[RECORD_NAME_MAX];
    if (!where_service_read(browsing->line, &service) || !cell_name_plain(service.name, name))
        return;
    if (question->uuid ? memcmp(question->uuid, service.cell, sizeof service.cell) == 0
                       : strcmp(name, question->cell) == 0)
        way_found(browsing->answers, service.address, TTL_S);
}

/* False: there will be nothing more. A line that is too long is none. */
static bool take(struct browsing *browsing)
{
    char bytes[LINE_MOST];
    ssize_t got = read(browsing->pipe, bytes, sizeof bytes);
    for (ssize_t i = 0; i < got; i++) {
        if (bytes[i] == '\n' && browsing->used < LINE_MOST) {
            browsing->line[browsing->used] = '\0';
            take_line(browsing);
        }
        if (bytes[i] == '\n')
            browsing->used = 0;
        else if (browsing->used < LINE_MOST)
            browsing->line[browsing->used++] = bytes[i];
    }
    return got > 0 || (got < 0 && errno == EINTR);
}

static int left_ms(uint64_t begun)
{
    uint64_t gone = monotonic_ms() - begun;
    return gone < WAY_MS ? (int)(WAY_MS - gone) : 0;
}

/* False: it was stopped, or has no more time. */
static bool hear_all(struct browsing *browsing)
{
    uint64_t begun = monotonic_ms();
    struct pollfd polled[] = {{.fd = browsing->pipe, .events = POLLIN},
                              {.fd = browsing->question->stop, .events = POLLIN}};
    for (;;) {
        int wait = left_ms(begun), ready = poll(polled, 2, wait);
        if (polled[1].revents || (ready == 0 && wait == 0))
            return false;
        if (ready > 0 && !take(browsing))
            return true;
    }
}

void way_lan(const struct way_question *question, struct way_answers *answers)
{
    static const char asked[] = SRV_SERVICE ".local";
    struct browsing browsing = {.question = question, .answers = answers};
    int failed = start(&browsing);
    if (failed) {
        way_asked(answers, asked,
                  failed == ENOENT ? "avahi-browse is not installed (package avahi-utils)"
                                   : strerror(failed));
        return;
    }
    bool ended = hear_all(&browsing);
    if (!ended)
        kill(browsing.pid, SIGKILL);
    close(browsing.pipe);
    int status = process_wait(browsing.pid);
    way_asked(answers, asked, ended && status != 0 ? "avahi-daemon is not running" : "");
}
