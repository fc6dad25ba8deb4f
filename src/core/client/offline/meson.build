core_sources += files(
  'apart.c',
  'apart_copy.c',
  'apart_locks.c',
  'apart_log.c',
  'apart_names.c',
  'apart_number.c',
  'apart_owed.c',
  'apart_return.c',
  'apart_search.c',
  'apart_sets.c',
  'apart_tentative.c',
  'whence.c',
)
