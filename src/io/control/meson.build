control_lib = static_library('pactfs_control', 'control.c', 'refusal.c', 'schema.c', include_directories: root_inc, dependencies: [libuv, core_dep, jansson])
control_dep = declare_dependency(link_with: control_lib, include_directories: root_inc, dependencies: [libuv, core_dep, jansson])
