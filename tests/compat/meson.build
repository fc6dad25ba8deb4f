# What the releases stored opens with this version; with PACTFS_SOAK=1 also a running cell of the latest release is upgraded.
if is_variable('pactfs')
  foreach name, seconds : {'stored': 400, 'salvage': 400, 'diverged': 240, 'upgrade': 1800}
    test('compat_' + name, python, suite: ['compat', 'heavy'] + (name == 'stored' ? ['stored'] : []), args: files(name + '_test.py'), depends: pactfs,
      env: environment({'PACTFS': pactfs.full_path()}), timeout: seconds)
  endforeach
endif
