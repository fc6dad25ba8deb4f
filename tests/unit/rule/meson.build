# SPDX-License-Identifier: MIT
test('rule', executable('rule_test', 'rule_test.c', 'files.c', dependencies: [core_dep, cmocka]), suite: 'unit')
test('rule_sandbox', executable('sandbox_test', 'sandbox_test.c', 'files.c', dependencies: [core_dep, cmocka]), suite: 'unit', timeout: 120)
test('rule_differential', executable('differential_test', 'differential_test.c', 'files.c', dependencies: [core_dep, lua, cmocka]),
  suite: 'unit', args: files('programs.lua'), timeout: 120)
