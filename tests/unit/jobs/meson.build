test('jobs', executable('jobs_test', 'jobs_test.c', dependencies: [core_dep, cmocka]), suite: 'unit')
