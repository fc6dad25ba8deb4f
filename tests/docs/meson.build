# The manual: every link and path exists, and every command of the tutorial works.
test('docs_links', python, suite: ['lint', 'quick'], args: [files('links_test.py'), meson.project_source_root()])
test('docs_tutorial', python, suite: ['cell', 'quick'], args: [files('tutorial_test.py'), meson.project_source_root()],
  depends: pactfs, env: {'PACTFS': pactfs.full_path()}, timeout: 300)
test('docs_growing', python, suite: 'cell', args: [files('growing_test.py'), meson.project_source_root()],
  depends: pactfs, env: {'PACTFS': pactfs.full_path()}, timeout: 300)
test('docs_textbook', python, suite: 'cell', args: [files('textbook_test.py'), meson.project_source_root()],
  depends: pactfs, env: {'PACTFS': pactfs.full_path()}, timeout: 300)
test('docs_operate', python, suite: 'cell', args: files('operate_test.py'),
  depends: pactfs, env: {'PACTFS': pactfs.full_path()}, timeout: 600)
test('docs_lab', python, suite: 'cell', args: files('lab_test.py'),
  depends: pactfs, env: {'PACTFS': pactfs.full_path()}, timeout: 300)
