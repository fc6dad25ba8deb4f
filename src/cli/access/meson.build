cli_sources += files('changed.c', 'grant.c', 'machine.c')
