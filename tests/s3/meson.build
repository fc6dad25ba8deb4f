# SPDX-License-Identifier: MIT
s3_tool = executable('s3_tool', 'tool.c', dependencies: [s3_dep, env_uv_dep])
test('s3_client', python, suite: 'cell', args: files('client_test.py'), depends: s3_tool, timeout: 300,
  env: {'S3_TOOL': s3_tool.full_path()})
test('s3_format', executable('format_test', 'format_test.c', dependencies: [s3_dep, cmocka]), suite: 'unit')
test('s3_stores', python, suite: 'cell', args: files('stores_test.py'), depends: pactfs, timeout: 600,
  env: {'PACTFS': pactfs.full_path()})
test('s3_backup', python, suite: 'cell', args: files('backup_test.py'), depends: pactfs, timeout: 600,
  env: {'PACTFS': pactfs.full_path()})
test('s3_uplink', python, suite: 'cell', args: files('uplink_test.py'), depends: pactfs, timeout: 600,
  env: {'PACTFS': pactfs.full_path()})
