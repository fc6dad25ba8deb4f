core_sources += files(
  'placement.c',
  'view.c',
)
