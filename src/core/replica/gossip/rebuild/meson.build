core_sources += files('base.c', 'rebuild.c', 'salvage.c', 'script.c')
