foreach name : ['address', 'discovery', 'gate', 'hour', 'ports', 'quarantine', 'schema', 'time']
  test('cell_' + name, executable('cell_' + name + '_test', name + '_test.c', dependencies: [cell_dep, cmocka]), suite: 'unit')
endforeach
