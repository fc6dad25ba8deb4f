# How machines find a cell. Part of the node's library: nodes look for one another, too.
where_sources = files('helper.c', 'homes.c', 'names.c', 'network.c', 'patience.c', 'pointer.c', 'ring_file.c', 'ring_peer.c', 'search.c', 'way_cell.c', 'way_dns.c', 'way_lan.c', 'way_ring.c')
