core_sources += files(
  'aftermath.c',
  'told.c',
  'trimming.c',
)
