core_sources += files(
  'answer.c',
  'closes.c',
  'delegations.c',
  'drain.c',
  'locks.c',
  'remote.c',
  'session.c',
  'slots.c',
  'syncs.c',
  'unstable.c',
  'watcher.c',
)
