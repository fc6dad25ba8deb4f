# SPDX-License-Identifier: MIT
test('import', executable('import_test', 'import_test.c', dependencies: [core_dep, cmocka]), suite: 'unit')
