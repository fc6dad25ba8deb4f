/* SPDX-License-Identifier: MIT
 *
 * output.h: passes on a job's stdout and stderr while its attempts write them.
 *
 * Invariants
 *   JO1  After the result, each stream ends with all of the result's.
 *   JO2  A stream has more than that only if a later attempt wrote something else than what was
 *        already printed. A notice on stderr then marks the new beginning.
 */
#ifndef PACTFS_CLI_RUN_OUTPUT_H
#define PACTFS_CLI_RUN_OUTPUT_H

#include "jobs/queue.h"

struct job_output {
    const struct job *job;
    int dir;         /* of the attempt that it follows; -1: none yet */
    uint32_t number; /* of that attempt */
    struct output_stream {
        /* What was printed, by checksum: a lost attempt's file may no longer have it. */
        struct output_piece {
            uint64_t end, checksum;
        } * pieces;
        uint32_t count, room;
        uint32_t matched; /* so many pieces are known to be in this attempt's file */
        uint32_t saved;   /* so many are part of a checkpoint */
        uint64_t held_ms; /* since when it holds back an unfinished line; 0: it does not */
        bool mixed;       /* JO2: it has printed something that is not in the result */
        int error;        /* the errno of a write; nothing more is printed */
    } streams[2];
};

void output_begin(struct job_output *output, const struct job *job);
/* Follows this entry of the job from now on, and says so if the previous one was lost. False: with
 * errno. */
bool output_follow(struct job_output *output, const char *entry);

enum output_source {
    OUTPUT_GROWS, /* it prints whole lines where it can, so that parallel jobs do not mix theirs */
    OUTPUT_PARTIAL, /* the attempt has ended without a result */
    OUTPUT_RESULT,
};
/* Prints what is new. With OUTPUT_GROWS, a signal or a fifth of a second ends it early. False: with
 * the errno of a read. */
bool output_relay(struct job_output *output, enum output_source source);
void output_end(struct job_output *output);

#endif
