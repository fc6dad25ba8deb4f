# The unit for systemd, where systemd looks for those of packages.
configure_file(input: 'pactfs@.service.in', output: 'pactfs@.service',
  configuration: {'BINDIR': get_option('prefix') / get_option('bindir')},
  install: true, install_dir: get_option('prefix') / 'lib' / 'systemd' / 'system')

# mount(8) and umount(8) look for them there and nowhere else. Who installs below another prefix has no say over /sbin, and makes the links by hand.
if get_option('prefix') in ['/usr', '/usr/local']
  sbin = import('fs').is_symlink('/sbin') ? '/usr/sbin' : '/sbin'
  foreach name : ['mount.pactfs', 'mount.fuse.pactfs', 'umount.fuse.pactfs', 'mount.fuseblk.pactfs', 'umount.fuseblk.pactfs']
    install_symlink(name, install_dir: sbin, pointing_to: get_option('prefix') / get_option('bindir') / 'pactfs')
  endforeach
endif
