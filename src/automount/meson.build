cli_sources += files(
  'answers.c',
  'callers.c',
  'cells.c',
  'handover.c',
  'inner.c',
  'maps.c',
  'nodes.c',
  'points.c',
  'serve.c',
  'volumes.c',
)
