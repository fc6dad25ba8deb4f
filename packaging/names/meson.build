# All volumes below /pactfs: the service that knows them, and the line by which autofs asks it.
# pactfs-tree@.service is for the tree of one cell.
foreach unit : ['pactfs-names.service', 'pactfs-tree@.service']
  configure_file(input: unit + '.in', output: unit,
    configuration: {'BINDIR': get_option('prefix') / get_option('bindir')},
    install: true, install_dir: get_option('prefix') / 'lib' / 'systemd' / 'system')
endforeach
if get_option('prefix') in ['/usr', '/usr/local'] # autofs looks there and nowhere else
  install_data('pactfs.autofs', install_dir: '/etc/auto.master.d')
endif
