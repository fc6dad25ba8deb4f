/* SPDX-License-Identifier: MIT
 *
 * mutants_apart.h: the part of mutants.h about machines that were cut off, and went on.
 */
#ifndef PACTFS_BASE_MUTANTS_APART_H
#define PACTFS_BASE_MUTANTS_APART_H

#define MUTANT_TABLE_APART(X)                                                                   \
    X(apart_sees_all, "every author is taken to have seen everything")                          \
    X(apart_loses_version, "of two versions of a file the earlier is lost")                     \
    X(apart_first_decides, "the first of several changes decides which version has the name")   \
    X(apart_earlier_keeps_name, "of two things of one name the earlier keeps it")               \
    X(apart_earlier_value, "of two values of an attribute the earlier holds")                   \
    X(apart_merges_nothing, "directories that were made under one name stay two")               \
    X(apart_moves_back, "a move holds although a later one was there before")                   \
    X(apart_gone_stays_gone, "what was removed does not come back for a later change")          \
    X(apart_removes_changed, "a removal takes contents that its author had not seen")           \
    X(apart_removes_moved, "a removal takes what others have carried off")                      \
    X(apart_removes_last_name, "two names of a file are removed, each as one of two")           \
    X(apart_rights_kept, "a right that was withdrawn holds for who was away")                   \
    X(apart_set_id_covers_all, "a set-id bit covers contents that nobody had seen")             \
    X(apart_mode_as_whole, "of two changes of a mode only one holds")                           \
    X(apart_forgets_beside, "a version beside is not the one that its author goes on with")     \
    X(apart_appends_twice, "what was appended when a machine was cut off is appended again")    \
    X(copy_behind_answers, "a machine goes on with a copy that lacks what it was answered")     \
    X(own_changes_seen_as_others, "a machine takes its own changes for all that others did")    \
    X(answer_in_copy_ignored, "what the primary has done is done on the copy once more")        \
    X(maybe_not_told, "of what may have been done when it was cut off a machine says nothing")  \
    X(locks_left_behind, "who comes back has lost its locks, and does not know")                \
    X(change_not_written_down, "what is done on the copy stays there")                          \
    X(round_grows, "what was sent is folded with what was done later")                          \
    X(copy_ahead_of_commits, "a machine's copy has what may never be committed")                \
    X(lazy_late_at_end, "a late update takes effect behind those that it comes before")         \
    X(lazy_order_changes, "a decision puts updates before some that had their final places")    \
    X(lazy_decided_by_few, "something is decided by fewer than half of the replicas")           \
    X(lazy_immediate_by_few, "an immediate change is made without the promise of all replicas") \
    X(lazy_seat_in_memory, "a replica keeps what it has promised in memory alone")              \
    X(lazy_promises_twice,                                                                      \
      "a replica takes part in a ballot that is less than one it has promised")                 \
    X(lazy_accepts_old_ballot,                                                                  \
      "a replica accepts a proposal although it has promised a greater ballot")                 \
    X(lazy_proposal_forgotten, "a replica proposes its own although something was accepted")    \
    X(lazy_seat_taken_early,                                                                    \
      "a replica with a new disk takes part before it has asked the others")                    \
    X(lazy_undoes_too_little, "what rests on something that is undone is not undone")           \
    X(lazy_answers_unsettled, "a replica answers while a part of the updates is undone")        \
    X(lazy_reclaims_early, "a removed file is given up while others may yet change it")         \
    X(lazy_taken_twice, "an update that is known is taken again")                               \
    X(lazy_calls_twice, "a request takes effect at each replica that it was asked of")          \
    X(lazy_trims_early, "what an update replaced is forgotten before all have it")              \
    X(lazy_omits_without_base, "a minority omits updates, and keeps no base for their salvage") \
    X(lazy_retains_all, "updates are kept for an absent replica until the volume is full")      \
    X(lazy_remembers_removed, "what removed files leave is there for ever")                     \
    X(lazy_client_goes_back, "a replica answers who has seen more than it has")                 \
    X(lazy_same_author, "what a restored backup does is taken for what was done before")        \
    X(lazy_undo_loses_data, "what is undone does not give back what it had overwritten")        \
    X(lazy_without_causes, "an update is taken before what its author had seen")                \
    X(rule_own_time, "what a rule writes has the time at which this replica runs it")           \
    X(rule_own_numbers, "the files that a rule makes have numbers of this replica's")           \
    X(rule_loses_late, "a rule that comes to another result than it had does nothing")          \
    X(rule_replaces_unseen, "a rule replaces a file that it has not read")                      \
    X(judge_forgets_readers, "who has read what is undone stays")                               \
    X(judge_overlooks_circle, "transactions stay that fit into no order")                       \
    X(judge_goes_by_forgotten, "replicas that have forgotten something judge otherwise")        \
    X(apart_clock_ahead, "whose clock is ahead has changed everything last")                    \
    X(fold_keeps_old_contents, "a file that took the place of another has its contents")        \
    X(changes_taken_twice, "a batch of changes that comes again is taken again")                \
    X(trim_waits_for_nobody, "what a machine that is away has not seen is forgotten")           \
    X(trim_says_nothing, "nobody knows up to where something was forgotten")                    \
    X(clone_unnoticed, "two copies of one copy pass for the same")                              \
    X(apart_mixes_sets, "of files that belong together each is judged by itself")               \
    X(rejoin_undoes_early, "a copy gives up its own changes before the primary's are here")     \
    X(elsewhere_reads_zeros, "contents that are not on this machine read as zeros")             \
    X(part_without_rest, "a part of a file is changed whose rest is not on this machine")       \
    X(part_hears_no_names, "what others make in a kept directory comes without contents")       \
    X(hoard_takes_own_bare, "a machine gets its own changes back without their contents")       \
    X(part_forgets_owed, "contents go that a machine needs for what it has answered")           \
    X(two_numbers_of_a_file, "what was done to a file under two numbers is folded as two")      \
    X(apart_late_as_others, "who was away for too long overwrites what it does not know")       \
    X(apart_counts_when_made, "what was answered early and made late counts as late")           \
    X(owed_behind_answers, "programs see what the copy that is to make their changes has not")  \
    X(owed_follows_others, "a copy takes what others did before it makes what was answered")    \
    X(owed_after_gap, "a change is made whose agent gave up those that it had answered before") \
    X(owed_after_failed, "a change is made although one that was answered before it could not")

#endif
