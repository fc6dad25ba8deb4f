fuse_lib = static_library('pactfs_fuse', 'accessed.c', 'ahead.c', 'aliases.c', 'buffers.c', 'call.c', 'change.c', 'closing.c', 'dentries.c', 'ending.c', 'fetching.c', 'handles.c', 'judged.c', 'kept.c', 'listings.c', 'losses.c', 'making.c', 'mount.c', 'names.c', 'notifier.c', 'notifier_process.c', 'op_attr.c', 'op_data.c', 'op_dir.c', 'op_lock.c', 'op_names.c',
  'op_xattr.c', 'opened.c', 'own_version.c', 'pages.c', 'places.c', 'point.c', 'receipts.c', 'renew.c', 'rounds.c', 'session.c', 'settled.c', 'shared.c', 'shm.c', 'siblings.c', 'users.c', 'wire.c',
  'backlog.c', 'callers.c', 'entrance.c', 'interrupts.c', 'op_allocate.c',
  include_directories: root_inc,
  dependencies: [core_dep, file_cache_dep, os_dep, whole_file_dep, fuse3, libuv])
fuse_dep = declare_dependency(link_with: fuse_lib, include_directories: root_inc, dependencies: [core_dep, file_cache_dep, os_dep, whole_file_dep, fuse3, libuv])
fuse_mutant_sources = files('dentries.c', 'pages.c', 'rounds.c') # those that include mutants.h
