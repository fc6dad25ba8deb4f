# The suite `linters` depends on the versions of its tools, so `make test` leaves it out.
# The house style and the proof that its check can fail.
test('style', python, suite: 'linters', args: [files('lint.py'), meson.project_source_root()], timeout: 120)
test('lint_test', python, suite: 'linters', args: files('lint_test.py'))
# Second tries and the last lines of scripts/test.
test('runner_test', python, suite: 'lint', args: files('runner_test.py'))
test('slices_test', python, suite: 'lint', args: [files('slices_test.py'), meson.project_build_root()], timeout: 120)
test('deps_test', python, suite: 'lint', args: files('deps_test.py'))
test('ci_test', python, suite: 'lint', args: files('ci_test.py'), timeout: 120)
# The usual linters, on the files that exempt.txt does not list. clang-tidy needs the generated headers.
foreach tool : ['clang-tidy', 'shellcheck', 'pyflakes', 'mypy']
  test(tool, python, suite: 'linters', depends: pactfs, timeout: tool == 'clang-tidy' ? 900 : 300, priority: 1,
    args: [files('linters.py'), tool, meson.project_source_root(), meson.project_build_root()])
endforeach
test('linters_test', python, suite: 'linters', args: files('linters_test.py'), timeout: 120)
# The manual's lists of presets and keys are those of the parser.
test('commands', python, suite: 'lint', args: [files('../../scripts/commands.py'), pactfs, '--check'])
test('contract_keys', python, suite: 'lint', args: [files('../../scripts/contract_keys.py'), pactfs, '--check'])
test('includes', python, suite: 'lint', args: [files('includes.py'), meson.project_source_root()])
test('deletions', python, suite: 'lint', args: [files('deletions.py'), meson.project_source_root()])
test('findings', python, suite: 'lint', args: [files('findings.py'), meson.project_source_root()])
test('wording', python, suite: 'lint', args: [files('wording.py'), meson.project_source_root()])
