file_cache_deps = [core_dep, whole_file_dep, dependency('threads')]
file_cache_lib = static_library('pactfs_file_cache', 'disk.c', 'download.c', 'draft.c', 'file_cache.c', 'ranges.c', 'reading.c', 'upload.c',
  'version.c', 'writing.c', include_directories: root_inc, dependencies: file_cache_deps)
file_cache_dep = declare_dependency(link_with: file_cache_lib, include_directories: root_inc, dependencies: file_cache_deps)
