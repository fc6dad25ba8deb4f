# SPDX-License-Identifier: MIT
# The core and the simulator once more, from the same sources, with marks and mutants: for tests only, so
# nothing is built before a test needs it. Linked whole, so that no plain object file slips in beside.
instrumented_args = ['-DPACTFS_INSTRUMENTED']
core_instrumented = static_library('pactfs_core_instrumented', core_sources, 'instrument.c',
  c_args: instrumented_args, include_directories: root_inc, build_by_default: false,
  link_whole: sandbox_lib, dependencies: [proto_dep, text_headers, isal.partial_dependency(compile_args: true), xxhash.partial_dependency(compile_args: true, includes: true)])
core_instrumented_dep = declare_dependency(link_whole: core_instrumented, include_directories: root_inc,
  compile_args: instrumented_args, dependencies: [proto_dep, protobuf_c, xxhash, isal, sandbox_needs, text_needs])
sim_instrumented = static_library('pactfs_sim_instrumented', check_sources + workload_sources + sim_sources,
  c_args: instrumented_args, include_directories: root_inc, build_by_default: false,
  dependencies: proto_dep)
sim_instrumented_dep = declare_dependency(link_whole: sim_instrumented, include_directories: root_inc,
  dependencies: core_instrumented_dep)
