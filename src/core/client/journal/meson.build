core_sources += files(
  'change.c',
  'fencing.c',
  'held_locks.c',
  'hoarded.c',
  'reboot.c',
  'recording.c',
  'replay.c',
  'restart.c',
  'unsent.c',
)
