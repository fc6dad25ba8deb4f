/* SPDX-License-Identifier: MIT
 *
 * private.h: what the files of `pactfs group` share.
 *
 *   command.c  options, joining, the replicated program, the exit code
 *   relay.c    lines from standard input to the group, and events to the output
 *   print.c    events as text, as JSON, or as a program's input
 */
#ifndef PACTFS_CLI_GROUP_PRIVATE_H
#define PACTFS_CLI_GROUP_PRIVATE_H

#include "core/base/text.h"
#include "node/client/group_link.h"

enum event_format {
    FORMAT_TEXT,     /* "view 3: a b c" and "a: MESSAGE" */
    FORMAT_TERMINAL, /* the same, with control characters escaped */
    FORMAT_JSON,     /* one object on each line */
    FORMAT_PROGRAM   /* messages only; views go to standard error */
};

struct relay {
    /* in */
    struct group_link link;
    enum event_format format;
    int out;          /* standard output, or the pipe to the program */
    bool follow;      /* stays after the end of the input */
    uint32_t members; /* the input waits for a view of this size */
    /* out: errors of this process; the group's is in `link` */
    int input_error, output_error; /* errno; EMSGSIZE: a line is too long */
    uint64_t lines;                /* read */
    bool stuck;                    /* the membership ended while the output was blocked */
    bool unsent;                   /* input was waiting when the program stopped reading */
    /* private */
    struct byte_queue input, frames;
    struct text output;
    size_t unreturned; /* bytes of own frames that have not come back as events */
    bool started, input_ended, left;
};

/* Runs until the link has ended. */
void relay_run(struct relay *relay);

/* Adds a view or a message to relay->output. */
void print_event(struct relay *relay, const struct group_event *event);
/* Adds the last line of --json after a failure. */
void print_failure(struct text *output, const char *sentence);

#endif
