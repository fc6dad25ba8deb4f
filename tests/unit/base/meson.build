# SPDX-License-Identifier: MIT
test('base', executable('base_test', 'base_test.c', dependencies: [core_dep, cmocka]), suite: 'unit')
test('saved', executable('saved_test', 'saved_test.c', dependencies: [core_dep, cmocka]), suite: 'unit')
test('utf8', executable('utf8_test', 'utf8_test.c', dependencies: [core_dep, cmocka]), suite: 'unit')
test('hash_table', executable('hash_table_test', 'hash_table_test.c', dependencies: [core_dep, cmocka]), suite: 'unit')
test('interval_tree', executable('interval_tree_test', 'interval_tree_test.c', dependencies: [core_dep, cmocka]), suite: 'unit')
test('timeline', executable('timeline_test', 'timeline_test.c', dependencies: [core_dep, cmocka]), suite: 'unit')
test('packed', executable('packed_test', 'packed_test.c', dependencies: [core_dep, cmocka]), suite: 'unit')
