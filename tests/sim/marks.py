#!/usr/bin/env python3
# SPDX-License-Identifier: MIT
"""Demands that the tests reach every rare branch of the core that carries a mark (core/base/marks.h).

  marks.py [--sim PROGRAM --scenarios FILE...] [--cut PROGRAM] [--replica PROGRAM]
           [--seeds N] [--sim-seeds N] [--json FILE]

Runs N seeds of cut and of each scenario (PACTFS_SOAK=1: 10,000 and 1,000) and prints how often each mark was hit. Exit code 1 when one never was. Those
in RARE are demanded under PACTFS_SOAK=1 only.
"""
import argparse
import json
import os
import sys
from concurrent.futures import ThreadPoolExecutor

from catcher import Trouble, catchers_of

SOAK_SEEDS = {'cut': 10000, 'replica': 10000, 'sim': 1000}
BATCH = 50
PATIENCE = 120  # seconds for one seed: a checker may search until it gives up, which is no failure
# Too rare for a test of some seconds: name, and how often they were hit in 10,000 seeds of cut and 3,000 of scenarios.
RARE = {'cleaner_deletions_last': 2, 'cleaner_gave_up': 10, 'recovery_refused': 7, 'checkpoint_not_at_close': 50,
        'recovery_gap': 150,
        'answered_change_failed': 2,  # (in 150 seeds each of primary-write-back and primary-fenced)
        'election_again': 1,  # (in 100 seeds of quorum-everything3)
        'cast_causes_lost': 8, 'cast_proposed_again': 159,  # (in 1,000 seeds of cast-causal)
        'primary_left': 6}  # (in 175 seeds of quorum-places)
# Only this program can reach these: the other has no such faults. Left out where it is not given.
ONLY = {'recovery_refused': 'sim', 'read_refused': 'sim'}
# Machines that go on with a copy: reached by tests/unit/reconcile alone.
ONLY.update({name: 'journey' for name in ('apart_alone', 'apart_joined', 'apart_answer_found', 'apart_answer_unknown', 'apart_lock_lost', 'trace_trimmed', 'copy_rejoined')})
# Replicas that all take changes: tests/unit/gossip.
ONLY.update({name: 'lazy' for name in ('lazy_cause_missing', 'lazy_not_whole', 'lazy_outvoted')})
# Of a replicated volume: scenarios_test.py demands these of the seeds that it runs.
PRIMARY = (
    'log_full',  # a primary asks for space before it commits, but a backup just appends
    'quota_reached',
    'quota_counted',
    'near_in_vain',
    'read_before_registry',
    'name_kept',
    'later_life',
    'memory_is_back',
    'home_outdated',
    'view_withheld',
    'replica_preserved',
    'registry_corrected',
    'stopped_replicas_readmitted',
    'lapse',
    'election',
    'election_given_up',
    'election_again',
    'primary_deaf',
    'primary_replaced_alive',
    'primary_slow',
    'primary_left',
    'candidate',
    'candidate_gave_up',
    'candidate_yields',
    'candidate_stands_back',
    'transaction_gathers',
    'flush_refused',
    'heartbeat_of_old_view',
    'primary_restarted',
    'primary_resigned',
    'replica_cannot_read',
    'primary_stands_still',
    'proposal_unsure',
    'suspect_slow',
    'member_diverged',
    'member_lost_its_disk',
    'record_gap',
    'stream_rewound',
    'stream_from_log',
    'stream_log_gone',
    'snapshot_offered',
    'repair_gave_way',
    'copy_leaf_differs',
    'compare_differs',
    'doubt_was_wrong',
    'failure_repeated',
    'reply_repeated',
    'change_without_record',
    'change_parked',
    'change_owed',
    'change_untold',
    'removals_foreseen',
    'batch_committed',
    'batch_split',
    'session_fenced',
    'removed_name_recorded',
    'answered_change_failed',
    'replica_broken',
    'room_elsewhere',
    'lock_holder_silent',
    'lock_claimed',
    'lock_interrupted',
    'answer_let_go',
    'visitor_gone',
    'relay_passed',
    'went_round',
    'transaction_queued',
    'transaction_alone',
    'transaction_waits',
    'transaction_deadlock',
    'transaction_late',
    'change_waits_for_transaction',
    'past_gone',
    'moment_begun_again',
    'transaction_in_steps',
    'transaction_silent',
    'prepared_in_the_way',
    'barred_by_prepared',
    'prepared_found',
    'prepared_in_doubt',
    'prepared_settled_itself',
    'joint_refused',
    'probe_came_round',
    'token_amends',
    'answer_until_lock',
)
# These need what the scenarios have not: connections that break, sessions that end, large volumes.
UNREACHED = (
    'token_asks_primary',    # 12 seeds each of active-causal, -release and -entry did not
    'quota_directory_moved',  # tests/unit/replica/quota_test.c does
    'answer_forgotten',      # a client that was away while many others changed something
    'handle_used',           # clients that are not trusted
    'tail_waited',           # a log that is written in pieces of records while it is read
    'recovery_began_again',  # a crash in the middle of making a large index again
    'proposal_lost',
    'suspect_lost',
    'stream_left_behind',
    'copy_asked_less',
    'export_gone',           # a slow copy of a tree in which files are deleted
    'donor_damaged',         # bits that flip during a copy
    'compare_again',         # a scrub under load
    'doubt_left',
    'donor_gave_up',
    'copy_leaf_same',
    'mend_other_version',
    'near_behind',
    'change_held',
    'session_expired',
    'answer_overtaken',      # see tests/unit/client
    'lock_answer_late',      # see tests/unit/client
    'cache_full',            # 32 MiB of names and attributes
    'transaction_too_large', # see tests/unit/replica
    'transaction_in_the_way',
    'fetch_of_earlier_life',
    'transaction_repeated',
    'cleaner_took_deletion_along', # see tests/unit/store
    'log_waits_for_spare',   # see tests/unit/store
    'spare_refused',         # 10,000 seeds of cut did not
    'transaction_spilled',   # see tests/unit/replica
)
ONLY.update({name: 'primary' for name in PRIMARY})
ONLY.update({name: 'nobody' for name in UNREACHED})
# Marks that few seeds reach, and the scenarios of which more seeds are run when they have not been; for others, of all.
LIKELY = {
    'election_again': ('quorum-everything3', 'quorum-everything5'),
    'log_full': ('quorum-disks',),
    'removed_name_recorded': ('mount-lock-files',),
    'session_fenced': ('primary-fenced',),
    'primary_left': ('quorum-places',),
    'primary_slow': ('quorum-pauses',),
    'answered_change_failed': ('primary-fenced', 'primary-write-back'),
    'quota_reached': ('primary-limits',),
    'quota_counted': ('primary-limits',),
    'name_kept': ('primary-cut-off', 'primary-few-slots', 'primary-machines'),
    'memory_is_back': ('synced-everything', 'synced-kills', 'synced-sequences'),
    'lapse': ('synced-everything', 'synced-kills', 'synced-sequences'),
    'view_withheld': ('homes-restored',),
    'replica_preserved': ('homes-old-registry',),
    'registry_corrected': ('homes-old-registry',),
    'stopped_replicas_readmitted': ('shutdown',),
    'transaction_gathers': ('primary-transactions',),
    'lock_holder_silent': ('primary-locks',),
    'answer_let_go': ('primary-stateless',),
    'visitor_gone': ('active-reads', 'primary-stateless', 'quorum-locks'),
    'past_gone': ('primary-versions',),
    'transaction_in_steps': ('active-lists', 'copies-transactions', 'volumes-lists'),
    'transaction_silent': ('volumes-mixed',),
    'barred_by_prepared': ('active-lists', 'copies-transactions', 'volumes-lists'),
    'joint_refused': ('copies-transactions', 'volumes-bank', 'volumes-lists'),
    'probe_came_round': ('volumes-mixed',),
    'token_amends': ('active-causal', 'active-entry', 'active-fifo'),
    'answer_until_lock': ('active-entry', 'active-release', 'active-weak'),
}


