core_sources += files(
  'bundle.c',
  'deeds.c',
  'judge.c',
  'orderer.c',
  'reclaim.c',
  'transact.c',
  'undone.c',
  'verdict.c',
)
