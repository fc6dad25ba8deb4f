foreach name : ['names', 'patience', 'search']
  test('where_' + name, executable('where_' + name + '_test', name + '_test.c', dependencies: [cell_dep, cmocka]), suite: 'unit')
endforeach
test('where_way_cell', executable('way_cell_test', 'way_cell_test.c', '../tls/ends.c', '../tls/cell.c', dependencies: [cell_dep, tls_dep, cmocka]),
  suite: 'unit')
