foreach name : ['address', 'discovery', 'gate', 'hour', 'ports', 'quarantine', 'schema', 'time', 'whole_file']
  test('cell_' + name, executable('cell_' + name + '_test', name + '_test.c', dependencies: [cell_dep, cmocka]), suite: 'unit')
endforeach
test('cell_edit', executable('cell_edit_test', 'edit_test.c', dependencies: [cell_dep, sim_dep, cmocka]), suite: 'unit')
test('cell_selection', executable('cell_selection_test', 'selection_test.c', dependencies: [sim_dep, cmocka]), suite: 'unit')
test('cell_contact', executable('cell_contact_test', 'contact_test.c', dependencies: [core_dep, cmocka]), suite: 'unit')
test('cell_health', executable('cell_health_test', 'health_test.c', dependencies: [core_dep, cmocka]), suite: 'unit')
