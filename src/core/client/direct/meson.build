core_sources += files('direct.c', 'read.c', 'write.c')
