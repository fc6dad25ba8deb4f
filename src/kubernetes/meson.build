cli_sources += files('invite.c', 'join.c', 'pod.c', 'ready.c', 'secret.c', 'succession.c', )
