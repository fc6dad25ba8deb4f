/* SPDX-License-Identifier: MIT
 *
 * marks.h: the names of all marks, each with what it stands for; those of mutants are in mutants.h.
 * See mark.h.
 */
#ifndef PACTFS_BASE_MARKS_H
#define PACTFS_BASE_MARKS_H

#include "core/base/mutants.h"

/* X(name, what has happened when the branch is taken) */
#define MARK_TABLE(X)                                                                             \
    /* the log */                                                                                 \
    X(log_new_segment, "the log went on in another segment")                                      \
    X(log_waits_for_spare, "a commit found no segment ready and had to wait")                     \
    X(log_full, "a commit was refused: the disk is full")                                         \
    X(log_referenced, "a large payload went into the log without a copy")                         \
    X(log_zeros_ahead, "zeros were written ahead of the log")                                     \
    X(log_write_ahead, "much waited, and was written before the sync")                            \
    X(log_group_commit, "one sync answered several requests")                                     \
    X(log_timer, "what nobody waited for was synced after a while")                               \
    X(store_failed, "the disk reported an error, and the store stopped")                          \
    X(room_spare, "no room: a segment is being made")                                             \
    X(room_checkpoint, "no room: the checkpoint under way must end first")                        \
    X(room_pending, "no room: too much waits to be written")                                      \
    /* segments made ahead */                                                                     \
    X(spare_no_space, "no segment could be made: the disk is full")                               \
    X(spare_refused, "the last segments were kept from an ordinary commit")                       \
    X(spare_for_deletion, "a deletion or the cleaner took a segment that was held back")          \
    X(starved_waited, "a change waited until the disk had room")                                  \
    X(room_elsewhere, "changes waited for room on the disk of another replica")                   \
    X(spare_given_up, "a segment made ahead was given up")                                        \
    X(spare_none_at_start, "a store was opened on a full disk, without a segment to write")       \
    X(spare_tried_again, "after a full disk another attempt was made")                            \
    /* replicas that answer alone */                                                              \
    X(near_in_vain, "a read waited for what may never be committed, and went elsewhere")          \
    X(read_before_registry, "a replica answered clients before it knew of any view")              \
    /* replicas that all take changes */                                                          \
    X(lazy_cause_missing, "an update came before one of its causes")                              \
    X(lazy_not_whole, "two wrote a large file, and only what one wrote was put beside")           \
    X(lazy_outvoted, "another replica's ballot came before this one's")                           \
    /* multicast */                                                                               \
    X(cast_gap, "a member noticed that it lacked a message")                                      \
    X(cast_filled, "who led a change of view lacked what another member had")                     \
    X(cast_causes_lost, "a message did not count because its causes were lost")                   \
    X(cast_proposed_again, "it was not known what became of a proposed view")                     \
    /* checkpoints */                                                                             \
    X(checkpoint_by_limits, "a limit asked for a checkpoint")                                     \
    X(checkpoint_shared, "one checkpoint answered several requests")                              \
    X(checkpoint_asked_again, "another checkpoint was asked for during one")                      \
    X(checkpoint_beside_commits, "something was committed while a checkpoint was written")        \
    X(checkpoint_no_space, "a checkpoint found the disk full, and is tried again")                \
    X(checkpoint_not_at_close, "a store was closed without a checkpoint: the disk is full")       \
    /* recovery */                                                                                \
    X(recovery_clean, "nothing had to be replayed from a segment: the end was orderly")           \
    X(recovery_over_segments, "a replay went over several segments")                              \
    X(recovery_torn_record, "a torn record was the end of the log")                               \
    X(recovery_torn_payload, "a whole record with a torn payload was the end of the log")         \
    X(recovery_gap, "the end of the log was a gap, with a good record behind it")                 \
    X(recovery_unfinished_segment, "a segment was met whose making had been cut short")           \
    X(recovery_spilled, "the overlay was written to the index in the middle of a replay")         \
    X(recovery_spare_kept, "a segment made ahead survived and was kept")                          \
    X(recovery_file_removed, "a useless segment file was removed")                                \
    X(recovery_payload_kept, "a payload that had been durable was damaged; the record stayed")    \
    X(recovery_refused, "a record that had been durable was damaged; the start was refused")      \
    X(recovery_passed_over, "a damaged record was passed over while the index was made again")    \
    X(recovery_began_again, "an index that was being made again was left unfinished")             \
    X(recovery_index_damaged, "a damaged index was made again from the log")                      \
    /* cleaning */                                                                                \
    X(cleaner_moved_value, "a value was moved")                                                   \
    X(cleaner_moved_pages, "pages of a block were moved")                                         \
    X(cleaner_moved_deletion, "a deletion was moved: older bytes may still be in the log")        \
    X(cleaner_took_deletion_along,                                                                \
      "an old version was moved, and the deletion that hides it with it")                         \
    X(cleaner_moved_hole, "a hole was moved")                                                     \
    X(cleaner_forgot_deletion, "a deletion that hides nothing any more was forgotten")            \
    X(cleaner_forgot_hole, "a hole that hides nothing any more was forgotten")                    \
    X(cleaner_empty_segment, "a segment without live bytes went at once")                         \
    X(cleaner_deletions_last, "a segment of many deletions was cleaned, as the last")             \
    X(cleaner_waited, "the cleaner had to wait for room")                                         \
    X(cleaner_held, "a tail was opened at the segment that was being cleaned")                    \
    X(cleaner_before_guard, "a segment was cleaned because an adopted record hides some of it")   \
    X(cleaner_gave_up, "the cleaner kept a segment that cannot be read")                          \
    /* reading */                                                                                 \
    X(read_from_memory, "bytes were read that were not in a file yet")                            \
    X(read_later, "a read waited for the disk")                                                   \
    X(read_partly_at_hand, "the kernel had only the first part of a read at hand")                \
    X(read_part_of_page, "a part of a page was read, by way of the whole page")                   \
    X(read_refused, "a page did not match its checksum and was refused")                          \
    X(tail_waited, "a tail met a record of which only a part was in the file")                    \
    X(lookup_frozen, "an answer came from the overlay that a checkpoint is writing")              \
    X(lookup_hidden, "an entry of the index on disk was hidden by memory")                        \
    X(commit_abolished, "a commit met a deletion of a past that was given up")                    \
    X(apply_moved, "a replay or the cleaner put a version at a later place")                      \
    /* the replica manager */                                                                     \
    X(fetch_later, "an operation waited for pages to be read")                                    \
    X(conflict_rerun, "what an operation had read was changed meanwhile; it ran again")           \
    X(conflict_alone, "an operation that lost too often was left alone")                          \
    X(conflict_waited, "an operation waited for the one that was alone")                          \
    X(orphan_reclaimed, "an orphan of an earlier run was reclaimed")                              \
    X(orphan_in_use, "an orphan of this run was left to those who have it open")                  \
    X(read_without_atime, "a read succeeded although its access time could not be written")       \
    /* the file service */                                                                        \
    X(undone, "an operation that failed had written, and was taken back")                         \
    X(unlink_last_name, "the last name of an inode went")                                         \
    X(link_nameless, "a file without a name was given one")                                       \
    X(reclaim_named, "an orphan was to be reclaimed that has a name by now")                      \
    X(rename_replaced, "a rename took the last name of what it replaced")                         \
    X(rename_replaced_dir, "a rename replaced a directory")                                       \
    X(rename_exchanged_dirs, "two directories with different parents were exchanged")             \
    X(rename_same_file, "a rename met two names of one file")                                     \
    X(rename_into_itself, "a directory was to be moved below itself")                             \
    X(read_hole_and_data, "a read met both a hole and data")                                      \
    X(write_over_edges, "a write began and ended inside pages, with old bytes behind it")         \
    X(write_into_hole, "a part of a page was written where a hole was")                           \
    X(setattr_changes_nothing, "attributes were set to what they were, within a tick")            \
    X(truncate_inside_page, "a file was cut inside a page")                                       \
    X(zero_inside_page, "zeros were made inside a single page")                                   \
    X(zero_whole_block, "all that was left of a block became a hole")                             \
    X(copy_hole, "a hole was copied as a hole")                                                   \
    X(copy_apart, "bytes were copied between different places of their pages")                    \
    X(xattr_long, "a long attribute value went into a block")                                     \
    /* primary copy */                                                                            \
    X(election, "a replica asked the others for their votes")                                     \
    X(election_given_up, "a candidate did not get enough votes in time")                          \
    X(primary_replaced_alive, "a primary was taken for dead, and was alive")                      \
    X(primary_deaf, "a primary had no answers from enough others, and let them go on")            \
    X(primary_slow, "a primary whose answers came late gave way to another")                      \
    X(primary_left, "a primary had no vote any more, and gave way to one that has")               \
    X(election_again, "a primary needed a later view, because somebody had promised one")         \
    X(candidate, "a backup proposed itself as the primary")                                       \
    X(candidate_gave_up, "a candidate heard of the primary again, and follows it")                \
    X(later_life, "a replica was heard of that had started anew")                                 \
    X(home_outdated, "the registry had a later incarnation than the home")                        \
    X(view_withheld, "a fenced replica, or one that doubts its view, proposed none")              \
    X(replica_preserved, "a replica was copied into quarantine before a state transfer")          \
    X(registry_corrected, "a replica gave the registry a later view")                             \
    X(stopped_replicas_readmitted, "the last primary to stop put stopped replicas into the view") \
    X(memory_is_back, "a replica that had forgotten has everything again")                        \
    X(lapse, "a view was made of replicas that had all forgotten")                                \
    X(candidate_yields, "of two candidates the one with the greater number gave way")             \
    X(candidate_stands_back, "a candidate had no answer from the registry, and let others try")   \
    X(transaction_gathers, "a transaction waited for what agents had answered")                   \
    X(flush_refused, "a candidate was refused: the primary is heard of from there")               \
    X(heartbeat_of_old_view, "a heartbeat came from the primary of an earlier view")              \
    X(primary_restarted, "a primary lost its memory, and begins a new view")                      \
    X(primary_resigned, "a backup was told that the primary has stopped")                         \
    X(apart_alone, "a machine that was cut off went on with its copy")                            \
    X(apart_joined, "the primary has taken all that was done there")                              \
    X(apart_answer_found, "the copy had the answer that did not arrive")                          \
    X(apart_answer_unknown, "nobody knew whether the primary had done it")                        \
    X(copy_rejoined, "a copy took back its own changes, and followed the primary")                \
    X(trace_trimmed, "what all machines have seen was forgotten")                                 \
    X(apart_lock_lost, "others had a lock when its owner came back")                              \
    X(replica_cannot_read, "a replica could not read something, and another answered")            \
    X(primary_stands_still, "a primary whose disk does not answer gave up")                       \
    X(proposal_lost, "another view was agreed on first")                                          \
    X(proposal_unsure, "it is not known whether a proposed view stands")                          \
    X(suspect_lost, "a replica was suspected because its connection had broken")                  \
    X(suspect_slow, "a replica was suspected because its disk is slow")                           \
    X(member_diverged, "a member had records that no view has")                                   \
    X(member_lost_its_disk, "a member came back with less than everything")                       \
    X(record_gap, "a record came that does not follow the last")                                  \
    X(stream_rewound, "records were lost on the way and sent again")                              \
    X(stream_from_log, "a replica was sent records from the log on the disk")                     \
    X(stream_log_gone, "the log does not reach back to what a replica has")                       \
    X(stream_left_behind, "a replica is further behind than the records in memory")               \
    X(export_gone, "an object was not copied, because it had been deleted since")                 \
    X(copy_asked_less, "objects that came were more than a segment takes: fewer at once")         \
    X(snapshot_offered, "a replica that joins was given a snapshot to copy")                      \
    X(repair_gave_way, "a copy rested because there were calls")                                  \
    X(donor_gave_up, "a replica that copied was not heard of for long")                           \
    X(fetch_of_earlier_life, "objects came that a replica had asked for before it was killed")    \
    X(copy_leaf_same, "a leaf of the hash tree was the same")                                     \
    X(copy_leaf_differs, "a leaf of the hash tree differed")                                      \
    X(donor_damaged, "an object that was to be given was damaged, and is mended")                 \
    X(compare_again, "two replicas were compared when one had more records")                      \
    X(compare_differs, "a backup holds something else than the primary")                          \
    X(doubt_was_wrong, "an object that differed was replaced by that of most replicas")           \
    X(doubt_left, "replicas differ, and it cannot be settled")                                    \
    X(mend_other_version, "a damaged object had another version elsewhere")                       \
    X(token_amends, "a replica did not have what this machine had changed")                       \
    X(token_asks_primary, "only the primary could tell what this machine had changed")            \
    X(answer_until_lock, "an answer was given again although something had changed")              \
    X(near_behind, "a copy that should have answered a read was behind its client")               \
    X(answer_overtaken, "an answer of an earlier view came when the next had been asked")         \
    X(change_without_record, "a change changed nothing, so nothing was committed")                \
    X(failure_repeated, "a failed change that came again was answered as before")                 \
    X(reply_repeated, "a change that came again was answered as before, and not made")            \
    X(change_held, "a change had to wait for room")                                               \
    X(change_parked, "a change had to wait for leases of others")                                 \
    X(change_untold, "an agent was not told what its own change wrote")                           \
    X(batch_committed, "several answered changes were committed as one record")                   \
    X(batch_split, "the changes of a batch had to be made one by one")                            \
    X(removals_foreseen, "leases came on what will be removed next")                              \
    X(cache_full, "an agent forgot what it had not used for longest")                             \
    X(answered_change_failed, "a change that had been answered could not be made")                \
    X(session_fenced, "an agent was ended that had not written back")                             \
    X(removed_name_recorded, "a name was removed that a suspended session may still write")       \
    X(change_owed, "a change had to wait for promises of an earlier primary")                     \
    X(name_kept, "a kernel answered a path by a name that it kept")                               \
    X(session_expired, "a session was not heard of for long")                                     \
    X(replica_broken, "the store of a replica failed")                                            \
    X(lock_holder_silent, "the session of a client was ended because others want its locks")      \
    X(lock_claimed, "a new primary was told which locks a client holds")                          \
    X(lock_interrupted, "a program that waited for a lock was interrupted")                       \
    X(lock_answer_late, "an earlier primary's answer about a lock came too late")                 \
    /* transactions */                                                                            \
    X(past_gone, "an earlier state was asked for that is not kept")                               \
    X(moment_begun_again, "who reads an earlier state went on with another primary")              \
    X(quota_reached, "a change was refused, for it would have exceeded a limit")                  \
    X(quota_counted, "inodes of users were counted in the background")                            \
    X(quota_directory_moved, "a directory with a limit was moved into another one's")             \
    X(transaction_queued, "a transaction waited to begin, for one that is to be alone")           \
    X(transaction_alone, "a transaction that had lost too often was let through alone")           \
    X(transaction_too_large, "a transaction took more than it may")                               \
    X(transaction_repeated, "what a transaction was asked for twice was answered as before")      \
    X(transaction_waits, "a transaction waited for another's lock")                               \
    X(transaction_deadlock, "of transactions that waited for one another one was aborted")        \
    X(transaction_late, "a transaction was aborted, because a later one had been there")          \
    X(transaction_in_the_way, "a transaction was aborted because a single operation waited")      \
    X(transaction_in_steps, "a transaction too large for one record committed in steps")          \
    X(transaction_silent, "a transaction ends because its client is silent")                      \
    X(transaction_spilled, "a transaction wrote ahead what it had made")                          \
    X(prepared_in_the_way, "a transaction met another that was prepared, and was aborted")        \
    X(barred_by_prepared, "an operation waited for a transaction that was prepared")              \
    X(prepared_found, "a new primary found a transaction that was prepared")                      \
    X(prepared_in_doubt, "a participant asked the others what had been decided")                  \
    X(prepared_settled_itself, "a participant went on by what the others had answered")           \
    X(joint_refused, "a participant could not prepare: all were told to abort")                   \
    X(probe_came_round, "a deadlock over several volumes was found")                              \
    X(change_waits_for_transaction, "a single operation waited for a transaction's lock")         \
    X(answer_let_go, "what was answered longest ago made room")                                   \
    X(answer_forgotten, "a change that may have been made long ago was not made again")           \
    X(handle_used, "a file was used that its client may not open any more")                       \
    X(visitor_gone, "a client that had locks is not heard of")                                    \
    X(relay_passed, "a replica passed on what a client said to the primary")                      \
    X(went_round, "a client reaches the primary by way of another replica")

enum mark {
#define X(name, text) MARK_##name,
    MARK_TABLE(X)
#undef X
        MARK_COUNT
};

enum mutant {
    MUTANT_NONE = 0,
#define X(name, text) MUTANT_##name,
    MUTANT_TABLE(X)
#undef X
        MUTANT_COUNT
};

#endif
