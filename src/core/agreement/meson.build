core_sources += files(
  'oral.c',
  'oral_blame.c',
  'oral_text.c',
)
