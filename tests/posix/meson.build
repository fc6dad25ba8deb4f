# The conformance suite and the random tester: programs, and the runs of them on a volume.
posix_exe = executable('posix', 'harness.c', 'open.c', 'dirs.c', 'links.c', 'special.c', 'perms.c', 'times.c',
  'xattr.c', 'acl.c', 'sparse.c', 'io.c', 'rename.c', 'bigdir.c', 'locks.c', 'mmap.c', 'limits.c', 'stale.c')
fsx_exe = executable('fsx', '../tools/fsx.c')
race_exe = executable('race', '../tools/race.c')
race_names_exe = executable('race_names', '../tools/race_names.c')
shared_exe = executable('shared', '../tools/shared.c', dependencies: [core_dep, env_uv_dep, fuse_dep])

volume_py = files('../tools/volume.py')
if is_variable('pactfs')
  # Birth times: libfuse 3.14 has no statx request, so the kernel does not ask for them.
  # O_TMPFILE: nor has it the request for that.
  foreach topic : ['open', 'dirs', 'links', 'special', 'perms', 'times', 'xattr', 'acl', 'sparse', 'io', 'rename',
                   'bigdir', 'locks', 'mmap', 'limits', 'stale']
    # The races of `stale` keep a processor busy for a minute.
    test('posix ' + topic, volume_py, suite: topic == 'stale' ? 'posix' : ['posix', 'quick'], timeout: 300, depends: [pactfs, posix_exe],
      args: [pactfs, posix_exe, '--may-skip', 'times/birth time',
             '--may-skip', 'open/O_TMPFILE and linkat', '--may-skip', 'open/O_TMPFILE with O_EXCL',
             '{}', topic + '/'])
  endforeach
  test('local mount', files('local_test.py'), suite: 'posix', timeout: 120, depends: pactfs, args: pactfs)
  test('handles', files('handles_test.py'), suite: 'posix', timeout: 120, depends: pactfs, args: pactfs)
  test('overlay', volume_py, suite: 'posix', timeout: 120, depends: pactfs, args: [pactfs, files('overlay.sh'), '{}'])
  # With the conformance suite on a volume whose replicas may lie, so it is here.
  test('cli_liars', python, suite: 'cli', args: files('../cli/liars_test.py'), depends: [pactfs, posix_exe, fsx_exe], timeout: 300,
    env: environment({'PACTFS': pactfs.full_path(), 'POSIX': posix_exe.full_path(), 'FSX': fsx_exe.full_path()}))
  test('fsx', files('../tools/fsx.sh'), suite: 'posix', timeout: 600, depends: [pactfs, fsx_exe],
    args: [volume_py, pactfs, fsx_exe])
endif

# As other machines' mounts: nothing is kept by the kernel.
shared_py = files('shared_test.py')
foreach topic : ['open', 'dirs', 'links', 'perms', 'times', 'xattr', 'acl', 'sparse', 'io', 'rename', 'bigdir', 'mmap', 'stale']
  test('shared ' + topic, shared_py, suite: 'posix', timeout: 300, depends: [shared_exe, posix_exe],
    args: [shared_exe, '--run', posix_exe, '--may-skip', 'times/birth time', '{a}', topic + '/'])
endforeach
foreach name, way : {'shared': '--run', 'leased': '--leased'}
  test(name + ' handles', shared_py, suite: 'posix', timeout: 120, depends: shared_exe,
    args: [shared_exe, way, python.full_path(), files('handles_test.py'), '--sides', '{a}', '{b}'])
endforeach
test('shared fsx', shared_py, suite: 'posix', timeout: 300, depends: [shared_exe, fsx_exe],
  args: [shared_exe, '--run', fsx_exe, '--ops', '20000', '--files', '4', '--size', '1000000', '{a}/f'])
test('shared overlay', shared_py, suite: 'posix', timeout: 120, depends: shared_exe,
  args: [shared_exe, '--leased', files('overlay.sh'), '{a}'])
test('shared mounts', shared_py, suite: 'posix', timeout: 300, depends: shared_exe, args: shared_exe)
test('shared mounts by pages', shared_py, suite: 'posix', timeout: 300, depends: shared_exe, args: [shared_exe, '--pages'])
test('shared mounts with leases', shared_py, suite: 'posix', timeout: 300, depends: shared_exe, args: [shared_exe, '--leases'])
test('shared mounts with leases by pages', shared_py, suite: 'posix', timeout: 300, depends: shared_exe,
  args: [shared_exe, '--leases', '--pages'])
foreach topic : ['links', 'perms', 'xattr', 'acl', 'rename', 'mmap', 'stale']
  test('leased ' + topic, shared_py, suite: 'posix', timeout: 300, depends: [shared_exe, posix_exe],
    args: [shared_exe, '--leased', posix_exe, '{a}', topic + '/'])
endforeach
test('leased twins', shared_py, suite: 'posix', timeout: 7200, depends: shared_exe,
  args: [shared_exe, '--leased', python.full_path(), files('../tools/twins.py'), '{a}', '{b}'])
