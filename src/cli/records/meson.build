cli_sources += files('command.c', 'file.c', 'load.c', 'scan.c')
