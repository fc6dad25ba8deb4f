core_sources += files('request.c', 'rule.c',
  'subset/lex.c', 'subset/library.c', 'subset/parse.c', 'subset/run.c', 'subset/strings.c', 'subset/table.c', 'subset/value.c')
subdir('sandbox')
