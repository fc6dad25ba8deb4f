cli_sources += files(
  'command.c',
  'copies.c',
  'list.c',
  'merge.c',
  'pair.c',
  'procedure.c',
  'settle.c',
)
