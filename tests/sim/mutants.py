#!/usr/bin/env python3
# SPDX-License-Identifier: MIT
"""Switches on every deliberate bug of the core (core/base/marks.h), one after another, and demands that it is noticed.

  mutants.py [--sim PROGRAM --scenarios FILE...] [--cut PROGRAM] [--replica PROGRAM] [--primary PROGRAM]
             [--manager PROGRAM] [--apart PROGRAM] [--journey PROGRAM] [--lazy PROGRAM...] [--byzantine PROGRAM...] [--limit N] [--sim-limit N] [--clean N] [--known FILE [--note]] [--json FILE] [MUTANT...]

For each mutant a seed that fails is looked for (search.py), up to --sim-limit in the scenarios and --limit elsewhere (PACTFS_SOAK=1:
10,000 in both). A mutant that no table below names is looked for in all scenarios. Prints a line for each: name, catcher, seed,
seconds, what was broken. Exit code 1 when one was not caught, or when --clean seeds without a mutant fail.

FILE (caught.txt) has where each was caught the last time, which is tried first. --note writes what was found into it; it also exits
with 1 if the search met a seed that fails without a mutant.
"""
import argparse
import json
import os
import sys
import time
from concurrent.futures import ThreadPoolExecutor, as_completed

import planted
from catcher import Trouble, catchers_of
from search import Note, Search, read_notes, write_notes

