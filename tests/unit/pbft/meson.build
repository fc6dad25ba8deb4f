# What replicas that may lie and their clients sign, count and believe; a real one among three that the test plays. Both
# once more with deliberate bugs.
test('byzantine', executable('byzantine_test', 'byzantine_test.c', dependencies: [sim_dep, cmocka]), suite: ['unit', 'computing'])
test('byzantine replica', executable('byzantine_replica_test', 'replica_test.c', 'scene.c', dependencies: [sim_dep, cmocka]), suite: ['unit', 'computing'])
test('byzantine carried', executable('byzantine_carried_test', 'carried_test.c', 'scene.c', dependencies: [sim_dep, cmocka]), suite: ['unit', 'computing'])
test('byzantine slow link', executable('byzantine_slow_link_test', 'slow_link_test.c', 'scene.c', dependencies: [sim_dep, cmocka]), suite: ['unit', 'computing'])
test('byzantine scrub', executable('byzantine_scrub_test', 'scrub_test.c', 'scene.c', dependencies: [sim_dep, cmocka]), suite: ['unit', 'computing'])
byzantine_instrumented = executable('byzantine_instrumented', 'byzantine_test.c', build_by_default: false,
  dependencies: [sim_instrumented_dep, cmocka])
byzantine_replica_instrumented = executable('byzantine_replica_instrumented', 'replica_test.c', 'scene.c', build_by_default: false,
  dependencies: [sim_instrumented_dep, cmocka])
byzantine_carried_instrumented = executable('byzantine_carried_instrumented', 'carried_test.c', 'scene.c', build_by_default: false,
  dependencies: [sim_instrumented_dep, cmocka])
test('byzantine leases', executable('byzantine_lease_test', 'lease_test.c', 'scene.c', dependencies: [sim_dep, cmocka]), suite: ['unit', 'computing'])
byzantine_lease_instrumented = executable('byzantine_lease_instrumented', 'lease_test.c', 'scene.c', build_by_default: false,
  dependencies: [sim_instrumented_dep, cmocka])
test('byzantine write leases', executable('byzantine_write_lease_test', 'write_lease_test.c', dependencies: [sim_dep, cmocka]),
  suite: ['unit', 'computing'])
byzantine_write_lease_instrumented = executable('byzantine_write_lease_instrumented', 'write_lease_test.c', build_by_default: false,
  dependencies: [sim_instrumented_dep, cmocka])
