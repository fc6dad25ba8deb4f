core_sources += files(
  'cell_time.c',
  'delays.c',
  'move.c',
  'placement.c',
  'view.c',
)