SOAK_LIMIT = 10000
# Of the store of a replica: power cuts under it alone.
REPLICA = (
    'note_not_logged',
    'recovery_base_lost',
    'tail_skips_gap',
    'tail_ignores_adopted',
    'tail_holds_nothing',
    'adopt_keeps_newer',
    'apply_keeps_divergent',
    'adopt_guards_nothing',
    'digest_without_stamp',
    'ship_payload_unchecked',
)
# Of a replicated volume: its own scenarios, in a run of their own.
PRIMARY = (
    'bound_group_believed',
    'bound_check_believed',
    'bound_time_believed',
    'bound_ctime_believed',
    'bound_number_used_again',
    'bound_lists_any_directory',
    'bound_gets_any_attribute',
    'bound_excludes_any_inode',
    'bound_holds_for_ever',
    'bound_cache_unchecked',
    'pass_outlives_closing',
    'closing_awaits_nobody',
    'groups_keep_leases',
    'waiting_call_keeps_groups',
    'barrier_skips_clients',
    'barrier_skips_sites',
    'removal_skips_barrier',
    'write_lease_read',
    'write_lease_written',
    'write_lease_returned_early',
    'bundle_overtaken',
    'old_home_unnoticed',
    'restart_continues_timeline',
    'backup_compares_views',
    'old_member_trusted',
    'members_not_awaited',
    'correction_not_awaited',
    'incarnation_not_durable',
    'fenced_serves_alone',
    'overwritten_unpreserved',
    'stop_shrinks_view',
    'stale_replica_readmitted',
    'move_thaws_in_doubt',
    'move_serves_on_vote',
    'move_without_votes',
    'move_within_leases',
    'standby_tears_anchor',
    'standby_claims_unsynced',
    'promotion_unheeded',
    'fork_unheeded',
    'cells_never_call',
    'deletion_forgets_standby',
    'rescue_outlasts_report',
    'primary_serves_without_lease',
    'two_phase_read_beside_writer',
    'two_phase_read_unlocked',
    'two_phase_write_unlocked',
    'two_phase_singles_pass',
    'two_phase_circle_unseen',
    'timestamp_early_read',
    'timestamp_late_write',
    'timestamp_early_commit',
    'commit_without_all',
    'feed_releases_uncommitted',
    'feed_hides_gap',
    'feed_keeps_old_paths',
    'feed_ignores_scopes',
    'feed_closes_early',
    'answer_before_committed',
    'read_not_waiting',
    'record_over_gap',
    'reply_not_looked_up',
    'reply_not_kept',
    'copy_leaves_deleted',
    'copy_trusts_counts',
    'torn_takes_part',
    'empty_is_whole',
    'sessions_forgotten',
    'slots_share_replies',
    'copy_ends_early',
    'request_gets_new_serial',
    'lease_on_what_is_wanted',
    'expired_promise_used',
    'late_supply_taken',
    'epoch_ignored',
    'own_change_not_doubted',
    'kept_answers_not_recalled',
    'doubt_primary_never_errs',
    'compare_by_stamps',
    'lock_readers_beside_writer',
    'lock_waits_forgotten',
    'lock_circle_unseen',
    'lock_grace_skipped',
    'lock_holder_not_marked',
    'lock_loss_untold',
    'delegation_not_recalled',
    'delegation_of_shared_file',
    'delegation_returned_empty',
    'delegation_withdrawn_kept',
    'header_outdated',
    'leased_read_overtakes',
    'grantor_anyone_speaks',
    'answers_not_loaded',
    'locks_kept_unrenewed',
    'change_of_what_others_hold',
    'prepared_unlocked',
    'prepared_bars_nobody',
    'prepared_forgets_locks',
    'transaction_begins_in_doubt',
    'step_left_out',
    'joint_commits_unprepared',
    'probe_not_sent',
    'silent_keep_locks',
    'memo_of_before',
    'host_behind',
    'own_change_hidden',
    'read_before_own_change',
    'acquire_keeps_answers',
    'entry_forgets_file',
    'rule_own_time',
    'rule_own_numbers',
    'rule_loses_late',
    'lazy_client_goes_back',
    'lazy_omits_without_base',
    'lazy_retains_all',
    'any_asks_same_replica',
    'any_waits_long',
    'any_prefers_late',
    'any_never_retries',
    'queued_change_unseen',
    'rescue_needless',
    'rescue_takes_oldest',
    'rescue_ignores_view',
    'tolerance_ignores_lag',
    'tolerance_ignores_registry',
)
# Of a replica manager, in histories that chance seldom makes: schedules by hand (tests/unit/replica/manager_test.c);
# and of an agent's locks and leases (tests/unit/client/locks_test.c, leases_test.c), and of commits (tests/unit/txn/commit_test.c).
BY_HAND = (
    'owed_after_failed',
    'received_is_durable',
    'ack_before_durable',
    'stop_leaves_successor_alone',
    'stop_forgets_last_change',
    'foreign_view_stands',
    'version_is_time',
    'former_groups_linger',
    'bound_never_penalised',
    'penalty_ends_with_term',
    'number_inherits_rights',
    'covering_outlives_rename',
    'batch_forgets_replies',
    'batch_failure_is_final',
    'block_map_outlives_change',
    'chunk_keeps_log_pages',
    'chunk_cut_forgotten',
    'chunk_not_synced',
    'chunk_name_not_synced',
    'chunk_one_copy_suffices',
    'chunk_same_node',
    'chunk_split_counts_twice',
    'chunk_ids_restart',
    'chunk_deleted_early',
    'chunk_judges_new_ids',
    'chunk_ignores_snapshots',
    'chunk_ignores_pins',
    'chunk_ignores_versions',
    'chunk_gone_is_zeros',
    'chunk_write_leaves_log_pages',
    'chunk_overwrites_newer',
    'chunk_missing_is_zeros',
    'chunk_sum_unseeded',
    'cold_lost_is_zeros',
    'cold_not_verified',
    'cold_commits_early',
    'cold_commits_stale_record',
    'cold_id_not_stable',
    'cold_same_domain',
    'cold_inventory_takes_new',
    'cold_not_read_back',
    'cold_object_deleted_early',
    'cold_partial_listing_deletes',
    'chunk_drops_while_pending',
    'chunk_drops_when_short',
    'chunk_trims_unverified',
    'chunk_deletes_last_source',
    'chunk_unmounted_is_empty',
    'chunk_same_rack',
    'chunk_repairs_in_order',
    'chunk_held_collects',
    'chunk_lent_early',
    'chunk_closed_referenced',
    'chunk_chain_answers_early',
    'direct_reference_overtakes',
    'direct_first_piece_suffices',
    'direct_doubtful_overwritten',
    'direct_missing_is_zeros',
    'move_ignores_view',
    'move_ignores_cancel',
    'memo_of_changed',
    'queued_change_overtaken',
    'oral_late_counts',
    'oral_commander_believed',
    'oral_blames_first',
    'takeover_within_lease',
    'own_pause_blamed',
    'view_without_condition',
    'join_before_has_all',
    'join_before_durable',
    'join_too_early',
    'candidate_takes_less',
    'candidate_alone',
    'flush_gives_nothing',
    'candidate_blocks_others',
    'transaction_begins_at_once',
    'request_of_old_view',
    'numbers_of_old_reign',
    'old_request_taken',
    'failed_request_again',
    'quiet_reply_lost',
    'commit_of_old_reign',
    'torn_not_noted',
    'mend_any_version',
    'orphan_reclaimed_at_once',
    'orphan_holders_not_asked',
    'absent_client_holds_all',
    'leases_not_looked_at',
    'recall_not_waited_for',
    'promise_outlasts_lease',
    'long_lease_not_inherited',
    'long_lease_ends_with_session',
    'promise_while_recalled',
    'reign_owes_nothing',
    'hand_over_within_promises',
    'answers_without_floor',
    'hurry_ignored',
    'seals_not_checked',
    'change_without_lock',
    'visitors_not_heard',
    'lock_freed_early',
    'lock_answer_of_old_reign',
    'lock_answer_however_old',
    'lock_claims_given_back',
    'delegation_outlasts_lease',
    'delegation_survives_claim',
    'leased_read_any_version',
    'token_passed_early',
    'release_before_writes',
    'commit_unvalidated',
    'transaction_reads_newest',
    'fetch_by_serial',
    'timestamp_late_read',
    'transaction_repeats',
    'reign_waits_for_nobody',
    'no_grace_period',
    'footprint_ignored',
    'lease_released_early',
    'replay_after_refusal',
    'removed_name_ignored',
    'changes_out_of_turn',
    'owed_after_gap',
    'exclusive_lease_read',
    'deaf_primary_proposes',
    'reader_without_lease',
    'unsettled_shown',
    'reader_leaves_with_lease',
    'resigned_readers_forgotten',
    'view_not_validated',
    'votes_twice',
    'votes_within_lease',
    'lease_without_quorum',
    'elected_inherits_nothing',
    'vote_without_horizon',
    'start_forgets_leases',
    'answers_after_vote',
    'old_resignation_counts',
    'joint_ends_within_leases',
    'deposed_primary_informs',
    'follows_old_view',
    'commits_with_less',
    'elected_with_less',
    'counts_before_view',
    'reads_unconfirmed',
    'promise_not_kept',
    'stamps_given_again',
    'votes_in_old_view',
    'confirmed_long_ago',
    'new_voters_alone',
    'new_disk_is_old',
    'poll_ignored',
    'diverged_counts',
    'committed_by_diverged',
    'later_stamp_acknowledges',
    'later_stamp_ends_fence',
    'hand_over_drops_inherited',
    'late_take_over_ends_leases',
    'resignation_drops_inherited',
    'candidate_holds_primary',
    'outdated_home_stays_alone',
    'fenced_supplies_records',
    'unconfirmed_supplies_records',
    'flush_outlives_fence',
    'deposed_primary_ends_fence',
    'equal_stamps_match',
    'transfer_trusts_stamps',
    'proposal_outlives_fence',
    'exemption_ends_with_term',
    'backup_repeats_proposal',
    'fence_hides_leases',
    'doubt_not_shared',
    'replaced_primary_reads_on',
    'sync_not_waited_for',
    'nothing_forgotten',
    'lives_mixed',
    'told_in_earlier_life',
    'proposed_without_memory',
    'versions_lost_unnoticed',
    'snapshot_not_kept',
    'snapshot_not_compared',
    'long_history_dropped',
    'part_forgets_versions',
    'past_not_held',
    'past_reads_newest',
    'cleaner_leaves_deletion',
    'doubt_aborts',
    'commit_forgotten_early',
    'commit_quorum_of_half',
    'commit_changes_sides',
    'quota_unchecked',
    'quota_never_shrinks',
    'quota_counts_twice',
    'quota_not_inherited',
    'quota_mark_lost',
    'quota_names_skipped',
)
# Of the rules by which changes of machines that were cut off are judged (tests/unit/reconcile).
APART = (
    'apart_sees_all',
    'apart_loses_version',
    'apart_first_decides',
    'apart_earlier_keeps_name',
    'apart_earlier_value',
    'apart_merges_nothing',
    'apart_moves_back',
    'apart_gone_stays_gone',
    'apart_removes_changed',
    'apart_removes_moved',
    'apart_removes_last_name',
    'apart_rights_kept',
    'apart_set_id_covers_all',
    'apart_mode_as_whole',
    'apart_forgets_beside',
    'apart_late_as_others',
    'fold_keeps_old_contents',
    'changes_taken_twice',
)
# Of agents that go on with a copy, and bring home what was done there.
JOURNEY = (
    'apart_clock_ahead',
    'apart_appends_twice',
    'copy_behind_answers',
    'copy_ahead_of_commits',
    'own_changes_seen_as_others',
    'answer_in_copy_ignored',
    'maybe_not_told',
    'locks_left_behind',
    'change_not_written_down',
    'round_grows',
    'apart_mixes_sets',
    'clone_unnoticed',
    'rejoin_undoes_early',
    'elsewhere_reads_zeros',
    'part_without_rest',
    'part_hears_no_names',
    'part_forgets_owed',
    'hoard_takes_own_bare',
    'two_numbers_of_a_file',
    'trim_waits_for_nobody',
    'trim_says_nothing',
    'apart_counts_when_made',
    'owed_behind_answers',
    'owed_follows_others',
)
# Of replicas that all take changes (tests/unit/gossip).
LAZY = (
    'lazy_late_at_end',
    'lazy_order_changes',
    'lazy_decided_by_few',
    'lazy_immediate_by_few',
    'lazy_seat_in_memory',
    'lazy_promises_twice',
    'lazy_accepts_old_ballot',
    'lazy_proposal_forgotten',
    'lazy_seat_taken_early',
    'lazy_undoes_too_little',
    'lazy_answers_unsettled',
    'lazy_reclaims_early',
    'lazy_taken_twice',
    'lazy_without_causes',
    'lazy_calls_twice',
    'lazy_same_author',
    'lazy_undo_loses_data',
    'lazy_trims_early',
    'lazy_remembers_removed',
    'judge_forgets_readers',
    'judge_overlooks_circle',
    'judge_goes_by_forgotten',
    'rule_replaces_unseen',
    'gossip_tells_unasked',
    'gossip_tells_only_asked',
    'gossip_never_asks',
    'gossip_never_tires',
    'gossip_calls_one',
    'gossip_pushes_all',
    'gossip_all_pull_from_afar',
    'rest_counts_as_silence',
    'repair_ignores_rate',
    'gossip_overtakes_leases',
    'gossip_recall_unawaited',
    'lessee_epoch_repeats',
    'lessee_forgotten_early',
    'grantor_left_early',
    'grantor_cache_kept',
    'grantor_changes_scattered',
)
# Of replicas that may lie, and their clients (tests/unit/pbft).
BYZANTINE = (
    'bundle_repeats',
    'revocation_forgotten',
    'revocation_untold',
    'revoked_pass_cached',
    'prepared_judged_again',
    'pin_ignored',
    'former_owner_amends',
    'believes_too_few',
    'any_authenticator_holds',
    'leader_trusts_mac',
    'read_leases_ignored',
    'read_leases_forgotten',
    'transfer_passes_leases',
    'old_change_passes_lease',
    'cache_beside_change',
    'own_change_cached',
    'lease_of_too_few',
    'signatures_counted',
    'decides_with_fewer',
    'prepared_ignored',
    'proposal_unjustified',
    'vote_not_kept',
    'restart_votes_again',
    'votes_in_left_round',
    'letter_unchecked',
    'own_time_taken',
    'failure_unkept',
    'own_full_disk_answered',
    'copy_unchecked',
    'liar_untold',
    'answer_of_another',
    'any_mac_holds',
    'request_held_back',
    'letter_for_ever',
    'locks_for_ever',
    'answers_for_ever',
    'scrub_unmended',
    'votes_unrelayed',
    'begins_alone',
)
# Only this catcher can notice these: the other has no such faults or operations. Left out where it is not given.
ONLY = {
    'read_unchecked': 'sim',          # a bit that flips in a file's data
    'recovery_trusts_cache': 'cut',   # a process that starts again after a disk error, on the same machine
    'write_set_loses_holes': 'cut',   # holes
    'punch_too_much': 'cut',
    'link_keeps_mark': 'cut',         # files made without a name
    'write_cuts_page': 'cut',        # writes into the middle
    'truncate_keeps_tail': 'cut',     # files cut and grown
}
# Of a group that multicasts.
CAST = (
    'cast_sure_early',
    'cast_goes_on_shut',
    'cast_cut_least',
    'cast_beyond_cut',
    'cast_causes_ignored',
    'cast_cut_open',
    'cast_given_twice',
    'cast_undecided_skipped',
    'cast_life_ignored',
)
ONLY.update({name: 'search' for name in planted.planted()})  # make planted, unless a table names another catcher
ONLY.update({name: 'sim' for name in CAST})
ONLY.update({name: 'primary' for name in PRIMARY})
ONLY.update({name: 'manager' for name in BY_HAND})
ONLY.update({name: 'replica' for name in REPLICA})
ONLY.update({name: 'lazy' for name in LAZY})
ONLY.update({name: 'apart' for name in APART})
ONLY.update({name: 'journey' for name in JOURNEY})
ONLY.update({name: 'byzantine' for name in BYZANTINE})


