core_sources += files(
  'causal_token.c',
  'causal_wait.c',
  'hosts.c',
  'jury.c',
  'locate.c',
  'quorum_cache.c',
  'relocate.c',
  'route_any.c',
  'route_near.c',
  'route_primary.c',
  'route_relay.c',
  'seen.c',
)
