# Rules of a protocol in a small world, in every order of events; and once more with the mutants of those rules.
test('voting_model', executable('voting_model', 'voting_model.c', dependencies: core_dep), suite: 'model', timeout: 300)
voting_model_instrumented = executable('voting_model_instrumented', 'voting_model.c', build_by_default: false,
  dependencies: core_instrumented_dep)
# What machines did that were apart, against a plain model of the rules.
apart_model_sources = files('apart_model.c', 'apart_plain.c', '../unit/reconcile/machines.c', '../unit/reconcile/script.c', '../unit/fs/fixture.c')
test('apart_model', executable('apart_model', apart_model_sources, include_directories: include_directories('../unit/reconcile', '../unit/fs'),
  dependencies: [core_dep, cmocka]), suite: 'model', timeout: 300)
# An offline client against gossip replicas, on the same histories.
merged_sources = files('merged_tree.c', '../unit/reconcile/script.c', '../unit/fs/fixture.c')
merged_offline = executable('merged_offline', merged_sources, 'merged_offline.c', '../unit/reconcile/machines.c', dependencies: [core_dep, cmocka])
merged_gossip = executable('merged_gossip', merged_sources, 'merged_gossip.c', '../unit/gossip/scripted.c', '../unit/gossip/together.c',
  '../unit/gossip/world.c', dependencies: [core_dep, cmocka])
test('same_tree', python, args: [files('same_tree_test.py'), merged_offline, merged_gossip], suite: 'model', timeout: 300)
