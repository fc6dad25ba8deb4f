core_sources += files(
  'delays.c',
  'placement.c',
  'view.c',
)
