# SPDX-License-Identifier: MIT
# The whole program with marks and mutants: `pactfs-instrumented sim --mutant NAME --marks`.
pactfs_instrumented = executable('pactfs-instrumented', cli_variant_sources, objects: pactfs.extract_objects(cli_sources),
  build_by_default: false, c_args: cli_args, dependencies: [sim_instrumented_dep] + cli_io_deps)

# Deliberate bugs have to be noticed, rare branches reached.
catchers = ['--cut', cut_instrumented, '--replica', replica_cut_instrumented, '--sim', pactfs_instrumented, '--scenarios']
foreach name : ['power-cuts', 'lists', 'registers', 'clocks', 'disk-errors', 'disk-full', 'rot', 'everything', 'cast-sequencer', 'cast-agreed',
    'cast-causal', 'members-departures', 'members-restored', 'members-restored-majority', 'control-membership', 'control-storage',
    'control-stalls', 'members-closed-ports', 'members-shrink']
  catchers += files('../../scenarios' / name + '.scn')
endforeach
test('mutants_test', python, suite: ['sim', 'computing'], args: [files('mutants_test.py'), cut_instrumented], timeout: 120)
mutant_suites = ['sim', 'mutants', 'computing'] # `make mutants` runs these tests with --note
caught = ['--known', files('caught.txt')]
# --clean 0: without a mutant, the same catchers run in the tests marks and scenarios, and in the suites unit and model.
test('mutants', python, suite: mutant_suites, timeout: 1200, priority: 1,
  args: [files('mutants.py'), '--limit', '500', '--sim-limit', '12', '--clean', '0', caught, catchers])
test('marks', python, suite: ['sim', 'computing'], timeout: 1200, priority: 1,
  args: [files('marks.py'), '--seeds', '400', '--sim-seeds', '20', catchers])

# The same of a replicated volume, by its own scenarios.
primary = ['--primary', pactfs_instrumented, '--scenarios']
foreach name : ['agents', 'attributes', 'cut-off', 'machines', 'write-back', 'fenced', 'clocks', 'everything3', 'everything5', 'kills', 'leases', 'limits', 'locks', 'lost-disk',
    'read-one', 'stateless', 'partitions', 'rot', 'transactions', 'tree', 'snapshots', 'snapshots-parts', 'versions']
  primary += files('../../scenarios/primary-' + name + '.scn')
endforeach
foreach name : ['two-phase-bank', 'two-phase-lists', 'timestamp-bank', 'timestamp-lists', 'synced-kills', 'synced-everything',
    'volumes-bank', 'volumes-lists', 'volumes-mixed', 'copies-available', 'copies-transactions', 'active-reads', 'active-lists', 'active-causal', 'active-crossing', 'active-release', 'active-entry', 'quorum-kills', 'quorum-pauses', 'quorum-partitions', 'quorum-everything3',
    'quorum-everything5', 'quorum-sequences', 'quorum-places', 'quorum-slow', 'quorum-disks', 'quorum-locks', 'quorum-snapshots', 'gossip-sessions', 'gossip-registers', 'gossip-rules', 'gossip-leases', 'gossip-absence', 'bayou-rules',
    'cells-steps', 'cells-circle', 'cells-standby', 'cells-promotion', 'cells-contact', 'mirror-detour', 'primary-few-slots', 'primary-delegations', 'primary-backup-reads', 'primary-own-reads',
    'homes-restored', 'homes-restored-votes', 'homes-cloned', 'homes-old-registry', 'shutdown', 'shutdown-votes', 'shutdown-pair',
    'rescue-views', 'rescue-votes', 'chunks-direct', 'tolerance-views', 'tolerance-votes', 'tolerance-lag', 'feed-failovers', 'feed-transactions', 'feed-votes',
    'byzantine-write-back', 'byzantine-write-lists', 'bound-rogue', 'bound-rogue-failovers', 'primary-barrier', 'gossip-barrier', 'gossip-removal']
  primary += files('../../scenarios/' + name + '.scn')
