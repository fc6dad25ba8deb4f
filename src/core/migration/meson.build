core_sources += files('arrival.c', 'departure.c', 'migration.c', 'packet.c', 'standby.c')
