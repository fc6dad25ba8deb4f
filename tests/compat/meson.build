# What the releases stored opens with this version.
if is_variable('pactfs')
  foreach name, seconds : {'stored': 700, 'salvage': 600, 'diverged': 360}
    test('compat_' + name, python, suite: ['compat', 'heavy'] + (name == 'stored' ? ['stored'] : []), args: files(name + '_test.py'), depends: pactfs,
      env: environment({'PACTFS': pactfs.full_path()}), timeout: seconds, priority: 1) # long ones first
  endforeach

  # Beside the programs of releases: make upgrade, and make soak.
  beside_releases = {
    'access': ['0.3', files('../cell/access_test.py'), 'TwoNodes.test_an_older_node_admits_none'],
    'chunk_sharing': ['0.3', files('../cell/chunk_sharing_test.py'), 'Sharing.test_beside_the_release'],
    'planned_move': ['0.3', files('../cell/planned_move_test.py'), 'BetweenCells.test_mounts_of_the_last_release'],
    'stores': ['0.3', files('../s3/stores_test.py'), 'Stores.test_release_0_3_cannot_use_an_encrypted_store'],
    'quorum': ['0.4', files('../cell/quorum_test.py'), 'Sessions'],
    'upgrade_0.3': ['0.3', files('upgrade_test.py')],
    'upgrade_0.4': ['0.4', files('upgrade_test.py')],
  }
  foreach name, words : beside_releases
    test('released_' + name, python, suite: ['compat', 'heavy', 'releases'], args: [files('with_release.py'), words],
      depends: [pactfs, cell_tool], env: cell_env, timeout: name.startswith('upgrade') ? 3600 : 900)
  endforeach
endif
