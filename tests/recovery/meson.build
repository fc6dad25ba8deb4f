# Accidents, and recovery from them by the commands of the manual (../harness/site.py).
recovery_tests = []
recovery_tests += 'clock'
recovery_tests += 'dry_run'
recovery_tests += ['salvage', 'bad_sectors', 'backup_settings', 'backup_lost_chunk', 'backup_outdated']
recovery_tests += ['backup_history', 'lost_positions']
recovery_tests += 'patience'
recovery_tests += ['mount_restart', 'lost_history']
recovery_tests += 'eviction'
recovery_tests += ['barrier', 'fences', 'programs']
recovery_tests += 'health'
recovery_tests += 'snapshots'
recovery_tests += 'addresses'
recovery_tests += ['clones', 'registry_fork', 'registry_restore', 'restored_homes']
recovery_tests += 'autonomy'
recovery_tests += 'generations'
recovery_tests += 'guide'
recovery_tests += ['doctor', 'dashboard']
recovery_tests += ['dashboard_demo', 'dashboard_machines']
recovery_tests += ['data_disks', 'buckets']
recovery_tests += 'power_cut'
recovery_tests += 'inode_numbers'
recovery_tests += ['alerts', 'command_log', 'replacement']
recovery_tests += ['advice_space', 'advice_machines', 'advice_cell']

begin_at = executable('begin_at', 'begin_at.c', dependencies: libpactfs_dep)
hold_open = executable('hold_open', 'hold_open.c', dependencies: libpactfs_dep)
foreach name : recovery_tests
  test('recovery_' + name, python, suite: 'recovery', args: files(name + '_test.py'), depends: [pactfs, pactfs_next, begin_at, hold_open],
    env: {'PACTFS': pactfs.full_path(), 'PACTFS_NEXT': pactfs_next.full_path(), 'BEGIN_AT': begin_at.full_path(), 'HOLD_OPEN': hold_open.full_path()},
    timeout: 600, priority: 1) # long ones first
endforeach
