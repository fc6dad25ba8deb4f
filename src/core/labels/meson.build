core_sources += files('labels.c', 'ldap_map.c', 'ldap_settings.c', 'ldif.c')
