cli_sources += files('environment.c', 'jobs.c', 'log.c', 'move.c', 'output.c', 'search_path.c', 'submit.c', 'wait.c')
