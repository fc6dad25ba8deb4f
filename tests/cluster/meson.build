# Real nodes in network namespaces, with disks of their own. Alone: they measure time, and load both processors.
if is_variable('pactfs')
  foreach name : ['three_machines', 'failover', 'sequences', 'stateless', 'take', 'merge', 'gossip', 'where', 'slow_link', 'whole_file', 'isolation', 'closed_ports', 'suspend', 'paths', 'power_loss']
    alone = name in ['where', 'slow_link']
    test('cluster_' + name, python, suite: ['cluster', 'heavy'], args: files(name + '_test.py'), depends: [pactfs, library_tool],
      env: environment({'PACTFS': pactfs.full_path(), 'LIBRARY_TOOL': library_tool.full_path()}), timeout: 300, is_parallel: not alone, priority: alone ? -1 : 0)
  endforeach
  # `make test-machines` runs these two.
  test('machines_power_cuts', python, suite: ['cluster', 'heavy', 'machines'], args: files('power_loss_test.py'), depends: pactfs,
    env: environment({'PACTFS': pactfs.full_path(), 'PACTFS_SOAK': '1'}), timeout: 900)
  test('machines_guest', python, suite: ['cluster', 'heavy', 'machines'], args: files('../guest/machine_test.py'), depends: pactfs,
    env: environment({'PACTFS': pactfs.full_path()}), timeout: 900)
  test('cluster_quick_failover', python, suite: ['cluster', 'quick'], args: files('quick_failover_test.py'), depends: pactfs,
    env: environment({'PACTFS': pactfs.full_path()}), timeout: 120, is_parallel: false, priority: -1)
endif
