# The way to a volume of the cell.
connection_lib = static_library('pactfs_connection', 'dated.c', 'deletion.c', 'description.c', 'certificate.c', 'location.c', 'connection.c', 'errand.c', 'forward.c', 'proof.c', 'relay.c', 'group_link.c', 'seen_file.c', 'home_keys.c', 'trust.c', include_directories: root_inc,
  c_args: '-DPACTFS_VERSION="@0@"'.format(meson.project_version()),
  dependencies: [cell_dep, tls_dep, env_uv_dep, jansson, libuv])
connection_dep = declare_dependency(link_with: connection_lib, include_directories: root_inc,
  dependencies: [cell_dep, tls_dep, env_uv_dep, jansson, libuv])
