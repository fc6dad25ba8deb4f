core_sources += files(
  'acquired.c',
  'cache.c',
  'leased_reads.c',
  'grantor.c',
  'leases.c',
  'memo.c',
  'postponed.c',
  'promises.c',
  'tokens.c',
  'write_back.c',
)
