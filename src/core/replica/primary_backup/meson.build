core_sources += files(
  'asked.c',
  'detector.c',
  'durability.c',
  'export.c',
  'fence.c',
  'shutdown.c',
  'follow.c',
  'generation.c',
  'join.c',
  'lease.c',
  'look.c',
  'outbid.c',
  'planned.c',
  'silent.c',
  'primary.c',
  'probe.c',
  'reader.c',
  'room.c',
  'stream.c',
  'view_change.c',
  'window.c',
)
subdir('active')
subdir('quorum')
core_sources += files('chunks.c')
