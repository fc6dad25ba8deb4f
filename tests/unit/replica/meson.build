replica_fixture = static_library('replica_fixture', 'fixture.c', dependencies: [core_dep, sim_dep, cmocka])
replica_fixture_dep = declare_dependency(link_with: replica_fixture, include_directories: include_directories('.'),
  dependencies: [core_dep, sim_dep, cmocka])
test('replica', executable('replica_test', 'execute_test.c', dependencies: replica_fixture_dep), suite: ['unit', 'computing'])
test('ancestry', executable('ancestry_test', 'ancestry_test.c', dependencies: replica_fixture_dep), suite: ['unit', 'computing'])
test('changes', executable('changes_test', 'changes_test.c', dependencies: replica_fixture_dep), suite: ['unit', 'computing'])
test('space', executable('space_test', 'space_test.c', dependencies: replica_fixture_dep), suite: ['unit', 'computing'])
quota_sources = files('quota_test.c', 'fixture.c')
test('quota', executable('quota_test', quota_sources, dependencies: [sim_dep, cmocka]), suite: ['unit', 'computing'])
quota_instrumented = executable('quota_instrumented', quota_sources, build_by_default: false,
  dependencies: [sim_instrumented_dep, cmocka])
# One replica manager, everybody else by hand; and once more with the mutants that this tries.
manager_sources = files('manager.c', 'manager_locks.c', 'manager_test.c', 'transaction_test.c', 'copying_test.c', 'memory_test.c', 'past_test.c', 'stateless_test.c', 'removing_test.c', 'stopping_test.c', 'voting_test.c', 'reader_test.c', 'guests_test.c', 'keeping_test.c', 'hosted_test.c', 'closed_test.c', 'turns_test.c', 'told_test.c', 'sick_member_test.c', 'starvation_test.c', 'fence_test.c', 'outbid_test.c', 'holdings_test.c', 'view_change_test.c', 'oplog_test.c', 'horizon_test.c')
test('replica_manager', executable('replica_manager_test', manager_sources, dependencies: [sim_dep, cmocka]), suite: ['unit', 'computing'])
manager_instrumented = executable('replica_manager_instrumented', manager_sources, build_by_default: false,
  dependencies: [sim_instrumented_dep, cmocka])
test('departure', executable('departure_test', 'departure_test.c', 'manager.c', dependencies: [sim_dep, cmocka]), suite: ['unit', 'computing'])
departure_instrumented = executable('departure_instrumented', 'departure_test.c', 'manager.c', build_by_default: false,
  dependencies: [sim_instrumented_dep, cmocka])
test('replica_slow_link', executable('replica_slow_link_test', 'slow_link_test.c', 'manager.c', dependencies: [sim_dep, cmocka]), suite: ['unit', 'computing'])
test('numbering', executable('numbering_test', 'numbering_test.c', 'manager.c', dependencies: replica_fixture_dep), suite: ['unit', 'computing'])
test('succession', executable('succession_test', 'succession_test.c', dependencies: [core_dep, cmocka]), suite: 'unit')
test('pace', executable('pace_test', 'pace_test.c', dependencies: [core_dep, cmocka]), suite: 'unit')
