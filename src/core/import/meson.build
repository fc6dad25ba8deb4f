core_sources += files('csv.c', 'export.c', 'import.c', 'survey.c')
