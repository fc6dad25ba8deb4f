# One target for each decoder: with driver.c as a test of a few seconds, and with libFuzzer (-Dfuzz=true) for longer.
wire_samples_dep = declare_dependency(sources: files('../unit/wire/samples.c'),
  include_directories: include_directories('../unit/wire'), dependencies: core_dep)
rule_files_dep = declare_dependency(sources: files('../unit/rule/files.c'), dependencies: core_dep)
doors_dep = declare_dependency(sources: files('../../src/dashboard/doors.c'), dependencies: cell_dep)
export_files_dep = declare_dependency(sources: files('../../src/doctor/export_files.c'), dependencies: [core_dep, jansson])
tree_dep = declare_dependency(sources: files('../../src/admin/tree.c'), dependencies: cell_dep)
fuzz_targets = {
  'record': [core_dep, '200000'], 'index': [core_dep, '200000'], 'contract': [core_dep, '100000'], 'saved': [core_dep, '200000'],
  'fs': [core_dep, '250000'], 'store': [sim_dep, '1000'], 'gaps': [sim_dep, '500'],
  'invitation': [core_dep, '100000'], 'staged': [core_dep, '250000'], 'carried': [core_dep, '200000'], 'apart': [core_dep, '500000'], 'lazy': [core_dep, '300000'],
  'registry': [core_dep, '200000'], 'poll': [core_dep, '200000'], 'lineage': [core_dep, '20000'], 'timeline': [core_dep, '20000'],
  'acceptance': [core_dep, '20000'],
  'labels': [core_dep, '50000'], 'jobs': [core_dep, '100000'], 'ring': [sim_dep, '10000'], 'migration': [cell_dep, '100000'],
  'cast': [core_dep, '200000'], 'groups': [core_dep, '100000'], 'causal_token': [core_dep, '50000'],
  'merge': [core_dep, '100000'], 'rule': [rule_files_dep, '50000'],
  'import': [core_dep, '20000'], 'exports': [export_files_dep, '20000'],
  'oral': [core_dep, '50000'], 'pack': [tls_dep, '100000'],
  'chunk': [core_dep, '100000'], 'grpc': [csi_requests_dep, '100000'],
  'etcd': [etcd_dep, '200000'], 'etcd_stored': [etcd_dep, '20000'], 's3': [s3_dep, '20000'],
  'clock_file': [cell_dep, '50000'], 'incarnation': [core_dep, '20000'],
  'reports': [node_dep, '5000'], 'saved_registry': [node_dep, '50000'], 'etcd_proxy': [etcd_dep, '50000'],
  'quota': [core_dep, '200000'], 'range_set': [core_dep, '2000'], 'mountinfo': [os_dep, '200000'],
  'transport': [tls_dep, '100000'], 'segments': [tls_dep, '50000'], 'certificate': [tls_dep, '50000'],
  'scenario': [sim_dep, '200000'], 'order': [node_dep, '200000'], 'cell': [cell_dep, '200000'], 'history': [history_dep, '200000'],
  'backup': [archive_dep, '20000'], 'draft': [file_cache_dep, '50000'], 'unsent': [core_dep, '2000'],
  'unsaved': [mount_dep, '100000'], 'backup_keys': [core_dep, '20000'], 'events': [core_dep, '100000'],
  'dashboard': [doors_dep, '200000'], 'byzantine': [sim_dep, '200000'],
  'figures': [core_dep, '200000'], 'wire': [wire_samples_dep, '1000000'], 'where': [cell_dep, '100000'],
  'tree': [tree_dep, '50000'], 'restore_journal': [core_dep, '50000'],
}
foreach name, about : fuzz_targets
  exe = executable(name + '_fuzz', name + '.c', 'driver.c', dependencies: about[0])
  test('fuzz ' + name, exe, suite: 'fuzz', timeout: 300, args: ['--runs', about[1], '--seed', '1'])
  test('corpus ' + name, exe, suite: 'corpus', args: ['--runs', '200', '--seed', '1'])
  if get_option('fuzz')
    executable(name + '_libfuzzer', name + '.c', dependencies: about[0],
      c_args: '-fsanitize=fuzzer', link_args: '-fsanitize=fuzzer')
  endif
endforeach
