# SPDX-License-Identifier: MIT
test('figures', executable('figures_test', 'figures_test.c', dependencies: [core_dep, cmocka]), suite: 'unit')
test('activity', executable('activity_test', 'activity_test.c', dependencies: [core_dep, cmocka]), suite: 'unit')
executable('counting_bench', meson.project_source_root() / 'bench/counting.c', dependencies: core_dep, build_by_default: false)
