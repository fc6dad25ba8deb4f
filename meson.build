# SPDX-License-Identifier: MIT
project('pactfs', 'c',
  version: '0.7.0',
  license: 'MIT',
  meson_version: '>=1.0',
  default_options: ['warning_level=2', 'buildtype=debugoptimized', 'b_ndebug=false'])

cc = meson.get_compiler('c')
oldest_compilers = {'gcc': '16', 'clang': '22'}
if cc.get_id() not in oldest_compilers or cc.version().version_compare('<' + oldest_compilers[cc.get_id()])
  error('PactFS needs GCC 16 or clang 22, and this compiler is @0@ @1@. '.format(cc.get_id(), cc.version()) +
    'Name another one in CC, for example after "apt install clang-22": CC=clang-22 make')
endif
add_project_arguments(
  '-std=gnu23', # Meson's c_std has this value only from 1.4 on
  '-D_GNU_SOURCE',
  cc.get_supported_arguments('-Wconversion', '-Wshadow', '-Wstrict-prototypes', '-Wmissing-prototypes', '-Wvla',
    '-Wpointer-arith', '-Wundef', '-fno-strict-aliasing'),
  language: 'c')

if get_option('buildtype') == 'debugoptimized'
  # Line numbers for backtraces. Describing the variables too would make the build half as long again.
  add_project_arguments('-g1', language: 'c')
endif

if get_option('fuzz')
  # libFuzzer steers by what an input reached, so everything under test reports that.
  add_project_arguments('-fsanitize=fuzzer-no-link', language: 'c')
endif

root_inc = include_directories('src')
protobuf_c = dependency('libprotobuf-c')
xxhash = dependency('libxxhash')
libuv = dependency('libuv')
liburing = dependency('liburing', version: '>=2.3')
lmdb = dependency('lmdb')
fuse3 = dependency('fuse3', version: '>=3.14')
isal = dependency('libisal', version: '>=2.14')
expat = dependency('expat')
jansson = dependency('jansson')
libcurl = dependency('libcurl', version: '>=7.87')
openssl = dependency('openssl', version: '>=3.0')
libsodium = dependency('libsodium', version: '>=1.0.18')
libidn2 = dependency('libidn2')
unistring = cc.find_library('unistring', has_headers: 'unistr.h') # it has no file for pkg-config
zstd = dependency('libzstd', version: '>=1.4')
libcares = dependency('libcares')
libmicrohttpd = dependency('libmicrohttpd', version: '>=0.9.75')
libnghttp2 = dependency('libnghttp2', version: '>=1.43')
lua = dependency('lua', 'lua5.4', 'lua-5.4', version: ['>=5.4.4', '<5.5'])
sqlite = dependency('sqlite3', version: '>=3.31')
cmocka = dependency('cmocka', required: false)
cmocka_plain = cmocka
# For the code in which tests spend their time, where the sanitized build does not optimise the rest.
hot_args = get_option('b_sanitize') not in ['none', 'thread'] and get_option('optimization') == '0' ? ['-O1'] : []
if cmocka.found() and (get_option('buildtype') == 'debugoptimized' or hot_args.length() > 0)
  # Unit tests spend their time in the product, and some in a model. Their own code compiles much faster this way.
  cmocka = declare_dependency(dependencies: cmocka, compile_args: cc.get_supported_arguments('-Wno-format-truncation'))
  cmocka_plain = declare_dependency(dependencies: cmocka, compile_args: '-O0')
  cmocka = declare_dependency(dependencies: cmocka, compile_args: '-O1')
endif

subdir('proto')
subdir('src')
pactfs = executable('pactfs', cli_sources, cli_variant_sources, c_args: cli_args, dependencies: cli_deps, install: true)
install_subdir('scenarios', install_dir: get_option('datadir') / 'pactfs')
subdir('man')
install_subdir('docs', install_dir: get_option('datadir') / 'doc' / 'pactfs')
install_data('README.md', 'CHANGELOG.md', install_dir: get_option('datadir') / 'doc' / 'pactfs')
subdir('packaging')
subdir('packaging/names')
install_data('completion/pactfs.bash', rename: 'pactfs',
  install_dir: get_option('datadir') / 'bash-completion' / 'completions')
install_data('completion/_pactfs', install_dir: get_option('datadir') / 'zsh' / 'site-functions')
install_data('completion/pactfs.fish', install_dir: get_option('datadir') / 'fish' / 'vendor_completions.d')
alias_target('product', pactfs, libpactfs, manuals) # all that is installed, and no test
subdir('tests')
