/* SPDX-License-Identifier: MIT
 *
 * crash_note.c: see crash_note.h. The handler neither allocates nor takes a lock.
 */
#include "io/os/crash_note.h"

#include <execinfo.h>
#include <fcntl.h>
#include <limits.h>
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#define TAIL_BYTES 1024
#define FRAMES     32
#define PID_DIGITS 10

static char prefix[PATH_MAX];

static void put(int note, const char *text)
{
    (void)!write(note, text, strlen(text));
}

/* Only of a regular file: a read from a pipe or a terminal would take another reader's input. */
static void put_tail(int note, const char *path)
{
    char text[TAIL_BYTES + 1] = "";
    struct stat st;
    const int fd =
        stat(path, &st) == 0 && S_ISREG(st.st_mode) ? open(path, O_RDONLY | O_CLOEXEC) : -1;
    if (fd < 0)
        return;
    const off_t from = st.st_size > TAIL_BYTES ? st.st_size - TAIL_BYTES : 0;
    const ssize_t got = pread(fd, text, TAIL_BYTES, from);
    close(fd);
    for (ssize_t i = 0; i < got; i++)
        if (!text[i])
            text[i] = ' ';
    put(note, text);
    put(note, "\n");
}

static int open_note(void)
{
    char path[sizeof prefix + PID_DIGITS], digits[PID_DIGITS + 1] = "";
    char *first = digits + PID_DIGITS;
    for (pid_t rest = getpid(); rest > 0; rest /= 10)
        *--first = (char)('0' + rest % 10);
    memcpy(mempcpy(path, prefix, strlen(prefix)), first, strlen(first) + 1);
    return open(path, O_WRONLY | O_CREAT | O_EXCL | O_CLOEXEC, 0600);
}

static void on_fatal_signal(int number)
{
    void *frames[FRAMES];
    const int note = open_note();
    if (note >= 0) {
        put(note, "SIG");
        put(note, sigabbrev_np(number));
        put(note, " in: ");
        put_tail(note, "/proc/self/cmdline");
        put_tail(note, "/proc/self/fd/2");
        backtrace_symbols_fd(frames, backtrace(frames, FRAMES), note);
        close(note);
    }
    signal(number, SIG_DFL);
    raise(number);
}

void crash_note_install(void)
{
    static const int fatal[] = {SIGABRT, SIGSEGV, SIGBUS, SIGFPE, SIGILL};
    const struct sigaction action = {.sa_handler = on_fatal_signal};
    const char *dir = secure_getenv("PACTFS_CRASH_DIR");
    if (!dir || !dir[0] || snprintf(prefix, sizeof prefix, "%s/crash.", dir) >= (int)sizeof prefix)
        return;
    void *frame;
    backtrace(&frame, 1); /* the first call loads a library, which the handler must not do */
    for (size_t i = 0; i < sizeof fatal / sizeof *fatal; i++) {
        struct sigaction old;
        if (sigaction(fatal[i], NULL, &old) == 0 && old.sa_handler == SIG_DFL)
            sigaction(fatal[i], &action, NULL);
    }
}
