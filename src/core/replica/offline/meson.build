core_sources += files(
  'fetcher.c',
  'follower.c',
  'kept.c',
  'rejoin.c',
)
