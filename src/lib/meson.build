# libpactfs: files and transactions for programs. Of what it is made of, only pactfs_* is seen from outside.
api_inc = include_directories('../../include')
map = meson.current_source_dir() / 'pactfs.map'
libpactfs = shared_library('pactfs', 'files.c', 'group.c', 'job.c', 'moments.c', 'names.c', 'short.c', 'snapshots.c', 'tokens.c', 'transactions.c', 'volume.c', 'walk.c', 'watches.c', 'world.c', version: meson.project_version(), soversion: '0',
  include_directories: [root_inc, api_inc], dependencies: [connection_dep, dependency('threads')],
  link_args: '-Wl,--version-script=' + map, link_depends: 'pactfs.map', install: true)
libpactfs_dep = declare_dependency(link_with: libpactfs, include_directories: api_inc)
install_headers('../../include/pactfs/pactfs.h', '../../include/pactfs/group.h', subdir: 'pactfs')
import('pkgconfig').generate(libpactfs, name: 'libpactfs', description: 'Files and transactions of PactFS volumes', url: '')
