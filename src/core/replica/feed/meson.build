core_sources += files('commits.c', 'feed.c', 'names.c', 'reading.c', 'steps.c')
