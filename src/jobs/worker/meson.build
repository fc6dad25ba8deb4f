cli_sources += files('attempt.c', 'criu.c', 'init.c', 'machine.c', 'sandbox.c', 'worker.c')
