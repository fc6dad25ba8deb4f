core_sources += files('base.c', 'expiry.c', 'record.c', 'resume.c', 'spans.c', 'stored.c', 'tree.c')
