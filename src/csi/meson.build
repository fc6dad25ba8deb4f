# What decodes and checks requests, without the cell; the fuzzer links it too.
csi_needs = [node_dep, csi_proto_dep, libnghttp2, libsodium]
csi_requests_dep = declare_dependency(dependencies: csi_needs,
  link_with: static_library('pactfs_csi', 'capability.c', 'grpc.c', 'handle.c', 'paging.c', 'parameters.c', 'rpc.c', dependencies: csi_needs))
cli_sources += files('adoption.c', 'cgroups.c', 'claim.c', 'command.c', 'controller.c', 'copy.c', 'create.c', 'identity.c', 'listener.c',
  'mounter.c', 'node.c', 'points.c', 'probe.c', 'server.c', 'snapshots.c', 'staging.c', 'tasks.c')
