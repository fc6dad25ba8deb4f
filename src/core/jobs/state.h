/* SPDX-License-Identifier: MIT
 *
 * state.h: the life of a job. Its state is the set of names in its directory, and each transition
 * is one mkdir or one rename that replaces nothing, which the volume makes atomic:
 *
 *     (mkdir) -> attempt.N -> result       the job has ended
 *                          -> saved.N      a checkpoint; the next attempt resumes from it
 *                          -> stopped.N    its worker gave it back in good order
 *                          -> returned.N   its worker gave it back after a fault of the machine
 *                          -> lost.N       it has failed, or the next worker fenced it
 *
 * A worker holds a lock on the job during its attempt. The lock only detects failures and avoids
 * duplicate work; safety rests on the renames. A short silence can cost a worker its lock, so one
 * that gets it only puts the link `suspected` into the attempt. A worker that lives removes that.
 *
 * Invariants
 *   J1  A job appears whole, by one rename.
 *   J2  A job runs at least once, unless it is cancelled. It gets one result, which is durable
 *       before its rename, and never changes.
 *   J3  An attempt begins only when no other has its name any more. So a superseded attempt cannot
 *       publish (fencing).
 *   J4  A job runs as its owner, without privileges or network, on a worker that names this user.
 *       It sees neither the worker's home nor its certificates.
 *   J5  After JOB_LOST_MAX lost attempts it fails, with the reason.
 *   J6  A checkpoint has the job's files and output as they were while it did not run, and for CRIU
 *       the image of that moment. It counts after fsync and rename; the previous one stays until
 *       then.
 *   J7  Root restores only images from directories that no other user can write. The restored
 *       processes run only if they have the files open that they had.
 *   J8  A checkpoint that fails leaves the job running, and says why.
 *   J9  An attempt ends with a result or a checkpoint only after its writes to all volumes are
 *       durable. Whatever else it has made is stored with that, or is named in a warning.
 *   J10 A fault of the machine is no lost attempt. But a job that meets one JOB_RETURNS_MAX times
 *       while it runs on one worker may be the cause, so the next counts as the job's own.
 *   J11 No result is made through a mount that could make it without the volume's replicas.
 *   J12 Another worker fences an attempt only after one suspicion has lasted for its --lost-after.
 *   J13 A file in a job's private directories may be the only copy. The worker deletes it only when
 *       it is in the queue, or when its owner has deleted the job. The attempt's status says where
 *       it is, from before the command starts.
 *   J14 A job changes volumes only under a lease, which its worker renews while the attempt has its
 *       name. The successor of a fenced attempt starts after that lease has ended.
 */
#ifndef PACTFS_CORE_JOBS_STATE_H
#define PACTFS_CORE_JOBS_STATE_H

#include "core/jobs/job.h"

#define JOB_LOST_MAX    3u
#define JOB_RETURNS_MAX 2u
#define JOB_CANCEL      "cancel"    /* a file that asks workers to cancel the job (J11) */
#define JOB_SUSPECTED   "suspected" /* in an attempt (J12) */
#define JOB_RESULT      "result"
#define JOB_NAME_MAX    32u

enum job_entry {
    ENTRY_ATTEMPT,
    ENTRY_SAVED,
    ENTRY_STOPPED,
    ENTRY_LOST,
    ENTRY_RETURNED,
    ENTRY_KINDS
};

/* Zero it, and add each name of the directory. */
struct job_state {
    bool finished, cancel_asked;
    uint32_t newest[ENTRY_KINDS]; /* the highest N of each kind; 0: there is none */
    uint32_t last;                /* of all kinds */
    uint32_t lost;                /* how many */
};

/* Ignores other names. */
void job_state_add(struct job_state *state, const char *name);
const char *job_entry_name(enum job_entry kind, uint32_t number, char out[JOB_NAME_MAX]);

/* What the holder of the lock does next. */
enum job_step {
    STEP_RETIRE,  /* it has a result */
    STEP_CANCEL,  /* publish its cancellation */
    STEP_FENCE,   /* rename the newest attempt to lost.job_fence_number, and look again */
    STEP_GIVE_UP, /* publish a failure */
    STEP_BEGIN,   /* make attempt.job_begin_number */
};
enum job_step job_next_step(const struct job_state *state);
uint32_t job_fence_number(const struct job_state *state);
uint32_t job_begin_number(const struct job_state *state);

/* The checkpoint that a new attempt resumes from; 0: it starts from the beginning. The last attempt
 * does without a CRIU image, which may be why the others were lost. */
uint32_t job_resume_number(const struct job_state *state, const struct fields *job);

/* How the command ended. */
struct job_end {
    int code;        /* 128 + the number of a signal that killed it */
    int asked_with;  /* the checkpoint signal that it was sent, or 0 */
    bool own_saving; /* it writes its own checkpoints */
};
enum job_outcome { OUTCOME_RESULT, OUTCOME_SAVED, OUTCOME_STOPPED };
enum job_outcome job_outcome(struct job_end end);

/* May a directory with this owner and these permission bits hold images (J7)? */
bool job_images_trusted(uint32_t owner, uint32_t mode);

#endif
