cli_sources += files(
  'command.c',
  'list.c',
  'merge.c',
  'pair.c',
  'procedure.c',
  'settle.c',
)
