# The process behind one mount of a cell's volume.
mount_lib = static_library('pactfs_mount', 'mounting.c', 'notifying.c', 'other_volumes.c', 'caching.c', 'connection_mount.c', 'control.c', 'copy_home.c', 'copy_host.c', 'copy_looked.c', 'copy_part.c', 'copy_report.c', 'as_of.c', 'attributes.c', 'entry.c', 'sharing.c', 'transaction.c', 'service_listener.c', 'time_text.c', 'keeper.c', 'restarts.c', 'unsent_file.c', 'unsaved.c', 'edition_files.c', 'subdirectory.c', 'read_only_flag.c', 'client_events.c',
  include_directories: root_inc, dependencies: [connection_dep, tls_dep, fuse_dep, control_dep, env_uv_dep, jansson, libuv])
mount_dep = declare_dependency(link_with: mount_lib, include_directories: root_inc,
  dependencies: [connection_dep, tls_dep, fuse_dep, control_dep, env_uv_dep, jansson, libuv])
