core_sources += files(
  'aftermath.c',
  'hosted.c',
  'work.c',
)
