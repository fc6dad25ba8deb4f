core_sources += files(
  'hosted.c',
  'work.c',
)
