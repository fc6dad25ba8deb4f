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
#include <unistd.h>

#include "answers.h"

#define BUFFER (8u << 20)

static struct {
    struct answers run;
    int to, from;
    size_t unsent, unread;
    char out[BUFFER], in[BUFFER];
} me;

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

static void take_line(const char *line)
{
    const char *text = strchr(line, ':');
    if (!text)
        exit(1);
    if (strncmp(line, "view ", 5) == 0) {
        for (me.run.members = 0; *text; text++)
            me.run.members += *text == ' ';
    } else if (text[2] == 'm') {
        add_line('a', strtoull(text + 3, NULL, 10), 0);
    } else {
        answers_count(&me.run, strtoull(text + 3, NULL, 10));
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
    while (answers_next(&me.run))
        add_line('m', me.run.said++, me.run.size);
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
    if (!answers_begin(&me.run, argv + 1))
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
