fuse_lib = static_library('pactfs_fuse', 'accessed.c', 'ahead.c', 'buffers.c', 'caches.c', 'caches_open.c', 'call.c', 'change.c', 'closing.c', 'ending.c', 'fetching.c', 'handles.c', 'helper.c', 'judged.c', 'restricted.c', 'making.c', 'mount.c', 'notifier.c', 'notifier_process.c', 'op_attr.c', 'op_data.c', 'op_dir.c', 'op_lock.c', 'op_names.c',
  'op_xattr.c', 'opened.c', 'own_version.c', 'places.c', 'point.c', 'renew.c', 'session.c', 'settled.c', 'shared.c', 'shm.c', 'siblings.c', 'triggers.c', 'users.c', 'wire.c',
  'backlog.c', 'callers.c', 'databases.c', 'earlier.c', 'entrance.c', 'interrupts.c', 'job_fence.c', 'lock_fence.c', 'op_allocate.c', 'order.c', 'overlay.c', 'programs.c', 'set_id.c',
  'block_device.c', 'interim.c', 'ledger.c', 'narrow.c', 'queues.c', 'resume.c', 'resume_records.c', 'saved_names.c', 'stale.c', 'unpublished.c',
  'replay/arrivals.c', 'replay/gate.c', 'replay/plan.c', 'replay/process.c', 'replay/replay.c', 'replay/rescan.c', 'replay/shadow.c',
  include_directories: root_inc,
  dependencies: [core_dep, file_cache_dep, os_dep, whole_file_dep, fuse3, libuv])
fuse_dep = declare_dependency(link_with: fuse_lib, include_directories: root_inc, dependencies: [core_dep, file_cache_dep, os_dep, whole_file_dep, fuse3, libuv])
