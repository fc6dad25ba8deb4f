/* SPDX-License-Identifier: MIT
 *
 * input.h: gives each attempt of a transaction the same standard input. A file is rewound. A pipe
 * or a socket is passed on through a pipe, and saved in an unnamed file, the spool.
 *
 * Invariants
 *   TI1  A byte is taken from the original only after the command has read it. So the caller keeps
 *        the rest, as in `ls | while read name; do pactfs txn ...; done`.
 *   TI2  The spool has every byte that was taken, or no further attempt runs.
 *   TI3  The command sees the end of its input only where the original ends.
 */
#ifndef PACTFS_CLI_TXN_INPUT_H
#define PACTFS_CLI_TXN_INPUT_H

#include <poll.h>
#include <stdbool.h>
#include <sys/types.h>

/* In memory that the attempts share. Zeroed, it leaves the standard input alone. */
struct txn_input {
    enum { INPUT_AS_IT_IS, INPUT_FILE, INPUT_PIPE, INPUT_SOCKET } kind;
    off_t start; /* of a file */
    int spool;
    off_t saved; /* bytes in the spool */
    int failure; /* TI2: an errno, or 0 */
};

/* One attempt's. */
struct txn_feed {
    struct txn_input *input;
    int ends[2];  /* of the pipe; -1: there is none, or it is closed */
    off_t passed; /* bytes of the spool */
    int peeked;   /* bytes in the pipe that the original still has */
    bool starved; /* the pipe is empty, and so was the original */
};

/* Before the first of several attempts. */
void txn_input_open(struct txn_input *input);
/* Before a further one. 0, or the errno for which the input cannot be repeated. */
int txn_input_rewind(const struct txn_input *input);

/* Returns the command's standard input; -1, with errno set. */
int txn_feed_begin(struct txn_feed *feed, struct txn_input *input);
/* When to call txn_feed_step; the descriptor is -1 if never. */
struct pollfd txn_feed_awaits(const struct txn_feed *feed);
/* False, with errno set: the input cannot be read, and the command has to be stopped (TI3). */
bool txn_feed_step(struct txn_feed *feed);
/* No process of the attempt is left. */
void txn_feed_end(struct txn_feed *feed);

#endif