def missing_of_volumes(counts, soak):
    return [name for name in PRIMARY if not counts.get(name) and (soak or name not in RARE)]


def count(catchers, seeds, jobs):
    """Adds up over all catchers; the sentences of what failed."""
    problems = []

    def one(catcher, first, last):
        failure = catcher.run(first, last, marks=True)
        if failure:
            problems.append(f'{catcher.name}: seed {failure.seed} fails: {failure.promise}: {failure.text}')

    def parts(last):
        """Enough of them that nobody is idle."""
        length = min(BATCH, -(-last // jobs))
        return [(first, min(first + length - 1, last)) for first in range(1, last + 1, length)]

    with ThreadPoolExecutor(jobs) as pool:
        for done in [pool.submit(one, c, first, last) for c in catchers for first, last in parts(seeds[c.name])]:
            done.result()
    return problems


def main(arguments):
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument('--sim')
    parser.add_argument('--scenarios', nargs='+', default=[])
    parser.add_argument('--cut')
    parser.add_argument('--replica')
    parser.add_argument('--seeds', type=int, default=200)
    parser.add_argument('--sim-seeds', type=int)
    parser.add_argument('--jobs', type=int, default=os.cpu_count() or 2)
    parser.add_argument('--json')
    options = parser.parse_args(arguments)
    soak = bool(os.environ.get('PACTFS_SOAK'))
    catchers = catchers_of(options)
    if not catchers:
        print('marks.py: nothing to run: give --sim, --cut or --replica')
        return 2
    for catcher in catchers:
        catcher.patience = PATIENCE
    try:
        table = {name: text for c in catchers for name, text in c.table('--list-marks').items()}
        quick = {'cut': options.seeds, 'replica': options.seeds, 'sim': options.sim_seeds or options.seeds}
        seeds = {c.name: (SOAK_SEEDS if soak else quick)[c.name] for c in catchers}
        problems = count(catchers, seeds, options.jobs)
    except Trouble as trouble:
        print(f'marks.py: {trouble}')
        return 1
    given = [c.name for c in catchers]
    for name, text in table.items():
        hits = {c.name: c.marks.get(name, 0) for c in catchers}
        print(f'{name:28} ' + ' '.join(f'{who} {n:<10}' for who, n in hits.items()) + text)
        if not any(hits.values()) and (soak or name not in RARE) and ONLY.get(name, given[0]) in given:
            problems.append(f'never: {name}: {text}')
    for problem in problems:
        print(problem)
    if options.json:
        with open(options.json, 'w', encoding='utf-8') as file:
            json.dump({c.name: c.marks for c in catchers}, file, indent=1)
    return 1 if problems else 0


if __name__ == '__main__':
    sys.exit(main(sys.argv[1:]))
