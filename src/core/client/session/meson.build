core_sources += files(
  'answer.c',
  'drain.c',
  'locks.c',
  'remote.c',
  'session.c',
  'slots.c',
  'syncs.c',
)
