core_sources += files(
  'compare.c',
  'copy.c',
  'discard.c',
  'donor.c',
  'doubt.c',
  'mend.c',
  'pace.c',
  'repair.c',
  'scrub.c',
)
