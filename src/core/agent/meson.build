core_sources += files('agent.c', 'answer.c', 'apart.c', 'apart_copy.c', 'apart_locks.c', 'apart_log.c', 'apart_names.c', 'apart_number.c', 'apart_owed.c', 'apart_return.c', 'apart_search.c', 'apart_sets.c', 'apart_tentative.c', 'cache.c', 'committed.c', 'editions.c', 'executor.c',  'isolated.c', 'joint.c', 'leases.c', 'local.c', 'locate.c', 'locks.c', 'memo.c', 'promises.c', 'moment.c', 'postponed.c', 'publish.c', 'recalls.c', 'redo.c', 'refs.c', 'remote.c', 'revive.c', 'rewrite.c',
  'route_any.c', 'route_near.c', 'route_primary.c', 'route_relay.c', 'seen.c', 'session.c', 'slots.c', 'snapshots.c', 'syncs.c', 'whence.c', 'write_back.c')
core_sources += files('hosts.c')
core_sources += files('jury.c')
core_sources += files('acquired.c', 'tokens.c')
