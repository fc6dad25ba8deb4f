# One process: home, store, replica manager, agent, mount and control socket on one loop.
node_lib = static_library('pactfs_node', 'charter_json.c', 'cell_file.c', 'explained.c', 'metrics/machine.c', 'metrics/quotas.c', 'metrics/top.c', 'metrics/volume.c', 'home.c', 'journal.c', 'logging.c', 'local/node.c', 'local/offline.c', 'local/order.c', 'local/reading.c', 'local/requests.c', 'service.c', 'priority.c', 'quarantine.c', 'worker_notes.c',
  'saved_registry.c',
  'report_json.c',
  'volume_health.c',
  c_args: '-DPACTFS_VERSION="@0@"'.format(meson.project_version()),
  include_directories: root_inc,
  dependencies: [core_dep, whole_file_dep, env_uv_dep, control_dep, fuse_dep, jansson, libuv, openssl])
node_dep = declare_dependency(link_with: node_lib, include_directories: root_inc,
  dependencies: [core_dep, whole_file_dep, env_uv_dep, control_dep, fuse_dep, jansson, libuv, openssl])
