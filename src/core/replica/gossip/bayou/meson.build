core_sources += files(
  'commit.c',
  'council.c',
  'council_wire.c',
  'decide.c',
  'final.c',
  'ruled.c',
)
