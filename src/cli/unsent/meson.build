cli_sources += files(
  'command.c',
  'recover.c',
  'sets.c',
)
