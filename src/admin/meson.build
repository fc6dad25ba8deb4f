cli_sources += files(
  'arguments.c',
  'cell_client.c',
  'client.c',
  'group.c',
  'hint.c',
  'mounts.c',
  'places.c',
  'say.c',
  'start.c',
  'table.c',
)
