core_sources += files(
  'fetcher.c',
  'follower.c',
  'kept.c',
  'previous.c',
  'rejoin.c',
)
