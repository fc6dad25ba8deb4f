core_sources += files('invitation.c', 'records.c', 'rights.c')
