cli_sources += files(
  'arguments.c',
  'cell_client.c',
  'client.c',
  'format.c',
  'group.c',
  'hint.c',
  'mounts.c',
  'output.c',
  'places.c',
  'say.c',
  'start.c',
  'table.c',
)
