/* SPDX-License-Identifier: MIT
 *
 * relay.c: lines from standard input to the group, and its events to the output.
 *
 * The input is read only while few of this member's own messages are outstanding. So a member with
 * a slow output slows its own input, and is not disconnected for what it has sent itself.
 */
#include <poll.h>
#include <signal.h>
#include <sys/ioctl.h>
#include <sys/socket.h>
#include <sys/time.h>
#include <unistd.h>

#include "cli/group/private.h"

#define READ_BYTES     (64u << 10)
#define UNRETURNED_MAX (256u << 10)

/* --- input --- */

static void add_line(struct relay *relay, struct bytes line)
{
    group_frame_put(&relay->frames, line);
    relay->unreturned += GROUP_FRAME_HEAD + line.len;
    relay->lines++;
}

static void end_input(struct relay *relay, int error)
{
    relay->input_ended = true;
    relay->input_error = error;
}

static void split_lines(struct relay *relay)
{
    struct bytes rest = byte_queue_from(&relay->input, 0);
    for (;;) {
        const uint8_t *end = memchr(rest.data, '\n', rest.len);
        size_t len = end ? (size_t)(end - rest.data) : rest.len;
        if (len > GROUP_MESSAGE_MAX)
            end_input(relay, EMSGSIZE);
        if (!end || len > GROUP_MESSAGE_MAX)
            break;
        add_line(relay, (struct bytes){rest.data, len});
        rest = (struct bytes){end + 1, rest.len - len - 1};
    }
    byte_queue_drop(&relay->input, relay->input.len - rest.len);
}

static void read_input(struct relay *relay)
{
    ssize_t got = read(STDIN_FILENO, byte_queue_reserve(&relay->input, READ_BYTES), READ_BYTES);
    if (got > 0) {
        relay->input.len += (size_t)got;
        split_lines(relay);
    } else if (got == 0) {
        if (relay->input.len)
            add_line(relay, byte_queue_from(&relay->input, 0));
        end_input(relay, 0);
    } else if (errno != EINTR && errno != EAGAIN) {
        end_input(relay, errno);
    }
}

/* If the node takes nothing any more, its END is on the way. */
static void send_frames(struct relay *relay)
{
    struct bytes frames = byte_queue_from(&relay->frames, 0);
    ssize_t sent = send(relay->link.fd, frames.data, frames.len, MSG_DONTWAIT | MSG_NOSIGNAL);
    if (sent >= 0) {
        byte_queue_drop(&relay->frames, (size_t)sent);
    } else if (errno != EAGAIN && errno != EINTR) {
        byte_queue_free(&relay->frames);
        relay->input_ended = true;
    }
}

static void leave_when_done(struct relay *relay)
{
    bool done = relay->output_error || relay->input_error || (relay->input_ended && !relay->follow);
    if (!done || relay->left || relay->frames.len)
        return;
    relay->left = true;
    group_link_leave(&relay->link);
}

/* --- output --- */

static bool is_disconnected(const struct relay *relay)
{
    return !relay->left && send(relay->link.fd, "", 0, MSG_DONTWAIT | MSG_NOSIGNAL) < 0 &&
           errno == EPIPE;
}

/* A timer interrupts a blocked write, so a member whose output is stuck still reports its end. */
static void write_output(struct relay *relay)
{
    for (size_t done = 0; done < relay->output.len && !relay->output_error && !relay->stuck;) {
        struct pollfd wait = {.fd = relay->out, .events = POLLOUT};
        ssize_t written = write(relay->out, relay->output.data + done, relay->output.len - done);
        if (written >= 0)
            done += (size_t)written;
        else if (errno != EINTR && errno != EAGAIN)
            relay->output_error = errno;
        else if (errno == EINTR || poll(&wait, 1, -1) < 0)
            relay->stuck = is_disconnected(relay);
    }
    text_clear(&relay->output);
}

static void take_events(struct relay *relay)
{
    const struct group_link *link = &relay->link;
    struct group_event event;
    while (group_link_next(&relay->link, &event)) {
        if (event.kind == GROUP_VIEW && link->view.number >= link->joined.first_view &&
            link->view.count >= relay->members)
            relay->started = true;
        if (event.kind == GROUP_MESSAGE && link->view.members[event.sender].id == link->joined.self)
            relay->unreturned -= GROUP_FRAME_HEAD + event.bytes.len;
        if (event.kind == GROUP_VIEW || event.kind == GROUP_MESSAGE)
            print_event(relay, &event);
    }
    write_output(relay);
}

/* --- the loop --- */

static void wait_and_read(struct relay *relay)
{
    bool reads = relay->started && !relay->input_ended && !relay->output_error &&
                 relay->unreturned < UNRETURNED_MAX;
    bool watches = relay->format == FORMAT_PROGRAM && !relay->output_error;
    struct pollfd fds[] = {
        {.fd = relay->link.fd, .events = (short)(POLLIN | (relay->frames.len ? POLLOUT : 0))},
        {.fd = reads ? STDIN_FILENO : -1, .events = POLLIN},
        {.fd = watches ? relay->out : -1}};
    if (poll(fds, sizeof fds / sizeof *fds, -1) <= 0)
        return;
    if (fds[2].revents) /* the program has closed its input */
        relay->output_error = EPIPE;
    if (fds[1].revents)
        read_input(relay);
    if (relay->frames.len)
        send_frames(relay);
    if (fds[0].revents & ~POLLOUT)
        group_link_read(&relay->link);
}

static bool input_waits(const struct relay *relay)
{
    int waiting = 0;
    if (relay->input_ended)
        return false;
    return relay->input.len > 0 || (ioctl(STDIN_FILENO, FIONREAD, &waiting) == 0 && waiting > 0);
}

static void on_alarm(int number)
{
    (void)number;
}

void relay_run(struct relay *relay)
{
    const struct sigaction interrupt = {.sa_handler = on_alarm};
    const struct itimerval each_second = {{.tv_sec = 1}, {.tv_sec = 1}}, never = {0};
    sigaction(SIGALRM, &interrupt, NULL);
    setitimer(ITIMER_REAL, &each_second, NULL);
    for (take_events(relay); !relay->link.ended; take_events(relay)) {
        leave_when_done(relay);
        wait_and_read(relay);
    }
    setitimer(ITIMER_REAL, &never, NULL);
    relay->unsent = relay->output_error && input_waits(relay);
    byte_queue_free(&relay->input);
    byte_queue_free(&relay->frames);
    text_free(&relay->output);
}
