test('mount ledger', executable('mount_ledger_test', 'ledger_test.c', dependencies: [fuse_dep, cmocka]), suite: 'unit')
test('mount narrow', executable('mount_narrow_test', 'narrow_test.c', dependencies: [fuse_dep, cmocka]), suite: 'unit')