endforeach
primary += files('pinned/restored-replica-stays-silent.scn')
by_hand = is_variable('manager_instrumented') ? ['--manager', manager_instrumented, '--manager', agent_locks_instrumented, '--manager', agent_leases_instrumented, '--manager', commit_instrumented,
  '--manager', quota_instrumented, '--manager', versions_instrumented, '--manager', voting_model_instrumented, '--manager', oral_instrumented,
  '--manager', departure_instrumented, '--manager', inode_version_instrumented, '--manager', grace_instrumented,
  '--manager', late_names_instrumented, '--manager', batch_instrumented, '--manager', bound_instrumented] : []
if is_variable('chunk_instrumented')
  by_hand += ['--manager', chunk_instrumented, '--manager', chunk_cold_instrumented, '--manager', chunk_repair_instrumented,
    '--manager', chunk_direct_instrumented, '--manager', agent_direct_instrumented]
endif
if is_variable('snapshots_instrumented')
  by_hand += ['--manager', snapshots_instrumented]
endif
test('mutants_primary', python, suite: mutant_suites, timeout: 1200, priority: 1,
  args: [files('mutants.py'), '--limit', '30', '--clean', '0', caught, by_hand, primary])
# Scripted tests catch these too. Here the programs of simulated mounts have to notice them.
mounts = []
foreach name : ['clocks', 'deaths', 'lock-files', 'long-outages', 'outages']
  mounts += files('../../scenarios/mount-' + name + '.scn')
endforeach
test('mutants_mounts', python, suite: mutant_suites, timeout: 600,
  args: [files('mutants.py'), 'no_grace_period', 'replay_after_refusal', 'removed_name_ignored', 'version_is_time', 'absent_client_holds_all',
    '--clean', '0', '--known', files('caught_mounts.txt'), '--primary', pactfs_instrumented, '--scenarios', mounts])
if is_variable('apart_instrumented')
  test('mutants_apart', python, suite: mutant_suites, timeout: 300,
    args: [files('mutants.py'), '--clean', '0', caught, '--apart', apart_instrumented])
  test('mutants_journey', python, suite: mutant_suites, timeout: 1200, priority: 1,
    args: [files('mutants.py'), '--clean', '0', '--limit', '30', caught, '--journey', journey_instrumented])
endif
if is_variable('byzantine_instrumented')
  test('mutants_byzantine', python, suite: mutant_suites, timeout: 300,
    args: [files('mutants.py'), '--clean', '0', caught, '--byzantine', byzantine_instrumented, '--byzantine', byzantine_replica_instrumented,
      '--byzantine', byzantine_carried_instrumented, '--byzantine', byzantine_lease_instrumented,
      '--byzantine', byzantine_write_lease_instrumented])
endif

if is_variable('lazy_instrumented')
  test('mutants_lazy', python, suite: mutant_suites, timeout: 300,
    args: [files('mutants.py'), '--clean', '0', caught, '--lazy', lazy_instrumented, '--lazy', spread_instrumented,
      '--lazy', gossip_leases_instrumented, '--lazy', pull_instrumented, '--lazy', traffic_instrumented])
endif

# Every scenario. Its first seed; then those behind it, with the marks of replicated volumes and a check of determinism.
test('scenarios_quick', python, suite: ['sim', 'quick', 'computing'], timeout: 300, depends: pactfs, args: [files('scenarios_test.py'), pactfs])
# A hand-over crosses a stop in a few seeds of a hundred. Few operations make many seeds cheap.
test('shutdowns', pactfs, suite: ['sim', 'computing'], timeout: 300,
  args: ['sim', files('../../scenarios/shutdown-pair.scn', '../../scenarios/shutdown-votes.scn'), '--seeds', '1-100', '--set', 'think=2s', '--jobs', '1'])
# In this seed a node joins and dies before it has recorded its release. The cell must still balance.
test('balance_after_failed_join', pactfs, suite: ['sim', 'computing'], timeout: 300,
  args: ['sim', files('../../scenarios/control-storage.scn'), '--seed', '229', '--no-shrink'])
