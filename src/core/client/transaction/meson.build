core_sources += files(
  'edition_log.c',
  'editions.c',
  'isolated.c',
  'joint.c',
  'probe.c',
  'publish.c',
  'recalls.c',
  'redo.c',
  'revive.c',
  'rewrite.c',
  'txn_view.c',
)
