kernel_cache_sources = files(
  'attributes.c',
  'brief.c',
  'dentries.c',
  'events.c',
  'fills.c',
  'listings.c',
  'owners.c',
  'pages.c',
  'recalls.c',
  'records.c',
  'rounds.c',
  'sticky.c',
  'threads.c',
  'twins.c',
  'watches.c',
)
core_sources += kernel_cache_sources
