cli_sources += files('jobs.c', 'log.c', 'move.c', 'submit.c', 'wait.c')
