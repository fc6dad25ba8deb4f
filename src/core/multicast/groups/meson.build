core_sources += files(
  'byte_queue.c',
  'frame.c',
  'groups.c',
  'history.c',
  'links.c',
  'membership.c',
  'packet.c',
  'stream.c',
)
