cli_sources += files('jobs.c', 'move.c', 'submit.c', 'wait.c')
