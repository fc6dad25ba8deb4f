core_sources += files('delegation.c', 'table.c', 'taken.c')
