# Machines that were apart and come back, in memory; and once more with the mutants of their rules.
apart_sources = files('acl_test.c', 'apart_test.c', 'machines.c', 'random.c', 'rows.c', 'script.c', '../fs/fixture.c')
test('apart', executable('apart_test', apart_sources, dependencies: [core_dep, cmocka]), suite: ['unit', 'computing'], timeout: 120)
apart_instrumented = executable('apart_instrumented', apart_sources, build_by_default: false,
  dependencies: [core_instrumented_dep, cmocka])
test('apart taking', executable('apart_taking_test', 'taking_test.c', '../replica/fixture.c',
  dependencies: [core_dep, sim_dep, cmocka]), suite: ['unit', 'computing'])
test('apart depth', executable('apart_depth_test', 'depth_test.c', '../replica/fixture.c',
  dependencies: [core_dep, sim_dep, cmocka]), suite: ['unit', 'computing'])
# The same with real replicas, agents and copies, in the simulator.
journey_sources = files('journey.c', 'journey_test.c', 'journey_back.c', 'journey_owed.c', 'journey_far.c', 'journey_fetch.c', 'journey_fork.c', 'journey_part.c', 'journey_sets.c', 'journey_trim.c', 'programs.c')
test('apart journey', executable('apart_journey_test', journey_sources, dependencies: [core_dep, sim_dep, cmocka]),
  suite: ['unit', 'computing'], timeout: 300)
journey_instrumented = executable('apart_journey_instrumented', journey_sources, build_by_default: false,
  dependencies: [sim_instrumented_dep, cmocka])
