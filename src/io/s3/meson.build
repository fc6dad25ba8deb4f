# SPDX-License-Identifier: MIT
s3_lib = static_library('pactfs_s3', 'client.c', 'store.c', 'xml.c',
  include_directories: root_inc, dependencies: [etcd_dep, expat, openssl])
s3_dep = declare_dependency(link_with: s3_lib, include_directories: root_inc, dependencies: [etcd_dep, expat, openssl])
