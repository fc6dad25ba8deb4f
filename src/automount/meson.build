cli_sources += files(
  'cells.c',
  'maps.c',
  'serve.c',
  'volumes.c',
)
