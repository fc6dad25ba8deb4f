# SPDX-License-Identifier: MIT
env_uv_lib = static_library('pactfs_env_uv', 'awake.c', 'direct.c', 'files.c', 'loop.c', 'read_runs.c', 'reads.c', 'turns.c', 'waits.c', 'wakeup.c', 'waking.c', 'wall.c', 'mailbox.c', 'strand.c', 'thread.c', 'thread_pool.c', '../lmdb/deferred.c', '../lmdb/header.c', '../lmdb/holes.c', '../lmdb/map.c', '../lmdb/trap.c', '../lmdb/verify.c', '../lmdb/index_lmdb.c',
  include_directories: root_inc,
  dependencies: [core_dep, os_dep, libuv, liburing, lmdb, openssl])
env_uv_dep = declare_dependency(link_with: env_uv_lib, include_directories: root_inc, dependencies: [core_dep, os_dep, libuv, liburing, lmdb, openssl])
