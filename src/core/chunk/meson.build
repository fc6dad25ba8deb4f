core_sources += files('account.c', 'blocks.c', 'client.c', 'collect.c', 'copy_file.c', 'keeper.c', 'migrate.c',
  'packet.c', 'placement.c', 'queue.c', 'reader.c', 'server.c')
core_sources += files('audit.c', 'census.c', 'clone.c', 'health.c', 'planner.c', 'scrubber.c')