def hunt(catchers, mutant, notes):
    """The row of one mutant."""
    start = time.monotonic()
    able = [c for c in catchers if ONLY.get(mutant, c.name) == c.name] or catchers
    search = Search(mutant, able, notes, anywhere=mutant not in ONLY)
    try:
        found = search.run()
    except Trouble as trouble:
        return {'mutant': mutant, 'caught': False, 'trouble': str(trouble)}
    row = {'mutant': mutant, 'caught': bool(found), 'seconds': round(time.monotonic() - start, 1),
           'faults': [f'{fault.where}: seed {fault.seed} fails without a mutant: {fault.promise}: {fault.text}' for fault in search.faults]}
    if not found:
        return {**row, 'missed_by': list(dict.fromkeys(c.name for c in able))}
    catcher, failure = found
    return {**row, 'catcher': catcher.name, 'seeds': failure.seed, 'scenario': failure.where, 'promise': failure.promise,
            'text': failure.text}


def line_of(row):
    if not row['caught']:
        why = row.get('trouble') or f'NOT CAUGHT by {", ".join(row["missed_by"])}'
        return f'{row["mutant"]:28} {why}'
    where = row['scenario'] or row['catcher']
    return (f'{row["mutant"]:28} {where:16} {row["seeds"]:6} seeds {row["seconds"]:6.1f} s  '
            f'{row["promise"]}: {row["text"][:90]}')


