cli_sources += files(
  'cell_status.c',
  'check_print.c',
  'command_agent.c',
  'command_agree.c',
  'command_apply.c',
  'command_automount.c',
  'command_backup.c',
  'command_cache.c',
  'command_cell.c',
  'command_certificates.c',
  'command_check.c',
  'command_complete.c',
  'command_disk.c',
  'command_invitation.c',
  'command_mount.c',
  'command_node.c',
  'command_quarantine.c',
  'command_quota.c',
  'command_record.c',
  'command_handover.c',
  'command_restore.c',
  'command_ring.c',
  'command_s3.c',
  'command_salvage.c',
  'command_scrub.c',
  'command_sim.c',
  'command_snapshot.c',
  'command_status.c',
  'command_take.c',
  'command_token.c',
  'command_trash.c',
  'command_txn.c',
  'command_up.c',
  'command_versions.c',
  'command_volume.c',
  'command_web.c',
  'command_where.c',
  'dir_path.c',
  'inode_paths.c',
  'inventory_mounts.c',
  'inventory_node.c',
  'labels.c',
  'main.c',
  'paths_now.c',
  'quota_place.c',
  'restore_volume.c',
  'revoke_machine.c',
  'scrub_files.c', 'snapshot_local.c',
  'take_lost.c',
  'take_paths.c',
  'taken.c',
  'time_warnings.c',
  'travellers.c',
  'unmount_preview.c',
  'volume_delete.c',
  'volume_migrate.c',
  'volume_move.c',
  'volume_owner.c',
  'volume_print.c',
  'volume_replace.c',
  'volume_rescue.c',
)
subdir('access')
subdir('commands')
subdir('conflicts')
subdir('demo')
subdir('group')
subdir('line')
subdir('records')
subdir('run')
subdir('top')
subdir('unsent')
# Every file of the program prints through admin/output.h, whatever it includes.
cli_args = ['-include', 'admin/output.h', '-DPACTFS_VERSION="@0@"'.format(meson.project_version()),
  '-DPACTFS_DATADIR="@0@"'.format(get_option('prefix') / get_option('datadir'))]
cli_io_deps = [archive_dep, salvage_dep, node_dep, cell_dep, http_dep, mount_dep, tls_dep, history_dep, record_dep, sqlite, csi_requests_dep]
cli_deps = [sim_dep] + cli_io_deps
