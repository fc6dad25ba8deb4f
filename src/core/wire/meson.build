# These are built a second time as the next version's, for tests of upgrades: see docs/internals/wire.md.
wire_sources = files('decode.c', 'encode.c', 'kind.c', 'lease.c', 'lists.c', 'op.c', 'print.c', 'reply.c', 'scopes.c', 'visit.c')
core_sources += wire_sources + files('binding.c', 'events.c', 'features.c', 'listings.c', 'notices.c', 'versions.c')
