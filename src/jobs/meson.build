cli_sources += files('explain.c', 'files.c', 'queue.c', 'volumes.c')
subdir('worker')
