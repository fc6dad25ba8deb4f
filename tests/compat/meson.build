# What the releases stored opens with this version.
if is_variable('pactfs')
  compat_env = environment({'PACTFS': pactfs.full_path()})
  stored_tests = {
    'stored_0.1': [files('stored_test.py'), 'Release01', 'Complete'],
    'stored_0.2': [files('stored_test.py'), 'Release02'],
    'stored_0.3': [files('stored_test.py'), 'Release03'],
    'stored_0.4': [files('stored_test.py'), 'Release04', 'LostSnapshots'],
    'stored_0.5': [files('stored_test.py'), 'Release05'],
    'stored_0.6': [files('stored_test.py'), 'Release06'],
  }
  foreach name : ['absences', 'batches', 'client_keys', 'incarnations', 'long_backups', 'rules', 's3_backups', 'standbys']
    stored_tests += {name: files(name + '_test.py')}
  endforeach
  foreach name, words : stored_tests
    test('compat_' + name, python, suite: ['compat', 'heavy', 'stored'], args: words, depends: pactfs, env: compat_env, timeout: 400,
      priority: 1) # long ones first
  endforeach
  test('compat_reports', python, suite: 'compat', args: files('reports_test.py'), depends: pactfs, env: compat_env, timeout: 300)
  foreach name, seconds : {'salvage': 600, 'diverged': 360}
    test('compat_' + name, python, suite: ['compat', 'heavy'], args: files(name + '_test.py'), depends: pactfs, env: compat_env,
      timeout: seconds, priority: 1)
  endforeach
  test('compat_import', python, suite: ['compat', 'heavy'], args: [files('import_test.py'), 'Releases'], depends: pactfs, env: compat_env,
    timeout: 300)
  # The suite compat is in every slice of the gate, and these are in one.
  test('cell_import', python, suite: 'cell', args: [files('import_test.py'), 'Import'], depends: pactfs, env: compat_env, timeout: 300)
  test('cell_etcd_upgrade', python, suite: ['cell', 'heavy'], args: files('etcd_upgrade_test.py'), depends: pactfs, env: compat_env,
    timeout: 600)

  # Beside the program of the previous release: make upgrade, and make soak.
  beside_release = {
    'quorum': [files('../cell/quorum_test.py'), 'Sessions'],
    'absence': files('absence_test.py'),
    'tree': files('tree_test.py'),
    'mixed_bft': files('mixed_bft_test.py'),
    'upgrade_standby': files('upgrade_standby_test.py'),
    'upgrade': files('upgrade_test.py'),
  }
  foreach name, words : beside_release
    test('released_' + name, python, suite: ['compat', 'heavy', 'releases'], args: [files('with_release.py'), words],
      depends: [pactfs, cell_tool], env: cell_env, timeout: name.startswith('upgrade') ? 3600 : 900)
  endforeach
endif