def clean_run(catchers, count):
    """True when seeds without a mutant pass: a catcher that always fails catches everything."""
    good = True
    for catcher in catchers:
        failure = catcher.run(1, count) if count else None
        if failure:
            print(f'{catcher.name}: seed {failure.seed} fails without a mutant: {failure.promise}: {failure.text}')
            good = False
    return good


def choose(catchers, table, wanted):
    unknown = [name for name in wanted if name not in table]
    if unknown:
        raise Trouble('no such mutant: ' + ', '.join(unknown))
    if wanted:
        return wanted
    given = [catcher.name for catcher in catchers]
    if given == ['apart']:
        return list(APART)
    if set(given) == {'lazy'}:
        return list(LAZY)
    if given == ['journey']:
        return list(JOURNEY)
    if set(given) == {'byzantine'}:
        return list(BYZANTINE)
    if given[0] == 'primary':
        return list(PRIMARY + (BY_HAND if 'manager' in given else ()))
    left_out = [name for name in table if ONLY.get(name, given[0]) not in given]
    if left_out:
        print(f'left out, for want of their catcher: {", ".join(left_out)}')
    return [name for name in table if name not in left_out]


def parse(arguments):
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument('--sim')
    parser.add_argument('--scenarios', nargs='+', default=[])
    parser.add_argument('--primary')
    parser.add_argument('--manager', action='append')
    parser.add_argument('--apart')
    parser.add_argument('--journey')
    parser.add_argument('--lazy', action='append')
    parser.add_argument('--byzantine', action='append')
    parser.add_argument('--cut')
    parser.add_argument('--replica')
    parser.add_argument('--limit', type=int, default=64)
    parser.add_argument('--sim-limit', type=int)
    parser.add_argument('--clean', type=int, default=20)
    parser.add_argument('--jobs', type=int, default=os.cpu_count() or 2)
    parser.add_argument('--json')
    parser.add_argument('--known')
    parser.add_argument('--note', action='store_true')
    parser.add_argument('mutants', nargs='*')
    options = parser.parse_args(arguments)
    if options.note and not options.known:
        parser.error('--note needs --known FILE')
    return options


