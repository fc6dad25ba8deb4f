# SPDX-License-Identifier: MIT
test('signer', executable('signer_test', 'signer_test.c', dependencies: [tls_dep, cmocka]), suite: 'unit')
test('identity', executable('identity_test', 'identity_test.c', 'cell.c', dependencies: [tls_dep, cmocka]), suite: 'unit')
test('pack', executable('pack_test', 'pack_test.c', '../wire/samples.c', include_directories: include_directories('../wire'),
  dependencies: [tls_dep, cmocka]), suite: 'unit', timeout: 120)
test('transport', executable('transport_test', 'transport_test.c', 'ends.c', 'cell.c', dependencies: [tls_dep, cmocka]),
  suite: 'unit', timeout: 120)
test('transport_call', executable('call_test', 'call_test.c', 'ends.c', 'cell.c', dependencies: [tls_dep, cmocka]),
  suite: 'unit', timeout: 120)
test('transport_hostile', executable('hostile_test', 'hostile_test.c', 'raw.c', 'ends.c', 'cell.c', dependencies: [tls_dep, cmocka]),
  suite: 'unit', timeout: 120)
test('transport_bounds', executable('bounds_test', 'bounds_test.c', 'raw.c', 'ends.c', 'cell.c', dependencies: [tls_dep, cmocka]),
  suite: 'unit', timeout: 120)
test('transport_bulk', executable('bulk_test', 'bulk_test.c', 'raw.c', 'ends.c', 'cell.c', dependencies: [tls_dep, cmocka]),
  suite: 'unit', timeout: 120)
test('transport_io_thread', executable('io_thread_test', 'io_thread_test.c', 'ends.c', 'cell.c', dependencies: [tls_dep, cmocka]),
  suite: 'unit', timeout: 120)
test('transport_data', executable('data_test', 'data_test.c', 'raw.c', 'ends.c', 'cell.c', dependencies: [tls_dep, cmocka]),
  suite: 'unit', timeout: 120)
executable('transport_bench', meson.project_source_root() / 'bench/transport.c', dependencies: tls_dep, build_by_default: false)
executable('cast_bench', meson.project_source_root() / 'bench/cast.c', dependencies: [tls_dep, env_uv_dep], build_by_default: false)
