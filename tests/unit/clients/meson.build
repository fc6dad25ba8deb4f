test('clients', executable('clients_test', 'clients_test.c', '../replica/manager.c', include_directories: include_directories('../replica'),
  dependencies: [sim_dep, cmocka]), suite: 'unit')
test('client_paths', executable('paths_test', 'paths_test.c', '../replica/manager.c', include_directories: include_directories('../replica'),
  dependencies: [sim_dep, cmocka]), suite: 'unit')
test('client_confinement', executable('confinement_test', 'confinement_test.c', '../replica/manager.c', include_directories: include_directories('../replica'),
  dependencies: [sim_dep, cmocka]), suite: 'unit')
bound_sources = files('bound_test.c', '../replica/manager.c')
test('client_bound', executable('bound_test', bound_sources, include_directories: include_directories('../replica'),
  dependencies: [sim_dep, cmocka]), suite: 'unit')
bound_instrumented = executable('bound_instrumented', bound_sources, build_by_default: false,
  include_directories: include_directories('../replica'), dependencies: [sim_instrumented_dep, cmocka])
