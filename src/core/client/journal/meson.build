core_sources += files(
  'change.c',
  'held_locks.c',
  'hoarded.c',
  'recording.c',
  'replay.c',
  'restart.c',
  'unsent.c',
)
