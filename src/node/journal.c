/* SPDX-License-Identifier: MIT
 *
 * journal.c: what the node has to say. In the foreground it goes to stderr; in the background to
 * HOME/log, which moves to log.1 when it is JOURNAL_MAX long, so that both together are bounded.
 *
 * Where stderr is systemd's journal, that notes the time, the program and the process; it is told
 * the level, as sd-daemon(3) says.
 */
#include "node/journal.h"

#include <errno.h>
#include <fcntl.h>
#include <stdarg.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <time.h>
#include <unistd.h>

#include "core/base/utf8.h"

#define JOURNAL_MAX (4 << 20)

static const struct {
    const char *name;
    int priority; /* of syslog(3) */
} levels[JOURNAL_LEVELS] = {
    [JOURNAL_ERROR] = {"error", 3}, [JOURNAL_INFO] = {"info", 6}, [JOURNAL_DEBUG] = {"debug", 7}};

static enum journal_level most = JOURNAL_INFO;

void journal_set_level(enum journal_level level)
{
    most = level;
}

enum journal_level journal_level(void)
{
    return most;
}

const char *journal_level_name(enum journal_level level)
{
    return levels[level].name;
}

/* JOURNAL_STREAM names the file that systemd gave us; stderr may be another by now. */
static bool to_systemd(void)
{
    const char *stream = getenv("JOURNAL_STREAM");
    char *end;
    struct stat st;
    if (!stream || fstat(STDERR_FILENO, &st) != 0)
        return false;
    uint64_t device = strtoull(stream, &end, 10);
    return *end == ':' && device == st.st_dev && strtoull(end + 1, &end, 10) == st.st_ino && !*end;
}

static void write_line(enum journal_level level, const char *text)
{
    char out[2048], when[32], *at = out;
    const char *end = out + sizeof out - 10; /* for one more letter, and the end of the line */
    struct timespec now;
    struct tm utc;
    clock_gettime(CLOCK_REALTIME, &now);
    gmtime_r(&now.tv_sec, &utc);
    strftime(when, sizeof when, "%Y-%m-%dT%H:%M:%S", &utc);
    if (to_systemd())
        at += snprintf(out, sizeof out, "<%d>", levels[level].priority);
    else
        at += snprintf(out, sizeof out, "%s.%03ldZ pactfs: ", when, now.tv_nsec / 1000000);
    while (*text && at < end) {
        size_t len = utf8_printable(text, UTF8_MAX);
        if (len)
            at = mempcpy(at, text, len);
        else
            at += snprintf(at, 5, "\\x%02x", (uint8_t)*text);
        text += len ? len : 1;
    }
    *at++ = '\n';
    ssize_t wrote = write(STDERR_FILENO, out, (size_t)(at - out));
    (void)wrote; /* there is nobody else to tell */
}

static void say(enum journal_level level, const char *format, va_list arguments)
{
    char text[1024];
    if (level > most)
        return;
    vsnprintf(text, sizeof text, format, arguments);
    write_line(level, text);
}

void journal(const char *format, ...)
{
    va_list arguments;
    va_start(arguments, format);
    say(JOURNAL_INFO, format, arguments);
    va_end(arguments);
}

void journal_error(const char *format, ...)
{
    va_list arguments;
    va_start(arguments, format);
    say(JOURNAL_ERROR, format, arguments);
    va_end(arguments);
}

void journal_debug(const char *format, ...)
{
    va_list arguments;
    va_start(arguments, format);
    say(JOURNAL_DEBUG, format, arguments);
    va_end(arguments);
}

/* Standard output and error, also of libraries, go to the file. */
static int redirect(int home_fd)
{
    int fd = openat(home_fd, "log", O_WRONLY | O_CREAT | O_APPEND | O_NOFOLLOW | O_CLOEXEC, 0600);
    if (fd < 0)
        return -1;
    int failed = dup2(fd, STDOUT_FILENO) < 0 || dup2(fd, STDERR_FILENO) < 0;
    close(fd);
    return failed ? -1 : 0;
}

enum err journal_open(const struct home *home, bool background, struct store_error *error)
{
    if (!background || redirect(home->fd) == 0)
        return OK;
    return err_say(error, err_from_errno(errno), "cannot write the log in %.300s: %s.", home->path,
                   strerror(errno));
}

void journal_rotate(const struct home *home, bool background)
{
    struct stat st;
    if (!background || fstat(STDERR_FILENO, &st) != 0 || st.st_size < JOURNAL_MAX)
        return;
    if (renameat(home->fd, "log", home->fd, "log.1") == 0 && redirect(home->fd) != 0)
        journal("cannot begin a new log: %s", strerror(errno));
}
