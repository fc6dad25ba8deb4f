test('chaos_oracle', python, suite: 'chaos', args: files('oracle_test.py'))
