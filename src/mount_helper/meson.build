cli_sources += files(
  'helper.c',
  'joined.c',
  'noted.c',
  'options.c',
  'umount.c',
)