def report(rows, catchers, options):
    caught = [row for row in rows if row['caught']]
    by = {}
    for row in caught:
        by[row['catcher']] = by.get(row['catcher'], 0) + 1
    print(f'{len(caught)} of {len(rows)} mutants caught ({", ".join(f"{n} by {k}" for k, n in by.items())})')
    if options.json:
        with open(options.json, 'w', encoding='utf-8') as file:
            json.dump({'limits': {c.name: c.limit for c in catchers}, 'mutants': rows}, file, indent=1)
    return len(caught) == len(rows)


def main(arguments):
    options = parse(arguments)
    soak = bool(os.environ.get('PACTFS_SOAK'))
    catchers = catchers_of(options)
    for catcher in catchers:
        quick = options.sim_limit if catcher.name == 'sim' and options.sim_limit else options.limit
        catcher.limit = 1 if catcher.seedless else SOAK_LIMIT if soak else quick
    if not catchers:
        print('mutants.py: nothing to catch them with: give --sim, --cut or --replica')
        return 2
    try:
        table = {name: text for catcher in catchers for name, text in catcher.table('--list-mutants').items()}
        names = choose(catchers, table, options.mutants)
        good = clean_run(catchers, options.clean)
    except Trouble as trouble:
        print(f'mutants.py: {trouble}')
        return 1
    rows, moved = [], {}
    notes = read_notes(options.known)
    with ThreadPoolExecutor(options.jobs) as pool:
        for done in as_completed([pool.submit(hunt, catchers, name, notes) for name in names]):
            row = done.result()
            print(line_of(row), *row.get('faults', ()), sep='\n', flush=True)
            rows.append(row)
            if row['caught'] and (note := Note(row['catcher'], row['scenario'], row['seeds'])) != notes.get(row['mutant']):
                moved[row['mutant']] = note
                if options.note:  # at once, so that an interrupted search keeps its results
                    write_notes(options.known, {row['mutant']: note}, table)
    if options.note:
        write_notes(options.known, {}, table)
        good = good and not any(row.get('faults') for row in rows)
    elif moved and options.known:
        print(f'{len(moved)} seeds had to be searched for; make mutants notes them')
    return 0 if report(rows, catchers, options) and good else 1


if __name__ == '__main__':
    sys.exit(main(sys.argv[1:]))
