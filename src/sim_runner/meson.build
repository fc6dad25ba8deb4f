cli_sources += files(
  'drive.c',
  'explore.c',
  'find.c',
  'json.c',
  'minimise.c',
  'report.c',
  'worker.c',
  'workers.c',
)
cli_variant_sources += files('marks.c')
