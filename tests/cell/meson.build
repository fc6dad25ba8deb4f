# Cells of several real processes on loopback. They mostly wait for one another; a thousand clients do not.
cell_tool = executable('cell_tool', 'tool.c', dependencies: cell_dep)
executable('load', 'load.c', dependencies: cell_dep) # for bench/repair.py
library_tool = executable('library', 'library.c', dependencies: [libpactfs_dep, dependency('threads')])
executable('contention', 'contention.c', dependencies: [libpactfs_dep, dependency('threads')]) # for bench/contention.py
crowd_tool = executable('crowd', 'crowd.c', dependencies: cell_dep)
# The next version: the same program but for what speaks to others (docs/internals/wire.md).
pactfs_next = executable('pactfs_next', wire_sources, objects: pactfs.extract_all_objects(recursive: false),
  c_args: '-DWIRE_VERSION=8u', dependencies: cli_deps, build_by_default: false)
cell_env = environment({'PACTFS_NEXT': pactfs_next.full_path(),
  'CELL_TOOL': cell_tool.full_path(), 'PACTFS': pactfs.full_path(), 'CROWD_TOOL': crowd_tool.full_path(), 'LIBRARY_TOOL': library_tool.full_path(),
  'FSX': fsx_exe.full_path(), 'POSIX': posix_exe.full_path()})
foreach name : ['cell', 'away', 'boot', 'mount', 'subdirectory', 'invitations', 'leaving', 'killed', 'locks', 'scrub', 'rescue', 'crowd', 'upgrade', 'external', 'lagging_watch', 'certificate', 'twins', 'txn', 'txn_scripts', 'unmount', 'times', 'joint', 'versions', 'snapshots', 'sharing', 'session_losses', 'limits', 'quotas', 'library', 'stateless', 'placement', 'move', 'migration', 'planned_move', 'direct', 'labels', 'ring', 'quorum', 'active', 'optimist', 'names', 'tree', 'naming', 'guest', 'access', 'users', 'backup', 'backup_access', 'wal', 'commits', 'records', 'jobs', 'jobs_shell', 'many_volumes', 'bft', 'stranded', 'lease', 'loss', 'deleted', 'witness', 'web']
  test('cell_' + name, python, suite: name in ['many_volumes', 'joint'] ? ['cell', 'heavy'] : 'cell', args: files(name + '_test.py'), depends: [cell_tool, crowd_tool, library_tool, pactfs, pactfs_next, fsx_exe, posix_exe], env: cell_env, timeout: {'twins': 18000, 'access': 600, 'planned_move': 600, 'many_volumes': 1200}.get(name, 300),
    is_parallel: name != 'crowd', priority: name != 'crowd' ? 0 : -1)
endforeach
test('cell_deleted_space', python, suite: 'cell', args: files('deleted_space_test.py'), depends: pactfs, env: cell_env, timeout: 300)
test('cell_grammar', python, suite: 'cell', args: files('grammar_test.py'), depends: pactfs, env: cell_env, timeout: 300)
group_judge = executable('group_judge', 'group_judge.c', '../../src/sim/multicast/judge.c', dependencies: core_dep)
group_library = executable('group_library', 'group_library.c', dependencies: libpactfs_dep)
token_library = executable('token_library', 'token_library.c', dependencies: libpactfs_dep)
foreach name : ['group', 'token']
  test('cell_' + name, python, suite: 'cell', args: files(name + '_test.py'), timeout: 300,
    depends: [cell_tool, pactfs, group_judge, group_library, token_library],
    env: {'CELL_TOOL': cell_tool.full_path(), 'PACTFS': pactfs.full_path(), 'GROUP_JUDGE': group_judge.full_path(),
      'GROUP_LIBRARY': group_library.full_path(), 'TOKEN_LIBRARY': token_library.full_path()})
endforeach
if get_option('b_sanitize') != 'none'
  test('sanitized_cell', python, suite: 'sanitized', args: files('mount_test.py'), depends: [cell_tool, pactfs],
    env: cell_env, timeout: 300, is_parallel: false, priority: -1)
endif
watch_library = executable('watch_library', 'watch_library.c', dependencies: libpactfs_dep)
test('cell_watch', python, suite: 'cell', args: files('watch_test.py'), depends: [pactfs, watch_library], timeout: 600,
  env: {'PACTFS': pactfs.full_path(), 'WATCH_LIBRARY': watch_library.full_path()})
