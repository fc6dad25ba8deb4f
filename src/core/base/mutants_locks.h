/* SPDX-License-Identifier: MIT
 *
 * mutants_locks.h: the part of mutants.h about file locks, their delegation, and leased reads.
 */
#ifndef PACTFS_BASE_MUTANTS_LOCKS_H
#define PACTFS_BASE_MUTANTS_LOCKS_H

#define MUTANT_TABLE_LOCKS(X)                                                                      \
    X(lock_readers_beside_writer, "a shared lock is given beside an exclusive one")                \
    X(lock_waits_forgotten, "who waits for a lock does not get it when it is free")                \
    X(lock_circle_unseen, "programs that wait for one another's locks do so for ever")             \
    X(lock_grace_skipped, "a new primary gives locks before it knows who has which")               \
    X(lock_holder_not_marked, "the volume does not say who may hold locks")                        \
    X(lock_freed_early, "locks of a session are given to others before its end is committed")      \
    X(lock_answer_of_old_reign, "an agent takes a lock from a primary that is none any more")      \
    X(lock_answer_however_old, "a program is told that it has a lock, however late")               \
    X(lock_claims_given_back, "an agent claims a lock that it has asked to give back")             \
    X(lock_loss_untold, "a program is not told that its lock was lost")                            \
    X(delegation_not_recalled, "the primary grants locks on a file that it has delegated")         \
    X(delegation_of_shared_file, "a file is delegated although another client has locks on it")    \
    X(delegation_outlasts_lease, "a client grants locks after its lease has expired")              \
    X(delegation_survives_claim, "a client grants locks that its new primary does not know of")    \
    X(delegation_returned_empty, "a client returns a delegation without the locks it has granted") \
    X(delegation_withdrawn_kept, "a lock that a returned delegation did not list counts as held")  \
    X(no_grace_period, "others go on at once without a silent client's acknowledged changes")      \
    X(footprint_ignored, "a new primary lets others use the files of a client that is missing")    \
    X(lease_released_early, "an idle lease is released before the changes under it are made")      \
    X(removed_name_ignored, "a late change creates a name that others have used meanwhile")        \
    X(replay_after_refusal, "a late change is made although an earlier one was refused")           \
    X(header_outdated, "a cached file header is read after it was overwritten")                    \
    X(leased_read_overtakes, "a backup is asked for a file that has unsent changes")               \
    X(leased_read_any_version, "a backup answers a leased read with whatever version it has")

#endif
