cli_sources += files('explain.c', 'files.c', 'queue.c', 'reach.c', 'volumes.c')
subdir('worker')
