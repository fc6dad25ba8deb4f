# Replicas that all take changes, in memory; and once more with the mutants of their rules.
lazy_sources = files('lazy_test.c', 'council_test.c', 'judge_test.c', 'ruled_test.c', 'together.c', 'world.c', '../fs/fixture.c')
test('lazy', executable('lazy_test', lazy_sources, dependencies: [core_dep, cmocka]), suite: ['unit', 'computing'], timeout: 90)
lazy_instrumented = executable('lazy_instrumented', lazy_sources, build_by_default: false,
  dependencies: [core_instrumented_dep, cmocka])
# Whole versions of files, in the same world.
versions_sources = files('versions_test.c', 'versions_random.c', 'scripted.c', 'together.c', 'world.c', '../fs/fixture.c',
  '../reconcile/rows.c', '../reconcile/script.c')
test('whole versions', executable('whole_versions_test', versions_sources, dependencies: [core_dep, cmocka]), suite: ['unit', 'computing'],
  timeout: 120)
test('known sets', executable('known_sets_test', 'known_sets_test.c', 'together.c', 'world.c', '../fs/fixture.c',
  dependencies: [core_dep, cmocka]), suite: ['unit', 'computing'], timeout: 120)
# Whom they tell, and when: real replicas in the simulator.
test('spread', executable('spread_test', 'spread_test.c', 'sites.c', dependencies: [sim_dep, cmocka]), suite: ['unit', 'computing'])
test('upkeep', executable('upkeep_test', 'upkeep_test.c', 'three_sites.c', dependencies: [sim_dep, cmocka]), suite: ['unit', 'computing'])
test('undone', executable('undone_test', 'undone_test.c', 'three_sites.c', dependencies: [sim_dep, cmocka]), suite: ['unit', 'computing'])
test('long absence', executable('long_absence_test', 'absence_test.c', 'absence.c', 'three_sites.c', dependencies: [sim_dep, cmocka]),
  suite: ['unit', 'computing'], timeout: 90)
test('salvaged names', executable('salvaged_names_test', 'salvaged_names_test.c', 'absence.c', 'three_sites.c',
  dependencies: [sim_dep, cmocka]), suite: ['unit', 'computing'], timeout: 90)
test('salvage listed', executable('salvage_listed_test', 'salvage_listed_test.c', 'absence.c', 'three_sites.c',
  dependencies: [sim_dep, cmocka]), suite: ['unit', 'computing'], timeout: 90)
spread_instrumented = executable('spread_instrumented', 'spread_test.c', 'sites.c', build_by_default: false,
  dependencies: [sim_instrumented_dep, cmocka])
# Their clients' leases.
test('gossip leases', executable('gossip_leases_test', 'leases_test.c', 'sites.c', dependencies: [sim_dep, cmocka]), suite: ['unit', 'computing'])
gossip_leases_instrumented = executable('gossip_leases_instrumented', 'leases_test.c', 'sites.c', build_by_default: false,
  dependencies: [sim_instrumented_dep, cmocka])
test('gossip tokens', executable('gossip_tokens_test', 'tokens_test.c', 'sites.c', dependencies: [sim_dep, cmocka]), suite: ['unit', 'computing'])
# What they send over slow links, when they are idle, and for a repair.
test('pull', executable('pull_test', 'pull_test.c', 'sites.c', dependencies: [sim_dep, cmocka]), suite: ['unit', 'computing'], timeout: 90)
pull_instrumented = executable('pull_instrumented', 'pull_test.c', 'sites.c', build_by_default: false,
  dependencies: [sim_instrumented_dep, cmocka])
test('traffic', executable('traffic_test', 'traffic_test.c', 'sites.c', dependencies: [sim_dep, cmocka]), suite: ['unit', 'computing'])
traffic_instrumented = executable('traffic_instrumented', 'traffic_test.c', 'sites.c', build_by_default: false,
  dependencies: [sim_instrumented_dep, cmocka])
