core_sources += files('lookup.c', 'message.c', 'record.c', 'ring.c', 'routing.c', 'storage.c')
