test('store',
  executable('store_test', 'store_test.c', 'world.c', dependencies: [sim_dep, cmocka]),
  suite: ['unit', 'computing'], timeout: 300)
test('cleaner',
  executable('cleaner_test', 'cleaner_test.c', 'world.c', dependencies: [sim_dep, cmocka]),
  suite: ['unit', 'computing'], timeout: 60)
test('replicate',
  executable('replicate_test', 'replicate_test.c', 'pair.c', 'repair.c', 'world.c', dependencies: [sim_dep, cmocka]),
  suite: ['unit', 'computing'], timeout: 60)
test('versions',
  executable('versions_test', 'versions_test.c', 'world.c', dependencies: [sim_dep, cmocka]),
  suite: ['unit', 'computing'], timeout: 120)
versions_instrumented = executable('versions_instrumented', 'versions_test.c', 'world.c', build_by_default: false,
  dependencies: [sim_instrumented_dep, cmocka])
test('copied history',
  executable('history_test', 'history_test.c', 'pair.c', 'repair.c', 'world.c', dependencies: [sim_dep, cmocka]),
  suite: ['unit', 'computing'], timeout: 120)
test('snapshots',
  executable('snapshots_test', 'snapshots_test.c', 'pair.c', 'repair.c', 'world.c', dependencies: [sim_dep, cmocka]),
  suite: ['unit', 'computing'], timeout: 120)
snapshots_instrumented = executable('snapshots_instrumented', 'snapshots_test.c', 'pair.c', 'repair.c', 'world.c',
  build_by_default: false, dependencies: [sim_instrumented_dep, cmocka])
elsewhere_sources = files('elsewhere_test.c', 'pair.c', 'repair.c', 'world.c')
test('elsewhere', executable('elsewhere_test', elsewhere_sources, dependencies: [sim_dep, cmocka]), suite: ['unit', 'computing'],
  timeout: 60)
test('growth', executable('growth_test', 'growth_test.c', 'world.c', dependencies: [sim_dep, cmocka]), suite: ['unit', 'computing'], timeout: 120)
test('scan', executable('scan_test', 'scan_test.c', 'world.c', dependencies: [sim_dep, cmocka]), suite: ['unit', 'computing'], timeout: 120)
test('dedup', executable('dedup_test', 'dedup_test.c', 'world.c', dependencies: [sim_dep, cmocka]), suite: ['unit', 'computing'], timeout: 120)
