# Histories as files of JSON lines.
history_lib = static_library('pactfs_history', 'read.c', 'read_acts.c', 'read_key.c', 'read_line.c', 'write.c',
  include_directories: root_inc, dependencies: [check_dep, jansson])
history_dep = declare_dependency(link_with: history_lib, include_directories: root_inc, dependencies: [check_dep, jansson])
