cli_sources += files('attempt.c', 'bindings.c', 'criu.c', 'deferrals.c', 'homes.c', 'init.c', 'machine.c', 'results.c', 'sandbox.c',
  'system.c', 'worker.c')
