core_sources += files(
  'cast.c',
  'cast_change.c',
  'cast_order.c',
  'cast_wire.c',
)
subdir('groups')
