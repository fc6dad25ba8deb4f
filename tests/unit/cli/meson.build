test('doors', executable('doors_test', 'doors_test.c', '../../../src/dashboard/doors.c', dependencies: [core_dep, cmocka]), suite: 'unit')
test('time_text', executable('time_text_test', 'time_text_test.c', '../../../src/node/mount/time_text.c', dependencies: [core_dep, cmocka]), suite: 'unit')
test('format', executable('format_test', 'format_test.c', '../../../src/admin/format.c', dependencies: [core_dep, cmocka]), suite: 'unit')
