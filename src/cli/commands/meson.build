cli_sources += files('cell.c', 'contract_option.c', 'data.c', 'groups.c', 'local.c', 'programs.c', 'testing.c')
