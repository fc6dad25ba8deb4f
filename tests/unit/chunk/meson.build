chunk_sources = files('chunk_test.c', 'world.c')
test('chunk', executable('chunk_test', chunk_sources, dependencies: [sim_dep, cmocka]), suite: ['unit', 'computing'])
chunk_instrumented = executable('chunk_instrumented', chunk_sources, build_by_default: false,
  dependencies: [sim_instrumented_dep, cmocka])

test('chunk_layout', executable('chunk_layout_test', 'layout_test.c', 'world.c', dependencies: [sim_dep, cmocka]),
  suite: ['unit', 'computing'])

test('chunk_returning', executable('chunk_returning_test', 'returning_test.c', 'world.c', dependencies: [sim_dep, cmocka]),
  suite: ['unit', 'computing'])

chunk_repair_sources = files('repair_test.c', 'world.c')
test('chunk_repair', executable('chunk_repair_test', chunk_repair_sources, dependencies: [sim_dep, cmocka]),
  suite: ['unit', 'computing'])
chunk_repair_instrumented = executable('chunk_repair_instrumented', chunk_repair_sources, build_by_default: false,
  dependencies: [sim_instrumented_dep, cmocka])

test('chunk_id_set', executable('chunk_id_set_test', 'id_set_test.c', dependencies: [core_dep, cmocka]), suite: ['unit', 'computing'])

chunk_cold_sources = files('cold_test.c', 'world.c')
test('chunk_cold', executable('chunk_cold_test', chunk_cold_sources, dependencies: [sim_dep, cmocka]),
  suite: ['unit', 'computing'])
chunk_cold_instrumented = executable('chunk_cold_instrumented', chunk_cold_sources, build_by_default: false,
  dependencies: [sim_instrumented_dep, cmocka])

test('chunk_share', executable('chunk_share_test', 'share_test.c', 'world.c', dependencies: [sim_dep, cmocka]),
  suite: ['unit', 'computing'])
test('chunk_share_model', executable('chunk_share_model_test', 'share_model_test.c', 'world.c', dependencies: [sim_dep, cmocka]),
  suite: ['unit', 'computing'], timeout: 600)

chunk_direct_sources = files('direct_test.c', 'world.c')
test('chunk_direct', executable('chunk_direct_test', chunk_direct_sources, dependencies: [sim_dep, cmocka]),
  suite: ['unit', 'computing'])
chunk_direct_instrumented = executable('chunk_direct_instrumented', chunk_direct_sources, build_by_default: false,
  dependencies: [sim_instrumented_dep, cmocka])

test('chunk_recovery', executable('chunk_recovery_test', 'recovery_test.c', 'world.c', dependencies: [sim_dep, cmocka]),
  suite: ['unit', 'computing'])
test('chunk_import', executable('chunk_import_test', 'import_test.c', 'world.c', dependencies: [sim_dep, cmocka]),
  suite: ['unit', 'computing'])

test('chunk_server_io', executable('chunk_server_io_test', 'server_io_test.c', dependencies: [sim_dep, cmocka]),
  suite: ['unit', 'computing'])
