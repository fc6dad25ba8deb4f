cmocka_hot = cmocka
with_models = ['fs', 'reconcile', 'gossip', 'store', 'check']
foreach folder : ['contract', 'registry', 'multicast', 'pbft', 'lock', 'merge', 'fs', 'reconcile', 'rule', 'import', 'gossip',
    'replica', 'clients', 'client', 'cache', 'store', 'chunk', 'backup', 'base', 'env', 'txn', 'workload', 'instrument', 'sim', 'history',
    'http', 'check', 'cell', 'wire', 'tls', 'cli', 'discovery', 'labels', 'jobs', 'ring', 'metrics', 'mount']
  cmocka = folder in with_models ? cmocka_hot : cmocka_plain
  subdir(folder)
endforeach
cmocka = cmocka_hot
