# The other tests here need a cluster: make kubernetes.
test('kubernetes_manifests', python, suite: ['cli', 'quick'], args: files('manifests_test.py'), depends: pactfs,
  env: {'PACTFS': pactfs.full_path()})
test('kubernetes_succession', python, suite: 'cell', args: files('succession_test.py'), depends: pactfs,
  env: {'PACTFS': pactfs.full_path()})
