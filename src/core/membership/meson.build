core_sources += files(
  'delays.c',
  'move.c',
  'placement.c',
  'view.c',
)
