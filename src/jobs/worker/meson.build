cli_sources += files('attempt.c', 'bindings.c', 'criu.c', 'deferrals.c', 'homes.c', 'init.c', 'machine.c', 'memory.c', 'renewal.c', 'results.c',
  'salvage.c', 'sandbox.c', 'suspicions.c', 'system.c', 'worker.c')
