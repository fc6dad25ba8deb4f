# The file service against a volume in memory.
foreach name : ['fs', 'model', 'perm', 'commit', 'reach']
  test('fs_' + name,
    executable('fs_' + name + '_test', name + '_test.c', 'fixture.c', dependencies: [core_dep, cmocka]),
    suite: ['unit', 'computing'], timeout: 300)
endforeach
