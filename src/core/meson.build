# PURE: sees only the C library, protobuf-c, xxHash, ISA-L, liblua and `text_needs`. tests/pure checks its undefined symbols.
text_needs = [unistring, libsodium, dependency('libcrypto')] # Unicode, base64, dates
text_headers = [libsodium.partial_dependency(compile_args: true), openssl.partial_dependency(compile_args: true)]
core_sources = []
foreach room : ['base', 'membership', 'multicast', 'agreement', 'contract', 'lock', 'merge', 'import', 'fs', 'txn', 'store', 'chunk', 'rule', 'replica', 'client', 'registry', 'discovery', 'labels', 'jobs', 'ring', 'migration', 'wire', 'backup', 'metrics', 'cell']
  subdir(room)
endforeach
core_lib = static_library('pactfs_core', core_sources,
  c_args: hot_args, include_directories: root_inc,
  link_whole: sandbox_lib, dependencies: [proto_dep, text_headers, isal.partial_dependency(compile_args: true), xxhash.partial_dependency(compile_args: true, includes: true)])
core_dep = declare_dependency(link_with: core_lib, include_directories: root_inc,
  dependencies: [proto_dep, protobuf_c, xxhash, isal, sandbox_needs, text_needs])
