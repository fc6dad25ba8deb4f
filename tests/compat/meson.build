# What the releases stored opens with this version; with PACTFS_SOAK=1 also running cells of releases are upgraded.
if is_variable('pactfs')
  foreach name, seconds : {'stored': 700, 'salvage': 600, 'diverged': 360, 'upgrade': 3600}
    test('compat_' + name, python, suite: ['compat', 'heavy'] + (name == 'stored' ? ['stored'] : []), args: files(name + '_test.py'), depends: pactfs,
      env: environment({'PACTFS': pactfs.full_path()}), timeout: seconds)
  endforeach
endif
