core_sources += files('activity.c', 'figures.c', 'histogram.c', 'shown.c', 'busiest.c', 'waits.c')
