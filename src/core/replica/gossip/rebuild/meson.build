core_sources += files('base.c', 'images.c', 'rebuild.c', 'salvage.c', 'script.c')
