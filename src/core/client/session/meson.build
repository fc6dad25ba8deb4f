core_sources += files(
  'answer.c',
  'delegations.c',
  'drain.c',
  'locks.c',
  'remote.c',
  'session.c',
  'slots.c',
  'syncs.c',
  'unstable.c',
)
