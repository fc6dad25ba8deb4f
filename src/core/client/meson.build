core_sources += files(
  'agent.c',
  'committed.c',
  'executor.c',
  'local.c',
  'moment.c',
  'options.c',
  'refs.c',
  'snapshots.c',
  'stack.c',
)
subdir('cache')
subdir('direct')
subdir('kernel')
subdir('offline')
subdir('routing')
subdir('session')
subdir('transaction')
