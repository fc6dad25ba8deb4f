core_sources += files('activity.c', 'figures.c', 'shown.c', 'busiest.c', 'waits.c')
