cli_sources += files(
  'chain.c',
  'keep.c',
  'look.c',
  'make.c',
  'offsite.c',
  'paths.c',
  'place.c',
  'progress.c',
  'restore.c',
  'rollback.c',
  'rollback_inode.c',
  'save.c',
  'settings.c',
  'shelf.c',
  'source.c',
  'source_local.c',
  'target.c',
  'upload.c',
  'verified.c',
)
# What a target has for those without PactFS, as a text in C.
cli_sources += custom_target('unpack', input: 'unpack.py', output: 'unpack.h', capture: true,
  command: ['sed', '-f', files('text.sed'), '@INPUT@'])
