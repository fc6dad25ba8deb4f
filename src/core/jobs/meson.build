core_sources += files('fields.c', 'job.c', 'match.c', 'path.c', 'state.c')
