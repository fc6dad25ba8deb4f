# A library of its own, so that only these files see liblua's headers. Fusing a product with a sum would make
# powers depend on the processor.
sandbox_lib = static_library('pactfs_sandbox',
  'base.c', 'files.c', 'library.c', 'lists.c', 'operators.c', 'ordered.c', 'pattern.c', 'rewrite.c', 'sandbox.c', 'strings.c', 'tokens.c',
  c_args: '-ffp-contract=off', include_directories: root_inc, dependencies: lua)
sandbox_needs = [lua.partial_dependency(link_args: true), cc.find_library('m', required: false)]
