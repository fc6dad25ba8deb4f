# SPDX-License-Identifier: MIT
s3_needs = [etcd_dep, expat, libsodium, openssl]
s3_lib = static_library('pactfs_s3', 'answer.c', 'cipher.c', 'client.c', 'delete.c', 'exchange.c', 'route.c', 'store.c', 'xml.c',
  include_directories: root_inc, dependencies: s3_needs)
s3_dep = declare_dependency(link_with: s3_lib, include_directories: root_inc, dependencies: s3_needs)
