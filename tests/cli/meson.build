# The command from outside, each case in a folder of its own.
cli_env = environment({'PACTFS': pactfs.full_path()})
foreach name : ['round', 'bad', 'rot', 'history', 'sim', 'cell', 'demo', 'multi_writer', 'join', 'full_disk', 'hints', 'suggestions', 'suggestions_source', 'stored', 'quota', 'backup', 'backup_faults', 'backup_random', 'backup_restore', 'backup_snapshots', 'links', 'rollback', 'figures', 'text', 'refusals', 'records', 'grammar']
  test('cli_' + name, python, suite: 'cli', args: files(name + '_test.py'), depends: pactfs, env: cli_env,
    timeout: 300)
endforeach
test('cli_service', python, suite: 'cli', args: [files('service_test.py'), meson.project_build_root() / 'packaging/pactfs@.service'],
  depends: pactfs, env: cli_env, timeout: 120)
test('cli_install', python, suite: 'cli', args: [files('install_test.py'), meson.project_build_root()],
  depends: [pactfs, libpactfs, manuals], env: cli_env, timeout: 120)
# The functions of the command, with another main.
state_tool = executable('state_tool', 'state_tool.c', objects: pactfs.extract_all_objects(recursive: false), dependencies: cli_deps,
  link_args: '-Wl,--defsym=main=state_tool', build_by_default: false)
doctor_tool = executable('doctor_tool', 'doctor_tool.c', objects: pactfs.extract_all_objects(recursive: false), dependencies: cli_deps,
  link_args: '-Wl,--defsym=main=doctor_tool', build_by_default: false)
test('cli_diagnosis', python, suite: 'cli', args: [files('diagnosis_test.py'), doctor_tool], timeout: 300)
test('cli_dashboard', python, suite: 'cli', args: [files('dashboard_test.py'), state_tool])
test('cli_search_domain', python, suite: ['cli', 'quick'], args: files('search_domain_test.py'), depends: pactfs, env: cli_env, timeout: 120)
test('harness', python, suite: 'cli', args: files('harness_test.py'), depends: pactfs, env: cli_env, timeout: 300)
