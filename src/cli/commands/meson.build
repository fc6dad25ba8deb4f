cli_sources += files('cell.c', 'data.c', 'groups.c', 'local.c', 'testing.c')
