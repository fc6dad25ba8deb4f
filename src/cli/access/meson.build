cli_sources += files('changed.c', 'grant.c', 'lost_grant.c', 'machine.c', 'user.c')
