core_sources += files('told.c')
