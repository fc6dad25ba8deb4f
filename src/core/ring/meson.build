core_sources += files('lookup.c', 'message.c', 'publish.c', 'record.c', 'ring.c', 'routing.c', 'storage.c')
