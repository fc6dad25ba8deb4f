# SPDX-License-Identifier: MIT
foreach name : ['codec', 'golden']
  test('wire_' + name,
    executable('wire_' + name + '_test', name + '_test.c', 'samples.c', dependencies: [core_dep, cmocka]),
    args: files('released.txt', '../../../docs/internals/wire.md'), suite: 'unit', timeout: 120)
endforeach

test('wire_upgrade', executable('wire_upgrade_test', 'upgrade_test.c', dependencies: [core_dep, cmocka]), suite: 'unit')

# The previous, the present and the next codec in one program, each in a library that hides it from the others.
wire_codecs = []
foreach version : ['6', '7', '8']
  wire_codecs += shared_library('wire_codec_' + version, 'version.c', 'samples.c', wire_sources,
    c_args: [f'-DWIRE_VERSION=@version@u', f'-DCODEC=codec_@version@'],
    gnu_symbol_visibility: 'hidden', link_args: '-Wl,--exclude-libs,ALL', dependencies: core_dep)
endforeach
test('wire_versions',
  executable('wire_versions_test', 'versions_test.c', link_with: wire_codecs, dependencies: [core_dep, cmocka]),
  suite: 'unit', timeout: 120)

executable('wire_bench', meson.project_source_root() / 'bench/wire.c', 'samples.c', dependencies: core_dep,
  include_directories: '.', build_by_default: false)
