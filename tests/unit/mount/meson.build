test('mount ledger', executable('mount_ledger_test', 'ledger_test.c', dependencies: [fuse_dep, cmocka]), suite: 'unit')
