test('workspace', executable('workspace_test', 'workspace_test.c', dependencies: [core_dep, cmocka]), suite: ['unit', 'computing'])
test('execution', executable('execution_test', 'execution_test.c', dependencies: [core_dep, cmocka]), suite: ['unit', 'computing'])
test('two_phase', executable('two_phase_test', 'two_phase_test.c', dependencies: [core_dep, cmocka]), suite: ['unit', 'computing'])
test('timestamp', executable('timestamp_test', 'timestamp_test.c', dependencies: [core_dep, cmocka]), suite: ['unit', 'computing'])
test('commit', executable('commit_test', 'commit_test.c', dependencies: [core_dep, cmocka]), suite: ['unit', 'computing'])
commit_instrumented = executable('commit_instrumented', 'commit_test.c', build_by_default: false,
  dependencies: [sim_instrumented_dep, cmocka])
test('carried', executable('carried_test', 'carried_test.c', dependencies: [core_dep, cmocka]), suite: ['unit', 'computing'])
test('staged', executable('staged_test', 'staged_test.c', dependencies: [core_dep, cmocka]), suite: ['unit', 'computing'])
