# SPDX-License-Identifier: MIT
# One suite, two implementations.
foreach which, dep : {'sim': sim_dep, 'uv': env_uv_dep}
  test('env_' + which,
    executable('env_' + which + '_test', 'env_suite.c', 'time_suite.c', which + '_test.c',
      dependencies: [dep, cmocka]),
    suite: 'unit', timeout: 120)
endforeach
test('awake', executable('awake_test', 'awake_test.c', dependencies: [env_uv_dep, cmocka]), suite: 'unit')
test('direct_io', executable('direct_io_test', 'direct_test.c', dependencies: [env_uv_dep, cmocka]), suite: 'unit', timeout: 120)
test('strand', executable('strand_test', 'strand_test.c', dependencies: [env_uv_dep, cmocka]), suite: 'unit', timeout: 120)
test('index_map', executable('index_map_test', 'index_map_test.c', dependencies: [env_uv_dep, cmocka]), suite: 'unit', timeout: 120)
test('index_damage', executable('index_damage_test', 'index_damage_test.c', dependencies: [env_uv_dep, cmocka]), suite: 'unit', timeout: 300)
test('memory_budget', executable('memory_budget_test', 'memory_test.c', dependencies: [os_dep, cmocka]), suite: 'unit')
