/* SPDX-License-Identifier: MIT
 *
 * group_lines.c: the same as cpg.c, through the standard input and output of `pactfs group`;
 * bench/multicast.py builds and runs it.
 *
 *   group_lines NODE SIZE OUTSTANDING COUNT COMMAND...
 *
 * As there, each member answers each message with one of its own, and node 2 counts a message when
 * it has the answers of all three. A message is the line "m NUMBER PADDING", an answer "a NUMBER".
 */
#include <fcntl.h>
#include <poll.h>
#include <signal.h>
#include <string.h>
#include <sys/prctl.h>
#include <time.h>
#include <unistd.h>

#include "latency.h"

#define BUFFER (8u << 20)

static struct {
    uint32_t self, size, outstanding, members;
    uint64_t count, said, sure, began_ns;
    uint64_t *at_ns;
    uint8_t *answered;
    int to, from;
    size_t unsent, unread;
    char out[BUFFER], in[BUFFER];
} me;

static uint64_t now_ns(void)
{
    struct timespec now;
    clock_gettime(CLOCK_MONOTONIC, &now);
    return (uint64_t)now.tv_sec * 1000000000 + (uint64_t)now.tv_nsec;
}

static void add_line(char kind, uint64_t number, size_t padding)
{
    if (me.unsent + padding + 32 > BUFFER)
        exit(1);
    me.unsent +=
        (size_t)snprintf(me.out + me.unsent, 32, "%c %llu ", kind, (unsigned long long)number);
    memset(me.out + me.unsent, 'x', padding);
    me.unsent += padding;
    me.out[me.unsent++] = '\n';
}

static void answered(uint64_t number)
{
    if (number >= me.count || ++me.answered[number] < NODES)
        return;
    uint64_t now = now_ns();
    me.at_ns[number] = now - me.at_ns[number];
    if (me.sure++ == FIRST)
        me.began_ns = now;
    if (me.sure == me.count)
        report(me.at_ns, me.count, now_ns() - me.began_ns);
}

static void take_line(const char *line)
{
    const char *text = strchr(line, ':');
    if (!text)
        exit(1);
    if (strncmp(line, "view ", 5) == 0) {
        for (me.members = 0; *text; text++)
            me.members += *text == ' ';
    } else if (text[2] == 'm') {
        add_line('a', strtoull(text + 3, NULL, 10), 0);
    } else if (me.self == SAYS) {
        answered(strtoull(text + 3, NULL, 10));
    }
}

static void read_lines(void)
{
    ssize_t got = read(me.from, me.in + me.unread, BUFFER - me.unread);
    char *line = me.in, *end;
    if (got <= 0)
        exit(1);
    me.unread += (size_t)got;
    for (; (end = memchr(line, '\n', me.unread)); line = end + 1) {
        *end = 0;
        me.unread -= (size_t)(end - line) + 1;
        take_line(line);
    }
    memmove(me.in, line, me.unread);
}

static void say_more(void)
{
    while (me.self == SAYS && me.members == NODES && me.said < me.count &&
           me.said - me.sure < me.outstanding) {
        me.at_ns[me.said] = now_ns();
        add_line('m', me.said++, me.size);
    }
    ssize_t written = me.unsent ? write(me.to, me.out, me.unsent) : 0;
    if (written <= 0)
        return;
    me.unsent -= (size_t)written;
    memmove(me.out, me.out + written, me.unsent);
}

static void start(char **command)
{
    int to[2], from[2];
    if (pipe2(to, O_CLOEXEC) != 0 || pipe2(from, O_CLOEXEC) != 0)
        exit(1);
    if (fork() == 0) {
        prctl(PR_SET_PDEATHSIG, SIGKILL);
        dup2(to[0], STDIN_FILENO);
        dup2(from[1], STDOUT_FILENO);
        execv(command[0], command);
        _exit(1);
    }
    close(to[0]);
    close(from[1]);
    me.to = to[1];
    me.from = from[0];
    fcntl(me.to, F_SETFL, O_NONBLOCK);
}

int main(int argc, char **argv)
{
    if (argc < 6)
        return 2;
    me.self = (uint32_t)strtoul(argv[1], NULL, 10);
    me.size = (uint32_t)strtoul(argv[2], NULL, 10);
    me.outstanding = (uint32_t)strtoul(argv[3], NULL, 10);
    me.count = FIRST + strtoull(argv[4], NULL, 10);
    me.at_ns = calloc(me.count, sizeof *me.at_ns);
    me.answered = calloc(me.count, 1);
    if (!me.at_ns || !me.answered)
        return 1;
    start(argv + 5);
    for (;;) {
        say_more();
        struct pollfd fds[] = {{.fd = me.from, .events = POLLIN},
                               {.fd = me.unsent ? me.to : -1, .events = POLLOUT}};
        if (poll(fds, 2, -1) > 0 && fds[0].revents)
            read_lines();
    }
}
