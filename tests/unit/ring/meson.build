test('ring', executable('ring_test', 'ring_test.c', 'world.c', dependencies: [sim_dep, cmocka]), suite: 'unit', timeout: 600)
test('ring_peer', executable('ring_peer_test', 'peer_test.c', dependencies: [cell_dep, cmocka]), suite: 'unit')
