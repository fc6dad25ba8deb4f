core_sources += files('fields.c', 'job.c', 'match.c', 'state.c')
