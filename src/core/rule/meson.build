core_sources += files('request.c', 'rule.c')
subdir('sandbox')
