cli_sources += files('complete.c', 'export.c', 'help.c', 'line.c', 'suggest.c', 'syntax.c')
