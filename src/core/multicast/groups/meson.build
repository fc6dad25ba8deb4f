core_sources += files(
  'byte_queue.c',
  'frame.c',
  'groups.c',
  'history.c',
  'membership.c',
  'packet.c',
  'stream.c',
)
