cli_sources += files('cell.c', 'contract_option.c', 'data.c', 'groups.c', 'local.c', 'programs.c')
cli_variant_sources += files('testing.c')
