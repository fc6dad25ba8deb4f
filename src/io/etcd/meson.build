# SPDX-License-Identifier: MIT
etcd_lib = static_library('pactfs_etcd', 'answer.c', 'ask.c', 'backoff.c', 'child.c', 'client.c', 'cut.c', 'data.c', 'grow.c', 'http.c', 'json.c', 'members.c', 'names.c',
  'program.c', 'proxy.c', 'space.c', 'stored.c', 'watching.c',
  include_directories: root_inc,
  dependencies: [registry_dep, os_dep, env_uv_dep, jansson, libcurl, libuv])
etcd_dep = declare_dependency(link_with: etcd_lib, include_directories: root_inc,
  dependencies: [registry_dep, os_dep, env_uv_dep, jansson, libcurl, libuv])
