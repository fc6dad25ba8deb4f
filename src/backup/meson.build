cli_sources += files(
  'chain.c',
  'keep.c',
  'look.c',
  'make.c',
  'place.c',
  'restore.c',
  'save.c',
  'shelf.c',
  'source.c',
  'source_local.c',
  'target.c',
)
# What a target has for those without PactFS, as a text in C.
cli_sources += custom_target('unpack', input: 'unpack.py', output: 'unpack.h', capture: true,
  command: ['sed', '-f', files('text.sed'), '@INPUT@'])
