/* SPDX-License-Identifier: MIT
 *
 * output.c: see output.h.
 */
#include "cli/run/output.h"

#include <errno.h>
#include <fcntl.h>
#include <poll.h>
#include <stdlib.h>
#include <sys/stat.h>
#include <unistd.h>

#include "core/base/assert.h"
#include "core/base/grow.h"
#include "io/os/clock.h"

#define PIECE_MAX (256u << 10)
#define HOLD_MS   1000u /* for the rest of a line */
#define TURN_MS   200u  /* for one stream of a running job */

static uint8_t buffer[PIECE_MAX];

void output_begin(struct job_output *output, const struct job *job)
{
    *output = (struct job_output){.job = job, .dir = -1};
}

void output_end(struct job_output *output)
{
    file_close(&output->dir);
    for (int i = 0; i < 2; i++)
        free(output->streams[i].pieces);
}

/* --- from one attempt to the next --- */

/* False: the followed attempt has ended with a checkpoint. */
static bool report_loss(const struct job_output *output)
{
    static const enum job_entry kinds[] = {ENTRY_LOST, ENTRY_RETURNED, ENTRY_STOPPED};
    char name[JOB_NAME_MAX];
    struct fields status;
    for (size_t i = 0; i < sizeof kinds / sizeof *kinds; i++) {
        if (!file_exists(output->job->dir, job_entry_name(kinds[i], output->number, name)))
            continue;
        job_status(output->job, name, &status);
        const char *error = fields_get(&status, "error"), *worker = fields_get(&status, "worker");
        complain("attempt %u of job %s was lost on %s: %s. The job starts again; output that it "
                 "repeats is not printed twice",
                 output->number, output->job->id, worker[0] ? worker : "its worker",
                 error[0]                    ? error
                 : kinds[i] == ENTRY_STOPPED ? "the worker gave it back"
                                             : "the worker died or stayed silent");
        fields_free(&status);
        return true;
    }
    return false;
}

static bool is_same_file(int one, int other)
{
    struct stat a, b;
    return fstat(one, &a) == 0 && fstat(other, &b) == 0 && a.st_ino == b.st_ino;
}

bool output_follow(struct job_output *output, const char *entry)
{
    struct job_state named = {0};
    int dir = dir_open(output->job->dir, entry);
    if (dir < 0)
        return false;
    if (!is_same_file(dir, output->dir)) {
        const bool saved = output->number && !report_loss(output);
        for (int i = 0; i < 2; i++) {
            struct output_stream *stream = &output->streams[i];
            stream->saved =
                saved && stream->matched > stream->saved ? stream->matched : stream->saved;
            stream->matched = 0;
        }
    }
    job_state_add(&named, entry);
    output->number = named.last;
    file_close(&output->dir);
    output->dir = dir;
    return true;
}

/* --- one stream --- */

static uint64_t position(const struct output_stream *stream)
{
    return stream->matched ? stream->pieces[stream->matched - 1].end : 0;
}

/* JO2 */
static void start_again(const struct job_output *output, struct output_stream *stream)
{
    INVARIANT(stream->matched < stream->count);
    stream->saved = stream->matched >= stream->saved ? stream->saved : 0;
    stream->count = stream->matched = stream->saved;
    stream->mixed = true;
    complain("warning: the %s of job %s starts again from %s, because this attempt's differs from "
             "the lost one's. With --buffer, only the last attempt's is printed",
             stream_names[stream - output->streams], output->job->id,
             stream->saved ? "a checkpoint" : "the beginning");
}

/* Passes what this attempt repeats. False: with errno. */
static bool skip_repeated(const struct job_output *output, struct output_stream *stream, int fd,
                          enum output_source source)
{
    while (stream->matched < stream->count) {
        const struct output_piece *piece = &stream->pieces[stream->matched];
        const size_t wanted = piece->end - position(stream);
        INVARIANT(wanted <= PIECE_MAX);
        const ssize_t len = pread(fd, buffer, wanted, (off_t)position(stream));
        if (len < 0 || ((size_t)len < wanted && source != OUTPUT_RESULT))
            return len >= 0;
        if ((size_t)len == wanted && checksum64(buffer, wanted, 0) == piece->checksum)
            stream->matched++;
        else
            start_again(output, stream);
    }
    return true;
}

/* How much of the `len` bytes in the buffer to print now. */
static size_t whole_lines(struct output_stream *stream, size_t len, enum output_source source)
{
    const uint8_t *last = memrchr(buffer, '\n', len);
    if (last && (len == PIECE_MAX || source == OUTPUT_GROWS))
        return (size_t)(last - buffer) + 1;
    if (len == PIECE_MAX || source != OUTPUT_GROWS)
        return len;
    stream->held_ms = stream->held_ms ? stream->held_ms : monotonic_ms();
    return monotonic_ms() - stream->held_ms >= HOLD_MS ? len : 0;
}

/* False: not all of it was taken. */
static bool print_piece(struct output_stream *stream, int to, size_t len)
{
    INVARIANT(stream->matched == stream->count); /* JO1 */
    ssize_t written = write(to, buffer, len);
    if (written < 0 && errno == EAGAIN)
        poll(&(struct pollfd){to, POLLOUT, 0}, 1, TURN_MS);
    else if (written < 0 && errno != EINTR)
        stream->error = errno;
    if (written <= 0)
        return false;
    const struct output_piece piece = {position(stream) + (size_t)written,
                                       checksum64(buffer, (size_t)written, 0)};
    stream->pieces = grow(stream->pieces, stream->count, &stream->room, sizeof piece);
    stream->pieces[stream->count++] = piece;
    stream->matched = stream->count;
    stream->held_ms = 0;
    return (size_t)written == len;
}

static bool print_new(struct output_stream *stream, int fd, int to, enum output_source source)
{
    for (const uint64_t begun = monotonic_ms();
         !stream->error && stream->matched == stream->count;) {
        const ssize_t got = pread(fd, buffer, PIECE_MAX, (off_t)position(stream));
        const size_t len = got > 0 ? whole_lines(stream, (size_t)got, source) : 0;
        if (!len)
            return got >= 0;
        const bool taken = print_piece(stream, to, len);
        if (source == OUTPUT_GROWS && (!taken || monotonic_ms() - begun >= TURN_MS))
            break;
    }
    return true;
}

bool output_relay(struct job_output *output, enum output_source source)
{
    bool good = true;
    for (int i = 0; i < 2 && good && output->dir >= 0; i++) {
        struct output_stream *stream = &output->streams[i];
        int fd = file_open(output->dir, stream_names[i], O_RDONLY);
        good = fd < 0 ? errno == ENOENT && source != OUTPUT_RESULT
                      : skip_repeated(output, stream, fd, source) &&
                            print_new(stream, fd, STDOUT_FILENO + i, source);
        file_close(&fd);
    }
    return good;
}
