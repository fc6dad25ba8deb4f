cli_sources += files(
  'command.c',
  'make.c',
  'process.c',
  'sight.c',
  'state.c',
)
