core_sources += files('account.c', 'blocks.c', 'client.c', 'collect.c', 'copy_file.c', 'keeper.c', 'migrate.c',
  'packet.c', 'placement.c', 'queue.c', 'reader.c', 'server.c')
