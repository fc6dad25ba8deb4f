/* SPDX-License-Identifier: MIT
 *
 * mutants.h: the names of all deliberate bugs: X(name, what the program does wrong). See mark.h.
 */
#ifndef PACTFS_BASE_MUTANTS_H
#define PACTFS_BASE_MUTANTS_H

#include "core/base/mutants_apart.h"
#include "core/base/mutants_cast.h"
#include "core/base/mutants_chunk.h"
#include "core/base/mutants_client.h"
#include "core/base/mutants_control.h"
#include "core/base/mutants_homes.h"
#include "core/base/mutants_locks.h"
#include "core/base/mutants_migration.h"

#define MUTANT_TABLE(X)                                                                            \
    /* the log */                                                                                  \
    X(log_skip_sync, "the log is written but not synced")                                          \
    X(log_syncs_last_file, "of several segments written, only the last is synced")                 \
    X(log_error_ignored, "a failed write or sync of the log is taken for a good one")              \
    X(log_durable_ahead, "records say that the log was durable up to themselves")                  \
    X(log_loses_entry, "the last entry of a record is left out of the log")                        \
    X(log_timer_lost, "what nobody waits for is never synced")                                     \
    X(sync_waits_for_less, "a sync covers only what had been written when it began")               \
    X(frame_unchecked, "the checksum of a frame is not looked at")                                 \
    X(spare_dir_unsynced, "new segment files are used before their directory was synced")          \
    X(spare_unreserved, "segment files are made without disk space")                               \
    /* votes */                                                                                    \
    X(votes_twice, "a replica votes for two candidates in one view")                               \
    X(follows_old_view, "what was said in an earlier view is taken")                               \
    X(commits_with_less, "a change counts as committed with a vote too few")                       \
    X(elected_with_less, "a candidate coordinates without what its voters have")                   \
    X(counts_before_view, "a log counts that has no record of the view yet")                       \
    X(reads_unconfirmed, "a read is answered without asking the others")                           \
    X(promise_not_kept, "a replica that starts anew has forgotten its promise")                    \
    X(votes_in_old_view, "a replica votes in a view before the one that it has promised")          \
    X(confirmed_long_ago, "a read is answered by what others said before it")                      \
    X(new_voters_alone, "new voters decide before the others have agreed on them")                 \
    X(new_disk_is_old, "a replica that has lost its disk has the votes that it had")               \
    X(poll_ignored, "a candidate goes by the voters that there were")                              \
    X(diverged_counts, "a log counts that is not the one of the primary")                          \
    X(committed_by_diverged, "a log that is not the one of the primary takes its word on commits") \
    X(stamps_given_again, "a new primary gives stamps that lost records of its own had")           \
    /* answers given again; multicast */                                                           \
    X(own_pause_blamed, "who has stood still takes the others for dead, and has not read yet")     \
    X(memo_of_changed, "an answer is given again after a change of what it is about")              \
    X(memo_of_before, "an answer is given again that is older than what was seen since")           \
    X(own_change_hidden, "a machine reads what it has changed as it was before")                   \
    X(read_before_own_change, "a machine reads what others change before its own change is made")  \
    X(token_passed_early, "a machine gives a token back before its changes are made")              \
    X(release_before_writes, "a lock is free before what was written under it is seen")            \
    X(acquire_keeps_answers, "who has got a lock sees what it had seen before")                    \
    X(entry_forgets_file, "who has locked a file sees it as it was before")                        \
    MUTANT_TABLE_CAST(X)                                                                           \
    /* what replicas tell one another that they hold */                                            \
    X(oral_late_counts, "what is said after its round counts")                                     \
    X(oral_commander_believed, "what a member says of itself is not compared with others")         \
    X(oral_blames_first, "the first who may have lied is taken for the liar")                      \
    /* checkpoints */                                                                              \
    X(checkpoint_before_log, "a checkpoint is written before the log is durable")                  \
    X(checkpoint_noted_late, "the place to replay from is taken after the log was synced")         \
    X(checkpoint_loses_object, "a checkpoint leaves its last object out")                          \
    X(checkpoint_drops_new, "what was committed during a checkpoint is dropped with it")           \
    X(checkpoint_keeps_dropped, "a checkpoint leaves superseded versions in the index")            \
    X(checkpoint_forgets_segment, "a checkpoint leaves the last segment out of its table")         \
    /* recovery */                                                                                 \
    X(recovery_one_segment, "a replay ends with the first segment")                                \
    X(recovery_skips_deletes, "a replay passes over deletions")                                    \
    X(recovery_keeps_index, "a replay does not change what the index has already")                 \
    X(recovery_stamp_lost, "the greatest stamp is forgotten with a restart")                       \
    X(recovery_ino_lost, "the greatest inode number is forgotten with a restart")                  \
    X(recovery_tail_kept, "what lies behind the end of the log stays there")                       \
    X(recovery_cuts_early, "the log is cut a little before its end")                               \
    X(recovery_skips_sync, "what a replay read is taken for durable as it is")                     \
    X(recovery_trusts_cache, "what a replay read is synced, but not written again")                \
    X(recovery_payload_unchecked, "a replay takes a record whose payload is torn")                 \
    /* the index, reading and cleaning */                                                          \
    X(lookup_skips_frozen, "lookups pass over the overlay that a checkpoint is writing")           \
    X(walk_skips_memory, "scans pass over what only memory has")                                   \
    X(apply_loses_page, "the last page of a longer write is not put into the index")               \
    X(read_unchecked, "pages are served whatever their checksum says")                             \
    X(cleaner_forgets_live, "the cleaner forgets objects that still exist")                        \
    X(cleaner_forgets_deletions, "the cleaner forgets deletions while old bytes are there")        \
    X(cleaner_leaves_deletion, "a moved old version lies behind the deletion that hides it")       \
    X(cleaner_moves_dead, "the cleaner writes overwritten values again, as the newest")            \
    X(cleaner_removes_early, "a cleaned file goes before a checkpoint without it is durable")      \
    X(past_not_held, "an earlier state is not kept for those who read it")                         \
    X(past_reads_newest, "who reads an earlier state is shown what is there now")                  \
    X(versions_lost_unnoticed, "a time is read of which versions are missing")                     \
    X(snapshot_not_kept, "what is overwritten goes although a snapshot has it")                    \
    X(long_history_dropped, "a copy lacks the old versions that one record does not take")         \
    X(part_forgets_versions, "a later part of an object supersedes what snapshots have")           \
    X(snapshot_not_compared, "what only a snapshot has is not copied to another replica")          \
    /* replicas */                                                                                 \
    X(note_not_logged, "the note is kept in memory only")                                          \
    X(recovery_base_lost, "where a readable log begins is forgotten with a restart")               \
    X(tail_skips_gap, "a tail passes over records that are gone")                                  \
    X(tail_ignores_adopted, "a tail passes over adopted records")                                  \
    X(tail_holds_nothing, "the cleaner takes segments that a tail has yet to read")                \
    X(adopt_keeps_newer, "an adopted object does not replace a newer one")                         \
    X(apply_keeps_divergent, "a commit does not replace deletions of an abandoned past")           \
    X(adopt_guards_nothing, "the cleaner takes adopted records before what they replace")          \
    X(digest_without_stamp, "digests of objects leave their stamps out")                           \
    X(ship_payload_unchecked, "a record from elsewhere is taken with a damaged payload")           \
    /* the replica manager */                                                                      \
    X(reply_before_durable, "a request is answered before its commit is durable")                  \
    X(read_set_unchecked, "an operation commits although what it read has changed")                \
    X(commit_in_two, "the write set of an operation is committed in two halves")                   \
    X(nospc_half, "a commit that the full disk refuses leaves its first half")                     \
    X(write_set_loses_holes, "holes are not part of the write set")                                \
    /* the file service */                                                                         \
    X(rename_keeps_old, "a rename leaves the old name where it was")                               \
    X(rename_keeps_replaced, "what a rename replaced keeps its link count")                        \
    X(rename_loses_link, "a directory moved under another is not counted there")                   \
    X(rename_loop, "a directory can be moved below itself")                                        \
    X(version_is_time, "a version is a time, which a client repeats after its clock was set back") \
    X(unlink_keeps_count, "unlink does not decrease the link count")                               \
    X(rmdir_keeps_count, "rmdir does not decrease the link count of the parent")                   \
    X(orphan_mark_lost, "what loses its last name is not marked as an orphan")                     \
    X(link_keeps_mark, "a file without a name that is given one stays marked as an orphan")        \
    X(reclaim_leaves_data, "an orphan's data stay behind")                                         \
    X(append_at_offset, "O_APPEND writes at the offset that came with the request")                \
    X(write_cuts_page, "a write inside a page loses the bytes behind it")                          \
    X(truncate_keeps_tail, "a file that is cut and grown again shows the old bytes")               \
    X(punch_too_much, "a hole takes one page more than it should")                                 \
    X(read_wrong_block, "a read that enters a second block gets the first one again")              \
    X(listing_loses_name, "a listing leaves out the last of several names")                        \
    /* primary copy: views, leases, agreement, requests, repair */                                 \
    X(primary_serves_without_lease, "a primary answers whatever its lease says")                   \
    X(takeover_within_lease, "a backup takes over while the primary may hold its lease")           \
    X(commit_without_all, "a change is committed when the primary alone has it")                   \
    X(answer_before_committed, "a change is answered before it is committed")                      \
    X(read_not_waiting, "a read does not wait for what it rests on to be committed")               \
    X(ack_before_durable, "a backup acknowledges what is not on its disk")                         \
    X(record_over_gap, "a backup takes a record that does not follow the last")                    \
    X(view_without_condition, "a view is written whatever stands in the registry")                 \
    X(join_before_has_all, "a view has a new member that does not have everything yet")            \
    X(join_too_early, "a replica joins that has not caught up")                                    \
    X(candidate_takes_less, "a candidate counts on members whose last records it lacks")           \
    X(candidate_alone, "a candidate proposes a view of itself alone")                              \
    X(candidate_blocks_others, "a candidate without a registry keeps the others frozen")           \
    X(transaction_begins_at_once, "a transaction does not see what agents have answered")          \
    X(flush_gives_nothing, "a member gives a candidate none of the records it lacks")              \
    X(join_before_durable, "a replica joins that has everything, but not durably")                 \
    X(request_of_old_view, "a request that was sent to an earlier primary is carried out")         \
    X(old_request_taken, "a request of long ago is carried out again")                             \
    X(failed_request_again, "a change that failed is tried again when it comes twice")             \
    X(quiet_reply_lost, "a change that changed nothing is tried again when it comes twice")        \
    X(reply_not_looked_up, "a request that comes again is carried out again")                      \
    X(reply_not_kept, "the reply to a change is not kept")                                         \
    X(commit_of_old_reign, "a request begun in an earlier reign commits in this one")              \
    X(copy_leaves_deleted, "one that copies keeps what the snapshot does not have")                \
    X(copy_trusts_counts, "leaves with as many objects are taken for equal")                       \
    X(torn_takes_part, "a replica that copies takes part as if it had everything")                 \
    X(empty_is_whole, "a replica with an empty disk believes that it has everything")              \
    X(received_is_durable, "what a backup has received counts as durable there")                   \
    X(reader_without_lease, "a backup answers reads though it may have left the view")             \
    X(reader_leaves_with_lease, "a view leaves a member out that may still answer reads")          \
    X(resigned_readers_forgotten, "who follows one that resigned leaves readers out at once")      \
    X(unsettled_shown, "a backup answers reads while a transaction may be committed already")      \
    X(view_not_validated, "a transaction commits though a copy has failed since it began")         \
    X(votes_within_lease, "a replica votes for another while the primary may hold its lease")      \
    X(deaf_primary_proposes, "a primary that the registry does not hear takes others out")         \
    X(nothing_forgotten, "a replica that starts anew counts as having what it held in memory")     \
    X(lives_mixed, "what a replica held in an earlier life counts for its present one")            \
    X(told_in_earlier_life, "a heartbeat for an earlier life brings a replica's memory back")      \
    X(proposed_without_memory, "a replica that has forgotten proposes a view as any other")        \
    X(sync_not_waited_for, "a sync is answered before the disks have everything")                  \
    X(sessions_forgotten, "a new primary does not know the sessions of the one before it")         \
    X(slots_share_replies, "all slots of a session keep their replies in one place")               \
    X(fetch_by_serial, "one that copies takes an answer to what it asked in an earlier life")      \
    X(copy_ends_early, "a copy ends before everything that was asked for has come")                \
    X(request_gets_new_serial, "a request that is sent to another primary gets a new number")      \
    X(torn_not_noted, "one that copies does not note that it is torn")                             \
    X(doubt_primary_never_errs, "where replicas differ, the primary does not doubt its own")       \
    X(compare_by_stamps, "a scrub compares stamps, not what objects hold")                         \
    X(mend_any_version, "a damaged object is replaced by any version")                             \
    /* leases of agents */                                                                         \
    X(leases_not_looked_at, "a change is committed whoever may answer from what it changes")       \
    X(recall_not_waited_for, "a change does not wait for the leases that were recalled")           \
    X(lease_on_what_is_wanted, "a lease is given on what a change waits for")                      \
    X(promise_outlasts_lease, "a promise lasts longer than the lease of its primary")              \
    X(promise_while_recalled, "who has not given a lease back is promised more time")              \
    X(reign_owes_nothing, "a new primary commits while promises of the one before it last")        \
    X(hand_over_within_promises, "a primary hands over while its promises last")                   \
    X(expired_promise_used, "an agent answers by itself after its promise has ended")              \
    X(late_supply_taken, "an agent takes what was supplied before it was recalled")                \
    X(epoch_ignored, "an agent goes on with what another primary supplied")                        \
    X(own_change_not_doubted, "an agent uses what its own change under way may have written")      \
    X(kept_answers_not_recalled, "a recall is answered while answers are still kept")              \
    X(change_of_what_others_hold, "an agent answers changes of what others have leases on")        \
    X(reign_waits_for_nobody, "a new primary serves before those who are ahead have come back")    \
    X(batch_forgets_replies, "only the first change of a batch has a stored reply")                \
    X(batch_failure_is_final, "the failure of a batch counts as that of its first change")         \
    X(block_map_outlives_change, "a block map stays although a concurrent write has changed it")   \
    X(changes_out_of_turn, "changes that were answered are made in any order")                     \
    X(exclusive_lease_read, "others read what an agent alone knows to have changed")               \
    X(orphan_reclaimed_at_once, "an inode without a name is reclaimed at once")                    \
    X(absent_client_holds_all, "an absent client keeps every unlinked file")                       \
    X(orphan_holders_not_asked, "nobody is asked who has an inode without a name open")            \
    X(answers_not_loaded, "a new primary does not know what was answered to clients")              \
    X(answers_without_floor, "a change that was made long ago is made again")                      \
    X(seals_not_checked, "a client is whoever it says that it is")                                 \
    X(change_without_lock, "a change that rests on a lock is made though others have the lock")    \
    X(visitors_not_heard, "nameless files are reclaimed before clients could speak up")            \
    X(locks_kept_unrenewed, "a client takes locks for its own that it could not renew")            \
    X(hurry_ignored, "what an agent has answered is not hurried to the disks when somebody waits") \
    /* transactions */                                                                             \
    X(commit_unvalidated, "a transaction commits whatever became of what it read")                 \
    X(transaction_reads_newest, "a transaction reads bytes as they are, not as they were")         \
    X(transaction_repeats, "what a transaction is asked for twice is done twice")                  \
    X(numbers_of_old_reign, "two files may get the number that two primaries have given")          \
    X(host_behind, "a transaction reads a state older than its client has seen")                   \
    X(two_phase_read_beside_writer, "a shared lock is given beside an exclusive one")              \
    X(two_phase_read_unlocked, "a transaction reads without locks")                                \
    X(two_phase_write_unlocked, "a transaction writes what others have locked")                    \
    X(two_phase_singles_pass, "single operations change what transactions have locked")            \
    X(two_phase_circle_unseen, "transactions that wait for one another do so for long")            \
    /* commits over several volumes, and in steps */                                               \
    X(prepared_unlocked, "what a prepared transaction has used stays free for others")             \
    X(silent_keep_locks, "transactions of clients that are gone keep their locks")                 \
    X(prepared_bars_nobody, "nobody waits for a transaction that is prepared")                     \
    X(prepared_forgets_locks, "a new primary does not know what prepared transactions lock")       \
    X(transaction_begins_in_doubt, "a snapshot is taken beside a prepared transaction")            \
    X(doubt_aborts, "a participant in doubt aborts, though the first has not said so")             \
    X(commit_forgotten_early, "a decision is forgotten while participants are in doubt")           \
    X(commit_quorum_of_half, "half of the participants decide for all")                            \
    X(commit_changes_sides, "who was against a commit may be for it later")                        \
    X(step_left_out, "the second step of a large commit changes nothing")                          \
    X(joint_commits_unprepared, "the first commits though another has not prepared")               \
    X(probe_not_sent, "nobody looks for deadlocks over several volumes")                           \
    /* the registry's members */                                                                   \
    X(members_remove_unchecked, "a voter is removed although the others are no majority")          \
    /* limits for users and directories */                                                         \
    X(quota_unchecked, "a limit can be exceeded")                                                  \
    X(quota_never_shrinks, "what is removed still counts for its owner and directory")             \
    X(quota_counts_twice, "counting in steps counts the last inode of each twice")                 \
    X(quota_not_inherited, "a new file counts for no directory")                                   \
    X(quota_mark_lost, "what a directory has is not counted anew where it was moved to")           \
    X(quota_names_skipped, "of large directories only the first names are gone through")           \
    X(timestamp_late_read, "a transaction reads what a later one has written")                     \
    X(timestamp_early_read, "a transaction reads what an earlier one is about to write")           \
    X(timestamp_late_write, "a transaction writes what a later one has read")                      \
    X(timestamp_early_commit, "a transaction commits before an earlier one that has read it")      \
    /* the change feed */                                                                          \
    X(feed_releases_uncommitted, "watchers hear of a change that may still be lost")               \
    X(feed_hides_gap, "a watcher that has missed events gets no rescan")                           \
    X(feed_keeps_old_paths, "events below a moved directory keep its old path")                    \
    X(feed_ignores_scopes, "a restricted watcher hears of names outside its grant")                \
    X(feed_closes_early, "a close is reported before the writes that precede it")                  \
    /* barriers */                                                                                 \
    X(barrier_skips_clients, "a snapshot does not wait for clients with write-back")               \
    X(barrier_skips_sites, "a snapshot does not wait for the other sites")                         \
    X(removal_skips_barrier, "a multi-site replica is removed before another has its changes")     \
    /* health */                                                                                   \
    X(tolerance_ignores_lag, "a replica that lags counts as able to take over")                    \
    X(tolerance_ignores_registry, "a failover is taken to need no majority of the registry")       \
    MUTANT_TABLE_CLIENT(X)                                                                         \
    MUTANT_TABLE_HOMES(X)                                                                          \
    MUTANT_TABLE_LOCKS(X)                                                                          \
    MUTANT_TABLE_CONTROL(X)                                                                        \
    MUTANT_TABLE_MIGRATION(X)                                                                      \
    MUTANT_TABLE_CHUNK(X)                                                                          \
    MUTANT_TABLE_APART(X)

#endif
