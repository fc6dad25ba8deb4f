cli_sources += files('ask_nodes.c', 'command.c', 'export_files.c', 'exports.c', 'findings.c', 'inspect.c', 'plan.c',
  'plan_machines.c', 'plan_volumes.c', 'situation.c', 'step.c')
