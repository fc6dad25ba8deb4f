cli_sources += files(
  'drive.c',
  'find.c',
  'json.c',
  'marks.c',
  'minimise.c',
  'report.c',
  'worker.c',
  'workers.c',
)
