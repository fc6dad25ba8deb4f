core_sources += files('ancestor.c', 'appends.c', 'base.c', 'entries.c', 'images.c', 'inode_clock.c', 'rebuild.c', 'salvage.c', 'script.c')
