# SPDX-License-Identifier: MIT
# Real etcd, on loopback. Processes are children of the test and end with it.
etcd_tools = files('cluster.c', 'counting.c', 'tools.c')
foreach name, sources : {'etcd': ['etcd_test.c', 'suite.c'], 'grow': ['grow_test.c'], 'faults': ['faults_test.c']}
  test('registry_' + name,
    executable(name + '_test', sources, etcd_tools, dependencies: [etcd_dep, tls_dep, cmocka]),
    suite: 'registry', timeout: 180)
endforeach
test('registry_version', executable('version_test', 'version_test.c', dependencies: [etcd_dep, cmocka]), suite: ['registry', 'quick'])
