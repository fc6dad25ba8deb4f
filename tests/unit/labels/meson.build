test('labels', executable('labels_test', 'labels_test.c', dependencies: [core_dep, cmocka]), suite: 'unit')
