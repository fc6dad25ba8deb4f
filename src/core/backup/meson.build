core_sources += files('expiry.c', 'record.c', 'spans.c', 'stored.c', 'tree.c')
