test('chaos_oracle', python, suite: 'chaos', args: files('oracle_test.py'))
test('chaos_accident_oracle', python, suite: 'chaos', args: files('accident_oracle_test.py'))
test('chaos_merge_oracle', python, suite: 'chaos', args: files('merge_oracle_test.py'))

if is_variable('pactfs')
  # The part of `make chaos` that has to be clean, with deadlines that a loaded machine keeps. It leaves out:
  # - slow-link and starve, whose verdicts depend on what else runs on the machine;
  # - the other presets, faults and targets, and moves between cells, for lack of time.
  test('chaos_short', python, suite: ['chaos', 'heavy'], depends: pactfs, timeout: 400,
    args: [files('chaos.py'), '--pactfs', pactfs.full_path(), '--seed', '3', '--no-table', '--presets', 'strong,mirror',
      '--faults', 'none,kill:primary,partition:primary', '--without', 'emigrate', '--hold', '2', '--patience', '60', '--recovery', '120'])
  test('chaos_outages', python, suite: ['chaos', 'heavy'], depends: pactfs, timeout: 400,
    args: [files('outages.py'), '--pactfs', pactfs.full_path(), '--seed', '1', '5+kill+clock', '10+grace=5'])
  test('chaos_transactions', python, suite: 'chaos', args: [files('transactions.py'), '--count', '25'], depends: pactfs,
    env: environment({'PACTFS': pactfs.full_path()}), timeout: 400)
  test('chaos_watchers', python, suite: ['chaos', 'heavy'], args: [files('watchers.py'), '--kills', '10'], depends: pactfs,
    env: environment({'PACTFS': pactfs.full_path()}), timeout: 400)
  # A sample of `make reconcile`.
  test('chaos_reconcile', python, suite: ['chaos', 'heavy'], depends: pactfs, timeout: 400,
    args: [files('reconcile.py'), '--pactfs', pactfs.full_path(), '--seed', '1', '--schemes', 'offline', '--count', '60', '--absence', 'long'])
  test('chaos_features', python, suite: ['chaos', 'heavy'], args: files('features_test.py'), depends: pactfs,
    env: environment({'PACTFS': pactfs.full_path()}), timeout: 400)
  foreach name : ['after_merge', 'both_sides', 'guest_restart', 'moving_locks', 'isolated_primary', 'removals', 'survival']
    test('chaos_' + name, python, suite: 'chaos', args: files(name + '_test.py'), depends: pactfs,
      env: environment({'PACTFS': pactfs.full_path()}), timeout: 400)
  endforeach
endif
