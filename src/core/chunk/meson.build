core_sources += files('account.c', 'blocks.c', 'client.c', 'collect.c', 'copy_file.c', 'keeper.c', 'migrate.c',
  'packet.c', 'placement.c', 'queue.c', 'reader.c', 'server.c')
core_sources += files('coalesce.c', 'defrag.c', 'returning.c')
core_sources += files('direct.c', 'loans.c', 'local.c')
core_sources += files('share.c')
core_sources += files('audit.c', 'census.c', 'clone.c', 'health.c', 'planner.c', 'scrubber.c')
core_sources += files('balancer.c', 'id_set.c', 'ledger.c')
core_sources += files('copy_quarantine.c', 'found.c', 'issued.c', 'search.c', 'cold/lost.c', 'cold/marker.c')
core_sources += files('cold/bucket.c', 'cold/cooling.c', 'cold/erasure.c', 'cold/objects.c', 'cold/read.c', 'cold/transcode.c')
