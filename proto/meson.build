# The messages, compiled by protobuf-c into a library of its own: generated code is not held to our warnings.
protoc_c = find_program('protoc-c')
proto_code = []
proto_headers = []
foreach name : ['pactfs', 'registry', 'wire', 'backup', 'chunk']
  made = custom_target(name + '_proto',
    input: name + '.proto',
    output: [name + '.pb-c.c', name + '.pb-c.h'],
    command: [protoc_c, '--proto_path=@CURRENT_SOURCE_DIR@', '--c_out=@OUTDIR@', '@INPUT@'])
  proto_code += made
  proto_headers += made[1]
endforeach
proto_inc = include_directories('.')
proto_lib = static_library('pactfs_proto', proto_code, c_args: ['-w'], dependencies: protobuf_c)
# For targets that include <pactfs.pb-c.h> and the like: the headers must exist first.
proto_dep = declare_dependency(sources: proto_headers, include_directories: proto_inc, link_with: proto_lib,
  dependencies: protobuf_c.partial_dependency(compile_args: true, includes: true))
# The Kubernetes driver's, apart: nothing else needs them.
csi_proto = custom_target('csi_proto', input: 'csi.proto', output: ['csi.pb-c.c', 'csi.pb-c.h'],
  command: [protoc_c, '--proto_path=@CURRENT_SOURCE_DIR@', '--c_out=@OUTDIR@', '@INPUT@'])
csi_proto_dep = declare_dependency(sources: csi_proto[1], include_directories: proto_inc, dependencies: protobuf_c,
  link_with: static_library('pactfs_csi_proto', csi_proto, c_args: ['-w'], dependencies: protobuf_c))
