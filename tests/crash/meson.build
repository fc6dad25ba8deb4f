# kill -9 of the daemon under load. PACTFS_SOAK=1: 200 rounds instead of 20.
kill9_py = files('kill9.py')
test('kill9 notices every loss', kill9_py, suite: 'crash', args: ['--self-test'])
if is_variable('pactfs')
  test('kill9', kill9_py, suite: 'crash', timeout: 600, depends: pactfs, args: [pactfs])
endif
# Power cuts under the file service on the simulated disk: 2,000 points; PACTFS_TEST_ROUNDS for more.
cut_sources = files('cut.c', 'cut_load.c', 'cut_model.c', 'cut_reads.c', 'cut_rot.c', 'cut_verify.c', 'cut_world.c')
test('cut', executable('cut', cut_sources, link_args: '-Wl,--wrap=store_commit', dependencies: sim_dep),
  suite: ['crash', 'computing'], timeout: 600)
# The same with marks and mutants: see ../sim.
cut_instrumented = executable('cut_instrumented', cut_sources, build_by_default: false,
  link_args: '-Wl,--wrap=store_commit', dependencies: sim_instrumented_dep)
# Power cuts under the store of a replica. The main program is the same.
replica_cut_sources = files('cut.c', 'replica_cut.c', '../unit/store/pair.c', '../unit/store/repair.c',
  '../unit/store/world.c')
test('replica_cut',
  executable('replica_cut', replica_cut_sources, include_directories: '../unit/store', dependencies: [sim_dep, cmocka]),
  suite: ['crash', 'computing'], timeout: 600)
replica_cut_instrumented = executable('replica_cut_instrumented', replica_cut_sources, build_by_default: false,
  include_directories: '../unit/store', dependencies: [sim_instrumented_dep, cmocka])
