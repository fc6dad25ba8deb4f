cli_sources += files('ask_nodes.c', 'command.c', 'export_files.c', 'exports.c', 'inspect.c', 'updatedb.c')
