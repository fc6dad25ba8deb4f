test('txn',
  executable('txn_test', 'txn_test.c', 'naive_txn.c', 'txn_agree.c', 'txn_notation.c',
    '../../check/memory_db.c', dependencies: [check_dep, cmocka]),
  suite: ['unit', 'computing'], timeout: 120)
test('txn_total',
  executable('txn_total_test', 'txn_total_test.c', 'txn_notation.c', '../../check/memory_db.c', dependencies: [check_dep, cmocka]),
  suite: ['unit', 'computing'], timeout: 120)
causal_agree_sources = files('causal_agree.c', 'causal_random.c', 'naive_causal.c', 'naive_session.c')
test('causal',
  executable('causal_test', 'causal_test.c', 'short_history.c', causal_agree_sources, dependencies: [check_dep, cmocka]),
  suite: ['unit', 'computing'], timeout: 120)
test('reconciled', executable('reconciled_test', 'reconciled_test.c', 'short_history.c', dependencies: [check_dep, cmocka]), suite: ['unit', 'computing'])
test('session', executable('session_test', 'session_test.c', 'short_history.c', dependencies: [check_dep, cmocka]), suite: ['unit', 'computing'])
search_agree_sources = files('naive_model.c', 'naive_search.c', 'random_history.c', 'search_agree.c')
test('search',
  executable('search_test', 'search_test.c', 'timed_history.c', search_agree_sources, dependencies: [check_dep, cmocka]),
  suite: ['unit', 'computing'], timeout: 120)
