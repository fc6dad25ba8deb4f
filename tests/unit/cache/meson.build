test('file_cache', executable('file_cache_test', 'file_cache_test.c', 'volume.c', dependencies: [file_cache_dep, env_uv_dep, cmocka]),
  suite: 'unit', timeout: 120)
test('contract whole-file', executable('whole_file_contract_test', 'contract_test.c', dependencies: [core_dep, cmocka]), suite: 'unit')
