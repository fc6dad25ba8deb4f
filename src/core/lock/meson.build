core_sources += files('delegation.c', 'table.c')
