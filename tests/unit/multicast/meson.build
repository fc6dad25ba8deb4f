test('group_move', executable('move_test', 'move_test.c', dependencies: [core_dep, cmocka]), suite: ['unit', 'computing'])
test('group_placement', executable('placement_test', 'placement_test.c', dependencies: [core_dep, cmocka]), suite: ['unit', 'computing'])
test('group_oral', executable('oral_test', 'oral_test.c', dependencies: [core_dep, cmocka]), suite: ['unit', 'computing'])
oral_instrumented = executable('oral_instrumented', 'oral_test.c', build_by_default: false,
  dependencies: [sim_instrumented_dep, cmocka])
test('process groups', executable('groups_test', 'groups_test.c', dependencies: [core_dep, sim_dep, cmocka]), suite: ['unit', 'computing'], timeout: 120)
test('group_cast', executable('cast_test', 'cast_test.c', dependencies: [core_dep, cmocka]), suite: ['unit', 'computing'])
