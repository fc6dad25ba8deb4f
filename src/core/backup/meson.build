core_sources += files('base.c', 'expiry.c', 'receipts.c', 'record.c', 'resume.c', 'spans.c', 'stored.c', 'tree.c')
