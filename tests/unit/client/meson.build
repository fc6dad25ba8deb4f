test('agent refs', executable('agent_refs_test', 'refs_test.c', dependencies: [core_dep, cmocka]), suite: ['unit', 'computing'])
test('agent read window', executable('agent_read_window_test', 'read_window_test.c', dependencies: [core_dep, cmocka]), suite: ['unit', 'computing'])
test('agent read order', executable('agent_read_order_test', 'read_order_test.c', dependencies: [core_dep, cmocka]), suite: ['unit', 'computing'])
test('agent twins', executable('agent_twins_test', 'twins_test.c', dependencies: [core_dep, cmocka]), suite: ['unit', 'computing'])
test('agent editions', executable('agent_editions_test', 'editions_test.c', dependencies: [core_dep, cmocka]), suite: ['unit', 'computing'])
test('agent', executable('agent_test', 'agent_test.c', dependencies: replica_fixture_dep), suite: ['unit', 'computing'])
agent_locks_sources = files('locks_test.c', 'managers.c')
test('agent locks', executable('agent_locks_test', agent_locks_sources, dependencies: [core_dep, sim_dep, cmocka]), suite: ['unit', 'computing'])
agent_locks_instrumented = executable('agent_locks_instrumented', agent_locks_sources, build_by_default: false,
  dependencies: [sim_instrumented_dep, cmocka])
test('edition log', executable('edition_log_test', 'edition_log_test.c', dependencies: [core_dep, cmocka]), suite: ['unit', 'computing'])
test('agent jury', executable('agent_jury_test', 'jury_test.c', dependencies: [core_dep, sim_dep, cmocka]), suite: ['unit', 'computing'])
test('agent remote', executable('agent_remote_test', 'remote_test.c', 'managers.c',
  dependencies: [core_dep, sim_dep, cmocka]), suite: ['unit', 'computing'])
agent_leases_sources = files('leases_test.c', 'managers.c')
test('agent leases', executable('agent_leases_test', agent_leases_sources, dependencies: [core_dep, sim_dep, cmocka]), suite: ['unit', 'computing'])
agent_leases_instrumented = executable('agent_leases_instrumented', agent_leases_sources, build_by_default: false,
  dependencies: [sim_instrumented_dep, cmocka])
agent_direct_sources = files('direct_test.c', 'managers.c')
test('agent direct', executable('agent_direct_test', agent_direct_sources, dependencies: [core_dep, sim_dep, cmocka]), suite: ['unit', 'computing'])
agent_direct_instrumented = executable('agent_direct_instrumented', agent_direct_sources, build_by_default: false,
  dependencies: [sim_instrumented_dep, cmocka])
test('agent moment', executable('agent_moment_test', 'moment_test.c', dependencies: [core_dep, cmocka]), suite: ['unit', 'computing'])
test('agent any', executable('agent_any_test', 'any_test.c', 'managers.c',
  dependencies: [core_dep, sim_dep, cmocka]), suite: ['unit', 'computing'])
test('agent near', executable('agent_near_test', 'near_test.c', 'managers.c',
  dependencies: [core_dep, sim_dep, cmocka]), suite: ['unit', 'computing'])
test('agent snapshots', executable('agent_snapshots_test', 'snapshots_test.c', dependencies: replica_fixture_dep), suite: ['unit', 'computing'])
test('agent slow link', executable('agent_slow_link_test', 'slow_link_test.c', 'managers.c',
  dependencies: [core_dep, sim_dep, cmocka]), suite: ['unit', 'computing'])
test('agent causal', executable('agent_causal_test', 'causal_test.c', 'managers.c',
  dependencies: [core_dep, sim_dep, cmocka]), suite: ['unit', 'computing'])
# Its own objects, with the mutants, take the place of the library's.
test('agent kernel', executable('agent_kernel_test', 'kernel_test.c', 'kernel_model.c', 'kernel_programs.c', kernel_cache_sources,
  c_args: '-DPACTFS_KERNEL_MUTANTS', dependencies: core_dep), suite: ['unit', 'computing'], timeout: 300)
journal_world_dep = declare_dependency(sources: files('journal_world.c', '../replica/manager.c'),
  include_directories: include_directories('../replica'), dependencies: cmocka)
foreach name : ['journal', 'joining', 'grace', 'late_names']
  test('agent ' + name, executable(f'agent_@name@_test', name + '_test.c', dependencies: [sim_dep, journal_world_dep]),
    suite: ['unit', 'computing'], timeout: 120)
endforeach
grace_instrumented = executable('agent_grace_instrumented', 'grace_test.c', build_by_default: false,
  dependencies: [sim_instrumented_dep, journal_world_dep])
late_names_instrumented = executable('agent_late_names_instrumented', 'late_names_test.c', build_by_default: false,
  dependencies: [sim_instrumented_dep, journal_world_dep])
test('round trips', executable('round_trips_test', 'round_trips_test.c', 'distant.c', '../replica/manager.c',
  include_directories: include_directories('../replica'), dependencies: [sim_dep, cmocka]), suite: ['unit', 'computing'], timeout: 300)
test('slow store', executable('slow_store_test', 'slow_store_test.c', 'distant.c', '../replica/manager.c',
  include_directories: include_directories('../replica'), dependencies: [sim_dep, cmocka]), suite: ['unit', 'computing'])
inode_version_sources = files('version_test.c', 'distant.c', '../replica/manager.c')
test('inode version', executable('inode_version_test', inode_version_sources,
  include_directories: include_directories('../replica'), dependencies: [sim_dep, cmocka]), suite: ['unit', 'computing'])
inode_version_instrumented = executable('inode_version_instrumented', inode_version_sources, build_by_default: false,
  include_directories: include_directories('../replica'), dependencies: [sim_instrumented_dep, cmocka])
batch_sources = files('batch_test.c', 'distant.c', '../replica/manager.c')
test('batches', executable('batch_test', batch_sources,
  include_directories: include_directories('../replica'), dependencies: [sim_dep, cmocka]), suite: ['unit', 'computing'])
batch_instrumented = executable('batch_instrumented', batch_sources, build_by_default: false,
  include_directories: include_directories('../replica'), dependencies: [sim_instrumented_dep, cmocka])
