cli_sources += files('jobs.c', 'log.c', 'move.c', 'search_path.c', 'submit.c', 'wait.c')