test('cell_revalidation', python, suite: 'cell', args: files('revalidation_test.py'), depends: [cell_tool, pactfs], timeout: 300, env: cell_env)
test('cell_page_cache', python, suite: ['cell', 'heavy'], args: files('page_cache_test.py'), depends: [cell_tool, pactfs, race_exe, race_names_exe], timeout: 300,
  env: {'CELL_TOOL': cell_tool.full_path(), 'PACTFS': pactfs.full_path(), 'RACE': race_exe.full_path(), 'RACE_NAMES': race_names_exe.full_path()})
# The same program with the bugs of src/core/client/kernel/mutants.h; its own objects take the place of the library's.
kernel_mutants = executable('pactfs-kernel-mutants', 'kernel_mutants.c', kernel_cache_sources,
  objects: pactfs.extract_all_objects(recursive: false), c_args: '-DPACTFS_KERNEL_MUTANTS', dependencies: cli_deps, build_by_default: false)
test('cell_kernel_mutants', python, suite: ['cell', 'heavy'], args: files('kernel_mutants_test.py'), timeout: 600,
  depends: [cell_tool, kernel_mutants, race_exe, race_names_exe],
  env: {'CELL_TOOL': cell_tool.full_path(), 'PACTFS': kernel_mutants.full_path(), 'RACE': race_exe.full_path(), 'RACE_NAMES': race_names_exe.full_path()})
test('cell_chunks', python, suite: 'cell', args: files('chunks_test.py'), depends: [cell_tool, pactfs], timeout: 600,
  env: {'CELL_TOOL': cell_tool.full_path(), 'PACTFS': pactfs.full_path()})
test('cell_chunk_repair', python, suite: 'cell', args: files('chunk_repair_test.py'), depends: [cell_tool, pactfs], timeout: 600,
  env: {'CELL_TOOL': cell_tool.full_path(), 'PACTFS': pactfs.full_path()})
test('cell_thread_sanitizer', python, suite: ['cell', 'heavy'], args: [files('../tools/thread_sanitizer.py'), meson.project_build_root()],
  depends: cell_tool, timeout: 600, env: {'CELL_TOOL': cell_tool.full_path()})
test('cell_chunk_direct', python, suite: 'cell', args: files('chunk_direct_test.py'), depends: [cell_tool, pactfs], timeout: 600,
  env: {'CELL_TOOL': cell_tool.full_path(), 'PACTFS': pactfs.full_path()})
test('cell_chunk_sharing', python, suite: 'cell', args: files('chunk_sharing_test.py'), depends: [cell_tool, pactfs], timeout: 600,
  env: {'CELL_TOOL': cell_tool.full_path(), 'PACTFS': pactfs.full_path()})
test('cell_near_cache', python, suite: 'cell', args: files('near_cache_test.py'), depends: [cell_tool, pactfs], timeout: 300,
  env: {'CELL_TOOL': cell_tool.full_path(), 'PACTFS': pactfs.full_path()})
test('cell_chunk_programs', python, suite: 'cell', args: files('chunk_programs_test.py'), depends: [cell_tool, pactfs, fsx_exe, posix_exe],
  timeout: 1200, env: cell_env)
foreach name : ['bound', 'budget', 'calls', 'cold', 'contract_change', 'growth', 'ino32', 'local_disks', 'ordinary_users', 'queues', 'repeated', 'seaweedfs', 'stalled_disk', 'standby', 'standby_contact', 'threads', 'usage', 'waits']
  test('cell_' + name, python, suite: 'cell', args: files(name + '_test.py'), depends: [cell_tool, pactfs], timeout: 600,
    env: {'CELL_TOOL': cell_tool.full_path(), 'PACTFS': pactfs.full_path()})
endforeach
test('cell_chunk_import', python, suite: 'cell', args: files('chunk_import_test.py'), depends: pactfs, timeout: 600,
  env: environment({'PACTFS': pactfs.full_path()}))
test('cell_counts', python, suite: 'cell', args: files('counts_test.py'), depends: pactfs, timeout: 900, env: {'PACTFS': pactfs.full_path()})
