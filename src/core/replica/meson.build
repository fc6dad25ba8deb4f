core_sources += files(
  'ancestry.c',
  'changes.c',
  'execute.c',
  'fetch.c',
  'group.c',
  'growth.c',
  'lineage.c',
  'manager.c',
  'name_hints.c',
  'quota_use.c',
  'quota_work.c',
  'reclaim.c',
  'numbering.c',
  'replica.c',
  'request.c',
  'starved.c',
  'succession.c',
  'trim.c', 'usage.c',
)
subdir('clients')
subdir('feed')
subdir('gossip')
subdir('offline')
subdir('pbft')
subdir('primary_backup')
subdir('reconcile')
subdir('repair')
