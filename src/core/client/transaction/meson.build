core_sources += files(
  'editions.c',
  'isolated.c',
  'joint.c',
  'publish.c',
  'recalls.c',
  'redo.c',
  'revive.c',
  'rewrite.c',
)
