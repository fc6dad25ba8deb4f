core_sources += files(
  'follower.c',
  'kept.c',
  'rejoin.c',
)
