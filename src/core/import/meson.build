core_sources += files('csv.c', 'import.c', 'survey.c')
