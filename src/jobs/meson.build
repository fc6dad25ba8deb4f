cli_sources += files('explain.c', 'files.c', 'pulse.c', 'queue.c', 'reach.c', 'volumes.c')
subdir('worker')