# In this one, clients renew their sessions at a backup whose key for them is damaged.
test('sessions_with_damaged_backup', pactfs, suite: ['sim', 'computing'], timeout: 300,
  args: ['sim', files('../../scenarios/quorum-places.scn'), '--seed', '33', '--no-shrink'])
# The editor of a chunked file gets an error when another program's late change is refused.
test('sim_refusals_with_chunks', pactfs, suite: ['sim', 'computing'], timeout: 120,
  args: ['sim', files('../../scenarios/mount-lock-files.scn'), '--seeds', '1-10', '--set', 'contract=large,grace=1s', '--jobs', '1'])
foreach preset, count : {'offline': 4000, 'strong': 2000, 'mirror': 2000, 'config': 2000, 'edge': 2000, 'calendar': 2000}
  test('sim_bulk_' + preset, pactfs, suite: ['sim', 'computing'], timeout: 300, args: ['sim', files('../../scenarios/bulk-trees.scn'),
    '--seed', '1', '--no-shrink', '--set', 'contract=' + preset, '--set', 'option.bulk-files=@0@'.format(count)])
endforeach
bulk_runs = {'huge': ['strong', 'bulk-blocks=30000'], 'huge_offline': ['offline', 'bulk-blocks=20000'], 'reads': ['strong', 'bulk-reads=60000']}
foreach preset : ['strong', 'large', 'mirror', 'fast-read', 'config', 'offline', 'edge', 'calendar', 'vm']
  bulk_runs += {'deep_' + preset: [preset, 'bulk-depth=600']}
endforeach
foreach name, words : bulk_runs
  test('sim_bulk_' + name, pactfs, suite: ['sim', 'computing'], timeout: 300, args: ['sim', files('../../scenarios/bulk-trees.scn'),
    '--seed', '1', '--no-shrink', '--set', 'contract=' + words[0], '--set', 'option.bulk-files=20', '--set', 'option.' + words[1]])
endforeach
foreach preset, words : {'local': ['system=volume', 'nodes=1'], 'bft': ['system=byzantine', 'nodes=4']}
  test('sim_bulk_' + preset, pactfs, suite: ['sim', 'computing'], timeout: 300, args: ['sim', files('../../scenarios/bulk-trees.scn'),
    '--seed', '1', '--no-shrink', '--set', words[0], '--set', words[1], '--set', 'contract=' + preset,
    '--set', 'option.bulk-depth=600', '--set', 'option.bulk-blocks=5000'])
endforeach
# Shrunk runs that once broke a promise.
test('pinned', python, suite: ['sim', 'computing'], timeout: 600, args: [files('pinned_test.py'), pactfs])
# With new seeds, so a failure is a new fault. The output ends with the command that replays it.
test('search_new_seeds', pactfs, suite: 'search', timeout: 300, priority: 2, args: ['sim', '--search', '--minutes', '2', '--jobs', '1'])
test('fault_search', python, suite: ['sim', 'computing'], timeout: 300, args: [files('fault_search_test.py'), pactfs, pactfs_instrumented])
test('scenarios', python, suite: ['sim', 'computing'], timeout: 2400, depends: pactfs, priority: 1,
  args: [files('scenarios_test.py'), pactfs, pactfs_instrumented])
test('large_cell', python, suite: ['sim', 'computing'], timeout: 300, depends: pactfs, args: [files('large_cell_test.py'), pactfs])
test('sim_contracts', python, suite: ['sim', 'computing'], timeout: 300, args: [files('contracts_test.py'), pactfs])
# What is broken is reported, made smaller, replayed; processes that die, hang, are interrupted.
test('sim_test', python, suite: 'sim', timeout: 600, args: [files('sim_test.py'), pactfs, pactfs_instrumented])
executable('coverage_runner', 'coverage_runner.c', dependencies: [sim_dep, whole_file_dep]) # for scripts/coverage
