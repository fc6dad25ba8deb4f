core_sources += files(
  'answer.c',
  'locks.c',
  'remote.c',
  'session.c',
  'slots.c',
  'syncs.c',
)
