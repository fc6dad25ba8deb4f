# SPDX-License-Identifier: MIT
# The checkers against the definitions on random small histories, 20,000 (PACTFS_SOAK=1: 100,000), and what they cost: bench_*.
txn_sources = files('memory_db.c', '../unit/check/naive_txn.c', '../unit/check/txn_agree.c')
test('txn_agree', executable('txn_agree', 'txn_agree_main.c', txn_sources, dependencies: check_dep), suite: 'check',
  timeout: 300)
executable('bench_txn', 'bench_txn.c', 'memory_db.c', dependencies: check_dep)
test('causal_agree', executable('causal_agree', 'causal_agree_main.c', '../unit/check/causal_agree.c',
    '../unit/check/causal_random.c', '../unit/check/naive_causal.c', '../unit/check/naive_session.c',
    dependencies: check_dep),
  suite: 'check', timeout: 300)
test('sync_agree', executable('sync_agree', 'sync_agree_main.c', '../unit/check/naive_sync.c',
    '../unit/check/sync_agree.c', '../unit/check/sync_random.c', dependencies: check_dep),
  suite: 'check', timeout: 300)
executable('bench_causal', 'bench_causal.c', dependencies: check_dep)
test('search_agree', executable('search_agree', 'search_agree_main.c', '../unit/check/naive_model.c',
    '../unit/check/naive_search.c', '../unit/check/random_history.c', '../unit/check/search_agree.c',
    dependencies: check_dep),
  suite: 'check', timeout: 300)
executable('bench_search', 'bench_search.c', 'large_history.c', dependencies: check_dep)
