cli_sources += files('attempt.c', 'criu.c', 'explain.c', 'files.c', 'init.c', 'jobs.c', 'machine.c', 'move.c', 'queue.c', 'sandbox.c',
  'submit.c', 'volumes.c', 'wait.c', 'worker.c')
