cli_sources += files(
  'command.c',
  'look.c',
  'paths.c',
  'print.c',
  'subject.c',
)
