# Reads stopped replicas, without a cell.
salvage_lib = static_library('pactfs_salvage', 'find.c', 'read_only_env.c', 'report.c', 'salvage.c', 'stopped.c', 'volume.c',
  include_directories: root_inc, dependencies: [node_dep, s3_dep])
salvage_dep = declare_dependency(link_with: salvage_lib, include_directories: root_inc, dependencies: [node_dep, s3_dep])
