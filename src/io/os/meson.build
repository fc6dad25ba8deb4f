os_lib = static_library('pactfs_os', 'crash_note.c', 'descendants.c', 'in_place.c', 'job_lease.c', 'memory.c', 'mount_place.c', 'mountinfo.c', 'process.c', include_directories: root_inc, dependencies: core_dep)
os_dep = declare_dependency(link_with: os_lib, include_directories: root_inc, dependencies: core_dep)
