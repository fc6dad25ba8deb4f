# SPDX-License-Identifier: MIT
test('history file',
  executable('history_file_test', 'history_file_test.c', 'random_history.c', dependencies: [history_dep, cmocka]),
  suite: ['unit', 'computing'], timeout: 120)
draw_samples = executable('draw_samples', 'draw_samples.c', 'random_history.c', dependencies: history_dep)
test('draw', python, suite: ['unit', 'computing'], args: [files('draw_test.py'), draw_samples], timeout: 120)
