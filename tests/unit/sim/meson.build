# SPDX-License-Identifier: MIT
# The simulated world: the network between nodes, and what befalls a node. Its env is tested in ../env.
foreach name : ['network', 'link_faults', 'node', 'trace']
  test('sim_' + name,
    executable('sim_' + name + '_test', name + '_test.c', 'cell.c', dependencies: [sim_dep, cmocka]),
    suite: ['unit', 'computing'], timeout: 120)
endforeach
foreach name : ['registry', 'run', 'scenario', 'shrink', 'systems']
  test('sim_' + name, executable('sim_' + name + '_test', name + '_test.c', dependencies: [sim_dep, cmocka]),
    suite: ['unit', 'computing'], timeout: 120)
endforeach
# The contracts of the shipped scenarios, among others.
test('sim_contract', executable('sim_contract_test', 'contract_test.c', dependencies: [sim_dep, cmocka]),
  suite: ['unit', 'computing'], timeout: 120, args: [meson.project_source_root() / 'scenarios'])
test('sim_slowness', executable('sim_slowness_test', 'slowness_test.c', dependencies: [sim_dep, cmocka]), suite: ['unit', 'computing'])
