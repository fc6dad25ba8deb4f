/* SPDX-License-Identifier: MIT
 *
 * input.c: see input.h. The pipe has room for one buffer, so it is writable only when it is empty.
 */
#include "cli/txn/input.h"

#include <errno.h>
#include <fcntl.h>
#include <stdio.h>
#include <stdlib.h>
#include <sys/ioctl.h>
#include <sys/socket.h>
#include <sys/stat.h>
#include <unistd.h>

#include "core/base/assert.h"

#define PIECE 4096

static int open_spool(void)
{
    const char *dir = getenv("TMPDIR");
    const int flags = O_TMPFILE | O_RDWR | O_CLOEXEC;
    int fd = open(dir && dir[0] ? dir : "/var/tmp", flags, 0600);
    return fd >= 0 ? fd : open("/dev/shm", flags, 0600);
}

void txn_input_open(struct txn_input *input)
{
    struct stat st;
    INVARIANT(input->kind == INPUT_AS_IT_IS);
    if (fstat(STDIN_FILENO, &st) != 0)
        return;
    if (S_ISREG(st.st_mode) || S_ISBLK(st.st_mode)) {
        input->kind = INPUT_FILE;
        input->start = lseek(STDIN_FILENO, 0, SEEK_CUR);
    } else if (S_ISFIFO(st.st_mode) || S_ISSOCK(st.st_mode)) {
        input->kind = S_ISFIFO(st.st_mode) ? INPUT_PIPE : INPUT_SOCKET;
        input->spool = open_spool(); /* a failure matters only if the command reads */
    }
}

int txn_input_rewind(const struct txn_input *input)
{
    if (input->kind == INPUT_FILE && lseek(STDIN_FILENO, input->start, SEEK_SET) < 0)
        return errno;
    return input->failure;
}

int txn_feed_begin(struct txn_feed *feed, struct txn_input *input)
{
    INVARIANT(!input->failure); /* TI2 */
    *feed = (struct txn_feed){.input = input, .ends = {-1, -1}};
    if (input->kind != INPUT_PIPE && input->kind != INPUT_SOCKET)
        return STDIN_FILENO;
    if (pipe2(feed->ends, O_CLOEXEC) != 0 || fcntl(feed->ends[1], F_SETPIPE_SZ, PIECE) < 0)
        return -1;
    return feed->ends[0];
}

struct pollfd txn_feed_awaits(const struct txn_feed *feed)
{
    return feed->starved ? (struct pollfd){.fd = STDIN_FILENO, .events = POLLIN}
                         : (struct pollfd){.fd = feed->ends[1], .events = POLLOUT};
}

/* TI1: moves bytes that the command has read from the original to the spool. */
static void take(struct txn_feed *feed, int count)
{
    struct txn_input *input = feed->input;
    struct pollfd original = {.fd = STDIN_FILENO, .events = POLLIN};
    char bytes[PIECE];
    INVARIANT(count <= feed->peeked && feed->peeked <= PIECE);
    feed->peeked = 0;
    if (count <= 0)
        return;
    errno = ENOSPC; /* for a short write */
    if (poll(&original, 1, 0) != 1 || read(STDIN_FILENO, bytes, (size_t)count) != count)
        input->failure = EBUSY; /* another process reads it too */
    else if (!input->failure && pwrite(input->spool, bytes, (size_t)count, input->saved) != count)
        input->failure = errno;
    if (!input->failure)
        feed->passed = input->saved += count;
}

static bool replay(struct txn_feed *feed)
{
    char bytes[PIECE];
    INVARIANT(!feed->peeked && !feed->input->failure);
    ssize_t len = pread(feed->input->spool, bytes, sizeof bytes, feed->passed);
    feed->passed += len;
    return len > 0 && write(feed->ends[1], bytes, (size_t)len) == len;
}

/* As read(2), into the pipe; the original keeps the bytes. */
static ssize_t peek(const struct txn_feed *feed)
{
    char bytes[PIECE];
    if (feed->input->kind == INPUT_PIPE)
        return tee(STDIN_FILENO, feed->ends[1], PIECE, SPLICE_F_NONBLOCK);
    ssize_t len = recv(STDIN_FILENO, bytes, sizeof bytes, MSG_PEEK | MSG_DONTWAIT);
    return len > 0 ? write(feed->ends[1], bytes, (size_t)len) : len;
}

bool txn_feed_step(struct txn_feed *feed)
{
    INVARIANT(feed->ends[1] >= 0);
    take(feed, feed->peeked);
    if (feed->passed < feed->input->saved)
        return replay(feed);
    ssize_t len = peek(feed);
    feed->starved = len < 0 && errno == EAGAIN;
    feed->peeked = len > 0 ? (int)len : 0;
    if (len == 0) { /* TI3 */
        close(feed->ends[1]);
        feed->ends[1] = -1;
    }
    return len >= 0 || feed->starved;
}

void txn_feed_end(struct txn_feed *feed)
{
    int unread = 0;
    if (feed->peeked && ioctl(feed->ends[0], FIONREAD, &unread) == 0)
        take(feed, feed->peeked - unread);
}
