# PURE, as the core is: judges recorded histories; no part of what serves files.
check_sources = files('checking.c', 'complete.c', 'convergence.c', 'convergence_tree.c', 'history.c', 'names.c', 'print.c', 'verdict.c')
check_sources += files(
  'search/anomaly.c', 'search/blame.c', 'search/durability.c', 'search/intern.c',
  'search/linearisable.c', 'search/models.c', 'search/objects.c', 'search/pram.c',
  'search/pram_view.c', 'search/problem.c', 'search/search.c', 'search/sequential.c',
  'search/serialise.c', 'search/tree_model.c')
check_sources += files(
  'transactions/cycles.c', 'transactions/dependencies.c', 'transactions/list_append.c',
  'transactions/real_time.c', 'transactions/reconciled.c', 'transactions/rw_register.c', 'transactions/sets_counters.c',
  'transactions/total.c', 'transactions/transactional.c', 'transactions/txn_witness.c',
  'transactions/versions.c', 'transactions/versions_real_time.c', 'transactions/written.c')
check_sources += files(
  'causal/causal.c', 'causal/causal_sight.c', 'causal/order.c', 'causal/read_your_writes.c',
  'causal/reads_from.c', 'causal/session_guarantees.c', 'causal/view.c', 'causal/view_cycle.c',
  'causal/view_number.c', 'causal/view_witness.c')
check_sources += files('locks/coherence.c', 'locks/sync_order.c', 'locks/synchronised.c', 'locks/witness.c')
check_sources += files(
  'draw/draw.c', 'draw/draw_circle.c', 'draw/draw_edge.c', 'draw/draw_text.c',
  'draw/draw_timeline.c')
check_lib = static_library('pactfs_check', check_sources, c_args: hot_args, include_directories: root_inc, dependencies: core_dep)
check_dep = declare_dependency(link_with: check_lib, include_directories: root_inc, dependencies: core_dep)
