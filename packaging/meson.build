# The units for systemd, where systemd looks for those of packages.
unit_dir = get_option('prefix') / 'lib' / 'systemd' / 'system'
foreach unit : ['pactfs@.service', 'pactfs-backup@.service']
  configure_file(input: unit + '.in', output: unit, install: true, install_dir: unit_dir,
    configuration: {'BINDIR': get_option('prefix') / get_option('bindir')})
endforeach
install_data('pactfs-backup@.timer', install_dir: unit_dir)

# mount(8) and umount(8) look for them there and nowhere else. Who installs below another prefix has no say over /sbin, and makes the links by hand.
if get_option('prefix') in ['/usr', '/usr/local']
  sbin = import('fs').is_symlink('/sbin') ? '/usr/sbin' : '/sbin'
  foreach name : ['mount.pactfs', 'mount.fuse.pactfs', 'umount.fuse.pactfs', 'mount.fuseblk.pactfs', 'umount.fuseblk.pactfs']
    install_symlink(name, install_dir: sbin, pointing_to: get_option('prefix') / get_option('bindir') / 'pactfs')
  endforeach
endif
