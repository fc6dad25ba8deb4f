test('clients', executable('clients_test', 'clients_test.c', '../replica/manager.c', include_directories: include_directories('../replica'),
  dependencies: [sim_dep, cmocka]), suite: 'unit')
test('client_paths', executable('paths_test', 'paths_test.c', '../replica/manager.c', include_directories: include_directories('../replica'),
  dependencies: [sim_dep, cmocka]), suite: 'unit')
test('client_confinement', executable('confinement_test', 'confinement_test.c', '../replica/manager.c', include_directories: include_directories('../replica'),
  dependencies: [sim_dep, cmocka]), suite: 'unit')
