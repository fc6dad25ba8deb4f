# Real processes over real directories, recorded as a history.
record_lib = static_library('pactfs_record', 'client.c', 'directory.c', 'files.c', 'plain.c', 'processes.c', 'record.c', 'replay.c', 'round.c', 'sessions.c', 'transactions.c',
  include_directories: root_inc, dependencies: [core_dep, os_dep, workload_dep])
record_dep = declare_dependency(link_with: record_lib, include_directories: root_inc, dependencies: [core_dep, os_dep, workload_dep])
