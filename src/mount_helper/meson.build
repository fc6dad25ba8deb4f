cli_sources += files(
  'background.c',
  'fstab.c',
  'helper.c',
  'joined.c',
  'noted.c',
  'options.c',
  'umount.c',
)
