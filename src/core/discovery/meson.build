core_sources += files('cache.c', 'heard.c', 'hint.c', 'srv.c', 'where.c')
